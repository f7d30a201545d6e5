-- The settings of a group. Part 0 has them. No script sees
-- two parts, so each other part has a copy, which set_parts takes over.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local priorities = require 'task.priorities'
local breaker = require 'features.breaker'
local hooks = require 'features.hooks'

local find, match = string.find, string.match

local settings = {}

local SETTINGS = {'paused', 'events', 'breaker', 'window', 'version'}

-- 'paused=MS events=N', without what is not set.
function settings.settings_text(base)
    local values = redis.call('HMGET', base .. keys.SETTINGS, unpack(SETTINGS))
    local set = {}
    for i, name in ipairs(SETTINGS) do
        if values[i] then
            set[#set + 1] = name .. '=' .. values[i]
        end
    end
    return table.concat(set, ' ')
end

-- Part 0 of a group in parts numbers its changes, so that a part can tell a copy that comes
-- late. The number is a time, so it grows even if a failover has lost the last one.
function settings.note_settings(base, now)
    if not find(base, '~%d+}$') and redis.call('EXISTS', base .. keys.PARTS) == 1 then
        local last = tonumber(redis.call('HGET', base .. keys.SETTINGS, 'version') or 0)
        redis.call('HSET', base .. keys.SETTINGS, 'version', num(math.max(now, last + 1)))
    end
end

-- Is that copy older than the settings that the part has?
function settings.is_late_copy(base, text)
    return tonumber(match(text, 'version=(%d+)') or 0)
        < tonumber(redis.call('HGET', base .. keys.SETTINGS, 'version') or 0)
end

-- How many parts workers may ever have served. In those that the group has no more
-- some may be lost.
function settings.served_parts(base)
    local key = base .. keys.ENDED
    local most = redis.call('HMGET', key, 'served', 'parts')
    return math.max(tonumber(most[1] or 1), tonumber(most[2] or 1))
end

-- Nothing of a paused group has a marker: workers are to look again.
function settings.end_pause(w, now)
    put(w, 'HDEL', w.base .. keys.SETTINGS, 'paused')
    for key, at in pairs(priorities.markers(w.base, now)) do
        w.wakes[key] = at
    end
    local cast = ranges.first_score(w.base .. keys.BROADCAST)
    if cast then
        writer.wake(w, tonumber(cast))
    end
end

-- Those of part 0 are the part's own from now on.
function settings.take_settings(base, now, text)
    if text == settings.settings_text(base) then
        return
    end
    local w, key, set = hooks.writer(base, 'set_parts'), base .. keys.SETTINGS, {}
    for name, value in string.gmatch(text, '(%l+)=(%d+)') do
        set[name] = value
    end
    for _, name in ipairs(SETTINGS) do
        if set[name] then
            put(w, 'HSET', key, name, set[name])
        elseif name ~= 'paused' then
            put(w, 'HDEL', key, name)
        elseif reads.paused_since(base) then
            settings.end_pause(w, now)
        end
    end
    if set.breaker == '0' then
        breaker.switch_off(w, now)
    end
    if (set.events or '0') == '0' then
        put(w, 'UNLINK', base .. keys.EVENTS)
    end
    writer.flush(w, now)
end

return settings
