-- join_batch: a client is about to queue members or callbacks of batches. Makes those
-- that are not there. KEYS[1] is their home, the group main.
-- FLAGS:
-- ARGV[3] the part that the tasks go to  ARGV[4] 1: the client is a running task, and
-- may add to a closed batch  ARGV[5...] batch=NAME or behind=NAME, as in their rules
-- Returns now_us, the tickets for ARGV[3] of queue_task, then parts. A run delivers the
-- messages of these and calls once more: its batch seems to have ended, but the run may
-- be a member that was requeued. Refuses: INVALID
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'

local find, format, match = string.find, string.format, string.match

return function(KEYS, ARGV)
    local base, part, is_run = KEYS[1], ARGV[3] or '', ARGV[4] == '1'
    local now, now_us = protocol.enter(ARGV, base)
    if dependencies.own_group(base) ~= batches.HOME or #part > 128 or not find(part, '^[%w_.~-]+$') then
        return redis.error_reply('INVALID call it for the group main, and name a part')
    end
    local w, reply, tickets, seen = hooks.writer(base, 'join_batch'), {num(now_us), ''}, {}, {}
    for i = 5, #ARGV do
        local kind, name = match(ARGV[i], '^(%l+)=(.*)$')
        if not name or not batches.is_name(name) then
            return redis.error_reply('INVALID a batch is 1 to 64 of A-Za-z0-9_.:-')
        elseif not seen[ARGV[i]] then
            seen[ARGV[i]] = true
            local word, life = batch_home.join(w, now, now_us, name, kind == 'batch' and part,
                                            is_run)
            if kind == 'batch' then
                tickets[#tickets + 1] = format(' %s=%s,%s', name, word, life)
            end
            if kind == 'batch' and is_run and word == 'ended' and #reply < bounds.STEP then
                for _, other in ipairs(batch_home.load(base, name).parts) do
                    reply[#reply + 1] = other
                end
            end
        end
    end
    writer.flush(w, now)
    reply[2] = '|' .. table.concat(tickets)
    return reply
end
