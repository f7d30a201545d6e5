-- A task, a member of a set; and the steps in which
-- fsck and repair walk through all of them.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local retention = require 'task.retention'
local walk = require 'task.walk'
local damage = require 'features.damage'
local unique = require 'features.unique'
local batch_checks = require 'fsck.batch_checks'
local dependency_checks = require 'fsck.dependency_checks'
local faults = require 'fsck.faults'
local limit_checks = require 'fsck.limit_checks'
local step_checks = require 'fsck.step_checks'
local unique_checks = require 'fsck.unique_checks'

local find, match = string.find, string.match

local task_checks = {}

-- Where the task's record says it is, it has to be, with its score.
local function check_home(f, id, r, task)
    local base, w = f.base, f.w
    local home, kind = placement.set_of(base, r, task)
    local score = placement.score_of(r, task)
    local found = kind == 'S' and faults.is_member(f, home, id)
        or kind == 'Z' and faults.score_in(f, home, id)
    if not found then
        faults.fault(f, id .. ': is ' .. r.status .. ', but not in ' .. home)
    elseif kind == 'Z' and math.floor(found) ~= score
        and not (retention.is_long(r) and retention.usual(tonumber(found)) == score) then
        faults.fault(f, id .. ': is in ' .. home .. ' at ' .. found .. ' in the place '
              .. 'of ' .. num(score))
        found = false
    end
    if not found and w then
        if kind == 'S' then
            put(w, 'SADD', home, id)
        else
            put(w, 'ZADD', home, num(score), id)
        end
        if r.status == 'QUEUED' then
            moves.wake_for(w, r, task)
        end
    end
    if r.status ~= 'QUEUED' then
        return
    end
    local _, level = placement.queued_set(base, r, task)
    if level and not faults.score_in(f, base .. keys.LEVELS, level) then
        faults.fault(f, id .. ': is of level ' .. level .. ', which is not in '
              .. base .. keys.LEVELS)
        if w then
            put(w, 'ZADD', base .. keys.LEVELS, r.level or '0', level)
        end
    end
end

local function check_holder(f, id, r)
    local base, w = f.base, f.w
    local workers = base .. keys.WORKERS
    if (r.status == 'ASSIGNED' or r.status == 'RUNNING' or r.copy_of)
        and not r.broadcast and not faults.score_in(f, workers, r.worker) then
        faults.fault(f, id .. ': is held by ' .. r.worker
              .. ', which has no lease that could end')
        if w then
            put(w, 'ZADD', workers, num(f.now + faults.LEASE_GRACE), r.worker)
        end
    end
    if r.stopping and not r.broadcast then
        local stops = base .. keys.STOPS_OF .. r.worker
        if not faults.score_in(f, stops, id) then
            faults.fault(f, id .. ': is to be stopped, but not in ' .. stops)
            if w then
                put(w, 'ZADD', stops, num(f.now), id)
                writer.signal(w, r.worker)
            end
        end
    end
end

-- An id of :task with a payload or "-".
local function check_task(f, id, text, r, task)
    local base, w = f.base, f.w
    f.effort = f.effort + faults.ASKING
    if f.parts > 1 and f.part_of(id) ~= f.part then
        faults.fault(f, id .. ': is in part ' .. num(f.part) .. ', but belongs into '
              .. 'part ' .. num(f.part_of(id)), 'LEFT')
    end
    if not text and not faults.score_in(f, base .. keys.QUEUED, id) then
        faults.fault(f, id .. ': is QUEUED, but not in ' .. base .. keys.QUEUED, 'ASIDE')
        faults.lost_task(f, id, nil, task, 'its state record is gone')
        return
    end
    if text then
        check_home(f, id, r, task)
    end
    if records.deadline(r) and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
        local at = faults.score_in(f, base .. keys.EXPIRY, id)
        if not at or tonumber(at) ~= tonumber(r.stop_time) then
            faults.fault(f, id .. ': has a stop_time, but is not in ' .. base
                  .. keys.EXPIRY)
            if w then
                put(w, 'ZADD', base .. keys.EXPIRY, r.stop_time, id)
            end
        end
    end
    if r.limits then
        limit_checks.check_task(f, id, r)
    end
    if r.has_state or r.signals_sent then
        step_checks.check_task(f, id, r)
    end
    local batch = not text and payloads.batch_of(task) or r.batch
    if batch and not ENDED[r.status] then
        batch_checks.check_batch_member(f, id, batch)
    end
    if r.open_parents and r.status == 'QUEUED' then
        dependency_checks.check_parents(f, id, r)
    elseif r.has_children and ENDED[r.status] then
        dependency_checks.check_children(f, id)
    elseif r.broadcast and r.status == 'RUNNING' then
        dependency_checks.check_cast(f, id, r)
    end
    if r.unique and unique.holds_key(r, f.now) then
        unique_checks.check_key(f, id, r)
    end
    check_holder(f, id, r)
