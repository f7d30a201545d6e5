-- Looks for a text regardless of case. Beside A to Z, that covers the letters of today's European
-- languages: Latin ones with accents, Greek and Cyrillic. A capital and its small letter have two
-- bytes each. Clients do the same for the tasks that only they can read
-- (client/lib/look/search_filter.c, and `search` of each package).
local byte, char, find, gsub = string.byte, string.char, string.find, string.gsub
local lower, match = string.lower, string.match

local LETTER = '[\195-\210][\128-\191]'
-- The first and the last capital of a range, the step between two, and how far the small letters
-- are from them. The final sigma counts as a capital.
local CAPITALS = {
    {0xC0, 0xD6, 1, 32}, {0xD8, 0xDE, 1, 32}, {0x100, 0x12E, 2, 1}, {0x132, 0x136, 2, 1},
    {0x139, 0x147, 2, 1}, {0x14A, 0x176, 2, 1}, {0x178, 0x178, 1, -121}, {0x179, 0x17D, 2, 1},
    {0x218, 0x21A, 2, 1}, {0x386, 0x386, 1, 38}, {0x388, 0x38A, 1, 37}, {0x38C, 0x38C, 1, 64},
    {0x38E, 0x38F, 1, 63}, {0x391, 0x3A1, 1, 32}, {0x3A3, 0x3AB, 1, 32}, {0x3C2, 0x3C2, 1, 1},
    {0x400, 0x40F, 1, 80}, {0x410, 0x42F, 1, 32}, {0x490, 0x490, 1, 1}}

local letters = {}

local function encode(code)
    return char(192 + math.floor(code / 64), 128 + code % 64)
end

local function is_in(range, code)
    return code >= range[1] and code <= range[2] and (code - range[1]) % range[3] == 0
end

-- Returns the small form of a letter, and adds its capitals to the map `smalls`.
local function learn(letter, smalls)
    local code = (byte(letter) - 192) * 64 + byte(letter, 2) - 128
    for _, range in ipairs(CAPITALS) do
        code = is_in(range, code) and code + range[4] or code
    end
    for _, range in ipairs(CAPITALS) do
        if is_in(range, code - range[4]) then
            smalls[encode(code - range[4])] = encode(code)
        end
    end
    return encode(code)
end

-- Returns the text as has() and may_have() take it.
function letters.wanted(given)
    local smalls = {}
    local text = gsub(lower(given), LETTER, function(letter) return learn(letter, smalls) end)
    if not next(smalls) then
        return {text = text, beginnings = {text}}
    end
    -- The text up to its second such letter, with each form of the first one.
    local before, first, after = match(text, '^(.-)([\195-\210][\128-\191])([^\195-\210]*)')
    local beginnings = {table.concat({before, first, after})}
    for capital, small in pairs(smalls) do
        beginnings[#beginnings + 1] = small == first and table.concat({before, capital, after}) or nil
    end
    return {text = text, beginnings = beginnings, smalls = smalls}
end

local function has_beginning(low, wanted)
    for i = 1, #wanted.beginnings do
        if find(low, wanted.beginnings[i], 1, true) then
            return true
        end
    end
    return false
end

-- Returns false only if the text certainly lacks what is wanted. It is quick even for long texts.
function letters.may_have(text, wanted)
    return has_beginning(lower(text), wanted)
end

-- Returns a true value if the text contains what is wanted.
function letters.has(text, wanted)
    local low = lower(text)
    return find(low, wanted.text, 1, true) or wanted.smalls and has_beginning(low, wanted)
        and find(gsub(low, LETTER, wanted.smalls), wanted.text, 1, true)
end

return letters
