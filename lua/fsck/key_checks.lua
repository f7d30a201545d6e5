-- Keys by their names: whose are they?
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local breaker = require 'features.breaker'
local damage = require 'features.damage'
local batch_checks = require 'fsck.batch_checks'
local dependency_checks = require 'fsck.dependency_checks'
local faults = require 'fsck.faults'
local limit_checks = require 'fsck.limit_checks'

local find, match, sub = string.find, string.match, string.sub

local key_checks = {}

local function fleet_key(f, name, key)
    for _, k in ipairs(faults.KEYS_FLEET) do
        if k[1] == name then
            return
        end
    end
    local kind, worker = string.match(name, '^:(%l+):(.+)$')
    if kind == 'quarantine' then
        return
    elseif kind ~= 'commands' and kind ~= 'signal' then
        faults.fault(f, key .. ': is nobody\'s', 'LEFT')
    elseif faults.check_type(f, key, 'zset')
        and not faults.score_in(f, f.base .. keys.LEASES, worker) then
        faults.orphan(f, key, 'is of a worker that is gone')
    end
end

-- The record of a task, nil if there is none; what was queued is not read.
local function record_of(f, id)
    if redis.call('HSTRLEN', f.base .. keys.TASK, id) > 1 then
        return reads.read_record(f.base, id)
    end
end

-- Does the walk through the group come to that set?
local function is_walked(f, kind, rest)
    local lists = {queued = keys.LEVELS, line = keys.LINES, slots = keys.GATES,
                   naming = keys.GATES} -- no limit is in :gates by its name alone
    local key = f.base .. (lists[kind] or keys.WORKERS)
    return faults.type_of(f, key) == 'zset' and redis.call('ZSCORE', key, rest)
end

-- The rules pass over a record that they cannot read. No breaker is open in a group that
-- has none.
local function check_breakers(f, key)
    local all, wrong = breaker.read_breakers(f.base, f.now)
    for _, fn in ipairs(all) do
        if all[fn].is_open and not breaker.is_set(f) then
            wrong[#wrong + 1] = fn
        end
    end
    for _, fn in ipairs(wrong) do
        faults.fault(f, key .. ': the record of ' .. damage.quoted(sub(fn, 1, 128))
              .. ' cannot be read, or the group has no breaker')
        if f.w then
            put(f.w, 'HDEL', key, fn)
        end
    end
end

-- Returns true if its members have to be walked besides.
local function group_key(f, name, key)
    local base = f.base
    local kind, rest = string.match(name, '^:(%l+):(.+)$')
    local row = kind and faults.KEYS_NAMED[kind]
    if kind == 'quarantine' then
        return
    elseif name == keys.BREAKERS and faults.type_of(f, key) == 'hash' then
        check_breakers(f, key)
    elseif not row then
        for _, k in ipairs(faults.KEYS_KNOWN) do
            if k[1] == name then
                return
            end
        end
        faults.fault(f, key .. ': is nobody\'s', 'LEFT')
    elseif not faults.check_type(f, key, row.type) then
        return
    elseif row.walk then
        limit_checks.check_key(f, kind, key, rest)
        return not is_walked(f, kind, rest)
    elseif kind == 'turns' or kind == 'claims' or kind == 'starts' then
        limit_checks.check_key(f, kind, key, rest) -- starts go when their time is over
    elseif kind == 'signal' then
        if not faults.score_in(f, base .. keys.WORKERS, rest) then
            faults.orphan(f, key, 'is of a worker that is gone')
        end
    elseif kind == 'wake' or kind == 'history' or kind == 'kept'
        or kind == 'inbox' or kind == 'watchers' then
        return -- a hint; the worker that it wakes finds that out. Or samples, or
               -- what expires by itself
    elseif kind == 'batch' or kind == 'children' and find(rest, '^@') then
        batch_checks.check_batch_key(f, key, match(rest, '^@?(.*)'))
    elseif kind == 'ending' then
        dependency_checks.check_ending(f, key, rest)
    else
        local r = record_of(f, rest)
        if kind == 'run' and not r then
            f.moves[#f.moves + 1] = {key, key .. ': holds runs, but there is '
                .. 'no such task'}
        elseif kind == 'step' and not (r and (r.has_state or r.signals_sent)) then
            f.moves[#f.moves + 1] = {key, key .. ': holds a state or signals, '
                .. 'but no task knows of them'}
        elseif kind == 'parents' and not (r and r.open_parents) then
            faults.orphan(f, key, 'is of a task that does not wait')
        elseif kind == 'children' and not r then
            faults.orphan(f, key, 'is of a task that is not there')
        elseif kind == 'children' and not r.has_children then
            faults.fault(f, rest .. ': others depend on it, and its record does not '
                  .. 'know')
            if f.w then
                r.has_children = '1'
                moves.save(f.w, rest, r)
                if ENDED[r.status] then
                    put(f.w, 'ZADD', base .. keys.ENDINGS, num(f.now), rest)
                end
            end
        end
    end
end

-- ARGV[3...]: names behind the base. The reply of fsck_keys and repair_keys:
-- now_us, how many of them are to be walked, these, then the faults.
function key_checks.step(base, argv, now, now_us, w)
    local f = faults.new_look(base, now, now_us, w)
    local reply, names = {num(now_us)}, {}
    local fleet = not find(base, '^{[^:]*:')
    for i = 3, #argv do
        local key = base .. argv[i]
        if faults.type_of(f, key) == 'none' then
            -- gone meanwhile
        elseif fleet then
            fleet_key(f, argv[i], key)
        elseif group_key(f, argv[i], key) then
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
