-- close_offer: a worker takes its offer back, see features/offers.lua. If a task has taken
-- the offer, the reply brings that task, whether or not it is under way already.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4] the offer's number, without a sign
-- Returns now_us; then, of that task: id, state record, task
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local offers = require 'features.offers'

local find = string.find

return function(KEYS, ARGV)
    local HELD_READ = 500 -- more than a worker holds while it offers
    local base, worker = KEYS[1], ARGV[3]
    local _, now_us = protocol.enter(ARGV)
    local reply = {num(now_us)}
    if redis.pcall('ZREM', base .. keys.IDLE, worker) == 1 then
        return reply
    end
    local ids = ranges.some_of(base .. keys.RUNNING_OF .. worker, '0', HELD_READ)
    local mark = ' h' .. ARGV[4] .. ' ' .. worker .. ' '
    for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local task = text and find(text, mark, 1, true)
            and redis.call('HGET', base .. keys.TASK, ids[i])
        if task then
            reply[2], reply[3], reply[4] = ids[i], text, task
            offers.drop_unread(base, worker)
            break
        end
    end
    return reply
end
