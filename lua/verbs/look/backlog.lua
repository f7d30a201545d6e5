-- backlog: says how many tasks of a group are due and have not started, and what holds them.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<held:0|1> [<functions:0|1>]]
--   ARGV[3] held       With 1, only limits that hold tasks back get rows. Otherwise so do those
--                      whose tasks only lack workers.
--   ARGV[4] functions  With 1, a row `mostly` with the name `FUNCTION LIMIT` may follow that of a
--                      limit. A sample of its tasks has mostly that function. A row `back`
--                      follows those of a function from which a worker stands back. The row `any`
--                      has only a `wait`: that of the tasks that could start, and that no worker
--                      has left to those with their function.
-- Reply: <now_us> [<reason:worker|paused|function|breaker|limit|parent|mostly|back|any> <name>
--        <tasks> <wait> <age> <complete:0|1>]...
--   reason    What the tasks wait for: a free worker, the end of a pause, a worker that can run
--             their function, a breaker, a limit, or their parents.
--   name      A function, the NAME of a limit with all its keys, or NAME/KEY. It is empty for the
--             total of the reason.
--   tasks     How many due tasks wait for it.
--   wait      How long the oldest of them has been due, in ms.
--   age       How many ms ago the totals were counted. It is 0 unless a group has so many keys
--             that the reaper counts them.
--   complete  0 if the numbers may be too small, because the count has not reached all tasks.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local reads = require 'base.reads'
local priorities = require 'task.priorities'
local standing = require 'features.fleet.standing'
local breaker = require 'features.limits.breaker'
local demand = require 'features.limits.demand'
local limit_totals = require 'features.limits.limit_totals'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'

local max = math.max

local LEVELS_READ = 200 -- how many queues are searched for parked tasks
local NAMES_SHOWN = 20  -- how many functions, or names of limits, get a row for their size
-- More due tasks than SLICES * SLICE are a *flood*. Its functions are estimated from SLICES evenly
-- spaced runs of SLICE tasks. Single tasks at equal distances could all miss a function that takes
-- turns with another.
local SLICES, SLICE = 20, 10
local LINE_SAMPLE = 5 -- how many tasks of a line stand for its function

