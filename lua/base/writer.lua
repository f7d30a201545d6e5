-- Collects the writes of a call, and sends them to Redis at its end.
--
-- Redis cannot roll a script back. So a verb checks everything first, notes its writes in
-- a writer, always called `w`, and calls flush() last. The writer also saves commands: all
-- values for one command and key go out together, a thousand at a time.
--
-- A verb gets its writer from features/hooks.lua. This module calls the features only through
-- w.hooks. The features add fields of their own to `w`, for their state during the call.
-- schema/writer.toml declares all fields, with their owners.
local keys = require 'base.keys'
local markers = require 'base.markers'
local num = require('base.numbers').num

local find, sub = string.find, string.sub

local writer = {}

-- write() sends the commands in numbered passes, the lowest number first. Removals go before
-- additions, because a task may leave a set and enter it again. Records and payloads go last. If
-- an error stops the script before that pass, the client repeats the call, and the repeated call
-- does all of the work again.
local PASS_OF = {UNLINK = 0, HDEL = 1, ZREM = 2, SREM = 2}
local ADDITIONS = 3
writer.ADDITIONS, writer.RECORDS, writer.LAST_PASS = ADDITIONS, 4, 5

-- The type that a key must have for each command.
writer.TYPE_FOR = {ZADD = 'zset', ZREM = 'zset', SADD = 'set', SREM = 'set',
                   HSET = 'hash', HDEL = 'hash'}

function writer.new(base, verb, hooks)
    return {base = base, verb = verb, hooks = hooks, order = {nil, nil, nil, nil}, by = {},
            heads = {}, runs = {}, counts = {}, wakes = {}, demands = {}, checked = {}, gone = {}}
end

