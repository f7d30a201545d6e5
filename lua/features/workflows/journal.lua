-- Stores the steps of a workflow. features/workflows/workflows.lua says what they mean.
--
-- The hash :journal:ID has these fields for each step:
--   =NAME   "INDEX KIND STATUS ATTEMPTS START STOP UNTIL[ EXTRA]"
--   INDEX   "OFFSET NAME". OFFSET is how many bytes the journal had before the step was added
--   vINDEX  its value, if it has one. Scripts pass it on as bytes
--   cINDEX  its children, if it is a part that names any
-- The fields are short and many, because Redis packs a hash whose values have at most 64 bytes.
-- The fields `last` and `spans` are explained at set_stop() and note_span(), and `reopened` at
-- reopen(). The field `calls` belongs to open_calls.lua, and `ending` and `undos` to undo.lua. The
-- field `limited` says that the first step was stored by release 0.5.0 or later.
-- features/observing/streams.lua adds fields for a workflow that emits values.
--
-- The record's step_count says how many steps there are. cut() only lowers that count, so that
-- its work is bounded. The steps beyond the count are *leftovers*. Nobody sees them, and each is
-- deleted when a new step takes its index.
--
-- A decoded step is a table with index, name, kind, status, attempts, start, stop, deadline (the
-- word UNTIL) and extra, and perhaps with its value and children as texts. EXTRA depends on the
-- status. REQUEUES and ROUND are what the record had when it was written.
--   RETRYING        "FENCE.REQUEUES.TRIES[.HOLDS]": the run that last failed it, how many of its
--                   failures since the last requeue count against its retries, and how many do
--                   not because they have held a limit
--   WAITING (call)  "REQUEUES". So one addition to r.requeues makes all open calls REQUEUED
--   WAITING (signal) "NAME|NAME": its signals, unless it waits for the one with its name
--                   (features/workflows/signals.lua)
--   FAILED          "REQUEUES.ROUND". So the same addition opens all failures of the current round
--                   again (features/workflows/workflows.lua)
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local put = require('base.writer').put
local callers = require 'features.workflows.callers'
local large = require 'features.values.large'

local format, match = string.format, string.match

local journal = {}

-- The statuses of a step that has ended.
journal.ENDED = {COMPLETED = true, FAILED = true}

function journal.key(base, id)
    return base .. keys.JOURNAL_OF .. id
end

-- Returns true if the limits of the workflow's steps count. Those of one that began earlier may be set
-- in no group.
function journal.has_limits(base, id, r)
    return not r.step_count or redis.call('HGET', journal.key(base, id), 'limited') ~= false
end

-- ---- Reading ----------------------------------------------------------------------

-- Returns the step whose field =NAME has this text, or nil if the text is missing or malformed.
local function decode(r, name, text)
    local index, kind, status, attempts, start, stop, deadline, extra = match(
        text or '', '^(%d+) (%l+) (%u+) (%d+) (%d+) (%d+) (%d+) ?(.*)$')
    if not index or kind ~= 'signal' and extra ~= '' and not match(extra, '^[%d.]+$') then
        return nil
    end
    local step = {index = index, name = name, kind = kind, status = status, attempts = attempts + 0,
                  start = start + 0, stop = stop + 0, deadline = deadline + 0,
                  extra = extra ~= '' and extra or nil}
    if status == 'FAILED' and r.requeues then
        local requeues, round = match(extra, '^(%d+)%.(%d+)$')
        if requeues and requeues ~= r.requeues and round + 0 >= tonumber(r.requeued_round or 0) then
            step.status = kind == 'call' and 'WAITING' or 'RETRYING'
            step.stop, step.extra = 0, kind == 'call' and requeues or nil
        end
    end
    if kind == 'call' and step.status == 'WAITING' and step.extra ~= r.requeues then
        step.status = 'REQUEUED'
        step.attempts = step.attempts + math.max((r.requeues or 0) - (step.extra or 0), 0)
    end
    return step
end

local function encode(step)
    return format('%s %s %s %d %d %d %d', step.index, step.kind, step.status, step.attempts,
                  step.start, step.stop, step.deadline)
end

-- Returns a step as replies have it: "INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME".
function journal.head(step)
    return format('%s %s', step.text or encode(step), step.name)
end

-- Returns how many of its tries a step has used, and the fence of the run that last failed it, or
-- nil.
function journal.tries(r, step)
    local fence, requeues, tries = match(step.extra or '', '^(%d+)%.(%d+)%.(%d+)')
    return requeues == (r.requeues or '0') and tries + 0 or 0, fence
