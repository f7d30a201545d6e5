-- rewind: Redis's clock went back. Leases end as if it had not, and so do the
-- waits of retries and next runs, which count from a run. What waits for a date
-- (start_time, cronline, prevent_drift) goes on waiting for it: of a task that
-- has not run nobody can tell whether its time was asked for. Parts of broadcasts
-- are mended when their worker looks (due_parts). May be said again by others who
-- saw the jump: what was mended shows no sign of it.
-- FLAGS: allow-oom
-- ARGV[3] at most so many tasks  ARGV[4] by so many ms it went back
-- ARGV[5], ARGV[6] where to go on: a set (1 and 0: the beginning; 0: the leases of
-- the fleet, whose base it is, and no more), how many of it stay
-- Returns now_us, how many changed, where to go on (0: done), how many of it stay
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local limits = require 'features.limits'

local find, format, match = string.find, string.format, string.match

return function(KEYS, ARGV)
    local names = {keys.QUEUED, keys.SUSPECTS, keys.HELD, keys.WAITING, keys.BROADCAST}
    -- Behind these come the priorities, each at twice its value (5.5 at 11), and then
    -- the parked tasks, by the rank of their set in :levels. Priorities come and go
    -- while this goes on, so that their ranks do not stand still. Last are the lines of
    -- limits, by their rank.
    local PRIORITIES, PARKED, LINES = 2 ^ 32, 2 ^ 40, 2 ^ 44
    local SETS_STEP = 250 -- in a call
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit, back = tonumber(ARGV[3]), tonumber(ARGV[4])
    local at, stay = tonumber(ARGV[5]), tonumber(ARGV[6])
    local w, changed = hooks.writer(base, 'rewind'), 0

    -- A lease from before the jump lies that far ahead; one renewed since does not.
    -- True if there may be more.
    local function mend_leases(key, most)
        local far = redis.call('ZRANGEBYSCORE', key, '(' .. num(now + back / 2),
                               '+inf', 'WITHSCORES', 'LIMIT', '0', num(most))
        for i = 1, #far, 2 do
            put(w, 'ZADD', key, num(math.max(0, tonumber(far[i + 1]) - back)),
                far[i])
            changed = changed + 1
        end
        return #far == 2 * most
    end

    -- What stands at a position: a set, if there is one; the function its tasks are
    -- parked for; the position itself; the next one (0: that was all).
    local function find_set(pos)
        local levels = base .. keys.LEVELS
        if names[pos] then
            return base .. names[pos], nil, pos, pos + 1
        elseif pos < PARKED then
            local from = pos > #names + 1 and format('%.1f', (pos - PRIORITIES) / 2)
                or '-inf'
            local l = redis.call('ZRANGEBYSCORE', levels, from, '+inf', 'WITHSCORES',
                                 'LIMIT', '0', '1')
            if not l[1] then
                return nil, nil, pos, PARKED
            end
            -- By name a priority alone comes before those with a function.
            pos = PRIORITIES + math.floor(2 * l[2])
            return not find(l[1], ':', 1, true) and base .. keys.QUEUED_OF .. l[1], nil,
                pos, pos + 1
        end
        if pos >= LINES then
            local at = num(pos - LINES)
            local line = redis.call('ZRANGE', base .. keys.LINES, at, at)[1]
            return line and base .. keys.LINE_OF .. line, nil, pos, line and pos + 1 or 0
        end
        local rank = num(pos - PARKED)
        local l = redis.call('ZRANGE', levels, rank, rank)[1]
        local fn = l and match(l, ':(.+)$')
        return fn and base .. keys.QUEUED_OF .. l, fn, pos, l and pos + 1 or LINES
    end

    -- Tasks of one set, at most `room`, from the last one on: those that become due
    -- meanwhile leave it at the front. Returns how many there were, and if that was all.
    local function mend_tasks(key, fn, room)
        local left = redis.call('ZCOUNT', key, '(' .. num(now), '+inf') - stay
        local n = math.max(0, math.min(left, room))
        local ids = n > 0 and redis.call('ZRANGE', key, num(-stay - n),
                                         num(-stay - 1)) or {}
        local states = reads.fetch(base .. keys.STATE, ids)
        for i, id in ipairs(ids) do
            local r = states[i] and records.decode(states[i])
            if r and r.status == 'QUEUED' and (r.awaits or not r.has_cronline and not r.prevent_drift)
                and (r.start > now or r.stop > now) then
                r.start = math.max(0, r.start - back)
                r.stop = math.max(0, r.stop - back)
                r.slot = r.slot and num(math.max(0, tonumber(r.slot) - back))
                moves.requeue(w, id, r, math.max(0, r.next - back), fn and fn .. ' ')
                changed = changed + 1
            elseif r and r.slot and r.next <= now then -- it was due, and has its slots
                r.slot = num(now)
                moves.requeue(w, id, r, r.next, fn and fn .. ' ')
                changed = changed + 1
            else
                stay = stay + 1
            end
        end
        return n, left <= n
    end

    if at == 0 then
        mend_leases(base .. keys.LEASES, 4000)
    elseif at == 1 and stay == 0 then
        if redis.call('EXISTS', base .. keys.LINES) == 1 then
            limits.touch(w, '*') -- when there is room again was told by the old clock
        end
        local more = mend_leases(base .. keys.WORKERS, 1000)
        if mend_leases(base .. keys.RESTING, 1000) or more then
            limit = 0 -- the rest of them first
        end
    end
    local sets = SETS_STEP
    while at ~= 0 and limit > 0 and sets > 0 do
        local key, fn, here, behind = find_set(at)
        local n, is_done = 0, true
        if key then
            n, is_done = mend_tasks(key, fn, limit)
        end
        at = here
        if is_done then
            at, stay = behind, 0
        end
        -- A set costs as much as a task.
        limit, sets = limit - n - math.min(n, 1), sets - 1
    end
    writer.flush(w, now)
    return {num(now_us), num(changed), num(at), num(stay)}
end
