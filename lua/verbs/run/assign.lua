-- assign: gives a worker tasks that are due. They become RUNNING as long as the worker has room
-- to start them. Further tasks become ASSIGNED, which means prefetched.
--
-- The highest priority goes first, and within a priority the task that has been due longest. No
-- task starts after its stop_time. If the worker does not know the function of a due task, the
-- task is parked for other workers, so that it does not block the queue. The worker's copies of
-- broadcasts always become RUNNING, and do not count against its room for other tasks.
-- FLAGS: allow-oom
--
-- ARGV[3]     the worker
-- ARGV[4]     the token for these tasks. Each task gets a ticket, "FENCE TOKEN", with which the
--             worker later proves that the run is its own. FENCE is the time of the assignment
-- ARGV[5]     "SLOTS[ [s][r][o][ COPIES]]":
--               SLOTS   how many tasks the worker can start
--               s       the worker already holds a suspect: a task that may have killed a worker
--               r       the worker rests: it takes nothing new, not even copies of broadcasts
--               o       the worker collects tasks for one call of the function ARGV[7], so it
--                       takes no tasks of other functions
--               COPIES  how many copies of broadcasts the worker has room for (default: all)
-- ARGV[6]     how many tasks to prefetch
-- ARGV[7...]  the functions that the worker knows, and FUNCTION@KEY for each encryption key that
--             it has. With the word !zone, the worker takes no task that was parked because a
--             worker lacked the task's time zone
--
-- Returns now_us, when the next task is due (ms, or 0 for none), and 1 if the worker should
-- call again at once. Then come three values for each task: id, record and payload. Joining
-- them into one string would cost 30 % more, because Lua would copy each payload.
-- Refuses: LEASE
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local breaker = require 'features.breaker'
local assignment = require 'assigning.assignment'
local hand_out = require 'assigning.hand_out'
local pick = require 'assigning.pick'
local queues = require 'assigning.queues'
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
    queues.catch_up(a)
    queues.put_in_order(a)

    -- Take tasks.
    hand_out.broadcasts(a)
    if a.collects then
        pick.of_one_function(a)
    else
        pick.in_order(a)
    end
    if a.breakers then
        breaker.save_changes(a.w, a.breakers, now)
    end

    -- Write, and wake other workers for the tasks that are left.
    wakeups.announce_keys(a)
    writer.flush(a.w, now)
    local next_due = wakeups.pass_on(a)
    a.reply[2], a.reply[3] = num(next_due or 0), a.has_more and '1' or '0'
    return a.reply
end
