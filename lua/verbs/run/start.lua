-- start: makes ASSIGNED tasks RUNNING. A worker calls it for tasks that it has prefetched.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> [<id> <ticket>]...
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] id      The id of a task.
--   ARGV[5] ticket  `FENCE TOKEN @FUNCTION`: the ticket of the run, and the task's function. The
--                   function may be left out.
-- Reply: <now_us> [<verdict:OK|STALE|EXPIRED>]...
--   verdict  One word for each task. OK also answers a repeated call. STALE means that the task
--            was stopped, belongs to another worker, or has to wait again because a limit has
--            become stricter, its group is paused, or Redis's clock has gone back.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local measures = require 'features.observing.measures'
local memory_waits = require 'features.values.memory_waits'
local obstacles = require 'features.limits.obstacles'
local slot_taking = require 'features.limits.slot_taking'
local step_waits = require 'features.limits.step_waits'

local match, sub = string.match, string.sub

-- Parses "FENCE TOKEN @FUNCTION". Returns a tally (features/observing/measures.lua), which measures
-- how long the function's tasks have waited. The tally's field `ticket` holds "FENCE TOKEN". Tasks
-- that were assigned together mostly have the same text, so `tallies` caches the tally for each
-- text.
local function read_ticket(w, tallies, text)
    local tally = tallies[text]
    if not tally then
        local ticket, fn = match(text, '^(%d+ %S+) @([%w_.:/-]+)$')
        tally = measures.new_tally(w, 'q', sub(fn or '', 1, 128))
        tally.ticket = ticket or text
        tallies[text] = tally
    end
    return tally
end

-- Starts an ASSIGNED task, unless it has expired or must wait again. Returns the task's word for
-- the reply: OK, EXPIRED or STALE. In a paused group, it goes back with `paused_turn` as its turn.
local function start(w, id, r, tally, now, paused_turn)
    local base, worker = w.base, r.worker
    put(w, 'SREM', base .. keys.ASSIGNED_OF .. worker, id)
    if r.stop_time or r.call_deadline then
        put(w, 'ZREM', base .. keys.EXPIRY, id)
    end
    if (records.deadline(r) or now) < now then
        r.token, r.worker = '-', '-'
        moves.finish(w, id, r, 'EXPIRED', now)
        return 'EXPIRED'
    end
    -- The clock may have gone back since the assignment. A task that is taken from its worker stays
    -- due, as in moves.give_back. One that would begin its first run waits for its time again, as
    -- it would in the queue (verbs/duties/rewind.lua), unless that time counts from its requeue.
    local is_taken = paused_turn or r.limits and obstacles.stop_holder(w, id, r, now)
    local is_early = not is_taken and r.next > now and r.start == 0 and r.stop <= now
    if is_taken or is_early then
        r.token = '-'
        local verb = events.tell_as(w, 'release')
        moves.requeue(w, id, r, is_early and r.next or math.min(r.next, now), nil,
                      paused_turn or nil)
        events.tell_as(w, verb)
        return 'STALE'
    elseif memory_waits.applies(w, r, tally.fn, now) then
        local verb = events.tell_as(w, 'release')
        r.token = '-'
        memory_waits.put_off(w, id, r, tally.fn, nil, now)
        events.tell_as(w, verb)
        return 'STALE'
    end
    measures.tally(tally, r.next, now)
    r.status, r.start, r.stop = 'RUNNING', now, 0
    if r.own_limits then
        step_waits.wake(w, id, r)
    end
    if r.limits then
        slot_taking.note_start(w, id, r, now)
    end
    moves.save(w, id, r)
    events.tell(w, id, r)
    put(w, 'SADD', base .. keys.RUNNING_OF .. worker, id)
    return 'OK'
end

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 2 do
        ids[#ids + 1] = ARGV[i]
    end
    local w, reply, tallies = hooks.writer(base, 'start'), {num(now_us)}, {}
    local states = reads.fetch(base .. keys.STATE, ids)
    local is_paused = reads.paused_since(base)
    local handled = {} -- A call may name a task twice, with an old ticket and the present one.
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i])
        local tally, verdict = read_ticket(w, tallies, ARGV[3 + 2 * i]), 'STALE'
        if r and not handled[id] and r.worker == worker
            and r.fence .. ' ' .. r.token == tally.ticket then
            handled[id] = true
            if r.status == 'RUNNING' then
                verdict = 'OK'
            elseif r.status == 'ASSIGNED' then
                verdict = start(w, id, r, tally, now, is_paused and math.min(i - 1, 999))
            end
        end
        reply[#reply + 1] = verdict
    end
    writer.flush(w, now)
    return reply
end