end

-- Returns how often a step has held a limit without using a try.
function journal.holds(r, step)
    local requeues, holds = match(step.extra or '', '^%d+%.(%d+)%.%d+%.(%d+)$')
    return requeues == (r.requeues or '0') and holds + 0 or 0
end

-- Returns when a RETRYING step may be tried again, or 0 if it may now.
function journal.retry_time(r, step, now)
    local tries, fence = journal.tries(r, step)
    return tries > 0 and step.deadline > now and fence + 0 > tonumber(r.hurried or 0)
        and step.deadline or 0
end

local function name_in(entry)
    return entry and match(entry, '^%d+ (.+)$')
end

-- Returns the step with this name, with its value and children, or nil if there is none. The second
-- result is the leftover's entry at the next free index, if there is one, which add() needs.
function journal.find(base, id, r, name)
    local key = journal.key(base, id)
    local found = redis.call('HMGET', key, '=' .. name, r.step_count or '0')
    local step = decode(r, name, found[1])
    if step and step.index + 0 < tonumber(r.step_count or 0) then
        local rest = redis.call('HMGET', key, step.index, 'v' .. step.index, 'c' .. step.index)
        if name_in(rest[1]) == name then
            step.offset, step.value, step.children = match(rest[1], '^%d+'), rest[2], rest[3]
            return step
        end
    end
    return nil, found[2]
end

-- Returns the step with this index, without its value and children. Returns a false value if
-- `index` is nil, or if the step is lost.
function journal.at(base, id, r, index)
    local key = journal.key(base, id)
    local entry = index and redis.pcall('HGET', key, index)
    local name = type(entry) == 'string' and name_in(entry)
    return name and decode(r, name, redis.call('HGET', key, '=' .. name))
end

-- Returns two lists for the steps with these indexes: their names, and the texts of their fields
-- =NAME.
function journal.read_texts(key, indexes)
    local entries, names, fields = reads.fetch(key, indexes), {}, {}
    for i = 1, #indexes do
        names[i] = name_in(entries[i]) or ''
        fields[i] = '=' .. names[i]
    end
    return names, reads.fetch(key, fields)
end

-- Returns the steps from the index `from` to the one before `to`, without their values and
-- children. Returns nil if one of them is lost.
function journal.range(base, id, r, from, to)
    local all, indexes = {}, {}
    for i = 1, to - from do
        indexes[i] = num(from + i - 1)
    end
    local names, texts = journal.read_texts(journal.key(base, id), indexes)
    for i, text in ipairs(texts) do
        all[i] = decode(r, names[i], text)
        if not all[i] or all[i].index ~= indexes[i] then
            return nil
        end
    end
    return all
end

