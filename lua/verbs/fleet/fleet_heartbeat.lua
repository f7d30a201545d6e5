-- fleet_heartbeat: registers a worker and its groups in the fleet, elects the reaper, and returns
-- the commands for the worker. KEYS[1] is the base of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> <json> <lease> [<group>]...
--   ARGV[3] worker  The name of the worker. If it is empty, the call only registers the groups.
--   ARGV[4] json    What the worker says about itself. If it is empty, the caller is no worker,
--                   and only wants to be the reaper.
--   ARGV[5] lease   How long the lease lasts, in ms; with 0 the worker leaves. After a blank may
--                   follow the number of the last command that it has carried out.
--   ARGV[6] group   The name of a group. If the group has several parts, their number follows
--                   after a blank. A caller that is about to change the number sends `N TOKEN`
--                   there, and afterwards `=N TOKEN`. The reply has the groups that the call
--                   names, all groups with several parts, and a changing page of up to 1,000
--                   others.
-- Reply: <now_us> <leads:0|1> <commands> [<group>]...
--   leads     1 if the caller is the reaper.
--   commands  The commands that the worker has not carried out yet, each as `NUMBER COMMAND`. `0
--             forgotten` tells a worker that Redis has lost the heartbeat that it has answered at
--             the time `heard_ms` of the `json`, or the one of its host at `host_heard_ms`.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local send_command = require('features.fleet.commands').send
local declarers = require 'features.schedules.declarers'
local registry = require 'features.fleet.registry'

local match = string.match

local UNLOADED_MAX, UNLOADED_MS = 50, 7 * 24 * HOUR -- the size and the life of :unloaded
local START_MS = 60000 -- as in client/lib/diagnose/trouble_workers.c

-- Stores the number of parts when the caller has finished changing it. A change has a token,
-- which raise_parts() has stored. If the stored token is not the caller's, another caller has
-- taken the change over, and this function does nothing.
local function set_parts(base, group, n, token)
    local key = base .. keys.PARTS
    if match(redis.call('HGET', key, group) or '1', ' (%S+)$') ~= token then
        return
    elseif n == '1' then
        redis.call('HDEL', key, group)
    else
        redis.call('HSET', key, group, n)
    end
end

-- Raises the number of parts to at least n. A caller that begins to change the number passes a
-- `token` that identifies the change. The token is stored with the number.
local function raise_parts(base, group, n, token, now)
    local key = base .. keys.PARTS
    local before = match(redis.call('HGET', key, group) or '1', '^%d+')
    local most = math.max(tonumber(n), tonumber(before))
    local has_grown = num(most) ~= before
    if token ~= '' then
        redis.call('HSET', key, group, num(most) .. ' ' .. token)
    elseif has_grown then
        redis.call('HSET', key, group, n)
    end
    if has_grown then -- Wake the workers, so that they serve the new parts at once.
        for _, worker in ipairs(redis.call('ZRANGEBYSCORE', base .. keys.LEASES, num(now), '+inf',
                                           'LIMIT', 0, 1000)) do
            redis.call('ZADD', base .. keys.SIGNAL_OF .. worker, '0', 's')
        end
    end
end

local function register_group(base, text, now)
    local name, equals, n, token = match(text, '^(%S+) (=?)(%d+) ?(%S*)$')
    redis.call('ZADD', base .. keys.GROUPS, num(now), name or text)
    if equals == '=' then
        set_parts(base, name, n, token)
    elseif name then
        raise_parts(base, name, n, token, now)
    end
end

-- Deletes the commands up to the number `done`, and returns the others.
local function open_commands(base, worker, done)
    local queue = base .. keys.COMMANDS_OF .. worker
    if done ~= '' and done ~= '0' then
        redis.call('ZREMRANGEBYSCORE', queue, '-inf', done)
    end
    return redis.call('ZRANGE', queue, 0, bounds.STEP - 1)
end

