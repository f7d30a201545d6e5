-- save_state: stores the state of a running task. Later runs of the task begin with that state.
-- FLAGS: allow-oom
--
--   ARGV[3]  the id
--   ARGV[4]  the ticket, "FENCE TOKEN"
--   ARGV[5]  the number of this save within the run. It keeps a call that arrives late from
--            overwriting a newer state
--   ARGV[6]  the state
-- Returns now_us, and OK, STALE, or AGAIN if this save or a newer one is stored already.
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
    local base, id, ticket, number, state = KEYS[1], ARGV[3], ARGV[4], ARGV[5], ARGV[6]
    local now, now_us = protocol.enter(ARGV)
    if not find(number, '^%d+$') or #state == 0 or #state > bounds.PAYLOAD_MAX / 2 then
        return redis.error_reply('INVALID a number and a state are wanted')
    end
    local r, key = steps.held_with(base, id, ticket), steps.key(base, id)
    if not r then
        return {num(now_us), 'STALE'}
    end
    local last_ticket, last_number = match(r.has_state and redis.call('HGET', key, 'save') or '',
                                           '^(.*) (%d+)$')
    if last_ticket == ticket and tonumber(last_number) >= tonumber(number) then
        return {num(now_us), 'AGAIN'}
    end
    local w = hooks.writer(base, 'save_state')
    put(w, 'HSET', key, 'state', state)
    put(w, 'HSET', key, 'save', ticket .. ' ' .. number)
    -- If the state is encrypted, only a worker with the key may get the next run.
    local seal = r.seal or payloads.seal_of(state)
    if not r.has_state or seal ~= r.seal then
        r.has_state, r.seal = '1', seal
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