-- Returns how many of the steps with these indexes fit on a page.
local function page_size(key, r, indexes)
    local n, fields = math.min(#indexes, bounds.STEP), {}
    if n <= 1 or tonumber(r.journal_bytes or 0) <= bounds.ROOM then
        return n
    end
    for i = 1, n do
        fields[2 * i - 1], fields[2 * i] = 'v' .. indexes[i], 'c' .. indexes[i]
    end
    return math.max(math.floor(reads.fitting(key, fields, 1, bounds.ROOM) / 2), 1)
end

-- Appends the head, the value and the children of the first steps in `indexes` to `reply`. Most
-- steps have completed, and this passes those on as they are stored. It decodes the others, and
-- leaves it to the caller to put the head of each at reply[step.at].
-- Returns nil if a step is lost, and otherwise the page: its number of steps `n`, the list
-- `decoded`, and in `parts` the name of each part by its index.
function journal.page(base, id, r, indexes, reply)
    local key, others, parts, fields, positions = journal.key(base, id), {}, {}, {}, {}
    local n, at, n_fields = page_size(key, r, indexes), #reply + 1, 0
    local names, texts = journal.read_texts(key, {unpack(indexes, 1, n)})
    for i = 1, n do
        local text = texts[i] or ''
        local index, kind = match(text, '^(%d+) (%l+) COMPLETED %d+ %d+ %d+ %d+$')
        local step = not index and decode(r, names[i], text)
        if step then
            index, kind, step.at, others[#others + 1] = step.index, step.kind, at, step
        end
        if index ~= indexes[i] then
            return nil
        end
        reply[at] = text .. ' ' .. names[i]
        reply[at + 1] = ''
        reply[at + 2] = ''
        -- Redis reads a whole packed hash to find that it lacks a field.
        if kind ~= 'sleep' then
            n_fields = n_fields + 1
            fields[n_fields], positions[n_fields] = 'v' .. index, at + 1
        end
        if kind == 'part' then
            parts[index] = names[i]
            n_fields = n_fields + 1
            fields[n_fields], positions[n_fields] = 'c' .. index, at + 2
        end
        at = at + 3
    end
    for i, content in ipairs(reads.fetch(key, fields)) do
        reply[positions[i]] = content or ''
    end
    return {n = n, decoded = others, parts = parts}
end

-- ---- Writing ----------------------------------------------------------------------

-- Writes the status, the attempts and the times of a step.
function journal.save(w, id, step)
    step.text = encode(step)
    put(w, 'HSET', journal.key(w.base, id), '=' .. step.name,
        step.extra and format('%s %s', step.text, step.extra) or step.text)
end

-- Sets the stop of a step that ends. A replay orders the steps by stop and then by index, and that
-- has to be the order in which they have ended, even within one ms. So the field `last` has
-- "STOP INDEX" of the step that has ended last.
function journal.set_stop(w, id, step, now)
    local key = journal.key(w.base, id)
    step.stop = math.max(now, step.start)
    if step.kind ~= 'part' then
        local stop, index = match(redis.call('HGET', key, 'last') or '', '^(%d+) (%d+)$')
        if stop then
            step.stop = math.max(step.stop, stop + (index + 0 > step.index + 0 and 1 or 0))
        end
        put(w, 'HSET', key, 'last', format('%d %s', step.stop, step.index))
    end
end

-- Deletes the leftover at `index`, whose entry has the text `entry`.
local function delete_leftover(w, id, index, entry)
    local key, field = journal.key(w.base, id), format('=%s', name_in(entry) or '')
    put(w, 'HDEL', key, 'v' .. index, 'c' .. index)
    if match(redis.call('HGET', key, field) or '', '^%d+') == index then
        put(w, 'HDEL', key, field)
    end
end

-- Adds a step of that kind to the journal, and returns it for the caller to fill in and save.
-- `leftover` comes from find().
function journal.add(w, id, r, name, kind, leftover)
    local index, offset = r.step_count or '0', r.journal_bytes or '0'
    if leftover then
        delete_leftover(w, id, index, leftover)
    end
    put(w, 'HSET', journal.key(w.base, id), index, format('%s %s', offset, name))
    if index == '0' then
        put(w, 'HSET', journal.key(w.base, id), 'limited', '1')
    end
    r.step_count, r.journal_bytes = num(index + 1), format('%d', offset + #name)
    return {index = index, name = name, kind = kind, attempts = 0, stop = 0, deadline = 0}
end

local function put_content(w, id, r, field, old, new)
    if new ~= '' then
        put(w, 'HSET', journal.key(w.base, id), field, new)
    elseif old then
        put(w, 'HDEL', journal.key(w.base, id), field)
    end
    r.journal_bytes = format('%d', math.max((r.journal_bytes or 0) - #(old or '') + #new, 0))
end

-- Replaces the value of a step that find() or add() has returned. If the value is encrypted, only a
-- worker with a key may get the next run.
function journal.set_value(w, id, r, step, value)
    put_content(w, id, r, 'v' .. step.index, step.value, value)
    step.value = value
    local key = large.seal_of(value)
    if key then
        r.seal = r.seal or key
        r.journal_key = num(math.min(tonumber(key), tonumber(r.journal_key or key)))
    end
end

-- Lets a wait that has ended wait again. The time in the field `reopened` tells workers that their
-- cached steps are outdated (features/workflows/cached_steps.lua).
function journal.reopen(w, id, r, step, now_us)
    step.status, step.stop = 'WAITING', 0
    journal.set_value(w, id, r, step, '')
    journal.save(w, id, step)
    put(w, 'HSET', journal.key(w.base, id), 'reopened', num(now_us))
end

function journal.set_children(w, id, r, step, children)
    put_content(w, id, r, 'c' .. step.index, step.children, children)
    step.children = children
end

-- Notes that `part` holds results of `call`. Steps that run beside a call can stand between the
-- call and its parts, and a cut at such a step would take the results from a call that has ended.
-- So the field `spans` has " CALL-PART" for each call with such parts: the index of the call, and
-- that of its last part.
function journal.note_span(w, id, call, part)
    local key = journal.key(w.base, id)
    local others = string.gsub(redis.call('HGET', key, 'spans') or '',
                               format(' %s%%-%%d+', call.index), '')
    put(w, 'HSET', key, 'spans', format('%s %s-%s', others, call.index, part.index))
end

-- ---- Starting over ----------------------------------------------------------------

-- Ends the wait of a workflow with r.joins for its called tasks.
function journal.unjoin(w, id, r)
    put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
    r.joins, r.open_parents, r.waiting_since, r.clears = nil, nil, nil, nil
end

-- Prepares an ended workflow to go on. Its open calls become REQUEUED, and the steps that have
-- failed in this round are open again. Both are derived when a step is read.
function journal.note_requeue(r)
    r.requeues, r.requeued_round, r.open_failure = num((r.requeues or 0) + 1), r.round, nil
end

-- Ends the delays of all steps that wait for their retries. Returns true if there are any.
function journal.hurry(r)
    if r.retry_at then
        r.hurried, r.retry_at = r.fence, nil
        return true
    end
end

-- Ends the workflow's wait, whatever it waits for.
function journal.forget_wait(w, id, r)
    r.awaits, r.waits_at, r.wait_until, r.has_branches, r.listens = nil, nil, nil, nil, nil
    r.retry_at = nil
    if r.joins then
        journal.unjoin(w, id, r)
    end
end

-- Called when a workflow has no undos any more.
function journal.drop_undos(w, id, r)
    if r.undos then
        put(w, 'HDEL', w.base .. keys.UNDOERS, id)
        put(w, 'ZREM', w.base .. keys.OWING, id)
        put(w, 'ZREM', w.base .. keys.LACKING, id)
    end
    r.undos, r.undo_fence, r.undo_lacks = nil, nil, nil
end

-- Deletes all steps. The keys of the steps stay the same, and the called tasks go on.
function journal.clear(w, id, r)
    put(w, 'UNLINK', journal.key(w.base, id))
    if r.values_bytes then
        large.drop_steps(w, id, r)
    end
    r.step_count, r.journal_bytes, r.journal_key = nil, nil, nil
    r.waits_at, r.wait_until, r.failed_step, r.requeues = nil, nil, nil, nil
    r.open_failure, r.kept_failure, r.round, r.requeued_round = nil, nil, nil, nil
    r.has_branches, r.listens, r.is_waking, r.hurried = nil, nil, nil, nil
    r.has_undone, r.ending, r.unclean_child, r.call_deadline = nil, nil, nil, nil
    journal.drop_undos(w, id, r)
end

-- Deletes all steps, because the workflow starts over. This stops the tasks that it has called.
function journal.drop(w, id, r)
    journal.forget_wait(w, id, r)
    journal.clear(w, id, r)
    callers.abandon(w, id, r)
    r.life, r.cuts, r.cut_index = nil, nil, nil
    r.generation = num((r.generation or 0) + 1)
end

-- Deletes a step that find() has returned, and all later ones, and stops the tasks that they have
-- called. Returns false, and changes nothing, if that would take the results from an earlier call.
function journal.cut(w, id, r, step)
    local key, index, kept = journal.key(w.base, id), step.index + 0, {}
    if index == 0 then
        journal.drop(w, id, r)
        return true
    end
    local spans = redis.call('HGET', key, 'spans')
    for span, call, part in string.gmatch(spans or '', '( (%d+)%-(%d+))') do
        if call + 0 < index and part + 0 >= index then
            return false
        end
        kept[#kept + 1] = call + 0 < index and span or nil
    end
    if spans then
        put(w, 'HSET', key, 'spans', table.concat(kept))
    end
    journal.forget_wait(w, id, r)
    callers.cut(w, id, r, index)
    r.step_count, r.journal_bytes = step.index, step.offset
    r.undos = r.undos or redis.call('HGET', key, 'undos') or nil
    for _, field in ipairs({'failed_step', 'open_failure', 'kept_failure'}) do
        r[field] = tonumber(r[field] or index) < index and r[field] or nil
    end
    r.generation = num((r.generation or 0) + 1)
    return true
end

-- Gives the journal of the task with the record `was` to the record `r`, which replaces it.
function journal.inherit(w, id, r, was)
    r.step_count, r.journal_bytes, r.requeues = was.step_count, was.journal_bytes, was.requeues
    r.generation, r.life, r.journal_key = was.generation, was.life, was.journal_key
    r.round, r.requeued_round = was.round, was.requeued_round
    r.cuts, r.cut_index, r.keeps_progress = was.cuts, was.cut_index, was.keeps_progress
    large.inherit(r, was)
    if was.joins then
        put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
    end
end

return journal
