-- What follows when a run of a task has ended: the next of
-- its series, a retry, or an end state.

-- cron: the next match, as the worker of the run tells it: never one before
-- the start_time. A retry has none.
local function next_run(r, now, cron)
    local period = tonumber(r.period or 60000)
    if r.moved then
        return tonumber(r.moved)
    elseif r.cron and cron then
        return cron
    elseif r.drift then
        local begin = tonumber(r.begin)
        if begin > now then
            return begin -- it ran before its time (run_now)
        elseif period == 0 then
            return now
        end
        return begin + period * (math.floor((now - begin) / period) + 1)
    end
    return math.min(r.start, now) + period -- the clock may have gone back
end

-- tries: that failed, of this run of the series. The pause begins when the run
-- has ended. cap is for what back-off adds: it is never less than the delay.
local function next_try(r, now, tries)
    local first = tonumber(r.delay or r.period or 60000)
    local factor, delay = tonumber(r.backoff or 1), first
    if factor > 1 then -- jitter: 0.75 to 1.25, from the fence's last digits
        delay = delay * factor ^ math.min(tries - 1, 200)
            * (0.75 + tonumber(string.sub(r.fence, -3)) / 2000)
    end
    return math.floor(now + math.min(delay, math.max(
        first, tonumber(r.cap or HOUR))))
end

-- After a success, or in a new life.
local function forgive(r)
    r.apart, r.asked = nil, nil
    r.failed, r.past, r.lost, r.away, r.calm = nil, nil, nil, nil, nil
    r.planned, r.spared = false, nil
end

-- An ended task begins a new life: its last run goes to the history. So does a failure
-- without a run, with fence 0.
local function reopen(w, id, r)
    local last = redis.call('HGET', w.base .. ':run', id)
    local line = redis.call('LINDEX', w.base .. ':run:' .. id, 0)
    if r.start > 0 and r.token ~= '-' and r.status ~= 'EXPIRED' and not r.cast
        and (not line or string.match(line, '^%u+ (%d+)') ~= r.fence) then
        history(w, id, r, r.status, r.stop, last)
    elseif r.worker == '-' and not r.cast and (r.status == 'FAILED' or r.status == 'EXPIRED') then
        history(w, id, {fence = '0', worker = '-', start = 0, discard = r.discard},
                r.status, r.stop, last)
    end
    if last then
        put(w, 'HDEL', w.base .. ':run', id)
    end
    put(w, 'ZREM', w.base .. ':finished', id)
    forgive(r)
    r.token = '-'
end

-- The end state, or nil and when to run again. cron: the next match. advice:
-- "!MS" or "!never", of a run that failed; it moves tries and adds none.
-- "!missed", of one that is STOPPED: its worker left it out, and the series goes on.
local function judge(r, status, now, cron, advice)
    if r.renew and not r.stopping and (status ~= 'STOPPED' or advice == '!missed') then
        forgive(r) -- of what replaced it no run has ended
        r.run = nil
        return nil, now
    elseif status == 'COMPLETED' then
        r.run = num(tonumber(r.run or 0) + 1)
        forgive(r)
        local due, repeats = next_run(r, now, cron), tonumber(r.repeats or 1)
        if repeats ~= 0 and tonumber(r.run) >= repeats then
            r.next = r.begin and due or r.next -- without `begin`, it is the start_time
            return status
        elseif r.stopping then
            return 'STOPPED'
        elseif r.expire and due > tonumber(r.expire) then
            r.next = due
            return 'EXPIRED'
        end
        return nil, due
    elseif advice == '!missed' and not r.stopping then
        r.next, r.planned = next_run(r, now, cron), false
        return r.next > tonumber(r.expire or r.next) and 'EXPIRED' or nil, r.next
    elseif status == 'STOPPED' or r.stopping then
        return 'STOPPED'
    end
    r.failed = num(tonumber(r.failed or 0) + 1)
    local retry = tonumber(r.retry or 0)
    local tries = tonumber(r.failed) - tonumber(r.past or 0)
    if (retry == -1 or tries <= retry) and advice ~= '!never' then
        local wait = tonumber(sub(advice or '', 2))
        return nil, wait and now + wait or next_try(r, now, tries)
    end
    -- Of a broadcast that nobody ran, nobody tells the next match.
    local due = r.onward and (cron or r.moved or not r.cron) and next_run(r, now, cron)
    if due and due <= tonumber(r.expire or due) then
        r.past, r.planned, r.spared = r.failed, false, nil
        return nil, due
    end
    return status
end

-- A run has failed for good, but its series goes on: who is to hear of failures
-- hears of this one, too.
local function tell_failed(w, id, r, status, fn)
    if r.failed and r.past == r.failed and status ~= 'STOPPED' then
        tell(w, id, {status = status, worker = r.worker, fence = r.fence}, fn)
    end
end

-- A run was lost with its worker, and is no failure. Was it one too many?
-- blame: 'crash', the worker was seen to crash; 'maybe', it ended as if by the task's
-- doing; nil or false: it did not.
-- Most tasks are not the cause, and run beside others again; one that may be is a
-- suspect, and is handed out apart. The record counts losses since the last success:
-- lost, of a suspect; away, of another; calm, those of them without blame. Ten of
-- these count as one with it: a task may take long to kill its worker.
local function lose_run(r, blame)
    local n = tonumber(r.lost or r.away or 0) + 1
    local calm = tonumber(r.calm or 0) + (blame and 0 or 1)
    local doubts = n - calm + math.floor(calm / 10)
    r.calm = calm > 0 and num(calm) or nil
    if r.lost or doubts > 1 or blame == 'crash' then
        r.lost, r.away = num(n), nil
    else
        r.away = num(n)
    end
    local crashes = tonumber(r.crashes or LOST_MAX)
    return not r.stopping and crashes >= 0
        and (r.crashes and n or doubts) >= crashes
end

-- For people.
local function times_lost(r)
    local n = r.lost or r.away
    return n .. (n == '1' and ' time' or ' times')
end
