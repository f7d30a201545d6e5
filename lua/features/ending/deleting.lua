-- Deletes a task because a user asks for it. The tasks that a workflow has called are deleted with
-- it, unless they are detached or shared (features/workflows/callers.lua). Those that have not
-- ended are stopped first, and have the field `is_dropped` until they end. One that has failed
-- and owes undos stays. One that waits for an archiver keeps that field until it is written.
--
-- What is left to do stands in :endings (callers.deletion_entry), where the verb settle finds it.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local retention = require 'task.retention'
local archive = require 'features.retention.archive'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local slot_return = require 'features.limits.slot_return'
local stopping = require 'features.ending.stopping'

local format, match = string.format, string.match

local BUDGET = 16 -- called tasks in one call
local BYTES_PER_UNIT = 32768

local deleting = {}

-- Notes the deletion of a task that is QUEUED or has ended. Tasks without ties to others may share `w`.
function deleting.note(w, id, r, task, now, now_us)
    moves.leave(w, id, r, task)
    if r.limits and not ENDED[r.status] then
        slot_return.free_slots(w, id, r)
    end
    if r.batch and not ENDED[r.status] then
        batches.end_member(w, r, 'DELETED')
    end
    if w.events ~= false then
        events.tell(w, id, {status = 'GONE', worker = '-', fence = r.fence}, payloads.function_of(task))
    end
    batches.drop_held(w, id, r)
    if r.life then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.deletion_entry(id, r.life))
        w.deletes_called = true
    end
    -- flush() needs the set of children to tell them of the end, so erase() must not know of it.
    local has_children = r.has_children
    r.has_children = nil
    moves.erase(w, id, r)
    if has_children then
        dependencies.end_life(w, id, ENDED[r.status] and r.status or 'DELETED', now, now_us, true)
    end
end

-- Deletes a task that is QUEUED or has ended, and flushes `w`.
function deleting.delete(w, id, r, task, now, now_us)
    deleting.note(w, id, r, task, now, now_us)
    writer.flush(w, now)
    redis.call('UNLINK', w.base .. keys.CHILDREN_OF .. id)
end

-- Leaves an ended task to the archiver, and flushes `w`. The tasks that it has called need not wait. Its
-- release makes prune look at a held task, and prune hands it back to this module.
local function leave_to_archiver(w, id, r, now)
    if r.life then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), callers.deletion_entry(id, r.life))
    end
    r.is_dropped = '1'
    moves.save(w, id, r)
    put(w, 'ZADD', w.base .. keys.FINISHED, retention.held_score(retention.next_question(r.stop, now)), id)
    writer.flush(w, now)
end

-- Deletes or stops the task `id`, if is_meant(r) says so. `c` has the base and the times of the call,
-- its budget, and as a list the entries of :endings that it has still to handle.
local function drop(c, id, is_meant)
    local r, task = reads.look_up(c.base, id)
    c.budget = c.budget - 1 - math.floor(#(task or '') / BYTES_PER_UNIT)
    if not r or not is_meant(r) or ENDED[r.status] and phases.owes_undos(r) then
        return
    end
    local w = hooks.writer(c.base, 'delete_task')
    if ENDED[r.status] then
        c[#c + 1] = r.life and callers.deletion_entry(id, r.life)
        if archive.needs(w, id) then
            return leave_to_archiver(w, id, r, c.now)
        end
        return deleting.delete(w, id, r, task, c.now, c.now_us)
    end
    r.is_dropped = '1'
    if stopping.stop(w, id, r, task, c.now) then
        moves.save(w, id, r)
    else
        c[#c + 1] = callers.deletion_entry(id)
    end
    writer.flush(w, c.now)
end

local function drop_called(c, id, from, life)
    drop(c, id, function(r)
        return callers.is_called_by(r, from, life) and not r.detached
    end)
end

-- Deletes tasks that one life of a workflow has called. Returns true if none is left.
local function drop_some(c, id, life)
    local key, own = callers.key(c.base, id, life), dependencies.own_group(c.base)
    local from, w = format('%s/%s', own, id), hooks.writer(c.base, 'delete_task')
    for _, member in ipairs(redis.call('ZRANGE', key, '0', num(c.budget - 1))) do
        local ref, part, task = match(member, '^(([^/ ]+)/([^/ ]+)) %d+$')
        put(w, 'ZREM', key, member)
        if part == own then
            drop_called(c, task, from, life)
        else
            c.budget = c.budget - 1
            if part then
                dependencies.post(w, c.now, 'stop', ref, from, format('%s@delete', life))
            end
        end
        if c.budget <= 0 then
            break
        end
    end
    writer.flush(w, c.now)
    return redis.call('EXISTS', key) == 0
end

local function is_dropped(r)
    return r.is_dropped and ENDED[r.status]
end

local function work_off(c)
    local i, endings = 1, format('%s%s', c.base, keys.ENDINGS)
    while c[i] and c.budget > 0 do
        local id, life = match(c[i], '^(%S+) DROPPED (%d+)$')
        if life == '0' then
            drop(c, id, is_dropped)
        end
        if not id or life == '0' or drop_some(c, id, life) then
            redis.call('ZREM', endings, c[i])
        end
        i = i + 1
    end
end

-- Does a bounded part of what a list of entries of :endings stands for. It takes over that list.
function deleting.go_on(base, entries, now, now_us)
    entries.base, entries.now, entries.now_us, entries.budget = base, now, now_us, BUDGET
    work_off(entries)
end

-- Applies the message by which that life of the deleted workflow `from` deletes the task `id`.
function deleting.follow_caller(base, id, from, life, now, now_us)
    local c = {base = base, now = now, now_us = now_us, budget = 2}
    drop_called(c, id, from, life)
    work_off(c)
end

return deleting
