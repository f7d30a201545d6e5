-- heartbeat: renews a worker's lease on a group's tasks. With what the worker
-- holds (after every loss of the connection) it also brings both sides into
-- step: what Redis thinks it holds, but it does not, is given back at once (an
-- assign reply that was lost); what it holds, but does not own, is named.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4] lease in ms, 0: the worker leaves
-- ARGV[5] 1: the list follows; an r behind it: it rests (takes nothing new);
-- behind a blank Redis's time (us) as the worker heard it last: what it was
-- assigned since, it cannot list, and a list that comes late (from a connection
-- that is dead) gives none of it back. Older workers leave it out
-- ARGV[6...] two a task: id, ticket. Without a list, 'waits': it wants to know
-- whether its blocking calls have missed something
-- Returns now_us, OK or NEW (there was no lease: it should send its list), 1 if
-- somebody's lease has ended (recover is due; with 'waits' the words marker and
-- signal follow, if the group has one), 1 if parts of broadcasts wait for it,
-- how many tasks it holds as Redis sees it (behind the list: after what
-- was given back), how many it has lost, these
-- (id and ticket of each), then the ids it is to stop
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local damage = require 'features.damage'
local hooks = require 'features.hooks'
local offers = require 'features.offers'

local byte, find, format = string.byte, string.find, string.format

return function(KEYS, ARGV)
    local BLANK, R, A = 32, 82, 65 -- of " ", "RUNNING" and "ASSIGNED"
    local HELD_MAX = 5000 -- tasks a worker may hold
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local reply = {num(now_us), 'OK', '0', '0', '0', '0'}
    local holds = redis.call('SCARD', base .. keys.RUNNING_OF .. worker)
        + redis.call('SCARD', base .. keys.ASSIGNED_OF .. worker)
    local listed, rests, heard = string.match(ARGV[5], '^(%d)(r?) ?(%d*)$')
    rests = rests == 'r'
    heard = tonumber(heard) or now_us
    local w = hooks.writer(base, 'heartbeat')
    local lease = redis.call('ZSCORE', base .. keys.WORKERS, worker)
    if not lease or tonumber(lease) < now then
        reply[2] = 'NEW'
    end
    for _, other in ipairs(redis.call('ZRANGEBYSCORE', base .. keys.WORKERS, '-inf',
                                      '(' .. num(now), 'LIMIT', '0', '2')) do
        if other ~= worker then
            reply[3] = '1'
        end
    end
    if listed == '0' and ARGV[6] == 'waits' then
        reply[3] = format('%s%s%s', reply[3],
            redis.call('EXISTS', base .. keys.WAKE) == 1 and ' marker' or '',
            redis.call('EXISTS', base .. keys.SIGNAL_OF .. worker) == 1 and ' signal' or '')
    end
    -- Assigned after it was heard; a fence ahead of the clock tells nothing.
    local function is_news(r)
        local fence = tonumber(r.fence)
        return fence > heard and fence <= now_us
    end

    -- Does the record say that the task is held by that ticket? Most of thousands are, so
    -- none of these is taken apart.
    local function is_held_by(text, ticket)
        local at = text and find(text, ticket, 1, true)
        return at and byte(text, at + #ticket) == BLANK
            and (at == 9 and byte(text) == R or at == 10 and byte(text) == A)
    end

    -- What Redis thinks it holds, but it does not, goes back: at most STEP. With more the
    -- counts differ, and it lists again.
    local function give_back_others(held, kind)
        local key, others = base .. kind .. worker, {}
        for _, id in ipairs(ranges.some_of(key, '0', HELD_MAX)) do
            if not held[id] and #others < bounds.STEP then
                others[#others + 1] = id
            end
        end
        local recs, tasks = reads.fetch(base .. keys.STATE, others), reads.fetch_heads(base, others)
        for i, id in ipairs(others) do
            local r = recs[i] and records.decode(recs[i])
            if r and r.worker == worker and is_news(r) then
                -- its next list will tell
            elseif r and tasks[i] and placement.set_of(base, r, tasks[i]) == key then
                moves.leave(w, id, r, tasks[i])
                r.start = 0
                moves.give_back(w, id, r, now, tasks[i])
                holds = holds - 1
            else
                damage.give_up(w, key, 'S', id, r, tasks[i], now, now_us)
                holds = holds - 1
            end
        end
    end

    if listed == '1' then
        local held, ids = {}, {}
        for i = 6, #ARGV, 2 do
            ids[#ids + 1] = ARGV[i]
        end
        local states = reads.fetch(base .. keys.STATE, ids)
        for i, id in ipairs(ids) do -- it may hold an old assignment of one, too
            local ticket = ARGV[5 + 2 * i]
            if is_held_by(states[i], ticket) then
                held[id] = true
            else
                reply[#reply + 1] = id
                reply[#reply + 1] = ticket
            end
        end
        give_back_others(held, keys.RUNNING_OF)
        give_back_others(held, keys.ASSIGNED_OF)
    end
    reply[5] = num(holds)
    reply[6] = num((#reply - 6) / 2)
    for _, id in ipairs(redis.call('ZRANGE', base .. keys.STOPS_OF .. worker, '0',
                                   num(bounds.STEP - 1))) do
        reply[#reply + 1] = id
    end
    if redis.call('EXISTS', base .. keys.CAST_OF .. worker) == 1 then
        reply[4] = '1'
    end
    if rests and ARGV[4] ~= '0' then
        -- What it has not begun of broadcasts, it will not run.
        local parts = redis.call('ZRANGE', base .. keys.CAST_OF .. worker, 0,
                                 bounds.COPIES_STEP - 1)
        if #parts == bounds.COPIES_STEP then
            writer.signal(w, worker) -- it comes again at once, for the others
        end
        for _, id in ipairs(parts) do
            local r, task = reads.look_up(base, id)
            if r and r.status == 'QUEUED' then
                moves.leave(w, id, r, task)
                moves.finish(w, id, r, 'STOPPED', now,
                       '{"error":"its worker takes nothing new"}')
            end
        end
        put(w, 'ZADD', base .. keys.RESTING, num(now + tonumber(ARGV[4])), worker)
    else
        put(w, 'ZREM', base .. keys.RESTING, worker)
    end
    if ARGV[4] == '0' then
        put(w, 'UNLINK', base .. keys.SIGNAL_OF .. worker)
        -- Holding nothing it may go; otherwise recover finds it at once.
        if redis.call('EXISTS', base .. keys.RUNNING_OF .. worker,
                      base .. keys.ASSIGNED_OF .. worker,
                      base .. keys.CAST_OF .. worker) == 0 then
            put(w, 'ZREM', base .. keys.WORKERS, worker)
        else
            put(w, 'ZADD', base .. keys.WORKERS, '0', worker)
        end
    else
        put(w, 'ZADD', base .. keys.WORKERS, num(now + tonumber(ARGV[4])), worker)
    end
    writer.flush(w, now)
    if listed == '1' or ARGV[4] == '0' then -- it has no open offer
        offers.forget(base, worker)
    end
    return reply
end
