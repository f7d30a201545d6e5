-- Shortcuts for many tasks that are alike: they differ only in their ids, payloads and unique keys.
-- Tasks that are queued together usually are.
--
-- The general path, which is a verb's ordinary code, handles the first such task. A function
-- here then copies the result to the following tasks, and stops at the first task that may need
-- other treatment. The function returns the index of the last task that it has handled, and the
-- general path continues after that task.
--
-- These functions must leave exactly the data that the general path would leave, which
-- tests/system/test_fast_paths.sh checks. For tasks with retries they save over half of
-- Redis's work.
local LARGE = require('base.bounds').LARGE
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local batch_of = require('base.payloads').batch_of
local IN_BYTES = require('base.turns').IN_BYTES
local list = require('base.writer').list
local is_plain_unique = require('base.texts').is_plain_unique
local request = require 'task.request'
local batches = require 'features.batches'
local events = require 'features.events'
local measures = require 'features.measures'
local unique = require 'features.unique'

local byte, find, match, sub = string.byte, string.find, string.match, string.sub

local CLOSE, QUOTE = byte('}'), byte('"')

-- When the run of a task without rules ends, its record gets one count: of successful runs, or of
-- failed runs. This table has that text for each status.
local COUNTED = {COMPLETED = ' run=1', FAILED = ' failed=1', TIMEOUT = ' failed=1', STOPPED = ''}

local NO_RULES = {} -- stands for the decoded record of a task without rules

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

