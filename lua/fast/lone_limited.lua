-- What fast/lone.lua does for a single new task with limits, which is due now. The rules at the top
-- of that file hold here, too.
--
-- The functions take `w` from read(). The modules of limits use it in place of a writer.
local keys = require 'base.keys'
local num = require('base.numbers').num
local turns = require 'base.turns'
local line_badge = require 'task.line_badge'
local parse_rules = require('task.rules').parse
local simple = require 'task.simple'
local customers = require 'features.parts.customers'
local limit_order = require 'features.limits.limit_order'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local lines = require 'features.limits.lines'
local obstacles = require 'features.limits.obstacles'
local rounds = require 'features.limits.rounds'
local slot_taking = require 'features.limits.slot_taking'
local admission = require 'queueing.admission'

local lone_limited = {}

local function is_done(reply)
    return type(reply) == 'number'
end

-- Parses rules that name limits. Returns the other rules as task/rules.lua does, and `w`. That has
-- the task's `line`, its `costs`, its other `rules`, and the `pairs` that end its record.
function lone_limited.read(base, rules)
    local named = admission.parse_limits(rules)
    local parsed = named.line and named.costs ~= false and named.n_names <= limits.NAMES_MAX
        and parse_rules(named.rest)
    return parsed, parsed and {
        base = base, costs = named.costs, rules = named.rest, names = named.line, limits = nil,
        pairs = limits.pairs_of(named.line, named.costs),
        line = limits.parse_line(parsed.priority and named.line .. '^' .. parsed.priority
                                 or named.line)}
end

-- Returns true if a group with parts accepts the task with this id.
function lone_limited.is_at_home(w, id)
    local customer = customers.of(w.names)
    return not customer.fault and not customers.other_id(customer, id)
end

-- Returns true if each limit of the task has settings in this group, and accepts one more waiting task.
function lone_limited.is_admitted(w, now)
    for i = 1, #w.line do
        local limit = limits.of(w, w.line[i])
        if not limit.is_set or limit.is_homeless
            or limit.waiting and admission.count_backlog(w, w.line[i], now) >= limit.waiting then
            return false
        end
    end
    return true
end

-- Returns a true value if the limits let the task start at once. The caller knows that no line is
-- ready, so the task passes nobody whose turn it is.
function lone_limited.may_start(w, id, now)
    local head = {line = w.line, id = id, score = now + 0.9999, costs = w.costs or false}
    return not obstacles.find(w, head, now) and (not w.limits.rates or line_badge.read(w.base))
end

-- Gives the slots to a task that may_start() has allowed. `at` is the time as text.
function lone_limited.start(w, id, now, at)
    if w.limits.rates then
        slot_taking.count_start(w, id, w.line, w.costs, now, at)
        limit_work.save(w, now)
        return
    end
    for i = 1, #w.line do -- A key of a wrong type holds no slots.
        redis.pcall('ZADD', w.base .. keys.SLOTS_OF .. w.line[i], at, id)
    end
end

-- Returns the sets that the task enters, its turn, and what has to follow for its line: 'begin' if
-- no task waits for its limits, nil if it stands behind another in its line, and otherwise 'enter'.
local function find_place(w, id, at)
    local base, line = w.base, w.line
    local sets = {base .. keys.LINE_OF .. line.name}
    if not line[2] and redis.call('EXISTS', sets[1], base .. keys.NAMING_OF .. line[1]) == 0 then
        return sets, 0, 'begin'
    end
    for i = 1, line[2] and #line or 0 do
        sets[i + 1] = base .. keys.NAMING_OF .. line[i]
    end
    w.checked = {}
    local row = limit_order.next_turn(w, id, line.name, at)
    return sets, row.turn, not row.is_behind and 'enter' or nil
end

-- Puts a task without a priority into its line. `tail` has the pairs of its record if its turn is
-- 0, and `watched` is the pair that follows them, or empty. Returns false if the id is in use or a
-- key has a wrong type.
function lone_limited.enqueue(w, k, id, task, tail, watched, now, at)
    local sets, turn, next_step = find_place(w, id, at)
    local n_ready = next_step and redis.call('ZCARD', k.READY)
    if turn > 0 then
        tail = simple.first_pairs(w.rules, at, at, num(turn)) .. w.pairs
    end
    if next_step and not is_done(redis.pcall('ZCARD', k.LINES))
        or redis.pcall('HSETNX', k.TASK, id, task) ~= 1 then
        return false
    end
    local score = turn > 0 and turns.score_of(now, turn) or at
    local is_queued = is_done(redis.pcall('HSET', k.STATE, id,
                                          'QUEUED 0 - - ' .. at .. ' 0 0' .. tail .. watched))
    for i = 1, #sets do
        is_queued = is_queued and is_done(redis.pcall('ZADD', sets[i], score, id))
    end
    if not is_queued or next_step and not is_done(redis.pcall('ZADD', k.WAKE, 'LT', at, 'w')) then
        for i = 1, #sets do
            redis.pcall('ZREM', sets[i], id)
        end
        redis.pcall('HDEL', k.STATE, id)
        redis.call('HDEL', k.TASK, id)
        return false
    elseif next_step == 'begin' then
        if n_ready == 0 then
            line_badge.ensure(w)
        end
        redis.call('ZADD', k.LINES, '0', w.line.name)
        rounds.add_at_once(k.READY, n_ready, w.line.name, 0,
                           rounds.STRIDE / lines.weight_of(w, w.line), now)
    elseif next_step then
        lines.enter(w, w.line.name, now)
    end
    return true
end

return lone_limited
