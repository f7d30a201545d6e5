-- Shared by every script: key names, the clock, state records, writes. The
-- other preludes follow in the order of lua/join; prelude_fsck.lua
-- is for fsck and repair only.
--
-- KEYS[1] is the base of a group, {stint:GROUP}, or of the fleet, {stint};
-- all other keys are derived here and nowhere else. ARGV[1] is the protocol,
-- ARGV[2] the time in ms (0: Redis's own clock; tests pass theirs).
--
-- A script checks everything first, collects its writes in a writer and
-- flushes last: Lua has no roll-back. Payloads are opaque bytes. Numbers stay
-- below 2^53 and leave through num().
--
-- Tasks share a few hashes: a hash for each would double the memory and halve the
-- speed. Queues are sorted sets: streams are faster, but know neither start times nor
-- states; lists save 10 %, but cannot find a task by its id. Keeping the names of keys
-- between calls gains nothing. Naming only once what the tasks of a call share would
-- save 11 % in bulk, but needs a second form of three calls.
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
-- (ms); keeps: it waits for its next try, and keeps those of limits with running=1;
-- again: the mark of the call that queued it again; born: of a task that waits
-- for others, when it was queued (us); unique, hold, since, dup, renew: of unique
-- tasks, see prelude_unique.lua.
-- saved, sent, heard, woken, awaits: see prelude_steps.lua.
-- from, till, off, moved, edited: see prelude_declared.lua.
-- away, calm, and a broadcast's blame: see lose_run in prelude_series.lua.
-- watch: who waits for it, see prelude_watch.lua.
-- batch, counted: of members of batches, see prelude_batches.lua.
-- A task without a record is QUEUED as it was queued, all rules default, and
-- stands in KEYS[1]:queued: most tasks never need one before they are taken.
--
-- Records and replies have times in whole ms. A score in the sets of QUEUED tasks may
-- have a fraction: the turn of a task among those that are due in the same ms, as they
-- run in the order in which they came. So what is due at `now` is below now + 1, and a
-- score becomes a time by whole(). A task with such a score has a record: the scripts
-- of 0.1.0 make the first record of one that has none of its score, as it is.

local PROTOCOL = '1'
local FORMAT = '1'   -- of the data: what is kept below {stint}:format
local LIBRARY = '2 @LIBRARY_SHA1@' -- SCRIPT_LIBRARY of script.h, and which
local find, match, sub, byte, format -- of string, set by enter()
local HOUR, DAY = 3600000, 86400000
local RUNS_KEPT = 20        -- earlier runs kept per task
local LOST_MAX = 3          -- runs lost with their worker, then FAILED: where
                            -- nobody set crashes, see lose_run
local CAST_MAX = 1000       -- workers a broadcast reaches
local CAST_STEP = 50        -- parts that a worker takes at once
local STEP = 250            -- side work a script does in passing
local PAYLOAD_MAX = 1048576 -- bytes of a task
local LARGE = 2048          -- bytes: a batch of smaller ones is never too much

local FIELDS = {'begin', 'expire', 'repeats', 'period', 'drift', 'retry',
                'delay', 'backoff', 'cap', 'level', 'disabled', 'ttl',
                'missed', 'planned', 'trial', 'from', 'till', 'off', 'moved', 'edited',
                'discard', 'crashes', 'cron', 'anyway', 'cast', 'seal', 'run',
                'failed', 'lost', 'away', 'calm', 'parked', 'parents', 'wait',
                'kids', 'stopping', 'live', 'parts', 'open', 'ran', 'bad',
                'saved', 'sent', 'heard', 'woken', 'awaits',
                'gone', 'blame', 'match', 'of', 'again', 'born', 'onward',
                'past', 'late', 'limits', 'slot', 'keeps', 'unique', 'hold', 'since',
                'dup', 'renew', 'batch', 'counted', 'watch'}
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
-- In which order write() writes: what leaves a set goes first, as a task may
-- leave one and come back to it; records go last, so that whoever makes the call
-- again after an error in its middle finds that nothing has happened yet.
local PASS = {HDEL = 1, ZREM = 2, SREM = 2, UNLINK = 0}
local RECORDS, PASSES = 4, 5
-- What a key has to be for a command of the writer's.
local TYPE_FOR = {ZADD = 'zset', ZREM = 'zset', SADD = 'set', SREM = 'set',
                  HSET = 'hash', HDEL = 'hash'}
local ENDED = {COMPLETED = 1, FAILED = 1, TIMEOUT = 1, STOPPED = 1,
               EXPIRED = 1}

local function num(n)
    return n == 0 and '0' or n == 1 and '1' -- format is slow, and these are common
        or format(n % 1 == 0 and '%d' or '%.0f', n)
end

-- A score as the time in ms, as text.
local function whole(score)
    return score and match(score, '^%d+')
end

local IN_BYTES = 'B' < 'a' and 'a-c' < 'ab' -- Lua compares as the locale has it

-- The score of what is due at that ms. turn: among those of the same ms, 0 to 999.
local function score_of(due, turn)
    return turn and turn > 0 and format('%d.%03d', due, turn) or num(due)
end

local function turn_of(score)
    return math.floor(score % 1 * 1000 + 0.5)
end

-- The turn that a task has where it is; it keeps it in another place.
local function turn_in(key, id)
    return turn_of(redis.call('ZSCORE', key, id) or 0)
end

-- The turn after that of `last`, for the task `id`. Redis sorts equal scores by id, so
-- only who would come before the last one needs a later turn. Of a thousand of these
-- the last share one.
local function turn_after(turn, last, id)
    return IN_BYTES and last < id and turn or math.min(turn + 1, 999)
end

-- Is there such a key? While a slot of a cluster moves, its keys are at two
-- nodes. A client that follows ASK comes to the new one, would find a group that
-- is half there, and what it wrote there would end the move halfway. That node
-- serves no command with two keys unless it has both, and nothing is ever called
-- BASE: so the call is refused before it has read or written anything. The old
-- node lets nobody in meanwhile: it lacks the key that each call names.
local function has_key(base, name)
    local found = redis.pcall('EXISTS', base .. name, base .. ':')
    if type(found) == 'number' then
        return found > 0
    end
    if find(found.err, 'non local key', 1, true)
        or find(found.err, 'rehashing', 1, true) then
        error({err = 'TRYAGAIN the slot of these keys is being moved'})
    end
    return true -- perhaps: who calls may not ask
end

-- Refuse what is not of our protocol; return the time in ms and in us. base: of
-- all functions but those that workers alone call, which do not follow ASK.
local function enter(argv, base)
    -- While a library is loaded there are no globals, and later each look-up
    -- of one costs.
    find, match, sub = string.find, string.match, string.sub
    byte, format = string.byte, string.format
    if argv[1] ~= PROTOCOL then
        error({err = 'PROTOCOL this library speaks protocol ' .. PROTOCOL})
    end
    if base then
        has_key(base, ':parts')
    end
    if argv[2] ~= '0' then
        local ms = tonumber(argv[2])
        return math.floor(ms), math.floor(ms * 1000 + 0.5)
    end
    local t = redis.call('TIME')
    local us = t[1] * 1000000 + t[2]
    return math.floor(us / 1000), us
end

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

-- A newer major version of Stint has changed the data: only it knows how to
-- read them. Returns what is kept, if anything.
local function check_format(base)
    local format_there = redis.call('GET', base .. ':format')
    if format_there and format_there ~= FORMAT then
        error({err = 'PROTOCOL the data are of format '
                     .. string.gsub(format_there, '[^%w]', '?')})
    end
    return format_there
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

local batches = {} -- functions of prelude_batches.lua and prelude_batch_home.lua
local batch_of     -- of prelude_batches.lua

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
        level = format('%s:%s', level, asked_as(r, task))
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
        return tonumber(r.slot or r.next)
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

-- A writer collects the arguments of variadic commands, and events: verb is what
-- they are told under.
local function writer(base, verb)
    return {base = base, verb = verb or 'change', heads = {}, order = {}, by = {}, counts = {},
            runs = {}, wakes = {}, ended = {}, gone = {}, parts = {},
            demands = {}}
end

-- The list of further arguments of `cmd key`.
local function list(w, cmd, key)
    local name = cmd .. key
    local l = w.by[name]
    if not l then
        l = {cmd = cmd, key = key, pass = PASS[cmd] or 3}
        if (cmd == 'HSET' or cmd == 'HDEL') and (key == w.base .. ':state'
                or key == w.base .. ':task') then
            l.pass = RECORDS
        end
        w.by[name] = l
        w.order[#w.order + 1] = l
    end
    return l
end

local function put(w, cmd, key, a, b)
    local l = list(w, cmd, key)
    l[#l + 1] = a
    if b then
        l[#l + 1] = b
    end
end

local function wake(w, at, fn)
    local key = w.base .. ':wake'
    if fn then
        key = key .. ':' .. fn
    end
    if not w.wakes[key] or at < w.wakes[key] then
        w.wakes[key] = at
    end
end

local breaker, read_breakers = {HELD = '2'}, nil -- of prelude_breaker.lua
local settle -- what follows for others when tasks end: prelude_families.lua
local unique = {} -- functions of prelude_unique.lua; one name, as Lua has room for 200
local watch = {FOLLOWED = '1'} -- functions of prelude_watch.lua
local steps = {} -- functions of prelude_steps.lua
local count_runs -- how long it took: prelude_measures.lua
local limits = {} -- functions of prelude_limits.lua
local events_kept, add_event, told, tell, tell_as, write_events -- of
    -- prelude_events.lua

local demand, next_turn, demand_all, flush
do -- Lua has room for 200 names: others end with this block

local function is_level(base, key)
    return find(key, ':queued:', #base + 1, true) == #base + 1
end

-- A priority that no task waits with leaves nothing behind.
local function drop_level(base, key)
    if is_level(base, key) and redis.call('EXISTS', key) == 0 then
        redis.call('ZREM', base .. ':levels', sub(key, #base + 9))
    end
end

local function write(w)
    local left = {} -- sorted sets that may be empty now
    for _, head in ipairs(w.heads) do -- while it still is what was read
        redis.call('ZREMRANGEBYRANK', head[1], '0', num(head[2] - 1))
        left[#left + 1] = head[1]
    end
    w.heads = {}
    local order, unlinked = w.order, {}
    for k = 1, #order do
        local l = order[k]
        if l.cmd == 'UNLINK' then -- has no arguments but the key
            unlinked[#unlinked + 1] = l.key
        end
    end
    for i = 1, #unlinked, 1000 do
        redis.call('UNLINK', unpack(unlinked, i,
                                    math.min(i + 999, #unlinked)))
    end
    for pass = 1, PASSES do
        for k = 1, #order do
            local l = order[k]
            if l.pass == pass and l[1] then
                local n = #l
                for i = 1, n, 1000 do
                    redis.call(l.cmd, l.key, unpack(l, i, i + 999 < n and i + 999 or n))
                end
                if l.cmd == 'ZREM' then
                    left[#left + 1] = l.key
                end
            end
        end
    end
    for _, key in ipairs(left) do
        drop_level(w.base, key)
    end
    w.order, w.by = {}, {}
end

-- Lua has no roll-back: a key of another type than ours, which somebody put
-- there, is found before the first write.
demand = function(key, kind)
    local is = redis.call('TYPE', key).ok
    if is ~= kind and is ~= 'none' then
        error({err = 'WRONGTYPE ' .. key .. ' is a ' .. is .. ', not a '
               .. kind .. ': run stint fsck --repair'})
    end
end

-- The turn of a task behind all that are there for its ms (text).
next_turn = function(key, due, id)
    local last = redis.pcall('ZRANGE', key, '(' .. num(due + 1), due, 'BYSCORE',
                             'REV', 'LIMIT', '0', '1', 'WITHSCORES')
    if last.err then
        demand(key, 'zset')
        error(last)
    end
    return last[1] and turn_after(turn_of(last[2]), last[1], id) or 0
end

demand_all = function(w)
    local seen, has_level = {}, false
    for _, l in ipairs(w.order) do
        local kind = #l > 0 and not seen[l.key] and not l.is_ours
            and TYPE_FOR[l.cmd]
        if kind then
            seen[l.key] = true
            demand(l.key, kind)
            has_level = has_level or is_level(w.base, l.key)
        end
    end
    for _, head in ipairs(w.heads) do -- these sets were read, so their type is right
        has_level = has_level or is_level(w.base, head[1])
    end
    if has_level then
        demand(w.base .. ':levels', 'zset')
    end
    for _, run in ipairs(w.runs) do
        demand(run[1], 'list')
    end
    if next(w.counts) then
        demand(w.base .. ':ended', 'hash')
    end
    for key in pairs(w.wakes) do
        demand(key, 'zset')
    end
    if w.family then
        for _, name in ipairs({':messages', ':endings', ':waiting', ':queued',
                               ':finished', ':levels', ':wake', ':held',
                               ':suspects', ':broadcast', ':casting',
                               ':expiry'}) do
            demand(w.base .. name, 'zset')
        end
        for _, ended in ipairs(w.ended) do
            demand(w.base .. ':children:' .. ended[1], 'zset')
        end
        demand(w.base .. ':ended', 'hash')
        demand(w.base .. ':run', 'hash')
    end
    for key, kind in pairs(w.demands) do
        demand(key, kind)
    end
end

flush = function(w, now)
    if w.batches then
        batches.save(w, now)
    end
    demand_all(w)
    if w.touched then
        limits.mark_gates(w, now)
    end
    write(w)
    if w.family then -- it reads what has just been written
        settle(w, now)
        write(w)
    end
    if w.batches then
        batches.settle(w, now, write)
    end
    if w.touched or w.is_gated then
        limits.open_gates(w, now)
    end
    for _, run in ipairs(w.runs) do
        if redis.call('LPUSH', run[1], run[2]) > run[3] then
            redis.call('LTRIM', run[1], '0', num(run[3] - 1))
        end
    end
    for status, n in pairs(w.counts) do
        redis.call('HINCRBY', w.base .. ':ended', status, num(n))
    end
    for key, at in pairs(w.wakes) do
        redis.call('ZADD', key, 'LT', num(at), 'w')
    end
    if w.tallies or w.lost then
        count_runs(w, now)
    end
    if w.watched then
        watch.wake(w)
    end
    if w.told then
        write_events(w)
    end
end

end

local function save(w, id, r)
    if r.watch then
        watch.note(w, id, r)
    end
    put(w, 'HSET', w.base .. ':state', id, encode(r))
end

-- Take a task out of where its record says it is.
local function leave(w, id, r, task)
    local key, kind = place(w.base, r, task)
    put(w, kind .. 'REM', key, id)
    if r.expire and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
        put(w, 'ZREM', w.base .. ':expiry', id)
    end
end

-- Behind :wake: where the name of a function may stand. A task that may have killed
-- its worker is handed out apart: one to a worker at a time, and the marker for it
-- wakes those that have none.
local SUSPECTS = '!lost'

-- Output of a run that did not come to its report.
local function forget_output(w, id, r)
    if r.live then
        put(w, 'HDEL', w.base .. ':run', id)
        r.live = nil
    end
end

-- Into QUEUED, due at `due`. turn: among those of the same ms, or nil.
local function requeue(w, id, r, due, task, turn)
    forget_output(w, id, r)
    if r.stopping then
        put(w, 'ZREM', w.base .. ':stops:' .. r.worker, id)
        r.stopping = nil
    end
    local is_back = r.of or r.status == 'ASSIGNED' or r.status == 'RUNNING'
    local l = w.told ~= false and told(w, 'QUEUED', is_back and r.worker or '-',
                                       r.fence, task and function_of(task))
    if l then
        l[#l + 1] = id
    end
    if r.missed and r.status == 'RUNNING' and r.planned == nil then -- false: a next run
        r.planned = not r.renew and num(r.next)
    end
    if r.moved then -- not even a retry comes before a new start_time
        due, r.moved = due < tonumber(r.begin) and tonumber(r.moved) or due, nil
    end
    if r.renew then -- what a worker had was replaced
        due, r.renew, r.start, r.stop = tonumber(r.renew), nil, 0, 0
        steps.restart(w, id, r)
    end
    if r.limits then
        limits.line_up(w, id, r, due)
    end
    r.status, r.next = 'QUEUED', due
    if not r.of then
        r.worker = '-'
    end
    local key, level = shelf(w.base, r, task)
    put(w, 'ZADD', key, score_of(home_score(r), turn), id)
    if level then
        put(w, 'ZADD', w.base .. ':levels', r.level or '0', level)
    end
    if deadline(r) then
        put(w, 'ZADD', w.base .. ':expiry', r.expire, id)
    end
    save(w, id, r)
    if not r.disabled and not r.wait and not r.of
        and (not r.limits or r.slot or r.parked) then
        wake(w, due, r.parked and asked_as(r, task)
             or r.lost and not r.cast and SUSPECTS)
    end
end

-- A run that is not the task's last: its line goes to the task's history. That
-- of a part is the broadcast's.
local function history(w, id, r, status, now, payload)
    if not r.discard then
        w.runs[#w.runs + 1] = {w.base .. ':run:' .. (r.of or id),
            status .. ' ' .. r.fence .. ' ' .. r.worker .. ' ' .. num(r.start)
            .. ' ' .. num(now) .. ' ' .. (payload or ''),
            r.of and CAST_MAX or RUNS_KEPT}
    end
end

-- The part of a broadcast has ended: it is a run of the broadcast now. SKIPPED:
-- its worker does not know the function. LOST, or STOPPED before it began: its
-- worker has died, or takes nothing new.
local function gather(w, id, r, status, now, payload, cron)
    local part = w.parts[r.of] or {n = 0, ran = 0, bad = 0}
    w.parts[r.of] = part
    part.n = part.n + 1
    part.cron = cron or part.cron
    if status ~= 'SKIPPED' then
        if r.status == 'QUEUED' then -- an earlier try is in the history
            r.fence, r.start = '0', 0
        end
        part.ran = part.ran + 1
        history(w, id, r, status, now, payload)
    end
    if status == 'LOST' or status == 'STOPPED' and r.status == 'QUEUED' then
        part.lost = (part.lost or 0) + 1
        part.blame = part.blame or r.blame
    elseif status ~= 'COMPLETED' and status ~= 'SKIPPED' then
        part.bad = part.bad + 1
    end
    put(w, 'HDEL', w.base .. ':task', id)
    put(w, 'HDEL', w.base .. ':state', id)
    put(w, 'HDEL', w.base .. ':run', id)
    steps.drop(w, id, r)
    if r.watch then
        watch.note(w, id, r, true)
    end
    tell(w, id, {status = status == 'SKIPPED' and 'GONE' or status,
                 worker = r.worker, fence = r.fence})
    w.gone[id] = true
    w.family = true
end

-- Into an end state. cron: the next match, told by whoever reports.
local function finish(w, id, r, status, now, payload, cron)
    if r.stopping then
        put(w, 'ZREM', w.base .. ':stops:' .. r.worker, id)
        r.stopping = nil
    end
    if r.of then
        gather(w, id, r, status, now, payload, cron)
        return
    end
    if r.wait then
        put(w, 'UNLINK', w.base .. ':parents:' .. id)
    end
    if r.limits then
        limits.free_slots(w, id, r)
    end
    if r.batch then
        batches.end_member(w, r, status)
    end
    local keep = payload and payload ~= '' and not r.discard
    if not keep then
        forget_output(w, id, r)
    end
    r.status, r.stop = status, now
    r.parked, r.wait, r.live, r.parts, r.open = nil, nil, nil, nil, nil
    if r.renew then -- the state is of what was replaced
        steps.restart(w, id, r)
    end
    r.born, r.renew, r.awaits, r.moved = nil, nil, nil, nil
    if r.unique and not r.hold then
        unique.drop_key(w, id, r)
    end
    save(w, id, r)
    tell(w, id, r)
    put(w, 'ZADD', w.base .. ':finished', num(now + (r.ttl or DAY)), id)
    w.counts[status] = (w.counts[status] or 0) + 1
    if keep then
        put(w, 'HSET', w.base .. ':run', id, payload)
    end
    w.gone[id] = true
    if r.kids then
        w.ended[#w.ended + 1] = {id, status}
        w.family = true
    end
end

-- What stands in :task for what was queued, when that is gone: no function is
-- called so, and whoever comes to run it says FAILED.
local LOST = '? {}'

-- Any bytes as a JSON text: each byte that is not plain ASCII as one character.
local function quoted(bytes)
    return '"' .. string.gsub(bytes, '[%c"\\\128-\255]', function(c)
        return format('\\u%04x', byte(c))
    end) .. '"'
end

-- Into :quarantine, under `name`; what is there already stays.
local function set_aside(w, name, now, why, was)
    local key = w.base .. ':quarantine'
    local field = sub(name, 1, 500)
    if redis.call('HSTRLEN', key, field) > 0 then
        field = field .. ' ' .. num(now)
    end
    put(w, 'HSET', key, field, '{"at":' .. num(now) .. ',"why":' .. quoted(why)
        .. ',"was":' .. quoted(sub(was or '', 1, PAYLOAD_MAX)) .. '}')
end

-- The record or the payload of a task is lost. r: its record, nil or BROKEN:
-- that is; task: nil: that is. What was left of it is set aside. What a worker
-- holds goes on, unless that is lost, too; what has ended stays so; all else is
-- FAILED, for people to see.
local function lose(w, id, r, now, now_us, task, why, is_worker_lost)
    local base = w.base
    local is_read = r and r.status ~= 'BROKEN'
    local of = not is_read and match(id, '^(.+)@%d+$')
    local cast = of and redis.call('HGET', base .. ':state', of)
    if cast and decode(cast).cast then
        -- A part of a broadcast: which counts those that are left in a repair.
        for _, name in ipairs({':task', ':state', ':run'}) do
            put(w, 'HDEL', base .. name, id)
        end
        tell(w, id, {status = 'GONE', worker = '-', fence = '0'})
        if not task and not r then
            return
        end
    end
    set_aside(w, id, now, why, redis.call('HGET', base .. ':state', id) or '')
    if cast and decode(cast).cast then
        return
    end
    if not task then
        put(w, 'HSET', base .. ':task', id, LOST)
    end
    if is_read and r.status ~= 'QUEUED'
        and not (is_worker_lost and not ENDED[r.status]) then
        return
    end
    if is_read then
        leave(w, id, r, task or LOST)
        r.token = '-'
    else -- no ticket that anybody has fits the new one
        r = fresh(0)
        r.fence = num(now_us)
        r.kids = redis.call('EXISTS', base .. ':children:' .. id) == 1 and '1'
    end
    if task == '-' then
        r.status, r.stop = 'FAILED', now
        save(w, id, r)
        tell(w, id, r)
        put(w, 'ZADD', base .. ':ids', num(now + HOUR), id)
        return
    end
    finish(w, id, r, r.of and 'LOST' or 'FAILED', now,
           '{"error":"record lost: ' .. match(why, '^[%w ]*') .. '"}')
end

-- An id in what a worker held that does not go back to the queue: it is not the
-- worker's, or its record or payload is lost.
local function give_up(w, key, kind, id, r, task, now, now_us)
    put(w, kind .. 'REM', key, id)
    local is_read = r and r.status ~= 'BROKEN'
    if is_read and not task and place(w.base, r, LOST) == key then
        lose(w, id, r, now, now_us, nil, 'what was queued is gone', true)
    elseif r and not is_read and task ~= '-' then
        lose(w, id, r, now, now_us, task or nil, 'its state record cannot be '
             .. 'read')
    elseif not r and task ~= '-'
        and not redis.call('ZSCORE', w.base .. ':queued', id) then
        lose(w, id, nil, now, now_us, task or nil, 'its state record is gone')
    end
end

-- Back to the queue, unless it was to be stopped.
local function give_back(w, id, r, now, task, turn)
    r.token = '-'
    if r.stopping then
        finish(w, id, r, 'STOPPED', now, '{"error":"stopped"}')
    else
        requeue(w, id, r, math.min(r.next, now), task, turn) -- it was due
    end
end

-- HMGET of a hash for any number of ids.
local function fetch(key, ids)
    if #ids <= 1000 and #ids > 0 then
        return redis.call('HMGET', key, unpack(ids))
    end
    local out = {}
    for i = 1, #ids, 1000 do
        local part = redis.call('HMGET', key,
                                unpack(ids, i, math.min(i + 999, #ids)))
        for j = 1, #part do
            out[i + j - 1] = part[j]
        end
    end
    return out
end

-- What was queued, for who needs no more of it than the function: Redis takes a ms a
-- MiB to read it, so that of large tasks "*" has to do, as in events.
local HEAD = '* {}'

local function fetch_heads(base, ids)
    local key, small, out = base .. ':task', {}, {}
    if redis.call('EXISTS', base .. ':large') == 0 then
        return fetch(key, ids)
    end
    for i, id in ipairs(ids) do
        out[i] = redis.call('HSTRLEN', key, id) > LARGE and HEAD
        if not out[i] then
            small[#small + 1] = id
        end
    end
    local n, found = 0, fetch(key, small)
    for i = 1, #ids do
        if not out[i] then
            n = n + 1
            out[i] = found[n]
        end
    end
    return out
end

-- Members of a set without scores, n or a few more, each once; and the cursor
-- to go on from ('0': that was all).
local function some_of(key, cursor, n)
    local out, seen = {}, {}
    for _ = 1, 100 do
        local found = redis.call('SSCAN', key, cursor, 'COUNT', num(n))
        for _, id in ipairs(found[2]) do
            if not seen[id] then
                seen[id] = true
                out[#out + 1] = id
            end
        end
        cursor = found[1]
        if cursor == '0' or #out >= n then
            break
        end
    end
    return out, cursor
end

-- QUEUED or ASSIGNED past their stop_time -> EXPIRED. Returns a set of ids.
local function expire_due(w, now, limit)
    local ids = redis.call('ZRANGEBYSCORE', w.base .. ':expiry', '-inf',
                           '(' .. num(now), 'LIMIT', '0', num(limit))
    local gone = {}
    if #ids == 0 then
        return gone, 0
    end
    local verb = tell_as(w, 'expire')
    local states = fetch(w.base .. ':state', ids)
    local tasks, bytes, n = fetch_heads(w.base, ids), 0, #ids
    for i, id in ipairs(ids) do
        local r = states[i] and decode(states[i])
        if w.is_spent then
            n = i - 1
            break
        elseif r and r.limits then
            limits.charge(w, r)
        end
        if r and r.parked and tasks[i] == HEAD then -- its set is the function's
            tasks[i] = redis.call('HGET', w.base .. ':task', id)
            bytes = bytes + #tasks[i]
            if bytes > PAYLOAD_MAX then
                break -- the others next time
            end
        end
        if r and tasks[i]
            and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
            leave(w, id, r, tasks[i])
            r.token, r.worker = '-', '-'
            finish(w, id, r, 'EXPIRED', now)
            gone[id] = true
        else
            put(w, 'ZREM', w.base .. ':expiry', id)
        end
    end
    tell_as(w, verb)
    return gone, n
end

-- When the first in a set is due, as text, or nil.
local function first_score(key)
    return whole(redis.call('ZRANGE', key, '0', '0', 'WITHSCORES')[2])
end

-- Since when the group is paused (ms, as text), or false.
local function paused_since(base)
    return redis.call('HGET', base .. ':settings', 'paused')
end

-- A live task by its id: its record and what was queued; or nil.
local function look_up(base, id)
    local task = redis.call('HGET', base .. ':task', id)
    if not task or task == '-' then
        return nil
    end
    local text = redis.call('HGET', base .. ':state', id)
    return text and decode(text) or fresh(
        redis.call('ZSCORE', base .. ':queued', id) or 0, task), task
end

-- The same, of one that has not ended and is no part of a broadcast; or nil,
-- nil, and the error to answer with.
local function live_task(base, id)
    local r, task = look_up(base, id)
    if not r or r.of then
        return nil, nil, redis.error_reply('NOTFOUND no such task')
    end
    if ENDED[r.status] then
        return nil, nil, redis.error_reply('STATE it is ' .. r.status)
    end
    return r, task
end

-- Tell a worker that something waits for it (its next heartbeat brings it).
local function signal(w, worker)
    put(w, 'ZADD', w.base .. ':signal:' .. worker, '0', 's')
end

local function next_fence(r, now_us)
    return num(math.max(tonumber(r.fence) + 1, now_us))
end
