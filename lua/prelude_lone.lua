-- The short ways of queue_task and report, for one task that
-- needs nothing special. Somebody waits for such a task, so each command counts.
--
-- Both return the reply, or nil with nothing changed: then the verb takes its usual way,
-- which also words every refusal. To ask what each key is would double the commands, so
-- a write that fails undoes those before it.

local PRUNE_EVERY = 16 -- about so many lone reports share one look for tasks to prune
local queue_lone, report_lone
do -- Lua has room for 200 names: others end with this file

local LEVELS_MAX = 8  -- with more sets of waiting tasks, assign decides
-- Rules that have no say in whether, where and how often the first run begins.
local HANDED_RULES = {repeats = 1, period = 1, drift = 1, retry = 1, delay = 1,
                      backoff = 1, cap = 1, level = 1, ttl = 1, discard = 1, onward = 1}

local function is_done(reply)
    return type(reply) == 'number'
end

local function may_be_handed(rules)
    for rule in string.gmatch(rules, '%S+') do
        local key, value = match(rule, '^(%l+)=(-?%d[%d.]*)$')
        if not HANDED_RULES[key or ''] or not tonumber(value) then
            return false
        end
    end
    return true
end

local function has_due(key, now, from)
    return redis.pcall('ZCOUNT', key, from or '-inf', '(' .. num(now + 1)) ~= 0
end

-- May a task outside :queued come before one of that function, or a breaker hold it?
local function has_others(base, fn, now)
    local levels = redis.pcall('ZRANGE', base .. ':levels', '0', num(LEVELS_MAX))
    for _, level in ipairs(levels) do
        if (match(level, ':(.+)$') or fn) == fn
            and has_due(base .. ':queued:' .. level, now) then
            return true
        end
    end
    return #levels > LEVELS_MAX or has_due(base .. ':gates', now)
        or redis.pcall('EXISTS', base .. ':suspects') ~= 0
        or redis.pcall('HSTRLEN', base .. ':breakers', fn) ~= 0
end

-- Returns the worker that has the task now, or nil. at, fence: the time as text, in ms and us.
local function hand_over(base, id, fn, task, rules, now, at, fence, mark)
    local worker, score = offers.take(base, fn, now, 0)
    if not worker then
        return
    end
    local record = 'RUNNING ' .. fence .. ' h' .. format('%d', math.abs(score)) .. ' '
        .. worker .. ' ' .. at .. ' ' .. at .. ' 0' .. mark
    if rules ~= '' then
        record = encode(decode(record .. ' begin=' .. at .. ' ' .. rules))
    end
    if redis.pcall('HSETNX', base .. ':task', id, task) == 1 then
        if offers.hand(base, worker, id, record, task) then
            return worker
        end
        redis.call('HDEL', base .. ':task', id)
    end
    offers.open(base, worker, score)
end

local function enqueue(base, id, task, at, mark)
    if redis.pcall('HSETNX', base .. ':task', id, task) ~= 1 then
        return false
    elseif not is_done(redis.pcall('ZADD', base .. ':wake', 'LT', at, 'w'))
        or mark ~= '' and not is_done(redis.pcall('HSET', base .. ':state', id,
                                                  'QUEUED 0 - - ' .. at .. ' 0 0' .. mark)) then
        redis.call('HDEL', base .. ':task', id)
        return false
    end
    return redis.call('ZADD', base .. ':queued', at, id)
end

