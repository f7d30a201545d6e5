-- Finds the schedules that an older version has stored, because that version kept no index
-- (features/schedules.lua). The reaper searches all records in small steps, and adds what it finds
-- to the index. Until it has been through them once, readers search the rest themselves.
--
-- The reaper repeats its search every hour, for two reasons. On a server without FUNCTION, an old
-- program runs its own scripts, so it can store such a schedule at any time. And a cursor skips
-- records if Redis restarts during the search.
--
-- Two fields of :ended say how far the search is. A group that needs only one step has neither.
--   indexed     the cursor in :state, or 0 between two searches
--   indexed_at  when the last search ended
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local records = require 'base.records'
local recent = require 'task.recent'
local schedules = require 'features.schedules'

local find = string.find

local STEP = 50         -- records
local REAPER_STEPS = 4  -- in one call, unless it meets many schedules
local READER_STEPS = 10 -- the same

local old_schedules = {}

-- Searches at most `most` steps from `cursor`, and calls found(id, record) for each task that may
-- be a schedule and is not in the index. Returns the next cursor, and how many steps it took.
local function search(base, cursor, most, found)
    local steps, met = 0, 0
    repeat
        local page = redis.call('HSCAN', base .. keys.STATE, cursor, 'COUNT', num(STEP))
        local fields = page[2]
        for i = 1, #fields, 2 do
            local id, text = fields[i], fields[i + 1]
            if find(text, ' cron=1', 1, true) or find(text, ' repeats=', 1, true) then
                met = met + 1
                if not redis.call('ZSCORE', base .. keys.SCHEDULES, id) then
                    found(id, text)
                end
            end
        end
        cursor, steps = page[1], steps + 1
    until cursor == '0' or steps == most or met >= STEP / 2
    return cursor, steps
end

-- Returns the two fields of :ended, or false values.
local function progress(base)
    return unpack(redis.call('HMGET', base .. keys.ENDED, 'indexed', 'indexed_at'))
end

-- Takes the reaper's next steps, or only one with `is_busy`. Returns true if records are left.
function old_schedules.index_some(base, now, is_busy)
    local stored, ended_at = progress(base)
    if stored == '0' and math.abs(now - (tonumber(ended_at) or 0)) < HOUR then
        return false
    end
    local most = is_busy and 1 or REAPER_STEPS
    local cursor, steps = search(base, stored or '0', most, function(id, text)
        local r = records.decode(text)
        if r and recent.is_schedule(r) then
            redis.call('ZADD', base .. keys.SCHEDULES, schedules.score_of(r), id)
        end
    end)
    if cursor ~= '0' then
        redis.call('HSET', base .. keys.ENDED, 'indexed', cursor)
    elseif stored or steps > 1 then
        redis.call('HSET', base .. keys.ENDED, 'indexed', cursor, 'indexed_at', num(now))
    end
    return cursor ~= '0'
end

-- Returns the cursor from which a reader must search, or nil if the index has all schedules.
function old_schedules.unsearched(base)
    local cursor, ended_at = progress(base)
    return not ended_at and (cursor or '0') or nil
end

-- Takes a reader's next steps, and writes nothing. Returns the next cursor, the ids that may be
-- schedules that the index lacks, and whether it took only one step.
function old_schedules.find_some(base, cursor)
    local ids = {}
    local after, steps = search(base, cursor, READER_STEPS, function(id)
        ids[#ids + 1] = id
    end)
    return after, ids, steps == 1
end

return old_schedules
