-- Offers. A worker with a free slot offers it to a group,
-- and queue_task hands the next due task straight to that worker. This saves a wake-up
-- and a call to assign.
--
-- An offer is for one task, and has a number that its worker never uses again. The task
-- is RUNNING with the token hNUMBER, and travels in :signal:WORKER. The worker runs it
-- only if that offer is still open, and closes the offer before it lists what it holds.
-- So a hand-over cannot cross a list, and one that comes twice or late runs at most once.
--
--   :idle    WORKER -> the number of its offer; below 0 if it runs nothing. So idle
--            workers come first, the latest of them first; busy ones take turns.
--   :offers  WORKER -> its functions, each between blanks
-- Both are hints: without them, tasks wait for assign.
local keys = require 'base.keys'

local find, match = string.find, string.match

local offers = {}

local OFFERS_STEP = 4 -- that are looked at for a task
local HANDED = '-1'   -- the score of a task in :signal:WORKER

function offers.open(base, worker, score)
    redis.pcall('ZADD', base .. keys.IDLE, score, worker)
end

-- The worker leaves, or is lost.
function offers.forget(base, worker)
    redis.pcall('ZREM', base .. keys.IDLE, worker)
    redis.pcall('HDEL', base .. keys.OFFERS, worker)
end

-- Takes the offer of a live worker that knows the function. Returns worker and score.
function offers.take(base, fn, now, n_seen)
    local first = redis.pcall('ZPOPMIN', base .. keys.IDLE)
    local worker, score = first[1], first[2]
    if not worker then
        return
    end
    local lease = tonumber(redis.pcall('ZSCORE', base .. keys.WORKERS, worker))
    local known = lease and lease >= now and redis.pcall('HGET', base .. keys.OFFERS, worker)
    if type(known) == 'string' and find(known, ' ' .. fn .. ' ', 1, true) then
        return worker, score
    end
    local other, its_score
    if n_seen + 1 < OFFERS_STEP then
        other, its_score = offers.take(base, fn, now, n_seen + 1)
    end
    if known then
        offers.open(base, worker, score)
    end
    return other, its_score
end

-- Was the task with this ticket handed over? Tokens of assign are hexadecimal.
function offers.is_ticket(ticket)
    return find(ticket, ' h', 1, true)
end

-- Gives a task that stands nowhere to the worker. Returns false, with nothing changed, if
-- a key is not ours.
function offers.hand(base, worker, id, record, task)
    local running = base .. keys.RUNNING_OF .. worker
    if redis.pcall('SADD', running, id) ~= 1 then
        return false
    elseif type(redis.pcall('HSET', base .. keys.STATE, id, record)) == 'table' then
        redis.call('SREM', running, id)
        return false
    end
    -- If this is lost, the worker's next heartbeat counts one task too many.
    redis.pcall('ZADD', base .. keys.SIGNAL_OF .. worker, HANDED,
                id .. '\n' .. record .. '\n' .. task)
    return true
end

-- The token of a task that the worker has not received, or nil.
function offers.unread(base, worker)
    local text = redis.pcall('ZRANGEBYSCORE', base .. keys.SIGNAL_OF .. worker, HANDED,
                             HANDED, 'LIMIT', '0', '1')[1]
    return text and match(text, '\nRUNNING %d+ (%S+)')
end

function offers.drop_unread(base, worker)
    redis.pcall('ZREMRANGEBYSCORE', base .. keys.SIGNAL_OF .. worker, HANDED, HANDED)
end

return offers
