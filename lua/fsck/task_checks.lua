-- Checks that tasks and the sets that hold their ids agree, in both directions. A task must
-- be in every set where its record places it, and a set must hold no id that does not belong
-- there. fsck/scan.lua calls check_ids(), at the end of this file.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local failures = require 'task.failures'
local moves = require 'task.moves'
local placement = require 'task.placement'
local retention = require 'task.retention'
local archive = require 'features.retention.archive'
local damage = require 'features.ending.damage'
local steps = require 'features.workflows.steps'
local unique = require 'features.limits.unique'
local batch_checks = require 'fsck.batch_checks'
local dependency_checks = require 'fsck.dependency_checks'
local faults = require 'fsck.faults'
local known_keys = require 'fsck.known_keys'
local index_checks = require 'fsck.index_checks'
local limit_checks = require 'fsck.limit_checks'
local step_checks = require 'fsck.step_checks'
local unique_checks = require 'fsck.unique_checks'
local workflow_checks = require 'fsck.workflow_checks'

local find, match = string.find, string.match

local task_checks = {}

-- Checks that the task is in the set that its record calls for, with the right score. If that set
-- is a queue :queued:LEVEL, such as that of a priority, :levels has to list LEVEL.
local function check_placement(f, id, r, task)
    local base, w = f.base, f.w
    local home, kind = placement.set_of(base, r, task)
    local score = placement.score_of(r, task)
    local found = kind == 'S' and faults.is_member(f, home, id)
        or kind == 'Z' and faults.score_in(f, home, id)
    if not found then
        faults.report(f, id .. ': is ' .. r.status .. ', but not in ' .. home)
    elseif kind == 'Z' and math.floor(found) ~= score
        -- A parked task keeps its score when it loses its slots, and older versions use r.next.
        and not (r.parked and r.limits and found + 0 >= r.next and found + 0 < f.now + 1)
        and not (ENDED[r.status] and (retention.may_have(r, tonumber(found))
            or retention.is_held(tonumber(found)) and archive.has_been_on(f.base))) then
        faults.report(f, id .. ': is in ' .. home .. ' at ' .. found .. ' instead of '
                      .. num(score))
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
        faults.report(f, id .. ': waits in the queue ' .. level .. ', which is not in '
                      .. base .. keys.LEVELS)
        if w then
            put(w, 'ZADD', base .. keys.LEVELS, r.priority or '0', level)
        end
    end
end

-- Checks that the task's worker has a lease. Without one, the task would never be recovered if the
-- worker died. If the task is to be stopped, it must also be in the worker's set :stops:WORKER.
local function check_worker(f, id, r)
    local base, w = f.base, f.w
    local workers = base .. keys.WORKERS
    if (r.status == 'ASSIGNED' or r.status == 'RUNNING' or r.copy_of)
        and not r.broadcast and not faults.score_in(f, workers, r.worker) then
        faults.report(f, id .. ': is held by ' .. r.worker
                      .. ', which has no lease, so nobody would notice its death')
        if w then
            put(w, 'ZADD', workers, num(f.now + faults.LEASE_GRACE), r.worker)
        end
    end
    if r.stopping and not r.broadcast and not r.lets_step_end then
        local stops = base .. keys.STOPS_OF .. r.worker
        if not faults.score_in(f, stops, id) then
            faults.report(f, id .. ': is to be stopped, but not in ' .. stops)
            if w then
                put(w, 'ZADD', stops, num(f.now), id)
                writer.signal(w, r.worker)
            end
        end
    end
end

-- Runs all checks for one task of the hash :task. `text` is the stored record, or false if the task
-- has none. `task` is the payload, or "-" if only the id of the task is kept.
local function check_task(f, id, text, r, task)
    local base, w = f.base, f.w
    f.effort = f.effort + faults.TASK_COST
    if f.parts > 1 and f.part_of(id) ~= f.part then
        faults.report(f, id .. ': is in part ' .. num(f.part) .. ', but belongs in part '
                      .. num(f.part_of(id)), 'LEFT')
    end
    if not text and not faults.score_in(f, base .. keys.QUEUED, id) then
        faults.report(f, id .. ': is QUEUED, but not in ' .. base .. keys.QUEUED, 'ASIDE')
        faults.lose_task(f, id, nil, task, 'its state record is gone')
        return
    end
    if r.step_count and workflow_checks.check_journal(f, id, r, task) then
        return
    end
    if text then
        check_placement(f, id, r, task)
    end
    if records.expiry(r) and (r.status == 'QUEUED' or r.status == 'ASSIGNED') then
        local at = faults.score_in(f, base .. keys.EXPIRY, id)
        if not at or tonumber(at) ~= records.expiry(r) then
            faults.report(f, id .. ': has a stop_time, but is not in ' .. base
                          .. keys.EXPIRY)
            if w then
                put(w, 'ZADD', base .. keys.EXPIRY, num(records.expiry(r)), id)
            end
        end
    end
    if r.limits then
        limit_checks.check_task(f, id, r)
    end
    if steps.has_hash(r) then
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
        dependency_checks.check_broadcast(f, id, r)
    end
    if r.unique and unique.owns_key(r, f.now) then
        unique_checks.check_key(f, id, r)
    end
    index_checks.check_task(f, id, r, task)
    check_worker(f, id, r)
end

