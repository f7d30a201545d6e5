-- set_parts: over how many parts a group is spread, as one of the parts keeps
-- it; KEYS[1] is that part. A change closes all parts (queue_task then puts
-- nothing there), and opens them with the new number, part 0 first. A part is
-- closed only while it holds nothing, or for the number its tasks were put
-- there by; what is closed can be closed by somebody else, who then owns it.
-- FLAGS: allow-oom
-- ARGV[3] see, close or open; settings: see, with those of the group; take: the
-- part takes these over, unless it is open and has newer ones  ARGV[4] the caller's token
-- ARGV[5] close, open: the number to be  ARGV[6] close: how many parts are
-- touched  ARGV[7] take: the settings; open: those that the part has to have
-- (absent: any); close: who changed it last, as see told (absent: anybody)
-- Returns now_us, a word, the number, 1 if it is closed, how many parts were
-- touched by whoever closed it (of part 0, if it is open: how many there ever
-- were), tasks, ended ones of these, ids kept; settings: besides these, see
-- features/settings.lua; see: who changed it last, within an hour, or -.
-- Words: OK; HELD: it holds tasks, put there by another number; TAKEN: it is
-- not the caller's to open, or to close any more; CHANGED: it has other settings
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local kept_ids = require 'features.kept_ids'
local settings = require 'features.settings'

local match = string.match

return function(KEYS, ARGV)
    local base, verb, token, want = KEYS[1], ARGV[3], ARGV[4], ARGV[5]
    local now, now_us = protocol.enter(ARGV, base)
    local key, part = base .. keys.PARTS, tonumber(match(base, '~(%d+)}$') or 0)
    local value = redis.call('GET', key) or '1'
    local owner, reach, number = string.match(value, '^0 (%S+) (%d+) (%d+)$')
    local closed = owner and '1' or '0'
    -- A group that had more parts before: what they have counted stays there.
    local had = part == 0 and redis.call('HGET', base .. keys.ENDED, 'parts') or '0'
    reach = reach or num(math.max(tonumber(value), tonumber(had)))
    number = number or value
    local kept = kept_ids.count_kept(kept_ids.hours_of(base, now))
    local ids = redis.call('ZCARD', base .. keys.IDS) + kept
    local tasks = redis.call('HLEN', base .. keys.TASK) + kept
    local pending = redis.call('EXISTS', base .. keys.MESSAGES, base .. keys.ENDINGS)
    local word = 'OK'

    -- Who changed the part last. A call to close may come late, from a connection that
    -- is dead: nobody would open the part again.
    local changed = base .. keys.CHANGED
    local last = redis.call('GET', changed) or '-'
    local function note_change()
        redis.call('SET', changed, token, 'PX', num(HOUR))
    end

    if verb == 'close' and owner ~= token and ARGV[7] and ARGV[7] ~= last then
        word = 'TAKEN'
    elseif verb == 'close' then
        -- Workers serve the new parts already, even if this is refused.
        if part == 0 and tonumber(ARGV[6]) > settings.served_parts(base) then
            redis.call('HSET', base .. keys.ENDED, 'served', ARGV[6])
        end
        if tasks + pending > 0 and number ~= want then
            word = 'HELD'
        else
            local most = math.max(tonumber(reach), tonumber(ARGV[6]))
            note_change()
            redis.call('SET', key, '0 ' .. token .. ' ' .. num(most) .. ' '
                .. number)
        end
    elseif verb == 'open' then
        if value ~= want and owner ~= token then
            word = 'TAKEN'
        elseif value ~= want and ARGV[7] and ARGV[7] ~= settings.settings_text(base) then
            word = 'CHANGED'
        else
            if part >= tonumber(want) then -- it is used no more
                settings.take_settings(base, now, '')
            end
            if part == 0 and tonumber(want) < tonumber(number) then
                redis.call('HSET', base .. keys.ENDED, 'parts',
                           num(math.max(tonumber(had), tonumber(number))))
            end
            note_change()
            if want == '1' then
                redis.call('HDEL', base .. keys.SETTINGS, 'version')
                redis.call('DEL', key)
            else
                redis.call('SET', key, want)
            end
        end
    elseif verb == 'take' and (owner or part < tonumber(number)
                               and not settings.is_late_copy(base, ARGV[7])) then
        settings.take_settings(base, now, ARGV[7])
    end
    local reply = {num(now_us), word, number, closed, reach, num(tasks),
                   num(redis.call('ZCARD', base .. keys.FINISHED)), num(ids)}
    if verb == 'settings' then
        reply[#reply + 1] = settings.settings_text(base)
    elseif verb == 'see' then
        reply[#reply + 1] = last
    end
    return reply
end
