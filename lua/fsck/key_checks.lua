-- Checks whole keys, for the verbs fsck_keys and repair_keys. The client finds the keys with
-- SCAN. Each must have a known name and the right type, and the task, worker or batch to
-- which it belongs must exist.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local large = require 'features.values.large'
local breaker = require 'features.limits.breaker'
local damage = require 'features.ending.damage'
local limit_totals = require 'features.limits.limit_totals'
local batch_checks = require 'fsck.batch_checks'
local dependency_checks = require 'fsck.dependency_checks'
local faults = require 'fsck.faults'
local known_keys = require 'fsck.known_keys'
local limit_checks = require 'fsck.limit_checks'
local workflow_checks = require 'fsck.workflow_checks'

local find, match, sub = string.find, string.match, string.sub

local key_checks = {}

-- Checks that the worker that owns `key` is in the set `workers_key`.
local function check_worker(f, key, workers_key, worker)
    if not faults.score_in(f, workers_key, worker) then
        faults.orphan(f, key, 'belongs to a worker that no longer exists')
    end
end

-- Checks one key of the fleet.
local function check_fleet_key(f, name, key)
    local kind, rest = match(name, '^:(%l+):(.+)$')
    local row = kind and known_keys.FLEET_KINDS[kind]
    if not row then
        if not known_keys.has(known_keys.FLEET, name) then
            faults.report(f, key .. ': is not a key that Stint knows', 'LEFT')
        end
    elseif faults.check_type(f, key, row.type) and row.owner == 'worker' then
        check_worker(f, key, f.base .. keys.LEASES, rest)
    end
end

-- Returns the record of a task, or nil if there is no such task. This reads no large
-- payload.
local function record_of(f, id)
    if redis.call('HSTRLEN', f.base .. keys.TASK, id) > 1 then
        return reads.read_record(f.base, id)
    end
end

-- The verb fsck walks through the sets of tasks (fsck/scan.lua). It finds a set such as
-- :running:WORKER only if an index lists the set's last word, here WORKER in :workers. The other
-- indexes are :levels and :lines. This function returns a true value if the set :KIND:REST is
-- listed in its index, so that the walk reaches it.
local function is_walked(f, kind, rest)
    if kind == 'slots' or kind == 'naming' then -- They have no index.
        return false
    end
    local lists = {queued = keys.LEVELS, line = keys.LINES}
    local key = f.base .. (lists[kind] or keys.WORKERS)
    return faults.type_of(f, key) == 'zset' and redis.call('ZSCORE', key, rest)
end

