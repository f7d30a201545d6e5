-- What the public verbs share in reading a request, and in telling how to go on with it.
local keys = require 'base.keys'
local protocol = require 'base.protocol'
local inquiry = require 'explaining.inquiry'
local options = require 'public.options'
local routing = require 'public.routing'
local syntax = require 'public.syntax'

local find, format, gsub, match = string.find, string.format, string.gsub, string.match

local BYTES_MAX = 32768 -- A script needs too long to check more JSON.

local request = {}

-- The text may name an option as the user has written it, and a line feed would end the reply.
function request.invalid(text)
    return redis.error_reply('INVALID ' .. string.gsub(text, '%c', '?'))
end

-- Returns an error reply unless the arguments are one JSON object that a script can check. `what`
-- names the object, and `advice` says what takes a larger one. With `has_cursor` it may have more
-- bytes, which are quick to check in one string.
function request.check(argv, what, advice, has_cursor)
    if #argv ~= 1 then
        return request.invalid(format('pass one %s, as a JSON object', what))
    end
    local fault, is_too_big = nil, #argv[1] > (has_cursor and 8 * BYTES_MAX or BYTES_MAX)
    if not is_too_big then
        fault, is_too_big = syntax.check(argv[1], options.JSON_DEPTH_MAX + 1)
    end
    if is_too_big then
        return redis.error_reply(format('TOOBIG a script takes up to %d bytes and %d values: %s',
                                        BYTES_MAX, syntax.VALUES_MAX, advice))
    end
    fault = fault or not find(argv[1], '^%s*{') and 'must be a JSON object'
    return fault and request.invalid(what .. ': ' .. fault)
end

-- Takes ID or GROUP/ID. Returns the id, or nil and an error reply if the text is neither or if the
-- task belongs under another key.
function request.task_id(here, given)
    local group, id = match(given or '', '^([%w_.-]+)/(.*)$')
    group, id = group or here.group, id or given or ''
    local refusal = (#group > 128 or #id > 128 or not find(id, '^[%w_.:@-]+$'))
        and request.invalid('pass the id of one task') or routing.refusal(here, group, id)
    return not refusal and id or nil, refusal
end

-- Returns a JSON object. `members` has each name, followed by its JSON or by false for none.
function request.object(members)
    local written = {}
    for i = 1, #members, 2 do
        written[#written + 1] = members[i + 1] and format('"%s":', members[i]) .. members[i + 1] or nil
    end
    return '{' .. table.concat(written, ',') .. '}'
end

-- Returns a JSON array of these values, with a line for each.
function request.lines(values)
    return values[1] and '[\n' .. table.concat(values, ',\n') .. '\n]' or '[]'
end

-- ---- Cursors -------------------------------------------------------------------------------

local function checksum(purpose, text)
    return string.sub(redis.sha1hex(purpose .. ' ' .. text), 1, 8)
end

-- Returns the JSON of a cursor that holds the text, and that a shell can quote. A checksum ties it
-- to its `purpose`, so that no verb goes on with a damaged cursor or with that of another request.
function request.cursor(purpose, text)
    return '"' .. checksum(purpose, text) .. gsub(text, '[^%w_.,:/~@=-]', function(char)
        return format('%%%02X', string.byte(char))
    end) .. '"'
end

-- Returns the text of a cursor, or nil and an error reply.
function request.read_cursor(purpose, cursor)
    local text = gsub(string.sub(cursor, 9), '%%(%x%x)', function(digits)
        return string.char(tonumber(digits, 16))
    end)
    if checksum(purpose, text) == string.sub(cursor, 1, 8) then
        return text
    end
    return nil, request.invalid('cursor: is not one that this request has returned')
end

-- ---- Other keys ----------------------------------------------------------------------------

-- A cluster refuses the keys of other hash slots, and an ACL may refuse any.
function request.reaches(base)
    return type(redis.pcall('EXISTS', base .. keys.NONE)) == 'number'
end

-- Begins or resumes an inquiry (explaining/inquiry.lua) about the task that is `given` as ID or
-- GROUP/ID. Returns it, with the task's part as `home` and its `id`, or nil and an error reply.
function request.enter(KEYS, purpose, given, cursor)
    local home, id, results, now, refusal
    if not cursor then
        local here = routing.enter(KEYS)
        id, refusal = request.task_id(here, given)
        home, results, now = match(here.base, ':(.*)}$'), '', here.now
    elseif #KEYS == 1 and find(KEYS[1], '^{[%w_.-]+:?[%w_.~-]*}$') then
        results, refusal = request.read_cursor(purpose .. (given or ''), cursor)
        home, id, results = match(results or '', '^(%S+) (%S+) (.*)$')
        now = protocol.enter({protocol.VERSION, '0'}, KEYS[1])
    end
    if not id then
        return nil, refusal or request.invalid('pass the key that came with the cursor')
    end
    local q = inquiry.open(KEYS[1], now, results)
    q.home, q.id, q.purpose, q.reaches = home, id, purpose .. given, request.reaches
    return q
end

-- Returns the answer that says what the inquiry still lacks, and how to call again.
function request.go_on(q)
    local missing = q.next == inquiry.FLEET and 'the list of workers'
        or 'further data of the group ' .. match(q.next, '^[^~]*')
    return request.object({
        'id', syntax.quote(q.id), 'missing', syntax.quote(missing),
        'key', syntax.quote(inquiry.base_of(q, q.next)),
        'cursor', request.cursor(q.purpose, q.home .. ' ' .. q.id .. ' ' .. inquiry.cursor(q))})
end

return request
