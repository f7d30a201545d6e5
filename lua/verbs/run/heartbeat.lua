-- heartbeat: renews a worker's lease on its tasks of one group, and tells the worker what is new.
--
-- When a connection breaks, replies may be lost, so the worker and Redis may disagree about what
-- the worker holds. The worker then sends the list of its tasks. Redis takes back the tasks that
-- are missing from the list, and names the listed ones whose runs the worker must end. A run that
-- nobody will repeat goes on. The worker keeps listing it, and so learns if that changes.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> <lease> <listed> [<id> <ticket>]...
--        or: <worker> <lease> <listed> waits
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] lease   How long the lease lasts, in ms. With 0 the worker leaves.
--   ARGV[5] listed  `LISTED[r][ HEARD]`:
--                   - LISTED is 1 if the list of the worker's tasks follows, and otherwise 0.
--                   - `r` says that the worker rests: it takes no new tasks.
--                   - HEARD is the last time in us that the worker has had from Redis. Tasks that
--                     were assigned later are not taken back. It may be left out.
--   ARGV[6] id      The id of a task.
--   ARGV[7] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
-- Reply: <now_us> <verdict:OK|NEW> <recover> <broadcasts:0|1> <held> <lost> [<id>]...
--   verdict     NEW means that the worker had no lease, and should send its list.
--   recover     1 if the lease of another worker has ended, so that the verb `recover` is due,
--               and otherwise 0. With the argument `waits`, the worker asks whether its blocking
--               calls have missed a wake-up. Then the word `marker` follows if a wake-up for any
--               idle worker is waiting, and `signal` if one for this worker is. The word `due`
--               follows if the group may have due tasks. The word `unset` follows if a task has
--               named a limit without settings within a minute. The word `home` follows if
--               `limit_home` has work to do. The word `declare` follows if the worker has to
--               declare its limits and functions again. The word `others` follows if the worker
--               has ASSIGNED tasks and the group has other workers. The word `idle` follows it if
--               one of these takes tasks, and runs none of this group. With NEW or a list, the
--               last word may be `fired=TIME:ID`: the last broadcast before the worker's present
--               lease, which it may have missed.
--   broadcasts  1 if broadcasts wait for this worker.
--   held        How many tasks the worker has, as Redis sees it.
--   lost        How many of the listed runs the worker must end, because their tasks were stopped
--               or another run can take their place. The id and the ticket of each follow, and
--               then the ids of the tasks that it must stop.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local line_badge = require 'task.line_badge'
local moves = require 'task.moves'
local placement = require 'task.placement'
local absences = require 'features.links.absences'
local damage = require 'features.ending.damage'
local editions = require 'features.fleet.editions'
local hooks = require 'features.hooks'
local namesakes = require 'features.fleet.namesakes'
local offers = require 'features.fleet.offers'

local byte, find, format, match = string.byte, string.find, string.format, string.match

local HELD_MAX = 5000 -- how many tasks a worker may hold
local UNKNOWN_MS = 60000 -- how long workers hear that a task has named a limit without settings
local WORKERS_READ = 50 -- by idle_worker()
local GIVEN_UP = {FAILED = true, EXPIRED = true, LOST = true}
local BLANK, R, A = byte(' RA', 1, 3)

