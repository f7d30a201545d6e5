-- Reads the facts that decide when a task can run, for the verb why. This file writes nothing.
--
-- facts.of_task() returns a table `t`, which the other functions take:
--   base, id, now
--   record   the text of the record, or '' if the task has none
--   r        the decoded record, or false
--   task     the payload; '' if there is no such task, and '-' if only its id is kept
--   due      when the task is due, in ms, or nil
local keys = require 'base.keys'
local memory = require 'base.memory'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local texts = require 'base.texts'
local placement = require 'task.placement'
local priorities = require 'task.priorities'
local breaker = require 'features.limits.breaker'
local callers = require 'features.workflows.callers'
local dooms = require 'features.ending.dooms'
local footprints = require 'features.values.footprints'
local functions = require 'features.fleet.functions'
local limit_homes = require 'features.limits.limit_homes'
local limit_order = require 'features.limits.limit_order'
local limits = require 'features.limits.limits'
local lines = require 'features.limits.lines'
local obstacles = require 'features.limits.obstacles'
local offers = require 'features.fleet.offers'
local open_calls = require 'features.workflows.open_calls'
local rates = require 'features.limits.rates'
local rounds = require 'features.limits.rounds'

local SUSPECT_PRIORITY = 1000 -- Workers take suspects before tasks of any priority.
local MINUTE, MIB = 60000, 1048576
local WORKERS_COUNTED = 200 -- how many workers facts.prefetched() looks at

local facts = {}

function facts.of_task(base, id, now)
    local record = redis.call('HGET', base .. keys.STATE, id) or ''
    local r = record ~= '' and records.decode(record)
    local due = r and r.next or numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id))
    return {base = base, id = id, now = now, r = r,
            task = redis.call('HGET', base .. keys.TASK, id) or '',
            due = due and tonumber(due) or nil}
end

function facts.exists(t)
    return t.task ~= '' and t.task ~= '-'
end

-- Returns how many workers have a lease on the group, how many of these are disabled, how
-- many tasks have ended in the last minute, since when the group has been paused, and how many
-- parts it has.
function facts.of_group(t)
    local base, now = t.base, t.now
    -- The score of an ended task is the time until which it is kept. So this count finds only the
    -- tasks that are kept for one day, which is the default.
    local ended = redis.call('ZCOUNT', base .. keys.FINISHED,
                             num(now + numbers.DAY - MINUTE), num(now + numbers.DAY))
    return {workers = redis.call('ZCOUNT', base .. keys.WORKERS, num(now), '+inf'),
            resting = redis.call('ZCOUNT', base .. keys.RESTING, num(now), '+inf'),
            ended = ended, paused_since = reads.paused_since(base),
            parts = tonumber(redis.call('GET', base .. keys.PARTS) or 1) or 1}
end

-- Returns true if the lease of the task's worker has ended, and no reaper has acted on that yet.
function facts.has_lost_worker(t)
    local ends = redis.call('ZSCORE', t.base .. keys.WORKERS, t.r.worker)
    return ends and tonumber(ends) < t.now
end

-- Returns PART/ID of some of the parents that the task waits for.
function facts.parents(t, most)
    return redis.call('SRANDMEMBER', t.base .. keys.PARENTS_OF .. t.id, most)
end

local function waits_for_worker(t)
    local r = t.r
    if t.task == '' or not t.due or t.due > t.now then
        return false
    end
    return not r or r.status == 'QUEUED'
        and not (r.disabled or r.open_parents or limit_order.line_of(r))
end

-- Returns a table from the key of each queue that workers take tasks from to that queue's
-- priority. A queue of parked tasks counts if a live worker can run them and no breaker is open.
local function queue_priorities(t, name)
    local base, served, breakers = t.base, nil, nil
    local sets = {[base .. keys.QUEUED] = 0, [base .. keys.SUSPECTS] = SUSPECT_PRIORITY}
    local levels = priorities.levels_of(base, {name})
    for i = 1, #levels, 2 do
        local parked, fn = string.match(levels[i], ':(([^@]+).*)$')
        if parked then
            served = served or offers.functions_served(base, t.now)
            breakers = breakers or breaker.read_breakers(base, t.now)
        end
        if not parked or parked == name
            or served[parked] and not (breakers[fn] and breakers[fn].is_open) then
            sets[base .. keys.QUEUED_OF .. levels[i]] = tonumber(levels[i + 1])
        end
    end
    return sets
end

-- Returns how many tasks of the part live workers have prefetched.
function facts.prefetched(t)
    local n = 0
    for _, worker in ipairs(redis.call('ZRANGE', t.base .. keys.WORKERS, num(t.now), '+inf',
                                       'BYSCORE', 'LIMIT', '0', num(WORKERS_COUNTED))) do
        n = n + redis.call('SCARD', t.base .. keys.ASSIGNED_OF .. worker)
    end
    return n
