-- Keeps an index of the schedules of a group, and decides which of them are in trouble.
--
-- The sorted set :schedules has every task that has a cronline or repeats. The score is the time
-- from which the schedule may need attention, so that alerts read only the beginning of the set:
--   0      the schedule is failing
--   NEVER  it is disabled, or has ended without a failure
--   else   when its next run is due, or since when it has been trying to succeed
-- The set is only an index. Readers judge by the record, and skip ids that are no schedules.
-- features/schedules/old_schedules.lua finds the schedules that the index lacks.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED
local payloads = require 'base.payloads'
local put = require('base.writer').put
local recent = require 'task.recent'

local max, min = math.max, math.min

local NEVER = 2 ^ 52
local SLACK_MIN = 300000 -- no schedule is overdue sooner than so many ms after a run began
local USUAL_TIMES = 3    -- nor sooner than after so many times its usual duration
local PERIOD = 60000     -- the default period, in ms
local LINE_COST = 1024   -- reading a line of a history counts as at least so many bytes

local schedules = {}

-- A schedule is late if it has been due for longer than this, in ms.
schedules.LATE_MS = 60000

-- Returns a true value if a run has failed and used up its retries, and none has succeeded since.
function schedules.has_failed(r)
    return r.status == 'FAILED' or r.status == 'TIMEOUT' or r.earlier_failures or r.was_failing
end

-- A schedule is failing from a failed run on, also while it is retried. One that has ended in
-- another way than by a failure is not.
local function is_failing(r)
    return r.status == 'FAILED' or r.status == 'TIMEOUT'
        or not ENDED[r.status] and (r.times_failed or schedules.has_failed(r))
end

-- Returns the score of a schedule in the index.
function schedules.score_of(r)
    if r.arrives_from then
        return num(r.next)
    elseif r.disabled or ENDED[r.status] and not is_failing(r) then
        return num(NEVER)
    end
    local since = tonumber(r.owed_since or r.continued_since or NEVER)
    return is_failing(r) and '0' or num(min(r.next, since))
end

-- Returns the median duration of the recent successful runs in ms, or nil if there are none.
function schedules.usual_duration(r)
    local durations = {}
    for entry in string.gmatch(r.recent_runs or '', 'C%d+s?') do
        local _, ms = recent.read_entry(entry)
        durations[#durations + 1] = ms
    end
    table.sort(durations)
    return durations[math.ceil(#durations / 2)]
end

-- Returns about how long the pause between two runs of a schedule is, in ms. Lua cannot work out
-- the matches of a cronline, so this looks only at its minute and its hour.
local function planned_pause(r, task)
    if not r.has_cronline then
        return tonumber(r.period or PERIOD)
    end
    local cronline = payloads.option(task, 'cronline') or ''
    local step = string.match(cronline, '^%*/?(%d*) +%* ')
    return step and (tonumber(step) or 1) * 60000
        or (string.find(cronline, '^%S+ +%* ') or string.find(cronline, '@hourly')) and HOUR or DAY
end

-- Returns true if the schedule has been trying to succeed for too long. It may take as long as the
-- pause before its first try was, but at most a day, unless its runs usually take longer.
local function is_overdue(r, task, now)
    local since = tonumber(r.owed_since or r.continued_since
                           or r.status == 'RUNNING' and r.start or now)
    local pause = r.succeeded_at and since - tonumber(r.succeeded_at) or planned_pause(r, task)
    local usual = schedules.usual_duration(r) or 0
    return now - since > max(min(pause, DAY), USUAL_TIMES * usual, SLACK_MIN)
end

-- Returns failing, late or overdue, or nil if all is well. A schedule that somebody has disabled or
-- stopped is in no trouble.
function schedules.trouble_of(r, task, now)
    if r.disabled and not r.arrives_from then
        return nil
    elseif is_failing(r) then
        return 'failing'
    elseif ENDED[r.status] then
        return nil
    elseif r.status ~= 'RUNNING' and now - max(r.next, r.stop) > schedules.LATE_MS then
        return 'late'
    end
    return is_overdue(r, task, now) and 'overdue' or nil
end

-- Returns line `i` of a task's history, or a false value. It adds the bytes to call.history_bytes,
-- and reads nothing once they exceed bounds.ROOM.
function schedules.history_line(call, id, i)
    local bytes = call.history_bytes or 0
    local line = bytes <= bounds.ROOM
        and redis.pcall('LINDEX', call.base .. keys.RUN_OF .. id, num(i))
    if type(line) == 'string' then
        call.history_bytes = bytes + max(#line, LINE_COST)
        return line
    end
end

-- Appends the runs in the history to r.recent_runs. This is for a schedule that an older version
-- has stored, because that version wrote only the history.
function schedules.add_history(call, id, r)
    local entries = recent.entries(r.recent_runs)
    for i = 0, recent.MOST - #entries - 1 do
        local line = schedules.history_line(call, id, i)
        if not line then
            break
        end
        local status, start, stop = string.match(line, '^(%u+) %d+ %S+ ([1-9]%d*) (%d+)')
        if status and not r.broadcast then
            entries[#entries + 1] = recent.entry(status, stop - start)
            r.succeeded_at = r.succeeded_at or status == 'COMPLETED' and stop or nil
        end
    end
    r.recent_runs = entries[1] and table.concat(entries)
end

-- Updates the index before the record of a schedule is written.
function schedules.on_save(w, id, r)
    if r.is_first_noted then
        r.is_first_noted = nil
        schedules.add_history(w, id, r)
    end
    put(w, 'ZADD', w.base .. keys.SCHEDULES, schedules.score_of(r), id)
end

-- Takes a task out of the index. Saving a schedule in the same call puts it back.
function schedules.drop(w, id)
    put(w, 'ZREM', w.base .. keys.SCHEDULES, id)
end

return schedules