end

-- There is no payload of an id that a key names.
local function check_payload(f, id, name, key, text, r)
    local w = f.w
    local says = id .. ': is in ' .. key .. ', but there is no such task'
    if name == keys.RUN or name == keys.FINISHED and not text then
        faults.fault(f, says, 'ASIDE')
        if w and name == keys.RUN then
            damage.set_aside(w, id .. ' output', f.now, 'output of no task',
                      redis.call('HGET', key, id))
            put(w, 'HDEL', key, id)
        elseif w then
            damage.set_aside(w, id, f.now, 'of an ended task only its place in '
                      .. ':finished is left', '')
            put(w, 'ZREM', key, id)
        end
    elseif text and ENDED[r.status] and faults.score_in(f, f.base .. keys.IDS, id) then
        faults.fault(f, says)
        if w then
            put(w, 'HSET', f.base .. keys.TASK, id, '-')
        end
    elseif not text and (name == keys.EXPIRY or name == keys.IDS
            or find(name, '^:stops:')) then
        faults.fault(f, says)
        if w then
            put(w, 'ZREM', key, id)
        end
    elseif limit_checks.set_of(name) then
        limit_checks.check_member(f, id, name)
    else
        faults.fault(f, says, 'ASIDE')
        if w then
            faults.lost_task(f, id, text and r or nil, nil, 'what was queued is gone')
            if name ~= keys.STATE and name ~= keys.EXPIRY and name ~= keys.FINISHED
                and not (text and r.status ~= 'BROKEN'
                         and placement.set_of(f.base, r, damage.LOST) == key) then
                local kind = f.plain[key] and 'S' or 'Z'
                put(w, kind .. 'REM', key, id)
            end
        end
    end
end

-- An id in a set: does its record say so?
local function check_member(f, id, name, key, r, task)
    local belongs
    if name == keys.EXPIRY then
        belongs = records.deadline(r) and (r.status == 'QUEUED'
                                   or r.status == 'ASSIGNED')
        if not belongs then
            faults.fault(f, id .. ': is ' .. r.status .. ', but still in ' .. key)
        end
    elseif find(name, '^:stops:') then
        belongs = r.stopping and not r.broadcast
            and key == f.base .. keys.STOPS_OF .. r.worker
        if not belongs then
            faults.fault(f, id .. ': is ' .. r.status .. ' and not to be stopped, but '
                  .. 'in ' .. key)
        end
    elseif limit_checks.set_of(name) then
        limit_checks.check_member(f, id, name, r)
        return
    else
        belongs = placement.set_of(f.base, r, task) == key
        if not belongs then
            faults.fault(f, id .. ': is ' .. r.status .. ', but also in ' .. key)
        end
    end
    if not belongs and f.w then
        local kind = f.plain[key] and 'S' or 'Z'
        put(f.w, kind .. 'REM', key, id)
    end
end

-- The sets of a group to walk, in order; the first are numbered as KEYS_KNOWN.
local function places_of(f)
    local places = {base = f.base, n = 0}
    for i = 1, faults.KEYS_WALKED do
        walk.add_places(places, faults.KEYS_KNOWN[i][1])
    end
    if faults.type_of(f, f.base .. keys.WORKERS) == 'zset' then
        for _, name in ipairs({keys.ASSIGNED_OF, keys.CAST_OF, keys.RUNNING_OF,
                               keys.STOPS_OF}) do
            walk.add_places(places, name, 'worker')
        end
    end
    if faults.type_of(f, f.base .. keys.LEVELS) == 'zset' then
        walk.add_places(places, keys.QUEUED_OF, 'level')
    end
    if faults.type_of(f, f.base .. keys.LINES) == 'zset' then
        walk.add_places(places, keys.LINE_OF, 'line')
    end
    walk.add_places(places, keys.RESTING)
    walk.add_places(places, keys.UNIQUE)
    return places
end

