-- unarchived: returns the next ended tasks or rounds that an archiver has to write, the oldest first
-- (features/retention/archive.lua). They stay in Redis until it calls the verb archived. A page has
-- their runs and steps, too, so that an archiver far from Redis keeps up with the workers.
--
-- The caller gets a lease on the part, so that two archivers seldom write the same tasks. Nothing
-- else depends on that lease.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <archiver> <lease> [<after> [<what:tasks|rounds>]]
--   ARGV[3] archiver  A word that identifies the caller.
--   ARGV[4] lease     For how many ms other archivers get no tasks, if the call returns any.
--   ARGV[5] after     The last id of the previous reply. If that task no longer waits, the call
--                     returns no tasks.
--   ARGV[6] what      With it, the reply has its second form. An archiver of 0.5.0 leaves it out.
-- Reply: <now_us> <oldest> [<id> <end> <workflow> <status>]...
--    or: <now_us> <next> <passed> [<id> <end> <workflow> <status> <steps>]...
--   oldest    When the first task that waits for an archiver has ended, in ms since the epoch, or
--             0.
--   id        The id of a task, or the entry of a round. The last three elements of a round are
--             empty.
--   end       When the task has ended, in ms since the epoch.
--   workflow  The task's option `caller`, or an empty string.
--   status    The reply of `task_status` with `runs 0`. It is empty if the earlier runs are too
--             large. Call that verb then.
--   next      The same for the first one behind `after`.
--   passed    How many wait up to and including `after`. It is 0 if that does not wait.
--   steps     The reply of `load_steps` with `-`. It is empty if the task has no steps, or if
--             they need several pages.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local callers = require 'features.workflows.callers'
local details = require 'features.observing.details'
local journal = require 'features.workflows.journal'

local PAGE = 100      -- tasks or rounds
local ITEMS_MAX = 500 -- A page ends with the task that brings its runs and steps to this number.
local NONE = {}

-- Counts the texts in `list` for the page `p`.
local function spend(p, list, n_items)
    for _, text in ipairs(list) do
        p.bytes = p.bytes + #text
    end
    p.items = p.items + n_items
end

local function status_of(p, id, record, task, outcome)
    local runs, has_more = details.runs(p.base, id, 0, bounds.ROOM)
    local state, unread = details.saved_state(p.base, id, record), details.unread(p.base, id, record)
    spend(p, runs, #runs)
    spend(p, {task, outcome, state or ''}, 0)
    return has_more and NONE
        or {p.time, record, task, '', outcome, runs, state or '', unread and unread[1] and unread or nil}
end

local function steps_of(p, id, r)
    local n, indexes, reply = tonumber(r.step_count or 0), {}, {p.time, 'OK', ''}
    if n == 0 or n > bounds.STEP or tonumber(r.journal_bytes or 0) > bounds.ROOM then
        return NONE
    end
    for i = 1, n do
        indexes[i] = num(i - 1)
    end
    local page = journal.page(p.base, id, r, indexes, reply)
    spend(p, reply, n)
    for _, step in ipairs(page and page.decoded or NONE) do
        reply[step.at] = journal.head(step)
    end
    return page and reply or NONE
end

-- `found` has the ids and their ends.
local function add_tasks(p, reply, found, with_steps)
    local base, ids = p.base, {}
    for i = 1, #found / 2 do
        ids[i] = found[2 * i - 1]
    end
    for _, name in ipairs({keys.TASK, keys.RUN}) do
        ids = {unpack(ids, 1, reads.fitting(base .. name, ids, 1, bounds.ROOM))}
    end
    local texts, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch(base .. keys.TASK, ids)
    local outcomes = reads.fetch(base .. keys.RUN, ids)
    for i, id in ipairs(ids) do
        local r, n = records.decode(texts[i] or ''), #reply
        reply[n + 1], reply[n + 2], reply[n + 3] = id, num(found[2 * i] + 0), callers.option(r) or ''
        reply[n + 4] = status_of(p, id, texts[i] or '', tasks[i] or '', outcomes[i] or '')
        reply[n + 5] = with_steps and steps_of(p, id, r) or nil
        if p.items >= ITEMS_MAX or p.bytes >= bounds.ROOM then
            break
        end
    end
end

local function add_rounds(reply, found)
    for i = 1, #found, 2 do
        local n = #reply
        reply[n + 1], reply[n + 2] = found[i], num(found[i + 1] + 0)
        reply[n + 3], reply[n + 4], reply[n + 5] = '', NONE, NONE
    end
end

return function(KEYS, ARGV)
    local base, who, lease_ms, after, what = KEYS[1], ARGV[3], ARGV[4] or '', ARGV[5] or '', ARGV[6]
    local _, now_us = protocol.enter(ARGV, base)
    if #lease_ms > 7 or not string.find(lease_ms, '^[1-9]%d*$')
        or what and what ~= 'tasks' and what ~= 'rounds' then
        return redis.error_reply('INVALID unarchived takes a name, a lease in ms, an id, and tasks or rounds')
    end
    local key = what == 'rounds' and base .. keys.ENDED_ROUNDS or base .. keys.UNARCHIVED
    local rank = after == '' and -1 or redis.call('ZRANK', key, after)
    local found = rank and redis.call('ZRANGE', key, num(rank + 1), num(rank + PAGE), 'WITHSCORES') or {}
    local head = what and found or redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')
    local reply = {num(now_us), num((head[2] or 0) + 0), what and num(rank and rank + 1 or 0) or nil}
    if not found[1] or (redis.call('GET', base .. keys.ARCHIVER) or who) ~= who then
        return reply
    elseif what == 'rounds' then
        add_rounds(reply, found)
    else
        add_tasks({base = base, time = reply[1], items = 0, bytes = 0}, reply, found, what)
    end
    redis.call('SET', base .. keys.ARCHIVER, who, 'PX', lease_ms)
    return reply
end