end

-- Returns how many due tasks of its part workers will take before this one. For a task that waits
-- for something else than a worker, it returns 0.
function facts.ahead(t)
    if not waits_for_worker(t) then
        return 0
    end
    local r, ahead = t.r or {}, 0
    local own_key = placement.queued_set(t.base, r, t.task)
    local own_score = redis.call('ZSCORE', own_key, t.id) or num(t.due)
    local own = r.suspect_losses and not r.parked and SUSPECT_PRIORITY
        or tonumber(r.priority or '0')
    for key, priority in pairs(queue_priorities(t, payloads.asked_as(r, t.task))) do
        if key == own_key then
            ahead = ahead + (redis.call('ZRANK', key, t.id) or 0)
        elseif priority >= own then
            local below = priority > own and num(t.now + 1) or own_score
            ahead = ahead + redis.call('ZCOUNT', key, '-inf', string.format('(%s', below))
        end
    end
    return ahead
end

-- For a due task that waits for a worker, returns what the lines of limits get before it:
--   n_urgent  how many lines and limits of a higher priority are ready
--   n_equal   how many of its own priority are. For a task in a line, only those before that line
--   n_tasks   for a task in a line: how many tasks stand before it there, or are due in the queues
--             of a higher priority
--   weight    the weight of that line, unless it is 1
function facts.turn(t)
    local w, r, key = {base = t.base}, t.r or {}, t.base .. keys.READY
    local priority = tonumber(r.priority or '0')
    local line = limit_order.line_of(r) and limits.parse_line(limit_order.line_of(r))
    local band = line and line.band or rounds.band_for(priority)
    local at, rank, turn = nil, nil, {n_tasks = 0}
    if line then
        at, rank = lines.place_of(w, line)
        turn.n_tasks = redis.call('ZRANK', placement.set_of(t.base, r), t.id) or 0
        for queue, its_priority in pairs(queue_priorities(t, payloads.asked_as(r, t.task))) do
            turn.n_tasks = turn.n_tasks + (its_priority > priority
                and redis.call('ZCOUNT', queue, '-inf', '(' .. num(t.now + 1)) or 0)
        end
        for _, name in ipairs(line) do
            local weight = limits.of(w, name).weight
            turn.weight = weight and weight > 1 and weight * (turn.weight or 1) or turn.weight
        end
    end
    local own = line and redis.call('ZRANK', key, at and '+' .. at or line.name)
    turn.n_urgent = redis.call('ZCOUNT', key, '-inf', '(' .. num(band))
    turn.n_equal = math.max(own and own - turn.n_urgent
        or redis.call('ZCOUNT', key, num(band), num(band + rounds.BAND - 1)), 0)
        + (rank and redis.call('ZRANK', t.base .. keys.TURNS_OF .. at, line.name) or 0)
    return turn
end

-- Returns one word for what the task `id` is doing, or nil if it has no record.
local function doing(t, id)
    local record = redis.call('HGET', t.base .. keys.STATE, id)
    local r = record and records.decode(record)
    if not r then
        return nil
    elseif r.status == 'RUNNING' then
        return 'running'
    elseif r.parked then
        return r.parked == breaker.HELD and 'breaker' or 'parked'
    elseif r.slot then
        return 'ready'
    elseif dooms.ends_at(t.base, r, t.now) then
        return 'doomed'
    end
    if r.next > t.now then
        return r.awaits and 'step' or 'retry'
    end
    local line = limit_order.line_of(r) and limits.parse_line(limit_order.line_of(r))
    local head = line and obstacles.head_of({base = t.base}, line)
    return head and not obstacles.find({base = t.base}, head, t.now) and 'ready' or 'limit'
end

-- The limits have room for the task of `head`. If other tasks will use it or block it, this returns
-- the limit, the reason, and perhaps that other task. `ahead` tasks stand before it in its line.
local function held_by_others(w, t, head, ahead)
    local first = obstacles.head_of(w, head.line, head.at, head.rank)
    if first and doing(t, first.id) == 'doomed' then -- A client is about to stop it.
        return head.line[1], 'order', first.id
    elseif head.at and not rounds.score_of(lines.ready(w), '+' .. head.at)
        and not lines.due_timers(t.base, t.now)[1] then
        return head.at, 'turn' -- A larger task waits there until its cost fits.
    end
    for _, name in ipairs(head.line) do
        if math.min(obstacles.room(w, name, t.now)) <= ahead and not head.line.is_waking then
            return name, 'order'
        end
    end
end

