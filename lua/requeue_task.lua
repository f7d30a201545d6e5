-- requeue_task: any end state -> QUEUED, due now: a new life. Its last run goes
-- to the history. Failures and losses are counted anew, runs on request. If its
-- stop_time has passed it runs once (with the retries that it has).
-- FLAGS:
-- ARGV[3] id  ARGV[4] 1: count its runs anew
-- ARGV[5] a mark (a number) of this requeueing, or absent: the same mark again
-- (its answer was lost) changes nothing, whatever has become of the task since
-- Returns now_us, OK, or ONCE: its stop_time has passed. Refuses: NOTFOUND, STATE
-- (the status is the last word), EXISTS (another task has its unique key)
local base, id = KEYS[1], ARGV[3]
local now, now_us = enter(ARGV, base)
local r, task = look_up(base, id)
if not r then
    return redis.error_reply('NOTFOUND no such task')
end
local mark = ARGV[5]
if mark and r.again == mark then
    return {num(now_us), r.late and 'ONCE' or 'OK'}
end
if mark and not string.find(mark, '^%d+$') then
    return redis.error_reply('INVALID a mark is a number')
end
if not ENDED[r.status] then
    return redis.error_reply('STATE it is ' .. r.status)
end
local w, ended = writer(base, 'requeue_task'), r.status
local taken = r.unique and unique.take_again(w, id, r, now)
if taken then
    return taken
end
reopen(w, id, r)
if r.batch then
    batches.requeue_member(w, r)
end
r.again = mark
if ARGV[4] == '1' then
    r.run = nil
end
if ARGV[4] == '1' or ended == 'COMPLETED' then -- others go on from their state
    steps.drop(w, id, r)
end
r.late = r.expire and tonumber(r.expire) < now and '1' or nil
requeue(w, id, r, now, task, now_us % 1000)
local refusal = r.kids and end_life(w, id, ended, now, now_us)
if refusal then
    return refusal
end
flush(w, now)
return {num(now_us), r.late and 'ONCE' or 'OK'}
