-- Gives an existing task another definition. That happens when a client declares the task
-- again (features/schedules/declarations.lua), or edits it. The task keeps its id, its earlier
-- runs, its counts and its children. It keeps its saved state unless it gets other arguments.
--
-- The new definition, always called `new`, is a record with the new rules and these
-- additions:
--   task            the new payload
--   next            when its first run would be due
--   next_match      the next time that matches its cronline
--   is_restarted    true if its start_time has changed, and applies again
--   has_other_work  true if its function, args or vars have changed
--   keeps_stop      true if the task is a schedule that an operator has stopped
--
-- Fields of a record:
--   declared_start, declared_stop, declared_disabled
--       start_time, stop_time and disabled as they were last declared. These options apply
--       again only if the declaration changes them. "+1h" means another time at each
--       deployment, and an operator may have disabled the task meanwhile
--   meaning    the client's digest of the declared JSON. A new encryption key does not change it
--   edit_mark  a number that identifies the last change of the definition
--
-- A task that is changed during a run also has these, until the run ends:
--   restart_at          if that run ends the task in any way, the task starts over at this
--                       time. Only a later stop_task prevents that
--   moved_due           when the next run is due. The worker knows only the old cronline
--   prior_declaration   "FINGERPRINT,START,STOP" of the declaration with which the run began
--   has_outdated_state  the task got other arguments, so its saved state has to go
local bounds = require 'base.bounds'
local fields = require 'base.fields'
local json = require 'base.json'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local queued = require 'base.queued'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local recent = require 'task.recent'
local series = require 'task.series'
local dependencies = require 'features.links.dependencies'
local events = require 'features.observing.events'
local functions = require 'features.fleet.functions'
local journal = require 'features.workflows.journal'
local schedules = require 'features.schedules.schedules'
local signals = require 'features.workflows.signals'
local slot_return = require 'features.limits.slot_return'
local step_waits = require 'features.limits.step_waits'
local steps = require 'features.workflows.steps'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local declared = {}

-- An edit or a new declaration sets the EDITABLE fields. Only a declaration sets the OTHERS.
declared.EDITABLE = fields.EDITABLE
declared.OTHERS = fields.DECLARED

-- describe() puts these fields, in this order, into the text from which digests are made. Such
-- digests are stored in Redis, so the list must never change.
local DESCRIBED = {'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay',
                   'retry_backoff', 'retry_max_delay', 'priority', 'has_cronline', 'missed',
                   'continue_after_failure', 'stop_time', 'result_ttl', 'discard_results',
                   'max_crashes'}
local IS_DESCRIBED = {}
for i = 1, #DESCRIBED do
    IS_DESCRIBED[DESCRIBED[i]] = true
end

declared.HASHED_MAX = 65536 -- bytes; hashing a longer payload would take too long

local TIME_MAX = 17    -- characters in a declared time
local MEANING_MAX = 40 -- characters in r.meaning
local FINGERPRINT_DIGITS = 16

-- Returns the task's cronline and time zone as one text for comparing, or nil if it has no
-- cronline. If the cronline cannot be found in the payload, this returns the whole payload,
-- so that any change counts as a change of the cronline.
function declared.cronline(r, task)
    if not r.has_cronline then
        return nil
    end
    local cronline, zone = payloads.option(task, 'cronline'), payloads.option(task, 'timezone')
    return cronline and format('%s,%s', cronline, zone or 'UTC') or task
end

-- Returns a field of the record, or nil if it only names the default.
function declared.unusual(r, name)
    return r[name] ~= fields.DEFAULTS[name] and r[name] or nil
end

-- Returns the payload without the options that only name their default.
function declared.without_defaults(task)
    return json.without_member(json.without_member(task, 'timezone', '^"UTC"$'), 'timeout',
                               '^60%.?0*$')
end

-- Like differs, but a field that names its default equals one that is absent.
function declared.means_other(r, new, names)
    for _, name in ipairs(names) do
        if declared.unusual(r, name) ~= declared.unusual(new, name) then
            return true
        end
    end
    return false
end

-- Returns true if the two records differ in one of the fields in `names`.
function declared.differs(r, new, names)
    for _, name in ipairs(names) do
        if r[name] ~= new[name] then
            return true
        end
    end
    return false
end

-- Copies the fields in `names` from `new` to `r`.
function declared.copy(r, new, names)
    for _, name in ipairs(names) do
        r[name] = new[name]
    end
