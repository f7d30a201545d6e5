-- Shortcuts of queue_task and report for a single task that needs nothing special. Somebody
-- usually waits for such a task, so every command counts.
--
-- Each exported function either does the whole call, or returns a false value and has changed
-- nothing. The verb then runs its ordinary code, the general path, which also produces all
-- error messages. Only the shortcut can start a new task on a worker at once. Apart from that,
-- both paths leave the same data: see tests/system/test_fast_paths.sh.
--
-- These functions do not use base/writer.lua, because its checks of key types would double the
-- number of commands. Instead, if a write fails, the function undoes its earlier writes.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local HANDED = require('base.fields').HANDED
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local request = require 'task.request'
local retention = require 'task.retention'
local events = require 'features.events'
local kept_ids = require 'features.kept_ids'
local measures = require 'features.measures'
local offers = require 'features.offers'
local watch = require 'features.watch'

local find, format, match, sub = string.find, string.format, string.match, string.sub

-- If keys.LEVELS lists more queues than this, checking them all costs too much, and a new task is
-- never handed straight to a worker.
local LEVELS_MAX = 8

local lone = {}

-- About one in this many calls of lone.report checks whether old tasks are due to be deleted. If
-- there are any, the call takes the general path, which deletes them.
lone.PRUNE_EVERY = 16

-- Returns true if a command that answers with a number has succeeded.
local function is_done(reply)
    return type(reply) == 'number'
end

-- Returns true if a sorted set has a member that is due at `now`, or if the command fails.
local function has_due(key, now, from)
    return redis.pcall('ZCOUNT', key, from or '-inf', '(' .. num(now + 1)) ~= 0
end

-- ---- queue_task -------------------------------------------------------------------

-- Returns true if a task with these rules may be handed straight to a worker. That is so if none
-- of the rules affects when or where the task's first run begins.
local function may_be_handed(rules)
    for rule in string.gmatch(rules, '%S+') do
        local key, value = match(rule, '^(%l+)=(-?%d[%d.]*)$')
        if not HANDED[key or ''] or not tonumber(value) then
            return false
        end
    end
    return true
end

