-- save_state: RUNNING, with a state that later runs of the task get.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4] ticket ('fence token')
-- ARGV[5] which save of this run it is: a call that comes late overwrites no later one
-- ARGV[6] the state
-- Returns now_us, then OK, AGAIN or STALE. Refuses: INVALID
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local steps = require 'features.steps'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local base, id, ticket, state = KEYS[1], ARGV[3], ARGV[4], ARGV[6]
    local now, now_us = protocol.enter(ARGV)
    if not find(ARGV[5], '^%d+$') or #state == 0 or #state > bounds.PAYLOAD_MAX / 2 then
        return redis.error_reply('INVALID a number and a state are wanted')
    end
    local r, key = steps.held_with(base, id, ticket), steps.key(base, id)
    if not r then
        return {num(now_us), 'STALE'}
    end
    local by, n = match(r.has_state and redis.call('HGET', key, 'save') or '', '^(.*) (%d+)$')
    if by == ticket and tonumber(n) >= tonumber(ARGV[5]) then
        return {num(now_us), 'AGAIN'}
    end
    local w = hooks.writer(base, 'save_state')
    put(w, 'HSET', key, 'state', state)
    put(w, 'HSET', key, 'save', ticket .. ' ' .. ARGV[5])
    local seal = r.seal or payloads.seal_of(state)
    if not r.has_state or seal ~= r.seal then
        r.has_state, r.seal = '1', seal
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
