-- Tasks that run in steps. A run that is CONTINUED leaves its
-- task QUEUED and due later. A task that waits for a signal is due at its deadline, and
-- a signal makes it due now: so it needs no place of its own.
--
-- The hash :step:ID has `state`; `save`, the ticket and number of the last save; the data
-- of signals under their numbers; and `keys`, digests of the keys of the last signals.
-- Of state and data the rules read only which key encrypts them.
--
-- Fields of the record: saved, there is a state; sent, how many signals came; heard, how
-- many of them ended a wait; woken, the last of these began the present step; awaits, of
-- a task between two steps: its TIME, or a SIGNAL. A task that ends there keeps `awaits`,
-- so that it goes on waiting if it is requeued.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local put = require('base.writer').put
local moves = require 'task.moves'

local match, sub = string.match, string.sub

local steps = {}

-- A wait without a deadline is one of ten years. A task that is due in over five is
-- dormant: workers that drain do not wait for it. This stands outside the table, so that
-- deploy/acl lets those who count write nothing.
steps.DORMANT_MS = 5 * 365 * DAY

steps.TIME, steps.SIGNAL = '1', '2'
steps.SIGNALS_MAX = 100 -- that no wait has taken yet

function steps.key(base, id)
    return base .. keys.STEP_OF .. id
end

-- The task is gone, or begins another life.
function steps.drop(w, id, r)
    r.awaits = nil
    if r.has_state or r.signals_sent then
        put(w, 'UNLINK', steps.key(w.base, id))
        r.has_state, r.signals_sent, r.signals_heard, r.woken = nil, nil, nil, nil
    end
end

function steps.forget_signal(w, id, r)
    if r.woken then
        put(w, 'HDEL', steps.key(w.base, id), r.signals_heard)
        r.woken = nil
    end
end

-- The next run begins without a state. Signals that no wait has taken stay.
function steps.restart(w, id, r)
    r.awaits = nil
    steps.forget_signal(w, id, r)
    if r.has_state then
        put(w, 'HDEL', steps.key(w.base, id), 'state', 'save')
        r.has_state = nil
    end
end

-- r replaces the unique task `was`. A run that goes on keeps its state.
function steps.replace(w, id, r, was)
    r.has_state, r.signals_sent, r.signals_heard, r.woken = was.has_state, was.signals_sent, was.signals_heard, was.woken
    r.seal = r.seal or steps.unheard(r) > 0 and was.seal or nil
    if was.status ~= 'RUNNING' then
        steps.restart(w, id, r)
    end
end

function steps.unheard(r)
    return tonumber(r.signals_sent or 0) - tonumber(r.signals_heard or 0)
end

-- The oldest signal ends the wait.
function steps.hear(r)
    r.signals_heard, r.woken, r.awaits = num(tonumber(r.signals_heard or 0) + 1), '1', steps.TIME
end

-- The record of a task that is held with that ticket, or a false value.
function steps.held_with(base, id, ticket)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    return r and (r.status == 'RUNNING' or r.status == 'ASSIGNED')
        and r.fence .. ' ' .. r.token == ticket and r
end

-- For report: what "CONTINUED[ MATCH] !MS" or "... !signalMS" says, or nil.
function steps.read_word(text, fn)
    local what, ms = match(text, '^CONTINUED[ %d]* !(%l*)(%d+)$')
    if (what == '' or what == 'signal') and #ms <= 12 then
        return {fn = fn, is_ruled = true, ms = tonumber(ms),
                awaits = what == '' and steps.TIME or steps.SIGNAL}
    end
end

-- For report: a run is CONTINUED. payload: "LENGTH:", a state of that length (0: it
-- stays), and what came of the run.
function steps.continue(w, id, r, t, payload, now, turn)
    local length, from = match(payload, '^(%d+):()')
    if not length or from + length - 1 > #payload then
        error({err = 'INVALID report: no length of a state'})
    end
    local outcome = sub(payload, from + length)
    local is_replaced = r.renew_at or r.has_outdated_state -- then the task begins at its first step
    if length ~= '0' and not is_replaced then
        put(w, 'HSET', steps.key(w.base, id), 'state',
            sub(payload, from, from + length - 1))
        r.has_state, r.seal = '1', r.seal or payloads.seal_of(payload, from)
    end
    steps.forget_signal(w, id, r)
    r.start_time, r.stop = r.start_time or num(r.next), now
    r.awaits = not is_replaced and t.awaits or nil
    if r.awaits == steps.SIGNAL and steps.unheard(r) > 0 then
        steps.hear(r)
    end
    local due = (r.woken or r.has_outdated_state) and now or now + t.ms
    if r.stopping then
        r.next = due
        moves.finish(w, id, r, 'STOPPED', now, outcome)
        return
    end
    moves.add_to_history(w, id, r, 'CONTINUED', now, outcome)
    r.suspect_losses, r.losses, r.blameless_losses = nil, nil, nil -- it has not killed its worker
    moves.requeue(w, id, r, due, nil, turn)
end

return steps
