-- workers: returns the workers with their heartbeats and counts, as public JSON with a line for each.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<cursor>]
--   ARGV[1] cursor  The `cursor` of the last reply.
-- Reply: <page>
--   page  A JSON object with `workers` and `cursor`. Each worker has `name`, `status`, `groups`,
--         `heartbeat_age_ms`, `concurrency`, `running`, `busy` and `troubles`, as in `stint
--         workers --json`, and the time `last_heartbeat`.
-- Refuses: INVALID, KEY
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local registry = require 'features.fleet.registry'
local routing = require 'public.routing'
local request = require 'public.request'
local syntax = require 'public.syntax'
local times = require 'public.times'

local match = string.match
local member, number, quote = registry.member, registry.number, syntax.quote

local PAGE, PAGE_BYTES = 25, 262144 -- the most workers of one call, and the bytes of their records

-- The members mean the same as in worker_json of core/task/public_json.c.
local function write(name, record, lease_end, now)
    local is_dead, heard = lease_end < now, lease_end - (number(record, 'lease_ms') or 0)
    local running = is_dead and 0 or number(record, 'running') or 0
    local groups = string.gsub(member(record, 'groups', '^%s*(%b[])') or '', '[][" ]', '')
    local troubles = syntax.split(not is_dead and member(record, 'troubles', '^%s*(%[%s*".*)') or '', {})
    return request.object({
        'name', quote(name),
        'status', is_dead and '"DEAD"' or member(record, 'status', '^%s*("%u+")') or '""',
        'groups', quote(groups), 'last_heartbeat', quote(times.write(heard)),
        'heartbeat_age_ms', num(math.max(now - heard, 0)),
        'concurrency', num(number(record, 'concurrency') or 0), 'running', num(running),
        'busy', num(not is_dead and number(record, 'busy') or running),
        'troubles', '[' .. table.concat(troubles, ',') .. ']'})
end

return function(KEYS, ARGV)
    local here = routing.enter(KEYS, true)
    local key, group, now = '{' .. here.prefix .. '}', here.group, here.now
    local cursor, refusal = '', #ARGV > 1 and request.invalid('pass at most the cursor of the last answer')
        or not request.reaches(key)
        and redis.error_reply('KEY ' .. key .. ' is the key of the workers: call again with it')
    if ARGV[1] and not refusal then
        cursor, refusal = request.read_cursor('workers', ARGV[1])
    end
    if refusal then
        return refusal
    end
    local page, records, bytes = registry.page_of(key .. keys.LEASES, cursor, PAGE), {}, 0
    while 2 * #records < #page and bytes < PAGE_BYTES do
        records[#records + 1] = redis.call('HGET', key .. keys.WORKERS, page[2 * #records + 1]) or '{}'
        bytes = bytes + #records[#records]
    end
    cursor = registry.page_end(page, cursor, #records, PAGE)
    local lines, on_next_page = {}, match(cursor, '^(%S+) 0$')
    for i, record in ipairs(records) do
        if page[2 * i] ~= on_next_page and (not group or registry.lists(record, 'groups', group)) then
            lines[#lines + 1] = write(page[2 * i - 1], record, tonumber(page[2 * i]), now)
        end
    end
    return request.object({'workers', request.lines(lines),
                           'cursor', cursor == '' and 'null' or request.cursor('workers', cursor)})
end
