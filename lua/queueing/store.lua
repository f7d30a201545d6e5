-- The last phase of queue_task: puts the new tasks into the writer.
--
-- `q` is the call. task/request.lua describes its fields, and queueing/validate.lua fills most
-- of them in. A *plain* task has no stop_time and no children, and no rule that decides where it
-- waits. It needs only its payload, its place in the main queue and perhaps a record, which is made
-- as text. Any other task goes through moves.requeue().
--
-- The tasks of a call that enter the same set with the same start time form a *row*. They have to
-- run in the order of the call, so each gets a turn, which is a fraction in its score
-- (base/turns.lua). A row is a table with the id, the turn and the score of the last task that
-- has joined it. A plain task without rules needs a record only if its turn is above 0, or to say
-- when it was queued.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local queued_time = require 'base.queued'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local moves = require 'task.moves'
local placement = require 'task.placement'
local request = require 'task.request'
local simple = require 'task.simple'
local callers = require 'features.workflows.callers'
local limit_order = require 'features.limits.limit_order'
local old_schedules = require 'features.schedules.old_schedules'
local events = require 'features.observing.events'
local FOLLOWS = require('features.fleet.functions').FOLLOWS
local hooks = require 'features.hooks'
local indexes = require 'features.observing.indexes'
local limits = require 'features.limits.limits'
local slot_return = require 'features.limits.slot_return'
local unique = require 'features.limits.unique'
local admission = require 'queueing.admission'
local alike = require 'fast.alike'

local time_of = request.time_of
local FUNCTION, START, STOP, RULES = request.FUNCTION, request.START, request.STOP, request.RULES

local store = {}

-- Returns true if plain tasks of this call that are due at `due` need a record to say when they
-- were queued (base/queued.lua).
local function needs_queued_time(q, due)
    if due <= q.now then
        return due < q.now
    end
    if q.has_own_ids == nil then
        local i = 1
        while i <= q.n and queued_time.is_in_id(q.ids[i]) do
            i = i + 1
        end
        q.has_own_ids = i <= q.n
    end
    return q.has_own_ids
end

-- Adds the task `id` to its row in the set `key`, and returns the row.
local function join_row(q, out, key, start, due, id)
    -- Finding a task's turn takes a command to Redis, which adds half to the cost of queueing the
    -- task. A turn matters only if another task is due in the same ms. That is unlikely if a call
    -- has several tasks and only this one has that start time, so such a task gets turn 0 without
    -- the command. A start time in whole seconds is an exception, because other calls are likely
    -- to name the same time.
    if q.n > 1 and q.start_counts[start] == 1 and due % 1000 ~= 0 then
        out.own_row.score = due
        return out.own_row
    end
    local row = out.rows[key .. start]
    if row then
        row.turn = turns.turn_after(row.turn, row.id, id)
    else
        row = {turn = turns.next_turn(key, due, id)}
        out.rows[key .. start] = row
    end
    row.id, row.score = id, turns.score_of(due, row.turn)
    return row
end

-- Returns the pairs of the record if task i is plain, and otherwise a false value. A small task
-- whose only rule is batch= counts as plain, if its payload names the same batch. The pair for the
-- batch is then left out.
local function pairs_if_plain(q, i, start, due)
    local rules, batch, task = q.argv[6 * i + RULES], q.batches[i], q.tasks[i]
    if q.argv[6 * i + STOP] ~= '' or q.has_children[i] then
        return nil
    elseif rules == '' or rules == FOLLOWS or batch and #rules == #'batch=' + #batch and #task <= bounds.LARGE
        and payloads.batch_of(task) == batch then
        local tail = rules == FOLLOWS and ' ' .. FOLLOWS or ''
        return start ~= '+0' and needs_queued_time(q, due + 0)
            and ' queued=' .. num(q.now) .. tail or tail
    end
    rules = q.lines[i] and admission.parse_limits(rules).rest or rules
    return rules == q.rules[i] and simple.first_pairs(rules, due, num(q.now))
end

