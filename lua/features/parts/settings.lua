-- Keeps the settings of a group the same in all of its parts. The settings are in the hash
-- :settings: the pause, the retention, the archive, how many events are kept, when breakers open,
-- and whether workers stand back. The limits without a key go with them (features/parts/limit_copies.lua).
--
-- Part 0 has the original. No script sees two parts, so every other part has a copy. A
-- client reads the settings of part 0 as text, and passes that to the verb set_parts of each
-- part. The reaper does the same for a part whose copy differs (reaper/reaper_settings.c).
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local writer = require 'base.writer'
local put = require('base.writer').put
local line_badge = require 'task.line_badge'
local priorities = require 'task.priorities'
local breaker = require 'features.limits.breaker'
local hooks = require 'features.hooks'
local limit_copies = require 'features.parts.limit_copies'

local find, match = string.find, string.match

local settings = {}

local SETTINGS = {'paused', 'events', 'breaker', 'window', 'retention', 'archive', 'standback',
                  'version'}

-- Returns the settings that are set, as text such as "paused=1795476318834 events=1000".
-- It leaves out the limits. A change of these changes the version, too.
function settings.short_text(base)
    local values = redis.call('HMGET', base .. keys.SETTINGS, unpack(SETTINGS))
    local words = {}
    for i, name in ipairs(SETTINGS) do
        if values[i] then
            words[#words + 1] = name .. '=' .. values[i]
        end
    end
    return table.concat(words, ' ')
end

-- Returns the same with the limits, if the group has parts or is getting them.
function settings.settings_text(base)
    local text = settings.short_text(base)
    local words = redis.call('EXISTS', base .. keys.PARTS) == 1 and limit_copies.words(base) or {}
    return words[1] and string.format('%s %s', text, table.concat(words, ' ')) or text
end

-- Gives the settings a new version, if this is part 0 of a group in parts. Call this after
-- each change, so that the other parts can recognize an outdated copy. The version is a
-- time, so it grows even if a failover has lost the previous version.
function settings.note_settings(base, now)
    if not find(base, '~%d+}$') and redis.call('EXISTS', base .. keys.PARTS) == 1 then
        local last = tonumber(redis.call('HGET', base .. keys.SETTINGS, 'version') or 0)
        redis.call('HSET', base .. keys.SETTINGS, 'version', num(math.max(now, last + 1)))
    end
end

-- Returns the version of the settings in `text`, and the version of the part's own settings.
local function versions(base, text)
    return tonumber(match(text, 'version=(%d+)') or 0),
        tonumber(redis.call('HGET', base .. keys.SETTINGS, 'version') or 0)
end

-- Returns true if the settings in `text` are older than those that the part has.
function settings.is_late_copy(base, text)
    local copy, own = versions(base, text)
    return copy < own
end

-- Raises the version of part 0's settings above the version in `text`, which holds the settings
-- of another part. A failover of part 0 can lose a change that the other parts have already got,
-- so that their copy has the higher version. Those parts would then refuse the settings of part 0
-- as outdated.
function settings.outdo_copy(base, text)
    local copy, own = versions(base, text)
    if copy > own then
        settings.note_settings(base, copy + 1)
    end
end

-- Returns the highest number of parts that workers may ever have served. The group may have
-- fewer parts now, but a part that it has given up may still list workers that were lost.
function settings.served_parts(base)
    local key = base .. keys.ENDED
    local most = redis.call('HMGET', key, 'served', 'parts')
    return math.max(tonumber(most[1] or 1), tonumber(most[2] or 1))
end

-- Ends the pause of a group. Idle workers block on markers, which are keys that say when work
-- is due (see wake in base/writer.lua). A paused group has no markers, so this sets them again.
function settings.end_pause(w, now)
    put(w, 'HDEL', w.base .. keys.SETTINGS, 'paused')
    for key, at in pairs(priorities.markers(w.base, now)) do
        w.wakes[key] = at
    end
    local broadcast_due = ranges.first_score(w.base .. keys.BROADCAST)
    if broadcast_due then
        writer.wake(w, tonumber(broadcast_due))
    end
end

-- Makes the settings in `text` those of this part, and does what follows from each change.
-- The function creates its own writer, and flushes that writer.
function settings.take_settings(base, now, text)
    if text == settings.settings_text(base) then
        return
    end
    local w, key, new = hooks.writer(base, 'set_parts'), base .. keys.SETTINGS, {}
    for name, value in string.gmatch(text, '(%l+)=(%d+)') do
        new[name] = value
    end
    for _, name in ipairs(SETTINGS) do
        if new[name] then
            put(w, 'HSET', key, name, new[name])
        elseif name ~= 'paused' then
            put(w, 'HDEL', key, name)
        elseif reads.paused_since(base) then
            settings.end_pause(w, now)
        end
    end
    limit_copies.take(w, text)
    if new.breaker == '0' then
        breaker.switch_off(w, now)
    end
    if (new.events or '0') == '0' then
        put(w, 'UNLINK', base .. keys.EVENTS)
    end
    if new.archive ~= '1' then
        put(w, 'UNLINK', base .. keys.UNARCHIVED)
        put(w, 'UNLINK', base .. keys.ENDED_ROUNDS)
    end
    local has_changed_limits = w.limits and w.limits.touched -- The flush forgets them.
    writer.flush(w, now)
    if has_changed_limits then
        line_badge.ensure(w)
    end
end

return settings
