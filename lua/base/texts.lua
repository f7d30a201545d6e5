-- The key of a limit and a unique key may be any text. This module has the form in which such a
-- key is stored, which has no blank and only ASCII. docs/keys.md describes that form, and
-- core/names/key_text.c writes the same in C.
--
-- The rule that must not break: two texts never get the same form, and a key that needs no
-- encoding is its own form, because older versions have stored it so.
local char, find, format, gsub = string.char, string.find, string.format, string.gsub
local match, sub = string.match, string.sub

local NAME_MAX = 128 -- bytes in the name of a limit, and in a unique key that needs no encoding
local ENCODED = '\127'  -- begins an encoded unique key. No other unique key has this byte
local SEQUENCES = {  -- of UTF-8, the most usual first
    '[\194-\223][\128-\191]', '[\225-\236\238\239][\128-\191][\128-\191]',
    '\240[\144-\191][\128-\191][\128-\191]', '\224[\160-\191][\128-\191]',
    '\237[\128-\159][\128-\191]', '[\241-\243][\128-\191][\128-\191][\128-\191]',
    '\244[\128-\143][\128-\191][\128-\191]'}

local texts = {}

-- The most bytes of a key, as the user gives it.
texts.KEY_MAX = 512

function texts.is_utf8(text)
    local rest = gsub(text, '[^\128-\255]+', ' ')
    for _, sequence in ipairs(SEQUENCES) do
        if not find(rest, '[^ ]') then
            return true
        end
        rest = gsub(rest, sequence, ' ')
    end
    return not find(rest, '[^ ]')
end

local function is_key(text)
    return text ~= '' and #text <= texts.KEY_MAX and not find(text, '%z') and texts.is_utf8(text)
end

local function encode(text)
    return (gsub(text, '[^0-9a-zA-Z_.:@-]', function(c)
        return format('%%%02X', string.byte(c))
    end))
end
texts.encode = encode

local function is_encoded(text)
    return #text <= 3 * texts.KEY_MAX and find(text, '^[0-9a-zA-Z_.:@%%-]+$')
end

-- A form that no client has written stays as it is, so that a reply is always UTF-8.
local function decode(stored)
    local text = gsub(stored, '%%(%x%x)', function(digits)
        return char(tonumber(digits, 16))
    end)
    return is_key(text) and text or stored
end
texts.decode = decode

-- Returns the stored form of a limit that a user has given as NAME or NAME/KEY, or nil.
function texts.limit_stored(given)
    local name, slash, key = match(given or '', '^([0-9a-zA-Z_.-]+)(/?)(.*)$')
    return name and #name <= NAME_MAX and (slash == '' and key == '' or slash ~= '' and is_key(key))
        and name .. slash .. encode(key) or nil
end

-- Returns a true value if the text is the stored form of a limit.
function texts.is_limit(stored)
    local name, key = match(stored, '^([0-9a-zA-Z_.-]+)(.*)$')
    return name and #name <= NAME_MAX
        and (key == '' or sub(key, 1, 1) == '/' and is_encoded(sub(key, 2)))
end

-- Returns a limit as its user has given it.
function texts.limit_shown(stored)
    local name, key = match(stored, '^([^/]*/)(.*%%.*)$')
    return name and name .. decode(key) or stored
end

-- Returns a true value if the unique key is its own stored form.
function texts.is_plain_unique(key)
    return #key <= NAME_MAX and find(key, '^[!-~]+$')
end

-- Returns the stored form of a unique key, or nil.
function texts.unique_stored(given)
    return texts.is_plain_unique(given) and given or is_key(given) and ENCODED .. encode(given) or nil
end

-- Returns a true value if the text is the stored form of a unique key.
function texts.is_unique(stored)
    return texts.is_plain_unique(stored) or sub(stored, 1, 1) == ENCODED and is_encoded(sub(stored, 2))
end

function texts.unique_shown(stored)
    return sub(stored, 1, 1) == ENCODED and decode(sub(stored, 2)) or stored
end

return texts
