-- change_outbox: wakes, pauses or resumes the relays of a group, or forgets their databases
-- (features/outbox/relays.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <change:wake|pause|resume|forget>
--   ARGV[3] change  What to do.
-- Reply: <now_us> <databases>
--   databases  How many databases the group had.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local relays = require 'features.outbox.relays'

return function(KEYS, ARGV)
    local base, change = KEYS[1], ARGV[3]
    local _, now_us = protocol.enter(ARGV, base)
    local all, key = relays.read(base), base .. keys.SETTINGS
    if change == 'pause' then
        redis.call('HSET', key, 'outbox_paused', '1')
    elseif change == 'forget' then
        redis.call('HDEL', key, 'outbox', 'outbox_paused')
    elseif change == 'wake' or change == 'resume' then
        if change == 'resume' then
            redis.call('HDEL', key, 'outbox_paused')
        end
        for _, one in ipairs(all) do
            relays.wake(base, one)
        end
    else
        return redis.error_reply('INVALID the change is wake, pause, resume or forget')
    end
    return {num(now_us), num(#all)}
end
