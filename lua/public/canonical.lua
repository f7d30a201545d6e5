-- Makes the unique key of a task that names none: the SHA-1 of [function, args, vars] as canonical
-- JSON. docs/keys.md describes that form, and core/task/unique_key.c does the same in C.
local syntax = require 'public.syntax'

local byte, find, format, match = string.byte, string.find, string.format, string.match

local canonical = {}

-- Returns the number with the fewest digits that are read back as the same double.
function canonical.real(x)
    local digits, text = 0, format('%.0e', x)
    while tonumber(text) ~= x do
        digits = digits + 1
        text = format(format('%%.%de', digits), x)
    end
    local mantissa, exponent = match(text, '^(.*)e(.*)$')
    exponent = tonumber(exponent)
    if exponent < -4 or exponent >= 16 then
        return format('%se%d', mantissa, exponent)
    end
    return format(format('%%.%df', math.max(digits - exponent, 1)), x)
end

-- Compares bytes, whereas Lua's own < follows the locale of the server.
local function is_before(a, b)
    local i = 1
    while byte(a, i) and byte(a, i) == byte(b, i) do
        i = i + 1
    end
    return (byte(a, i) or -1) < (byte(b, i) or -1)
end

-- 10.0 counts as 10, as it must in Node.js, unless the key is to be made as it is spelled.
local function write_real(x, c)
    if x % 1 == 0 and math.abs(x) < 2 ^ 53 and not c.as_spelled then
        return x == 0 and '0' or format('%.0f', x)
    end
    return canonical.real(x)
end

-- `c` is the budget for syntax.split, and has as_spelled.
local function write(value, c)
    if find(value, '^"') then
        return find(value, '\\', 1, true) and syntax.quote(syntax.text_of(value)) or value
    elseif not find(value, '^[[{]') then
        return find(value, '^-?%d+[.eE]') and write_real(tonumber(value), c)
            or value == '-0' and '0' or value
    end
    local values, names = syntax.split(value, c)
    local by_name = {}
    for i = 1, #values do
        values[i] = write(values[i], c)
        by_name[names[i] or i] = values[i]
    end
    table.sort(names, is_before)
    for i, name in ipairs(names) do
        values[i] = syntax.quote(name) .. ':' .. by_name[name]
    end
    return format(find(value, '^{') and '{%s}' or '[%s]', table.concat(values, ','))
end

-- `args` and `vars` are checked JSON, or nil.
function canonical.key(fn, args, vars, as_spelled)
    local c = {as_spelled = as_spelled}
    return redis.sha1hex(format('["%s",%s,%s]', fn, write(args or '[]', c), write(vars or '{}', c)))
end

return canonical
