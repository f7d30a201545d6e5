-- Walks through the data of a group or of the fleet in bounded steps, for the verbs fsck and
-- repair. The walk visits the hashes of the tasks, and then the sets that hold their ids.
-- Each such key is a *set* with a number (task/walk.lua). A step tells its caller the
-- set and the cursor at which the next step begins.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local walk = require 'task.walk'
local partition = require 'features.parts.partition'
local faults = require 'fsck.faults'
local index_checks = require 'fsck.index_checks'
local known_keys = require 'fsck.known_keys'
local task_checks = require 'fsck.task_checks'
local unique_checks = require 'fsck.unique_checks'
local worker_checks = require 'fsck.worker_checks'

local find, match = string.find, string.match

-- How many entries one SCAN asks for: few if they are payloads, and many if they are short.
local FEW, MANY = 10, 100

local scan = {}

-- Returns the sets of a group, as a plan for task/walk.lua. The first sets are the keys in
-- known_keys.WALKED, and a set's number is its index in that list.
local function sets_of(f)
    local sets = {base = f.base, n = 0}
    for _, name in ipairs(known_keys.WALKED) do
        walk.add_sets(sets, name)
    end
    if faults.type_of(f, f.base .. keys.WORKERS) == 'zset' then
        for _, name in ipairs({keys.ASSIGNED_OF, keys.CAST_OF, keys.RUNNING_OF,
                               keys.STOPS_OF}) do
            walk.add_sets(sets, name, 'worker')
        end
    end
    if faults.type_of(f, f.base .. keys.LEVELS) == 'zset' then
        walk.add_sets(sets, keys.QUEUED_OF, 'level')
    end
    if faults.type_of(f, f.base .. keys.LINES) == 'zset' then
        walk.add_sets(sets, keys.LINE_OF, 'line')
    end
    walk.add_sets(sets, keys.RESTING)
    walk.add_sets(sets, keys.UNIQUE)
    walk.add_sets(sets, keys.FAILED)
    walk.add_sets(sets, keys.TAGGED)
    walk.add_sets(sets, keys.TAGS)
    return sets
end

-- Finds where a walk continues. Returns the number of the set, the position in the set, and the
-- name of the set. The name is nil at the end of the walk.
--
-- The caller's `cursor` is a position followed by the name of the set. The name is needed
-- because numbers shift when workers come and go. If that set is gone, the walk continues
-- at the next one. `at` is the number that the set had in the last call. A caller passes 0
-- to have only the set checked that the cursor names.
local function resume(sets, at, cursor)
    local position, name = match(cursor, '^(%d+%b())(:.*)$')
    if not name then
        position, name = match(cursor, '^(%d+)(:?.*)$')
    end
    if name == '' then
        return at, position, (walk.set_name(sets, at))
    end
    local kind, rest = match(name, '^(:%l+:)(.+)$')
    for _, row in ipairs(sets) do
        if row.name == (row.of and kind or name) then
            local number, is_there = walk.set_number(sets, row, rest)
            if is_there then
                return number, position, name
            elseif at ~= 0 then
                return number, '0', (walk.set_name(sets, number))
            end
        end
    end
    -- The set was not found. If `at` is 0, that is expected: the caller asks for one set that
    -- the ordinary walk does not reach, and only that set is checked.
    return sets.n + 1, position, at == 0 and name or nil
end

-- Returns the row of known_keys.KINDS for a name such as :running:WORKER, or nil.
local function kind_of(name)
    local kind = string.match(name, '^:(%l+):.')
    return kind and known_keys.KINDS[kind]
end

-- Returns true if the step has used up its budget.
local function is_enough(f)
    return f.effort >= bounds.ROOM or f.mended >= faults.MENDED_MAX
end

-- Scans a key with `command` from the position `from`, until its end or until the step has
-- done enough. Returns the next position, which is '0' at the end, and how many entries it
-- checked.
--
-- The function `visit` is called with each page of the scan, and returns how many entries it has
-- checked. If `visit` stops within the page, it also returns the last id that it has checked. The
-- position is then "CURSOR(ID)". The next step reads the same page again, and skips the ids up to
-- ID.
local function scan_on(f, command, key, from, count, visit)
    local cursor, after = match(from, '^(%d+)%(?([^()]*)%)?$')
    local n = 0
    repeat
        local found = redis.call(command, key, cursor, 'COUNT', num(count))
        local n_here, id = visit(found[2], after)
        n = n + n_here
        if id then
            return cursor .. '(' .. id .. ')', n
        end
        cursor, after = found[1], ''
    until cursor == '0' or n >= f.want or is_enough(f)
    return cursor, n
end