-- Stores the plain task i, and perhaps following tasks that are like it (fast/alike.lua). `tail`
-- has the pairs of its record. A task that waits for its limits comes with its `row` and the
-- writer's list for its `line`. Returns the index of the last task that it has stored.
local function store_plain(w, q, out, i, start, due, tail, row, line)
    local id, fn = q.ids[i], q.argv[6 * i + FUNCTION]
    local queued, states = line or out.queued, out.states
    row = row or join_row(q, out, queued.key, start, due, id)
    if due ~= out.last_due and not line then
        out.last_due, out.first_due = due, math.min(out.first_due or 2 ^ 52, due + 0)
    end
    local n = #queued
    queued[n + 1], queued[n + 2] = row.score, id
    local record = (tail ~= '' or row.turn > 0) and 'QUEUED 0 - - ' .. due .. ' 0 0' .. tail
    if record then
        record = q.batches[i] and string.format('%s batch=%s', record, q.batches[i]) or record
        n = #states
        states[n + 1], states[n + 2] = id, record
    end
    if w.events and fn ~= out.last_function then
        out.last_function, out.event = fn, events.id_list(w, 'QUEUED', '-', '0', fn)
    end
    if out.event then
        out.event[#out.event + 1] = id
    end
    -- fast/alike.lua does not list a task in :naming.
    return out.alike_until > i and (not q.lines[i] or line and not limits.names(q.lines[i])[2])
        and alike.store(q, out, i, row, queued, record, out.event) or i
end

-- Returns the row of a new task in its line, or nil if it enters no line yet.
local function join_line(w, id, r, due)
    r.line_priority = r.priority
    local line = limit_order.line_of(r)
    local row = line and limit_order.next_turn(w, id, line, due)
    -- A new task cannot have held up other tasks at its limits. With is_new, slot_return.line_up skips
    -- the work of checking for such tasks.
    r.is_new = row and row.is_behind and 'behind' or true
    if row then -- Further tasks of this row stand behind this one.
        row.is_behind = true
    end
    return row
end

-- Like store_plain, for a task with limits that is otherwise plain.
local function store_limited(w, q, out, i, start, due, tail)
    local line = q.lines[i]
    local row = limit_order.next_turn(w, q.ids[i], line, due)
    if row.turn > 0 then
        tail = simple.first_pairs(q.rules[i], due, num(q.now), num(row.turn))
    end
    tail = tail .. limits.pairs_of(line, q.costs[i])
    row.score = row.turn > 0 and turns.score_of(due, row.turn) or due
    if not row.is_behind or limits.names(line)[2] then
        local r = {limits = line, is_new = row.is_behind and 'behind' or true}
        slot_return.line_up(w, q.ids[i], r, due, row.turn)
    end
    row.is_behind = true -- Further tasks of this row stand behind this one.
    row.list = row.list or writer.list(w, 'ZADD', row.key or q.base .. keys.LINE_OF .. line)
    row.list.is_ours = row.key ~= nil
    return store_plain(w, q, out, i, start, due, tail, row, row.list)
end

-- Queues task i with the record `r`, and perhaps following tasks that are like it
-- (fast/alike.lua). Returns the index of the last task that it has queued.
local function queue_with_record(w, q, out, i, r, due)
    local id = q.ids[i]
    local row = r.limits and join_line(w, id, r, due)
        or join_row(q, out, placement.queued_set(q.base, r, q.tasks[i]), q.argv[6 * i + START],
                    due, id)
    local turn = row.turn
    if r.limits and turn > 0 then
        r.turn = num(turn)
    end
    moves.requeue(w, id, r, due + 0, q.tasks[i], turn)
    -- fast/alike.lua does not list a task in :naming.
    if out.alike_until <= i or not r.was_simple or r.has_children
        or r.limits and (r.priority or limits.names(r.limits)[2]) then
        return i
    end
    local set = writer.list(w, 'ZADD', (placement.queued_set(q.base, r, q.tasks[i])))
    row.score = turns.score_of(due, turn)
    local last = alike.store(q, out, i, row, set, out.states[#out.states],
                             events.id_list(w, 'QUEUED', '-', '0', q.argv[6 * i + FUNCTION]))
    if r.stop_time then
        local expiry = writer.list(w, 'ZADD', q.base .. keys.EXPIRY)
        local n = #expiry
        for k = i + 1, last do
            expiry[n + 1], expiry[n + 2], n = r.stop_time, q.ids[k], n + 2
        end
    end
    if r.unique then
        local owners = writer.list(w, 'HSET', q.base .. keys.UNIQUE)
        local n = #owners
        for k = i + 1, last do
            owners[n + 1], owners[n + 2], n = q.unique_keys[k], q.ids[k], n + 2
        end
    end
    return last
end

-- Stores task i, which is not plain. Returns the index of the last task that it has stored.
local function store_with_record(w, q, out, i)
    local id, due, stop = q.ids[i], time_of(q, q.argv[6 * i + START]), q.argv[6 * i + STOP]
    local r = records.of_rules(q.rules[i], due)
    if r.start_time + 0 ~= q.now then
        r.queued_time = num(q.now)
    end
    if stop ~= '' then -- A worker has to wake up at the stop time, to let the task expire.
        r.stop_time = time_of(q, stop)
        writer.wake(w, tonumber(r.stop_time) + 1)
    end
    local last, is_called = i, r.caller -- A task that replaces another may inherit a caller, too.
    if is_called then
        callers.fit(r)
    end
    local failure = hooks.on_queue(w, q, i, r)
    if r.has_cronline and due + 0 < r.start_time + 0 and not q.declaration then
        -- Its client knows no calendar, so a worker finds the first match
        -- (features/ending/stopping.lua).
        r.dropped_due = num(q.places and q.places[i] and q.places[i].due or due + 0)
    end
    if r.renew_at then -- The task replaces a running unique task, and starts after that run.
        unique.renew(w, id, r, due, q.argv[6 * i + FUNCTION])
    elseif q.places and q.places[i] then -- It replaces a due task, and takes that task's place.
        moves.requeue(w, id, r, q.places[i].due, q.tasks[i], q.places[i].turn)
    elseif failure then
        r.next = tonumber(due)
        moves.finish(w, id, r, 'FAILED', q.now, failure)
    else
        last = queue_with_record(w, q, out, i, r, due)
    end
    if is_called then
        callers.announce(w, {unpack(q.ids, i, last)}, r, q.now)
    end
    return last
end

function store.all_tasks(w, q)
    local out = { -- the writer's lists, and what the functions above remember between tasks
        -- queueing/duplicates.lua has read :task, so the flush need not check its type.
        tasks = {cmd = 'HSET', key = q.base .. keys.TASK, pass = writer.RECORDS, is_ours = true},
        queued = writer.list(w, 'ZADD', q.base .. keys.QUEUED),
        states = writer.list(w, 'HSET', q.base .. keys.STATE),
        rows = {},
        own_row = {turn = 0}, -- for each task that has a row to itself
        alike_until = 0, -- up to this index, the tasks differ from task i only in id and payload
    }
    old_schedules.skip_if_new(w, q.n)
    for i, line in next, q.lines do -- Most of these records are made as text, and pass no hook.
        if not q.existing[i] then
            indexes.note_limits(w, q.ids[i], line)
        end
    end
    local i, tasks, has_large = 1, out.tasks, false
    while i <= q.n do
        out.alike_until = q.alike_until[i] or out.alike_until
        if not q.existing[i] then
            local n = #tasks
            tasks[n + 1], tasks[n + 2] = q.ids[i], q.tasks[i]
            has_large = has_large or #q.tasks[i] > bounds.LARGE
            local start = q.argv[6 * i + START]
            local due = time_of(q, start)
            local tail = pairs_if_plain(q, i, start, due)
            local store_text = q.lines[i] and store_limited or store_plain
            i = tail and store_text(w, q, out, i, start, due, tail)
                or store_with_record(w, q, out, i)
        end
        i = i + 1
    end
    if has_large then -- From now on, assign counts the bytes of this group's tasks.
        writer.put(w, 'SET', q.base .. keys.LARGE, '1')
    end
    if out.first_due then
        writer.wake(w, out.first_due)
    end
    -- The payloads are written last of all. If the client repeats the call, every task that has
    -- a payload counts as queued. So an error must not leave a payload whose task is in no set.
    w.order[#w.order + 1] = tasks
end

return store
