-- Checks JSON that a user has written, and finds the parts of JSON without changing a byte of it.
-- A value is always handled as its text, so that a large integer stays exact.
--
-- The rule that must not break: check() accepts nothing that a worker's parser refuses.
local is_utf8 = require('base.texts').is_utf8

local byte, char, find, format = string.byte, string.char, string.find, string.format
local gsub, match, sub = string.gsub, string.match, string.sub
local floor = math.floor

local QUOTE, COMMA, BACKSLASH = byte('",\\', 1, 3)
local OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT = byte('[]{}', 1, 4)
local SPACE = '^[ \t\r\n]*()'
local UNESCAPED = {b = '\b', f = '\f', n = '\n', r = '\r', t = '\t'}
local ESCAPED = {['"'] = '\\"', ['\\'] = '\\\\', ['\b'] = '\\b', ['\f'] = '\\f', ['\n'] = '\\n',
                 ['\r'] = '\\r', ['\t'] = '\\t'}

local syntax = {}

-- How many values check() reads, and how many strings and brackets split() passes in one call.
syntax.VALUES_MAX, syntax.POINTS_MAX = 2000, 6000

-- ---- Strings ----------------------------------------------------------------------

local function utf8_of(code)
    if code < 128 then
        return char(code)
    end
    local tail, room = '', 64 -- `room` is how many codes the first byte can hold
    repeat
        tail, code, room = char(128 + code % 64) .. tail, floor(code / 64), room / 2
    until code < room
    return char(256 - 2 * room + code) .. tail
end

-- Returns the text that a JSON string stands for, or nil if the value is no string.
function syntax.text_of(value)
    if byte(value) ~= QUOTE then
        return nil
    end
    local high
    return (gsub(sub(value, 2, -2), '\\(.)(%x?%x?%x?%x?)', function(letter, digits)
        if letter ~= 'u' then
            return (UNESCAPED[letter] or letter) .. digits
        end
        local code = tonumber(digits, 16)
        if code >= 0xD800 and code < 0xDC00 then
            high = code
            return ''
        end
        return utf8_of(code >= 0xDC00 and code < 0xE000
                       and 0x10000 + (high - 0xD800) * 1024 + code - 0xDC00 or code)
    end))
end

-- Returns the text as a JSON string.
function syntax.quote(text)
    return '"' .. gsub(text, '[%z\1-\31"\\]', function(c)
        return ESCAPED[c] or format('\\u%04X', byte(c))
    end) .. '"'
end

-- ---- Checking ---------------------------------------------------------------------

-- Returns the text with underscores in place of each valid escape. So a string ends at the next
-- quote, and holds no backslash. A NUL is not valid, because no C string can hold it.
local function without_escapes(text)
    if find(text, '\\', 1, true) then
        text = gsub(text, '\\["\\/bfnrt]', '__')
    end
    if find(text, '\\', 1, true) then
        text = gsub(text, '\\u0000', '\\_____')
        text = gsub(text, '\\u[dD][89abAB]%x%x\\u[dD][c-fC-F]%x%x', '____________')
        text = gsub(gsub(text, '\\u[0-9a-cefA-CEF]%x%x%x', '______'), '\\u[dD][0-7]%x%x', '______')
    end
    return text
end

local function stop(c, at, why)
    c.fault = c.fault or format('%s at byte %d', why, at)
end

local function check_string(c, at)
    return match(c.mask, '^"[^"\\%z\1-\31]*"[ \t\r\n]*()', at)
        or stop(c, at, 'is not JSON: a wrong string')
end

