-- progress: RUNNING, and its output so far, for whoever looks at it.
-- FLAGS:
-- ARGV[3] worker  ARGV[4...] three a task: id, ticket ('fence token'), what
-- there is (JSON)
-- Returns now_us, then a word a task: OK or STALE
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local watch = require 'features.watch'

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 3 do
        ids[#ids + 1] = ARGV[i]
    end
    local states = reads.fetch(base .. keys.STATE, ids)
    local w, reply = hooks.writer(base, 'progress'), {num(now_us)}
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        local word = 'STALE'
        if r and r.status == 'RUNNING' and r.worker == worker
            and r.fence .. ' ' .. r.token == ARGV[2 + 3 * i] then
            word = 'OK'
            if not r.has_live_output or r.watch == watch.FOLLOWED then
                r.has_live_output = '1'
                moves.save(w, id, r)
            end
            put(w, 'HSET', base .. keys.RUN, id, ARGV[3 + 3 * i])
        end
        reply[#reply + 1] = word
    end
    writer.flush(w, now)
    return reply
end
