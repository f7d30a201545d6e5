-- explain: says why a task does not run, or how it has ended, as public JSON. It only translates:
-- explaining/text.lua writes the sentences, as it does for the verb why.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> [<cursor> [skip]]
--   ARGV[1] id      The id of a task.
--   ARGV[2] cursor  The `cursor` of the last reply. With `skip`, the explanation does without
--                   what that reply has called missing.
-- Reply: <explanation>
--   explanation  The JSON that `stint why --json` prints. If one call cannot read all that it
--                needs, the JSON instead has `missing`, and the `key` and the `cursor` for the
--                next call.
-- Refuses: INVALID, KEY, NOTFOUND
-- end generated: call
local text = require 'explaining.text'
local request = require 'public.request'
local syntax = require 'public.syntax'

local ERROR_MAX = 4096 -- bytes; the status has the whole error

-- Returns {"error": …} with at most ERROR_MAX bytes of the error. It is empty if the JSON is
-- encrypted, or has too many values.
local function shorten(json)
    local found = syntax.members(json, syntax.soft_budget(1500)).error or ''
    if #found > 7 * ERROR_MAX then -- An escape has up to six bytes. Leave out one that is cut.
        found = string.gsub(string.sub(found, 1, 7 * ERROR_MAX), '\\u%x?%x?%x?$', '') .. '"'
    end
    local said = syntax.text_of(found) or ''
    if #said > ERROR_MAX then
        said = string.gsub(string.sub(said, 1, ERROR_MAX), '[\192-\255][\128-\191]*$', '') .. '\226\128\166'
    end
    return '{"error":' .. syntax.quote(said) .. '}'
end

-- Joins the pieces as the verb why describes it.
local function join(pieces)
    local sentences, said = {}, ''
    for _, piece in ipairs(pieces) do
        local sentence, need, json = unpack(piece)
        local failure = syntax.text_of(syntax.members(json, {}).error or '""')
        if json == '' then
            sentences[#sentences + 1] = sentence
        elseif need == 'MUST' or not string.find(said, failure, 1, true) then
            said = need == 'MUST' and failure or said
            sentences[#sentences + 1] = sentence .. (failure ~= '' and ': ' or '') .. failure
                .. (string.find(string.sub(failure, -1), '[.!?\n]') and '' or '.')
        end
    end
    return table.concat(sentences, ' ')
end

return function(KEYS, ARGV)
    if #ARGV > 3 or ARGV[3] and ARGV[3] ~= 'skip' then
        return redis.error_reply('INVALID pass an id, and to go on its cursor')
    end
    local q, refusal = request.enter(KEYS, 'explain', ARGV[1], ARGV[2])
    if refusal then
        return refusal
    end
    q.is_away, q.shorten = ARGV[3], shorten
    local status, ahead, ended, pieces = text.of_task(q, q.home, q.id)
    if q.next then
        return request.go_on(q)
    elseif not status then
        return redis.error_reply(q.away[q.home] and 'INVALID the key of the task cannot be skipped'
                                 or 'NOTFOUND the group has no task with this id')
    end
    return request.object({
        'id', syntax.quote(q.id), 'status', syntax.quote(status), 'reason', syntax.quote(join(pieces)),
        'ahead', ahead ~= '' and ahead or 'null',
        'about_s', ended ~= '' and string.format('%.1f', ahead * 60 / ended) or 'null'})
end
