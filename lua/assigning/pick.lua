-- The phase of assign that reads due tasks from the queues. It passes them to
-- assigning/hand_out.lua as `due`: four parallel lists of ids, scores, states (the records,
-- as text) and tasks (the payloads). Then this phase removes from the queue the tasks that
-- hand_out.lua has dealt with.
--
-- A call ends when the worker has all the tasks that it asked for, or its budget is used up.
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local put = require('base.writer').put
local breaker = require 'features.limits.breaker'
local rounds = require 'features.limits.rounds'
local hand_out = require 'assigning.hand_out'
local serve = require 'assigning.serve'

local has_budget, match = hand_out.has_budget, string.match

local PAGE = 100        -- how many tasks pick.of_one_function reads at once
local PICK_PAST = 500   -- how many tasks of other functions pick.of_one_function skips at most
-- Replaces PICK_PAST if the function has a circuit breaker. The breaker may park the tasks that
-- are found, and that takes more time.
local PARK_PAST = 100
local ASIDE_PAGE = 20   -- how many tasks a call reads at once behind those that it has set aside

local pick = {}

-- Returns how many more tasks the worker may take from a queue.
local function room_in(a, key)
    local b, room = a.breakers and a.breakers[key], a.n_wanted - a.taken
    return b and math.min(room, breaker.room(b, key)) or room
end

-- ---- A worker that takes any of its functions -------------------------------------

-- Returns the highest score that a task in a.queues[at] may have to be taken, as a bound for
-- ZRANGEBYSCORE. Usually any task that is due may be taken. A queue of parked tasks is an
-- exception. It is tried before the other queues of the same priority, so its tasks could
-- overtake older tasks there. To prevent that, its bound is the due time of the oldest task in
-- those other queues. A queue that its breaker holds does not count.
local function highest_score(a, at)
    local priority = a.queues[at].fn and match(a.queues[at].level, '^(%-?%d+)z?:')
    local time = a.now
    for k = at + 1, priority and #a.queues or 0 do
        local other = a.queues[k]
        if match(other.level or '0', '^%-?%d+') == priority and room_in(a, other.key) > 0 then
            time = math.min(time, tonumber(ranges.first_score(other.key) or time))
        end
    end
    return string.format('(%d', time + 1)
end

local function take_from(a, at)
    local w, key = a.w, a.queues[at].key
    local b, has_suspects = a.breakers and a.breakers[key], a.queues[at].has_suspects
    local limit = has_suspects and 1 or room_in(a, key)
    -- An open circuit breaker lets single tasks run as trials (features/limits/breaker.lua). It may
    -- ask for the newest task of the queue instead of the first.
    if limit > 0 and b and b.newest then
        if hand_out.page(a, {ids = {b.newest.id}, scores = {b.newest.score}}) > 0 then
            put(w, 'ZREM', key, b.newest.id)
        end
        return
    end
    local highest, n_gone = highest_score(a, at), 0
    repeat
        local ids, scores = ranges.first_of(key, highest, limit, n_gone)
        local n = hand_out.page(a, {ids = ids, scores = scores})
        for i = 1, (a.n_expired or 0) > 0 and n or 0 do
            put(w, 'ZREM', key, ids[i])
        end
        local goes_on = n == limit and a.taken < a.n_wanted and not (b or has_suspects)
        n_gone, limit = n_gone + n, ASIDE_PAGE
    until not (goes_on and has_budget(a))
    if n_gone > 0 and (a.n_expired or 0) == 0 then
        -- The tasks are exactly the first ones of the queue, and removing by rank is quicker.
        w.heads[#w.heads + 1] = {key, n_gone}
    end
end

-- Serves the lines of limits that come before the queues of a priority: all of a higher priority,
-- and for half of the room those of the same. Returns false if lines of a higher one are left.
local function serve_before(a, at)
    local priority = a.queues[at].priority or 0
    local band = rounds.band_for(priority)
    if not serve.lines(a, band, a.n_wanted) then
        return false
    elseif a.taken < a.n_wanted and a.shared_band ~= band and serve.first_band(a) == band then
        local first = ranges.first_score(a.queues[at].key)
        if first and first + 0 <= a.now then
            a.shared_band = band
            serve.lines(a, band + rounds.BAND, a.taken + serve.half_of_room(a))
        end
    end
    return true
end

-- Goes through the queues in their order, and takes due tasks until the worker has enough.
function pick.in_order(a)
    for at = 1, #a.queues do
        if a.ready and not a.queues[at].has_suspects and not serve_before(a, at)
            or a.taken >= a.n_wanted or not has_budget(a) then
            return
        end
        take_from(a, at)
    end
    if a.ready then
        serve.lines(a, math.huge, a.n_wanted)
    end
end

-- ---- A worker that collects tasks of one function ---------------------------------

-- Reads a page of due tasks from the rank `from` on, and hands out those of the function.
-- Returns how many tasks were read. The payloads of all those tasks count against BYTES_MAX,
-- because a payload has to be read to learn the task's function.
local function collect_page(a, key, from, fn)
    local found = redis.call('ZRANGEBYSCORE', key, '-inf', '(' .. num(a.now + 1),
                             'WITHSCORES', 'LIMIT', num(from), num(PAGE))
    local ids, room, prefix = {}, room_in(a, key), fn .. ' '
    for i = 2, #found, 2 do
        ids[i / 2] = found[i - 1]
    end
    hand_out.drop_what_does_not_fit(a, ids)
    local tasks = reads.fetch(a.k.TASK, ids)
    local due, n = {ids = {}, scores = {}, tasks = {}}, 0
    for i, id in ipairs(ids) do
        local task = tasks[i] or ''
        a.bytes = a.bytes + (a.has_large and 0 or #task)
        if n < room and string.sub(task, 1, #prefix) == prefix and not a.expired[id] then
            n = n + 1
            due.ids[n], due.scores[n], due.tasks[n] = id, found[2 * i], task
        end
    end
    due.states = reads.fetch(a.states.key, due.ids)
    for k = 1, hand_out.tasks(a, due) do
        put(a.w, 'ZREM', key, due.ids[k])
    end
    return #ids
end

-- Takes due tasks of the worker's first function, and leaves all others where they are.
function pick.of_one_function(a)
    local fn, n_read = a.argv[7], 0
    local most_skipped = a.breakers and a.breakers[fn] and PARK_PAST or PICK_PAST
    for _, queue in ipairs(a.queues) do
        local from = 0
        while room_in(a, queue.key) > 0 and n_read - a.taken < most_skipped and has_budget(a) do
            local n = collect_page(a, queue.key, from, fn)
            from, n_read = from + n, n_read + n
            if n < PAGE then
                break
            end
        end
    end
    if a.ready then
        serve.lines(a, math.huge, a.n_wanted)
    end
end

return pick
