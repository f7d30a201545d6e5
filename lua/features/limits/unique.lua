-- Lets only one task at a time *own* a unique key. Another task that is queued with that key
-- is a *duplicate*. The duplicate's option on_duplicate says what happens: the owner is kept
-- and the duplicate dropped, the duplicate is refused, or it replaces the owner.
--
-- The hash :unique maps each key to a task. Fields of a record:
--   unique        the key
--   unique_for    the task owns the key for so many ms from unique_since, even after its end.
--                 Without this field, it owns the key until it ends
--   on_duplicate  KEEP, REFUSE or REPLACE. Absent means KEEP
--   renew_at      the task was replaced during a run, and runs once more at this time
--   origin        in a task that was replaced or edited, a digest of what was last queued with
--                 its id. By this digest, queue_task recognizes a repeated call
--
-- The rule that must not break: the record of the task decides whether it still owns its
-- key, and :unique only leads to that record. So no lock can be left behind. An entry is
-- deleted when its task ends, unless the task has unique_for. Then the entry is deleted
-- together with the task.
--
-- If Stint deletes a task early, the entry takes the record's place until unique_for is over. It
-- then reads "ID STATUS SINCE FOR", and :throttled says when to delete it.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local texts = require 'base.texts'
local turns = require 'base.turns'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local placement = require 'task.placement'
local request = require 'task.request'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local events = require 'features.observing.events'
local partition = require 'features.parts.partition'
local slot_return = require 'features.limits.slot_return'
local slot_taking = require 'features.limits.slot_taking'
local steps = require 'features.workflows.steps'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local unique = {}

local KEEP, REFUSE, REPLACE = '0', '1', '2' -- the values of r.on_duplicate
-- How many bytes of payloads a call hashes for r.origin. Further tasks get no origin.
local ORIGIN_BYTES = 131072
local ORIGIN_DIGITS = 12

-- Returns true if the task still owns its key. If the clock was set back by more than
-- unique_for, the key counts as free. That frees the key too early, but otherwise it could stay
-- taken for years.
function unique.owns_key(r, now)
    if r.unique_for then
        return math.abs(now - tonumber(r.unique_since or 0)) < tonumber(r.unique_for)
    end
    return not ENDED[r.status]
end

-- Takes an entry of :unique. If that is of a deleted task, returns its id and a stand-in for its
-- record.
function unique.deleted_owner(key, entry)
    local id, status, since, span = match(entry or '', '^(%S+) (%u+) (%d+) (%d+)$')
    return id, id and {status = status, unique = key, unique_since = since, unique_for = span,
                       is_deleted = true}
end

-- Returns the id and the record of the task that owns the key, or nil.
function unique.owner_of(base, key, now)
    local entry = redis.call('HGET', base .. keys.UNIQUE, key)
    local id, r = unique.deleted_owner(key, entry)
    if entry and not id then
        local text = redis.call('HGET', base .. keys.STATE, entry)
        id, r = entry, text and records.decode(text)
    end
    if r and r.unique == key and unique.owns_key(r, now) then
        return id, r
    end
end

-- Deletes the task's entry in :unique, unless another task has the key by now. pcall ignores
-- a :unique of the wrong type, which fsck reports.
function unique.drop_key(w, id, r)
    local key = w.base .. keys.UNIQUE
    if redis.pcall('HGET', key, r.unique) == id then
        put(w, 'HDEL', key, r.unique)
    end
end

-- Does what drop_key() does, for many tasks with one command. unique_keys[k] is the key of the
-- task ids[k].
function unique.drop_keys(w, unique_keys, ids)
    local key = w.base .. keys.UNIQUE
    if type(redis.pcall('HLEN', key)) ~= 'number' then
        return
    end
    local owners, dropped = reads.fetch(key, unique_keys), list(w, 'HDEL', key)
    local n = #dropped
    for k = 1, #unique_keys do
        if owners[k] == ids[k] then
            dropped[n + 1], n = unique_keys[k], n + 1
        end
    end
end