-- Returns the line of a due task, or nil. A task that follows its function gets that function's limits
-- only when a worker comes to it, so this returns the line that it will enter then, and its costs.
local function line_ahead(t)
    local r, w = t.r, {base = t.base}
    local name = limit_order.line_of(r)
    if name or not r.inherits or r.slot then
        return name, r.costs
    end
    local later, fn = {}, payloads.function_of(t.task)
    for field, value in pairs(r) do
        later[field] = value
    end
    functions.change_limits(w, later, fn, (functions.follow(w, later, fn)))
    later.line_priority = r.priority
    return limit_order.line_of(later), later.costs
end

-- Returns nil, unless the task is due and a limit holds it back. Then it returns:
--   limit    the name of that limit
--   lack     the reason, as obstacles.find() names it
--   ahead    how many tasks are ahead of this one in its line
--   n_lines  how many lines come before that line at the limit
--   cost, left, rate  with 'rate', unless the task costs 1: its cost, and what is left of what rate
--   homes    with 'away', the groups to which the limit belongs, if they are known
--   room_at  when the limit has room again, if that is known
--   other    the id of the task that has the slot or is first, if there is one
--   doing    what that task is doing
function facts.limit_wait(t)
    local r, w = t.r, {base = t.base}
    if not r or r.next > t.now then
        return nil
    end
    local its_line, task_costs = line_ahead(t)
    if not its_line then
        return nil
    end
    local line = limits.parse_line(its_line)
    local key = t.base .. keys.LINE_OF .. line.name
    local at, rank = lines.place_of(w, line)
    local head = {line = line, id = t.id, costs = task_costs or false, at = at, rank = rank,
                  score = tonumber(redis.call('ZSCORE', key, t.id) or r.next)}
    local ahead = redis.call('ZRANK', key, t.id) or redis.call('ZCOUNT', key, '-inf', num(r.next))
    local name, lack, room_at, other = obstacles.find(w, head, t.now)
    if not name then
        name, lack, other = held_by_others(w, t, head, ahead)
    end
    if not name then
        return nil
    end
    other = other or lack == 'running' and obstacles.slot_holder(w, name) or nil
    local wait = {limit = texts.limit_shown(name), lack = lack, room_at = room_at, ahead = ahead,
                  other = other, doing = other and doing(t, other),
                  n_lines = name == at and lack ~= 'order'
                      and redis.call('ZRANK', t.base .. keys.TURNS_OF .. at, line.name) or 0}
    if lack == 'away' then
        wait.homes = limit_homes.read(t.base, limit_homes.flagged(t.base, name, 'away'))
        wait.lack = wait.homes and lack or 'unclaimed'
    elseif lack == 'rate' and task_costs and obstacles.cost_at(w, head, name) ~= 1 then
        local limit = limits.of(w, name)
        wait.cost, wait.rate = obstacles.cost_at(w, head, name), limit.rate
        wait.left = rates.room(rates.of(w, name, limit, t.now))
    end
    return wait
end

-- Returns the first limit that the task names and that has no settings, or nil.
function facts.unset_limit(t)
    local w = {base = t.base}
    for _, name in ipairs(limits.names(t.r and t.r.limits or '')) do
        if not limits.of(w, name).is_set then
            return texts.limit_shown(name)
        end
    end
    return nil
end

-- Returns the circuit breaker of the function `fn` if the breaker is open or is still releasing the
-- tasks that it has held back. Otherwise returns nil.
function facts.active_breaker(t, fn)
    local b = breaker.read_breakers(t.base, t.now, true)[fn]
    if not b or not b.is_over then
        return b
    end
    for key in pairs(b.sets) do
        if redis.call('ZCARD', key) > 0 then
            return b
        end
    end
    return nil
end

-- Returns how many MiB the unfinished tasks of the function hold in large values.
function facts.footprint_mib(t, fn)
    return math.ceil(footprints.read(t.base, fn, t.now).bytes / MIB)
end

-- Returns a true value if a full Redis may have refused the children of the workflow: a call is open, and
-- the workflow neither has announced children nor waits for any. The further results are the function of
-- this part whose large values take the most, if any, and their MiB.
function facts.lacks_room(t)
    local r = t.r
    if not r or r.open_parents or r.listens or not open_calls.read(t.base, t.id, r)[1]
        or redis.call('EXISTS', callers.key(t.base, t.id, r.life)) == 1 then
        return false
    end
    local used, limit = memory.read()
    local top = redis.call('ZREVRANGE', t.base .. keys.LARGE_BYTES, '0', '0', 'WITHSCORES')
    return used and limit > 0 and used > limit, top[1], top[2] and math.ceil(top[2] / MIB)
end

return facts
