-- The rules in a group for schedules that have an owner. An owner is an application whose
-- schedules are synchronized as one set. verbs/fleet/fleet_owner.lua describes the steps of that.
--
-- Each synchronization has a token, "GENERATION.DIGEST". The digest stands for the set of
-- schedules, and the generation grows whenever the set changes. The field owner:NAME of :ended has
-- the newest generation that this part has seen. So a slow synchronization cannot undo what a later
-- one has written.
--
-- A schedule moves to another group in three steps:
--   1. Its declaration creates it in the new group. It is disabled there, and arrives_from lists
--      the groups in which it may still be.
--   2. The verb retire_schedule deletes it in the old group, and posts the message "moved" in the
--      same step. If a run is under way, leaves_for is set, and both happen when the run ends.
--   3. The message enables it in the new group, and says when its next run is due. A message of an
--      earlier generation than the one that has created the schedule is about an earlier move,
--      and is ignored.
--
-- The rule that must not break: the schedule can start in at most one group, and it always exists
-- in at least one. That holds wherever the client is killed.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local series = require 'task.series'
local declared = require 'features.schedules.declared'
local dependencies = require 'features.links.dependencies'
local events = require 'features.observing.events'
local moved_errors = require 'features.schedules.moved_errors'
local schedules = require 'features.schedules.schedules'
local slot_return = require 'features.limits.slot_return'

local find, match, sub = string.find, string.match, string.sub

local NOWHERE = '-'   -- in leaves_for: the schedule is removed, not moved
local NOTHING = '~'   -- in a message: nothing is known. It sorts behind a message that knows more
local UNPLANNED = '0' -- in a message, as `next`: no worker has worked out the next match yet
local GROUPS_MAX = 16 -- in arrives_from; workers refuse a record with a field of over 150 bytes
local REMOVED_MS = 7 * DAY -- for which a removed schedule can go on
local WORD_MAX = 230  -- bytes; clients deliver no message with a much longer word

-- The fields of the old record that the message "moved" carries, with semicolons between them.
-- recent_runs comes last, because it is cut to fit.
local CARRIED = {'status', 'rhythm', 'next', 'start', 'start_time', 'disabled', 'times_run',
                 'times_failed', 'earlier_failures', 'planned', 'succeeded_at', 'owed_since',
                 'was_failing', 'recent_runs'}

local owners = {}

function owners.is_name(text)
    return #text <= 64 and find(text, '^[%w_.:-]+$')
end

function owners.is_token(text)
    return #text <= 60 and find(text, '^%d+%.%x+$')
end

local function generation_of(token)
    return match(token, '^%d+')
end

-- Returns true if a synchronization of a later generation has written to this part.
function owners.is_superseded(base, owner, token)
    local newest = redis.call('HGET', base .. keys.ENDED, 'owner:' .. owner)
    return tonumber(generation_of(token)) < tonumber(newest or 0)
end

-- Stores the generation of a token that is not superseded.
function owners.note_token(base, owner, token)
    local key, field, generation = base .. keys.ENDED, 'owner:' .. owner, generation_of(token)
    if redis.call('HGET', key, field) ~= generation then
        redis.call('HSET', key, field, generation)
    end
end

-- ---- Declaring --------------------------------------------------------------------

local function digest_of(group)
    return sub(redis.sha1hex(group), 1, 8)
end

