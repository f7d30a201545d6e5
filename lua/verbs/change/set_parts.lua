-- set_parts: does one step of changing the number of parts over which a group is spread. KEYS[1]
-- is one of the parts. Each part stores the number of parts for itself.
--
-- The caller first closes all parts, so that queue_task refuses new tasks there. Then it opens
-- them with the new number, part 0 first. The number decides in which part an id belongs. So a
-- part that holds tasks refuses to close, unless the new number equals its present one. If the
-- caller dies, another caller may close the parts again, and so takes the change over.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <step:see|settings|outdo|close|open|take> [<token> [<wanted> [<touched>
--            [<condition>]]]]
--   ARGV[3] step       `see` and `settings` read, and `see` notes `touched` for the reaper. `see`
--                      is refused if the number is to change while single keys of limits have
--                      settings. `take` gives the part the settings of the group, unless it is
--                      open and has newer ones. `outdo` makes the settings of part 0 newer than
--                      those of another part.
--   ARGV[4] token      A word that identifies the caller's change. It is the same in all calls of
--                      that change.
--   ARGV[5] wanted     The new number of parts.
--   ARGV[6] touched    How many parts the change touches. If part 0 is open, its reply has the
--                      highest number of parts that the group has ever had.
--   ARGV[7] condition  With `take`, the settings to store. With `outdo`, those of the other part.
--                      With `open`, the settings that the part must have. With `close`, the token
--                      that the part's last change must have had.
-- Reply: <now_us> <verdict:OK|HELD|TAKEN|CHANGED> <parts> <closed:0|1> <touched> <tasks> <ended>
--        <ids> [<extra>]
--   verdict  HELD means that the part still has tasks, or settings of single keys. TAKEN means
--            that somebody else has taken the change over. CHANGED means that the part has other
--            settings.
--   parts    The number of parts before the call.
--   closed   1 if the part was closed before the call.
--   tasks    How many tasks and kept ids the part has.
--   ended    How many of its tasks have ended.
--   ids      How many ids of deleted tasks it keeps.
--   extra    After `settings` and `outdo`, the settings. After `see`, who has changed the part
--            within the last hour, or `-`.
-- Refuses: STATE
-- end generated: call
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local kept_ids = require 'features.retention.kept_ids'
local limit_copies = require 'features.parts.limit_copies'
local settings = require 'features.parts.settings'

local match = string.match

-- Returns what a part has stored about itself. While the part is open, its key :parts holds the
-- group's number of parts. While it is closed, that key holds "0 OWNER TOUCHED NUMBER":
--   OWNER    the token of the caller that has closed the part
--   TOUCHED  how many parts that caller has to close and open
--   NUMBER   the group's number of parts before the change
local function read_part(base, now)
    local stored = redis.call('GET', base .. keys.PARTS) or '1'
    local owner, touched, number = match(stored, '^0 (%S+) (%d+) (%d+)$')
    local index = tonumber(match(base, '~(%d+)}$') or 0)
    -- Part 0 remembers the highest number of parts that the group has ever had. If a group
    -- shrinks from 4 parts to 2, parts 2 and 3 still hold the counts of the tasks that ended
    -- there. With this number, the readers of statistics know that they must ask those parts,
    -- too.
    local most_ever = tonumber(index == 0 and redis.call('HGET', base .. keys.ENDED, 'parts') or 0)
    local kept = kept_ids.count_kept(kept_ids.hours_of(base, now))
    return {
        base = base, index = index, stored = stored, most_ever = most_ever,
        owner = owner, -- the token of the caller that has closed the part, or nil if it is open
        number = number or stored,
        touched = touched or num(math.max(tonumber(stored), most_ever)),
        ids = redis.call('ZCARD', base .. keys.IDS) + kept,
        tasks = redis.call('HLEN', base .. keys.TASK) + kept,
        has_messages = redis.call('EXISTS', base .. keys.MESSAGES, base .. keys.ENDINGS) > 0,
        changed_by = redis.call('GET', base .. keys.CHANGED) or '-',
    }
end

-- Returns true if the part has limits that the change would leave in a wrong part.
local function strands_limits(part, wanted)
    return part.number ~= (wanted or part.number) and not limit_copies.movable_names(part.base)
end

-- Returns true if the change would leave values of sessions in a wrong part.
local function strands_sessions(part, wanted)
    return wanted and wanted ~= part.number and redis.call('EXISTS', part.base .. keys.SESSION_HEADS) == 1
end

local function note_change(base, token)
    redis.call('SET', base .. keys.CHANGED, token, 'PX', num(HOUR))
