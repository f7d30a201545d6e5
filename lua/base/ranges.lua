-- Reads bounded ranges of sets and sorted sets. No function here writes.
local num = require('base.numbers').num
local whole = require('base.numbers').whole

local byte = string.byte

local PROBE = 8 -- how many members first_of reads with their scores at a time

local ranges = {}

-- Returns the lowest score of a sorted set, as text and without its fraction, or nil.
function ranges.first_score(key)
    return whole(redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')[2])
end

-- Returns the first `limit` members of a sorted set with scores up to `max`, and a list of their
-- scores. It skips the first `skip` members.
--
-- Redis 7.0 is slow to print a score, so this function avoids asking for scores. It relies on the
-- fact that tasks that were queued together have the same score. It reads a few members with
-- their scores. Then it reads, without scores, all further members that have the same score as
-- the last of those few. It repeats these two steps as long as the second one finds many members,
-- and otherwise reads the rest with scores.
function ranges.first_of(key, max, limit, skip)
    local ids, scores, n = {}, {}, 0
    local has_runs = true
    while n < limit do
        local step = has_runs and limit - n > 3 * PROBE and PROBE or limit - n
        local found = redis.call('ZRANGEBYSCORE', key, '-inf', max,
                                 'WITHSCORES', 'LIMIT', num(skip + n), num(step))
        for i = 2, #found, 2 do
            n = n + 1
            ids[n], scores[n] = found[i - 1], found[i]
        end
        if #found < 2 * step or n == limit then
            break
        end
        local score = scores[n]
        local equal = redis.call('ZRANGEBYSCORE', key, '-inf', score,
                                 'LIMIT', num(skip + n), num(limit - n))
        for i = 1, #equal do
            ids[n + i], scores[n + i] = equal[i], score
        end
        n, has_runs = n + #equal, #equal >= PROBE
    end
    return ids, scores
end

-- Scans a plain set from `cursor`. Returns about n members, each of them once, and the
-- next cursor, which is '0' at the end.
function ranges.some_of(key, cursor, n)
    local out, seen = {}, {}
    for _ = 1, 100 do
        local found = redis.call('SSCAN', key, cursor, 'COUNT', num(n))
        for _, id in ipairs(found[2]) do
            if not seen[id] then
                seen[id] = true
                out[#out + 1] = id
            end
        end
        cursor = found[1]
        if cursor == '0' or #out >= n then
            break
        end
    end
    return out, cursor
end

-- Compares two strings by their bytes, as Redis does. Lua's < follows the locale.
function ranges.is_before(a, b)
    for i = 1, math.min(#a, #b) do
        local x, y = byte(a, i), byte(b, i)
        if x ~= y then
            return x < y
        end
    end
    return #a < #b
end

-- Returns how many members of a sorted set come before the given score and id, and
-- whether the set has that id with that score.
function ranges.rank_of(key, score, id)
    local there = redis.call('ZSCORE', key, id)
    if there and tonumber(there) == tonumber(score) then
        return redis.call('ZRANK', key, id), true
    end
    local low = redis.call('ZCOUNT', key, '-inf', '(' .. score)
    local high = redis.call('ZCOUNT', key, '-inf', score)
    while low < high do
        local middle = math.floor((low + high) / 2)
        if ranges.is_before(redis.call('ZRANGE', key, num(middle), num(middle))[1], id) then
            low = middle + 1
        else
            high = middle
        end
    end
    return low, false
end

return ranges