-- Returns the value of arrives_from without one digest, or nil if no other is left.
local function without(digests, digest)
    local rest = {}
    for other in string.gmatch(digests, '%x+') do
        rest[#rest + 1] = other ~= digest and other or nil
    end
    return rest[1] and table.concat(rest, ',')
end

-- Returns the value of arrives_from with further groups, which are names with commas between.
local function with(digests, groups)
    for group in string.gmatch(groups or '', '[^,]+') do
        local digest = digest_of(group)
        if not digests then
            digests = digest
        elseif not find(digests, digest, 1, true)
            and #digests < (GROUPS_MAX - 1) * (#digest + 1) then
            digests = digests .. ',' .. digest
        end
    end
    return digests
end

-- Returns true if the rules that a synchronization adds to a declaration are absent or well formed.
function owners.are_valid_rules(new)
    return not new.owner and not new.token_of_sync and not new.arrives_from
        or owners.is_name(new.owner or '') and owners.is_token(new.token_of_sync or '')
            and #(new.arrives_from or '') <= bounds.LARGE
end

-- Stores the token of a declaration that has been applied, if it has an owner.
function owners.note_declaration(base, new)
    if new.owner then
        owners.note_token(base, new.owner, new.token_of_sync)
    end
end

-- Completes the record of a new task with what its declaration `new` says about its owner.
function owners.on_create(r, new)
    r.owner, r.arrives_from = new.owner, with(nil, new.arrives_from)
    if r.arrives_from then
        r.disabled, r.move_generation = '1', generation_of(new.token_of_sync)
    end
end

-- Gives an existing task to the owner that declares it, and cancels its removal. Returns true if
-- that has changed the record.
function owners.claim(r, new)
    local has_changed, awaited = r.owner ~= new.owner or r.leaves_for ~= nil, r.arrives_from
    r.owner, r.leaves_for = new.owner, nil
    r.move_generation = awaited and r.move_generation
    r.arrives_from = awaited and with(awaited, new.arrives_from)
    return has_changed or r.arrives_from ~= awaited
end

-- ---- Leaving ----------------------------------------------------------------------

-- Returns a digest of the options that decide when the runs of a schedule are due.
local function rhythm_of(r, task)
    return sub(redis.sha1hex(table.concat({
        declared.cronline(r, task) or '', declared.unusual(r, 'period') or '',
        r.prevent_drift or '', r.repeats or '',
        r.declared_start or '', r.declared_stop or r.stop_time or ''}, ' ')), 1, 8)
end

-- Returns what the new group has to know about the schedule. A schedule that has not arrived
-- itself has nothing to tell.
local function word_of(r, task)
    if not r or r.arrives_from then
        return NOTHING
    end
    local values = {}
    local own = {rhythm = rhythm_of(r, task), start = num(r.start),
                 next = r.dropped_due == num(r.next) and UNPLANNED or num(r.next),
                 was_failing = schedules.has_failed(r) and '1',
                 disabled = not r.declared_disabled and r.disabled or ''}
    for i, name in ipairs(CARRIED) do
        values[i] = own[name] or r[name] or ''
    end
    local word = table.concat(values, ';')
    return #word <= WORD_MAX and word or match(sub(word, 1, WORD_MAX), '^(.*)[CFTSLft]')
end

-- Returns true if tasks wait for the end of this one. Deleting it would fail them.
function owners.is_awaited(base, id, r)
    return r.has_children and redis.call('ZCOUNT', base .. keys.CHILDREN_OF .. id, '-inf', '0') > 0
end

-- Returns true if the schedule cannot leave yet. The run of a workflow is under way also while it
-- has paused. A saved state does not move, so a move also waits for the last step of any other run.
function owners.is_busy(r)
    return r.status == 'RUNNING' or phases.owes_undos(r)
        or (r.step_count or r.awaits and r.leaves_for ~= NOWHERE) and not ENDED[r.status]
end

-- Sets where the schedule goes. `part` is the part of its new group, or '' if it is removed.
function owners.set_destination(r, part, token)
    r.leaves_for, r.move_generation = part ~= '' and part or NOWHERE, generation_of(token)
end

-- Tells the schedule `id` in `part` that this group does not have it any more. `r` and `task` are
-- what this group had, if anything. `token` is that of the synchronization, or its generation.
function owners.post_moved(w, id, part, token, r, task, now)
    local from = dependencies.own_group(w.base) .. '/' .. id
    local to, head = part .. '/' .. id, generation_of(token) .. ';'
    local failure = r and not r.arrives_from and moved_errors.news_of(w, id, r)
    if failure then
        dependencies.post(w, now, 'moved', to, from, string.format('%s%s', head, failure))
    end
    dependencies.post(w, now, 'moved', to, from, head .. word_of(r, task))
end

-- Deletes a schedule that has leaves_for, and is neither busy nor awaited.
function owners.leave(w, id, r, task, now)
    if r.leaves_for ~= NOWHERE then
        owners.post_moved(w, id, r.leaves_for, r.move_generation, r, task, now)
    elseif not r.arrives_from then
        redis.call('SET', w.base .. keys.REMOVED_OF .. id, word_of(r, task), 'PX', num(REMOVED_MS))
    end
    moves.leave(w, id, r, task)
    if r.limits and not ENDED[r.status] then
        slot_return.free_slots(w, id, r)
    end
    events.tell(w, id, {status = 'GONE', worker = '-', fence = r.fence}, match(task, '^%S*'))
    moves.erase(w, id, r)
end

-- Notes a schedule for leave_after_runs() if it has waited for the end of its run to leave.
function owners.on_save(w, id, r)
    if r.leaves_for and not owners.is_busy(r) then
        w.leaving = w.leaving or {}
        w.leaving[#w.leaving + 1] = id
    end
end

-- Deletes the schedules in w.leaving whose runs have ended in this call. The other writes of the
-- call are in Redis by now, except for the lines of the histories.
function owners.leave_after_runs(w, now)
    local ids, histories, runs = w.leaving, {}, {}
    w.leaving = nil
    for _, id in ipairs(ids) do
        local r, task = reads.look_up(w.base, id)
        if r and r.leaves_for and not owners.is_busy(r)
            and not owners.is_awaited(w.base, id, r) then
            owners.leave(w, id, r, task, now)
            writer.write(w)
            histories[w.base .. keys.RUN_OF .. id] = true
        end
    end
    for _, run in ipairs(w.runs) do
        runs[#runs + 1] = not histories[run[1]] and run or nil
    end
    w.runs = runs
end

-- ---- Arriving ---------------------------------------------------------------------

local function read_word(word)
    local old, i = {}, 0
    for value in string.gmatch(word .. ';', '([^;]*);') do
        i = i + 1
        old[CARRIED[i] or i] = value ~= '' and value or nil
    end
    return i == #CARRIED and tonumber(old.next) and tonumber(old.start) and old
end

-- Returns when the new record is due if it cannot take that time from the old one. The matches
-- since an unchanged start_time have had their runs, so a worker skips to the next one.
local function first_due(r, old, now)
    if r.has_cronline and r.next < now and r.start_time == old.start_time then
        r.dropped_due = num(now)
        return now
    end
    return r.next
end

-- Lets the new record go on where the old one has left off. Returns the end state if the schedule
-- stays ended, or else nil and when it is due.
local function take_over(r, task, old, now)
    local has_same_rhythm = old.rhythm == rhythm_of(r, task)
    r.succeeded_at, r.owed_since, r.recent_runs = old.succeeded_at, old.owed_since, old.recent_runs
    r.times_run = (has_same_rhythm or r.repeats == '0') and old.times_run or nil
    r.start, r.was_failing = tonumber(old.start), old.was_failing
    if old.status == 'STOPPED'
        or has_same_rhythm and (old.status == 'COMPLETED' or old.status == 'EXPIRED') then
        return old.status
    elseif has_same_rhythm and not ENDED[old.status] then
        r.times_failed, r.earlier_failures = old.times_failed, old.earlier_failures
        r.start_time, r.planned = old.start_time or r.start_time, old.planned
        return nil, old.next == UNPLANNED and first_due(r, old, now) or tonumber(old.next)
    elseif ENDED[old.status] or tonumber(r.start_time) > now then
        return nil, first_due(r, old, now)
    elseif old.next ~= UNPLANNED and tonumber(old.next) <= now then -- A due run still happens.
        r.start_time = num(math.min(tonumber(r.start_time), tonumber(old.start_time or now)))
        return nil, tonumber(old.next)
    elseif not r.has_cronline and r.start > 0 then
        return nil, math.max(r.next, series.next_run(r, now))
    end
    return nil, first_due(r, old, now)
end

-- Applies the message "moved" from the schedule `from`, which is PART/ID. A message that arrives
-- twice changes nothing the second time.
function owners.arrive(w, id, from, word, now)
    local r, task = reads.look_up(w.base, id)
    local generation, news = match(word, '^(%d+);(.*)$')
    if not r or not r.arrives_from or tonumber(generation or 0) < tonumber(r.move_generation) then
        return
    end
    local rest = without(r.arrives_from, digest_of(match(from, '^[^~/]*')))
    if rest == r.arrives_from or moved_errors.take(w, id, r, news) then
        return
    end
    moves.leave(w, id, r, task)
    local old, status, due = read_word(news), nil, r.next
    if old then
        status, due = take_over(r, task, old, now)
    elseif not r.has_cronline and r.start == 0 then -- It may have run a moment ago.
        due = math.max(due, series.next_run({start = now, period = r.period}, now))
    end
    -- A schedule that an operator has disabled stays disabled, and so waits for nothing more.
    local is_disabled = old and old.disabled
    r.arrives_from = not status and not is_disabled and rest or nil
    r.move_generation = r.arrives_from and r.move_generation
    r.disabled = (r.arrives_from or is_disabled or r.declared_disabled) and '1' or nil
    if status then
        moves.finish(w, id, r, status, now)
    else
        moves.requeue(w, id, r, due, task)
    end
end

-- Lets a schedule that has just been created go on where it was when a synchronization removed it.
-- One that arrives from another group gets its state from there.
function owners.come_back(w, id, now)
    local key = w.base .. keys.REMOVED_OF .. id
    local old = read_word(redis.call('GET', key) or '')
    if not old then
        return
    end
    local r, task = reads.look_up(w.base, id)
    writer.put(w, 'UNLINK', key)
    if r and r.status == 'QUEUED' and not r.arrives_from and recent.is_schedule(r) then
        moves.leave(w, id, r, task)
        local status, due = take_over(r, task, old, now)
        r.disabled = (old.disabled or r.declared_disabled) and '1' or nil
        if status then
            r.next = tonumber(old.next)
            moves.finish(w, id, r, status, now)
        else
            moves.requeue(w, id, r, due, task)
        end
    end
    writer.flush(w, now)
end

return owners
