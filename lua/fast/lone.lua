-- Shortcuts of queue_task and report for a single task that needs nothing special. Somebody
-- usually waits for such a task, so every command counts.
--
-- Each exported function either does the whole call, or returns a false value and has changed
-- nothing. The verb then runs its ordinary code, the general path, which also produces all
-- error messages. Only the shortcut can start a new task on a worker at once. Apart from that,
-- both paths leave the same data: see tests/system/source/test_fast_paths.sh.
--
-- These functions do not use base/writer.lua, because its checks of key types would double the
-- number of commands. Instead, if a write fails, the function undoes its earlier writes.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local has_alarms = require('base.markers').has_alarms
local memo = require 'base.memo'
local clock_texts = require('base.numbers').clock_texts
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local read_time = require('base.numbers').read_time
local queued = require 'base.queued'
local is_plain_unique = require('base.texts').is_plain_unique
local turns = require 'base.turns'
local request = require 'task.request'
local retention = require 'task.retention'
local parse_rules = require('task.rules').parse
local simple = require 'task.simple'
local archive = require 'features.retention.archive'
local events = require 'features.observing.events'
local indexes = require 'features.observing.indexes'
local functions = require 'features.fleet.functions'
local kept_ids = require 'features.retention.kept_ids'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local measures = require 'features.observing.measures'
local offers = require 'features.fleet.offers'
local watch = require 'features.observing.watch'
local lone_limited = require 'fast.lone_limited'

local byte, find, format = string.byte, string.find, string.format
local match, sub = string.match, string.sub

local OPEN, CLOSE = byte('{'), byte('}')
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
    return redis.pcall('ZCOUNT', key, from or '-inf', format('(%d', now + 1)) ~= 0
end

-- ---- queue_task -------------------------------------------------------------------

-- Returns the payload if the task is small, and its id, function and JSON are valid.
local function payload_of(id, fn, task)
    local opening = request.opening_of(fn)
    if not opening or #id > 128 or #fn + #task >= bounds.LARGE
        or not find(id, request.ID_PATTERN) then
        return nil
    end
    if byte(task) == OPEN then
        task = fn .. ' ' .. task
    end
    return find(task, opening, 1, true) == 1 and byte(task, -1) == CLOSE and task
end

-- Returns true if a task outside the main queue may have to run before a new task of the
-- function `fn`, or if a circuit breaker may be holding back the tasks of `fn`. Also if `fn`
-- has namesakes (features/fleet/namesakes.lua), because only assign looks at modules, or if its
-- workflows may have to wait for memory.
local function has_other_work(base, fn, now)
    local levels = redis.pcall('ZRANGE', base .. keys.LEVELS, '0', num(LEVELS_MAX))
    for _, level in ipairs(levels) do
        if (match(level, ':(.+)$') or fn) == fn
            and has_due(base .. keys.QUEUED_OF .. level, now) then
            return true
        end
    end
    return #levels > LEVELS_MAX or redis.pcall('EXISTS', base .. keys.SUSPECTS) ~= 0
        or redis.pcall('HSTRLEN', base .. keys.BREAKERS, fn) ~= 0
        or redis.pcall('HSTRLEN', base .. keys.NAMESAKES, fn) ~= 0
        or redis.pcall('ZSCORE', base .. keys.HEAVY, fn) ~= false
end

