-- declare_limits: sets the limits that stand in a worker's code or configuration.
-- features/fleet/editions.lua decides whose declaration is in force, and :declared_limits has it.
-- A declaration that Redis has not seen before replaces all settings but the pause. A known one keeps
-- what an operator has set. The field "operator LIMIT" of :seen names those settings.
-- features/limits/limit_homes.lua says in which groups the limit lets tasks start.
-- A limit stays a session for as long as a live worker declares it so.
-- In a group with parts, the reaper copies a changed NAME from part 0 to the others.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <declarer> [<limit> <settings>]...
--   ARGV[3] declarer  As for `declare_functions`.
--   ARGV[4] limit     `NAME` or `NAME/KEY`. A call has up to 20. After `*`, limits without
--                     settings restrict nothing, as in the testing mode.
--   ARGV[5] settings  Settings and their values as `set_limit` takes them, with blanks between
--                     them. `group` comes first, with the groups to which the limit belongs and
--                     commas between them, or with `*` for the first group in which a task needs
--                     it. `session` comes last, with the ttl in ms or `forever`, if the NAME is a
--                     session.
-- Reply: <now_us>
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local customers = require 'features.parts.customers'
local editions = require 'features.fleet.editions'
local hooks = require 'features.hooks'
local limit_copies = require 'features.parts.limit_copies'
local limit_homes = require 'features.limits.limit_homes'
local limit_settings = require 'features.limits.limit_settings'
local limits = require 'features.limits.limits'
local session_values = require 'features.limits.session_values'
local settings = require 'features.parts.settings'

local CALL_MAX = 20 -- limits in one call
local DECLARABLE = {'running', 'rate', 'per', 'burst', 'waiting', 'weight'}

