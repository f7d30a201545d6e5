-- recover: takes back the tasks of workers whose lease has ended. The tasks are QUEUED again,
-- due as before, and a run that had begun goes into the task's history as LOST.
--
-- A task that has been lost too often is FAILED (task/series.lua), and one that a user has asked
-- to stop is STOPPED. The copy of a broadcast cannot go to another worker, so it ends as LOST.
-- For max_crashes=1, see features/ending/cut_off.lua.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most> <before> [<worker> <death> [<after>]]
--   ARGV[3] most    The call handles at most this many tasks.
--   ARGV[4] before  The call handles only leases that ended before this time, in ms since the
--                   epoch. 0 means now. If the caller has seen Redis's clock jump, it passes an
--                   earlier time, so that live workers can renew their leases first.
--   ARGV[5] worker  A worker whose supervisor has seen it die. If that worker has a lease, ended
--                   or not, the call handles only that worker. It may be empty.
--   ARGV[6] death   How that worker has died, as JSON. It may be empty.
--   ARGV[7] after   The call handles only leases that ended at this time or later. A caller that
--                   has just started passes it, because it cannot know whether older leases ended
--                   only because the clock jumped.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
-- end generated: call
local json = require 'base.json'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local recent = require 'task.recent'
local series = require 'task.series'
local absences = require 'features.links.absences'
local cut_off = require 'features.ending.cut_off'
local damage = require 'features.ending.damage'
local editions = require 'features.fleet.editions'
local hooks = require 'features.hooks'
local limit_work = require 'features.limits.limit_work'
local measures = require 'features.observing.measures'
local namesakes = require 'features.fleet.namesakes'
local offers = require 'features.fleet.offers'

local find, format = string.find, string.format

local WORKERS_STEP = 20 -- how many workers a call handles
local SIGKILL = 9

-- A task that kills its worker mostly does so within this time from the start of its run.
local SOON_MS = 60000

-- Returns what is known about a lost worker. `death` is the JSON from its supervisor, or ''.
local function describe_worker(base, name, lease_end, death)
    local facts = json.leading_members(death)
    return {name = name, lease_end = tonumber(lease_end), death = death,
            how = type(facts.how) == 'string' and facts.how, signal = facts.signal,
            unread_token = offers.unread(base, name)}
end

-- Returns whether the run has killed the worker: 'crash', 'maybe' or false (task/series.lua).
local function blame_for(r, lost)
    if lost.death ~= '' then
        -- SIGKILL comes from a person or from a lack of memory, so the run may be innocent.
        return lost.signal == SIGKILL and 'maybe' or 'crash'
    end
    -- Nobody has seen the worker die. So the run is under suspicion only if the worker's lease
    -- ended soon after the run began. A worker that has left by itself has a lease that ended at
    -- the time 0, so none of its runs gets the blame.
    local ms = lost.lease_end - r.start
    return ms >= 0 and ms < SOON_MS and 'maybe'
end

-- Returns the outcome of a lost run. The error leaves out the worker's name, which the run has, so
-- that the deaths of many workers count as one error.
local function outcome_of(lost, how_often)
    return format('{"error":"its worker was lost%s%s"%s}', how_often or '',
                  lost.how and format(': %s', lost.how) or '',
                  find(lost.death, '^{.+}$') and format(',"worker_end":%s', lost.death) or '')
end

-- Counts the lost run of a RUNNING task, and queues the task again or fails it.
local function lose_run(w, id, r, task, lost, now)
    r.stop = now
    if cut_off.is_final(r) and cut_off.goes_on(r, now) then
        -- No retry and no end of the task will show this loss, so the run itself has failed.
        recent.note(r, 'FAILED', now)
        local outcome = outcome_of(lost, ', and the run is not repeated (max_crashes)')
        moves.add_to_history(w, id, r, 'FAILED', now, outcome)
        cut_off.give_up(w, id, r, task, now, outcome)
        return
    end
    moves.add_to_history(w, id, r, 'LOST', now, outcome_of(lost))
    local is_too_often = series.lose_run(r, blame_for(r, lost), now)
    local verdict = is_too_often
        and outcome_of(lost, format(' %s (max_crashes)', series.times_lost(r)))
    if cut_off.is_final(r) then
        cut_off.give_up(w, id, r, task, now, verdict)
    elseif is_too_often and r.max_crashes ~= '1' then
        r.token = '-'
        moves.finish(w, id, r, 'FAILED', now, verdict)
    else
        moves.give_back(w, id, r, now, task)
    end
end