-- Returns true if the record begins with "RUNNING TICKET " or "ASSIGNED TICKET ". A list may have
-- thousands of tasks, so this compares in place, and does not decode the record.
local function is_held_by(record, ticket)
    local at = record and find(record, ticket, 1, true)
    return at and byte(record, at + #ticket) == BLANK
        and (at == 9 and byte(record) == R or at == 10 and byte(record) == A)
end

-- Returns true if no other run will follow the one with this ticket: Redis has lost the task, or
-- has given it up together with that run. Ending such a run halfway would gain nothing.
local function is_last_run(base, id, record, ticket)
    if not record then
        return redis.call('HSTRLEN', base .. keys.TASK, id) == 0
    end
    local status, fence = match(record, '^(%u+) (%S+)')
    local own, given_up = match(ticket, '^%d+'), match(record, ' spent=(%d+)')
    if given_up and own and status ~= 'STOPPED' and tonumber(own) <= tonumber(given_up) then
        return true -- The schedule has gone on to its next run.
    end
    return GIVEN_UP[status] and fence == own
end

-- Checks the worker's list. Appends the id and the ticket of each run that must end to the reply,
-- and returns the set of the ids that the worker holds.
-- An id may be listed twice, with an old and a new ticket.
local function check_list(base, argv, reply)
    local held, ids = {}, {}
    for i = 6, #argv, 2 do
        ids[#ids + 1] = argv[i]
    end
    local states = reads.fetch(base .. keys.STATE, ids)
    for i, id in ipairs(ids) do
        local ticket = argv[5 + 2 * i]
        if is_held_by(states[i], ticket) then
            held[id] = true
        elseif not is_last_run(base, id, states[i], ticket) then
            reply[#reply + 1] = id
            reply[#reply + 1] = ticket
        end
    end
    return held
end

-- Returns true if the task was assigned after `heard_us`, the time when the worker last heard
-- from Redis. The worker could not have listed such a task, so its absence from the list means
-- nothing. This also guards against an old list that arrives late over a dead connection.
--
-- r.fence is the time of the assignment in us. If that time lies in the future, the clock has
-- gone back and the times cannot be compared. The function returns false then.
local function is_newer_than_list(r, heard_us, now_us)
    local fence = tonumber(r.fence)
    return fence > heard_us and fence <= now_us
end

-- Takes back the tasks of the worker's set `key` that are not in `held`, and returns their
-- number. One call takes back at most bounds.STEP tasks. If more are left, the worker sees that
-- it holds fewer tasks than the reply says, and sends its list again.
local function take_back_unlisted(w, key, worker, held, heard_us, now, now_us)
    local base, ids, n = w.base, {}, 0
    for _, id in ipairs(ranges.some_of(key, '0', HELD_MAX)) do
        if not held[id] and #ids < bounds.STEP then
            ids[#ids + 1] = id
        end
    end
    local states, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch_heads(base, ids)
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        if r and r.worker == worker and is_newer_than_list(r, heard_us, now_us) then
            -- Leave the task alone. The worker's next list shows whether the task has arrived.
        elseif r and tasks[i] and placement.set_of(base, r, tasks[i]) == key then
            moves.leave(w, id, r, tasks[i])
            r.start = 0
            moves.give_back(w, id, r, now, tasks[i])
            n = n + 1
        else
            damage.give_up(w, key, 'S', id, r, tasks[i], now, now_us)
            n = n + 1
        end
    end
    return n
end

local function has_other_lease_ended(base, worker, now)
    local ended = redis.call('ZRANGEBYSCORE', base .. keys.WORKERS, '-inf', '(' .. num(now),
                             'LIMIT', '0', '2')
    return ended[2] or ended[1] and ended[1] ~= worker
end

-- A worker sends "waits" to find out whether its blocking calls have missed a wake-up. This
-- returns " marker" if a wake-up for any idle worker is still in Redis, and " signal" if one for
-- this worker is. Each of the two values is otherwise ''.
local function waiting_wake_ups(base, worker)
    return redis.call('EXISTS', base .. keys.WAKE) == 1 and ' marker' or '',
        redis.call('EXISTS', base .. keys.SIGNAL_OF .. worker) == 1 and ' signal' or ''
end

-- Returns " due" if the group may have due tasks, and otherwise ''. Markers cannot tell that to a
-- full worker: it does not wait for them, and another worker may have taken them.
local function due_tasks(base, now)
    local may_be_due = redis.call('EXISTS', base .. keys.LEVELS, base .. keys.SUSPECTS) > 0
        or tonumber(ranges.first_score(base .. keys.QUEUED) or now + 1) <= now
        or (line_badge.next_work(base, now) or now + 1) <= now
    local has_unknown = redis.call('ZCOUNT', base .. keys.UNKNOWN, num(now - UNKNOWN_MS), '+inf') > 0
    return (may_be_due and ' due' or '') .. (has_unknown and ' unset' or '')
        .. (redis.call('EXISTS', base .. keys.NEEDED) == 1 and ' home' or '')
end

-- Returns " idle" if another worker takes tasks of the group and runs none, and otherwise ''.
local function idle_worker(base, worker, now)
    for _, name in ipairs(redis.call('ZRANGE', base .. keys.WORKERS, num(now), '+inf', 'BYSCORE',
                                     'LIMIT', '0', num(WORKERS_READ))) do
        if name ~= worker and redis.call('EXISTS', base .. keys.RUNNING_OF .. name) == 0
            and not offers.is_resting(base, name) then
            return ' idle'
        end
    end
    return ''
end

-- Stops the copies of broadcasts that wait for a resting worker, which will never run them.
local function stop_waiting_copies(w, worker, now)
    local ids = redis.call('ZRANGE', w.base .. keys.CAST_OF .. worker, 0, bounds.COPIES_STEP - 1)
    if #ids == bounds.COPIES_STEP then
        writer.signal(w, worker) -- There may be more, so ask for another heartbeat at once.
    end
    for _, id in ipairs(ids) do
        local r, task = reads.look_up(w.base, id)
        if r and r.status == 'QUEUED' then
            moves.leave(w, id, r, task)
            moves.finish(w, id, r, 'STOPPED', now, '{"error":"its worker takes nothing new"}')
        end
    end
end

-- Removes a worker that leaves. If the worker still has tasks, it stays in keys.WORKERS with a
-- lease that ended at the time 0, so that recover finds the tasks at once.
local function end_lease(w, worker)
    local base = w.base
    put(w, 'UNLINK', base .. keys.SIGNAL_OF .. worker)
    put(w, 'SREM', base .. keys.QUEUES_NEXT, worker)
    absences.forget(w, worker)
    if redis.call('EXISTS', base .. keys.RUNNING_OF .. worker, base .. keys.ASSIGNED_OF .. worker,
                  base .. keys.CAST_OF .. worker) == 0 then
        put(w, 'ZREM', base .. keys.WORKERS, worker)
    else
        put(w, 'ZADD', base .. keys.WORKERS, '0', worker)
    end
end

return function(KEYS, ARGV)
    local base, worker, leaves = KEYS[1], ARGV[3], ARGV[4] == '0'
    local now, now_us = protocol.enter(ARGV)
    local listed, rests, heard = match(ARGV[5], '^(%d)(r?) ?(%d*)$')
    local running, assigned = base .. keys.RUNNING_OF .. worker, base .. keys.ASSIGNED_OF .. worker
    local n_held = redis.call('SCARD', running) + redis.call('SCARD', assigned)
    local lease = redis.call('ZSCORE', base .. keys.WORKERS, worker)
    local reply = {num(now_us), lease and tonumber(lease) >= now and 'OK' or 'NEW',
                   has_other_lease_ended(base, worker, now) and '1' or '0',
                   redis.call('EXISTS', base .. keys.CAST_OF .. worker) == 1 and '1' or '0',
                   '0', '0'}
    local w = hooks.writer(base, 'heartbeat')

    if listed == '1' then
        local held, heard_us = check_list(base, ARGV, reply), tonumber(heard) or now_us
        n_held = n_held - take_back_unlisted(w, running, worker, held, heard_us, now, now_us)
        n_held = n_held - take_back_unlisted(w, assigned, worker, held, heard_us, now, now_us)
    elseif listed == '0' and ARGV[6] == 'waits' then
        local marker, signal = waiting_wake_ups(base, worker)
        reply[3] = format('%s%s%s%s%s', reply[3], marker, signal, due_tasks(base, now),
                          editions.must_declare(base, worker) and ' declare' or '')
        if redis.call('EXISTS', assigned) == 1
            and redis.call('ZCARD', base .. keys.WORKERS) > 1 then
            reply[3] = format('%s others%s', reply[3], idle_worker(base, worker, now))
        end
    end
    local missed = reply[2] == 'NEW' and absences.come_back(w, worker, lease, leaves)
        or listed == '1' and absences.missed(base, worker)
    if missed then
        reply[3] = format('%s fired=%s', reply[3], missed)
    end
    reply[5], reply[6] = num(n_held), num((#reply - 6) / 2)
    for _, id in ipairs(redis.call('ZRANGE', base .. keys.STOPS_OF .. worker, '0',
                                   num(bounds.STEP - 1))) do
        reply[#reply + 1] = id
    end

    if rests == 'r' and not leaves then
        stop_waiting_copies(w, worker, now)
        put(w, 'ZADD', base .. keys.RESTING, num(now + tonumber(ARGV[4])), worker)
    else
        put(w, 'ZREM', base .. keys.RESTING, worker)
    end
    if leaves then
        end_lease(w, worker)
    else
        put(w, 'ZADD', base .. keys.WORKERS, num(now + tonumber(ARGV[4])), worker)
    end
    writer.flush(w, now)
    -- A worker withdraws its offer to run a task (features/fleet/offers.lua) before it sends its
    -- list or leaves. Its functions last as long as its lease, or its tasks would count as unknown.
    if leaves or listed == '1' and reply[2] == 'NEW' then
        offers.forget(base, worker)
    elseif listed == '1' then
        offers.withdraw(base, worker)
    end
    if leaves then
        namesakes.forget(base, worker, now)
        editions.forget(base, worker)
    end
    return reply
end