-- Puts an operator's settings from `stored` into `values`: those that differ from the declaration in
-- force, and those that did so at an earlier change. `per` goes with its rate.
local function keep_operator_s(w, name, values, stored, in_force)
    local key, field = w.base .. keys.SEEN, 'operator ' .. name
    local declared, is_own = limits.read_values(in_force), {}
    for setting in string.gmatch(redis.call('HGET', key, field) or '', '%l+') do
        is_own[setting] = true
    end
    local own = {}
    for _, setting in ipairs(DECLARABLE) do
        if is_own[setting] or stored[setting] ~= declared[setting]
            or setting == 'rate' and stored.per ~= declared.per or setting == 'per' and own[#own] == 'rate' then
            own[#own + 1], values[setting] = setting, stored[setting]
        end
    end
    if own[1] then
        writer.put(w, 'HSET', key, field, table.concat(own, ' '))
    end
end

-- Returns what a declaration in :declared_limits says about its homes, or false if there is none.
local function homes_in(text)
    return text and (string.match(text, ' group=(%S+)$') or limit_homes.FIRST) or false
end

-- Stores a NAME in a part that has not yet got its first copy from part 0, so that its tasks need not
-- wait for that. Returns true if it has changed something.
local function declare_copy(w, name, values, homes, is_new)
    local plain_name = limits.plain_name(name)
    if name == plain_name and (is_new or homes ~= limit_homes.FIRST) then
        limit_homes.assign(w, name, values, homes, false)
    end
    if is_new and name == plain_name then
        limit_settings.store(w, name, values)
    elseif is_new then
        limits.make_known(w, plain_name)
    elseif values.session then -- Its tasks would fail until the copy comes.
        local stored = limits.read_values(redis.call('HGET', w.base .. keys.LIMITS, name))
        stored.running, stored.session = 1, stored.session or values.session
        limit_settings.store(w, name, stored)
    end
    return is_new
end

-- The declaration in force is the caller's, too. But 0.4.0 has stored its limits in every group, so
-- this finds out whether that is so here. Returns true if it has changed something.
local function declare_again(w, name, stored, homes, in_force)
    local before = limits.write_values(stored)
    if before ~= '' then
        limit_homes.assign(w, name, stored, homes, homes_in(in_force))
    end
    local has_changed = limits.write_values(stored) ~= before
    if has_changed then
        limit_settings.store(w, name, stored)
    end
    return has_changed
end

-- Returns true if it has changed something.
local function declare(w, caller, name, values, homes)
    local base, text, plain_name = w.base, limits.write_values(values), limits.plain_name(name)
    if homes ~= limit_homes.FIRST then
        text = string.format('%s group=%s', text, homes)
    end
    local has_original = customers.has_original(base, name)
    local is_new = has_original ~= nil and not limit_copies.is_known(base, plain_name)
    if is_new and limit_copies.refusal_of_new(base) then
        return false -- Its tasks wait as for any limit that is not set, and `why` says so.
    elseif has_original == false then
        return declare_copy(w, name, values, homes, is_new)
    end
    local one = {item = 'limit ' .. name, text = text,
                 in_force = redis.call('HGET', base .. keys.DECLARED_LIMITS, name)}
    editions.judge(w, caller, {one})
    local stored = limits.read_values(redis.call('HGET', base .. keys.LIMITS, name))
    if one.wins and stored.session and not values.session and one.in_force then
        one.wins = not editions.is_upheld(base, caller, one.item, one.in_force)
    end
    if not one.wins and not (is_new and text == one.in_force) then
        return text == one.in_force and declare_again(w, name, stored, homes, one.in_force)
    end
    values.paused, values.away, values.kept = stored.paused, stored.away, stored.kept
    limit_homes.assign(w, name, values, text ~= '' and homes or nil, homes_in(one.in_force))
    if one.is_new or is_new or not one.in_force then
        writer.put(w, 'HDEL', base .. keys.SEEN, 'operator ' .. name)
    else
        keep_operator_s(w, name, values, stored, one.in_force)
    end
    writer.put(w, 'HSET', base .. keys.DECLARED_LIMITS, name, text)
    limit_settings.store(w, name, values)
    return true
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local caller, names, all_values, all_homes = editions.take_caller(ARGV), {}, {}, {}
    if not caller or #ARGV > 2 + 2 * CALL_MAX then
        return redis.error_reply('INVALID pass the declarer, and up to ' .. num(CALL_MAX) .. ' limits')
    end
    for i = 3, #ARGV, 2 do
        local name, words = texts.limit_stored(ARGV[i]), {}
        local homes, rest = string.match(ARGV[i + 1], '^group (%S+)(.*)$')
        local others, ttl = string.match(rest or '', '^(.*) session (%w+)$')
        for word in string.gmatch(others or rest or '', '%S+') do
            words[#words + 1] = word
        end
        local values, refusal = limit_settings.apply({}, words)
        if not (name or ARGV[i] == '*') or not values then
            return refusal or redis.error_reply('INVALID a limit is NAME or NAME/KEY')
        elseif not homes or homes ~= limit_homes.FIRST and not limit_homes.is_valid(homes) then
            return redis.error_reply('INVALID begin with group, and * or names with commas between them')
        elseif ttl then
            values.running = values.running or 1
            values.session = ttl == 'forever' and session_values.FOREVER or tonumber(string.match(ttl, '^[1-9]%d*$'))
            if (values.session or math.huge) > session_values.FOREVER or values.running ~= 1
                or not name or name ~= limits.plain_name(name) then
                return redis.error_reply('INVALID a session is a NAME with a ttl, and its running is always 1')
            end
        end
        all_homes[#names + 1] = homes
        names[#names + 1], all_values[#names + 1] = name or '*', values
    end
    editions.join(base, caller)
    local w, has_changed = hooks.writer(base, 'declare_limits'), false
    for i, name in ipairs(names) do
        if name == '*' then
            limits.make_known(w, '*')
        else
            has_changed = declare(w, caller, name, all_values[i], all_homes[i]) or has_changed
        end
    end
    writer.flush(w, now)
    if has_changed then
        line_badge.ensure(w)
        settings.note_settings(base, now)
    end
    return {num(now_us)}
end
