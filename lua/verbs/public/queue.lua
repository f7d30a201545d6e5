-- queue: queues tasks that are given as public JSON, and tells its client how to go on with the rest.
-- public/queueing.lua does the work.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <request> [<options> <made> <body> <digest>]...
--   ARGV[1] request  A JSON object, which may have `cursor`, `register`, `from_run` and
--                    `settings`.
--   ARGV[2] options  A JSON object with the options of a task, as HTTP takes it.
--   ARGV[3] made     An id that the client has made, or empty. The call may change its last four
--                    characters.
--   ARGV[4] body     As for `add`, or empty.
--   ARGV[5] digest   The default unique key of the body, or empty.
-- Reply: <answer>
--   answer  A JSON object with the `ids` of the tasks that the call has queued, and the `key` for
--           the next call. It may have `cursor`, `needs`, `refused`, `duplicates` and `replicas`.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local procedure = require 'base.procedure'
local routing = require 'public.routing'
local queueing = require 'public.queueing'
local request = require 'public.request'
local syntax = require 'public.syntax'

local concat, find, format = table.concat, string.find, string.format

local WORDS, TASKS_MAX = 4, 1000
local MEMBERS = {cursor = '^"', settings = '^{', register = '^[tf]', from_run = '^[tf]'}

-- Returns the members of the request, or nil and an error reply.
local function read_request(text)
    if text == '{}' then
        return {}
    end
    local refusal = request.check({text}, 'request', 'name fewer parents', true)
    if refusal then
        return nil, refusal
    end
    local given, names = syntax.members(text, {})
    for _, name in ipairs(names) do
        if not MEMBERS[name] or given[name] and not find(given[name], MEMBERS[name]) then
            return nil, request.invalid(string.sub(name, 1, 32) .. ': is unknown, or has a wrong value')
        end
    end
    return given
end

-- Returns the call as public/queueing.lua takes it, or nil and an error reply.
local function begin(KEYS, given)
    local q = {facts = {}}
    if given.cursor then
        local text, refusal = request.read_cursor('queue', syntax.text_of(given.cursor))
        if refusal or #KEYS ~= 1 then
            return nil, refusal or request.invalid('pass the key that came with the cursor')
        end
        q = procedure.unpack(text)
    end
    q.base, q.home = KEYS[1], q.home and q.home.base ~= KEYS[1] and q.home or routing.enter(KEYS)
    return q
end

-- Without a task that belongs elsewhere, the parts of the group take turns.
local function write_queued(home, answer)
    local ids, duplicates = answer.ids, answer.duplicates
    local has_gaps = false
    for i = 1, answer.last do
        has_gaps, ids[i] = has_gaps or not ids[i], ids[i] or '?'
    end
    for i, index in ipairs(duplicates) do
        duplicates[i] = num(index - 1)
    end
    local list = ids[1] and '"' .. concat(ids, '","') .. '"' or ''
    return format('{"ids":[%s],"key":"%s"%s%s}', has_gaps and string.gsub(list, '"%?"', 'null') or list,
                  answer.key or home.parts > 1 and routing.key(home, home.group, (home.part + 1) % home.parts) or home.base,
                  duplicates[1] and ',"duplicates":[' .. concat(duplicates, ',') .. ']' or '',
                  answer.replicas > 0 and ',"replicas":' .. num(answer.replicas) or '')
end

return function(KEYS, ARGV)
    if #ARGV % WORDS ~= 1 or #ARGV > 1 + WORDS * TASKS_MAX then
        return request.invalid(format('pass a request, and four words for each of up to %d tasks', TASKS_MAX))
    end
    local given, refusal = read_request(ARGV[1])
    local q
    if given then
        q, refusal = begin(KEYS, given)
    end
    if refusal then
        return refusal
    elseif #ARGV == 1 then -- WAIT counts only the writes of its own connection.
        redis.call('SET', q.base .. keys.WRITTEN, '1', 'PX', '1000')
        return format('{"ids":[],"key":"%s"}', q.base)
    end
    q.words, q.settings = {unpack(ARGV, 2)}, given.settings
    q.registers, q.is_from_run = given.register == 'true', given.from_run == 'true'
    local answer = queueing.run(q)
    if answer.ids then
        return write_queued(q.home, answer)
    end
    return request.object({
        'ids', '[]', 'key', syntax.quote(answer.next or q.home.base),
        'cursor', answer.next and request.cursor('queue', procedure.pack({home = q.home, facts = q.facts})) or false,
        'needs', answer.needs and syntax.quote(answer.needs) or false,
        'refused', answer.refusal and request.object({
            'index', num(answer.index - 1), 'error', syntax.quote(answer.refusal),
            'stopping', answer.stopping and syntax.quote(answer.stopping) or false}) or false})
end