-- A *row* has the `tasks` and the longest `wait` of one `reason` and one `name`. The row with the
-- name '' is the total of its reason. `rows` is a list, and also maps "REASON NAME" to each row.
local function add(rows, reason, name, tasks, wait)
    local label = string.format('%s %s', reason, name)
    local row = rows[label]
    if not row then
        row = {reason = reason, name = name, tasks = 0, wait = 0}
        rows[label], rows[#rows + 1] = row, row
    end
    row.tasks, row.wait = row.tasks + tasks, max(row.wait, wait)
end

-- Adds the due tasks of a sorted set to the total of a reason.
local function add_set(rows, reason, key, now)
    local tasks, wait = limit_totals.due_in(key, now)
    if tasks > 0 then
        add(rows, reason, '', tasks, wait)
    end
    return tasks, wait
end

-- Moves the NAMES_SHOWN rows with the most tasks from `some` to `rows`.
local function add_largest(rows, some)
    table.sort(some, function(a, b)
        return a.tasks > b.tasks or a.tasks == b.tasks and a.name < b.name
    end)
    for i = 1, math.min(#some, NAMES_SHOWN) do
        add(rows, some[i].reason, some[i].name, some[i].tasks, some[i].wait)
    end
end

-- Returns the ids and the waits of a sample of a flood. `queues` lists the `key` and the due
-- `tasks` of each queue. The slices take turns, so the first ids are a fair sample, too.
local function sample_flood(queues, total, now)
    local slices, q, before = {}, 1, 0
    for i = 1, SLICES do
        local rank = math.floor((i - 1) * total / SLICES)
        while rank >= before + queues[q].tasks do
            before, q = before + queues[q].tasks, q + 1
        end
        local last = math.min(rank - before + SLICE, queues[q].tasks) - 1
        slices[i] = redis.call('ZRANGE', queues[q].key, num(rank - before), num(last), 'WITHSCORES')
    end
    local ids, waits = {}, {}
    for turn = 0, SLICE - 1 do
        for i, slice in ipairs(slices) do
            local at = 2 * ((turn + i) % SLICE) + 1
            if slice[at] then
                ids[#ids + 1], waits[#waits + 1] = slice[at], now - math.floor(slice[at + 1])
            end
        end
    end
    return ids, waits
end

-- Returns the same for all due tasks, which must be few.
local function read_all(queues, now)
    local ids, waits = {}, {}
    for _, queue in ipairs(queues) do
        local found = queue.tasks > 0
            and redis.call('ZRANGE', queue.key, '0', num(queue.tasks - 1), 'WITHSCORES') or {}
        for at = 1, #found, 2 do
            ids[#ids + 1], waits[#waits + 1] = found[at], now - math.floor(found[at + 1])
        end
    end
    return ids, waits
end

-- Returns false for a monitor.
local function may_read_tasks(base)
    return not redis.acl_check_cmd or redis.acl_check_cmd('HMGET', base .. keys.TASK, '')
end

-- Adds a row for each of the functions that have most of the due tasks.
local function add_functions(rows, base, now, reason, queues, total)
    if not may_read_tasks(base) then
        return
    end
    local ids, waits
    local n_listed = 0 -- If the queues are a sample of lines, `total` is more.
    for _, queue in ipairs(queues) do
        n_listed = n_listed + queue.tasks
    end
    if n_listed > SLICES * SLICE then
        ids, waits = sample_flood(queues, n_listed, now)
    else
        ids, waits = read_all(queues, now)
    end
    local key, n, sample = base .. keys.TASK, #ids, {}
    if reads.has_large(base) then
        n = reads.fitting(key, ids, 1, bounds.ROOM)
    end
    for i, task in ipairs(reads.fetch(key, {unpack(ids, 1, n)})) do
        local fn = payloads.function_of(task or '')
        if fn ~= '' then
            add(sample, reason, fn, 1, waits[i])
        end
    end
    for _, row in ipairs(sample) do
        row.tasks = math.floor(row.tasks * total / n)
    end
    add_largest(rows, sample)
end

-- Adds the tasks that any worker may take, and returns their longest wait. `reason` is 'worker' or
-- 'paused'.
local function add_queues(rows, base, now, reason)
    local names, levels = {keys.QUEUED, keys.SUSPECTS, keys.BROADCAST}, priorities.levels_of(base)
    for i = 1, #levels, 2 do
        if not string.find(levels[i], ':', 1, true) then
            names[#names + 1] = keys.QUEUED_OF .. levels[i]
        end
    end
    local queues, total = {}, 0
    for i, name in ipairs(names) do
        queues[i] = {key = base .. name, tasks = (add_set(rows, reason, base .. name, now))}
        total = total + queues[i].tasks
    end
    if total > 0 then
        add_functions(rows, base, now, reason, queues, total)
    end
    return total > 0 and rows[string.format('%s ', reason)].wait or 0
end

-- Adds the parked tasks (task/priorities.lua), by function. Returns false if it has left some out.
local function add_parked(rows, base, now, queue_reason)
    local breakers, unknown = breaker.read_breakers(base, now), {}
    for _, fn in ipairs(breakers) do
        if breakers[fn].is_open then -- It gets a row even while it holds no task.
            local wait = breaker.wait_in_trials(base, breakers[fn], now)
            add(rows, 'breaker', '', 0, wait)
            add(rows, 'breaker', fn, 0, wait)
        end
    end
    local levels = redis.call('ZRANGE', base .. keys.LEVELS, '0', num(LEVELS_READ))
    for i = 1, math.min(#levels, LEVELS_READ) do
        local fn = string.match(levels[i], ':([^@]+)')
        local b = fn and breakers[fn]
        local reason = not b and 'function' or b.is_over and queue_reason or 'breaker'
        if fn then
            local tasks, wait = add_set(rows, reason, base .. keys.QUEUED_OF .. levels[i], now)
            if tasks > 0 and reason ~= queue_reason then
                add(reason == 'function' and unknown or rows, reason, fn, tasks, wait)
            end
        end
    end
    add_largest(rows, unknown)
    return #levels <= LEVELS_READ
end

-- Returns a table that is true for each NAME that is not to blame: other limits stop the lines of
-- the `chosen` entries, it is not paused or zero, and no line waits at it.
local function find_bystanders(base, now, chosen)
    local w, is_bystander = {base = base}, {}
    for _, entry in ipairs(chosen) do
        local line = limits.parse_line(entry.line)
        local head = line[2] and obstacles.head_of(w, line)
        local stopper = head and obstacles.find(w, head, now)
        for _, limit in ipairs((stopper or not line[2]) and line or {}) do
            local name = limits.plain_name(limit)
            is_bystander[name] = is_bystander[name] ~= false and stopper and limit ~= stopper
                and not (limits.of(w, limit).closed_by or limit_work.are_awaited(base, {limit}))
                or false
        end
    end
    return is_bystander
end

-- Returns the function that most of some tasks from the middle of a line have, or nil. `n` of its tasks
-- are due.
local function function_of_line(base, line, n)
    local from, counts, best = max(math.floor((n - LINE_SAMPLE) / 2), 0), {}, nil
    for _, id in ipairs(redis.call('ZRANGE', base .. keys.LINE_OF .. line, num(from),
                                   num(math.min(from + LINE_SAMPLE, n) - 1))) do
        local fn = payloads.function_of(reads.small_task(base, id) or '')
        counts[fn] = (counts[fn] or 0) + 1
        best = fn ~= '' and counts[fn] > (counts[best] or 0) and fn or best
    end
    return best
end

-- Adds the tasks that wait for limits. The count `c` (features/limits/limit_totals.lua) may be some
-- minutes old. It gives the totals and chooses the limits, whose own numbers are read anew. The
-- total leaves out the tasks for which the limits have room, but the rows of the limits have them.
-- With `wants_held`, a limit gets no row if that is so for all tasks of its chosen lines.
local function add_limits(rows, base, now, c, n_startable, wants_held, wants_functions)
    local chosen, is_chosen, named = {}, {}, {}
    for _, top in ipairs({c.fullest, c.oldest}) do
        for _, entry in ipairs(top) do
            chosen[#chosen + 1] = not is_chosen[entry.limit] and entry or nil
            is_chosen[entry.limit] = true
        end
    end
    local totals, is_bystander = {}, find_bystanders(base, now, chosen)
    local holds = {}
    for _, entry in ipairs(wants_held and chosen or {}) do
        local name = limits.plain_name(entry.limit)
        holds[entry.limit] = not demand.only_lacks_workers(base, entry.line, now) or holds[entry.limit] or false
        holds[name] = holds[name] or holds[entry.limit]
    end
    for name, t in pairs(c.totals) do
        totals[#totals + 1] = t.due > 0 and not is_bystander[name] and holds[name] ~= false
            and {reason = 'limit', name = name, tasks = t.due, wait = t.wait} or nil
    end
    add_largest(named, totals)
    local longest, most = c.wait, c.due
    for _, entry in ipairs(chosen) do
        local tasks, wait = limit_totals.due_at_limit(base, entry.limit, now)
        local line = entry.line
        local in_line, line_wait = limit_totals.due_in(base .. keys.LINE_OF .. line, now)
        longest, most = max(longest, line_wait), max(most, in_line)
        if max(tasks, in_line) > 0 and not is_bystander[entry.limit] and holds[entry.limit] ~= false then
            add(named, 'limit', texts.limit_shown(entry.limit), max(tasks, in_line),
                max(wait, line_wait))
            local fn = wants_functions and in_line > 0 and function_of_line(base, line, in_line)
            if fn then
                add(named, 'mostly', string.format('%s %s', fn, texts.limit_shown(entry.limit)), in_line, 0)
            end
        end
    end
    if most > 0 then
        add(rows, 'limit', '', max(most - n_startable, 0), most > n_startable and longest or 0)
        for _, row in ipairs(named) do
            rows[#rows + 1] = row
        end
    end
end

-- Adds a row for each function of `rows` whose tasks wait while a worker stands back from it.
local function add_standing(rows, base, now)
    local is_left = standing.functions(base, now)
    for i = 1, #rows do
        local row = rows[i]
        if is_left[row.name] and (row.reason == 'worker' or row.reason == 'function') then
            add(rows, 'back', row.name, row.tasks, row.wait)
        end
    end
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local rows, queue_reason = {}, reads.paused_since(base) and 'paused' or 'worker'
    local any_wait = add_queues(rows, base, now, queue_reason)
    local has_all_parked = add_parked(rows, base, now, queue_reason)
    local c, is_finished = limit_totals.read(base, now)
    local n_startable, _, wait, fronts = demand.in_lines(base, now)
    if n_startable > 0 then
        add(rows, queue_reason, '', n_startable, wait)
        add_functions(rows, base, now, queue_reason, fronts, n_startable)
    end
    if queue_reason == 'worker' then
        add_limits(rows, base, now, c, n_startable, ARGV[3] == '1', ARGV[4] == '1' and may_read_tasks(base))
    elseif c.due > n_startable then -- No limit is to blame during a pause.
        add(rows, 'paused', '', c.due - n_startable, c.wait)
    end
    add_set(rows, 'parent', base .. keys.WAITING, now)
    if ARGV[4] == '1' then
        add_standing(rows, base, now)
        for _, front in ipairs(fronts) do
            any_wait = front.fn and any_wait or max(any_wait, front.wait)
        end
        add(rows, 'any', '', 0, any_wait)
    end
    local is_complete = {
        ['function'] = has_all_parked, breaker = has_all_parked,
        limit = is_finished and c.n_totals < limit_totals.NAMES_MAX,
    }
    if not is_finished then -- The caller has to know that tasks may be missing.
        add(rows, 'limit', '', 0, 0)
    end
    local reply = {num(now_us)}
    for _, row in ipairs(rows) do
        local age = row.reason == 'limit' and max(now - c.at, 0) or 0
        for _, word in ipairs({row.reason, row.name, num(row.tasks), num(row.wait), num(age),
                               is_complete[row.reason] == false and '0' or '1'}) do
            reply[#reply + 1] = word
        end
    end
    return reply
end
