-- Adds the schedules in data of 0.1.0 to the index (features/schedules/schedules.lua), which that
-- data lacks.
-- The reaper searches all records of a group once, in small steps. Until it has finished, readers
-- search the rest themselves.
--
-- The field `searched` of :ended is the cursor in :state, or 0 when nothing is left to search. A
-- new group gets the 0 from its first sample, or from a call that fills it with many tasks.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local records = require 'base.records'
local recent = require 'task.recent'
local schedules = require 'features.schedules.schedules'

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

-- Returns the cursor from which the search goes on, or nil if the index has all schedules.
function old_schedules.unsearched(base)
    local cursor = redis.call('HGET', base .. keys.ENDED, 'searched')
    return cursor ~= '0' and (cursor or '0') or nil
end

-- Spares a group the search if it has no records before it gets `n` new tasks. A few tasks do not
-- pay for this, because one step searches them.
function old_schedules.skip_if_new(w, n)
    if n >= STEP and redis.call('EXISTS', w.base .. keys.STATE) == 0 then
        put(w, 'HSET', w.base .. keys.ENDED, 'searched', '0')
    end
end

-- Takes the reaper's next steps, and returns true if records are left. `how` has these flags:
--   is_busy      Take only one step.
--   was_cut_off  Redis may have restarted, after which a cursor skips records.
function old_schedules.index_some(base, how)
    local from = old_schedules.unsearched(base)
    if not from then
        return false
    end
    local cursor = search(base, how.was_cut_off and '0' or from, how.is_busy and 1 or REAPER_STEPS,
                          function(id, score)
                              redis.call('ZADD', base .. keys.SCHEDULES, score, id)
                          end)
    redis.call('HSET', base .. keys.ENDED, 'searched', cursor)
    return cursor ~= '0'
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
