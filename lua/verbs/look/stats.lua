-- stats: returns how many tasks of a group are in each state, and some further facts about it.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<extra:dormant|breakers> [<tried>]]
--   ARGV[3] extra  A further count that the reply is to have.
--   ARGV[4] tried  A worker that drains passes for how many ms it has run. A workflow that has
--                  lacked a function before that counts as queued.
-- Reply: <now_us> <queued> <parked> <disabled> <assigned> <running> <due> <completed> <failed>
--        <timeout> <stopped> <expired> <retained> <oldest_due> <workers> <next_due> <waiting>
--        <broadcasts> <paused> <events> [<parts> [<counted> [<breakers> <failed_runs> <due_held>
--        <idle:0|1> <behind> <behind_wait> [<outbox_wait> <outbox_refused> <relay_due:0|1>
--        <relay_taken:0|1> [<unarchived> <archive_lag>]]]]]
--   queued          How many tasks are QUEUED.
--   parked          How many due tasks are set aside, because no worker could run them. Those
--                   whose function a live worker has named in `offer` count as queued and due,
--                   unless the call asks for `dormant`. Workflows whose last run has lacked the
--                   function of an undo count here, too.
--   disabled        How many tasks are disabled.
--   assigned        How many tasks are ASSIGNED.
--   running         How many tasks are RUNNING.
--   due             How many QUEUED tasks are due.
--   completed       How many tasks have ever ended COMPLETED.
--   failed          How many tasks have ever ended FAILED.
--   timeout         How many tasks have ever ended TIMEOUT.
--   stopped         How many tasks have ever ended STOPPED.
--   expired         How many tasks have ever ended EXPIRED.
--   retained        How many finished tasks are still kept.
--   oldest_due      Since when the oldest due task has been due, in ms since the epoch, or 0. It
--                   may wait for a worker, a limit or a breaker.
--   workers         How many workers have a lease on the group.
--   next_due        When the next task is due, in ms since the epoch, or 0.
--   waiting         How many tasks wait for other tasks.
--   broadcasts      How many broadcasts are queued or running.
--   paused          Since when the group has been paused, in ms since the epoch, or 0.
--   events          How many entries of events the group keeps. It is empty if that was never
--                   set.
--   parts           How many parts the group once had, if that was more than today. The parts
--                   that it has given up still hold their counts of finished tasks.
--   counted         With `dormant`, how many tasks are due in over five years, or wait for code
--                   that has a patch. With `breakers`, how many failed tasks are kept.
--   breakers        How many breakers are open. The reply has this only if the call asks for it.
--   failed_runs     How many runs have ever failed or timed out, whether or not a retry followed.
--                   A task that has failed without a run counts as one.
--   due_held        How many tasks are due, but wait for a limit or a breaker. `due` does not
--                   have them.
--   idle            1 if no task is due, runs or waits for others, and the history shows no
--                   change for two minutes.
--   behind          About how many tasks of `due_held` more workers would get done: their limits
--                   have room, and the tasks before them only wait for a worker.
--   behind_wait     How long the oldest of those tasks has been due, in ms.
--   outbox_wait     How long the oldest unsent row of the group's outbox has waited, in ms. While
--                   the relay does not run, it is how long a row may have waited. It is absent or
--                   empty unless the group has an outbox.
--   outbox_refused  How many rows of that outbox have an error.
--   relay_due       1 if no worker has relayed that outbox for half a minute.
--   relay_taken     1 if a worker has.
--   unarchived      How many finished tasks wait for an archiver. The reply has this only if the
--                   group has an archive.
--   archive_lag     How long ago the first of those tasks has ended, in ms.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local archive = require 'features.retention.archive'
local breaker = require 'features.limits.breaker'
local census = require 'features.observing.census'
local measures = require 'features.observing.measures'
local relays = require 'features.outbox.relays'
local samples = require 'features.observing.samples'

-- A task needs a moment to reach even an idle worker. So those behind it count only after this.
local HANDOVER_MS = 100

local function count_open_breakers(base, now)
    local all, n = breaker.read_breakers(base, now), 0
    for _, fn in ipairs(all) do
        n = n + (all[fn].is_open and 1 or 0)
    end
    return n
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local retained = redis.call('ZCARD', base .. keys.FINISHED)
    local has_living = redis.call('HLEN', base .. keys.TASK) ~= retained
    local counts = has_living and census.count_tasks(base, now, ARGV[3] == 'dormant', tonumber(ARGV[4] or ''))
        or census.count_none(base, now, ARGV[3] == 'dormant')
    local completed, failed, timeout, stopped, expired, former_parts = unpack(redis.call(
        'HMGET', base .. keys.ENDED, 'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED',
        'parts'))
    local disabled, waiting, broadcasts = 0, 0, 0
    if has_living then
        disabled = redis.call('ZCARD', base .. keys.HELD)
        waiting = redis.call('ZCARD', base .. keys.WAITING)
        broadcasts = redis.call('ZCARD', base .. keys.BROADCAST)
            + redis.call('ZCARD', base .. keys.CASTING)
    end
    local reply = {
        num(now_us), num(counts.queued), num(counts.parked), num(disabled), num(counts.assigned),
        num(counts.running), num(counts.due),
        completed or '0', failed or '0', timeout or '0', stopped or '0', expired or '0',
        num(retained), num(counts.oldest or 0), num(counts.live), num(counts.first or 0),
        num(waiting), num(broadcasts), reads.paused_since(base) or '0',
        redis.call('HGET', base .. keys.SETTINGS, 'events') or '',
    }
    -- If the group once had more parts than now, the parts that are no longer used still hold their
    -- counts of ended tasks. former_parts tells the caller to ask those parts, too.
    if former_parts or counts.dormant or ARGV[3] == 'breakers' then
        reply[#reply + 1] = former_parts or ''
    end
    if counts.dormant then
        reply[#reply + 1] = num(counts.dormant)
    elseif ARGV[3] == 'breakers' then
        reply[#reply + 1] = num(redis.call('ZCARD', base .. keys.FAILED))
        reply[#reply + 1] = num(count_open_breakers(base, now))
        local _, failed_runs, timeout_runs, steps = measures.requeued_runs(base)
        reply[#reply + 1] = num((failed or 0) + (timeout or 0) + failed_runs + timeout_runs + steps)
        reply[#reply + 1] = num(counts.due_held)
        local busy = counts.due + counts.limited + counts.parked + counts.assigned + counts.running
            + waiting + broadcasts
        reply[#reply + 1] = busy == 0 and samples.is_quiet(base, now) and '1' or '0'
        local behind = counts.behind_wait >= HANDOVER_MS
            and math.min(counts.behind, counts.due_held)
            or 0
        reply[#reply + 1], reply[#reply + 2] = num(behind),
            num(behind > 0 and counts.behind_wait or 0)
        local n = #reply
        relays.add_stats(reply, base, now)
        if archive.is_on_in(base) then
            if #reply == n then
                reply[n + 1], reply[n + 2], reply[n + 3], reply[n + 4] = '', '0', '0', '0'
            end
            local unarchived, oldest = archive.lag(base)
            reply[n + 5], reply[n + 6] = num(unarchived), num(oldest > 0 and math.max(now - oldest, 0) or 0)
        end
    end
    return reply
end
