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
local simple = require 'task.simple'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local measures = require 'features.observing.measures'
local memory_waits = require 'features.values.memory_waits'
local obstacles = require 'features.limits.obstacles'
local slot_taking = require 'features.limits.slot_taking'
local step_waits = require 'features.limits.step_waits'

local find, match, sub = string.find, string.match, string.sub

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
        tally.fence = match(tally.ticket, '^(%d+) %S+$')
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

-- Does what start() does, for the simple tasks (task/simple.lua) from the index `from` on that have the
-- same ticket and function. Returns the index of the first task that it has left.
local function start_simple(c, from, tally)
    local w, ids, texts, argv, handled, reply = c.w, c.ids, c.texts, c.argv, c.handled, c.reply
    local prefix, i = 'ASSIGNED ' .. tally.ticket .. ' ' .. c.worker .. ' ', from
    local text, record, rules, due, stop_time, assigned, running, states, event
    while texts[i] and argv[3 + 2 * i] == argv[3 + 2 * from] and not handled[ids[i]] do
        if texts[i] ~= text then -- Neighbours often have the same record.
            text = texts[i]
            if find(text, prefix, 1, true) ~= 1 or not tally.fence then
                break
            end
            record, rules, due, stop_time = simple.started(text, #prefix + 1, c.now, num(c.now))
            if not record or memory_waits.applies(w, rules, tally.fn, c.now) then
                break
            end
        end
        if i == from then
            assigned = writer.list(w, 'SREM', w.base .. keys.ASSIGNED_OF .. c.worker)
            running = writer.list(w, 'SADD', w.base .. keys.RUNNING_OF .. c.worker)
            states = writer.list(w, 'HSET', w.base .. keys.STATE)
            event = events.id_list(w, 'RUNNING', c.worker, tally.fence)
        end
        local id, n_states = ids[i], #states
        handled[id], reply[i + 1], assigned[#assigned + 1], running[#running + 1] = true, 'OK', id, id
        states[n_states + 1], states[n_states + 2] = id, record
        measures.tally(tally, due, c.now)
        if stop_time then
            put(w, 'ZREM', w.base .. keys.EXPIRY, id)
        end
        if event then
            event[#event + 1] = id
        end
        i = i + 1
    end
    return i
end

-- Returns the word for task i, whatever rules it has.
local function start_any(c, i, tally)
    local id, r = c.ids[i], c.texts[i] and records.decode(c.texts[i])
    if not r or c.handled[id] or r.worker ~= c.worker or r.fence .. ' ' .. r.token ~= tally.ticket then
        return 'STALE'
    end
    c.handled[id] = true
    if r.status == 'ASSIGNED' then
        return start(c.w, id, r, tally, c.now, c.is_paused and math.min(i - 1, 999))
    end
    return r.status == 'RUNNING' and 'OK' or 'STALE'
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 2 do
        ids[#ids + 1] = ARGV[i]
    end
    local c = {w = hooks.writer(base, 'start'), worker = ARGV[3], argv = ARGV, now = now, ids = ids,
               texts = reads.fetch(base .. keys.STATE, ids), is_paused = reads.paused_since(base),
               reply = {num(now_us)},
               handled = {}} -- A call may name a task twice, with an old ticket and the present one.
    local i, tallies = 1, {}
    while ids[i] do
        local tally = read_ticket(c.w, tallies, ARGV[3 + 2 * i])
        local after = c.is_paused and i or start_simple(c, i, tally)
        if after == i then
            c.reply[i + 1], after = start_any(c, i, tally), i + 1
        end
        i = after
    end
    writer.flush(c.w, now)
    return c.reply
end
