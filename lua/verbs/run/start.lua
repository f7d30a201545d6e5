-- start: ASSIGNED -> RUNNING, of tasks the worker had prefetched.
-- A task is released, and is STALE, if one of its limits has become stricter.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4...] two a task: id, ticket ('fence token');
-- behind it ' @FUNCTION', which an older worker does not tell
-- Returns now_us, then a word a task: OK (also when it was started before by a
-- call whose answer got lost), STALE (stopped, or not its own any more) or
-- EXPIRED
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local events = require 'features.events'
local hooks = require 'features.hooks'
local limits = require 'features.limits'
local measures = require 'features.measures'

local match, sub = string.match, string.sub

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 2 do
        ids[#ids + 1] = ARGV[i]
    end
    local w, reply = hooks.writer(base, 'start'), {num(now_us)}
    local states = reads.fetch(base .. keys.STATE, ids)
    local seen, said = {}, {}

    -- The ticket, and where runs of the function are counted.
    local function read_ticket(text)
        local t = said[text]
        if not t then
            local ticket, fn = match(text, '^(%d+ %S+) @([%w_.:/-]+)$')
            t = measures.new_tally(w, 'q', sub(fn or '', 1, 128))
            t.ticket = ticket or text
            said[text] = t
        end
        return t.ticket, t
    end

    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        local word = 'STALE'
        local ticket, t = read_ticket(ARGV[3 + 2 * i])
        local own = r and not seen[id] and r.worker == worker
            and r.fence .. ' ' .. r.token == ticket
        seen[id] = seen[id] or own -- a stale ticket says nothing of others
        if own and r.status == 'RUNNING' then
            word = 'OK'
        elseif own and r.status == 'ASSIGNED' then
            put(w, 'SREM', base .. keys.ASSIGNED_OF .. worker, id)
            if r.stop_time then
                put(w, 'ZREM', base .. keys.EXPIRY, id)
            end
            if (records.deadline(r) or now) < now then
                word = 'EXPIRED'
                r.token, r.worker = '-', '-'
                moves.finish(w, id, r, 'EXPIRED', now)
            elseif r.limits and limits.is_tightened(w, r) then
                r.token = '-'
                local verb = events.tell_as(w, 'release')
                moves.requeue(w, id, r, r.next, nil, limits.step_back(w, id, r))
                events.tell_as(w, verb)
            else
                word = 'OK'
                measures.tally(t, r.next, now)
                r.status, r.start, r.stop = 'RUNNING', now, 0
                if r.limits then
                    limits.note_start(w, id, r, now)
                end
                moves.save(w, id, r)
                events.tell(w, id, r)
                put(w, 'SADD', base .. keys.RUNNING_OF .. worker, id)
            end
        end
        reply[#reply + 1] = word
    end
    writer.flush(w, now)
    return reply
end
