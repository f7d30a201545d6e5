-- report: RUNNING -> COMPLETED, FAILED, TIMEOUT, STOPPED, EXPIRED, or QUEUED
-- again (repeat, retry, next step). Each result is judged by itself; the same report
-- twice is counted once.
-- FLAGS: allow-oom
-- ARGV[3] worker; behind a blank the number of a new offer, as for `offer`
-- ARGV[4...] four a task: id, ticket ('fence token'),
-- COMPLETED|FAILED|TIMEOUT|STOPPED, what came of it (JSON, or ''). Of a task
-- with a cronline the status is followed by a blank and the next match (ms): Lua
-- in Redis knows no time zones.
-- Advice of a run that FAILED comes behind that and a blank: !MS (12 digits at
-- most), try again so much later, or !never; of one that is STOPPED !missed.
-- Behind a blank #DIGEST tells errors apart, for the breaker. Last of all, behind a blank,
-- @FUNCTION: whose run it was, which an older worker does not tell
-- A run may also be CONTINUED: prelude_steps.lua has its words and its payload
-- Returns now_us, then a word a task: OK, AGAIN (counted before) or STALE;
-- then MORE, if there are messages to deliver or children to tell
local base = KEYS[1]
local now, now_us = enter(ARGV)
local worker, offer = match(ARGV[3], '^(%S*) ?(.*)$')
local lone = #ARGV == 7 and report_lone(base, worker, ARGV, now, now_us)
if lone then
    if offer ~= '' then
        offers.open(base, worker, offer)
    end
    return lone
end
local ids = {}
for i = 1, #ARGV / 4 do
    ids[i] = ARGV[4 * i]
end
local states = fetch(base .. ':state', ids)
local w, reply, seen = writer(base, 'report'), {num(now_us)}, {}
local state = list(w, 'HSET', base .. ':state')
local running = list(w, 'SREM', base .. ':running:' .. worker)
local finished = list(w, 'ZADD', base .. ':finished')
local results -- the same for :run, once there is one
local keep, now_text = num(now + DAY), num(now)
local last, prefix -- the ticket before: one assign gives many the same
local COUNT = {COMPLETED = ' run=1', FAILED = ' failed=1',
               TIMEOUT = ' failed=1', STOPPED = ''}
local said = {} -- most runs end as others did

