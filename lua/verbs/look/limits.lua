-- limits: what is set, and how many tasks have a slot or wait.
-- FLAGS: no-writes
-- ARGV[3] cursor (0 at first)  ARGV[4] of one limit only: NAME or NAME/KEY
-- Returns now_us, the next cursor (0 at the end), then six a limit: its name, what is
-- set for it ('running=5 rate=100 per=60000 ...'; '': nothing), how many tasks have a
-- slot, how many of these run, how many wait, how many began within `per`. What a
-- NAME counts are tasks that name no key. Refuses: INVALID
-- With the cursor "unset" it returns now_us, 0, and the NAMEs without settings that tasks
-- have passed within a day.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local hooks = require 'features.hooks'
local limits = require 'features.limits'

return function(KEYS, ARGV)
    local base, one = KEYS[1], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if one and not limits.is_name(one) then
        return redis.error_reply('INVALID a limit is NAME or NAME/KEY')
    end
    local reply, w = {num(now_us), '0'}, hooks.writer(base)
    if ARGV[3] == 'unset' then
        for i, name in ipairs(redis.call('ZRANGEBYSCORE', base .. keys.UNSET, num(now - DAY), '+inf',
                                         'LIMIT', '0', '100')) do
            reply[i + 2] = name
        end
        return reply
    end
    local found = {one, one and redis.call('HGET', base .. keys.LIMITS, one) or ''}
    if not one then
        local page = redis.call('HSCAN', base .. keys.LIMITS, ARGV[3], 'COUNT', '100')
        reply[2], found = page[1], page[2]
    end
    for i = 1, #found, 2 do
        local name = found[i]
        local slots = base .. keys.SLOTS_OF .. name
        local n = #reply
        reply[n + 1], reply[n + 2] = name, found[i + 1]
        reply[n + 3] = num(redis.call('ZCARD', slots))
        reply[n + 4] = num(redis.call('ZCOUNT', slots, '1', '+inf'))
        reply[n + 5] = num(limits.count_waiting(base, name))
        reply[n + 6] = num(redis.call('ZCOUNT', base .. keys.STARTS_OF .. name,
            '(' .. num(now - (limits.of(w, name).per or 0)), num(now)))
    end
    return reply
end
