-- Keeps track of the undos that cannot run, for stats, why and doctor.
--
-- A workflow whose run has lacked the function of an undo is tried again after a pause, because only a
-- process knows which undos it can run. During the pause it stands in keys.LACKING, with its due time.
--
-- An undo is a step, so it takes its limits in the group of its workflow. It never gets a limit whose
-- home is another group (features/limits/limit_homes.lua). keys.UNDOERS has the functions of a
-- workflow's undos that named a limit without a home in this group when they were stored.
local keys = require 'base.keys'
local num = require('base.numbers').num
local texts = require 'base.texts'
local put = require('base.writer').put
local phases = require 'task.phases'
local functions = require 'features.fleet.functions'
local limit_homes = require 'features.limits.limit_homes'

local NAMES_BYTES = 512 -- of the functions of one workflow

local undo_waits = {}

-- ---- A function that the workers lack ---------------------------------------------

undo_waits.LACK_MS = 5000 -- the pause after a run that could not undo

function undo_waits.begin_pause(w, id, due)
    put(w, 'ZADD', w.base .. keys.LACKING, num(due), id)
end

-- Call it before r.undo_lacks is cleared.
function undo_waits.end_pause(w, id, r)
    if r.undo_lacks then
        put(w, 'ZREM', w.base .. keys.LACKING, id)
    end
end

-- Returns the bound above which the workflows lie that pause, and whose run has failed to undo within
-- the last `ms`.
local function paused_since(now, ms)
    return '(' .. num(now + math.max(undo_waits.LACK_MS - (ms or math.huge) - 1, 0))
end

-- Returns how many workflows pause. With `ms`, only those count that have been tried within that time.
function undo_waits.count_lacking(base, now, ms)
    return redis.call('ZCOUNT', base .. keys.LACKING, paused_since(now, ms), '+inf')
end

-- Returns the id of one such workflow, or nil.
function undo_waits.first_lacking(base, now)
    return redis.call('ZRANGEBYSCORE', base .. keys.LACKING, paused_since(now), '+inf', 'LIMIT', '0', '1')[1]
end

-- ---- A limit of another group -----------------------------------------------------

-- Returns the limits of the function that let no task of this group start.
local function limits_away(base, fn)
    local away = {}
    for _, limit in ipairs(functions.limits_of(base, fn)) do
        away[#away + 1] = limit_homes.flagged(base, limit, 'away')
    end
    return away
end

-- Called when a workflow stores an undo with that function. This claims no home for a limit, because
-- the undo may never run.
function undo_waits.note_owed(w, id, fn)
    if limits_away(w.base, fn)[1] then
        local names = redis.call('HGET', w.base .. keys.UNDOERS, id) or ' '
        if #names < NAMES_BYTES and not string.find(names, ' ' .. fn .. ' ', 1, true) then
            put(w, 'HSET', w.base .. keys.UNDOERS, id, names .. fn .. ' ')
        end
    end
end

-- Returns the function of an owed undo whose limit belongs to other groups, that limit and these groups.
-- Returns nil if the workflow has no such undo.
function undo_waits.foreign_limit(base, id, r)
    local names = phases.owes_undos(r) and redis.call('HGET', base .. keys.UNDOERS, id)
    for fn in string.gmatch(names or '', '%S+') do
        for _, limit in ipairs(limits_away(base, fn)) do
            local homes = limit_homes.read(base, limit)
            if homes and not limit_homes.is_home(base, homes) then
                return fn, texts.limit_shown(limit), homes
            end
        end
    end
end

return undo_waits
