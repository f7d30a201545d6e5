-- Counts the live workers of a group, from their records under the key of the fleet.
local keys = require 'base.keys'
local num = require('base.numbers').num
local registry = require 'features.fleet.registry'
local inquiry = require 'explaining.inquiry'
local syntax = require 'public.syntax'

local lists, member, number = registry.lists, registry.member, registry.number

local PAGE, PAGE_BYTES = 80, 262144 -- the most workers of one look, and the bytes of their records
local BYTES_PER_WORKER = 8000 -- Reading a record takes as long as copying so many further bytes.
local COUNTS = {'knowing', 'active', 'capacity', 'busy', 'troubled'}

local workers = {}

local function add_worker(sum, name, record, fn)
    local troubles = member(record, 'troubles', '^%s*(%[%s*".*)')
    if troubles then -- A problem may be why the worker lacks the function.
        sum.troubled = sum.troubled + 1
        if sum.first == '' or name < sum.first then
            sum.first, sum.troubles = name, troubles
        end
    end
    if not lists(record, 'functions', fn) then
        return
    end
    sum.knowing = sum.knowing + 1
    if member(record, 'status', '^%s*"(%u+)"') == 'ACTIVE' then
        local slots = number(record, 'concurrency') or 0
        local busy = number(record, 'busy') or number(record, 'running') or 0
        sum.active, sum.capacity = sum.active + 1, sum.capacity + slots
        sum.busy = sum.busy + math.min(busy, slots)
    end
end

-- The look at one page of workers. `question` has the cursor of the page, the group, the function,
-- the task's worker, and the workers that are counted already, because pages may overlap.
function workers.look(base, now, question)
    local cursor, group, fn, holder, counted = unpack(question)
    local page, seen, names = registry.page_of(base .. keys.LEASES, cursor, PAGE), {}, {}
    local sum = {knowing = 0, active = 0, capacity = 0, busy = 0, troubled = 0, first = ''}
    for name in string.gmatch(counted, '%S+') do
        seen[name] = true
    end
    local n, bytes, dead = 0, 0, ''
    while 2 * n < #page and bytes < PAGE_BYTES do
        local name, is_live = page[2 * n + 1], tonumber(page[2 * n + 2]) >= now
        local record = is_live and not seen[name] and redis.call('HGET', base .. keys.WORKERS, name)
        dead = not is_live and name == holder and name or dead
        if record and lists(record, 'groups', group) then
            names[#names + 1] = name
            add_worker(sum, name, record, fn)
        end
        n, bytes = n + 1, bytes + #(record or '')
    end
    local troubles = syntax.split(sum.troubles or '', {})
    for i, trouble in ipairs(troubles) do
        troubles[i] = syntax.text_of(trouble) or ''
    end
    local words = {registry.page_end(page, cursor, n, PAGE), table.concat(names, ' '), dead,
                   sum.first, table.concat(troubles, '; ')}
    for i, name in ipairs(COUNTS) do
        words[5 + i] = num(sum[name])
    end
    return words, bytes + n * BYTES_PER_WORKER
end

-- Returns the `fleet` of explaining/reasons.lua, with the first of the workers that have problems
-- as troubled_worker, and its problems as trouble. If a further call has to make a look at the
-- fleet, q.question is the question for workers.look().
function workers.count(q, group, fn, holder)
    local fleet, cursor, counted = {knowing = 0, active = 0, capacity = 0, busy = 0, troubled = 0}, '', ''
    repeat
        q.question = {cursor, group, fn, holder, counted}
        local words = inquiry.ask(q, inquiry.FLEET, function(base)
            return workers.look(base, q.now, q.question)
        end)
        if not words then
            fleet.knowing = -1
            break
        end
        cursor, counted = words[1], counted .. ' ' .. words[2]
        fleet.dead_worker = words[3] ~= '' and words[3] or fleet.dead_worker
        if words[4] ~= '' and (not fleet.trouble or words[4] < fleet.troubled_worker) then
            fleet.troubled_worker, fleet.trouble = words[4], words[5]
        end
        for i, name in ipairs(COUNTS) do
            fleet[name] = fleet[name] + words[5 + i]
        end
    until cursor == ''
    return fleet
end

return workers
