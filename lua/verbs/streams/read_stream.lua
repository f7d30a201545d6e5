-- read_stream: returns entries of a task's stream (features/observing/streams.lua). A follower
-- begins with this call, so that it can read the stream of an ended task while Redis takes no
-- writes.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id> <after>
--   ARGV[3] id     The id of a task.
--   ARGV[4] after  The id of the last entry that the caller has, or 0.
-- Reply: <now_us> <next:call|wait|end> <status> [<entry>]...
--   next    `call` means that more entries follow. `wait` means that the task goes on, and `end`
--           that it has ended.
--   status  The status of the task.
--   entry   An entry as JSON, which may be encrypted.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local protocol = require 'base.protocol'
local streams = require 'features.observing.streams'

return function(KEYS, ARGV)
    local _, now_us = protocol.enter(ARGV, KEYS[1])
    return (streams.page(KEYS[1], ARGV[3], ARGV[4] or '', now_us))
end