-- One small task that is due now. waiter: the name of who waits for it, if anybody does.
queue_lone = function(base, argv, now, now_us, waiter)
    local id, fn, rules, task = argv[4], argv[5], argv[8], argv[9]
    if argv[6] ~= '+0' or argv[7] ~= '' or #id > 128 or #fn > 128
        or #fn + #task >= LARGE or not find(id, '^[%w_.:-]+$')
        or not find(fn, '^[%w_.:/-]+$') or rules ~= '' and not may_be_handed(rules) then
        return
    end
    if sub(task, 1, 1) == '{' then
        task = fn .. ' ' .. task
    end
    if sub(task, 1, #fn + 2) ~= fn .. ' {' or sub(task, -1) ~= '}' then
        return
    end
    -- Mostly none of these keys is there. The first is for clusters, see has_key.
    local n_keys = redis.pcall('EXISTS', base .. ':', base .. ':queued', base .. ':parts',
                               base .. ':settings', base .. ':levels', base .. ':gates',
                               base .. ':suspects', base .. ':breakers')
    local at, fence = format('%d', now), format('%d', now_us)
    local parts, kept, is_first = '1', 0, true
    if not is_done(n_keys) then
        return
    elseif n_keys > 0 then
        local last = redis.pcall('ZRANGE', base .. ':queued', '(' .. num(now + 1), '-inf',
                                 'BYSCORE', 'REV', 'LIMIT', '0', '1', 'WITHSCORES')
        if last.err or last[1] and tonumber(last[2]) >= now
            and turn_after(turn_of(last[2]), last[1], id) > 0 then
            return -- a turn takes a record
        end
        is_first = not last[1]
        n_keys = n_keys - (last[1] and 1 or redis.call('EXISTS', base .. ':queued'))
    end
    if n_keys > 0 then
        local hours, paused
        parts = redis.call('GET', base .. ':parts') or '1'
        kept, hours, paused = read_settings(base, now)
        if find_kept(base, hours, id) then
            return
        end
        is_first = is_first and not paused and not has_others(base, fn, now)
    end
    if parts ~= (#argv[3] == 1 and '1' or sub(argv[3], 3)) then
        return
    end
    local mark = waiter and ' watch=' .. waiter or '' -- ends its record
    local worker = is_first and hand_over(base, id, fn, task, rules, now, at, fence, mark)
    if not worker and (rules ~= '' or not enqueue(base, id, task, at, mark)) then
        return
    end
    if kept > 0 then
        add_event(base, kept, 'queue_task', 1, 'QUEUED - 0 ' .. fn .. ' ' .. id)
        if worker then
            add_event(base, kept, 'assign', 1,
                      'RUNNING ' .. worker .. ' ' .. fence .. ' ' .. fn .. ' ' .. id)
        end
    end
    return {fence}
end

-- All of a task's end but its record. Returns false, with nothing changed, if a key is
-- not ours.
local function complete(base, worker, id, payload, now)
    local running, finished = base .. ':running:' .. worker, base .. ':finished'
    if redis.pcall('SREM', running, id) ~= 1 then
        return false
    elseif is_done(redis.pcall('ZADD', finished, format('%d', now + DAY), id))
        and (payload == '' or is_done(redis.pcall('HSET', base .. ':run', id, payload)))
        and is_done(redis.pcall('HINCRBY', base .. ':ended', 'COMPLETED', '1')) then
        return true
    end
    redis.pcall('HDEL', base .. ':run', id)
    redis.pcall('ZREM', finished, id)
    redis.call('SADD', running, id)
    return false
end

-- One COMPLETED run of a task whose rules all have their defaults.
report_lone = function(base, worker, argv, now, now_us)
    local id, ticket = argv[4], argv[5]
    local fn = match(argv[6], '^COMPLETED @([%w_.:/-]+)$')
    local text = fn and #fn <= 128 and redis.call('HGET', base .. ':state', id)
    local prefix = 'RUNNING ' .. ticket .. ' ' .. worker .. ' '
    local mark = text and find(text, ' watch=', #prefix, true)
    local waiter = mark and match(text, '^ watch=(%d%d+)$', mark)
    text = waiter and sub(text, 1, mark - 1) or text
    local start = text and find(text, prefix, 1, true) == 1
        and match(text, '^%d+ (%d+) 0$', #prefix + 1)
    if not start or now_us % PRUNE_EVERY == 0
        and has_due(base .. ':finished', now, retention.BORDER)
        or not complete(base, worker, id, argv[7], now) then
        return
    end
    text = 'COMPLETED' .. sub(text, 8, -2) .. format('%d', now) .. ' run=1'
    redis.call('HSET', base .. ':state', id, text)
    if waiter then
        watch.post(base, waiter,
                   #argv[7] < LARGE and id .. '\n' .. text .. '\n' .. argv[7] or id)
    end
    count_run(base, offers.is_ticket(ticket) and 'H' or 'C', fn, now - start)
    local kept = events_kept(base)
    if kept > 0 then
        add_event(base, kept, 'report', 1, 'COMPLETED ' .. worker .. ' '
                  .. match(ticket, '^%d+') .. ' ' .. fn .. ' ' .. id)
    end
    return {format('%d', now_us), 'OK'}
end

end
