-- limits: returns a page of the limits of a group, with their settings and counts.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <cursor> [<limit>]
--   ARGV[3] cursor  Where to go on. It is 0 in the first call, and in the last reply. With
--                   `unset`, the reply lists the limits without settings that tasks have named
--                   within a day. With `homes`, it lists the declared limits of other groups that
--                   tasks have needed. With `homes` and a limit, it lists that limit if the group
--                   has an entry for it. Its homes are then empty if they are not known here.
--                   With `origin` and a limit, it says where the settings and the hold of that
--                   limit come from.
--   ARGV[4] limit   `NAME` or `NAME/KEY`. As an argument, it asks for this limit only. The counts
--                   of `NAME` include the running and the waiting tasks of all its keys.
-- Reply: <now_us> <cursor> [<limit> <settings> <slots> <running> <waiting> <started>]...
--    or: <now_us> 0 [<limit>]...
--    or: <now_us> 0 [<limit> <homes> <waits:0|1>]...
--    or: <now_us> 0 <declared:0|1> <own_hold:0|1> <name_held:0|1> <session:0|1>
--   settings   What is set, such as `running=5 rate=100 per=60000`. During a hold, `held=MS` says
--              how long it lasts. If the hold of `NAME` outlasts that of `NAME/KEY`, `own=MS`
--              says what is left of the key's.
--   slots      How many tasks have a slot.
--   running    How many of the tasks that have a slot are running.
--   waiting    How many tasks wait for the limit.
--   started    What the starts within the last `per` ms have cost together.
--   homes      The groups to which the limit belongs, with commas between them.
--   waits      1 if tasks wait for it here, and 0 if this group has a quota of its own.
--   declared   1 if a worker has declared settings for exactly this limit.
--   own_hold   1 if exactly this limit is held.
--   name_held  1 if the limit is `NAME/KEY`, and `NAME` is held.
--   session    1 if the limit is the `NAME` of a session.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local hooks = require 'features.hooks'
local limit_homes = require 'features.limits.limit_homes'
local limit_order = require 'features.limits.limit_order'
local limit_totals = require 'features.limits.limit_totals'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'
local rates = require 'features.limits.rates'

local ROWS_MAX = 100 -- of the held keys, and of the homes, that a call lists
local NO_KEYS = {waiting = 0, running = 0}

-- Returns the totals of the tasks that name the limit with any key.
local function totals_of_keys(w, name, now)
    if string.find(name, '/', 1, true) then
        return NO_KEYS
    end
    w.key_totals = w.key_totals or limit_totals.read(w.base, now)
    return w.key_totals.totals[name] or NO_KEYS
end

local function add_limit(reply, w, name, settings, now)
    local base, n, keyed = w.base, #reply, totals_of_keys(w, name, now)
    local slots, limit = base .. keys.SLOTS_OF .. name, limits.of(w, name)
    settings = string.gsub(string.gsub(settings, ' ?away=1', ''), ' ?kept=1', '')
    local held_until = obstacles.held_until(w, name, now)
    if held_until then
        settings = settings .. (settings == '' and 'held=' or ' held=') .. num(held_until - now)
        local own = tonumber(redis.call('ZSCORE', base .. keys.HOLDS, name) or 0)
        if own < held_until then
            settings = settings .. ' own=' .. num(math.max(own - now, 0))
        end
    end
    reply[n + 1] = texts.limit_shown(name)
    reply[n + 2] = settings -- such as "running=5 rate=100 per=60000", or ''
    reply[n + 3] = num(redis.call('ZCARD', slots) + keyed.running) -- the tasks that have a slot
    reply[n + 4] = num(redis.call('ZCOUNT', slots, '1', '+inf') + keyed.running) -- and have started
    reply[n + 5] = num(limit_order.count_waiting(base, name) + keyed.waiting)
    reply[n + 6] = num(limit.rate and rates.spent(rates.of(w, name, limit, now)) or 0)
end

-- Adds the limits that are held, and have no entry of their own.
local function add_held(reply, w, now)
    for _, name in ipairs(redis.call('ZRANGEBYSCORE', w.base .. keys.HOLDS, '(' .. num(now), '+inf',
                                     'LIMIT', '0', num(ROWS_MAX))) do
        if not redis.call('HGET', w.base .. keys.LIMITS, name) then
            add_limit(reply, w, name, '', now)
        end
    end
end

-- Adds the limits of other groups that tasks wait for, or have used all the same.
local function add_homes(reply, w, now)
    local found = redis.call('HSCAN', w.base .. keys.HOMES, '0', 'COUNT', num(10 * ROWS_MAX))[2]
    for i = 1, #found, 2 do
        local name, homes, n = found[i], found[i + 1], #reply
        local text = n < 3 * ROWS_MAX and limit_homes.is_valid(homes)
            and not limit_homes.is_home(w.base, homes) and redis.call('HGET', w.base .. keys.LIMITS, name)
        local is_away = text and limits.read_values(text).away
        if text and (not is_away or limit_order.count_waiting(w.base, name) > 0
                     or totals_of_keys(w, name, now).waiting > 0) then
            reply[n + 1], reply[n + 2], reply[n + 3] = texts.limit_shown(name), homes, is_away and '1' or '0'
        end
    end
end

local function add_home(reply, base, name)
    local text = redis.call('HGET', base .. keys.LIMITS, name)
    if text then
        reply[3], reply[4] = texts.limit_shown(name), limit_homes.read(base, name) or ''
        reply[5] = limits.read_values(text).away and '1' or '0'
    end
end

local function has_hold(base, name, now)
    return tonumber(redis.call('ZSCORE', base .. keys.HOLDS, name) or 0) > now
end

local function add_origin(reply, base, name, now)
    local plain_name = limits.plain_name(name)
    reply[3] = (redis.call('HGET', base .. keys.DECLARED_LIMITS, name) or '') ~= '' and '1' or '0'
    reply[4] = has_hold(base, name, now) and '1' or '0'
    reply[5] = name ~= plain_name and has_hold(base, plain_name, now) and '1' or '0'
    reply[6] = limits.read_values(redis.call('HGET', base .. keys.LIMITS, name)).session and '1' or '0'
end

return function(KEYS, ARGV)
    local base, cursor, name = KEYS[1], ARGV[3], texts.limit_stored(ARGV[4])
    local now, now_us = protocol.enter(ARGV, base)
    if ARGV[4] and not name then
        return redis.error_reply('INVALID a limit is NAME or NAME/KEY')
    elseif cursor == 'unset' then
        return {num(now_us), '0', unpack(redis.call('ZRANGEBYSCORE', base .. keys.UNKNOWN,
                                                    num(now - DAY), '+inf', 'LIMIT', '0', '100'))}
    end
    local reply = {num(now_us), '0'}
    local w = hooks.writer(base) -- limits.of() keeps its cache in w. Nothing is written.
    if name and cursor == 'homes' then
        add_home(reply, base, name)
        return reply
    elseif name and cursor == 'origin' then
        add_origin(reply, base, name, now)
        return reply
    elseif name then
        add_limit(reply, w, name, redis.call('HGET', base .. keys.LIMITS, name) or '', now)
        return reply
    elseif cursor == 'homes' then
        add_homes(reply, w, now)
        return reply
    elseif cursor == '0' then
        add_held(reply, w, now)
    end
    local next_cursor, page = unpack(redis.call('HSCAN', base .. keys.LIMITS, cursor,
                                                'COUNT', '100'))
    reply[2] = next_cursor
    for i = 1, #page, 2 do
        add_limit(reply, w, page[i], page[i + 1], now)
    end
    return reply
end
