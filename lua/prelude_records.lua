-- State records, and the set in which each record puts its task.
--
-- A state record is one line:
--   STATUS fence token worker next start stop[ key=value...]
-- next: when this run is (or was) due; start, stop: of the last run; 0: not
-- yet; "-": none. Keys (absent: the default): begin start_time, expire
-- stop_time, repeats, period ms, drift, retry, delay ms, backoff, cap ms,
-- level (priority, +0.5 when immediate), disabled, ttl ms, discard, crashes
-- (losses until FAILED), cron (the caller names the next run), anyway (runs
-- however its parents ended), cast (broadcast), onward (a failed run does not
-- end the series); counters: run, failed, lost; past: the failures of earlier
-- runs of the series, which count for no retry; late: queued again behind its
-- stop_time, it runs once;
-- missed: of the matches that have passed 1 all, 2 none are run; planned: the match of a
-- run that has begun before; trial: a breaker let it go;
-- parked: due, but 1 of a function nobody could run, 2 held by its breaker; parents: how many it named,
-- wait: how many of them have not ended; kids: others wait for it; stopping:
-- its worker is to stop it; live: :run holds output of the run going on;
-- of a broadcast: parts, open, ran, bad, gone (lost with their workers), match
-- (the next of a cronline, told by a part that ran); of a part of one: of;
-- limits: what it names, sorted, with + between; slot: since when it has a slot in each
-- (ms); keeps, sought, under, stood: see prelude_limits.lua; spared: see prelude_breaker.lua;
-- again: the mark of the call that queued it again; born: of a task that waits
-- for others, when it was queued (us); unique, hold, since, dup, renew, origin: of unique
-- tasks, see prelude_unique.lua.
-- saved, sent, heard, woken, awaits: see prelude_steps.lua.
-- from, till, off, moved, edited, redo, meaning, prior, outdated: see prelude_declared.lua.
-- doomed: see postpone_task.lua. lenient: see requeue_task.lua. apart, asked: see release.lua.
-- many: its parents hear of it by messages, see link_later in prelude_families.lua.
-- turn: of a task with limits, the turn that it was queued with, for a later requeue.
-- away, calm, and a broadcast's blame: see lose_run in prelude_series.lua.
-- zoned: a worker lacked the time zone of its cronline, see release.lua.
-- watch: who waits for it, see prelude_watch.lua.
-- batch, counted: of members of batches, see prelude_batches.lua.
-- A task without a record is QUEUED as it was queued, all rules default, and
-- stands in KEYS[1]:queued: most tasks never need one before they are taken.

local FIELDS = {'begin', 'expire', 'repeats', 'period', 'drift', 'retry',
                'delay', 'backoff', 'cap', 'level', 'disabled', 'ttl',
                'missed', 'planned', 'trial', 'from', 'till', 'off', 'moved', 'edited',
                'redo', 'meaning', 'prior', 'outdated',
                'origin', 'doomed', 'lenient', 'apart', 'asked', 'turn', 'many',
                'discard', 'crashes', 'cron', 'anyway', 'cast', 'seal', 'run',
                'failed', 'lost', 'away', 'calm', 'parked', 'parents', 'wait',
                'kids', 'stopping', 'live', 'parts', 'open', 'ran', 'bad',
                'saved', 'sent', 'heard', 'woken', 'awaits',
                'gone', 'blame', 'match', 'of', 'again', 'born', 'onward',
                'past', 'late', 'limits', 'slot', 'keeps', 'unique', 'hold', 'since',
                'sought', 'spared', 'under', 'stood',
                'dup', 'renew', 'batch', 'counted', 'watch', 'zoned'}
local KNOWN = {} -- the index of each
for i = 1, #FIELDS do
    KNOWN[FIELDS[i]] = i
end
-- A task is simple if its record has no other keys than these. To queue, assign or
-- complete it changes only its record and its place. So in a row of equal simple tasks,
-- scripts work out the first one, and copy its record to the others.
local SIMPLE = {begin = 1, retry = 1, delay = 1, backoff = 1, cap = 1, level = 1,
                crashes = 1, seal = 1}
-- Those that queue_task may be asked for.
local RULES_ASKED = {seal = 1, repeats = 1, period = 1, drift = 1, retry = 1, delay = 1,
                     backoff = 1, cap = 1, level = 1, disabled = 1, ttl = 1, missed = 1,
                     discard = 1, crashes = 1, cron = 1, anyway = 1, cast = 1,
                     begin = 1, onward = 1, hold = 1, dup = 1}
local ENDED = {COMPLETED = 1, FAILED = 1, TIMEOUT = 1, STOPPED = 1,
               EXPIRED = 1}

