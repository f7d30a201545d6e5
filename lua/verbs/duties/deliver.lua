-- deliver: messages from other groups to tasks of this one. Each may come
-- twice.
-- link: FROM (GROUP/ID) waits for task ID of this group; if that has ended, a
-- message says so. word: @ and the child's mark (`born`), or -. A requeued child
-- adds @all, or @ and the mark of requeue_task: an end without it counts as COMPLETED
-- ended: FROM, on which ID may depend, has ended; word: as what, and the child's
-- mark, STATUS@MARK
-- An ID @NAME is a batch: see features/batch_home.lua
-- FLAGS: allow-oom
-- ARGV[3...] four a message: kind, id, from, word
-- Returns now_us, how many
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local batches = require 'features.batches'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.kept_ids'

local find, sub = string.find, string.sub

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local own = dependencies.own_group(base)
    local w, recs = hooks.writer(base, 'deliver'), {}
    local n = 0
    for i = 3, #ARGV, 4 do
        local kind, id, from, word = ARGV[i], ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]
        n = n + 1
        if find(id, '^@') then
            batches.send(w, now, kind, own, sub(id, 2), word, from)
        elseif kind == 'ended' then
            dependencies.parent_ended(w, id, from, word, now, recs)
        elseif kind == 'link' and string.find(from, '^[^/ ]+/[^/ ]+$') then
            local r, born, counts = recs[id], string.match(word, '^@(%d+)@?(%w*)$')
            if not r then
                r = reads.look_up(base, id)
                recs[id] = r -- what follows in this call builds on it
            end
            local text = not r and (redis.call('HGET', base .. keys.STATE, id)
                                    or kept_ids.kept_record(base, kept_ids.hours_of(base, now), id))
            r = r or text and records.decode(text) -- pruned: what it ended as
            local key, score = base .. keys.CHILDREN_OF .. id, dependencies.untold(born)
            if not r or ENDED[r.status] then
                local status = r and r.status or 'GONE'
                if born and counts ~= ''
                    and not (r and (counts == 'all' or counts == r.requeue_mark)) then
                    status = 'COMPLETED'
                end
                dependencies.post(w, now, 'ended', from, own .. '/' .. id,
                     born and status .. '@' .. born or status)
                -- A failed parent notes the child as told, for a requeue with dependents.
                score = recs[id] and status ~= 'COMPLETED'
                    and not redis.call('ZSCORE', key, from) and '1'
            end
            if score then
                put(w, 'ZADD', key, score, from)
                if not r.has_children then
                    r.has_children = '1'
                    moves.save(w, id, r)
                end
            end
        end
    end
    writer.flush(w, now)
    return {num(now_us), num(n)}
end