local function forget_worker(base, worker)
    declarers.forget_worker(base, worker)
    redis.call('HDEL', base .. keys.WORKERS, worker)
    redis.call('ZREM', base .. keys.LEASES, worker)
    redis.call('UNLINK', base .. keys.COMMANDS_OF .. worker, base .. keys.SIGNAL_OF .. worker)
end

-- Notes when the first worker of a release has started. The name of a worker that has a release
-- ends with +RELEASE.
local function note_release(base, worker, now)
    local key, release = base .. keys.RELEASES, match(worker, '%+(.+)$')
    if release and redis.call('ZADD', key, 'NX', num(now), release) == 1 then
        redis.call('ZREMRANGEBYRANK', key, '0', num(-registry.RELEASES_KEPT - 1))
    end
end

-- Keeps the description of a worker that leaves because it could not load its tasks. A crash loop
-- takes only one entry. If the user of Redis may not write it, the worker leaves all the same.
local function keep_load_error(base, worker, description, now)
    local key, groups = base .. keys.UNLOADED, match(description, '"groups":(%b[])')
    if not (groups and match(description, '^{"load_error":')) then
        return
    end
    local field = groups .. (match(worker, '%+.+$') or '')
    if (tonumber(redis.pcall('HLEN', key)) or 0) >= UNLOADED_MAX then
        redis.pcall('DEL', key)
    end
    redis.pcall('HSET', key, field, table.concat({num(now), worker, description}, ' '))
    redis.pcall('PEXPIRE', key, num(UNLOADED_MS))
    note_release(base, worker, now)
end

-- Returns true if the JSON list `groups` has all groups of the worker's record.
local function has_groups_of(groups, record)
    local theirs = registry.member(record, 'groups', '^%s*(%b[])')
    for name in string.gmatch(theirs or '', '"[^"]*"') do
        if not string.find(groups, name, 1, true) then
            return false
        end
    end
    return theirs ~= nil
end

-- Called for a worker that leaves. Marks the dead workers whose place it has taken, so that their
-- deaths do not become problems again. One that comes back overwrites its mark.
local function mark_replaced(base, worker, now)
    local key = base .. keys.WORKERS
    local dead = redis.call('ZRANGEBYSCORE', base .. keys.LEASES, '-inf', num(now), 'WITHSCORES',
                            'LIMIT', 0, bounds.STEP)
    local own = dead[1] and redis.call('HGET', key, worker) or ''
    local groups, bytes = registry.member(own, 'groups', '^%s*(%b[])'), 0
    local started = (registry.number(own, 'started_ms') or now)
        - (registry.member(own, 'skew_ms', '^%s*(%-?%d+)') or 0)
    if now - started < START_MS or registry.member(own, 'loading', '^%s*true') then
        return
    end
    for i = 1, #dead, 2 do
        local record = bytes < bounds.ROOM and redis.call('HGET', key, dead[i]) or ''
        bytes = bytes + #record
        if groups and has_groups_of(groups, record)
            and dead[i + 1] - (registry.number(record, 'lease_ms') or 0) <= started
            and not match(record, '^{"replaced":') then
            redis.call('HSET', key, dead[i], '{"replaced":true,' .. string.sub(record, 2))
        end
    end
end

-- Returns true if Redis has lost the heartbeat that it has answered at the time `heard`: the lease
-- that `key` has for `member` ended before it.
local function is_forgotten(key, member, heard, now)
    local stored = redis.call('ZSCORE', key, member)
    return not stored or tonumber(stored) < heard and heard <= now
end