local function decode(text)
    local status, fence, token, worker, due, start, stop, rest = match(
        text, '^(%u+) (%d+) (%S+) (%S+) (%d+) (%d+) (%d+)(.*)$')
    if not status then
        return {status = 'BROKEN', fence = '0', token = '-', worker = '-',
                next = 0, start = 0, stop = 0}
    end
    -- tonumber would parse each text twice.
    local r = {status = status, fence = fence, token = token, worker = worker,
               next = due + 0, start = start + 0, stop = stop + 0, was_simple = true}
    for k, v in string.gmatch(rest, ' (%l+)=(%S+)') do
        r.was_simple = r.was_simple and SIMPLE[k]
        if KNOWN[k] then
            r[k] = v
        else -- of a newer minor version: it stays
            r.more = (r.more or '') .. ' ' .. k .. '=' .. v
        end
    end
    return r
end

local function encode(r)
    local s = r.status .. ' ' .. r.fence .. ' ' .. r.token .. ' ' .. r.worker
        .. ' ' .. num(r.next) .. ' ' .. num(r.start) .. ' ' .. num(r.stop)
    local present = {} -- a record has few of the fields
    for k, v in pairs(r) do
        if KNOWN[k] and v then
            present[#present + 1] = KNOWN[k]
        end
    end
    table.sort(present)
    for i = 1, #present do
        local k = FIELDS[present[i]]
        local v = r[k]
        s = s .. ' ' .. k .. '=' .. v
    end
    return r.more and s .. r.more or s
end

-- The record of a task nobody has touched yet. task: what was queued, if it is there.
local function fresh(due, task)
    return {status = 'QUEUED', fence = '0', token = '-', worker = '-',
            next = math.floor(due), start = 0, stop = 0,
            batch = task and batch_of(task) or nil}
end

-- What was queued is "FUNCTION {the rest as JSON}", or "-" once pruned. The name
-- stands in front, so that scripts find it without reading JSON.
local function function_of(task)
    return sub(task, 1, (find(task, ' ', 1, true) or 1) - 1)
end

-- The name by which workers ask for a task: its function; FUNCTION@KEY if it is
-- encrypted. So a worker without the key, also an old one, parks it for others.
local function asked_as(r, task)
    local fn = match(function_of(task), '^[^@]*') -- it may be from a set's name
    return r.seal and format('%s@%s', fn, r.seal) or fn
end

local function next_fence(r, now_us)
    return num(math.max(tonumber(r.fence) + 1, now_us))
end

-- When it is too late to begin a run (ms), or a false value: it never is.
local function deadline(r)
    return not r.late and r.expire and tonumber(r.expire)
end

-- The sorted set in which a QUEUED task waits, and its entry in :levels.
local function shelf(base, r, task)
    if r.of then
        return base .. ':cast:' .. r.worker
    elseif r.disabled then
        return base .. ':held'
    elseif r.wait then
        return base .. ':waiting'
    elseif r.cast then
        return base .. ':broadcast'
    elseif r.limits and not r.slot and not r.parked then
        return base .. ':line:' .. r.limits .. (r.keeps and '!' or '')
    end
    local level = r.level or '0'
    if r.parked then
        level = format('%s%s:%s', level, r.zoned and r.parked == '1' and 'z' or '',
                       asked_as(r, task))
    elseif r.lost then
        return base .. ':suspects'
    elseif level == '0' then
        return base .. ':queued'
    end
    return base .. ':queued:' .. level, level
end

-- The set that must hold the task, whatever its state, and its kind: Z is a sorted
-- set, S a plain one. What a worker holds is in plain sets, as Redis searches a small
-- sorted set from end to end.
local function place(base, r, task)
    if r.status == 'QUEUED' then
        return (shelf(base, r, task)), 'Z'
    elseif r.status == 'ASSIGNED' then
        return base .. ':assigned:' .. r.worker, 'S'
    elseif r.status == 'RUNNING' and not r.cast then
        return base .. ':running:' .. r.worker, 'S'
    elseif r.status == 'RUNNING' then
        return base .. ':casting', 'Z'
    elseif task == '-' then
        return base .. ':ids', 'Z' -- pruned: only the id is kept
    end
    return base .. ':finished', 'Z'
end

-- The score that the task has in its place: of those with scores.
local function home_score(r, task)
    if r.status == 'QUEUED' then
        return tonumber(not r.parked and r.slot or r.next)
    elseif r.status == 'RUNNING' then
        return tonumber(r.fence) -- a broadcast
    end
    return r.stop + (task == '-' and HOUR or tonumber(r.ttl or DAY))
end

-- A failure without a ttl is spared when its day is over. Its score in :finished
-- becomes its end in seconds, which is below all times in ms. So the set stays in the
-- order of ending, and old failures go first when it is full.
local retention = {FAILURES = 14 * DAY, BORDER = '10000000000'}

function retention.is_long(r)
    return not r.ttl and (r.status == 'FAILED' or r.status == 'TIMEOUT')
end

function retention.score(ms)
    return format('%.3f', ms / 1000)
end

-- The score that a task had before it was spared.
function retention.usual(score)
    return score < tonumber(retention.BORDER) and math.floor(score * 1000 + 0.5) + DAY
        or score
end
