-- delete_task: QUEUED or ended -> gone, with its runs; its id is free again.
-- What depends on a QUEUED one fails: it was deleted.
-- FLAGS: allow-oom
-- ARGV[3] id
-- Returns now_us, OK. Refuses: NOTFOUND, STATE (the status is the last word)
local base, id = KEYS[1], ARGV[3]
local now, now_us = enter(ARGV, base)
local r, task = look_up(base, id)
if not r or r.of then
    return redis.error_reply('NOTFOUND no such task')
end
if r.status == 'ASSIGNED' or r.status == 'RUNNING' then
    return redis.error_reply('STATE stop it first: it is ' .. r.status)
end
local w = writer(base, 'delete_task')
leave(w, id, r, task)
if r.limits and not ENDED[r.status] then
    limits.free_slots(w, id, r)
end
if r.batch and not ENDED[r.status] then
    batches.end_member(w, r, 'DELETED')
end
tell(w, id, {status = 'GONE', worker = '-', fence = r.fence}, function_of(task))
batches.drop_held(w, id, r)
erase(w, id, r)
put(w, 'UNLINK', base .. ':run:' .. id)
put(w, 'UNLINK', base .. ':parents:' .. id)
local refusal = r.kids and end_life(
    w, id, ENDED[r.status] and r.status or 'DELETED', now, now_us, true)
if refusal then
    return refusal
end
flush(w, now)
redis.call('UNLINK', base .. ':children:' .. id)
return {num(now_us), 'OK'}