-- Returns the list of the arguments of `cmd key`, to which the caller appends. If the caller
-- knows that the key has the right type, it may set the list's field is_ours. Then
-- check_types() skips the list.
function writer.list(w, cmd, key)
    local l = w.by[key]
    while l and l.cmd ~= cmd do
        l = l.same_key
    end
    if not l then
        -- The two nils make room for one entry, so that the list need not grow for a single task.
        l = {nil, nil, cmd = cmd, key = key, pass = PASS_OF[cmd] or ADDITIONS, is_ours = false}
        if w.by[key] then
            l.same_key = w.by[key]
        end
        if (cmd == 'HSET' or cmd == 'HDEL')
            and (key == w.base .. keys.STATE or key == w.base .. keys.TASK) then
            l.pass = writer.RECORDS
        end
        w.by[key] = l
        w.order[#w.order + 1] = l
    end
    return l
end

local list = writer.list

-- Notes the command `cmd key a b`. Both a and b may be absent. The keys of all UNLINK commands
-- share one list.
function writer.put(w, cmd, key, a, b)
    if cmd == 'UNLINK' then
        key, a = '', key
    end
    local l = w.by[key]
    if not l or l.cmd ~= cmd then
        l = list(w, cmd, key)
    end
    local n = #l
    l[n + 1] = a
    if b then
        l[n + 2] = b
    end
end

-- Tells an idle worker that a task is due at the time `at`, by a marker (base/markers.lua).
-- With `fn`, this sets the marker that only workers with that function watch.
function writer.wake(w, at, fn)
    local key = fn and w.base .. keys.WAKE_OF .. fn or w.base .. keys.WAKE
    if not w.wakes[key] or at < w.wakes[key] then
        w.wakes[key] = at
    end
end

-- Wakes one worker, which then sends its heartbeat at once. From the reply to that heartbeat, the
-- worker learns what has changed, for example that it has to stop a task.
function writer.signal(w, worker)
    writer.put(w, 'ZADD', w.base .. keys.SIGNAL_OF .. worker, '0', 's')
end

-- Returns true if the key is :queued:LEVEL, which holds the tasks of one priority or the parked
-- tasks of one function (task/priorities.lua).
local function is_level(base, key)
    return #key > #base + #keys.QUEUED_OF
        and find(key, keys.QUEUED_OF, #base + 1, true) == #base + 1
end

-- Fails unless the key has that type or does not exist.
function writer.check_type(key, kind)
    local is = redis.call('TYPE', key).ok
    if is ~= kind and is ~= 'none' then
        error({err = 'WRONGTYPE ' .. key .. ' is a ' .. is .. ', not a '
               .. kind .. ': run stint fsck --repair'})
    end
end

-- Takes a list of keys that the call is going to write, and that normally do not exist yet. If
-- one command confirms that, check_types() need not check them one by one.
function writer.check_absent(w, new_keys)
    if #new_keys > 1 and #new_keys <= 1000 and redis.call('EXISTS', unpack(new_keys)) == 0 then
        for i = 1, #new_keys do
            w.checked[new_keys[i]] = true
        end
    end
end

local check_type, TYPE_FOR = writer.check_type, writer.TYPE_FOR

-- Checks the type of every key that flush() is going to write. If another program had stored a
-- key of another type under one of these names, the script would otherwise stop halfway through
-- its writes.
function writer.check_types(w)
    local base, order, heads, runs, checked = w.base, w.order, w.heads, w.runs, w.checked
    local has_level = false
    for k = 1, #order do
        local l = order[k]
        local kind = l[1] and not l.is_ours and TYPE_FOR[l.cmd]
        if kind then
            if not checked[l.key] then
                checked[l.key] = true
                check_type(l.key, kind)
            end
            has_level = has_level or kind == 'zset' and is_level(base, l.key)
        end
    end
    for k = 1, #heads do -- The call has read these sets, so their type is right.
        has_level = has_level or is_level(base, heads[k][1])
    end
    if has_level then
        check_type(base .. keys.LEVELS, 'zset')
    end
    for k = 1, #runs do
        check_type(runs[k][1], 'list')
    end
    if next(w.counts) then
        check_type(base .. keys.ENDED, 'hash')
    end
    for key in next, w.wakes do
        check_type(key, 'zset')
    end
    w.hooks.check_types(w)
    for key, kind in next, w.demands do
        check_type(key, kind)
    end
end

-- Sends the commands of one pass, and returns the next pass that has commands, or nil.
local function send_pass(order, pass)
    local following
    for k = 1, #order do
        local l = order[k]
        if l.pass > pass then
            following = following and following < l.pass and following or l.pass
        elseif l.pass == pass then
            local n = #l
            for i = 1, n, 1000 do
                local last = i + 999 < n and i + 999 or n
                if l.key == '' then
                    redis.call(l.cmd, unpack(l, i, last))
                else
                    redis.call(l.cmd, l.key, unpack(l, i, last))
                end
            end
        end
    end
    return following
end

-- Removes a queue from keys.LEVELS if the queue is empty.
local function drop_empty_level(w, key)
    if is_level(w.base, key) and redis.call('EXISTS', key) == 0 then
        redis.call('ZREM', w.base .. keys.LEVELS, sub(key, #w.base + #keys.QUEUED_OF + 1))
    end
end

-- Sends the commands that have been collected so far. Verbs call flush() instead.
function writer.write(w)
    local order, heads, pass = w.order, w.heads, 0
    for k = 1, #heads do -- Remove by rank first, because any other write could shift the ranks.
        redis.call('ZREMRANGEBYRANK', heads[k][1], '0', num(heads[k][2] - 1))
    end
    while pass do
        pass = send_pass(order, pass)
    end
    for k = 1, #heads do
        drop_empty_level(w, heads[k][1])
    end
    for k = 1, #order do
        local l = order[k]
        if l.cmd == 'ZREM' and l[1] then
            drop_empty_level(w, l.key)
        elseif l.pass == writer.RECORDS and l[1] and l.key == keys.of(w.base).TASK then
            w.hooks.on_payloads(w, l)
        end
    end
    if w.keyed then
        w.hooks.on_limits(w)
    end
    w.heads, w.order, w.by = {}, {}, {}
end

-- Checks the types of the keys and sends all collected writes. The features' hooks run before,
-- between and after these steps.
function writer.flush(w, now)
    local hooks = w.hooks
    hooks.before_checks(w, now)
    writer.check_types(w)
    hooks.before_write(w, now)
    writer.write(w)
    hooks.after_write(w, now)
    for k = 1, #w.runs do
        local run = w.runs[k]
        if redis.call('LPUSH', run[1], run[2]) > run[3] then
            redis.call('LTRIM', run[1], '0', num(run[3] - 1))
        end
    end
    for status, n in next, w.counts do
        redis.call('HINCRBY', w.base .. keys.ENDED, status, num(n))
    end
    for key, at in next, w.wakes do
        if key ~= keys.of(w.base).WAKE or not markers.has_alarms(w.base, at, now) then
            markers.set(w.base, key, num(at))
        end
    end
    hooks.after_flush(w, now)
end

return writer