-- Called before Stint deletes an ended task with unique_for by itself. Its key stays taken.
function unique.keep_key(w, id, r, now)
    if unique.owns_key(r, now) and redis.pcall('HGET', w.base .. keys.UNIQUE, r.unique) == id then
        put(w, 'HSET', w.base .. keys.UNIQUE, r.unique,
            format('%s %s %s %s', id, r.status, r.unique_since, r.unique_for))
        put(w, 'ZADD', w.base .. keys.THROTTLED, num(r.unique_since + r.unique_for), r.unique)
        r.unique = nil -- Otherwise the deletion would drop the entry.
    end
end

-- Deletes up to `most` entries of deleted tasks whose unique_for is over by the score `by`. Returns
-- true if there may be more. It writes at once, so call it before anything else is decided.
function unique.free_keys(base, by, most)
    local over = redis.call('ZRANGEBYSCORE', base .. keys.THROTTLED, '-inf', by, 'LIMIT', '0', num(most))
    for i, entry in ipairs(reads.fetch(base .. keys.UNIQUE, over)) do
        if unique.deleted_owner(over[i], entry) then -- A new task may have the key by now.
            redis.call('HDEL', base .. keys.UNIQUE, over[i])
        end
        redis.call('ZREM', base .. keys.THROTTLED, over[i])
    end
    return #over == most
end

-- Gives a requeued task its key again. Returns an error reply if another task owns it.
function unique.take_again(w, id, r, now)
    local other = unique.owner_of(w.base, r.unique, now)
    if other and other ~= id then
        return redis.error_reply('EXISTS another task has its unique key')
    elseif not r.unique_for then
        put(w, 'HSET', w.base .. keys.UNIQUE, r.unique, id)
    end
end

