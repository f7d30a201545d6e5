-- change_batch: closes, stops or deletes a batch. Call it on the group main, which is the
-- home of all batches. The verb does not change the members: the caller stops or deletes them.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <name> <change:close|stop|delete>
--   ARGV[3] name    The name of the batch.
--   ARGV[4] change  After `close`, only running tasks may add members, and the batch ends with
--                   its last one. After `stop`, nobody may, and it ends STOPPED. After `delete`,
--                   it is gone, and the tasks that wait for it are told.
-- Reply: <now_us> [<part>]...
--   part  A part that has members of the batch.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batch_home = require 'features.links.batch_home'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, name, change = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    local w, batch = hooks.writer(base, 'change_batch'), batch_home.load(base, name)
    if not batch then
        return redis.error_reply('NOTFOUND no such batch')
    elseif change == 'delete' then
        batch_home.delete(w, now, batch)
    elseif change == 'close' or change == 'stop' then
        batch_home.close(w, now, batch, change == 'stop' and 'STOPPED' or 'COMPLETED')
    else
        return redis.error_reply('INVALID the change must be close, stop or delete')
    end
    writer.flush(w, now)
    return {num(now_us), unpack(batch.parts)}
end
