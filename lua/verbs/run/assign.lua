-- assign: gives a worker tasks that are due. They become RUNNING as long as the worker has room
-- to start them. Further tasks become ASSIGNED, which means prefetched.
--
-- The highest priority goes first, and within a priority the task that has been due longest. Tasks
-- with limits take turns, and get half of the starts of their priority (assigning/serve.lua). No
-- task starts after its stop_time. If the worker does not know the function of a due task, the
-- task is parked for other workers, so that it does not block the queue. The worker's copies of
-- broadcasts always become RUNNING, and do not count against its room for other tasks.
--
-- The reply has three values for each task. Joining them into one string would cost 30 % more,
-- because Lua would copy each payload.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> <token> <room> <prefetch> [<known>]...
--   ARGV[3] worker    The name of a worker.
--   ARGV[4] token     A word that is new for each call. It becomes the TOKEN in each task's
--                     ticket, `FENCE TOKEN`. FENCE is the time of the assignment.
--   ARGV[5] room      `TASKS[ [s][r][o][l][ COPIES]]`:
--                     - TASKS is how many tasks the worker can start.
--                     - `s` says that the worker already holds a suspect, which is a task that
--                       may have killed a worker.
--                     - `r` says that the worker rests: it takes nothing new, not even copies of
--                       broadcasts.
--                     - `o` says that the worker collects tasks for one call of its first
--                       function, and so takes no tasks of other functions.
--                     - `l` says that tasks become ASSIGNED from the first one of over 64 KiB on.
--                       The worker calls `start` when they have arrived.
--                     - COPIES is how many copies of broadcasts the worker has room for. The
--                       default is all of them.
--   ARGV[6] prefetch  How many more tasks the worker wants to prefetch.
--   ARGV[7] known     A function that the worker knows, or `FUNCTION@KEY` if it also has that
--                     encryption key. With the word `!zone`, the worker takes no task that was
--                     parked because a worker lacked the task's time zone. The last word may be
--                     `!ready:N` if only N tasks can begin at once. From the first task beyond
--                     these that has a rate or a near `stop_time`, or whose function is named by
--                     a word `!wait:FUNCTION` or `!wait:*`, tasks become ASSIGNED. The first word
--                     may be `!list:LIST`, which stands for the functions that `offer` has put
--                     into that list, except those named by `!not:FUNCTION`.
-- Reply: <now_us> <next_due> <more:0|1> [<id> <record> <task>]...
--   next_due  When the worker must call again, in ms since the epoch, even if it is full by then.
--             It is 0 if no task waits, or if two other workers will call in time.
--   more      1 if there may be more to do, so that the caller should call again; otherwise 0.
--   id        The id of a task.
--   record    A task's state record. It is empty if the task has none, because it has no rules
--             and is still as it was queued.
--   task      The task's payload: the function, a blank, and a JSON object.
-- Refuses: LEASE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local breaker = require 'features.limits.breaker'
local namesakes = require 'features.fleet.namesakes'
local assignment = require 'assigning.assignment'
local hand_out = require 'assigning.hand_out'
local pick = require 'assigning.pick'
local queues = require 'assigning.queues'
local serve = require 'assigning.serve'
local wakeups = require 'assigning.wakeups'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    local a = assignment.new(KEYS[1], ARGV, now, now_us)
    if not assignment.has_lease(a) then
        return redis.error_reply('LEASE the worker has no lease on this group')
    end

    -- Find out where due tasks may be.
    queues.survey(a)
    if a.is_paused then -- Wake no idle workers here. resume_group will wake them.
        return a.reply
    end
    if a.has_lines then
        serve.prepare(a)
    end
    queues.catch_up(a)
    queues.put_in_order(a)

    -- Take tasks.
    hand_out.broadcasts(a)
    if a.collects then
        pick.of_one_function(a)
    else
        pick.in_order(a)
    end
    if a.skipped then
        serve.keep_up(a)
    end
    if a.left then
        namesakes.pass_on(a)
    end
    if a.breakers then
        breaker.save_changes(a.w, a.breakers, now)
    end

    -- Write, and wake other workers for the tasks that are left.
    writer.flush(a.w, now)
    if a.ready then
        serve.finish(a)
    end
    local next_due = wakeups.pass_on(a)
    a.reply[2], a.reply[3] = num(next_due or 0), a.has_more and '1' or '0'
    return a.reply
end