end

-- Returns true if a run of a schedule is due and has not started. A stopped schedule counts only
-- with missed=all, so that whoever resumes it can be told from when on it skips runs.
local function has_due_run(r, now)
    return recent.is_schedule(r) and r.next <= now and r.dropped_due ~= num(r.next)
        and r.status ~= 'RUNNING' and (r.status ~= 'STOPPED' or series.runs_each_match(r))
end

-- Returns when the next run is due under the new definition, or nil if its time does not
-- change. A run that is due, and a retry or a step that is waiting, keep their time unless the
-- start_time has changed.
function declared.next_due(r, task, new, now)
    if new.is_restarted then
        return new.next
    elseif has_due_run(r, now) or r.status ~= 'RUNNING'
        and (r.awaits or r.times_failed ~= r.earlier_failures or r.suspect_losses or r.losses) then
        return nil
    elseif declared.cronline(r, task) ~= declared.cronline(new, new.task) then
        return tonumber(r.start_time) > now and new.next or tonumber(new.next_match or now)
    elseif (r.status == 'QUEUED' or r.status == 'STOPPED') and r.start > 0 and not r.has_cronline
        and declared.means_other(r, new, {'period', 'prevent_drift'}) then
        return series.next_run({start = r.start, start_time = r.start_time, period = new.period,
                                prevent_drift = new.prevent_drift}, now)
    end
end