-- Notes the heartbeat for the worker's host, where it outlives the worker. Returns true if Redis
-- has lost the one that a starting worker asks about.
local function note_host(base, description, lease, now)
    local heard = tonumber(match(description, '"host_heard_ms":(%d+)'))
    local key, host = base .. keys.HOSTS, heard and match(description, '"host":"(.-)"')
    if not host then
        return false
    end
    local is_lost = heard > 0 and is_forgotten(key, host, heard, now)
    if redis.call('ZADD', key, num(now + lease), host) == 1 then
        for _, old in ipairs(redis.call('ZRANGEBYSCORE', key, '-inf', num(now - HOUR),
                                        'LIMIT', 0, 20)) do
            redis.call('ZREM', key, old)
        end
    end
    return is_lost
end

-- Renews the worker's lease, or removes the worker if `lease` is 0. Returns true if the worker
-- is the reaper. A worker that Redis should have known is told so among its `commands`.
local function renew(base, worker, description, lease, now, commands)
    local key = base .. keys.LEADER
    local reaper = redis.call('GET', key)
    local is_lost = note_host(base, description, lease, now)
    if lease == 0 then
        keep_load_error(base, worker, description, now)
        mark_replaced(base, worker, now)
        forget_worker(base, worker)
        if reaper == worker then
            redis.call('DEL', key)
        end
        return false
    elseif description ~= '' then
        if redis.call('HSET', base .. keys.WORKERS, worker, description) == 1 then
            note_release(base, worker, now)
        end
        local heard = tonumber(match(description, '"heard_ms":(%d+)'))
        if is_lost or heard and is_forgotten(base .. keys.LEASES, worker, heard, now) then
            commands[#commands + 1] = '0 forgotten'
        end
        redis.call('ZADD', base .. keys.LEASES, num(now + lease), worker)
    end
    -- If the key that names the reaper expires far later than any lease would, Redis's clock has
    -- gone back. That reaper may be dead, so this worker takes over.
    if not reaper or reaper == worker or redis.call('PTTL', key) > 10 * lease + 600000 then
        redis.call('SET', key, worker, 'PX', num(lease))
        return true
    end
    return false
end

-- Removes some workers whose lease ended more than an hour ago.
local function forget_dead_workers(base, now)
    for _, worker in ipairs(redis.call('ZRANGEBYSCORE', base .. keys.LEASES, '-inf',
                                       num(now - HOUR), 'LIMIT', 0, 20)) do
        forget_worker(base, worker)
    end
end

-- Appends the groups to the reply, each of them once.
local function add_groups(reply, base, argv, now)
    local parts, names = registry.parts_of_groups(base), {}
    for i = 6, #argv do
        names[#names + 1] = match(argv[i], '^%S+')
    end
    for name in pairs(parts) do
        names[#names + 1] = name
    end
    local added = {}
    for _, name in ipairs(names) do
        if not added[name] then
            added[name] = true
            reply[#reply + 1] = registry.group_told(name, parts)
        end
    end
    -- A caller that only registers groups has little use for the groups that it has not named, so
    -- it gets at most 100 of them.
    local others = argv[3] == '' and redis.call('ZRANGE', base .. keys.GROUPS, 0, 99)
        or registry.page_of_groups(base, now, match(argv[5], '^%d+'))
    local n = #reply
    for _, name in ipairs(others) do
        if not added[name] then
            n = n + 1
            reply[n] = name
        end
    end
end

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if not protocol.check_format(base) then
        redis.call('SET', base .. keys.FORMAT, protocol.FORMAT)
    end
    for i = 6, #ARGV do
        register_group(base, ARGV[i], now)
    end
    local reply = {num(now_us), '0', {}}
    if worker ~= '' then
        local lease, done = match(ARGV[5], '^(%d+) ?(%d*)$')
        reply[3] = open_commands(base, worker, done)
        reply[2] = renew(base, worker, ARGV[4], tonumber(lease), now, reply[3]) and '1' or '0'
        if ARGV[4] ~= '' and declarers.renew(base, worker, now + lease, now) then
            send_command(base, worker, 'declare', now_us)
        end
        forget_dead_workers(base, now)
    end
    add_groups(reply, base, ARGV, now)
    return reply
end