-- Where a walk goes on. The cursor carries the name of its key: the numbers of
-- those that depend on workers change. A name that is gone: the next one.
local function walk_at(places, at, cursor)
    local digits, name = match(cursor, '^(%d+%b())(:.*)$')
    if not name then
        digits, name = match(cursor, '^(%d+)(:?.*)$')
    end
    if name == '' then
        return at, digits, (walk.place_name(places, at))
    end
    local kind, rest = match(name, '^(:%l+:)(.+)$')
    for _, row in ipairs(places) do
        if row.name == (row.of and kind or name) then
            local number, is_there = walk.place_number(places, row, rest)
            if is_there then
                return number, digits, name
            elseif at ~= 0 then
                return number, '0', (walk.place_name(places, number))
            end
        end
    end
    -- at 0: a set nobody leads to, walked alone.
    return places.n + 1, digits, at == 0 and name or nil
end

local function kind_of(name)
    local kind = string.match(name, '^:(%l+):.')
    return kind and faults.KEYS_NAMED[kind]
end

local function is_enough(f)
    return f.effort >= bounds.ROOM or f.mended >= faults.MENDED_MAX
end

-- Goes on through a key, piece by piece, until the step has done enough: one piece
-- may be large already. visit returns how many it looked at, and the last of them
-- if it has not come to the end of the piece: "CURSOR(ID)" goes on behind it.
local function scan_on(f, scan, key, from, count, visit)
    local cursor, after = match(from, '^(%d+)%(?([^()]*)%)?$')
    local n = 0
    repeat
        local found = redis.call(scan, key, cursor, 'COUNT', num(count))
        local n_here, id = visit(found[2], after)
        n = n + n_here
        if id then
            return cursor .. '(' .. id .. ')', n
        end
        cursor, after = found[1], ''
    until cursor == '0' or n >= f.want or is_enough(f)
    return cursor, n
end

local function check_rests(f, workers)
    for i = 1, #workers, 2 do
        if not faults.score_in(f, f.base .. keys.WORKERS, workers[i]) then
            faults.fault(f, workers[i] .. ': is in ' .. f.base .. ':resting, but has no '
                  .. 'lease')
            if f.w then
                put(f.w, 'ZREM', f.base .. keys.RESTING, workers[i])
            end
        end
    end
    return #workers / 2
end

-- Records and leases of the fleet's workers go together. Key 1 are the records,
-- key 2 the leases.
local function fleet_step(f, at, cursor, reply)
    local base, w, ok = f.base, f.w, true
    for _, k in ipairs(faults.KEYS_FLEET) do
        ok = faults.check_type(f, base .. k[1], k[2]) and ok
    end
    if not ok then
        return
    end
    local leases, decoded = base .. keys.LEASES, base .. keys.WORKERS
    local function check_records(found)
        for i = 1, #found, 2 do
            f.effort = f.effort + #found[i + 1]
            if not redis.call('ZSCORE', leases, found[i]) then
                faults.fault(f, found[i] .. ': is in ' .. decoded .. ', but has no '
                      .. 'lease that could end')
                if w then
                    put(w, 'ZADD', leases, num(f.now + faults.LEASE_GRACE), found[i])
                end
            end
        end
        return #found / 2
    end
    local function check_leases(found)
        for i = 1, #found, 2 do
            if redis.call('HSTRLEN', decoded, found[i]) == 0 then
                faults.fault(f, found[i] .. ': has a lease, but is not in ' .. decoded)
                if w then
                    put(w, 'HSET', decoded, found[i], '{}')
                end
            end
        end
        return #found / 2
    end
    if at == 1 then
        cursor = scan_on(f, 'HSCAN', decoded, cursor, 10, check_records)
        at = cursor == '0' and 2 or 1
    end
    if at == 2 and f.effort < bounds.ROOM then
        cursor = scan_on(f, 'ZSCAN', leases, cursor, 100, check_leases)
        at = cursor == '0' and 0 or 2
    end
    reply[2], reply[3] = num(at), cursor
end