-- Checks that each entry of :breakers can be decoded, and that none is open in a group that
-- has breakers switched off. A repair deletes such entries.
local function check_breakers(f, key)
    local all, wrong = breaker.read_breakers(f.base, f.now)
    for _, fn in ipairs(all) do
        if all[fn].is_open and not breaker.is_set(f) then
            wrong[#wrong + 1] = fn
        end
    end
    for _, fn in ipairs(wrong) do
        faults.report(f, key .. ': the record of ' .. damage.quoted(sub(fn, 1, 128))
                      .. ' cannot be read, or is open although the group has breakers switched off')
        if f.w then
            put(f.w, 'HDEL', key, fn)
        end
    end
end

-- Checks that the counts in :totals can be decoded. A repair deletes one that cannot, and the
-- reaper counts again. The numbers are not compared with the tasks, which have moved on since.
-- They are made from :lines and the sets of the limits, which have their own checks.
local function check_totals(f, key)
    for _, field in ipairs({'done', 'going'}) do
        local text = redis.call('HGET', key, field)
        if text and not limit_totals.decode(text) then
            faults.report(f, key .. ': a count of the limits cannot be read')
            if f.w then
                put(f.w, 'HDEL', key, field)
            end
        end
    end
end

-- Checks that each value of a session has its head. No repair can bring either back.
local function check_sessions(f, key)
    local heads, values = f.base .. keys.SESSION_HEADS, f.base .. keys.SESSION_VALUES
    local n_heads, n_values = redis.pcall('HLEN', heads), redis.pcall('HLEN', values)
    if n_heads ~= n_values and (key == heads or n_heads == 0) then
        faults.report(f, key .. ': Redis has lost values of sessions, or their heads', 'LEFT')
    end
end

local function has_any(r, fields)
    for _, field in ipairs(fields or {}) do
        if r[field] then
            return true
        end
    end
    return not fields
end

-- Checks that the task `id` exists, and that its record knows of `key`. `row` is from known_keys.
local function check_owner(f, key, id, row)
    local r = record_of(f, id)
    if r and has_any(r, row.only_with) then
        return
    elseif r and row == known_keys.KINDS.children then -- The children still wait for the task.
        faults.report(f, id .. ': other tasks depend on it, but its record does not say so')
        if f.w then
            r.has_children = '1'
            moves.save(f.w, id, r)
            if ENDED[r.status] then
                put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), id)
            end
        end
        return
    end
    local fault = r and "is missing from its task's record" or 'belongs to a task that does not exist'
    if row.is_precious then
        f.to_set_aside[#f.to_set_aside + 1] = {key, string.format('%s: %s', key, fault)}
    else
        faults.orphan(f, key, fault)
    end
end

-- Checks one key of a group. Returns true if the key holds ids of tasks and the walk of
-- fsck/scan.lua does not reach it. The client then has to ask for a walk of this key.
local function check_group_key(f, name, key)
    local kind, rest = string.match(name, '^:(%l+):(.+)$')
    local row = kind and known_keys.KINDS[kind]
    if name == keys.BREAKERS and faults.type_of(f, key) == 'hash' then
        check_breakers(f, key)
    elseif name == keys.TOTALS and faults.type_of(f, key) == 'hash' then
        check_totals(f, key)
    elseif name == keys.SESSION_HEADS or name == keys.SESSION_VALUES then
        check_sessions(f, key)
    elseif not row then
        if not known_keys.has(known_keys.GROUP, name) then
            faults.report(f, key .. ': is not a key that Stint knows', 'LEFT')
        end
    elseif not faults.check_type(f, key, row.type) then
        return
    elseif row.has_ids then
        limit_checks.check_key(f, kind, key, rest)
        return not is_walked(f, kind, rest)
    elseif kind == 'turns' or kind == 'claims' or kind == 'peers' then
        limit_checks.check_key(f, kind, key, rest)
    elseif kind == 'piece' then
        if not large.is_listed(f.base, rest) then
            faults.orphan(f, key, 'is a piece of no value')
        end
    elseif row.owner == 'worker' then
        check_worker(f, key, f.base .. keys.WORKERS, rest)
    elseif kind == 'batch' or kind == 'after' or kind == 'children' and find(rest, '^@') then
        batch_checks.check_batch_key(f, key, match(rest, '^@?(.*)'))
    elseif kind == 'ending' then
        dependency_checks.check_ending(f, key, rest)
    elseif kind == 'called' then
        workflow_checks.check_called(f, key, rest)
    elseif row.owner == 'task' then
        check_owner(f, key, rest, row)
    end
end

-- Checks the keys whose names, without the base, are argv[3] and on. `w` is the writer of a
-- repair, or nil. Returns the reply, which verbs/fsck/fsck_keys.lua describes.
function key_checks.step(base, argv, now, now_us, w)
    local f = faults.new_step(base, now, now_us, w)
    local reply, names = {num(now_us)}, {}
    local is_fleet = not find(base, '^{[^:]*:')
    for i = 3, #argv do
        local key = base .. argv[i]
        if faults.type_of(f, key) == 'none' then
            -- The key was deleted after the client had found it.
        elseif is_fleet then
            check_fleet_key(f, argv[i], key)
        elseif check_group_key(f, argv[i], key) then
            names[#names + 1] = argv[i]
        end
    end
    reply[2] = num(#names)
    for i = 1, #names do
        reply[2 + i] = names[i]
    end
    faults.end_step(f, reply)
    return reply
end

return key_checks
