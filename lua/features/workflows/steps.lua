-- Lets a task run in steps. A run that ends as CONTINUED saves a state, and the task is
-- QUEUED again for its next step. It waits either for a time or for a signal. A task that
-- waits for a signal is due at its deadline, and a signal makes it due at once. So waiting
-- tasks need no set of their own.
--
-- The hash :step:ID has these fields:
--   state    the saved state
--   save     "FENCE TOKEN NUMBER": which run saved the state last, and the number of that save.
--            It is steps.RETIRED if the state is only to be looked at, and no run gets it
--   1, 2...  the data of each signal, under its number
--   keys     digests of the keys that senders gave the last signals, to recognize a repeated one
-- features/workflows/signals.lua adds fields for the signals that have a name.
-- Scripts pass states and data on as bytes, and read only which key encrypts them.
--
-- Fields of a record:
--   has_state      a state is saved
--   signals_sent   how many signals the task has received
--   signals_heard  how many of them have ended a wait
--   signal_key     the oldest encryption key that the stored signals need, for `stint key check`
--   woken          the last signal that was heard began the current step
--   awaits         between two steps: TIME or SIGNAL. A task that ends there keeps this field,
--                  so that it goes on waiting if it is requeued
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local put = require('base.writer').put
local moves = require 'task.moves'
local recent = require 'task.recent'
local series = require 'task.series'
local journal = require 'features.workflows.journal'

local match, sub = string.match, string.sub

local steps = {}

-- A wait without a deadline lasts ten years. A task that is due in more than five years is
-- *dormant*, and a worker that drains its group does not wait for it.
steps.DORMANT_MS = 5 * 365 * DAY

steps.TIME, steps.SIGNAL = '1', '2' -- the values of r.awaits
steps.RETIRED = 'retired'
steps.SIGNALS_MAX = 100             -- how many unheard signals a task can have

local MS_DIGITS = 12 -- the longest wait that a worker may report

-- Returns the key of the hash with the task's state and signals.
function steps.key(base, id)
    return base .. keys.STEP_OF .. id
end

-- Returns a true value if the task has that hash.
function steps.has_hash(r)
    return r.has_state or r.signals_sent or r.named_sent
end

-- Deletes the state and all signals.
function steps.drop_hash(w, id, r)
    r.awaits = r.waits_at and r.awaits or nil
    if steps.has_hash(r) then
        put(w, 'UNLINK', steps.key(w.base, id))
        r.has_state, r.signals_sent, r.signals_heard, r.woken = nil, nil, nil, nil
        r.signal_key, r.named_sent, r.named_kept = nil, nil, nil
    end
end

-- Deletes the state, the signals and the journal, because the task starts over.
function steps.drop(w, id, r)
    r.continued_since = nil
    if r.step_count or r.life then
        journal.drop(w, id, r)
    end
    steps.drop_hash(w, id, r)
end

-- Deletes the data of the signal that began the current step, if one did.
function steps.forget_signal(w, id, r)
    if r.woken then
        put(w, 'HDEL', steps.key(w.base, id), r.signals_heard)
        r.woken = nil
    end
end

-- Deletes the saved state. Unheard signals stay.
function steps.forget_state(w, id, r)
    steps.forget_signal(w, id, r)
    if r.has_state then
        put(w, 'HDEL', steps.key(w.base, id), 'state', 'save')
        r.has_state = nil
    end
end

-- Makes the next run begin at the first step, without a state or a journal. A QUEUED task must
-- have left its set, because this ends its wait for the tasks that it has called. With
-- r.is_starting_over, people still see the state until a run saves another.
function steps.restart(w, id, r)
    r.awaits, r.continued_since = nil, nil
    if r.is_starting_over and r.has_state then
        steps.forget_signal(w, id, r)
        put(w, 'HSET', steps.key(w.base, id), 'save', steps.RETIRED)
    else
        steps.forget_state(w, id, r)
    end
    if r.step_count or r.life then
        journal.drop(w, id, r)
    end
end

-- Called when a workflow that has paused gets a start_time in the future. Then neither a signal nor
-- the end of a called task wakes it. Its next run finds both.
function steps.put_off(r)
    if r.waits_at and r.awaits then
        r.awaits, r.listens = steps.TIME, nil
    end
end

-- Lets a workflow that was declared anew during this run keep its steps, as it does between two
-- runs. It starts over only if it has got other arguments, or if this run ends it. A unique task
-- cannot be declared, so its renew_at says that it was replaced.
function steps.outlast_declaration(r)
    if r.restart_at and not r.has_outdated_state and not r.unique then
        r.renew_at = nil
    end
end

