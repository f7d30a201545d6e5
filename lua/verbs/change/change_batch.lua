-- change_batch: changes a batch at its home, the group main. The caller changes the
-- members. close: only runs may add tasks, and it ends with its last one. stop: nobody
-- may add tasks, and it ends STOPPED. delete: it is gone, and its callbacks hear that.
-- FLAGS: allow-oom
-- ARGV[3] name  ARGV[4] close, stop or delete
-- Returns now_us, then its parts. Refuses: NOTFOUND, INVALID
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batch_home = require 'features.batch_home'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, verb = KEYS[1], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    local w, b = hooks.writer(base, 'change_batch'), batch_home.load(base, ARGV[3])
    if not b then
        return redis.error_reply('NOTFOUND no such batch')
    elseif verb == 'delete' then
        batch_home.delete(w, now, b)
    elseif verb == 'close' or verb == 'stop' then
        batch_home.close(w, now, b, verb == 'stop' and 'STOPPED' or 'COMPLETED')
    else
        return redis.error_reply('INVALID it is close, stop or delete')
    end
    writer.flush(w, now)
    return {num(now_us), unpack(b.parts)}
end
