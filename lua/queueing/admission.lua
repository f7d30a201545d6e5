-- Reads the limits and batches of new tasks from the tasks' rules, and checks that these limits
-- and batches accept more tasks.
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local texts = require 'base.texts'
local records = require 'base.records'
local request = require 'task.request'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local costs = require 'features.limits.costs'
local limit_order = require 'features.limits.limit_order'
local limit_totals = require 'features.limits.limit_totals'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'
local parents = require 'features.links.parents'
local sessions = require 'features.limits.sessions'

local refuse = request.refuse

local admission = {}

-- Returns a table from each limit of the rules cost=LIMIT:N to its cost, or nil if one is invalid.
local function read_costs(rules)
    local given = {}
    for rule in string.gmatch(rules, 'cost=(%S*)') do
        local name, cost = string.match(rule, '^(.+):(%d+)$')
        if not name or cost + 0 > costs.MAX then
            return nil
        end
        given[name] = cost + 0
    end
    return given
end

-- Parses the rules limit=NAME and cost=LIMIT:N of a task. Returns a table with these fields:
--   line     its r.limits: the names, sorted and joined by "+". It is nil if a name is invalid
--   n_names  how many limits the task names
--   costs    its r.costs, or false if they are invalid
--   rest     the task's other rules
admission.parse_limits = memo.of(function(rules)
    local at, last = string.find(rules, 'limit=', 1, true)
    if at and not string.find(rules, ' ', at, true)
        and not string.find(rules, 'cost=', 1, true) then
        local only = string.sub(rules, last + 1) -- Usually the last rule is the only limit.
        return {line = texts.is_limit(only) and only or nil, n_names = 1,
                rest = string.sub(rules, 1, at - 1)}
    end
    local names, is_named = {}, {}
    local rest = string.gsub(rules, 'limit=%S+ ?', '')
    for name in string.gmatch(rules, 'limit=(%S+)') do
        if not texts.is_limit(name) then
            return {rest = rest}
        elseif not is_named[name] then
            names[#names + 1], is_named[name] = name, true
        end
    end
    table.sort(names)
    local parsed = {line = table.concat(names, '+'), n_names = #names, rest = rest}
    if string.find(rest, 'cost=', 1, true) then
        local given = read_costs(rest)
        parsed.rest, parsed.costs = string.gsub(rest, 'cost=%S* ?', ''), false
        if given then
            parsed.costs = costs.encode(names, given)
        end
    end
    return parsed
end)

-- Notes the limits and the costs of task i, and returns its other rules. Refuses the task if they
-- are invalid.
function admission.read_limits(q, i, rules)
    local parsed = admission.parse_limits(rules)
    if not parsed.line then
        refuse(q, i, 'INVALID', 'limits', 'are not NAME or NAME/KEY of A-Za-z0-9_.-, with %XX '
               .. 'for the other bytes of a KEY')
        return parsed.rest
    elseif parsed.costs == false then
        refuse(q, i, 'INVALID', 'costs',
               'must be from 0 to 1000000000, each for a limit of the task')
        return parsed.rest
    elseif parsed.n_names > limits.NAMES_MAX then
        refuse(q, i, 'INVALID', 'limits', 'are more than four')
    elseif string.find(rules, 'cast=', 1, true) then
        refuse(q, i, 'INVALID', 'limits', 'do not go with broadcast')
    end
    q.lines[i], q.costs[i] = parsed.line, parsed.costs
    return parsed.rest
end

-- Reads two rules of task i: batch=NAME, the batch of which the task is a member, and
-- behind=NAME, the batch for which it waits. Notes both in `q`, and returns the other rules.
function admission.read_batches(q, i, rules)
    local last = q.last_batches
    if not last or last.rules ~= rules then
        last = {rules = rules}
        last.rest, last.batch, last.after_batch = batches.read_rules(rules)
        q.last_batches = last
    end
    q.batches[i] = last.batch
    if last.after_batch and last.after_batch == last.batch then
        refuse(q, i, 'INVALID', 'after_batch', 'must not be the batch of the task')
    elseif last.after_batch then
        parents.add_batch(q, i, string.format('%s/@%s', batches.HOME, last.after_batch))
    end
    return last.rest
end

-- Returns how many due tasks will use the room of a limit, or 0 if a parked task comes first.
local function count_due(base, name, now)
    local first = redis.call('ZRANGE', base .. keys.NAMING_OF .. name, '0', '0')[1]
    local text = first and redis.call('HGET', base .. keys.STATE, first)
    if text and string.find(text, ' parked=', 1, true) then
        return 0
    end
    return (limit_totals.due_at_limit(base, name, now))
end

-- Returns how many tasks count against the limit's value `waiting`, and for how many new tasks it
-- has room. A task does not count if `running` or a rate has room for it now, or it has its slot.
function admission.count_backlog(w, name, now)
    local limit, n = limits.of(w, name), limit_order.count_waiting(w.base, name)
    if not limit.running and not limit.rate then
        return n, 0
    end
    local room = math.min(obstacles.room(w, name, now))
    n = n > 0 and math.max(n - obstacles.count_holders(w, name), 0) or 0
    local covered = room > 0 and n > 0 and math.min(room, n, count_due(w.base, name, now)) or 0
    return n - covered, n == covered and math.floor(room - covered) or 0
end

-- Refuses task i if the limit `name` already has as many waiting tasks as its setting `waiting`
-- allows. Otherwise counts the task in counts[name], which says how many tasks wait for the limit
-- and how many slots are free. So each task of the call is checked against numbers that include
-- the tasks before it.
local function count_against(w, q, i, name, counts)
    local most = limits.of(w, name).waiting
    if not most then
        return
    end
    local count = counts[name]
    if not count then
        count = {}
        count.waiting, count.free = admission.count_backlog(w, name, q.now)
        count.stored, counts[name] = count.waiting, count
    end
    local start = request.time_of(q, q.argv[6 * i + request.START])
    if count.free > 0 and tonumber(start or 0) <= q.now then
        count.free = count.free - 1
    elseif count.waiting < most then
        count.waiting = count.waiting + 1
    else
        local own = count.waiting - count.stored
        refuse(q, i, 'STATE', 'limits', string.format(
            'at most %s may wait for %s; waiting now: %s%s', num(most), texts.limit_shown(name),
            num(count.stored),
            own > 0 and ', and before this task in the same call: ' .. num(own) or ''))
    end
end

-- Refuses the children that share the key of a session with their workflow. They would wait for each other.
-- The packages know this refusal by the words "blocks that session".
local function check_children(w, q)
    for i, line in pairs(q.lines) do
        for _, name in ipairs(limits.names(line)) do
            local word = not q.existing[i] and sessions.is_key(w, name) and string.match(q.rules[i], 'caller=(%S+)')
            local near = word and ({callers.read(q.base, {caller = word})})[3]
            local r = near and records.decode(redis.call('HGET', q.base .. keys.STATE, near) or '')
            if r and limits.index_in(limits.names(limits.own(r) or ''), name) then
                refuse(q, i, 'INVALID', 'limits', string.format(
                    'of a child cannot have %s, because its workflow blocks that session until it ends',
                    texts.limit_shown(name)))
            end
        end
    end
end

-- Refuses the tasks that would exceed the setting `waiting` of one of their limits.
-- The row of an outbox is committed, so its task is owed.
function admission.check_limits(w, q)
    if q.receipts or not next(q.lines) then
        return
    end
    local all, counts = limit_order.survey(w, q.lines), {}
    for i = 1, math.min(#all, limits.SINGLE_READS + 1) do
        limits.of(w, all[i]) -- With enough of them, this reads all settings at once.
    end
    if q.callers then
        check_children(w, q)
    end
    if not limit_order.may_bound_waiting(w) then
        return
    end
    for i = 1, q.n do
        local line, replaced = q.lines[i], q.replaced[i]
        -- A task that replaces one with the same limits does not add to the waiting tasks.
        if line and not q.existing[i] and not (replaced and replaced.limits == line) then
            local names = limits.names(line)
            for k = 1, #names do
                count_against(w, q, i, names[k], counts)
            end
        end
    end
end

-- Counts each new task in its batch, or refuses the task if the batch takes no more members.
-- The counts are only noted in the writer, so a refused call changes nothing in Redis.
function admission.join_batches(w, q)
    if not next(q.batches) then
        return
    end
    local last_name, obstacle
    for i = 1, q.n do
        local name = q.batches[i]
        if name and not q.existing[i] then
            if name ~= last_name then
                last_name, obstacle = name, batches.obstacle(w, q.permits, name)
            end
            if obstacle then
                refuse(q, i, 'STATE', 'batch', obstacle)
            elseif not q.replaced[i] then
                batches.move(w, name, nil, 'pending', 1)
            end
        end
    end
end

return admission