-- Called when a new unique task with the record `r` replaces the task with the record `was`. The
-- new task inherits the signals of the old one. It inherits the saved state and the journal only
-- if the old task is RUNNING, because that run may still use them.
function steps.replace(w, id, r, was)
    r.has_state, r.woken = was.has_state, was.woken
    r.signals_sent, r.signals_heard = was.signals_sent, was.signals_heard
    r.signal_key, r.named_sent, r.named_kept = was.signal_key, was.named_sent, was.named_kept
    r.seal = r.seal or (steps.unheard(r) > 0 or r.named_kept) and was.seal or nil
    journal.inherit(w, id, r, was)
    r.emitted, r.sessions, r.blocks = was.emitted, was.sessions, was.blocks
    if was.status ~= 'RUNNING' then
        steps.restart(w, id, r)
    end
end

-- Returns how many signals have arrived and not yet ended a wait.
function steps.unheard(r)
    return tonumber(r.signals_sent or 0) - tonumber(r.signals_heard or 0)
end

-- Updates r.signal_key for the signal `data`, which is about to be added. An older key has a lower
-- id.
function steps.note_signal_key(r, data)
    local key = payloads.seal_of(data)
    local stored = (r.woken or r.named_kept or steps.unheard(r) > 0) and r.signal_key or nil
    r.signal_key = key and stored and num(math.min(key, stored)) or key or stored
end

-- Ends the task's wait with its oldest unheard signal.
function steps.hear(r)
    r.signals_heard, r.woken, r.awaits = num(tonumber(r.signals_heard or 0) + 1), '1', steps.TIME
end

-- Returns the record of the task if a worker holds the task with this ticket, or else a false
-- value. A ticket is the text "FENCE TOKEN" that identifies a run. A caller that has read the record
-- passes it as `text`.
function steps.held_with(base, id, ticket, text)
    text = text or redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    return r and (r.status == 'RUNNING' or r.status == 'ASSIGNED')
        and r.fence .. ' ' .. r.token == ticket and r
end

-- Parses a worker's result "CONTINUED[ MATCH] !MS" or "CONTINUED[ MATCH] !signalMS". With the
-- first form, the task goes on after MS. With the second, it waits for a signal, but for at most
-- MS. A key of `endings` may stand in place of "signal": see workflows.ENDINGS. Returns a result as
-- report uses it, or nil if the text is malformed.
function steps.read_result(text, fn, endings)
    local next_match, what, ms = match(text, '^CONTINUED ?(%d*) !(%l*)(%d+)$')
    if (what == '' or what == 'signal' or endings[what or '']) and #ms <= MS_DIGITS then
        return {fn = fn, is_ruled = true, ms = tonumber(ms), next_match = tonumber(next_match),
                awaits = what == 'signal' and steps.SIGNAL or steps.TIME, ending = endings[what]}
    end
end

-- Begins the wait that a run has asked for in its result. Returns when the task is due.
local function begin_wait(w, id, r, result, now)
    steps.forget_signal(w, id, r)
    r.awaits, r.waits_at = result.awaits, nil
    if r.awaits == steps.SIGNAL and steps.unheard(r) > 0 then
        steps.hear(r)
        return now
    end
    return now + result.ms
end

-- Ends a run that was reported as CONTINUED, and queues the task for its next step. If a
-- user has asked to stop the task, it ends as STOPPED instead.
--
-- `report` is "LENGTH:", then a state of that many bytes, then the outcome of the run. With
-- the length 0, the saved state stays as it is. The ending of a workflow's run gets that state
-- instead of having it saved.
function steps.continue(w, id, r, result, report, now, turn)
    local length, from = match(report, '^(%d+):()')
    if not length or from + length - 1 > #report then
        error({err = 'INVALID report: the outcome of a step must begin with the length of its '
            .. 'state'})
    end
    local state, outcome = sub(report, from, from + length - 1), sub(report, from + length)
    -- The task was replaced or changed during this run, and will start over. So the run's state
    -- is not saved.
    local is_replaced = r.renew_at or r.has_outdated_state
    if state ~= '' and not is_replaced and not result.ending then
        put(w, 'HSET', steps.key(w.base, id), 'state', state)
        put(w, 'HSET', steps.key(w.base, id), 'save', '')
        r.has_state, r.seal = '1', r.seal or payloads.seal_of(state)
    end
    r.start_time, r.stop = r.start_time or num(r.next), now
    if recent.is_schedule(r) then
        r.continued_since = r.continued_since or num(r.start)
    end
    local due, is_interrupted = now, false
    if not is_replaced then
        due, is_interrupted = (result.ending or begin_wait)(w, id, r, result, now, state)
    end
    if r.stopping then
        if r.step_count and (r.has_cronline or r.repeats) then -- The keys of steps contain it.
            r.planned = r.planned or num(r.next)
        end
        r.next = due
        moves.finish(w, id, r, 'STOPPED', now, outcome, result.next_match)
        return
    end
    moves.add_to_history(w, id, r, 'CONTINUED', now, outcome)
    r.is_continued = true -- a note for features/observing/streams.lua
    if not is_interrupted then
        series.note_progress(r)
    end
    if r.retry_at and r.has_paused then
        -- A step waits for its retry, so the task still counts as failing.
        r.times_failed = num((r.earlier_failures or 0) + 1)
    end
    moves.requeue(w, id, r, due, nil, turn)
end

return steps
