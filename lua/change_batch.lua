-- change_batch: changes a batch at its home, the group main. The caller changes the
-- members. close: only runs may add tasks, and it ends with its last one. stop: nobody
-- may add tasks, and it ends STOPPED. delete: it is gone, and its callbacks hear that.
-- FLAGS: allow-oom
-- ARGV[3] name  ARGV[4] close, stop or delete
-- Returns now_us, then its parts. Refuses: NOTFOUND, INVALID
local base, verb = KEYS[1], ARGV[4]
local now, now_us = enter(ARGV, base)
local w, b = writer(base, 'change_batch'), batches.load(base, ARGV[3])
if not b then
    return redis.error_reply('NOTFOUND no such batch')
elseif verb == 'delete' then
    batches.delete(w, now, b)
elseif verb == 'close' or verb == 'stop' then
    batches.close(w, now, b, verb == 'stop' and 'STOPPED' or 'COMPLETED')
else
    return redis.error_reply('INVALID it is close, stop or delete')
end
flush(w, now)
return {num(now_us), unpack(b.parts)}