local function recover_task(w, id, r, task, lost, now)
    moves.leave(w, id, r, task)
    if r.token == lost.unread_token then
        -- queue_task has sent the task to the worker's offer (features/fleet/offers.lua), but the
        -- worker never read it. So no run began.
        r.status, r.start = 'ASSIGNED', 0
    elseif r.status == 'RUNNING' then
        local fn = payloads.function_of(task)
        -- The payload of a large task was not read, and its stand-in has "*" as the function.
        measures.tally_lost(w, fn ~= '*' and fn or measures.OTHER)
    end
    if r.copy_of then
        r.blame = r.status == 'RUNNING' and blame_for(r, lost)
        moves.finish(w, id, r, 'LOST', now, outcome_of(lost))
    elseif r.status == 'RUNNING' then
        lose_run(w, id, r, task, lost, now)
    else
        moves.give_back(w, id, r, now, task)
    end
end

-- Recovers up to `room` tasks from one set of the worker. `kind` is Z for a sorted set, and S for
-- a plain one. Returns how many tasks it has handled, and true if the set has more.
local function recover_set(w, key, kind, lost, room, now, now_us)
    local base, ids = w.base, {}
    if room > 0 and kind == 'Z' then
        ids = redis.call('ZRANGE', key, 0, room - 1)
    elseif room > 0 then
        -- SSCAN would be slower here. Each call would begin at the cursor 0, and first walk over
        -- all the hash buckets that the earlier calls have emptied.
        ids = redis.call('SRANDMEMBER', key, num(room))
    end
    local has_more = redis.call(kind .. 'CARD', key) > #ids
    local states, tasks = reads.fetch(base .. keys.STATE, ids), reads.fetch_heads(base, ids)
    for i, id in ipairs(ids) do
        if w.is_spent then -- The call has used up its budget for work on limits.
            return i - 1, true
        end
        local r = states[i] and records.decode(states[i])
        if r and r.limits then
            limit_work.charge(w, r.limits)
        end
        if r and tasks[i] and placement.set_of(base, r, tasks[i]) == key then
            recover_task(w, id, r, tasks[i], lost, now)
        else
            damage.give_up(w, key, kind, id, r, tasks[i], now, now_us)
        end
    end
    return #ids, has_more
end

-- Recovers up to `room` tasks of a worker, and forgets the worker if it has no more.
-- Returns how many tasks it has handled, and true if the worker has more.
local function recover_worker(w, lost, room, now, now_us)
    local base, worker, handled, has_more = w.base, lost.name, 0, false
    for _, name in ipairs({keys.RUNNING_OF, keys.ASSIGNED_OF, keys.CAST_OF}) do
        local n, set_has_more = recover_set(w, base .. name .. worker,
                                            name == keys.CAST_OF and 'Z' or 'S', lost,
                                            w.is_spent and 0 or room - handled, now, now_us)
        handled, has_more = handled + n, has_more or set_has_more
    end
    if not has_more then
        absences.begin(w, worker, not lost.is_dead and lost.lease_end, now)
        put(w, 'ZREM', base .. keys.WORKERS, worker)
        put(w, 'ZREM', base .. keys.RESTING, worker)
        put(w, 'SREM', base .. keys.QUEUES_NEXT, worker)
        put(w, 'UNLINK', base .. keys.SIGNAL_OF .. worker)
        put(w, 'UNLINK', base .. keys.STOPS_OF .. worker)
    end
    return handled, has_more
end

return function(KEYS, ARGV)
    local base, dead_worker, death = KEYS[1], ARGV[5], ARGV[6] or ''
    local now, now_us = protocol.enter(ARGV)
    local limit, before = tonumber(ARGV[3]), tonumber(ARGV[4])
    if before == 0 or before > now then
        before = now
    end
    local leases = redis.call('ZRANGEBYSCORE', base .. keys.WORKERS, ARGV[7] or '-inf',
                              '(' .. num(before), 'WITHSCORES', 'LIMIT', 0, WORKERS_STEP)
    if dead_worker and redis.call('ZSCORE', base .. keys.WORKERS, dead_worker) then
        leases = {dead_worker, now}
    end

    local w, handled, has_more = hooks.writer(base, 'recover'), 0, #leases == 2 * WORKERS_STEP
    if dead_worker and redis.call('ZSCORE', base .. keys.ABSENT, dead_worker) then
        absences.forget(w, dead_worker)
    end
    for k = 1, #leases, 2 do
        local lost = describe_worker(base, leases[k], leases[k + 1],
                                     leases[k] == dead_worker and death or '')
        lost.is_dead = leases[k] == dead_worker
        local n, worker_has_more = recover_worker(w, lost, limit - handled, now, now_us)
        handled, has_more = handled + n, has_more or worker_has_more
    end
    writer.flush(w, now)
    for k = 1, #leases, 2 do
        offers.forget(base, leases[k])
        namesakes.forget(base, leases[k], now)
        editions.forget(base, leases[k])
    end
    return {num(now_us), num(handled), has_more and '1' or '0'}
end