end

-- A client announces the new parts to the workers between `see` and `close`, and may get no further.
-- The reaper needs the number to find lost workers in those parts. `close` notes it again, because
-- Redis may have lost its data meanwhile.
local function note_served(part, touched)
    if part.index == 0 and (tonumber(touched) or 1) > settings.served_parts(part.base) then
        redis.call('HSET', part.base .. keys.ENDED, 'served', touched)
    end
end

-- Closes the part. Returns OK, HELD if the part still has tasks or messages, or TAKEN if another
-- caller has changed the part meanwhile.
local function close(part, token, wanted, touched, changed_by)
    local base = part.base
    -- A call from a dead connection may arrive after a later change has finished. If that late
    -- call closed the part, nobody would open the part again.
    if part.owner ~= token and changed_by and changed_by ~= part.changed_by then
        return 'TAKEN'
    end
    note_served(part, touched)
    if (part.tasks > 0 or part.has_messages) and part.number ~= wanted
        or strands_limits(part, wanted) or strands_sessions(part, wanted) then
        return 'HELD'
    end
    local most = math.max(tonumber(part.touched), tonumber(touched))
    for name in pairs(part.number ~= wanted and limit_copies.movable_names(base) or {}) do
        redis.call('HSETNX', base .. keys.KNOWN, name, '')
    end
    note_change(base, token)
    redis.call('SET', base .. keys.PARTS, '0 ' .. token .. ' ' .. num(most) .. ' ' .. part.number)
    return 'OK'
end

-- Opens the part, with `wanted` as the group's number of parts. Returns OK, TAKEN if the caller
-- is not the one that has closed the part, or CHANGED if the part lacks the expected settings.
local function open(part, token, wanted, expected_settings, now)
    local base = part.base
    if part.stored ~= wanted then -- Otherwise the part is open with that number already.
        if part.owner ~= token then
            return 'TAKEN'
        elseif expected_settings and expected_settings ~= settings.settings_text(base) then
            return 'CHANGED'
        end
    end
    if part.index >= tonumber(wanted) then -- The group gives this part up.
        settings.take_settings(base, now, '')
    end
    if part.index == 0 and tonumber(wanted) < tonumber(part.number) then
        redis.call('HSET', base .. keys.ENDED, 'parts',
                   num(math.max(part.most_ever, tonumber(part.number))))
    end
    note_change(base, token)
    if wanted == '1' then
        redis.call('HDEL', base .. keys.SETTINGS, 'version')
        redis.call('DEL', base .. keys.PARTS)
    else
        redis.call('SET', base .. keys.PARTS, wanted)
    end
    return 'OK'
end

-- Returns true if the part accepts the settings in `text`. A closed part accepts any settings. An
-- open part accepts them only if the group uses that part, and if they are not older than the
-- settings that the part has.
local function takes_settings(part, text)
    return part.owner or part.index < tonumber(part.number)
        and not settings.is_late_copy(part.base, text)
end

return function(KEYS, ARGV)
    local base, step, token = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    local part, verdict = read_part(base, now), 'OK'
    if step == 'see' and not part.owner and strands_limits(part, ARGV[5]) then
        return redis.error_reply(string.format(
            'STATE the parts of a group can change only while no single key has settings, and its limits '
            .. 'have at most %d names: delete the settings of the keys, and set them again afterwards',
            limit_copies.NAMES_MAX))
    elseif step == 'see' and not part.owner and strands_sessions(part, ARGV[5]) then
        return redis.error_reply('STATE the parts of a group can change only while its sessions have no values')
    elseif step == 'see' then
        note_served(part, ARGV[6])
    elseif step == 'outdo' then
        settings.outdo_copy(base, ARGV[7] or '')
    elseif step == 'close' then
        verdict = close(part, token, ARGV[5], ARGV[6], ARGV[7])
    elseif step == 'open' then
        verdict = open(part, token, ARGV[5], ARGV[7], now)
    elseif step == 'take' and takes_settings(part, ARGV[7]) then
        settings.take_settings(base, now, ARGV[7])
    end
    local reply = {num(now_us), verdict, part.number, part.owner and '1' or '0', part.touched,
                   num(part.tasks), num(redis.call('ZCARD', base .. keys.FINISHED)), num(part.ids)}
    if step == 'settings' or step == 'outdo' then
        reply[#reply + 1] = settings.settings_text(base)
    elseif step == 'see' then
        reply[#reply + 1] = part.changed_by
    end
    return reply
end
