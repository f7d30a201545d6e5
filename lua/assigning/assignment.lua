-- Creates the table that describes one call of assign. All phases of assign call that table
-- `a`. This file also has take() and take_simple(), which give tasks to the calling worker.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local lists = require 'base.lists'
local memo = require 'base.memo'
local clock_texts = require('base.numbers').clock_texts
local payloads = require 'base.payloads'
local records = require 'base.records'
local writer = require 'base.writer'
local simple = require 'task.simple'
local damage = require 'features.ending.damage'
local events = require 'features.observing.events'
local functions = require 'features.fleet.functions'
local hooks = require 'features.hooks'
local limits = require 'features.limits.limits'
local measures = require 'features.observing.measures'
local memory_waits = require 'features.values.memory_waits'
local namesakes = require 'features.fleet.namesakes'
local slot_taking = require 'features.limits.slot_taking'

local byte, find, list = string.byte, string.find, writer.list

local QUOTE = byte('"')

local assignment = {}

-- How many bytes of payloads a call may read. Redis needs 5 ms to hand out a MiB.
assignment.BYTES_MAX = 524288

-- Parses the argument `room` of assign.
local read_room = memo.of(function(text)
    local n_run, suspect, rests, collects, confirms, copies = string.match(
        text, '^(%d+) ?(s?)(r?)(o?)(l?) ?(%d*)$')
    return {n_run = tonumber(n_run),
            n_copies = rests == '' and (tonumber(copies) or bounds.COPIES_MAX) or 0,
            has_suspect = suspect ~= '', rests = rests ~= '', collects = collects ~= '',
            confirms = confirms ~= ''}
end)

-- A task whose stop_time is nearer than this could miss it while it waits in a worker.
local STOP_SOON_MS = 2000
-- A larger task may take long to reach its worker, and must not be blamed if it never does.
local SLOW_BYTES = 65536
local BANG = byte('!')

-- Has `known` look up the names that the call does not mention in the worker's list of functions.
local function know_list(known, base, list, argv)
    for i = 8, #argv do
        known[string.match(argv[i], '^!not:(.+)$') or ''] = false
    end
    setmetatable(known, {__index = function(_, name)
        local is_known = byte(name) ~= BANG and lists.has(base, list, name)
        known[name] = is_known
        return is_known
    end})
end

