-- The phases of queue_task that find out which tasks Redis has already, by their id or by their
-- unique key. Such a task is either refused, or noted in q.existing and skipped, or it replaces
-- the task that is there.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local request = require 'task.request'
local declarations = require 'features.schedules.declarations'
local declared = require 'features.schedules.declared'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local outbox = require 'features.outbox.outbox'
local owners = require 'features.schedules.owners'
local unique = require 'features.limits.unique'

local duplicates = {}

-- Sets q.existing[i] to the stored payload of each id that is in use. The id of a deleted task
-- stays in use for a while, but Redis keeps only a digest of that task's payload. For such an
-- id, q.existing[i] is the new payload if it has the same digest, and otherwise "-".
function duplicates.look_up_ids(q)
    local existing = reads.fetch(q.base .. keys.TASK, q.ids)
    q.existing = existing
    if #q.kept_hours == 0 or q.declaration then
        -- A declaration may use the id of a deleted task again.
        return
    end
    for i = 1, q.n do
        if not existing[i] then
            local ending, digest = kept_ids.find_kept(q.base, q.kept_hours, q.ids[i])
            if ending then
                local task = q.tasks[i]
                existing[i] = (digest == payloads.digest_of(task)
                               or unique.is_origin(q, task, digest)) and task or '-'
            end
        end
    end
end

-- Handles a call with the rule declare= (features/schedules/declared.lua) whose id is in use, and
-- returns the reply of queue_task. Returns nil if the declared task is new, and has to be queued
-- like any other.
function duplicates.apply_declaration(q)
    if request.has_faults(q) then
        return q.reply
    end
    local new, id, stored = q.declaration, q.ids[1], q.existing[1]
    local start = request.time_of(q, q.argv[6 + request.START])
    new.task, new.limits, new.costs = q.tasks[1], q.lines[1], q.costs[1]
    new.next, new.start_time = tonumber(start), new.start_time or start
    new.stop_time = request.time_of(q, q.argv[6 + request.STOP]) or nil
    if new.owner and owners.is_superseded(q.base, new.owner, new.token_of_sync) then
        return {q.reply[1], '0', 'KEPT', 'superseded', id}
    elseif stored and stored ~= '-' then
        local reply = declarations.replace(hooks.writer(q.base, 'queue_task'), id, stored, new, q.now, q.now_us)
        reply.stored = stored -- for declaring/declaration.lua. Redis sends no named field.
        return reply
    end
    local ending, digest = kept_ids.find_kept(q.base, q.kept_hours, id)
    if ending and declared.has_digest(new, digest)
        and not declarations.restarts(ending, new, q.now) then
        -- This same declaration has already run, and its task was deleted since.
        return {q.reply[1], '0', 'KEPT', declarations.note_on(ending, new), id}
    elseif new.is_dry then
        return q.reply
    elseif new.arrives_from then -- It has run in its old group, and so makes up for no match.
        q.argv[6 + request.START] = num(declared.first_due(new))
    end
end

-- Returns true if an earlier attempt of this same call has queued task i. A unique task
-- may have been replaced since then, so that its payload differs.
local function is_own_earlier_attempt(q, i)
    if q.receipts then
        return q.repeats[i]
    end
    return q.is_repeated and (q.existing[i] == q.tasks[i]
        or q.unique_keys[i] and unique.was_queued_as(q.base, q.ids[i], q.tasks[i]))
end

-- Refuses each task whose id belongs to another task.
function duplicates.check_ids(q)
    local existing = q.existing
    if q.receipts then
        outbox.find_repeats(q)
    end
    for i = 1, q.n do
        if existing[i] and not is_own_earlier_attempt(q, i) then
            local key = q.unique_keys[i]
            if key and unique.is_duplicate(q.base, q.ids[i], key, q.rules[i], q.is_repeated,
                                           q.now) then
                -- The new task and the stored one have the same unique key. So this is no clash
                -- of ids, and check_unique_keys() decides what happens.
                existing[i] = false
            else
                request.refuse(q, i, 'EXISTS', 'id', 'is there already in this group')
            end
        end
    end
end

-- Applies on_duplicate to each task whose unique key another task holds.
function duplicates.check_unique_keys(q)
    if next(q.unique_keys) then
        q.duplicates, q.origins = {}, {}
        unique.find_duplicates(q)
        if q.duplicates[1] then
            -- A task that replaces another one, or was replaced, differs from its neighbours.
            q.alike_until = {}
        end
    end
end

return duplicates
