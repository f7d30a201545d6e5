-- Reads the facts that decide when a task can run, for the verb why. This file writes nothing.
--
-- facts.of_task() returns a table `t`, which the other functions take:
--   base, id, now
--   record   the text of the record, or '' if the task has none
--   r        the decoded record, or false
--   task     the payload; '' if there is no such task, and '-' if only its id is kept
--   due      when the task is due, in ms, or nil
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local texts = require 'base.texts'
local placement = require 'task.placement'
local priorities = require 'task.priorities'
local breaker = require 'features.breaker'
local limits = require 'features.limits'
local obstacles = require 'features.obstacles'
local offers = require 'features.offers'

local SUSPECT_PRIORITY = 1000 -- Workers take suspects before tasks of any priority.
local MINUTE = 60000
local WORKERS_COUNTED = 200 -- how many workers facts.prefetched() looks at
local LINES_COUNTED = 50    -- how many lines facts.older_at_rates() looks at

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
        and not (r.disabled or r.open_parents or r.limits and not r.slot and not r.parked)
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

-- Returns how many tasks wait for a rate and have been due for longer than this one. They keep their
-- places (see limits.score_in_queue), so each goes first when its rate has room.
function facts.older_at_rates(t)
    local w, n, at = {base = t.base}, 0, t.r and t.r.slot or num(t.due)
    for _, line in ipairs(redis.call('ZRANGE', t.base .. keys.LINES, '0', num(LINES_COUNTED - 1))) do
        if not limits.takes_turns(w, line) then
            n = n + redis.call('ZCOUNT', t.base .. keys.LINE_OF .. line, '-inf', '(' .. at)
        end
    end
    return n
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
    elseif tonumber(r.doomed_until or 0) > t.now then
        return 'doomed'
    end
    return r.next <= t.now and 'limit' or r.awaits and 'step' or 'retry'
end

-- Returns nil, unless the task is due and a limit holds it back. Then it returns:
--   limit    the name of that limit
--   lack     what the limit lacks: 'running' for a slot, or 'rate'; 'pause' if it is paused;
--            or 'order' if an earlier task is first
--   ahead    how many tasks are ahead of this one in the limit's line
--   room_at  when the limit has room again, if that is known
--   other    the id of the task that has the slot or is first, if there is one
--   doing    what that task is doing
function facts.limit_wait(t)
    local r, w = t.r, {base = t.base}
    if not r or not limits.line_of(r) or r.next > t.now then
        return nil
    end
    local line = placement.set_of(t.base, r)
    local head = obstacles.head_of(w, limits.line_of(r), t.id,
                                   redis.call('ZSCORE', line, t.id) or r.next)
    local i, lack, room_at, other = obstacles.find(w, head, t.now)
    if not i then
        -- The limits have room. But the first task of the line may be *doomed*: a client is about
        -- to stop it (see postpone_task.lua). Such a task holds up the tasks after it.
        other = redis.call('ZRANGE', line, '0', '0')[1]
        if not other or doing(t, other) ~= 'doomed' then
            return nil
        end
        i, lack = 1, 'order'
    elseif lack == 'rate' and not room_at then
        lack = 'running' -- Tasks that have not started hold all the slots of the rate.
    end
    other = other or lack == 'running' and obstacles.slot_holder(w, head.names[i]) or nil
    return {limit = texts.limit_shown(head.names[i]), lack = lack, room_at = room_at,
            ahead = redis.call('ZRANK', line, t.id) or 0,
            other = other, doing = other and doing(t, other)}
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

return facts