-- Reports an id that the place `name` holds although :task does not. `text` is the stored
-- record, or false. What a repair does depends on what is left of the task.
local function report_missing_payload(f, id, name, key, text, r)
    local w = f.w
    local sentence = id .. ': is in ' .. key .. ', but there is no such task'
    if name == keys.FAILED then
        faults.report(f, sentence)
        if w then
            put(w, 'ZREM', key, id)
        end
    elseif name == keys.RUN or name == keys.FINISHED and not text then
        faults.report(f, sentence, 'ASIDE')
        if w and name == keys.RUN then
            damage.set_aside(w, id .. ' output', f.now, 'this output belongs to no task',
                             redis.call('HGET', key, id))
            put(w, 'HDEL', key, id)
        elseif w then
            damage.set_aside(w, id, f.now, 'nothing is left of this finished task but its entry in '
                .. keys.FINISHED, '')
            put(w, 'ZREM', key, id)
        end
    elseif text and ENDED[r.status] and faults.score_in(f, f.base .. keys.IDS, id) then
        -- An older version of Stint has kept only the id of this ended task. All that is lost is
        -- the "-" that stands in :task instead of the payload.
        faults.report(f, sentence)
        if w then
            put(w, 'HSET', f.base .. keys.TASK, id, '-')
        end
    elseif not text and (name == keys.EXPIRY or name == keys.IDS
            or find(name, '^:stops:')) then -- Only an entry in an index is left.
        faults.report(f, sentence)
        if w then
            put(w, 'ZREM', key, id)
        end
    elseif limit_checks.set_of(name) then
        limit_checks.check_member(f, id, name)
    else
        faults.report(f, sentence, 'ASIDE')
        if w then
            faults.lose_task(f, id, text and r or nil, nil, 'what was queued is gone')
            if name ~= keys.STATE and name ~= keys.EXPIRY and name ~= keys.FINISHED
                and not (text and r.status ~= 'BROKEN'
                         and placement.set_of(f.base, r, damage.LOST) == key) then
                local kind = f.is_plain_set[key] and 'S' or 'Z'
                put(w, kind .. 'REM', key, id)
            end
        end
    end
end

-- Checks that the task's record places it in the set `key`, where its id was found. A repair
-- removes the id otherwise.
local function check_member(f, id, name, key, r, task)
    local belongs
    if name == keys.EXPIRY then
        belongs = records.expiry(r) and (r.status == 'QUEUED' or r.status == 'ASSIGNED')
        if not belongs then
            faults.report(f, id .. ': is ' .. r.status .. ', but still in ' .. key)
        end
    elseif name == keys.FAILED then
        belongs = failures.counts(r)
        if not belongs then
            faults.report(f, id .. ': is ' .. r.status .. ', but still in ' .. key)
        elseif tonumber(faults.score_in(f, key, id)) ~= r.stop then
            faults.report(f, id .. ': is in ' .. key .. ' with another time than its end')
            if f.w then
                failures.index(f.w, id, r)
            end
        end
    elseif find(name, '^:stops:') then
        belongs = r.stopping and not r.broadcast
            and key == f.base .. keys.STOPS_OF .. r.worker
        if not belongs then
            faults.report(f, id .. ': is ' .. r.status .. ' and not to be stopped, but '
                          .. 'in ' .. key)
        end
    elseif limit_checks.set_of(name) then
        limit_checks.check_member(f, id, name, r)
        return
    else
        belongs = placement.set_of(f.base, r, task) == key
        if not belongs then
            faults.report(f, id .. ': is ' .. r.status .. ', but also in ' .. key)
        end
    end
    if not belongs and f.w then
        local kind = f.is_plain_set[key] and 'S' or 'Z'
        put(f.w, kind .. 'REM', key, id)
    end
end

-- Checks the ids on one page of a scan. `at`, `name` and `key` are the number, the name and the key
-- of the scanned place (fsck/scan.lua). This function skips the ids up to `after`, which an earlier
-- step has checked. It also skips those in `seen`, because a scan may return an id twice.
--
-- Returns how many ids it has checked. A repair may reach faults.MENDED_MAX before the end of the
-- page. Then this function also returns the last id that it has checked, and the next step goes on
-- after that id. That is why a repair goes through the ids in sorted order.
function task_checks.check_ids(f, at, name, key, found, after, seen)
    local ids, values = {}, {}
    for i = 1, #found, f.is_plain_set[key] and 1 or 2 do
        local id = found[i]
        if not seen[id] and (after == '' or id > after) then
            seen[id] = true
            ids[#ids + 1], values[id] = id, found[i + 1]
            f.effort = f.effort + (at <= known_keys.N_HASHES and #found[i + 1] or 0)
                + faults.TASK_COST / 4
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
            report_missing_payload(f, id, name, key, states[i], r)
        elseif r.status == 'BROKEN' then
            if name == keys.TASK then
                -- The walk meets this id in several keys. Report the fault only once, when the
                -- walk is in :task.
                faults.report(f, id .. ': its state record cannot be read', 'ASIDE')
                faults.lose_task(f, id, r, task, 'its state record cannot be read: '
                                 .. states[i])
            end
        elseif name == keys.TASK then
            check_task(f, id, states[i], r, task)
        elseif at > known_keys.N_HASHES then
            check_member(f, id, name, key, r, task)
        end
        if f.mended >= faults.MENDED_MAX and i < #ids then
            return i, id
        end
    end
    return #ids
end

return task_checks
