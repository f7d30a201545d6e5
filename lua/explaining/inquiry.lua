-- Lets an answer be worked out in several calls, because a call may read only one part, and only
-- for a short time.
--
-- All reading happens in *looks*. Each call runs the same code from its beginning, and
-- inquiry.ask() gives it the results of the earlier looks, which the cursor carries. When a look
-- cannot be made now, q.next names its part. The code then goes on without results, and its caller
-- drops what it returns.
--
-- The rule that must not break: outside of its looks, such code reads nothing, not even q.now.
local find, sub = string.find, string.sub

local BETWEEN_LOOKS, BETWEEN_WORDS = '\30', '\31'
local FOUND, AWAY = '=', '-' -- The result of a look begins with one of these.
local CALL_US = 2000 -- After so much work, a call begins no further look.
local LOOK_US, BYTES_PER_US = 120, 400

local inquiry = {}

-- What stands for the part if a look reads the keys of the fleet.
inquiry.FLEET = ''

-- Returns the pieces of the text between the separators.
function inquiry.split(text, separator)
    local pieces, from = {}, 1
    repeat
        local at = find(text, separator, from, true)
        pieces[#pieces + 1], from = sub(text, from, (at or 0) - 1), at and at + 1
    until not from
    return pieces
end

-- Returns the words as one text, which inquiry.words() takes apart.
function inquiry.pack(words)
    for i, word in ipairs(words) do
        if find(word, BETWEEN_LOOKS, 1, true) or find(word, BETWEEN_WORDS, 1, true) then
            words[i] = string.gsub(word, '[\30\31]', '?')
        end
    end
    return table.concat(words, BETWEEN_WORDS)
end

function inquiry.words(text)
    return inquiry.split(text, BETWEEN_WORDS)
end

-- Returns the cursor with the result of one more look.
function inquiry.extended(cursor, words)
    return cursor .. BETWEEN_LOOKS .. FOUND .. inquiry.pack(words)
end

-- Begins a call with the key `base`. The cursor is '' in the first call. The caller may then set:
--   is_away   the part that the last call has asked for cannot be reached
--   reaches   a function that says whether this call may read the keys of another base
function inquiry.open(base, now, cursor)
    local prefix, part = string.match(base, '^{([^:]*):?(.*)}$')
    return {prefix = prefix, part = part, now = now, results = inquiry.split(cursor, BETWEEN_LOOKS),
            n = 1, bytes = 0, spent = 0, away = {}}
end

function inquiry.cursor(q)
    return table.concat(q.results, BETWEEN_LOOKS)
end

function inquiry.base_of(q, part)
    return '{' .. q.prefix .. (part == inquiry.FLEET and '' or ':') .. part .. '}'
end

-- Returns the result of the next look, a list of texts. If there is none yet, `look` gets the base
-- of `part`, and returns that list and how many bytes it has read. The result is nil if the part
-- is away, or if a further call is needed.
function inquiry.ask(q, part, look)
    if q.next or q.away[part] then
        return nil
    end
    q.n = q.n + 1
    if not q.results[q.n] and q.is_away then
        q.results[q.n], q.is_away = AWAY, false
    elseif not q.results[q.n] then
        local base = inquiry.base_of(q, part)
        if q.spent >= CALL_US or part ~= q.part and not (q.reaches and q.reaches(base)) then
            q.next = part
            return nil
        end
        local words, bytes = look(base)
        q.results[q.n] = FOUND .. inquiry.pack(words)
        q.spent = q.spent + LOOK_US + (bytes or 0) / BYTES_PER_US
    end
    local result = q.results[q.n]
    q.away[part], q.bytes = result == AWAY, q.bytes + #result
    return result ~= AWAY and inquiry.words(sub(result, 2)) or nil
end

return inquiry