-- Writes a new payload, and notes in r.seal which encryption key a worker needs. If the
-- payload is not encrypted, a saved state or a signal may still need the old key.
function declared.store_task(w, id, r, task)
    r.seal = payloads.seal_of(task, #payloads.function_of(task) + 2)
        or (steps.has_hash(r) or r.step_count) and r.seal or nil
    put(w, 'HSET', w.base .. keys.TASK, id, task)
    if #task > bounds.LARGE then
        put(w, 'SET', w.base .. keys.LARGE, '1')
    end
end

-- Returns a true value if a run of the task is told for which time it was planned.
local function has_planned_time(r)
    return r.planned or r.has_cronline or r.repeats
end

-- The keys of a workflow's steps contain the time for which its run was planned. This keeps them
-- the same if the task becomes a schedule, or ceases to be one. A task may be in its first step
-- without having a journal, so this applies to all tasks that have begun.
local function keep_step_keys(r, new)
    if r.start == 0 and not r.step_count or r.planned == false then
        return
    elseif not has_planned_time(r) then
        r.began_unscheduled = has_planned_time(new) and '1' or nil
    elseif r.status == 'RUNNING' and not has_planned_time(new) then
        r.planned = r.planned or num(r.next)
    end
end

-- Copies the new definition into `r`, and writes its payload. A worker is woken at the
-- stop_time, to expire the task.
function declared.take_over(w, id, r, new)
    if new.stop_time ~= r.stop_time then
        r.late = nil
    end
    if recent.is_schedule(r) then -- It may be none afterwards.
        schedules.drop(w, id)
    end
    keep_step_keys(r, new)
    declared.copy(r, new, declared.EDITABLE)
    if new.is_restarted then
        queued.keep(id, r)
    end
    r.start_time = new.is_restarted and new.start_time or r.start_time
    r.limits, r.costs, r.disabled, r.meaning = new.limits, new.costs, new.disabled, new.meaning
    declared.store_task(w, id, r, new.task)
    if r.stop_time then
        writer.wake(w, tonumber(r.stop_time) + 1)
    end
end

-- Changes a QUEUED or ASSIGNED task, which is QUEUED afterwards. `task` is its old payload.
function declared.change_waiting(w, id, r, task, new, now)
    local old_due = new.has_other_work and r.awaits and math.min(r.next, now) or r.next
    local old_name = payloads.asked_as(r, task)
    local turn = r.status == 'QUEUED' and turns.turn_in(placement.set_of(w.base, r, task), id)
    moves.leave(w, id, r, task)
    if r.own_limits then -- The step will ask again.
        step_waits.end_wait(w, id, r)
    end
    if new.has_other_work then
        steps.restart(w, id, r)
    end
    local due = not r.ending and declared.next_due(r, task, new, now) or old_due
    if r.limits and (r.limits ~= new.limits or (r.slot or r.keeps_place) and due ~= r.next) then
        slot_return.free_slots(w, id, r)
    end
    declared.take_over(w, id, r, new)
    if new.is_restarted and tonumber(r.start_time) > now then
        steps.put_off(r)
    end
    if r.status == 'ASSIGNED' then -- Its worker learns of this when it tries to start the task.
        r.token = '-'
    end
    if due ~= r.next then
        journal.hurry(r)
        r.parked, r.renew_at = nil, r.renew_at and num(due)
        r.planned = r.step_count and r.planned -- The keys of a workflow's steps contain it.
    elseif r.zone_was_missing or old_name ~= payloads.asked_as(r, new.task) then
        r.parked = nil
    else -- It keeps its turn in the line of its function.
        r.left_for = r.line_function
    end
    r.zone_was_missing = nil -- The task may have another time zone now.
    moves.requeue(w, id, r, due, new.task, turn)
end

-- Returns a true value if the task is STOPPED, or will be when its run has ended.
function declared.is_stopped(r)
    return r.status == 'STOPPED'
        or (r.stopping or r.ending == 'STOPPED') and not r.stops_run and not r.restart_at
end

-- Changes a RUNNING task. The current run goes on with the old definition. If that run is the
-- task's last one, the task starts over afterwards with the new definition, instead of ending or
-- being retried. A schedule that an operator is stopping does not start over.
--
-- A task may be changed several times during one run. If this change restores the declaration
-- with which the run began, all those changes are forgotten, and the task does not start over.
function declared.change_running(w, id, r, task, new, now)
    local due = declared.next_due(r, task, new, now)
    local fingerprint, old_start, old_stop = match(r.prior_declaration or '', '^(%x+),(%d+),(%d*)$')
    local is_undone = fingerprint and fingerprint == declared.fingerprint(new, new.task)
    if is_undone then
        new.is_restarted, new.start_time = true, old_start
        new.stop_time = old_stop ~= '' and old_stop or nil
    end
    declared.take_over(w, id, r, new)
    if is_undone then
        r.restart_at, r.renew_at, r.moved_due = nil, nil, nil
        r.prior_declaration, r.has_outdated_state = nil, nil
    elseif not new.keeps_stop then
        local is_last = r.repeats ~= '0' and (r.times_run or 0) + 1 >= tonumber(r.repeats or 1)
        r.restart_at = num(declared.first_due(new))
        r.renew_at = is_last and r.restart_at or nil
        r.moved_due = due and num(due) or r.moved_due
    end
    if not is_undone then
        r.has_outdated_state = new.has_other_work and '1' or r.has_outdated_state
    end
    if r.step_count then
        steps.outlast_declaration(r)
    end
    moves.save(w, id, r)
    events.tell(w, id, r, payloads.function_of(new.task))
end

-- Called instead of ending a task with `status`, if the task was changed during its run and so
-- has r.restart_at. This queues the task again, so that it runs with its new definition.
function declared.begin_anew(w, id, r, status, now, outcome)
    if not r.is_in_history and not r.broadcast then
        moves.add_to_history(w, id, r, status, now, outcome)
    end
    if recent.is_schedule(r) then
        signals.drop_unread(w, id, r)
    end
    series.reset_failures(r, status)
    r.times_run, r.renew_at, r.is_waived = r.repeats == '0' and r.times_run or nil, r.restart_at, nil
    moves.requeue(w, id, r, now)
end

-- Returns when a task that starts over is first due. If its start_time is unchanged, the task
-- does not catch up on the times that have matched its cronline since that start_time.
function declared.first_due(new)
    return math.max(new.next, not new.is_restarted and new.next_match or 0)
end

-- Changes an ended task, and queues it again.
function declared.change_ended(w, id, r, new, now, now_us)
    local ended = r.status
    series.reopen(w, id, r)
    steps.drop(w, id, r)
    declared.take_over(w, id, r, new)
    r.times_run, r.late, r.is_waived = r.repeats == '0' and r.times_run or nil, nil, nil
    moves.requeue(w, id, r, declared.first_due(new), new.task)
    if r.has_children then
        dependencies.end_life(w, id, ended, now, now_us)
    end
end

-- Changes a STOPPED task, which stays STOPPED. Its next run moves as that of a waiting task does,
-- because resume_task goes on from there.
function declared.change_stopped(w, id, r, task, new, now)
    if new.has_other_work then
        r.next = r.awaits and math.min(r.next, now) or r.next
        steps.restart(w, id, r)
    end
    local due = declared.next_due(r, task, new, now)
    declared.take_over(w, id, r, new)
    if due then -- The keys of a workflow's steps contain the time for which its run was planned.
        r.next, r.planned = due, r.step_count and (r.planned or num(r.next))
    end
    put(w, 'ZADD', w.base .. keys.FINISHED, num(placement.score_of(r)), id)
    moves.save(w, id, r)
end

-- ---- For queue_task ---------------------------------------------------------------

-- Reads the rules of a task that has declare=START. `stop` is its stop_time as the client has
-- passed it. Returns two values: the text of the rules, without the rules that only a
-- declaration has, and the table `new` (see the top of this file). If the declaration is
-- malformed, this returns only the unchanged rules, which the caller then refuses.
function declared.read_rules(text, stop)
    local from = match(' ' .. text, ' declare=([-+]?%d+)')
    if not from or #from > TIME_MAX or #stop > TIME_MAX
        or #(match(text, 'meaning=(%S*)') or '') > MEANING_MAX then
        return text
    end
    local new = records.decode('QUEUED 0 - - 0 0 0 ' .. text)
    new.declared_start, new.declared_disabled = from, new.disabled
    -- Remember the declared stop_time only if it is relative, such as +3600000. An absolute one
    -- can be compared with r.stop_time.
    new.declared_stop = find(stop, '^[-+]') and stop
    new.same = match(text, 'same=(%d+)')
    new.has_other_work = find(text, 'anew=1', 1, true) ~= nil
    new.token_of_sync, new.is_dry = match(text, 'sync=(%S+)'), find(text, 'dry=1', 1, true)
    for _, rule in ipairs({'declare=[-+]?%d+ ?', 'match=%d+ ?', 'same=%d+ ?', 'anew=1 ?',
                           'meaning=%x+ ?', 'owner=%S+ ?', 'sync=%S+ ?', 'arrives=%S+ ?',
                           'dry=1 ?'}) do
        text = string.gsub(text, rule, '')
    end
    return text, new
end

-- Notes in `r` what was declared, for the comparison with the next declaration.
function declared.note(r, new)
    r.declared_start, r.declared_stop = new.declared_start, new.declared_stop
    r.declared_disabled, r.meaning = new.declared_disabled, new.meaning
    declared.copy(r, new, functions.FIELDS)
end

-- Returns a whole declaration as one text. `content` is a digest of its payload.
function declared.describe(r, content)
    r = functions.own(r)
    local rules = {content, r.declared_start or '', r.declared_disabled or '', r.limits or '',
                   r.broadcast or ''}
    for _, name in ipairs(DESCRIBED) do
        rules[#rules + 1] = name == 'stop_time' and r.declared_stop or declared.unusual(r, name)
            or ''
    end
    rules[#rules + 1] = r.costs
    -- Add the rules that DESCRIBED does not list, but only those that the task has. So when a
    -- later version adds an option, the digests of tasks that do not use it stay the same.
    for _, names in ipairs({declared.EDITABLE, declared.OTHERS}) do
        for _, name in ipairs(names) do
            if declared.unusual(r, name) and not IS_DESCRIBED[name] then
                rules[#rules + 1] = format('%s=%s', name, r[name])
            end
        end
    end
    return table.concat(rules, ' ')
end

-- Returns a digest that is equal only for equal declarations. Returns a false value if the
-- payload is too long to hash.
function declared.fingerprint(r, task)
    local content = r.meaning or #task <= declared.HASHED_MAX and redis.sha1hex(task)
    return content and sub(redis.sha1hex(declared.describe(r, content)), 1, FINGERPRINT_DIGITS)
end

-- Returns the digest, a number, that prune keeps when it deletes a declared task. By this number,
-- queue_task recognizes the same declaration, and does not run it again. If the payload is too
-- long to hash, the digest covers only the payload's length and ends, and not the rules.
local function digest_of(r, task)
    if #task > declared.HASHED_MAX then
        return payloads.digest_of(task)
    end
    return payloads.digest_of(declared.describe(r, redis.sha1hex(task)))
end

function declared.digest(r, task)
    return digest_of(r, declared.without_defaults(task))
end

-- Returns true if a deleted task whose id was kept with `digest` had the declaration `new`. Stored
-- digests may cover a payload that names defaults.
function declared.has_digest(new, digest)
    return digest == declared.digest(new, new.task) or digest == digest_of(new, new.task)
end

return declared