-- Returns true if the set `name` exists and can be checked. For that, the set, :task and :state
-- must all have the right Redis type. The first step of a walk also checks the types of all keys
-- that have a fixed name.
local function check_types(f, name, is_first)
    local ok = true
    if is_first then
        for _, known in ipairs(known_keys.GROUP) do
            ok = faults.check_type(f, f.base .. known[1], known[2]) and ok
        end
    else
        for _, key in ipairs({f.base .. keys.TASK, f.base .. keys.STATE}) do
            local is = faults.type_of(f, key)
            ok = (is == 'hash' or is == 'none') and ok
        end
    end
    local kind = kind_of(name)
    if kind then
        f.is_plain_set[f.base .. name] = kind.type == 'set'
        ok = faults.check_type(f, f.base .. name, kind.type) and ok
    end
    local is = faults.type_of(f, f.base .. name)
    return ok and is ~= 'none' and is ~= 'string'
end

-- Continues the walk in the set with the number `at`. Returns what scan_on() returns.
local function check_set(f, at, name, cursor)
    local key, seen = f.base .. name, {}
    f.effort = f.effort + faults.TASK_COST
    if not check_types(f, name, at == 1 and cursor == '0') then
        return '0', 0
    end
    local command = (at <= known_keys.N_HASHES or name == keys.UNIQUE or name == keys.TAGGED)
        and 'HSCAN' or f.is_plain_set[key] and 'SSCAN' or 'ZSCAN'
    local may_be_large = name == keys.RUN or name == keys.TASK and reads.has_large(f.base)
    local count = may_be_large and 1 or name == keys.TASK and FEW or MANY
    return scan_on(f, command, key, cursor, count, function(found, after)
        if name == keys.RESTING then
            return worker_checks.check_resting(f, found)
        elseif name == keys.UNIQUE then
            return unique_checks.check_unique_keys(f, found)
        elseif name == keys.TAGGED or name == keys.TAGS then
            return index_checks.check_entries(f, name, found)
        end
        return task_checks.check_ids(f, at, name, key, found, after, seen)
    end)
end

-- Takes a step through the fleet. Set 1 is the hash of the workers' descriptions, and set 2
-- is the set of their leases. Writes the next set and its cursor into the reply.
local function fleet_step(f, at, cursor, reply)
    local ok = true
    for _, known in ipairs(known_keys.FLEET) do
        ok = faults.check_type(f, f.base .. known[1], known[2]) and ok
    end
    if not ok then
        return
    end
    if at == 1 then
        cursor = scan_on(f, 'HSCAN', f.base .. keys.WORKERS, cursor, FEW, function(found)
            return worker_checks.check_descriptions(f, found)
        end)
        at = cursor == '0' and 2 or 1
    end
    if at == 2 and f.effort < bounds.ROOM then
        cursor = scan_on(f, 'ZSCAN', f.base .. keys.LEASES, cursor, MANY, function(found)
            return worker_checks.check_leases(f, found)
        end)
        at = cursor == '0' and 0 or 2
    end
    reply[2], reply[3] = num(at), cursor
end

-- Takes one step, and returns the reply. `w` is the writer of a repair, or nil for fsck.
-- verbs/fsck/fsck.lua describes the arguments and the reply.
function scan.step(base, argv, now, now_us, w)
    local f = faults.new_step(base, now, now_us, w)
    local reply = {num(now_us), '0', '0', '0'}
    f.want = tonumber(argv[5])
    f.part, f.parts = tonumber(argv[6] or 0), tonumber(argv[7] or 1)
    f.part_of = partition.finder(f.parts)
    if not find(base, '^{[^:]*:') then -- The base names no group, so it is the fleet's.
        fleet_step(f, tonumber(argv[3]), argv[4], reply)
        if faults.end_step(f, reply) then
            reply[2], reply[3] = '1', '0' -- Keys were set aside, so start over.
        end
        return reply
    end
    local sets = sets_of(f)
    local at, from, name = resume(sets, tonumber(argv[3]), argv[4])
    if not name then
        return reply
    end
    local first, cursor, n, row = {at, from .. name}, from, 0, nil
    repeat
        local n_here
        cursor, n_here = check_set(f, at, name, cursor)
        n = n + n_here
        if cursor == '0' then
            at = at + 1
            name, row = walk.set_name(sets, at)
        end
        -- There is a set for each worker, each priority and each line of tasks that wait for
        -- limits. There may be many such sets with few tasks each, so one step goes on from one
        -- set to the next.
    until cursor ~= '0' or not name or not row.of or n >= f.want
        or is_enough(f)
    if name then
        reply[2], reply[3] = num(at > sets.n and 0 or at), cursor .. name
    end
    reply[4] = num(n)
    if faults.end_step(f, reply) then -- Keys were set aside, so repeat this step.
        at = first[1]
        reply[2], reply[3] = num(at > sets.n and 0 or at), first[2]
        reply[4] = '0'
    end
    return reply
end

return scan