-- Ids that a key names, and of a hash what it has of them. Payloads may be large,
-- and are read only where they come along. A repair stops where it has mended enough.
local function check_ids(f, at, name, key, found, after, seen)
    local ids, values = {}, {}
    for i = 1, #found, f.plain[key] and 1 or 2 do
        local id = found[i]
        if not seen[id] and (after == '' or id > after) then
            seen[id] = true
            ids[#ids + 1], values[id] = id, found[i + 1]
            f.effort = f.effort + (at <= 3 and #found[i + 1] or 0) + faults.ASKING / 4
        end
    end
    if f.w then
        table.sort(ids)
    end
    local states = reads.fetch(f.base .. keys.STATE, ids)
    local tasks = name ~= keys.TASK
        and reads.presence(f.base, ids, match(name, '^:queued:[^:]+:(.+)$'))
    for i, id in ipairs(ids) do
        local r = states[i] and records.decode(states[i]) or records.fresh(0)
        local task = not tasks and values[id] or tasks and tasks[i]
        if states[i] and not faults.STATES[r.status] then
            r.status = 'BROKEN'
        end
        if not task then
            check_payload(f, id, name, key, states[i], r)
        elseif r.status == 'BROKEN' then
            if name == keys.TASK then -- told once
                faults.fault(f, id .. ': its state record cannot be read', 'ASIDE')
                faults.lost_task(f, id, r, task, 'its state record cannot be read: '
                          .. states[i])
            end
        elseif name == keys.TASK then
            check_task(f, id, states[i], r, task)
        elseif at > 3 then
            check_member(f, id, name, key, r, task)
        end
        if f.mended >= faults.MENDED_MAX and i < #ids then
            return i, id
        end
    end
    return #ids
end

-- May this step look at that key? Nothing can be said without tasks and records;
-- the first step looks at the types of all keys.
local function check_types(f, name, is_first)
    local ok = true
    for i = 1, is_first and #faults.KEYS_KNOWN or 0 do
        ok = faults.check_type(f, f.base .. faults.KEYS_KNOWN[i][1], faults.KEYS_KNOWN[i][2]) and ok
    end
    for i = 1, is_first and 0 or 2 do
        local is = faults.type_of(f, f.base .. faults.KEYS_KNOWN[i][1])
        ok = (is == 'hash' or is == 'none') and ok
    end
    local kind = kind_of(name)
    if kind then
        f.plain[f.base .. name] = kind.type == 'set'
        ok = faults.check_type(f, f.base .. name, kind.type) and ok
    end
    local is = faults.type_of(f, f.base .. name)
    return ok and is ~= 'none' and is ~= 'string'
end

-- Goes on in one of the places; returns where it stands then ('0': at the end),
-- and how many it looked at.
local function check_place(f, at, name, cursor)
    local key, seen = f.base .. name, {}
    f.effort = f.effort + faults.ASKING
    if not check_types(f, name, at == 1 and cursor == '0') then
        return '0', 0
    end
    local scan = (at <= 3 or name == keys.UNIQUE) and 'HSCAN' or f.plain[key] and 'SSCAN' or 'ZSCAN'
    local count = (name == keys.RUN or name == keys.TASK and reads.has_large(f.base))
        and 1 or name == keys.TASK and 10 or 100
    return scan_on(f, scan, key, cursor, count, function(found, after)
        if name == keys.RESTING then
            return check_rests(f, found)
        elseif name == keys.UNIQUE then
            return unique_checks.check_unique_keys(f, found)
        end
        return check_ids(f, at, name, key, found, after, seen)
    end)
end

-- One step of fsck (w nil) or repair; the reply of both.
function task_checks.step(base, argv, now, now_us, w)
    local f = faults.new_look(base, now, now_us, w)
    local reply = {num(now_us), '0', '0', '0'}
    f.want = tonumber(argv[5])
    f.part, f.parts = tonumber(argv[6] or 0), tonumber(argv[7] or 1)
    f.part_of = unique.part_finder(f.parts)
    if not find(base, '^{[^:]*:') then
        fleet_step(f, tonumber(argv[3]), argv[4], reply)
        if faults.end_step(f, reply) then
            reply[2], reply[3] = '1', '0' -- once more
        end
        return reply
    end
    local places = places_of(f)
    local at, from, name = walk_at(places, tonumber(argv[3]), argv[4])
    if not name then
        return reply
    end
    local first, cursor, n, row = {at, from .. name}, from, 0, nil
    repeat
        local n_here
        cursor, n_here = check_place(f, at, name, cursor)
        n = n + n_here
        if cursor == '0' then
            at = at + 1
            name, row = walk.place_name(places, at)
        end
        -- Of workers and levels there may be many, with few tasks each.
    until cursor ~= '0' or not name or not row.of or n >= f.want
        or is_enough(f)
    if name then
        reply[2], reply[3] = num(at > places.n and 0 or at), cursor .. name
    end
    reply[4] = num(n)
    if faults.end_step(f, reply) then -- once more, without them
        at = first[1]
        reply[2], reply[3] = num(at > places.n and 0 or at), first[2]
        reply[4] = '0'
    end
    return reply
end

return task_checks