function assignment.new(base, argv, now, now_us)
    local w, worker, known = hooks.writer(base, 'assign'), argv[3], {}
    local k, room, n_prefetch = keys.of(base), read_room(argv[5]), argv[6] + 0
    local fence, now_text = clock_texts(now_us)
    for i = 7, #argv do
        known[argv[i]] = true
    end
    local last = argv[#argv]
    local functions_list = argv[7] and byte(argv[7]) == BANG and string.match(argv[7], '^!list:(.+)$')
    if functions_list then
        know_list(known, base, functions_list, argv)
    end
    local n_ready = byte(last) == BANG and tonumber(string.match(last, '^!ready:(%d+)$'))
    return {
        w = w, base = base, k = k, argv = argv, now = now, now_us = now_us, now_text = now_text,

        -- What the worker asks for.
        worker = worker, token = argv[4], fence = fence,
        holder = ' ' .. fence .. ' ' .. argv[4] .. ' ' .. worker .. ' ', -- as it stands in a record
        -- The names of the functions that the worker knows. Each name maps to true at first, and
        -- later to the function's tally: see tally_for().
        known = known, list = functions_list, -- see base/lists.lua
        n_run = room.n_run, n_wanted = room.n_run + n_prefetch, n_copies = room.n_copies,
        n_ready = n_ready, -- how many tasks can begin at once, if those are fewer than n_run
        has_suspect = room.has_suspect, rests = room.rests, collects = room.collects,
        confirms = room.confirms,

        -- What the worker has got so far. `states`, `running` and `assigned` are lists of the
        -- writer, so the flush writes whatever is appended to them.
        reply = {fence, '0', '0', nil, nil, nil}, -- with room for one task
        taken = 0,        -- how many tasks, not counting copies of broadcasts
        n_aside = 0,      -- how many tasks were read from a queue, but not given to the worker
        bytes = 0,        -- how many bytes of payloads count against BYTES_MAX
        has_more = false, -- whether another call might get more tasks at once
        states = list(w, 'HSET', k.STATE),
        running = list(w, 'SADD', base .. keys.RUNNING_OF .. worker),
        assigned = (n_prefetch > 0 or n_ready)
            and list(w, 'SADD', base .. keys.ASSIGNED_OF .. worker),
        -- assigning/queues.lua adds fields that describe the group.
    }
end

-- Redis forgets a worker's list with its lease. Either way, the worker has to begin anew.
function assignment.has_lease(a)
    local lease = redis.call('ZSCORE', a.k.WORKERS, a.worker)
    return lease and lease + 0 >= a.now
        and (not a.list or redis.call('HGET', a.k.OFFERS, a.worker) == a.list)
end

-- Returns nil if the worker cannot run the task, because it lacks the function, the key, the time
-- zone or the module. Otherwise it returns the function's tally: the counter in which this call
-- measures how long tasks have waited. `r` is the task's record, or its rules.
function assignment.tally_for(a, task, r)
    local known = a.known
    if r.seal and not known[payloads.asked_as(r, task)]
        or r.zone_was_missing and known['!zone']
        or a.own_modules and namesakes.other_module(a, task) then
        return nil
    end
    local fn = payloads.function_of(task)
    if known[fn] == true then
        known[fn] = measures.new_tally(a.w, 'q', fn)
        known[fn].prefix = fn .. ' '
    end
    return known[fn]
end

-- Call it for each kind of task if a.n_ready is set. `taken` tasks come before this one. If the
-- task must not be RUNNING while it waits in the worker, only tasks that can begin at once become
-- RUNNING from now on. `runs_once` means max_crashes=1: such a task fails if it is lost as RUNNING.
local function keep_from_waiting(a, taken, fn, stop_time, line, runs_once)
    if runs_once or a.known['!wait:*'] or a.known['!wait:' .. fn]
        or stop_time and stop_time - a.now < STOP_SOON_MS
        or line and limits.has_rate(a.w, {limits = line}) then
        a.n_run, a.n_ready = math.min(a.n_run, math.max(a.n_ready, taken)), nil
    end
end

-- Changes the record `r` to say that the worker has the task, and returns the record as text.
local function next_record(a, status, id, r, tally)
    r.fence = r.fence + 0 < a.now_us and a.fence or records.next_fence(r, a.now_us)
    r.status, r.token, r.worker = status, a.token, a.worker
    if r.parked or r.zone_was_missing then
        r.parked, r.zone_was_missing = nil, nil
    end
    if r.times_failed then
        writer.put(a.w, 'ZREM', a.base .. keys.RETRIES, id)
    end
    if status == 'RUNNING' then
        measures.tally(tally, r.next, a.now)
        r.start, r.stop = a.now, 0
        if r.stop_time or r.call_deadline then
            writer.put(a.w, 'ZREM', a.base .. keys.EXPIRY, id)
        end
    end
    hooks.on_assign(a.w, id, r, a.now)
    return records.encode(r)
end

-- Gives a task to the worker, and adds it to the reply. The caller removes the task from its
-- queue.
function assignment.take(a, id, task, r, tally, is_copy)
    if a.n_ready and not is_copy then
        keep_from_waiting(a, a.taken, tally.fn, records.deadline(r), r.limits, r.max_crashes == '1')
    end
    if a.confirms and #task > SLOW_BYTES and not is_copy then
        a.n_run = math.min(a.n_run, a.taken)
        a.assigned = list(a.w, 'SADD', a.base .. keys.ASSIGNED_OF .. a.worker)
    end
    local status = (is_copy or a.taken < a.n_run) and 'RUNNING' or 'ASSIGNED'
    local record = next_record(a, status, id, r, tally)
    local event = a.w.events ~= false
        and events.id_list(a.w, status, a.worker, r.fence, tally.fn)
    if event then
        event[#event + 1] = id
    end
    local states, reply = a.states, a.reply
    local held = status == 'RUNNING' and a.running or a.assigned
    local n_states, n_reply = #states, #reply
    states[n_states + 1], states[n_states + 2] = id, record
    reply[n_reply + 1], reply[n_reply + 2], reply[n_reply + 3] = id, record, task
    held[#held + 1] = id
    a.taken = a.taken + (is_copy and 0 or 1)
end

-- Does what take() does, for the simple tasks (task/simple.lua) in `due` from the index `from` on.
-- assigning/pick.lua describes `due`. Stops at the first task that needs any other treatment, and
-- when the worker has no more room to start tasks. Returns the index at which it has stopped.
function assignment.take_simple(a, due, from)
    local w, ids, texts, scores, tasks = a.w, due.ids, due.states, due.scores, due.tasks
    local states, reply, expired = a.states, a.reply, a.expired
    local starts, status, held, start = a.taken < a.n_run, 'ASSIGNED', a.assigned, '0'
    if starts then
        status, held, start = 'RUNNING', a.running, a.now_text
    end
    local last = math.min(#ids, from - 1 - a.taken + (starts and a.n_run or a.n_wanted))
    local i, n_held, n_states, n_reply = from, #held, #states, #reply
    local text, score, batch, rules, due_at, due_ms, tail, stop_time, line, costs, own, record
    local tally, prefix, tally_rules, event, expiry
    -- Neighbours often have the same record or the same function, and then share the work on it.
    -- From the index `first` on, the tasks have the same tally and due time.
    local first, first_tally, first_due = from, nil, nil
    while i <= last do
        local id, task, its_text = ids[i], tasks[i], texts[i]
        if not task or #task > SLOW_BYTES or expired[id] or due.line and not its_text then
            break
        end
        -- A member of a batch may have no record. Its payload then ends with "batch":"NAME"}.
        local its_batch = not its_text and byte(task, -2) == QUOTE and payloads.batch_of(task)
        local is_new = its_text ~= text or not text and (scores[i] ~= score or its_batch ~= batch)
        if is_new then
            text, score, batch = its_text, scores[i], its_batch
            rules, due_at, tail, stop_time, line, costs = simple.read_queued(text, score, batch)
            if not rules or stop_time and stop_time + 0 < a.now or line and not starts
                or line ~= (due.line and due.line.name) then
                break
            end
            due_ms = due_at + 0
            expiry = stop_time and starts and list(w, 'ZREM', a.base .. keys.EXPIRY)
        end
        local has_new_tally = rules ~= tally_rules or find(task, prefix, 1, true) ~= 1
        if has_new_tally then
            tally = prefix and a.known[payloads.function_of(task)]
            if not tally or tally == true or tally.simple_rules ~= rules then
                tally = task ~= damage.LOST and assignment.tally_for(a, task, rules)
                if not tally or a.breakers and a.breakers[tally.fn]
                    or a.own_modules and namesakes.own_module(a, tally.fn)
                    or a.has_heavy and memory_waits.shortage(w, tally.fn, a.now) then
                    break
                end
                tally.simple_rules = rules -- Its next tasks with these rules need no checks.
            end
            prefix, tally_rules = tally.prefix, rules
        end
        if is_new or has_new_tally and rules.inherits then
            own = not rules.inherits and tail or functions.follow_pairs(w, tail, tally.fn)
            if not own then
                break
            end
            record = status .. a.holder .. due_at .. ' ' .. start .. ' 0' .. own
                .. (line and ' slot=' or '') .. (line and start or '')
        end
        if (is_new or has_new_tally) and starts and a.n_ready then
            keep_from_waiting(a, a.taken + i - from, tally.fn, stop_time, line,
                              rules.max_crashes == '1' or own ~= tail and find(own, ' crashes=1%f[%D]'))
            last = math.min(last, from - 1 - a.taken + a.n_run)
            if i > last then
                break
            end
        end
        if has_new_tally then
            event = w.events ~= false and events.id_list(w, status, a.worker, a.fence, tally.fn)
        end
        if tally ~= first_tally or due_ms ~= first_due then
            if i > first and starts then
                measures.tally(first_tally, first_due, a.now, i - first)
            end
            first, first_tally, first_due = i, tally, due_ms
        end
        held[n_held + 1] = id
        states[n_states + 1], states[n_states + 2] = id, record
        reply[n_reply + 1], reply[n_reply + 2], reply[n_reply + 3] = id, record, task
        i, n_held, n_states, n_reply = i + 1, n_held + 1, n_states + 2, n_reply + 3
        if expiry then
            expiry[#expiry + 1] = id
        end
        if line then
            slot_taking.count_start(w, id, due.line, costs, a.now, start)
        end
        if event then
            event[#event + 1] = id
        end
    end
    if i > first and starts then
        measures.tally(first_tally, first_due, a.now, i - first)
    end
    a.taken = a.taken + i - from
    return i
end

return assignment