-- What is said of a run: its status and the rest; where runs like it are
-- counted.
local function read_word(text, i)
    local head, fn = match(text, '^(.-) ?@([%w_.:/-]+)$')
    head = head or text
    local rest, digest = match(head, '^(.-) #(%x+)$')
    head = fn and digest and #digest <= 40 and rest or head
    local before, late = match(head, '^(.-) ~(%d+)$')
    local status, cron, advice = match(before or head,
                                       '^(%u+) ?(%d*) ?(!?%w*)$')
    said[text] = status == 'CONTINUED' and steps.read_word(before or head, fn)
    if said[text] then
        return said[text]
    end
    if not COUNT[status or ''] or #(fn or '') > 128
        or advice ~= '' and advice ~= '!never'
            and not (status == 'STOPPED' and advice == '!missed')
            and (#advice > 13 or not match(advice, '^!%d+$')) then
        error({err = 'INVALID report: not a status: ' .. num(i)})
    end
    local t = new_tally(w, ENDS[status], fn or '')
    t.status, t.cron, t.advice = status, tonumber(cron), advice
    t.late = tonumber(late)
    t.digest, t.has_failed = digest, status == 'FAILED' or status == 'TIMEOUT'
    t.is_watched = t.has_failed and breaker.is_set(w)
    t.is_ruled = t.late or t.is_watched
    said[text] = t
    return t
end

-- Records of one assign are mostly the same text: what becomes of one becomes of
-- all in the row, and they are counted at once.
local same, same_t, done, n_same = nil, nil, nil, 0
local row_told -- of their event

local function end_row()
    if n_same > 0 then
        same_t.n = same_t.n + n_same
        w.counts[same_t.status] = (w.counts[same_t.status] or 0) + n_same
    end
    same, n_same = nil, 0
end

-- Those that are due again at the same time keep the order of their reports.
local turn = now_us % 1000

local function report_ruled(id, text, t, payload)
    local r, cron = decode(text), t.cron
    if (t.is_watched or r.trial) and breaker.hear(w, id, r, t, now, payload) then
        return
    elseif t.awaits then
        steps.continue(w, id, r, t, payload, now, turn)
        return
    end
    local ended, due = judge(r, t.status, now, cron, t.advice)
    r.start = math.max(r.start, math.min(r.start + (t.late or 0), now))
    tally(t, r.start, now)
    if (r.saved or r.woken)
        and (t.status == 'COMPLETED' or not ended and r.past == r.failed) then
        steps.restart(w, id, r) -- each run of a series has its own steps
    end
    if ended then
        if ended ~= t.status and t.status == 'COMPLETED' then
            history(w, id, r, t.status, now, payload)
            payload = ''
        end
        finish(w, id, r, ended, now, payload, cron)
        if r.was_simple and ended == 'COMPLETED' and not t.is_ruled then
            same, same_t, done = text, t, state[#state]
            row_told = told(w, ended, worker, r.fence)
        end
    else
        history(w, id, r, t.status, now, payload)
        tell_failed(w, id, r, t.status, t.fn ~= OTHER and t.fn or nil)
        r.stop = now
        if r.limits and (not r.failed or r.past == r.failed) then
            limits.free_slots(w, id, r) -- only a retry may keep them
        end
        requeue(w, id, r, due, nil, turn)
        turn = math.min(turn + 1, 999)
    end
end

for i = 1, #ids do
    local id, at = ids[i], 4 * i
    local ticket, payload = ARGV[at + 1], ARGV[at + 3]
    local text, word = states[i], 'STALE'
    local t = said[ARGV[at + 2]] or read_word(ARGV[at + 2], i)
    local is_new = text and not seen[id]
    local is_plain = is_new and text == same and t == same_t and ticket == last
    if ticket ~= last then
        last, prefix = ticket, 'RUNNING ' .. ticket .. ' ' .. worker .. ' '
    end
    if is_plain then
        n_same = n_same + 1
    elseif is_new and find(text, prefix, 1, true) == 1 then
        end_row()
        if offers.is_ticket(ticket) then -- it has not waited, and nobody has counted that
            tally(new_tally(w, 'q', t.fn), now, now)
        end
        if not t.is_ruled and not find(text, '=', #prefix, true) then
            -- All rules default and never touched before: no need to parse. The
            -- start has 13 digits until the year 2286.
            is_plain = true
            same, same_t, n_same = text, t, 0
            done = t.status .. sub(text, 8, -2) .. now_text .. COUNT[t.status]
            tally(t, sub(text, -15, -3), now)
            w.counts[t.status] = (w.counts[t.status] or 0) + 1
            row_told = told(w, t.status, worker, match(ticket, '^%d+'),
                            t.fn ~= OTHER and t.fn or nil)
        else
            word = 'OK'
            seen[id] = true
            running[#running + 1] = id
            report_ruled(id, text, t, payload)
        end
    elseif text then
        local r = decode(text)
        if r.fence .. ' ' .. r.token == ticket and (seen[id]
                or r.status ~= 'RUNNING' and r.status ~= 'ASSIGNED') then
            word = 'AGAIN'
        end
    elseif find_kept(base, hours_of(base, now), id) then
        word = 'AGAIN' -- it has ended, and was pruned since
    end
    if is_plain then
        word = 'OK'
        seen[id] = true
        running[#running + 1] = id
        local n_state, n_finished = #state, #finished
        state[n_state + 1], state[n_state + 2] = id, done
        finished[n_finished + 1], finished[n_finished + 2] = keep, id
        if row_told then
            row_told[#row_told + 1] = id
        end
        if payload ~= '' then
            results = results or list(w, 'HSET', base .. ':run')
            local n_results = #results
            results[n_results + 1], results[n_results + 2] = id, payload
        end
    end
    reply[i + 1] = word
end
end_row()

-- As many as it reports, but a call may take 5 ms in all: prune does the rest.
local old = redis.call('ZRANGEBYSCORE', base .. ':finished', retention.BORDER, now_text,
                       'LIMIT', '0', num(math.min(math.max(#ids, PRUNE_EVERY), 50)))
if #old > 0 then
    prune_ids(w, old, now)
end
flush(w, now)
if offer ~= '' then
    offers.open(base, worker, offer)
end
if w.posted or w.family and redis.call('EXISTS', base .. ':endings') == 1 then
    reply[#reply + 1] = 'MORE'
end
return reply
