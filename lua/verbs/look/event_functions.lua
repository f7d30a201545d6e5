-- event_functions: which functions tasks are of, for events that do not say it.
-- FLAGS: no-writes
-- ARGV[3...] ids
-- Returns now_us, then a function an id, '' if the task is gone. Where tasks are
-- large there may be fewer: ask for the others again
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local damage = require 'features.damage'

return function(KEYS, ARGV)
    local BYTES_MAX = 1048576 -- looked at
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local reply, ids = {num(now_us)}, {}
    for i = 1, reads.has_large(base) and reads.fitting(base .. keys.TASK, ARGV, 3, BYTES_MAX) or #ARGV - 2 do
        ids[i] = ARGV[i + 2]
    end
    local tasks = reads.fetch(base .. keys.TASK, ids)
    for i = 1, #ids do
        local task = tasks[i]
        reply[#reply + 1] = task and task ~= '-' and task ~= damage.LOST
            and payloads.function_of(task) or ''
    end
    return reply
end
