-- Reads single options from the JSON of a payload. Clients write the options after the arguments,
-- and never encrypt them. So this module searches for an option's name, and parses no argument.
local payloads = require 'base.payloads'
local syntax = require 'public.syntax'

local find, format, gsub, match, sub = string.find, string.format, string.gsub, string.match, string.sub

local TRIES = 4 -- how many members of one name are tried, from the last one backwards

local members = {}

-- Returns a true value if the JSON from `at` on closes only one object, the payload's own.
local function is_outermost(task, at)
    local brackets = gsub(gsub(sub(task, at), '\\.', ''), '"[^"]*"', '')
    return find(format('{%s', brackets), '^%b{}%s*$')
end

-- Returns the JSON from the value of the option to the end of the payload, or nil.
local function from_value(task, name)
    local quoted, positions = format('"%s"', name), {}
    local at, last = find(task, quoted, 1, true)
    while at do
        positions[#positions + 1] = sub(task, at - 1, at - 1) ~= '\\' and match(task, '^%s*:%s*()', last + 1) or nil
        at, last = find(task, quoted, last + 1, true)
    end
    for i = #positions, math.max(#positions - TRIES, 1), -1 do
        -- The last try goes to the first member, in case the arguments come after the options.
        local position = positions[i > #positions - TRIES and i or 1]
        if is_outermost(task, position) then
            return sub(task, position)
        end
    end
end

-- Returns an option that is a list of names, which hold no brackets or quotes.
function members.names(task, name)
    local found = {}
    local list = match(from_value(task, name) or '', '^%[[^]]*') or ''
    for json in string.gmatch(list, '"[^"]*"') do
        found[#found + 1] = find(json, '\\', 1, true) and syntax.text_of(json) or sub(json, 2, -2)
    end
    return found
end

function members.has_tag(task, tag)
    local may_have = find(task, tag, 1, true) or find(task, '\\', 1, true)
    for _, one in ipairs(may_have and members.names(task, 'tags') or {}) do
        if one == tag then
            return true
        end
    end
    return false
end

-- Returns the task's task_name, which is its function by default.
function members.label(task)
    local rest = sub(from_value(task, 'task_name') or '', 1, 1024)
    local _, last = find(gsub(rest, '\\.', '__'), '^"[^"]*"')
    return last and syntax.text_of(sub(rest, 1, last)) or payloads.function_of(task)
end

return members
