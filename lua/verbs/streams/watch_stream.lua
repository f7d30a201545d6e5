-- watch_stream: does what read_stream does. If the caller then has all entries, the same call asks
-- that it be woken when more come (features/observing/watch.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <after> <waiter>
--   ARGV[3] id      The id of a task.
--   ARGV[4] after   The id of the last entry that the caller has, or 0.
--   ARGV[5] waiter  The name of the caller, as for `watch`.
-- Reply: <now_us> <next:call|wait|end> <status> [<entry>]...
--   next    `call` means that more entries follow. `wait` means that the task goes on, and `end`
--           that it has ended.
--   status  The status of the task.
--   entry   An entry as JSON, which may be encrypted.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local keys = require 'base.keys'
local protocol = require 'base.protocol'
local records = require 'base.records'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local streams = require 'features.observing.streams'
local watch = require 'features.observing.watch'

return function(KEYS, ARGV)
    local base, id, waiter = KEYS[1], ARGV[3], ARGV[5] or ''
    local now, now_us = protocol.enter(ARGV, base)
    if not watch.is_name(waiter) then
        return redis.error_reply('INVALID waiter: must have 2 to 20 digits')
    end
    local reply, r = streams.page(base, id, ARGV[4] or '', now_us)
    if not r or reply[2] == 'call' then
        return reply
    end
    local w, before = hooks.writer(base, 'watch_stream'), r.watch
    writer.check_type(base .. keys.WATCHERS_OF .. id, 'zset')
    if not before then -- The last change may have had no time to wake all waiters.
        watch.note(w, id, {}, true)
        watch.wake(w)
    end
    if reply[2] == 'wait' and r.status ~= 'BROKEN' then
        r.watch = watch.add(base, id, before, waiter, true, now)
        if r.watch ~= before then
            redis.call('HSET', base .. keys.STATE, id, records.encode(r))
        end
    end
    return reply
end
