-- repair_parents: works out anew which parents a QUEUED task still waits for. The task stops
-- waiting for a parent that has completed, and fails if a parent has ended in another way. If a
-- parent is a batch or is in another group, it gets a message, and answers when it has ended.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<parent>]...
--   ARGV[3] id      The id of a task.
--   ARGV[4] parent  `GROUP/ID` of each parent that the task was queued with.
-- Reply: <now_us> <verdict:OK|WAITS|RELEASED|FAILED>
--   verdict  What has become of the task. OK means that it was not waiting.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'

local find, match = string.find, string.match

-- Returns the record of a parent as text, even if prune has deleted the rest of that parent.
-- Returns '' if the parent exists without a record, and a false value if nothing is left of it.
local function record_of_parent(base, parent, now)
    return redis.call('HGET', base .. keys.STATE, parent)
        or redis.call('HSTRLEN', base .. keys.TASK, parent) > 1 and ''
        or (kept_ids.kept_record(base, kept_ids.hours_of(base, now), parent))
end

-- Looks at one parent in this group of the task with the record `r`. Notes in `found` whether the
-- parent is gone, has not ended yet, or makes the task fail.
local function look_at_parent(base, r, ref, parent, found, now)
    local text = record_of_parent(base, parent, now)
    local status = text and match(text, '^%u*')
    if not text then
        found.gone = found.gone or ref
    elseif not ENDED[status] then
        found.open[#found.open + 1], found.own_ids[ref] = ref, parent
        if not find(text, ' kids=1', 1, true) then -- The record lacks has_children.
            local p = text ~= '' and records.decode(text)
                or records.fresh(redis.call('ZSCORE', base .. keys.QUEUED, parent) or 0,
                                 reads.small_task(base, parent))
            p.has_children = '1'
            found.changed[parent] = p
        end
    elseif status ~= 'COMPLETED' and not r.run_if_parent_failed then
        found.failure = found.failure or dependencies.describe_end(ref, status)
    end
end

-- Returns what has become of the task's parents, or nil and an error reply.
local function look_at_parents(base, r, argv, now)
    local own, seen = dependencies.own_group(base), {}
    local found = {
        open = {},     -- GROUP/ID of each parent that the task must wait for
        own_ids = {},  -- GROUP/ID -> id, for those of them that are in this group
        changed = {},  -- id -> record, for parents whose record must be written
        gone = nil,    -- GROUP/ID of a parent of which nothing is left
        failure = nil, -- describes a parent that fails the task
    }
    for i = 4, #argv do
        local ref = argv[i]
        local group, parent = match(ref, '^([%w_.~-]+)/(@?[%w_.:-]+)$')
        if not group then
            return nil, redis.error_reply('INVALID not GROUP/ID: ' .. num(i))
        elseif not seen[ref] and (group ~= own or find(parent, '^@')) then -- @NAME is a batch.
            found.open[#found.open + 1] = ref
        elseif not seen[ref] then
            look_at_parent(base, r, ref, parent, found, now)
        end
        seen[ref] = true
    end
    -- A parent is gone. That is harmless if the parent completed long ago, and the task was told
    -- so. In that case r.open_parents does not count the parent. But if r.open_parents is higher
    -- than the number of open parents found here, the task was never told how the missing parent
    -- ended. Then the task has to fail.
    if found.gone and #found.open < tonumber(r.open_parents) and not r.run_if_parent_failed then
        found.failure = found.failure or dependencies.describe_end(found.gone, 'GONE')
    end
    return found
end

-- Makes the task wait for the parents in found.open, and makes sure that each of these parents
-- lists the task as a child.
local function wait_again(w, id, r, found, now)
    local base = w.base
    r.open_parents = num(#found.open)
    moves.save(w, id, r)
    for parent, p in pairs(found.changed) do
        moves.save(w, parent, p)
    end
    local own, open = dependencies.own_group(base), list(w, 'SADD', base .. keys.PARENTS_OF .. id)
    for i, ref in ipairs(found.open) do
        local parent = found.own_ids[ref]
        open[i] = ref
        if not parent or redis.call('ZSCORE', base .. keys.CHILDREN_OF .. parent, own .. '/' .. id)
            ~= dependencies.untold(r.waiting_since) then
            dependencies.link(w, now, id, r, ref)
        end
    end
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local record = redis.call('HGET', base .. keys.STATE, id)
    local r = record and redis.call('HSTRLEN', base .. keys.TASK, id) > 1 and records.decode(record)
    if not r or r.status ~= 'QUEUED' or not r.open_parents or r.copy_of then
        return {num(now_us), 'OK'}
    end
    local found, refusal = {open = {}}, nil
    if not r.joins then -- A workflow is released, and finds out in its next run what to wait for.
        found, refusal = look_at_parents(base, r, ARGV, now)
    end
    if refusal then
        return refusal
    end

    local w, verdict = hooks.writer(base, 'repair_parents'), 'WAITS'
    put(w, 'UNLINK', base .. keys.PARENTS_OF .. id)
    if r.clears then
        verdict = 'RELEASED'
        hooks.after_children(w, id, r, now)
    elseif found.failure then
        verdict = 'FAILED'
        moves.leave(w, id, r, redis.call('HGET', base .. keys.TASK, id))
        moves.finish(w, id, r, 'FAILED', now, '{"error":"it depends on ' .. found.failure .. '"}')
    elseif #found.open == 0 then
        verdict = 'RELEASED'
        local task = redis.call('HGET', base .. keys.TASK, id)
        put(w, 'ZREM', (placement.set_of(base, r, task)), id)
        r.open_parents, r.waiting_since, r.joins = nil, nil, nil
        moves.requeue(w, id, r, r.next, task)
    else
        wait_again(w, id, r, found, now)
    end
    writer.flush(w, now)
    return {num(now_us), verdict}
end