-- Returns the payload if the call has one valid, small task that is due now.
local function payload_of(argv)
    local id, fn, start, stop, rules, task = argv[4], argv[5], argv[6], argv[7], argv[8], argv[9]
    if #argv ~= 9 or start ~= '+0' or stop ~= '' or #id > 128 or #fn > 128
        or #fn + #task >= bounds.LARGE or not find(id, '^[%w_.:-]+$')
        or not find(fn, '^[%w_.:/-]+$') or rules ~= '' and not may_be_handed(rules) then
        return nil
    end
    if sub(task, 1, 1) == '{' then
        task = fn .. ' ' .. task
    end
    return sub(task, 1, #fn + 2) == fn .. ' {' and sub(task, -1) == '}' and task
end

-- Returns true if a task outside the main queue may have to run before a new task of the
-- function `fn`, or if a circuit breaker may be holding back the tasks of `fn`.
local function has_other_work(base, fn, now)
    local levels = redis.pcall('ZRANGE', base .. keys.LEVELS, '0', num(LEVELS_MAX))
    for _, level in ipairs(levels) do
        if (match(level, ':(.+)$') or fn) == fn
            and has_due(base .. keys.QUEUED_OF .. level, now) then
            return true
        end
    end
    return #levels > LEVELS_MAX or has_due(base .. keys.GATES, now)
        or redis.pcall('EXISTS', base .. keys.SUSPECTS) ~= 0
        or redis.pcall('HSTRLEN', base .. keys.BREAKERS, fn) ~= 0
end

-- Reads the state of the group. Returns nil if the task needs the general path. Otherwise it
-- returns the group's number of parts, how many events the group keeps, and whether the task is
-- the next one to run.
local function survey(base, id, fn, now)
    -- Usually none of these keys exists. keys.NONE makes the command fail while the group's hash
    -- slot moves to another node (see has_key in base/protocol.lua).
    local n_keys = redis.pcall('EXISTS', base .. keys.NONE, base .. keys.QUEUED,
                               base .. keys.PARTS, base .. keys.SETTINGS, base .. keys.LEVELS,
                               base .. keys.GATES, base .. keys.SUSPECTS, base .. keys.BREAKERS)
    if not is_done(n_keys) then
        return nil
    elseif n_keys == 0 then
        return '1', 0, true
    end
    local last = redis.pcall('ZRANGE', base .. keys.QUEUED, '(' .. num(now + 1), '-inf',
                             'BYSCORE', 'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if last.err or last[1] and tonumber(last[2]) >= now
        and turns.turn_after(turns.turn_of(last[2]), last[1], id) > 0 then
        return nil -- The task needs a turn (base/turns.lua), and only the general path gives one.
    end
    local is_next = not last[1]
    if n_keys == (last[1] and 1 or redis.call('EXISTS', base .. keys.QUEUED)) then
        return '1', 0, is_next -- Only the main queue exists.
    end
    local parts = redis.call('GET', base .. keys.PARTS) or '1'
    local events_kept, hours, paused = kept_ids.read_settings(base, now)
    if kept_ids.find_kept(base, hours, id) then
        return nil
    end
    return parts, events_kept, is_next and not paused and not has_other_work(base, fn, now)
end

-- Starts the task on a worker that has offered to run a task (features/offers.lua). Returns that
-- worker, or nil. `at` is the current time in ms and `fence` the same in us, both as text. `tail`
-- is text to append to the record.
local function hand_over(base, id, fn, task, rules, now, at, fence, tail)
    local worker, score = offers.take(base, fn, now, 0)
    if not worker then
        return nil
    end
    local record = 'RUNNING ' .. fence .. ' h' .. format('%d', math.abs(score)) .. ' '
        .. worker .. ' ' .. at .. ' ' .. at .. ' 0' .. tail
    if rules ~= '' then
        record = records.encode(records.decode(record .. ' begin=' .. at .. ' ' .. rules))
    end
    if redis.pcall('HSETNX', base .. keys.TASK, id, task) == 1 then
        if offers.hand(base, worker, id, record, task) then
            return worker
        end
        redis.call('HDEL', base .. keys.TASK, id)
    end
    offers.open(base, worker, score) -- The worker's offer was not used, so put it back.
end

-- Puts a task without rules into the main queue. Returns false if that has not worked.
local function enqueue(base, id, task, at, tail)
    if redis.pcall('HSETNX', base .. keys.TASK, id, task) ~= 1 then
        return false
    elseif not is_done(redis.pcall('ZADD', base .. keys.WAKE, 'LT', at, 'w'))
        or tail ~= '' and not is_done(redis.pcall('HSET', base .. keys.STATE, id,
                                                  'QUEUED 0 - - ' .. at .. ' 0 0' .. tail)) then
        redis.call('HDEL', base .. keys.TASK, id)
        return false
    end
    return redis.call('ZADD', base .. keys.QUEUED, at, id)
end

-- Queues one small task that is due now, or starts it on a worker. `waiter` is the name of
-- a client that waits for the task, if any. Returns the reply of queue_task.
function lone.queue(base, argv, now, now_us, waiter)
    local task = payload_of(argv)
    if not task then
        return nil
    end
    local id, fn, rules = argv[4], argv[5], argv[8]
    local parts, events_kept, is_next = survey(base, id, fn, now)
    if parts ~= (#argv[3] == 1 and '1' or sub(argv[3], 3)) then
        return nil
    end
    local at, fence = format('%d', now), format('%d', now_us)
    local tail = waiter and ' watch=' .. waiter or ''
    local worker = is_next and hand_over(base, id, fn, task, rules, now, at, fence, tail)
    if not worker and (rules ~= '' or not enqueue(base, id, task, at, tail)) then
        return nil
    end
    if events_kept > 0 then
        events.add_event(base, events_kept, 'queue_task', 1, 'QUEUED - 0 ' .. fn .. ' ' .. id)
        if worker then
            events.add_event(base, events_kept, 'assign', 1,
                             'RUNNING ' .. worker .. ' ' .. fence .. ' ' .. fn .. ' ' .. id)
        end
    end
    return {fence}
end

-- The second shortcut of queue_task, for one small task without rules. Unlike lone.queue(), it
-- accepts any start time. `q` is the call (task/request.lua), after validation. Returns true if
-- the task is queued.
function lone.queue_for_later(q)
    local base, id, argv = q.base, q.ids[1], q.argv
    if q.n ~= 1 or request.has_faults(q) or q.is_repeated or argv[6 + request.STOP] ~= ''
        or argv[6 + request.RULES] ~= '' or #q.tasks[1] > bounds.LARGE then
        return false
    end
    local due = request.time_of(q, argv[6 + request.START])
    writer.check_type(base .. keys.WAKE, 'zset')
    if turns.next_turn(base .. keys.QUEUED, due, id) > 0 -- Only the general path gives turns.
        or #q.kept_hours > 0 and kept_ids.find_kept(base, q.kept_hours, id)
        or redis.call('HSETNX', base .. keys.TASK, id, q.tasks[1]) ~= 1 then
        return false
    end
    redis.call('ZADD', base .. keys.QUEUED, due, id)
    redis.call('ZADD', base .. keys.WAKE, 'LT', due, 'w')
    if q.events_kept > 0 then
        local fn = argv[6 + request.FUNCTION]
        events.add_event(base, q.events_kept, 'queue_task', 1, 'QUEUED - 0 ' .. fn .. ' ' .. id)
    end
    return true
end

-- ---- report -----------------------------------------------------------------------

-- Makes all writes that complete a task, except that of the task's record. Returns false, with
-- nothing changed, if one of the keys has a wrong type.
local function complete(base, worker, id, outcome, now)
    local running, finished = base .. keys.RUNNING_OF .. worker, base .. keys.FINISHED
    if redis.pcall('SREM', running, id) ~= 1 then
        return false
    elseif is_done(redis.pcall('ZADD', finished, format('%d', now + DAY), id))
        and (outcome == '' or is_done(redis.pcall('HSET', base .. keys.RUN, id, outcome)))
        and is_done(redis.pcall('HINCRBY', base .. keys.ENDED, 'COMPLETED', '1')) then
        return true
    end
    redis.pcall('HDEL', base .. keys.RUN, id)
    redis.pcall('ZREM', finished, id)
    redis.call('SADD', running, id)
    return false
end

-- Parses the record `text` without decoding it. The task must be running on `worker` with that
-- `ticket`, and the record may have no other pair than watch=NAME. Returns three values:
--   1. the record without watch=NAME
--   2. the time when the run began, or nil if the record is not as required
--   3. NAME, which is the client that waits for the task, or nil
local function read_plain_record(text, ticket, worker)
    local prefix = 'RUNNING ' .. ticket .. ' ' .. worker .. ' '
    if not text or find(text, prefix, 1, true) ~= 1 then
        return nil
    end
    local at = find(text, ' watch=', #prefix, true)
    local waiter = at and match(text, '^ watch=(%d%d+)$', at)
    text = waiter and sub(text, 1, at - 1) or text
    return text, match(text, '^%d+ (%d+) 0$', #prefix + 1), waiter
end

-- Ends one task without rules whose run has COMPLETED. Returns the reply of report.
function lone.report(base, worker, argv, now, now_us)
    local id, ticket, outcome = argv[4], argv[5], argv[7]
    local fn = match(argv[6], '^COMPLETED @([%w_.:/-]+)$')
    if not fn or #fn > 128 then
        return nil
    end
    local text, start, waiter = read_plain_record(redis.call('HGET', base .. keys.STATE, id),
                                                  ticket, worker)
    local must_prune = start and now_us % lone.PRUNE_EVERY == 0
        and has_due(base .. keys.FINISHED, now, retention.BORDER)
    if not start or must_prune or not complete(base, worker, id, outcome, now) then
        return nil
    end
    -- In the record's text, replace RUNNING at the beginning with COMPLETED. Replace the 0 at the
    -- end, which stands for the end of the run, with the current time.
    text = 'COMPLETED' .. sub(text, 8, -2) .. format('%d', now) .. ' run=1'
    redis.call('HSET', base .. keys.STATE, id, text)
    if waiter then -- Send a small result along, so that the waiting client need not fetch it.
        watch.post(base, waiter,
                   #outcome < bounds.LARGE and id .. '\n' .. text .. '\n' .. outcome or id)
    end
    measures.count_run(base, offers.was_handed(ticket) and 'H' or 'C', fn, now - start)
    local events_kept = events.events_kept(base)
    if events_kept > 0 then
        events.add_event(base, events_kept, 'report', 1, 'COMPLETED ' .. worker .. ' '
                         .. match(ticket, '^%d+') .. ' ' .. fn .. ' ' .. id)
    end
    return {format('%d', now_us), 'OK'}
end

return lone
