-- The first phase of queue_task: checks the form of each task, and copies it into `q`
-- (task/request.lua). It does not read Redis.
local bounds = require 'base.bounds'
local memo = require 'base.memo'
local request = require 'task.request'
local task_rules = require 'task.rules'
local declared = require 'features.schedules.declared'
local owners = require 'features.schedules.owners'
local parents = require 'features.links.parents'
local unique = require 'features.limits.unique'
local admission = require 'queueing.admission'
local alike = require 'fast.alike'

local byte, find = string.byte, string.find
local refuse, time_of = request.refuse, request.time_of

local OPEN, CLOSE = byte('{'), byte('}')

local validate = {}

-- Returns the function with a blank after it, or false if its name is not valid.
local prefix_of = memo.of(function(fn)
    return request.opening_of(fn) and fn .. ' '
end)

local function check_id(q, i, id)
    if #id > 128 or not find(id, request.ID_PATTERN) then
        refuse(q, i, 'INVALID', 'id', 'must be 1 to 128 of A-Za-z0-9_.:-')
    elseif q.index_of[id] then
        refuse(q, i, 'EXISTS', 'id', 'is named twice')
    end
    q.ids[i], q.index_of[id] = id, q.index_of[id] or i
end

-- Checks the function and the JSON of task i, and puts its payload into q.tasks. Returns true if
-- `text` already begins with the function's name, which is the form in which Redis stores it.
local function check_payload(q, i, fn, text)
    local prefix = prefix_of(fn)
    local has_prefix = prefix and find(text, prefix, 1, true) == 1
    q.tasks[i] = has_prefix and text or fn .. ' ' .. text
    if not prefix then
        refuse(q, i, 'INVALID', 'function', 'must be 1 to 128 of A-Za-z0-9_.:/-')
    end
    if byte(text, has_prefix and #prefix + 1 or 1) ~= OPEN or byte(text, -1) ~= CLOSE
        or #text > bounds.PAYLOAD_MAX then
        refuse(q, i, 'INVALID', 'args', 'must be a JSON object up to 1 MiB')
    end
    return has_prefix
end

local function check_time(q, i, option, text)
    if not time_of(q, text) then
        refuse(q, i, 'INVALID', option, 'is not a time')
    elseif request.is_in_seconds(text) then
        refuse(q, i, 'INVALID', option,
               'is in 1970: write a date or a distance. The script itself counts ms since the epoch')
    end
end

-- Lets each feature read and remove the rules that belong to it. Returns the remaining rules.
local function read_feature_rules(q, i, rules)
    if find(rules, 'limit=', 1, true) == 1 and not find(rules, ' ', 1, true) then
        return admission.read_limits(q, i, rules)
    end
    if find(rules, 'unique=', 1, true) then
        -- Remove unique=KEY first. KEY may contain a text such as "after=", which the searches
        -- below would mistake for a rule.
        local option, why
        q.unique_keys[i], rules, option, why = unique.read_key(q.base, rules, q.now)
        if why then
            refuse(q, i, 'INVALID', option, why)
        end
    end
    if find(rules, 'after=', 1, true) then
        rules = parents.read_rules(q, i, rules)
    end
    local names_batch = find(rules, 'batch=', 1, true) or find(rules, 'behind=', 1, true)
    if names_batch then
        rules = admission.read_batches(q, i, rules)
    end
    if find(rules, 'limit=', 1, true) or find(rules, 'cost=', 1, true) then
        rules = admission.read_limits(q, i, rules)
    end
    if q.n == 1 and find(rules, 'declare=', 1, true) then
        rules, q.declaration = declared.read_rules(rules, q.argv[6 + request.STOP])
        if q.unique_keys[1] or names_batch or q.parents[1] then
            refuse(q, 1, 'INVALID', 'id', 'is declared, so the task cannot have parents, '
                   .. 'a batch or a unique key')
        elseif find(rules, 'caller=', 1, true) then
            refuse(q, 1, 'INVALID', 'id', 'is declared, so the task cannot have a caller')
        elseif q.declaration and not owners.are_valid_rules(q.declaration) then
            refuse(q, 1, 'INVALID', 'owner', 'or its token is malformed')
        end
    end
    return rules
end

-- Checks the rules that no feature has taken for itself. Each of them must be key=NUMBER, where
-- key is a field of the record that clients may set.
local function check_rules(q, i, rules)
    q.rules[i] = rules
    if find(rules, 'caller=', 1, true) then
        q.callers = q.callers or {}
        q.callers[i] = string.match(rules, 'caller=([^/ ]+/%S+@%d+%.?%d*)')
    end
    local parsed = task_rules.parse(rules)
    if not parsed then
        refuse(q, i, 'INVALID', 'rules', 'must be known rules of the form key=number')
    elseif task_rules.goes_on_in_vain(parsed) then
        refuse(q, i, 'INVALID', 'on_failure', task_rules.IN_VAIN)
    elseif parsed.broadcast and #q.ids[i] > 120 then
        -- The copies of a broadcast get the ids ID@NUMBER, and these must fit into 128
        -- characters, too.
        refuse(q, i, 'INVALID', 'id', 'must be up to 120 characters with broadcast')
    end
end

function validate.all_tasks(q)
    if q.n < 1 or q.n % 1 ~= 0 then
        error({err = 'INVALID queue_task takes six arguments a task'})
    end
    local argv, start_counts, n, i = q.argv, q.start_counts, q.n, 1
    local featureless -- the last rules in which no feature has found a rule of its own
    while i <= n do
        local at = 6 * i + request.ID
        local id, fn, start = argv[at], argv[at + 1], argv[at + 2]
        local stop, rules, text = argv[at + 3], argv[at + 4], argv[at + 5]
        check_id(q, i, id)
        local has_prefix = check_payload(q, i, fn, text)
        if start ~= '+0' then
            start_counts[start] = (start_counts[start] or 0) + 1
            check_time(q, i, 'start_time', start)
        end
        if stop ~= '' then
            check_time(q, i, 'stop_time', stop)
        end
        if rules ~= '' then
            check_rules(q, i, rules == featureless and rules or read_feature_rules(q, i, rules))
            featureless = q.rules[i] == rules and rules or featureless
        end
        -- Following tasks that are like this one need only a short check, provided that this task
        -- is valid and has no parents. argv[at + 8] and argv[at + 10] are the
        -- start time and the rules of the next task.
        if argv[at + 8] == start and has_prefix
            and (argv[at + 10] == rules or q.unique_keys[i])
            and not q.parents[i] and not request.has_faults(q) then
            i = alike.validate(q, i)
        end
        i = i + 1
    end
end

return validate
