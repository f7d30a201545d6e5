-- Writes the entries of the audit log for declarations, with the old and the new options. They have
-- the form of those of core/task/audit_entry.c.
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local options = require 'public.options'
local status = require 'public.status'
local syntax = require 'public.syntax'
local times = require 'public.times'

local format, match, sub = string.format, string.match, string.sub
local quote = syntax.quote

local ENTRY_MAX, VALUE_MAX = 2048, 200 -- bytes of JSON
local POINTS_MAX = 300                  -- how far a payload is read (public/syntax.lua)
local HIDDEN = {args = true, vars = true}
local LEFT_OUT = {id = true, context = true, traceparent = true}

local entries = {}

local function time(ms)
    return ms and quote(times.write(tonumber(ms)))
end

-- Returns the options of a task as JSON by their names, or none if `r` is nil. The log says only
-- whether arguments differ, so a digest stands for them.
function entries.options_of(group, r, task)
    if not r then
        return {}
    end
    local fn, at = match(task, '^(%S*) ?()')
    local budget = syntax.soft_budget(POINTS_MAX)
    local members, all = syntax.members(sub(task, at), budget), {}
    members.args = members.sealed or members.args or syntax.is_spent(budget) and task or nil
    for _, name in ipairs({'cronline', 'timezone'}) do -- They stand behind the arguments.
        local value = payloads.option(task, name)
        members[name] = value and quote(value)
    end
    for name in pairs(options.BY_NAME) do
        local value = not LEFT_OUT[name] and status.option_value(name, r, members)
        all[name] = HIDDEN[name] and members[name] and num(payloads.digest_of(value))
            or value and #value > VALUE_MAX and '"(too long)"' or value or nil
    end
    all['function'], all.group_name, all.status = quote(fn), quote(group), quote(r.status)
    all.start_time, all.stop_time, all.next_run_time = time(r.start_time), time(r.stop_time), time(r.next)
    return all
end

local function shown(value, is_hidden)
    return is_hidden and value and value ~= 'null' and '"(hidden)"' or value or 'null'
end

-- Returns the entry about a job of declaring/declaration.lua, or nil if the client keeps its own log.
-- A task that is created or removed shows only the options that differ from their defaults.
function entries.write(p, job, action, old, new)
    local method, hidden = match(p.request[1], '^(%S*)(.*)$')
    local user, address = p.request[2], p.request[3]
    if method == '' then
        return nil
    end
    local head = format(
        '{"id":"%s","user":%s,"address":%s,"method":%s,"path":"/tasks/%s","details":{"action":"%s"%s},'
            .. '"status":200,"tasks":1,"continues":false,"changes":{',
        sub(redis.sha1hex(format('%s %s/%s', num(p.now_us), job.group, job.id)), 1, 16), quote(user),
        quote(address), quote(method), job.id, action,
        job.group ~= 'main' and format(',"group_name":"%s"', job.group) or '')
    local changes, room = {}, ENTRY_MAX - #head - #'}}'
    for _, name in ipairs(options.STATUS_ORDER) do
        local usual = options.BY_NAME[name] and options.BY_NAME[name].usual
        if (old[name] or usual) ~= (new[name] or usual) then
            local is_hidden = HIDDEN[name] or string.find(format('%s ', hidden), format(' %s ', name), 1, true)
            local change = format('"%s":{"old":%s,"new":%s}', name, shown(old[name], is_hidden),
                                  shown(new[name], is_hidden))
            if #change < room then
                changes[#changes + 1], room = change, room - #change - 1
            end
        end
    end
    return head .. table.concat(changes, ',') .. '}}'
end

return entries
