-- Finds the failed workflows that owe undos. task/failures.lua puts them into keys.OWING as they fail.
--
-- Scripts of 0.5.0 do not, and somebody has to log them. So the reaper goes through keys.FAILED, in the
-- order of the ends. The field `owing` of :ended has "TIME ID" of the last task that it has checked.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local phases = require 'task.phases'

local STEP = 200     -- how many failed tasks a call checks
local FOUND_MAX = 20 -- a step ends when it has found so many workflows

local owing = {}

local function is_owing(text)
    return text and string.find(text, ' undos=', 1, true) and phases.has_failed_owing(records.decode(text))
end

-- Checks the next failed tasks that have ended before the time `before`. Returns the owing ones as a
-- list of {id, end}, the cursor after the last task or nil if there was none, and true if more follow.
local function check_next(base, before)
    local key, first = base .. keys.FAILED, 0
    local n = tonumber(redis.pcall('ZCOUNT', key, '-inf', '(' .. num(before))) or 0
    local time, id = string.match(n > 0 and redis.call('HGET', base .. keys.ENDED, 'owing') or '', '^(%d+) (%S+)$')
    if time and tonumber(time) <= before then -- Otherwise the clock has gone back.
        local rank, is_there = ranges.rank_of(key, time, id)
        first = rank + (is_there and 1 or 0)
    end
    if first >= n then
        return {}, nil, false
    end
    local page = redis.call('ZRANGE', key, num(first), num(math.min(first + STEP, n) - 1), 'WITHSCORES')
    local ids, found, last = {}, {}, 0
    for i = 1, #page / 2 do
        ids[i] = page[2 * i - 1]
    end
    local texts = reads.fetch(base .. keys.STATE, ids)
    while ids[last + 1] and #found < FOUND_MAX do
        last = last + 1
        found[#found + 1] = is_owing(texts[last]) and {ids[last], page[2 * last]} or nil
    end
    return found, num(page[2 * last] + 0) .. ' ' .. ids[last], first + last < n
end

-- Takes a step. Returns the ids of the owing workflows that it has met, and true if more steps follow.
function owing.advance(base, now)
    local key, ids = base .. keys.OWING, {}
    local oldest = redis.pcall('ZRANGE', key, '0', num(FOUND_MAX - 1))
    if oldest.err then -- fsck has to repair the key first.
        return ids, false
    end
    for i, text in ipairs(reads.fetch(base .. keys.STATE, oldest)) do
        if not is_owing(text) then
            redis.call('ZREM', key, oldest[i])
        end
    end
    local found, cursor, has_more = check_next(base, now)
    for i, one in ipairs(found) do
        ids[i] = one[1]
        redis.call('ZADD', key, one[2], one[1])
    end
    if cursor then
        redis.call('HSET', base .. keys.ENDED, 'owing', cursor)
    end
    return ids, has_more
end

-- Returns how many failed workflows owe undos, and the ids of up to n of them. That includes those
-- that the reaper's next step would find.
function owing.read(base, now, n)
    local key = base .. keys.OWING
    local count, ids = redis.call('ZCARD', key), redis.call('ZRANGE', key, '0', num(n - 1))
    for _, one in ipairs((check_next(base, now + 1))) do
        if not redis.call('ZSCORE', key, one[1]) then
            count, ids[#ids + 1] = count + 1, #ids < n and one[1] or nil
        end
    end
    return count, ids
end

return owing
