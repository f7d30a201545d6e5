-- settle: tells children of ended tasks that the script which ended them left
-- for later, because there were too many for one step.
-- FLAGS: allow-oom
-- ARGV[3] at most so many parents
-- Returns now_us, how many, 1 if there may be more
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit = tonumber(ARGV[3])
    local w = hooks.writer(base, 'settle')
    local ids = redis.call('ZRANGE', base .. keys.ENDINGS, 0, limit - 1)
    local states = reads.fetch(base .. keys.STATE, ids)
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        local parent, status = string.match(id, '^(%S+) (%u+~?%d*) %d')
        if parent then -- a life that is over: see end_life
            w.ended[#w.ended + 1] = {parent, status, id}
            w.demands[base .. keys.ENDING_OF .. id] = 'zset'
            w.family = true
        elseif r and ENDED[r.status] then
            w.ended[#w.ended + 1] = {id, r.status}
            w.family = true
        else
            put(w, 'ZREM', base .. keys.ENDINGS, id)
        end
    end
    writer.flush(w, now)
    local left = redis.call('EXISTS', base .. keys.ENDINGS)
    return {num(now_us), num(#ids), num(left)}
end
