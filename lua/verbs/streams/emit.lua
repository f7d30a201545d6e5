-- emit: adds values to the stream of a running task (features/observing/streams.lua), and wakes its
-- followers.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <n> <origin> <value> [<origin> <value>]...
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] n       The number of the first value within the run, from 1 on. If the worker skips
--                   numbers, followers are told that they have missed values.
--   ARGV[8] origin  Where the function has emitted the value:
--                   - `=NAME`: in that step of a workflow.
--                   - A number: it is the run's Nth value outside of steps. A replay emits the
--                     same ones again.
--                   - Empty: outside of steps, and no replay emits it again.
--   ARGV[9] value   The value, as a JSON object that may be encrypted.
-- Reply: <now_us> <verdict:OK|STALE>
--   verdict  STALE means that the run no longer belongs to the worker.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local steps = require 'features.workflows.steps'
local streams = require 'features.observing.streams'

local find = string.find

local BYTES_MAX = 131072 -- of the values of one call. Each may push many small ones out.
local ORIGIN_MAX = 129

local function is_number(text)
    return #text <= 15 and find(text, '^[1-9]%d*$')
end

local function are_valid(argv)
    if #argv < 7 or #argv % 2 == 0 or #argv > 5 + 2 * bounds.STEP or not is_number(argv[5]) then
        return false
    end
    local bytes = 0
    for i = 6, #argv, 2 do
        local origin, object = argv[i], argv[i + 1]
        bytes = bytes + #object
        if not (origin == '' or is_number(origin) or #origin <= ORIGIN_MAX and find(origin, '^=%C+$'))
            or not find(object, '^{"') then
            return false
        end
    end
    return bytes <= BYTES_MAX
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    if not are_valid(ARGV) then
        return redis.error_reply('INVALID emit takes a number, and 1 to 250 values of 128 KiB '
            .. 'together, each a JSON object after its origin')
    end
    local r = steps.held_with(base, id, ARGV[4])
    if not r then
        return {num(now_us), 'STALE'}
    elseif r.copy_of then
        return redis.error_reply('INVALID a broadcast has no stream')
    end
    local w, s = hooks.writer(base, 'emit'), streams.open(base, id, r)
    if not s then
        writer.check_type(streams.key(base, id), 'hash')
    elseif not r.emitted then -- The scripts of 0.3 delete a task without its stream.
        streams.drop(w, id)
    end
    for i = 6, #ARGV, 2 do
        streams.add_value(w, r, s, ARGV[5] + (i - 6) / 2, ARGV[i], ARGV[i + 1])
    end
    streams.save(w, r, s)
    moves.save(w, id, r)
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
