-- Shortcuts of queue_task for many tasks that are alike: they differ only in their ids, payloads
-- and unique keys. Tasks that are queued together usually are.
--
-- The general path, which is a verb's ordinary code, handles the first such task. A function
-- here then copies the result to the following tasks, and stops at the first task that may need
-- other treatment. The function returns the index of the last task that it has handled, and the
-- general path continues after that task.
--
-- These functions must leave exactly the data that the general path would leave, which
-- tests/system/source/test_fast_paths.sh checks. For tasks with retries they save over half of
-- Redis's work.
local LARGE = require('base.bounds').LARGE
local batch_of = require('base.payloads').batch_of
local IN_BYTES = require('base.turns').IN_BYTES
local is_plain_unique = require('base.texts').is_plain_unique
local request = require 'task.request'

local byte, find, match, sub = string.byte, string.find, string.match, string.sub

local CLOSE = byte('}')

local alike = {}

-- The payload of a batch's member ends with ,"batch":"NAME"}. Returns that ending of the payload
-- `task`, or false if the payload does not name `batch`.
local function batch_ending(task, batch)
    return batch_of(task) == batch and sub(task, -#batch - #',"batch":""}')
end

-- Splits the record or the rules of a unique task. Returns the text before the unique key, and
-- the text after it. Unique tasks can be alike if they have these two texts in common.
local function around_key(text)
    local at = match(' ' .. text, '^.* unique=()') - 1 -- where the key begins in `text`
    return sub(text, 1, at - 1), match(text, '^%S*(.*)$', at)
end

-- If `text` consists of `before`, a unique key that needs no encoding, and `after`, this returns
-- the key. Otherwise it returns a false value.
local function key_between(text, before, after)
    local key = find(text, before, 1, true) == 1
        and (after == '' or sub(text, -#after) == after) and sub(text, #before + 1, -#after - 1)
    return key and is_plain_unique(key) and key
end

-- queueing/validate.lua calls this when it has found the task with the index `from` valid, and
-- that task has no parents. This function accepts the following tasks that have the
-- same times and rules, apart from a unique key. It copies them into the call `q`
-- (task/request.lua).
function alike.validate(q, from)
    local argv, ids, tasks, index_of, all_rules = q.argv, q.ids, q.tasks, q.index_of, q.rules
    local _, fn, start, stop, rules = unpack(argv, 6 * from + request.ID, 6 * from + request.RULES)
    local opening, pattern, last = fn .. ' {', request.ID_PATTERN, from
    local record_rules, batch, line = all_rules[from], q.batches[from], q.lines[from]
    local ending = batch and #tasks[from] <= LARGE and batch_ending(tasks[from], batch)
    local before, after
    if batch and not ending or q.unique_keys[from]
        and (q.parts ~= '1' or not is_plain_unique(q.unique_keys[from])
             or find(rules, ' former=', 1, true)) then
        return from
    elseif q.unique_keys[from] then
        before, after = around_key(rules)
    end
    for at = 6 * (from + 1) + request.ID, #argv, 6 do
        local id, task = argv[at], argv[at + 5]
        if argv[at + 1] ~= fn then
            fn, opening = argv[at + 1], request.opening_of(argv[at + 1])
        end
        if not opening or argv[at + 2] ~= start or argv[at + 3] ~= stop
            or argv[at + 4] ~= rules and not before or index_of[id] or #id > 120
            or not find(id, pattern) or #task > LARGE
            or find(task, opening, 1, true) ~= 1 or byte(task, -1) ~= CLOSE
            or ending and sub(task, -#ending) ~= ending then
            break
        elseif before then
            local key = key_between(argv[at + 4], before, after)
            if not key then
                break
            end
            q.unique_keys[last + 1] = key
        end
        last = last + 1
        ids[last], tasks[last], index_of[id] = id, task, last
        if record_rules then
            all_rules[last] = record_rules
            if batch then
                q.batches[last] = batch
            end
            if line then
                q.lines[last], q.costs[last] = line, q.costs[from]
            end
        end
    end
    if last > from then
        q.alike_until[from] = last
        q.start_counts[start] = q.start_counts[start] and q.start_counts[start] + last - from
    end
    return last
end

-- queueing/store.lua calls this when it has stored the task with the index `from`. This function
-- stores the following tasks, and gives them the same score and the same record as that task.
-- Redis sorts equal scores by id, so the function stops at the first id that is lower than the
-- one before.
--   row     has the score, and the id of the last task that was stored with it
--   set     the writer's list for the sorted set that the tasks enter
--   record  the record as text, or a false value if the tasks need none
--   event   the list of ids in the tasks' event, or a false value if events are off
function alike.store(q, out, from, row, set, record, event)
    local ids, existing, has_children = q.ids, q.existing, q.has_children
    local new_tasks, tasks, states = q.tasks, out.tasks, out.states
    local n_tasks, n_set, n_states, score = #tasks, #set, #states, row.score
    local fn = event and q.argv[6 * from + request.FUNCTION] -- An event names one function.
    local before, after
    if q.unique_keys[from] then
        before, after = around_key(record)
    end
    local last, last_id = out.alike_until, row.id
    for i = from + 1, last do
        local id = ids[i]
        if existing[i] or has_children[i] or not IN_BYTES or id < last_id
            or fn and q.argv[6 * i + request.FUNCTION] ~= fn then
            last = i - 1
            break
        end
        last_id = id
        tasks[n_tasks + 1], tasks[n_tasks + 2] = id, new_tasks[i]
        set[n_set + 1], set[n_set + 2] = score, id
        n_tasks, n_set = n_tasks + 2, n_set + 2
        if record then
            local key = before and q.unique_keys[i]
            record = key and before .. key .. after or record
            states[n_states + 1], states[n_states + 2] = id, record
            n_states = n_states + 2
        end
        if event then
            event[#event + 1] = id
        end
    end
    row.id = last_id
    return last
end

return alike
