-- A *procedure* is a verb that steers its client through a job of many calls, such as a search.
-- The verb decides, and the client only carries. Each client has one loop for all procedures.
--
--     call:   <state> <n> <n words of the request> [<k> <k words of one answer>]...
--     reply:  <now_us> <DONE|CALL|ASK> <part> <state> <told> <asks>
--
-- The state is empty in the first call, and the request is the same in all. The client hands the
-- list `told` to its caller. Unless the word is DONE, it answers each list in `asks`, and calls the
-- verb again with the key of `part`, the state and the answers. An empty part means the fleet.
--   CALL  Each ask is a verb, a part and arguments. The client may pipeline these calls. An answer
--         is OK and the flattened reply without its time, or the code and the text of an error.
--   ASK   Each ask is a question that only the client can answer, such as whether an encrypted
--         task contains a text. Its first word names the question.
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local match, sub = string.match, string.sub

local procedure = {}

-- ---- States --------------------------------------------------------------------------------

local ROW_MIN = 6 -- the length of a reply

-- With `has_rows`, each list of more than ROW_MIN values that begins with a string holds only strings.
local function pack_into(out, value, has_rows)
    local kind = type(value)
    if has_rows and kind == 'table' and #value > ROW_MIN and type(value[1]) == 'string'
        and not string.find(table.concat(value), '\1', 1, true) then
        local row = table.concat(value, '\1')
        out[#out + 1], out[#out + 2] = string.format('r%d:', #row), row
    elseif kind == 'string' then
        out[#out + 1], out[#out + 2] = string.format('s%d:', #value), value
    elseif kind == 'number' then
        out[#out + 1] = string.format('n%.17g:', value)
    elseif kind == 'boolean' then
        out[#out + 1] = value and 't:' or 'f:'
    else
        out[#out + 1] = string.format('a%d:', #value)
        for i = 1, #value do
            pack_into(out, value[i], has_rows)
        end
        for key, member in pairs(value) do
            if type(key) == 'string' then
                pack_into(out, key)
                pack_into(out, member)
            end
        end
        out[#out + 1] = 'e:'
    end
    return out
end

-- Returns a table as a string. The table may hold strings, numbers, booleans and further tables.
-- Each table is a list without holes, has strings as keys, or both.
function procedure.pack(state)
    return table.concat(pack_into({}, state))
end

-- Does the same for a reply. It joins the words of each row, which is much quicker.
function procedure.pack_reply(reply)
    return table.concat(pack_into({}, reply, true))
end

-- Returns the value at `at` and the position after it. The value is nil at the end of a table.
local function unpack_at(text, at)
    local kind, word, after = match(text, '^(%l)([^:]*):()', at)
    if kind == 's' then
        return sub(text, after, after + word - 1), after + word
    elseif kind == 'r' then
        local row = {}
        for one in string.gmatch(sub(text, after, after + word - 1) .. '\1', '([^\1]*)\1') do
            row[#row + 1] = one
        end
        return row, after + word
    elseif kind == 'n' then
        return tonumber(word), after
    elseif kind == 't' or kind == 'f' then
        return kind == 't', after
    elseif kind ~= 'a' then
        return nil, after
    end
    local value, key = {}
    for i = 1, tonumber(word) do
        value[i], after = unpack_at(text, after)
    end
    key, after = unpack_at(text, after)
    while key do
        value[key], after = unpack_at(text, after)
        key, after = unpack_at(text, after)
    end
    return value, after
end

-- Takes what pack() or pack_reply() has returned.
function procedure.unpack(text)
    return (unpack_at(text, 1))
end

-- A state may have been a user's cursor, so a checksum shows whether it is damaged.
local function checksum(text)
    return sub(redis.sha1hex(text), 1, 8)
end

-- ---- Calls and replies ---------------------------------------------------------------------

-- Returns the counted list that begins at argv[at], and the position after it.
local function list_at(argv, at)
    local n, words = tonumber(match(argv[at] or '', '^%d+$') or ''), {}
    if not n or at + n > #argv then
        error({err = 'INVALID the arguments are not those of a procedure'})
    end
    for i = 1, n do
        words[i] = argv[at + i]
    end
    return words, at + n + 1
end

-- Begins a call, and returns a table `p`. The verb reads its base, part, now, now_us, request and
-- answers. It changes p.state, which is an empty table at first, and appends to p.told.
function procedure.open(KEYS, ARGV)
    local base, text = KEYS[1], ARGV[3] or ''
    local now, now_us = protocol.enter(ARGV, base)
    local request, at = list_at(ARGV, 4)
    local p = {base = base, part = match(base, '^{[^:]*:?(.*)}$'), now = now, now_us = now_us,
               request = request, answers = {}, told = {}, state = {}}
    while ARGV[at] do
        p.answers[#p.answers + 1], at = list_at(ARGV, at)
    end
    if text ~= '' then
        local packed = sub(text, 9)
        p.state = checksum(packed) == sub(text, 1, 8) and procedure.unpack(packed)
            or error({err = 'INVALID cursor: is not one that this request has returned'})
    end
    return p
end

local function go_on(p, word, part, asks)
    local packed = procedure.pack(p.state)
    return {num(p.now_us), word, part, table.concat({checksum(packed), packed}), p.told, asks}
end

-- These three return the reply of the verb. Without `asks`, the client just goes on at `part`.
function procedure.call(p, part, asks)
    return go_on(p, 'CALL', part, asks or {})
end

function procedure.ask(p, part, asks)
    return go_on(p, 'ASK', part, asks)
end

function procedure.done(p)
    return {num(p.now_us), 'DONE', '', '', p.told, {}}
end

return procedure
