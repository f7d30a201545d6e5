-- A worker that has room for another task can *offer* to run one for a group. queue_task then
-- *hands* the next due task straight to that worker, which saves a wake-up and a call of assign.
--
-- An offer is for one task, and has a number that its worker never uses again. The task
-- becomes RUNNING with the token hNUMBER, and travels to the worker in :signal:WORKER.
--
-- Keys:
--   :idle    a sorted set of the workers with an open offer. The score is the number of the offer,
--            negated if the worker runs nothing, and the lowest score is taken first. So idle
--            workers come first, beginning with the one that offered last. Among busy workers, the
--            oldest offer comes first
--   :offers  worker -> its functions, each with a blank before and after it, or the name of their
--            list (base/lists.lua)
-- Without these keys, tasks wait for assign. So errors on them are ignored.
--
-- The rule that must not break: a worker runs a handed task only while it regards that offer as
-- open. So a task that arrives twice or late runs at most once. The worker also closes its offer
-- before it sends the list of its tasks in a heartbeat. So it never runs a task that Redis has
-- taken back for being missing from that list.
local keys = require 'base.keys'
local lists = require 'base.lists'
local num = require('base.numbers').num

local find, match = string.find, string.match

local offers = {}

local OFFERS_STEP = 4 -- how many offers are tried for one task
local HANDED = '-1'   -- the score of a handed task in :signal:WORKER
local WORKERS_READ, NAMES_BYTES = 50, 16384 -- the bounds of functions_served

-- Opens an offer of the worker. `score` is its score in :idle.
function offers.open(base, worker, score)
    redis.pcall('ZADD', base .. keys.IDLE, score, worker)
end

local function leave_list(base, worker)
    local text = redis.pcall('HGET', base .. keys.OFFERS, worker)
    if lists.is_list(text) then
        lists.leave(base, text)
    end
end

-- Stores the functions of a worker. Returns the name of their list, if they are in one.
function offers.set_names(base, worker, names)
    local text = ' ' .. table.concat(names, ' ') .. ' '
    local list = lists.join(base, names, text)
    leave_list(base, worker)
    redis.pcall('HSET', base .. keys.OFFERS, worker, list or text)
    return list
end

-- Returns true if the worker whose entry in :offers is `text` has that function.
function offers.has_name(base, text, name)
    if lists.is_list(text) then
        return lists.has(base, text, name)
    end
    return type(text) == 'string' and find(text, ' ' .. name .. ' ', 1, true) ~= nil
end

-- Deletes the offer of a worker that may have missed replies. It may have missed an alarm, too, so
-- none is relied on any longer (base/markers.lua).
function offers.withdraw(base, worker)
    redis.pcall('ZREM', base .. keys.IDLE, worker)
    redis.call('UNLINK', base .. keys.ALARMS)
end

-- Deletes the offer and the functions of a worker that gets a new lease, leaves or is lost.
function offers.forget(base, worker)
    leave_list(base, worker)
    redis.pcall('HDEL', base .. keys.OFFERS, worker)
    offers.withdraw(base, worker)
end

-- Returns true if the worker is disabled or about to end, and so takes no tasks.
function offers.is_resting(base, worker)
    return type(redis.pcall('ZSCORE', base .. keys.RESTING, worker)) == 'string'
end

-- Returns false if the worker has named its functions, and FUNCTION or FUNCTION@KEY is not among them.
function offers.may_have(base, worker, fn)
    local names = redis.pcall('HGET', base .. keys.OFFERS, worker)
    return type(names) ~= 'string' or offers.has_name(base, names, fn)
end

-- Returns a table from each function that live workers take to one of those workers. It also has
-- FUNCTION@KEY for their encryption keys. A parked task of such a function only waits for a slot.
function offers.functions_served(base, now)
    local served, seen, bytes, listed = {}, {}, 0, {}
    for _, worker in ipairs(redis.call('ZRANGE', base .. keys.WORKERS, num(now), '+inf',
                                       'BYSCORE', 'LIMIT', '0', num(WORKERS_READ))) do
        local names = bytes < NAMES_BYTES and redis.pcall('HGET', base .. keys.OFFERS, worker)
        if type(names) == 'string' and not seen[names] and not offers.is_resting(base, worker) then
            seen[names], bytes = true, bytes + #names
            listed[#listed + 1] = lists.is_list(names) and {list = names, worker = worker} or nil
            for name in string.gmatch(names, '%S+') do
                served[name] = worker
            end
        end
    end
    return setmetatable(served, {__index = function(_, name)
        for _, one in ipairs(name and listed or {}) do
            if lists.has(base, one.list, name) then
                served[name] = one.worker
                return one.worker
            end
        end
    end})
end

-- Takes the first offer of a live worker that knows the function. Returns the worker and its
-- score in :idle, or nil. Offers of live workers that lack the function are put back, and those
-- of dead workers are dropped. Callers pass 0 as `n_seen`, which counts the offers tried.
function offers.take(base, fn, now, n_seen)
    local k = keys.of(base)
    local first = redis.pcall('ZPOPMIN', k.IDLE)
    local worker, score = first[1], first[2]
    if not worker then
        return
    end
    local lease = redis.pcall('ZSCORE', k.WORKERS, worker)
    local functions = type(lease) == 'string' and lease + 0 >= now
        and redis.pcall('HGET', k.OFFERS, worker)
    if offers.has_name(base, functions, fn) then
        return worker, score
    end
    local other, its_score
    if n_seen + 1 < OFFERS_STEP then
        other, its_score = offers.take(base, fn, now, n_seen + 1)
    end
    if functions then
        offers.open(base, worker, score)
    end
    return other, its_score
end

-- Returns a true value if the task with this ticket was handed over. A ticket is the text
-- "FENCE TOKEN" that identifies a run. The tokens of assign are hexadecimal, so none of them
-- begins with h.
function offers.was_handed(ticket)
    return find(ticket, ' h', 1, true)
end

-- Gives a new task, which is in no set yet, to the worker. `record` is text. Returns true,
-- or false with nothing changed if a key has the wrong type.
function offers.hand(base, worker, id, record, task)
    local running = base .. keys.RUNNING_OF .. worker
    if redis.pcall('SADD', running, id) ~= 1 then
        return false
    elseif type(redis.pcall('HSET', base .. keys.STATE, id, record)) == 'table' then
        redis.call('SREM', running, id)
        return false
    end
    -- An error in this write is ignored. The worker's next heartbeat would show that the worker
    -- lacks one of its tasks, and Redis would take that task back.
    redis.pcall('ZADD', base .. keys.SIGNAL_OF .. worker, HANDED,
                id .. '\n' .. record .. '\n' .. task)
    return true
end

-- Returns the token of a handed task that the worker has not fetched yet, or nil.
function offers.unread(base, worker)
    local text = redis.pcall('ZRANGEBYSCORE', base .. keys.SIGNAL_OF .. worker, HANDED,
                             HANDED, 'LIMIT', '0', '1')[1]
    return text and match(text, '\nRUNNING %d+ (%S+)')
end

-- Deletes the handed tasks that the worker has not fetched from :signal:WORKER.
function offers.drop_unread(base, worker)
    redis.pcall('ZREMRANGEBYSCORE', base .. keys.SIGNAL_OF .. worker, HANDED, HANDED)
end

return offers