local function check_number(c, at)
    local sign, whole, after = match(c.mask, '^(-?)(%d+)()', at)
    if not whole or #whole > 1 and byte(whole) == 48 then
        return stop(c, at, 'is not JSON: no value')
    end
    local last = match(c.mask, '^%.%d+()', after) or after
    last = match(c.mask, '^[eE][-+]?%d+()', last) or last
    if last > after and tonumber(sub(c.mask, at + #sign, last - 1)) == math.huge
        or last == after and (#whole > 19 or #whole == 19
            and whole > (sign == '' and '9223372036854775807' or '9223372036854775808')) then
        return stop(c, at, 'has a number that is too large')
    end
    return match(c.mask, SPACE, last)
end

-- Checks the name of a member and its colon. `names` has those of the same object.
local function check_name(c, at, names)
    local after = check_string(c, at)
    if not after then
        return nil
    end
    local name = sub(c.text, at, match(c.mask, '^"[^"]*()', at))
    name = find(name, '\\', 1, true) and syntax.text_of(name) or sub(name, 2, -2)
    if names[name] then
        return stop(c, at, 'has a name twice')
    end
    names[name] = true
    return match(c.mask, '^:[ \t\r\n]*()', after) or stop(c, after, 'is not JSON: no colon')
end

-- Returns the position after the value at `at` and the blanks that follow it, or nil.
local function check_value(c, at, levels)
    local mask, first = c.mask, byte(c.mask, at)
    c.n = c.n + 1
    if c.n > syntax.VALUES_MAX then
        c.is_too_big = true
        return nil
    elseif first == QUOTE then
        return check_string(c, at)
    elseif first ~= OPEN_ARRAY and first ~= OPEN_OBJECT then
        local word, after = match(mask, '^(%l+)[ \t\r\n]*()', at)
        return (word == 'true' or word == 'false' or word == 'null') and after
            or check_number(c, at)
    elseif levels == 0 then
        return stop(c, at, 'is nested too deeply')
    end
    local names, closing = first == OPEN_OBJECT and {}, first + 2
    at = match(mask, SPACE, at + 1)
    local has_more = byte(mask, at) ~= closing
    while has_more do
        at = not names and at or check_name(c, at, names)
        at = at and check_value(c, at, levels - 1)
        if not at then
            return nil
        end
        has_more = byte(mask, at) == COMMA
        at = has_more and match(mask, SPACE, at + 1) or at
    end
    return byte(mask, at) == closing and match(mask, SPACE, at + 1)
        or stop(c, at, 'is not JSON: no comma')
end

-- Returns nil if the text is JSON of at most so many levels, and otherwise what is wrong. The
-- second result is true if the text has more than VALUES_MAX values.
function syntax.check(text, levels)
    if not is_utf8(text) then
        return 'is not UTF-8'
    end
    local c = {text = text, mask = without_escapes(text), n = 0}
    local after = check_value(c, match(text, SPACE), levels)
    if after and after <= #text then
        stop(c, after, 'is not JSON: more follows')
    end
    return c.fault, c.is_too_big
end

-- ---- Splitting --------------------------------------------------------------------

-- Returns a budget of so many points, whose end does not fail the call. The functions below then
-- stop early, so ask is_spent() before you use their results.
function syntax.soft_budget(points)
    return {spent = syntax.POINTS_MAX - points, is_soft = true}
end

function syntax.is_spent(budget)
    return budget.spent > syntax.POINTS_MAX
end

-- Counts one step against the budget, which is a table that the caller keeps for one call. Returns
-- false at the end of a soft budget.
local function spend(budget)
    budget.spent = (budget.spent or 0) + 1
    if budget.spent <= syntax.POINTS_MAX then
        return true
    elseif not budget.is_soft then
        error({err = 'TOOBIG the task has too much JSON for a script: use the command line, HTTP, '
               .. 'or a package of Stint'})
    end
    return false
end

-- Returns the position after the string that begins at `at`, or nil if it has no end.
local function skip_string(text, at, budget)
    repeat
        at = spend(budget) and find(text, '"', at + 1, true) or nil
        local before = (at or 1) - 1
        while at and byte(text, before) == BACKSLASH do
            before = before - 1
        end
    until not at or (at - before) % 2 == 1
    return at and at + 1
end

local function skip_value(text, at, budget)
    local depth = 0
    repeat
        local first = byte(text, at)
        if first == QUOTE then
            at = skip_string(text, at, budget)
        elseif first == OPEN_ARRAY or first == OPEN_OBJECT then
            depth, at = depth + 1, spend(budget) and at + 1
        elseif first == CLOSE_ARRAY or first == CLOSE_OBJECT then
            depth, at = depth - 1, at + 1
        else
            return match(text, '^[%w.+-]+()', at)
        end
        at = at and depth > 0 and match(text, '^[^][{}"]*()', at) or at
    until not at or depth <= 0
    return depth == 0 and at or nil
end

-- Returns the values of a JSON array or object as a list of texts, and for an object also the
-- list of its names. It checks nothing, and stops at what it cannot read.
function syntax.split(text, budget)
    local opening, at = match(text, '^%s*([[{])%s*()')
    local values, names = {}, {}
    while at do
        local name
        if opening == '{' then
            local after = byte(text, at) == QUOTE and skip_string(text, at, budget)
            name = after and syntax.text_of(sub(text, at, after - 1))
            at = after and match(text, '^%s*:%s*()', after)
        end
        local after = at and skip_value(text, at, budget)
        if after then
            values[#values + 1], names[#names + 1] = sub(text, at, after - 1), name
        end
        at = after and match(text, '^%s*,%s*()', after)
    end
    return values, names
end

-- Returns the members of a JSON object as a table from name to text. A null counts as absent.
function syntax.members(text, budget)
    local values, names = syntax.split(text, budget)
    local members = {}
    for i, name in ipairs(names) do
        members[name] = values[i] ~= 'null' and values[i] or nil
    end
    return members, names
end

return syntax
