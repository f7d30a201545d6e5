-- outboxes: returns what the relays of a group have reported (features/outbox/relays.lua).
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <paused:0|1> [<relayed:0|1> <keys> <error>]...
--   paused   1 if the relays are paused.
--   relayed  1 if a process has looked after this database within the last half minute.
--   keys     The ids of the keys with which its rows are encrypted, with commas between them.
--   error    Why its rows cannot be sent. It is empty if they can.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local relays = require 'features.outbox.relays'

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local all, is_paused = relays.read(KEYS[1])
    local reply = {num(now_us), is_paused and '1' or '0'}
    for _, one in ipairs(all) do
        local n = #reply
        reply[n + 1] = relays.is_relayed(one, now) and '1' or '0'
        reply[n + 2], reply[n + 3] = one.key_ids, one.fault
    end
    return reply
end
