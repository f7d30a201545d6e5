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

-- A wait without a deadline is one of ten years. A task that is due in over five is
-- dormant: workers that drain do not wait for it. This stands outside the table, so that
-- deploy/acl lets those who count write nothing.
local DORMANT_MS = 5 * 365 * DAY

steps.TIME, steps.SIGNAL = '1', '2'
steps.SIGNALS_MAX = 100 -- that no wait has taken yet

function steps.key(base, id)
    return base .. ':step:' .. id
end

-- The key that encrypts the JSON at text[from], or nil. A plain task takes the key of its
-- state or signal as its `seal`: a worker without that key would fail it.
function steps.seal_of(text, from)
    return match(text, '^{"sealed":"([1-9]%d?%d?%d?%d?%d?%d?%d?%d?)%.', from)
end

-- The task is gone, or begins another life.
function steps.drop(w, id, r)
    r.awaits = nil
    if r.saved or r.sent then
        put(w, 'UNLINK', steps.key(w.base, id))
        r.saved, r.sent, r.heard, r.woken = nil, nil, nil, nil
    end
end

function steps.forget_signal(w, id, r)
    if r.woken then
        put(w, 'HDEL', steps.key(w.base, id), r.heard)
        r.woken = nil
    end
end

-- The next run begins without a state. Signals that no wait has taken stay.
function steps.restart(w, id, r)
    r.awaits = nil
    steps.forget_signal(w, id, r)
    if r.saved then
        put(w, 'HDEL', steps.key(w.base, id), 'state', 'save')
        r.saved = nil
    end
end

-- r replaces the unique task `was`. A run that goes on keeps its state.
function steps.replace(w, id, r, was)
    r.saved, r.sent, r.heard, r.woken = was.saved, was.sent, was.heard, was.woken
    r.seal = r.seal or steps.unheard(r) > 0 and was.seal or nil
    if was.status ~= 'RUNNING' then
        steps.restart(w, id, r)
    end
end

function steps.unheard(r)
    return tonumber(r.sent or 0) - tonumber(r.heard or 0)
end

-- The oldest signal ends the wait.
function steps.hear(r)
    r.heard, r.woken, r.awaits = num(tonumber(r.heard or 0) + 1), '1', steps.TIME
end

-- The record of a task that is held with that ticket, or a false value.
function steps.held_with(base, id, ticket)
    local text = redis.call('HGET', base .. ':state', id)
    local r = text and decode(text)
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
    local is_replaced = r.renew or r.outdated -- then the task begins at its first step
    if length ~= '0' and not is_replaced then
        put(w, 'HSET', steps.key(w.base, id), 'state',
            sub(payload, from, from + length - 1))
        r.saved, r.seal = '1', r.seal or steps.seal_of(payload, from)
    end
    steps.forget_signal(w, id, r)
    r.begin, r.stop = r.begin or num(r.next), now
    r.awaits = not is_replaced and t.awaits or nil
    if r.awaits == steps.SIGNAL and steps.unheard(r) > 0 then
        steps.hear(r)
    end
    local due = (r.woken or r.outdated) and now or now + t.ms
    if r.stopping then
        r.next = due
        finish(w, id, r, 'STOPPED', now, outcome)
        return
    end
    history(w, id, r, 'CONTINUED', now, outcome)
    r.lost, r.away, r.calm = nil, nil, nil -- it has not killed its worker
    requeue(w, id, r, due, nil, turn)
end
