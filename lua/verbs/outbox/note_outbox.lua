-- note_outbox: stores in the schedule by which workers of 0.3.0 relay an outbox what they have left
-- in its table (features/outbox/relays.lua). It does nothing if the group has no such schedule.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <age> <refused>
--   ARGV[3] age      How many ms ago the oldest unsent row was inserted. It is empty if all rows
--                    are sent.
--   ARGV[4] refused  How many rows have an error.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local RELAY = require('base.records').RELAY
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, age, refused = KEYS[1], ARGV[3] or '', ARGV[4] or ''
    local now, now_us = protocol.enter(ARGV, base)
    if not string.find(age, '^%d*$') or not string.find(refused, '^%d+$') or #age > 13
        or #refused > 13 then
        return redis.error_reply('INVALID note_outbox takes two numbers of up to 13 digits')
    end
    local r, _, refusal = reads.live_task(base, RELAY)
    local since = age ~= '' and num(math.max(now - age, 0)) or nil
    local n = refused ~= '0' and refused or nil
    if not refusal and (r.unsent_since ~= since or r.refused_rows ~= n) then
        local w = hooks.writer(base, 'note_outbox')
        r.unsent_since, r.refused_rows = since, n
        moves.save(w, RELAY, r)
        writer.flush(w, now)
    end
    return {num(now_us), 'OK'}
end