-- Returns the digest of the payload `task`, or of the stored payload of `id` if `task` is
-- nil. Returns nil if the call has hashed too much. The table `call` keeps that count.
local function origin_of(call, task, base, id)
    call.origin_bytes = (call.origin_bytes or 0)
        + (task and #task or redis.call('HSTRLEN', base .. keys.TASK, id))
    if call.origin_bytes > ORIGIN_BYTES then
        return nil
    end
    task = task or redis.call('HGET', base .. keys.TASK, id) or ''
    return sub(redis.sha1hex(task), 1, ORIGIN_DIGITS)
end

-- Moves a task to a new key, because edit_task changes the arguments from which its key was
-- made. `task` is the old payload, and `key` is nil if the key stays. Returns an error reply
-- if the task cannot have the new key, and otherwise nil.
function unique.follow_edit(w, id, r, task, key, now)
    r.origin = r.origin or origin_of(w, task)
    local customer = match(r.unique, '^[^@]*@') -- see features/parts/customers.lua
    key = key and (customer or '') .. key
    if not key or key == r.unique then
        return nil
    end
    local other = unique.owner_of(w.base, key, now)
    if other then
        return redis.error_reply(format('EXISTS task %s has these arguments, and is unique',
                                        other))
    elseif not customer
        and not partition.is_in_part(w.base, key, redis.call('GET', w.base .. keys.PARTS) or '1') then
        return redis.error_reply('INVALID the unique key of these arguments is in another '
                                 .. 'part of the group: delete the task and queue a new one')
    end
    unique.drop_key(w, id, r)
    r.unique = key
    put(w, 'HSET', w.base .. keys.UNIQUE, key, id)
end

-- ---- For queue_task ---------------------------------------------------------------

-- Takes unique=KEY out of the rules of a task. Returns the key and the other rules. If the
-- key is invalid, it also returns the option to blame and the reason.
function unique.read_key(base, text, now)
    local key = match(' ' .. text, ' unique=(%S+)') or ''
    local rest = string.gsub(text, 'unique=%S* ?', '', 1)
    if not texts.is_unique(key) then
        return key, rest, 'unique', 'must be 1 to 128 visible characters of ASCII, or encoded'
    end
    -- former=KEY names the key that the task may have in older data. It holds while a task owns it.
    local former = find(rest, 'former=', 1, true) and match(' ' .. rest, ' former=(%x+)')
    if former then
        return unique.owner_of(base, former, now) and former or key,
            (string.gsub(rest, 'former=%x+ ?', '', 1))
    end
    return key, rest
end

-- Returns true if the id was queued with the payload `task`, and replaced or edited since.
function unique.was_queued_as(base, id, task)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local origin = text and records.decode(text).origin
    return origin and origin == origin_of({}, task)
end

-- Returns true if a deleted task, whose id was kept with `digest`, was queued with the payload
-- `task`, and then replaced or edited.
function unique.is_origin(q, task, digest)
    local origin = origin_of(q, task)
    return origin and payloads.digest_in(origin) == digest
end

-- A new task has the same id as a stored task, which is normally an error. Returns true if the
-- new task is to be treated as a duplicate of the stored one instead. For that, the stored task
-- must own the unique key `key`, and the new task's `rules` must have on_duplicate=replace. If
-- `may_keep` is true, on_duplicate=keep is enough.
function unique.is_duplicate(base, id, key, rules, may_keep, now)
    local how = match(rules, 'dup=(%d)') or KEEP
    return (how == REPLACE or how == KEEP and may_keep)
        and unique.owner_of(base, key, now) == id
end

-- Returns why task i of the call cannot replace the task with the record `r`, or nil.
local function why_not_replaceable(q, i, r)
    local is_running = r.status == 'RUNNING'
    if r.broadcast or find(q.rules[i], 'cast=1', 1, true) then
        return 'broadcasts are not replaced'
    elseif phases.owes_undos(r) then
        return phases.OWES_UNDOS
    elseif r.batch ~= q.batches[i] then
        return 'a task that replaces it must be in the same batch'
    elseif q.parents[i] and (r.has_children or is_running) then
        return 'a task that replaces it cannot depend on other tasks'
    elseif is_running and r.limits ~= q.lines[i] then -- The run has slots in its old limits.
        return 'it is running, so a task that replaces it must have the same limits'
    end
end

-- Lets task `from` of the call replace the earlier task `to` of the same call. The earlier
-- task keeps its id, and stays disabled if it was.
local function move_up(q, from, to)
    local rest = find(q.rules[to], 'disabled=1', 1, true)
        and not find(q.rules[from], 'disabled=1', 1, true) and ' disabled=1' or ''
    for k = 1, 5 do -- Each task has six arguments from argv[4] on. Copy all but the id.
        q.argv[4 + (to - 1) * 6 + k] = q.argv[4 + (from - 1) * 6 + k]
    end
    q.origins[to] = q.origins[to] or origin_of(q, q.tasks[to])
    q.tasks[to], q.lines[to], q.parents[to] = q.tasks[from], q.lines[from], nil
    local text = q.rules[from]
    q.rules[to] = text .. rest
end

-- Task i of the call owns a unique key, but has no record yet. This returns a stand-in for that
-- record, against which a later duplicate in the same call is judged. The stand-in claims that
-- the task has children. That makes why_not_replaceable() refuse a duplicate that has parents.
local function pending_record(q, i)
    return {status = q.replaced[i] and q.replaced[i].status or 'QUEUED', has_children = '1',
            batch = q.batches[i], limits = q.lines[i], payload = q.tasks[i]}
end

-- Returns true if task i of the call has the option after_batch, and the owner of its key does not
-- wait for the same batch. The owner is the task `id`, with the record `r`.
local function lacks_after_batch(q, i, id, r)
    local batch = q.parents[i] and payloads.option(q.tasks[i], 'after_batch')
    return batch and batch ~= payloads.option(
        r.payload or redis.call('HGET', q.base .. keys.TASK, id) or '', 'after_batch')
end

-- Decides what happens to task i of the call, which is a duplicate. The owner of its key is the
-- task `id`, with the record `r`. Returns KEPT or REPLACED, or nil and the reason if task i has
-- to be refused.
--
-- The answer KEPT promises the client that the owner will do the work. So KEPT is not the answer
-- if the owner is being stopped or is past its stop_time. The option unique_for makes no such
-- promise: it only limits how often a task with that key is queued.
local function judge_duplicate(q, i, id, r)
    local how = match(q.rules[i], 'dup=(%d)') or KEEP
    if how == REFUSE then
        return nil, 'it has this key'
    elseif q.has_children[i] then
        return nil, 'it has this key, and other tasks of this call depend on the new task'
    elseif phases.is_stopping(r) and (how == REPLACE or not r.unique_for) then
        q.reply.stopping = q.reply.stopping or {} -- Only public/queueing.lua sees this. Redis sends the list.
        q.reply.stopping[i] = id
        return nil, 'it is being stopped'
    elseif ENDED[r.status] then
        return 'KEPT'
    elseif how == REPLACE or not r.unique_for and records.is_overdue(r, q.now) then
        -- If a task of this call depends on the owner, the new record has to say so.
        local parent = q.known_parents and q.known_parents[format('%s/%s', q.group, id)]
        if parent then
            r.has_children, parent.is_rewritten = '1', true
        end
        local why = why_not_replaceable(q, i, r)
        return not why and 'REPLACED' or nil, why
    elseif q.batches[i] and q.batches[i] ~= r.batch then -- The batch would not wait for the owner.
        return nil, 'it has this key, and is not in the batch'
    elseif lacks_after_batch(q, i, id, r) then -- Nothing would run after the batch.
        return nil, 'it has this key, and does not wait for the batch'
    end
    return 'KEPT'
end

-- Gives task i of the call the id of the stored task that it replaces.
local function take_place(q, i, id, r)
    if q.ids[i] == id then
        q.origins[i] = origin_of(q, q.tasks[i])
    else
        q.origins[i] = r.origin or origin_of(q, nil, q.base, id)
    end
    q.ids[i], q.replaced[i] = id, r
end

-- Notes in q.shared that a workflow shares the stored task `id` with somebody else, because either
-- that task or its duplicate i has a caller.
local function note_sharing(q, i, id, r)
    local caller = match(' ' .. q.rules[i], ' caller=(%S+)')
    if caller or r.caller and not r.detached then
        q.shared = q.shared or {}
        q.shared[id] = caller or q.shared[id] or false
    end
end

-- Returns the set of those unique keys of the call that :unique has. Most keys are new, and one
-- command finds that out for all of them.
local function listed_keys(q)
    local all, n, is_listed = {}, 0, {}
    for _, key in pairs(q.unique_keys) do
        all[n + 1], n = key, n + 1
    end
    local ids = reads.fetch(q.base .. keys.UNIQUE, all)
    for k = 1, n do
        if ids[k] then
            is_listed[all[k]] = true
        end
    end
    return is_listed
end

-- Finds the duplicates among the tasks of the call `q` (task/request.lua). The owner of a key
-- may be a stored task, or an earlier task of the call.
--
-- A duplicate that is not refused gets four elements in q.duplicates for the reply: its index,
-- KEPT or REPLACED, "id" and the owner's id. If the duplicate replaces a stored task,
-- q.replaced has the stored task's record. Otherwise nothing is left to store for the
-- duplicate, and q.existing[i] is set so that it is skipped.
function unique.find_duplicates(q)
    local owners = {} -- key -> the index of the task of this call that is going to own it
    local is_listed = listed_keys(q)
    for i = 1, #q.ids do
        local key = not q.existing[i] and q.unique_keys[i]
        local earlier, id, r = key and owners[key], nil, nil
        if earlier then
            id, r = q.ids[earlier], pending_record(q, earlier)
        elseif key and is_listed[key] then
            id, r = unique.owner_of(q.base, key, q.now)
        end
        local word, why
        if id then
            word, why = judge_duplicate(q, i, id, r)
        elseif key then
            owners[key] = i
        end
        if why then
            request.refuse(q, i, 'EXISTS', 'unique', 'task ' .. id .. ': ' .. why)
        elseif word then
            local n = #q.duplicates
            q.duplicates[n + 1], q.duplicates[n + 2] = num(i - 1), word
            q.duplicates[n + 3], q.duplicates[n + 4] = 'id', id
            if word == 'REPLACED' and not earlier then
                take_place(q, i, id, r)
                owners[key] = i
            else
                if word == 'REPLACED' then
                    move_up(q, i, earlier)
                elseif not earlier and not r.is_deleted then
                    note_sharing(q, i, id, r)
                end
                q.existing[i] = q.tasks[i]
            end
        end
    end
end

-- Gives the new record `r` the place of the waiting task `was`, if both are due. That includes its
-- slots. The caller queues the task by q.places.
local function keep_place(w, q, i, r, was, set)
    local id, due = q.ids[i], tonumber(request.time_of(q, q.argv[6 * i + request.START]))
    local keeps = was.next <= q.now and due <= q.now
        and not (was.open_parents or q.parents[i] or r.disabled)
    if keeps then
        q.places = q.places or {}
        q.places[i] = {due = math.min(due, was.next),
                       turn = was.status == 'QUEUED' and turns.turn_in(set, id) or nil}
        r.turn = was.turn
    end
    local stays = keeps and was.limits and was.limits == r.limits and not (was.is_waking or was.own_limits)
    if stays and was.slot and was.status == 'QUEUED' then
        slot_return.end_seeking(w, id, was)
        r.slot, r.keeps_place = was.slot, was.keeps_place
    elseif was.limits then
        r.keeps_place = stays and was.keeps_place or nil
        if stays and was.line_function == payloads.asked_as(r, q.tasks[i]) then
            -- It keeps its turn in the line of its function, and the worker for which a slot is kept.
            r.left_for, r.sought_by = was.line_function, was.sought_by
        end
        if keeps and was.slot then
            q.places[i].turn = slot_taking.turn_of_holder(w, id, was)
        end
        slot_return.free_slots(w, id, was)
    end
end

-- Writes the unique key into `r`, the new record of task i.
--
-- If the task replaces another one, it inherits that task's id, earlier runs and children. A
-- run that is going on continues, and renew() then asks for one more run. A worker that has
-- only prefetched the old task learns of the change when it tries to start it.
function unique.take_key(w, q, i, r, now)
    local id, was = q.ids[i], q.replaced[i]
    r.unique, r.origin = q.unique_keys[i], q.origins[i]
    if r.unique_for then
        r.unique_since = num(now)
        if tonumber(r.unique_for) > tonumber(r.result_ttl or DAY) then
            -- Keep the ended task for as long as it owns the key, because deleting the task would
            -- free the key.
            r.result_ttl = r.unique_for
        end
    end
    if not was then
        return
    end
    r.fence, r.requeue_mark, r.watch = was.fence, was.requeue_mark, was.watch
    steps.replace(w, id, r, was)
    if was.caller and not r.caller then
        -- The workflow still needs the result, but must not stop a task that another has queued.
        r.caller, r.caller_rest, r.detached = was.caller, was.caller_rest, '1'
    elseif was.caller and callers.option(was) ~= callers.option(r) then -- Both workflows need it.
        r.detached = '1'
    end
    r.has_children, r.disabled = was.has_children, r.disabled or was.disabled
    if was.status ~= 'RUNNING' then
        if was.open_parents then
            put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
            batches.drop_held(w, id, was)
        end
        local task = was.parked and redis.call('HGET', w.base .. keys.TASK, id)
        moves.leave(w, id, was, task)
        if was.status == 'ASSIGNED' then
            -- It has not started, so it gives back the turn of the lines or the queues
            -- (assigning/serve.lua). Otherwise it could use up each such turn.
            put(w, was.limits and 'SREM' or 'SADD', w.base .. keys.QUEUES_NEXT, was.worker)
        end
        keep_place(w, q, i, r, was, (placement.set_of(w.base, was, task)))
        return
    end
    -- The run goes on, with its worker and its slots.
    r.limits, r.costs, r.slot, r.is_unbooked = was.limits, was.costs, was.slot, was.is_unbooked
    r.has_taken = was.has_taken
    r.status, r.token, r.worker, r.next = was.status, was.token, was.worker, was.next
    r.start, r.has_live_output, r.renew_at = was.start, was.has_live_output, '0'
end

-- Saves a task that was replaced during a run. After that run, it runs once more with its
-- new payload, at `due` (text).
function unique.renew(w, id, r, due, fn)
    r.renew_at, r.restart_at = due, due
    moves.save(w, id, r)
    events.tell(w, id, r, fn)
end

return unique
