-- Reads members of a JSON object without decoding the whole object. Redis's own decoder, cjson,
-- is not used for two reasons: it would have to go through all arguments of a task, and the
-- imitations of Redis in testing/ do not have it.
local find, match, reverse, sub = string.find, string.match, string.reverse, string.sub

local REACH = 4096
local DEPTH = {['}'] = 1, [']'] = 1, ['{'] = -1, ['['] = -1}

local json = {}

-- Returns the string or whole number that begins at `at`, and the position after it. A string
-- keeps its escapes. Returns nil for any other value.
local function read_simple_value(text, at)
    if sub(text, at, at) ~= '"' then
        local digits, after = match(text, '^(-?%d+)()%s*[,}]', at)
        return digits and tonumber(digits), after
    end
    local stop = find(text, '["\\]', at + 1)
    while stop and sub(text, stop, stop) == '\\' do
        stop = find(text, '["\\]', stop + 2)
    end
    return stop and sub(text, at + 1, stop - 1), stop and stop + 1
end

-- Returns the members at the beginning of a JSON object, as a table from name to value. It stops
-- at the first value that is neither a string nor a whole number, and after REACH bytes. The
-- table is empty if the text is no object.
function json.leading_members(object)
    local text, members = sub(object, 1, REACH), {}
    local name, at = match(text, '^%s*{%s*"([^"\\]*)"%s*:%s*()')
    while name do
        local value, after = read_simple_value(text, at)
        if not value then
            break
        end
        members[name] = value
        name, at = match(text, '^%s*,%s*"([^"\\]*)"%s*:%s*()', after)
    end
    return members
end

-- Clients write the options of a task after its arguments. So string_member() parses the object
-- backwards, member by member, and gives up after REACH bytes. It works on a reversed copy,
-- because Lua can search only forwards. All positions below are in that copy.

-- Returns the position after the string whose first quote is at `at`, or nil if it is cut off.
local function skip_string(text, at)
    repeat
        -- The text is reversed, so a quote is escaped if an odd number of backslashes follows it.
        local quote, last = find(text, '"\\*', at + 1)
        if not quote then
            return nil
        end
        at = last
    until (last - quote) % 2 == 0
    return at + 1
end

-- Skips the JSON value that begins at `at` in the reversed text, where `]` and `}` open an array
-- and an object. Returns the position after the value, or nil if it is cut off.
local function skip_value(text, at)
    local depth = 0
    repeat
        at = find(text, depth == 0 and '[]}":]' or '[][{}"]', at)
        local char = at and sub(text, at, at)
        if char == '"' then
            at = skip_string(text, at)
        elseif DEPTH[char] then
            depth, at = depth + DEPTH[char], at + 1
        end -- Otherwise `char` is the colon: the value was a number, true, false or null.
    until not at or depth == 0
    return at
end

-- Finds the object's own member `name` near the end of the object. Returns its value as JSON, and
-- the positions of the member's first and last byte. Returns nil if there is no such member.
local function find_member(object, name)
    local text, wanted = reverse(sub(object, -REACH)), reverse(name)
    local value = match(text, '^%s*}%s*()')
    while value do
        local after_value = skip_value(text, value)
        local key = after_value and match(text, '^%s*:%s*()"', after_value)
        local after_key = key and skip_string(text, key)
        if not after_key then
            return nil
        elseif sub(text, key + 1, after_key - 2) == wanted then
            return reverse(sub(text, value, after_value - 1)), #object - after_key + 2,
                #object - value + 1
        end
        value = match(text, '^%s*,%s*()', after_key)
    end
end

-- Returns the JSON of the object's own member `name`, or nil if there is none near the end.
function json.member(object, name)
    return (find_member(object, name))
end

-- Returns the value of the object's own member `name` if it is a string, with its escapes and
-- without its quotes. Returns nil if there is no such member near the end of the object.
function json.string_member(object, name)
    return match(find_member(object, name) or '', '^"(.*)"$')
end

-- Returns the object without its own member `name`, if that stands near the end and its JSON fits
-- `pattern`. Otherwise it returns the object as it is.
function json.without_member(object, name, pattern)
    local value, first, last = find_member(object, name)
    if not value or not find(value, pattern) then
        return object
    elseif sub(object, first - 1, first - 1) == ',' then
        first = first - 1
    elseif sub(object, last + 1, last + 1) == ',' then
        last = last + 1
    end
    return sub(object, 1, first - 1) .. sub(object, last + 1)
end

return json
