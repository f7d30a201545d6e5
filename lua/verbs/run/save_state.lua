-- save_state: stores the state of a running task. Later runs of the task begin with that state.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <save> <state>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] save    The number of this save within the run. It keeps a call that arrives late
--                   from overwriting a newer state.
--   ARGV[6] state   The state, as JSON.
-- Reply: <now_us> <verdict:OK|AGAIN|STALE>
--   verdict  AGAIN means that this save or a later one is stored. STALE means that the run no
--            longer belongs to the worker.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local simple = require 'task.simple'
local hooks = require 'features.hooks'
local steps = require 'features.workflows.steps'
local streams = require 'features.observing.streams'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local base, id, ticket, number, state = KEYS[1], ARGV[3], ARGV[4], ARGV[5], ARGV[6]
    local now, now_us = protocol.enter(ARGV)
    if not find(number, '^%d+$') or #state == 0 or #state > bounds.PAYLOAD_MAX / 2 then
        return redis.error_reply('INVALID save_state takes the number of the save, and a state '
            .. 'of 1 byte to 512 KiB')
    end
    local key, text = steps.key(base, id), redis.call('HGET', base .. keys.STATE, id)
    local saved = text and find(text, 'RUNNING ' .. ticket .. ' ', 1, true) == 1
        and find(ticket, '^%d+ %S+$') and simple.saved(text, payloads.seal_of(state))
    if saved then -- Only the first of these writes can fail.
        redis.call('HSET', key, 'state', state, 'save', ticket .. ' ' .. number)
        redis.call('HSET', base .. keys.STATE, id, saved)
        return {num(now_us), 'OK'}
    end
    local r = steps.held_with(base, id, ticket, text)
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
    if r.emitted then
        streams.on_store(w, id, r)
    end
    -- If the state is encrypted, only a worker with the key may get the next run.
    local seal = r.seal or payloads.seal_of(state)
    if not r.has_state or seal ~= r.seal then
        r.has_state, r.seal = '1', seal
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
