-- Finds the schedules that an older version has stored, because that version kept no index
-- (features/schedules.lua). The reaper searches all records in small steps, and adds what it finds
-- to the index. It does so once. Until it has finished, readers search the rest themselves.
--
-- On a server without FUNCTION, an old program runs its own scripts. So it can store or change a
-- schedule at any time, and leaves no trace but those scripts in Redis's cache, which Lua cannot
-- see. While the cache has them, readers search all records (client/lib/look/schedules.c), and the
-- reaper repeats its search every hour. It also starts over when the cache has been emptied.
--
-- Two fields of :ended say how far the search is. A group that needs only one step has neither.
--   indexed     the cursor in :state, or 0 when the search has ended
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

-- Returns the score that a schedule needs, if the index lacks it or has it too far back for the
-- alerts. A score that is too low hides nothing.
local function missing_score(base, id, text)
    local r = records.decode(text)
    if r and recent.is_schedule(r) then
        local score, stored = schedules.score_of(r), redis.call('ZSCORE', base .. keys.SCHEDULES, id)
        return (not stored or tonumber(stored) > tonumber(score)) and score
    end
end

-- Searches at most `most` steps from `cursor`, and calls found(id, score) for each schedule that
-- has a missing_score. Returns the next cursor, and how many steps it took.
local function search(base, cursor, most, found)
    local steps, met = 0, 0
    repeat
        local page = redis.call('HSCAN', base .. keys.STATE, cursor, 'COUNT', num(STEP))
        local fields = page[2]
        for i = 1, #fields, 2 do
            local id, text = fields[i], fields[i + 1]
            if find(text, ' cron=1', 1, true) or find(text, ' repeats=', 1, true) then
                met = met + 1
                local score = missing_score(base, id, text)
                if score then
                    found(id, score)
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

-- Forgets all searches, so that readers search by themselves until the reaper has done so again.
function old_schedules.start_over(base)
    redis.call('HDEL', base .. keys.ENDED, 'indexed', 'indexed_at')
end

-- Takes the reaper's next steps, and returns true if records are left. `how` has these flags:
--   is_busy          Take only one step.
--   was_cut_off      Redis may have restarted, after which a cursor skips records.
--   has_old_scripts  Redis's cache has the scripts of an old program.
function old_schedules.index_some(base, now, how)
    local stored, ended_at = progress(base)
    local is_stale = how.has_old_scripts and math.abs(now - (tonumber(ended_at) or 0)) >= HOUR
    if stored == '0' and not is_stale then
        return false
    end
    local from = not how.was_cut_off and stored or '0'
    local cursor, steps = search(base, from, how.is_busy and 1 or REAPER_STEPS, function(id, score)
        redis.call('ZADD', base .. keys.SCHEDULES, score, id)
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

-- Takes a reader's next steps, and writes nothing. Returns the next cursor, the schedules that the
-- index hides, and whether it took only one step.
function old_schedules.find_some(base, cursor)
    local ids = {}
    local after, steps = search(base, cursor, READER_STEPS, function(id)
        ids[#ids + 1] = id
    end)
    return after, ids, steps == 1
end

return old_schedules
