-- Says whether Redis can keep the option `durability`. A script may not read Redis's settings, so the
-- client passes them. client/lib/queue/queue_check.c does the same in C.
local syntax = require 'public.syntax'

local format = string.format

-- Each setting, the level that needs it, a pattern for its good values, and what a bad one means.
local NEEDED = {
    {'appendonly', 2, '^yes$', 'Redis has no append-only file'},
    {'appendfsync', 2, '^always$', 'Redis does not sync each write'},
    {'min-replicas-to-write', 3, '^[1-9]', 'Redis takes writes without replicas'}}

local durability = {}

-- Takes the value of the option, or nil. Returns its level, and how many replicas must confirm the task.
function durability.read(value)
    return tonumber(value or 1) or 1, tonumber(string.match(value or '', '=(%d+)')) or value == 3 and 1 or 0
end

-- Returns nil if Redis keeps the level. `settings` is a JSON object of strings: see the verb queue.
function durability.fault(level, settings)
    local has = syntax.members(settings, {})
    for name, json in pairs(has) do
        has[name] = syntax.text_of(json) or ''
    end
    if has.aof_enabled == '0' then
        return NEEDED[1][4]
    elseif has.aof_last_bgrewrite_status == 'err'
        and (has.aof_rewrite_in_progress == '1' or has.aof_rewrite_scheduled == '1') then
        return "Redis's append-only file waits for a rewrite that has failed"
    end
    local stated = string.match(has.server_durability or '', '^[0-3]$')
    for _, needed in ipairs(NEEDED) do
        local name, from, good, fault = unpack(needed)
        if level < from then
            return nil
        elseif has[name] and not string.find(has[name], good) then
            return format('%s (%s is %s)', fault, name, has[name])
        elseif not has[name] and not stated then
            return format('Redis does not let us see its setting %s (CONFIG GET); state its level by '
                          .. 'server_durability in the URL', name)
        elseif not has[name] and stated + 0 < level then
            return format('server_durability states that Redis keeps only level %s', stated)
        end
    end
end

return durability