-- If `text` consists of `before`, a unique key and `after`, this returns the key. Otherwise it
-- returns a false value.
local function key_between(text, before, after)
    local key = text and find(text, before, 1, true) == 1
        and (after == '' or sub(text, -#after) == after) and sub(text, #before + 1, -#after - 1)
    return key ~= '' and key and not find(key, ' ', 1, true) and key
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
            if not key or not is_plain_unique(key) then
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
                q.lines[last] = line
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
    for i = from + 1, out.alike_until do
        local id = ids[i]
        if existing[i] or has_children[i] or not IN_BYTES or id < row.id
            or fn and q.argv[6 * i + request.FUNCTION] ~= fn then
            return i - 1
        end
        row.id = id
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
    return out.alike_until
end

-- assigning/hand_out.lua calls this when it has given the worker the task with the index `from`
-- in `due`. `r` is that task's decoded record, if it has one, and `record` is its new record as
-- text. This function gives the worker the following tasks, too, as long as their stored record
-- equals the one that the first task had, apart from a unique key. Their waiting times are counted
-- in `tally` (features/measures.lua), and their ids are added to the list `event`.
function alike.take(a, due, from, tally, r, record, event)
    local ids, scores, old_records, tasks = due.ids, due.scores, due.states, due.tasks
    local score, old_record = scores[from], old_records[from]
    -- A task without a record may be a member of a batch, which only its payload says.
    local ending = not old_record and r and batch_ending(tasks[from], r.batch)
    local old_before, old_after, before, after
    if r and r.unique then
        old_before, old_after = around_key(old_record)
        before, after = around_key(record)
    end
    local states, reply, expired, prefix = a.states, a.reply, a.expired, a.last_prefix
    local is_running = a.taken <= a.n_run
    local held = is_running and a.running or a.assigned
    local last, n_held, n_states, n_reply = from, #held, #states, #reply
    for i = from + 1, is_running and math.min(#ids, from + a.n_run - a.taken) or #ids do
        local id, task = ids[i], tasks[i]
        local key = before and key_between(old_records[i], old_before, old_after)
        if key then
            record = before .. key .. after
        elseif old_records[i] ~= old_record or before then
            break
        end
        if expired[id] or not task or find(task, prefix, 1, true) ~= 1 then
            break
        elseif not old_record and (scores[i] ~= score or ending and sub(task, -#ending) ~= ending
                                   or not ending and byte(task, -2) == QUOTE and batch_of(task)) then
            break
        end
        held[n_held + 1] = id
        states[n_states + 1], states[n_states + 2] = id, record
        reply[n_reply + 1], reply[n_reply + 2], reply[n_reply + 3] = id, record, task
        last, n_held, n_states, n_reply = i, n_held + 1, n_states + 2, n_reply + 3
        if event then
            event[#event + 1] = id
        end
    end
    if is_running and r and r.stop_time then
        local expiry = list(a.w, 'ZREM', a.base .. keys.EXPIRY)
        local n = #expiry - from
        for i = from + 1, last do
            expiry[n + i] = ids[i]
        end
    end
    a.taken = a.taken + last - from
    measures.tally_again(tally, is_running and last - from or 0)
    return last
end

-- Ends the reported tasks from the index `from` on, as long as they are like the task with the
-- index `model`. A task is like the model if it has the same stored record, apart from a unique
-- key, and if the worker has reported the same ticket and the same result for it. Each task gets
-- the new `record`, with its own unique key. `c` is the call (new_call in verbs/run/report.lua),
-- and `r` is the model's decoded record. Returns the index of the last task that has ended. For
-- unique tasks, it also returns the list of their keys.
local function end_tasks(c, model, from, result, r, record, event)
    local w, argv, ids, old_records, seen, reply = c.w, c.argv, c.ids, c.records, c.seen, c.reply
    local old_record, ticket, word = old_records[model], argv[4 * model + 1], argv[4 * model + 2]
    local states, running, finished = c.states, c.running, c.finished
    local kept_until, keeps_results = num(c.now + (r.result_ttl or DAY)), not r.discard_results
    local last, n_states, n_running, n_finished = from - 1, #states, #running, #finished
    local outcomes, unique_keys, old_before, old_after, before, after
    if r.unique then
        unique_keys, old_before, old_after = {}, around_key(old_record)
        before, after = around_key(record)
    end
    for i = from, #ids do
        local id, at = ids[i], 4 * i
        local key = before and key_between(old_records[i], old_before, old_after)
        if not key and (old_records[i] ~= old_record or before) or argv[at + 1] ~= ticket
            or argv[at + 2] ~= word or seen[id] then
            break
        elseif key then
            record, unique_keys[i - from + 1] = before .. key .. after, key
        end
        seen[id], reply[i + 1], running[n_running + 1] = true, 'OK', id
        states[n_states + 1], states[n_states + 2] = id, record
        finished[n_finished + 1], finished[n_finished + 2] = kept_until, id
        last, n_states, n_running, n_finished = i, n_states + 2, n_running + 1, n_finished + 2
        if event then
            event[#event + 1] = id
        end
        if argv[at + 3] ~= '' and keeps_results then
            outcomes = outcomes or list(w, 'HSET', w.base .. keys.RUN)
            local n = #outcomes
            outcomes[n + 1], outcomes[n + 2] = id, argv[at + 3]
        end
    end
    w.counts[result.status] = (w.counts[result.status] or 0) + last - from + 1
    measures.tally_again(result, last - model)
    return last, unique_keys
end

-- The verb report calls this when it has completed the task with the index `from`, and that
-- task's decoded record `r` had only simple fields (schema/record.toml). This function completes
-- the following tasks that are like it.
function alike.report(c, from, result, r)
    local w, argv, at = c.w, c.argv, 4 * from
    -- A task with result_ttl may be deleted soon, so its event has to name its function.
    local fn = r.result_ttl and result.fn
    if argv[at + 5] ~= argv[at + 1] or argv[at + 6] ~= argv[at + 2] or fn == measures.OTHER
        or c.records[from + 1] ~= c.records[from] and not r.unique
        or r.unique and not is_plain_unique(r.unique) then
        return from
    end
    local last, unique_keys = end_tasks(c, from, from + 1, result, r, c.states[#c.states],
                                        events.id_list(w, 'COMPLETED', c.worker, r.fence, fn))
    if r.batch then
        batches.move(w, r.batch, 'pending', 'COMPLETED', last - from)
    end
    for i = from + 1, r.has_children and last or 0 do
        w.ended[#w.ended + 1] = {c.ids[i], 'COMPLETED'} -- The flush tells their children.
    end
    if r.unique and not r.unique_for and last > from then
        unique.drop_keys(w, unique_keys, c.ids, from)
    end
    return last
end

-- The verb report calls this before it decodes the record of the running task with the index
-- `from`. If that task has no rules, this function ends it and the following tasks that are like
-- it, by editing the text of the record. It returns nil if the task needs the general path.
function alike.report_plain(c, from, result)
    local text = c.records[from]
    if result.is_ruled or find(text, '=', #c.prefix, true) then
        return nil
    end
    -- The record ends with "START 0", where START is the time when the run began. That time has
    -- 13 digits until the year 2286, so it can be cut out at a fixed position.
    measures.tally(result, sub(text, -15, -3), c.now)
    local record = result.status .. sub(text, 8, -2) .. c.now_text .. COUNTED[result.status]
    local event = c.w.events ~= false
        and events.id_list(c.w, result.status, c.worker, match(c.ticket, '^%d+'),
                           result.fn ~= measures.OTHER and result.fn or nil)
    return (end_tasks(c, from, from, result, NO_RULES, record, event))
end

return alike