-- Looks at the last task in the queue `key` that is due by the time `due`. Returns the turn
-- (base/turns.lua) that puts the new task `id` after that task. The second result says whether
-- the queue has any such task. Returns nil if the key has a wrong type.
local function look_at_end(key, due, id)
    local last = redis.pcall('ZRANGE', key, format('(%d', due + 1), '-inf',
                             'BYSCORE', 'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if not last[1] then
        return not last.err and 0 or nil, false
    end
    local score = last[2] + 0
    return score >= due and turns.turn_after(turns.turn_of(score), last[1], id) or 0, true
end

-- Reads the state of the group, for a task that is due at `due`. Returns nil if the task needs
-- the general path. Otherwise it returns:
--   1. the group's number of parts
--   2. how many events the group keeps
--   3. the turn that the task would have in the main queue
--   4. true if the task is due now, and is the next one to run
local function survey(base, k, id, fn, due, now, is_limited)
    -- Usually none of these keys exists, or only the queue. The key NONE makes the command fail
    -- while the group's hash slot moves to another node (see has_key in base/protocol.lua).
    local n_keys = redis.pcall('EXISTS', k.NONE, k.QUEUED, k.PARTS, k.SETTINGS, k.LEVELS,
                               k.READY, k.TIMERS, k.SUSPECTS, k.BREAKERS, k.NAMESAKES, k.HEAVY)
    if n_keys == 0 then
        return '1', 0, 0, due == now
    elseif not is_done(n_keys) then
        return nil
    end
    if is_limited and redis.call('EXISTS', k.READY) == 1 then -- Other lines come first.
        if n_keys == 1 then
            return '1', 0, 0, false
        end
        local events_kept, hours = kept_ids.read_settings(base, now)
        return not kept_ids.find_kept(base, hours, id) and (redis.call('GET', k.PARTS) or '1') or nil,
            events_kept, 0, false
    end
    local turn, has_earlier = look_at_end(k.QUEUED, due, id)
    if not turn then
        return nil
    end
    local is_next = due == now and not has_earlier
    local n_others = n_keys - (has_earlier and 1 or redis.call('EXISTS', k.QUEUED))
    local n_of_lines = n_others > 0 and redis.call('EXISTS', k.READY, k.TIMERS) or 0
    if n_of_lines > 0 then
        n_others = n_others - n_of_lines
        is_next = is_next and redis.call('EXISTS', k.READY) == 0 and not has_due(k.TIMERS, now)
    end
    if n_others == 0 then
        return '1', 0, turn, is_next
    end
    local events_kept, hours, paused = kept_ids.read_settings(base, now)
    if kept_ids.find_kept(base, hours, id) then
        return nil
    elseif n_others == 1 and (events_kept ~= events.EVENTS_KEPT or hours[1]) then
        -- The other key is :settings. Every group has it once its first tasks have been deleted.
        return '1', events_kept, turn, is_next and not paused
    end
    return redis.call('GET', k.PARTS) or '1', events_kept, turn,
        is_next and not paused and not has_other_work(base, fn, now)
end

-- Starts the task on a worker that has offered to run a task (features/fleet/offers.lua). Returns
-- that worker, or nil. `tail` has the key=value pairs of the task's record, and `fence` and `at`
-- are the current time in us and in ms, as text.
local function hand_over(base, k, id, fn, task, tail, now, fence, at)
    local worker, score = offers.take(base, fn, now, 0)
    if not worker then
        return nil
    end
    local number = match(score, '^-?(%d+)$') or format('%d', math.abs(score))
    local record = 'RUNNING ' .. fence .. ' h' .. number .. ' ' .. worker .. ' ' .. at .. ' ' .. at
        .. ' 0' .. tail
    if redis.pcall('HSETNX', k.TASK, id, task) == 1 then
        if offers.hand(base, worker, id, record, task) then
            return worker
        end
        redis.call('HDEL', k.TASK, id)
    end
    offers.open(base, worker, score) -- The worker's offer was not used, so put it back.
end

-- Puts a task into the queue of its priority. `turn` is its turn in the main queue, and `tail`
-- has the key=value pairs of its record. `at` is `due` as text, and `stop` its stop_time as text,
-- or nil. Returns false if the id is in use or a key has a wrong type.
local function enqueue(base, k, id, task, tail, priority, due, at, turn, stop, now)
    local queue = k.QUEUED
    if priority ~= '0' then
        queue = base .. keys.QUEUED_OF .. priority
        turn = is_done(redis.pcall('ZCARD', k.LEVELS)) and look_at_end(queue, due, id)
    end
    if not turn or redis.pcall('HSETNX', k.TASK, id, task) ~= 1 then
        return false
    end
    local has_record = tail ~= '' or turn > 0
    local wake_at = stop and stop + 1 < due and num(stop + 1) or at
    if (not has_record or is_done(redis.pcall('HSET', k.STATE, id,
                                              'QUEUED 0 - - ' .. at .. ' 0 0' .. tail)))
        and (not stop or is_done(redis.pcall('ZADD', k.EXPIRY, stop, id)))
        and (due > now and has_alarms(base, wake_at + 0, now)
             or is_done(redis.pcall('ZADD', k.WAKE, 'LT', wake_at, 'w')))
        and is_done(redis.pcall('ZADD', queue, turn > 0 and turns.score_of(due, turn) or at, id))
        and (priority == '0' or is_done(redis.pcall('ZADD', k.LEVELS, priority, priority))) then
        return true
    end
    redis.pcall('ZREM', queue, id)
    redis.pcall('ZREM', k.EXPIRY, id)
    redis.pcall('HDEL', k.STATE, id)
    redis.call('HDEL', k.TASK, id)
    return false
end

-- Parses rules with a unique key that needs no encoding and is owned only until the task ends.
-- Returns the other rules as task/rules.lua does, the key, and the key of older data, if any.
local function read_unique(rules)
    local before, key, after = match(rules, '^(.-)unique=(%S+) ?(.*)$')
    local former, rest = match(after or '', '^former=(%x+) ?(.*)$')
    local parsed = key and is_plain_unique(key) and (before == '' or sub(before, -1) == ' ')
        and parse_rules(before .. (rest or after))
    return parsed and not parsed.unique_for and parsed, key, former
end

-- Like enqueue, for a task with that unique key. Returns false if the key may have an owner.
local function enqueue_unique(key, former, base, k, id, ...)
    local owners = base .. keys.UNIQUE
    if former and redis.pcall('HSTRLEN', owners, former) ~= 0
        or redis.pcall('HSETNX', owners, key, id) ~= 1 then
        return false
    elseif not enqueue(base, k, id, ...) then
        redis.call('HDEL', owners, key)
        return false
    end
    return true
end

-- Queues one small task whose rules are all ordinary (task/rules.lua), or starts it on a worker.
-- `waiter` is the name of a client that waits for the task, if any. Returns the reply of
-- queue_task.
function lone.queue(base, argv, now, now_us, waiter)
    local id, fn, start, stop_text = argv[4], argv[5], argv[6], argv[7]
    local rules, parsed, limited, key, former = argv[8]
    if #argv ~= 9 then
        return nil
    elseif rules == '' then
        parsed = parse_rules(rules)
    elseif find(rules, 'unique=', 1, true) then
        parsed, key, former = read_unique(rules)
    elseif not find(rules, 'limit=', 1, true) then
        parsed = parse_rules(rules)
    elseif start == '+0' and stop_text == '' then
        parsed, limited = lone_limited.read(base, rules)
    end
    if not parsed or not parsed.is_ordinary or parsed.start_time then
        return nil
    end
    local task = payload_of(id, fn, argv[9])
    local due = start == '+0' and now or not waiter and tonumber(read_time(start, now))
    local stop = stop_text ~= '' and read_time(stop_text, now) or nil
    if not task or not due or due ~= now and request.is_in_seconds(start)
        or stop_text ~= '' and (not stop or request.is_in_seconds(stop_text)) then
        return nil
    end
    local k = keys.of(base)
    local parts, events_kept, turn, is_next = survey(base, k, id, fn, due, now, limited)
    if parts ~= (#argv[3] == 1 and '1' or sub(argv[3], 3))
        or parts ~= '1' and (key or limited and not lone_limited.is_at_home(limited, id))
        or limited and not lone_limited.is_admitted(limited, now) then
        return nil
    end
    local fence, now_text = clock_texts(now_us)
    local at, tail = due == now and now_text or num(due), parsed.text
    local has_rules = stop or argv[8] ~= '' and argv[8] ~= functions.FOLLOWS
    if due ~= now and (has_rules or due < now or not queued.is_in_id(id)) then
        tail = ' queued=' .. now_text .. tail
    end
    if has_rules then
        tail = ' begin=' .. at .. (stop and ' expire=' or '') .. (stop or '') .. tail
    end
    if limited then
        tail = tail .. limited.pairs
    elseif key then -- Of the ordinary rules, only on_duplicate stands after the key.
        local at_rule = parsed.on_duplicate and find(tail, ' dup=', 1, true) or #tail + 1
        tail = sub(tail, 1, at_rule - 1) .. ' unique=' .. key .. sub(tail, at_rule)
    end
    local watched = waiter and ' watch=' .. waiter or '' -- This pair follows all others.
    local worker = is_next and start == '+0' and parsed.is_handed and not stop and not key
        and (not limited or lone_limited.may_start(limited, id, now))
        and hand_over(base, k, id, fn, task,
                      limited and tail .. ' slot=' .. at .. watched or tail .. watched, now, fence, at)
    local is_stored, priority = worker, parsed.priority or '0'
    if worker and limited then
        lone_limited.start(limited, id, now, at)
    elseif limited then
        is_stored = not parsed.priority
            and lone_limited.enqueue(limited, k, id, task, tail, watched, now, at)
    elseif key then
        is_stored = enqueue_unique(key, former, base, k, id, task, tail .. watched, priority, due,
                                   at, turn, stop, now)
    elseif not worker then
        is_stored = enqueue(base, k, id, task, tail .. watched, priority, due, at, turn, stop, now)
    end
    if not is_stored then
        return nil
    end
    indexes.add(base, id, task, limited and limited.names)
    if events_kept > 0 then
        events.add_event(base, events_kept, 'queue_task', 1, 'QUEUED - 0 ' .. fn .. ' ' .. id)
        if worker then
            events.add_event(base, events_kept, 'assign', 1,
                             'RUNNING ' .. worker .. ' ' .. fence .. ' ' .. fn .. ' ' .. id)
        end
    end
    return {fence}
end

-- ---- report -----------------------------------------------------------------------

-- Makes all writes that complete a task, except that of the task's record. Returns false, with
-- nothing changed, if one of the keys has a wrong type.
local function complete(base, k, worker, id, outcome, kept_until)
    local running, finished = base .. keys.RUNNING_OF .. worker, k.FINISHED
    if redis.pcall('SREM', running, id) ~= 1 then
        return false
    elseif is_done(redis.pcall('ZADD', finished, format('%d', kept_until), id))
        and (outcome == '' or is_done(redis.pcall('HSET', k.RUN, id, outcome)))
        and is_done(redis.pcall('HINCRBY', k.ENDED, 'COMPLETED', '1')) then
        return true
    end
    redis.pcall('HDEL', k.RUN, id)
    redis.pcall('ZREM', finished, id)
    redis.call('SADD', running, id)
    return false
end

-- Takes the record of a task that runs on `worker` with that ticket. Returns the record without
-- watch=NAME, the position of its due time, and NAME, which is the client that waits for the
-- task, if any. Returns nil if the record is not that of this run.
local function read_running(text, ticket, worker)
    local prefix = 'RUNNING ' .. ticket .. ' ' .. worker .. ' '
    if not text or find(text, prefix, 1, true) ~= 1 then
        return nil
    end
    local at = find(text, ' watch=', #prefix, true)
    local waiter = at and match(text, '^ watch=(%d%d+)$', at)
    return waiter and sub(text, 1, at - 1) or text, #prefix + 1, waiter
end

-- Returns the function if the argument `ending` of report has only that and COMPLETED.
local completed_function = memo.of(function(ending)
    local fn = match(ending, '^COMPLETED @([%w_.:/-]+)$')
    return fn and #fn <= 128 and fn
end)

-- Ends one task whose run has COMPLETED. All fields of its record must be simple
-- (schema/record.toml), and it must have no batch, unique key or children. No task may wait for
-- its slots. Returns the reply of report.
function lone.report(base, worker, argv, now, now_us)
    local id, ticket, fn, k = argv[4], argv[5], completed_function(argv[6]), keys.of(base)
    if not fn then
        return nil
    end
    local old, from, waiter = read_running(redis.call('HGET', k.STATE, id), ticket, worker)
    if not old or now_us % lone.PRUNE_EVERY == 0
        and has_due(k.FINISHED, now, retention.BORDER) then
        return nil
    end
    local time, now_text = clock_texts(now_us)
    -- A workflow that has called tasks ends as any other, unless a call is still open.
    local life = find(old, ' life=', from, true) and match(old, ' bytes=%d+( life=%d+)$', from)
    life = life and redis.pcall('HSTRLEN', base .. keys.JOURNAL_OF .. id, 'calls') == 0 and life
    local text, rules, start, unique_key, line, has_state =
        simple.ended(life and sub(old, 1, -#life - 1) or old, from, 'COMPLETED', now, now_text)
    local names = line and limits.names(line)
    if not text or unique_key or rules.batch or rules.has_children
        or names and limit_work.are_awaited(base, names) then
        return nil
    end
    local events_kept, archives = archive.read_settings(base)
    if archives then
        return nil
    end
    local outcome = rules.discard_results and '' or argv[7]
    if not complete(base, k, worker, id, outcome, now + (rules.result_ttl or DAY)) then
        return nil
    end
    text = life and format('%s%s', text, life) or text
    text = waiter and text .. ' woke=' .. waiter or text
    redis.call('HSET', k.STATE, id, text)
    if has_state then
        redis.call('UNLINK', base .. keys.STEP_OF .. id)
    end
    for i = 1, names and #names or 0 do -- A key of a wrong type holds no slots.
        redis.pcall('ZREM', base .. keys.SLOTS_OF .. names[i], id)
    end
    if waiter then -- Send a small result along, so that the waiting client need not fetch it.
        watch.post(base, waiter,
                   #outcome < bounds.LARGE and id .. '\n' .. text .. '\n' .. outcome or id)
    end
    measures.count_run(base, offers.was_handed(ticket) and 'H' or 'C', fn, now - start)
    if events_kept > 0 then
        events.add_event(base, events_kept, 'report', 1, 'COMPLETED ' .. worker .. ' '
                         .. match(ticket, '^%d+') .. ' ' .. fn .. ' ' .. id)
    end
    return {time, 'OK'}
end

return lone
