-- show_limits: returns a page of the limits of a group as public JSON, with a line for each.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: [<cursor>]
--   ARGV[1] cursor  The `cursor` of the last reply.
-- Reply: <page>
--   page  A JSON object with `limits` and `cursor`. Each limit has its settings, and counts such
--         as `tasks_running` and `tasks_waiting`, as in `stint limits --json`.
-- Refuses: INVALID
-- end generated: call
local routing = require 'public.routing'
local request = require 'public.request'
local syntax = require 'public.syntax'
local limits = require 'verbs.look.limits'

local format = string.format

local LIMIT = '{"limit":%s,"running":%s,"rate":%s,"per":%s,"burst":%s,"waiting":%s,"weight":%s,'
    .. '"tasks_running":%s,"tasks_ready":%d,"tasks_waiting":%s,"tasks_started":%s%s%s}'

-- A stored 0 means no restriction, and `zero` that nothing is allowed.
local function setting(text)
    return text == '0' and '"none"' or text == 'zero' and '0' or text or 'null'
end

local function seconds(ms)
    return format('%.15g', ms / 1000)
end

-- The members mean the same as in limit_json of core/task/public_json.c.
local function write(name, settings, slots, running, waiting, started)
    local set = {}
    for key, value in string.gmatch(settings, '(%l+)=(%w+)') do
        set[key] = value
    end
    return format(LIMIT, syntax.quote(name), setting(set.running), setting(set.rate),
                  set.per and seconds(set.per) or 'null', setting(set.burst), setting(set.waiting),
                  setting(set.weight), running, slots - running, waiting, started,
                  set.paused == '1' and ',"paused":true' or '',
                  set.held and format(',"held":%s', seconds(set.held)) or '')
end

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local cursor, refusal = '0', #ARGV > 1 and request.invalid('pass at most the cursor of the last answer')
    if ARGV[1] and not refusal then
        cursor, refusal = request.read_cursor('limits', ARGV[1])
    end
    if refusal then
        return refusal
    end
    local reply, lines = routing.call(here, limits, cursor), {}
    for i = 3, #reply, 6 do
        lines[#lines + 1] = write(unpack(reply, i, i + 5))
    end
    return request.object({'limits', request.lines(lines),
                           'cursor', reply[2] == '0' and 'null' or request.cursor('limits', reply[2])})
end
