-- Writes checked options as the rules and the JSON that queue_task takes, with the same bytes as
-- core/task/task_encode.c. Only the arguments stay as the user has spelled them.
local texts = require 'base.texts'
local canonical = require 'public.canonical'
local options = require 'public.options'
local syntax = require 'public.syntax'

local find, format, gsub = string.find, string.format, string.gsub

local encode = {}

local function rule_value(option, value)
    for i, choice in ipairs(option.choices or {}) do
        value = value == choice and i - 1 or value
    end
    if option.kind == 'limits' then
        return texts.limit_stored(value)
    elseif option.kind == 'costs' then
        local limit, cost = string.match(value, '^(.*)(:%d+)$')
        return format('%s%s', texts.limit_stored(limit), cost)
    elseif type(value) ~= 'number' then
        return value == true and '1' or value
    elseif option.kind == 'seconds' then
        return format('%.0f', value * 1000)
    end
    return (gsub(format('%.5f', value), '%.?0*$', '', 1))
end

-- The rules for parents and for a default unique key are left to the caller.
function encode.rules(task)
    local rules = {}
    for _, name in ipairs(options.RULE_ORDER) do
        local option, value = options.BY_NAME[name], task[name]
        if name == 'priority' and task.immediate then -- It stands half a step above its priority.
            value = (value or 0) + 0.5
        end
        if task.cronline then -- queue_task is told only that there is one.
            value = name == 'cronline' or value or option.default_with_cronline
        end
        if value and (value ~= option.default or option.is_as_given) then
            for _, one in ipairs(type(value) == 'table' and value or {value}) do
                rules[#rules + 1] = (option.rule or option.announce) .. '='
                    .. rule_value(option, one)
            end
        end
    end
    for _, name in ipairs(options.NAMES) do
        local declined, value = options.BY_NAME[name].declined, task[name]
        if declined and (value == false or value == 0 or type(value) == 'table' and not value[1]) then
            rules[#rules + 1] = declined .. '=1'
        end
    end
    return table.concat(rules, ' ')
end

local function member_value(option, value, json)
    if type(value) == 'table' then
        local items = {}
        for i, item in ipairs(value) do
            local limit, cost = string.match(option.kind == 'costs' and item or '', '^(.*)(:%d+)$')
            items[i] = format('%s%s', syntax.quote(limit or item), cost or '')
        end
        return items[1] and format(option.kind == 'costs' and '{%s}' or '[%s]', table.concat(items, ','))
    elseif type(value) == 'string' then
        return syntax.quote(value)
    end
    return (option.kind == 'seconds' or find(json, '^-?%d+[.eE]')) and canonical.real(value) or json
end

-- These two return members of the payload's JSON, without braces.
function encode.arguments(task)
    local members = {}
    for _, name in ipairs({'args', 'vars', 'context'}) do
        if task[name] and not find(task[name], '^.%s*.$') then
            members[#members + 1] = '"' .. name .. '":' .. task[name]
        end
    end
    return table.concat(members, ',')
end

-- `given` has the JSON of each option. `parents` may replace the option depends_on.
function encode.members(task, given, parents)
    local members = {}
    for _, name in ipairs(options.JSON_ORDER) do
        local option, value = options.BY_NAME[name], name == 'depends_on' and parents or task[name]
        local json = value and value ~= (name == 'task_name' and task['function'] or option.default)
            and member_value(option, value, option.kind == 'durability' and format('%s', value) or given[name])
        members[#members + 1] = json and '"' .. name .. '":' .. json or nil
    end
    return table.concat(members, ',')
end

return encode
