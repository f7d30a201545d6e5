-- batches: looks at batches. The caller adds up what the parts of one have counted.
-- FLAGS: no-writes
-- ARGV[3] name, or absent  ARGV[4] life, or absent
-- Returns now_us, and then, at the home (the group main):
-- without a name: up to 100 names: closed ones, then the latest open and ended ones;
-- with a name: open, closed, stopped or ended; life; when it ended (ms, 0); its parts.
-- With a life, at one of these parts: how many members have not ended, are COMPLETED,
-- FAILED, TIMEOUT, STOPPED, EXPIRED, were deleted before their end, and end in a day
-- Refuses: NOTFOUND
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'

return function(KEYS, ARGV)
    local base, name, life = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if life then
        local c = batches.decode(redis.call('HGET', base .. keys.BATCHED, name) or '')
        if c.life ~= tonumber(life) then
            c = batches.decode('')
        end
        return {num(now_us), num(c.pending), num(c.COMPLETED), num(c.FAILED), num(c.TIMEOUT),
                num(c.STOPPED), num(c.EXPIRED), num(c.DELETED), num(batches.per_day(c, now))}
    elseif name then
        local b = batch_home.load(base, name)
        return b and {num(now_us), batch_home.state(b), b.life, b.ended or '0', unpack(b.parts)}
            or redis.error_reply('NOTFOUND no such batch')
    end
    local key, at = base .. keys.BATCHES, num(now + batch_home.ASK_MS)
    local names = redis.call('ZRANGE', key, '-inf', at, 'BYSCORE', 'LIMIT', '0', '50')
    table.sort(names)
    for _, other in ipairs(redis.call('ZRANGE', key, '+inf', '(' .. at, 'BYSCORE', 'REV',
                                      'LIMIT', '0', num(100 - #names))) do
        names[#names + 1] = other
    end
    return {num(now_us), unpack(names)}
end
