-- A task gets another definition, from queue_task with the
-- rule declare=START or from edit_task. It keeps its id, runs, counts, state and children.
--
-- Fields of the record: from, till, off: start_time, stop_time and disabled as they were
-- last declared. Only a change of these applies them again: "+1h" means another time at
-- each deployment, and an operator may have disabled the task. moved: when the run behind
-- the current one is due, as the worker knows only the old cronline. edited: a mark of
-- the last change. redo: the task was changed during its run. If that run ends the task,
-- however it does so, the task begins anew at this time. Only a later stop_task prevents it.
-- meaning: the client's digest of the declared JSON, which is the same with every key.
-- prior: of a task with `redo`, the declaration that its run began with, as
-- FINGERPRINT,BEGIN,EXPIRE. outdated: the task got other arguments during its run, so the
-- state of that run is dropped when the run ends.
local bounds = require 'base.bounds'
local fields = require 'base.fields'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local series = require 'task.series'
local dependencies = require 'features.dependencies'
local events = require 'features.events'
local limits = require 'features.limits'
local steps = require 'features.steps'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local declared = {}

-- The fields that an edit or a new declaration sets, and those that only a declaration sets.
declared.EDITABLE = fields.EDITABLE
declared.OTHERS = fields.DECLARED

-- Stored digests cover these fields in this order, so the list must never change.
local DESCRIBED = {'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay',
                   'retry_backoff', 'retry_max_delay', 'level', 'has_cronline', 'missed',
                   'continue_after_failure', 'stop_time', 'result_ttl', 'discard_results',
                   'max_crashes'}
local IS_DESCRIBED = {}
for i = 1, #DESCRIBED do
    IS_DESCRIBED[DESCRIBED[i]] = true
end

-- Cronline and time zone. If they are not found, any change of the task may be theirs.
function declared.cronline(r, task)
    if not r.has_cronline then
        return nil
    end
    local line, zone = payloads.option(task, 'cronline'), payloads.option(task, 'timezone')
    return line and format('%s,%s', line, zone or 'UTC') or task
end

function declared.differs(r, new, names)
    for _, name in ipairs(names) do
        if r[name] ~= new[name] then
            return true
        end
    end
    return false
end

function declared.copy(r, new, names)
    for _, name in ipairs(names) do
        r[name] = new[name]
    end
end

-- When the next run is due by the new times; nil: as it would be. A retry or a step
-- that waits keeps its time.
function declared.next_due(r, task, new, now)
    if new.is_restarted then
        return new.next
    elseif r.status ~= 'RUNNING' and (r.awaits or r.times_failed ~= r.earlier_failures or r.suspect_losses or r.losses) then
        return nil
    elseif declared.cronline(r, task) ~= declared.cronline(new, new.task) then
        return tonumber(r.start_time) > now and new.next or tonumber(new.next_match or now)
    elseif r.status == 'QUEUED' and r.start > 0 and not r.has_cronline
        and declared.differs(r, new, {'period', 'prevent_drift'}) then
        return series.next_run({start = r.start, start_time = r.start_time, period = new.period,
                         prevent_drift = new.prevent_drift}, now)
    end
end

function declared.store_task(w, id, r, task)
    r.seal = payloads.seal_of(task, #payloads.function_of(task) + 2)
        or (r.has_state or r.signals_sent) and r.seal or nil
    put(w, 'HSET', w.base .. keys.TASK, id, task)
    if #task > bounds.LARGE then
        put(w, 'SET', w.base .. keys.LARGE, '1')
    end
end

function declared.take_over(w, id, r, new)
    if new.stop_time ~= r.stop_time then
        r.late = nil
    end
    declared.copy(r, new, declared.EDITABLE)
    r.start_time = new.is_restarted and new.start_time or r.start_time
    r.limits, r.disabled, r.meaning = new.limits, new.disabled, new.meaning
    declared.store_task(w, id, r, new.task)
    if r.stop_time then
        writer.wake(w, tonumber(r.stop_time) + 1)
    end
end

-- QUEUED, ASSIGNED -> QUEUED. new: a record with the new rules, and also: task; next, its
-- first run; match, the first of its cronline from now on; is_restarted, by a start_time;
-- has_other_work: the function, args or vars differ, so the task begins at its first step.
function declared.change_waiting(w, id, r, task, new, now)
    local usual = new.has_other_work and r.awaits and math.min(r.next, now) or r.next
    if new.has_other_work then
        steps.restart(w, id, r)
    end
    local due, name = declared.next_due(r, task, new, now) or usual, payloads.asked_as(r, task)
    local turn = r.status == 'QUEUED' and turns.turn_in(placement.set_of(w.base, r, task), id)
    moves.leave(w, id, r, task)
    if r.limits and (r.limits ~= new.limits or (r.slot or r.holds_slot) and due ~= r.next) then
        limits.free_slots(w, id, r)
    end
    declared.take_over(w, id, r, new)
    if r.status == 'ASSIGNED' then -- its worker finds out when it starts it
        r.token = '-'
    end
    if due ~= r.next then
        r.parked, r.planned, r.renew_at = nil, nil, r.renew_at and num(due)
    elseif r.zone_was_missing or name ~= payloads.asked_as(r, new.task) then
        r.parked = nil
    end
    r.zone_was_missing = nil -- it may have another zone
    moves.requeue(w, id, r, due, new.task, turn)
end

-- If the run is the last one, the task begins anew behind it, even instead of a retry.
-- A declaration that equals the one with which the run began takes all that back.
function declared.change_running(w, id, r, task, new, now)
    local due = declared.next_due(r, task, new, now)
    local fingerprint, begin, expire = match(r.prior_declaration or '', '^(%x+),(%d+),(%d*)$')
    local is_undone = fingerprint and fingerprint == declared.fingerprint(new, new.task)
    if is_undone then
        new.is_restarted, new.start_time, new.stop_time = true, begin, expire ~= '' and expire or nil
    end
    declared.take_over(w, id, r, new)
    if is_undone then
        r.restart_at, r.renew_at, r.moved_due, r.prior_declaration, r.has_outdated_state = nil, nil, nil, nil, nil
    else
        local is_last = r.repeats ~= '0' and (r.times_run or 0) + 1 >= tonumber(r.repeats or 1)
        r.restart_at = num(declared.first_due(new))
        r.renew_at = is_last and r.restart_at or nil
        r.moved_due = due and num(due) or r.moved_due
        r.has_outdated_state = new.has_other_work and '1' or r.has_outdated_state
    end
    moves.save(w, id, r)
    events.tell(w, id, r, payloads.function_of(new.task))
end

-- For finish: the run of a task with `redo` would end it as `status`.
function declared.begin_anew(w, id, r, status, now, payload)
    if not r.is_in_history and not r.broadcast then
        moves.add_to_history(w, id, r, status, now, payload)
    end
    series.reset_failures(r)
    r.times_run, r.renew_at = r.repeats == '0' and r.times_run or nil, r.restart_at
    moves.requeue(w, id, r, now)
end

-- A new life makes up for no match since an old start_time.
function declared.first_due(new)
    return math.max(new.next, not new.is_restarted and new.next_match or 0)
end

-- Returns a refusal, or nil.
function declared.change_ended(w, id, r, new, now, now_us)
    local ended = r.status
    series.reopen(w, id, r)
    steps.drop(w, id, r)
    declared.take_over(w, id, r, new)
    r.times_run, r.late = r.repeats == '0' and r.times_run or nil, nil
    moves.requeue(w, id, r, declared.first_due(new), new.task)
    return r.has_children and dependencies.end_life(w, id, ended, now, now_us)
end

-- ---- For queue_task -----------------------------------------------------------

-- Returns the rules without those that only a declaration has, and the record that they ask
-- for. If they are no valid declaration, it returns them as they are.
function declared.read_rules(text, stop)
    local from = match(' ' .. text, ' declare=([-+]?%d+)')
    if not from or #from > 17 or #stop > 17 or #(match(text, 'meaning=(%S*)') or '') > 40 then
        return text
    end
    local new = records.decode('QUEUED 0 - - 0 0 0 ' .. text)
    new.declared_start, new.declared_stop, new.declared_disabled = from, find(stop, '^[-+]') and stop, new.disabled
    new.same = match(text, 'same=(%d+)')
    new.has_other_work = find(text, 'anew=1', 1, true) ~= nil
    for _, rule in ipairs({'declare=[-+]?%d+ ?', 'match=%d+ ?', 'same=%d+ ?', 'anew=1 ?',
                           'meaning=%x+ ?'}) do
        text = string.gsub(text, rule, '')
    end
    return text, new
end

function declared.note(r, new)
    r.declared_start, r.declared_stop, r.declared_disabled, r.meaning = new.declared_start, new.declared_stop, new.declared_disabled, new.meaning
end

declared.HASHED_MAX = 65536 -- to hash a longer task would take too long

-- A declaration as one text. content: a digest of its JSON.
function declared.describe(r, content)
    local rules = {content, r.declared_start or '', r.declared_disabled or '', r.limits or '', r.broadcast or ''}
    for _, name in ipairs(DESCRIBED) do
        rules[#rules + 1] = name == 'stop_time' and r.declared_stop or r[name] or ''
    end
    -- Any other rule counts only if the task has it, so that a new option changes no digest.
    for _, names in ipairs({declared.EDITABLE, declared.OTHERS}) do
        for _, name in ipairs(names) do
            if r[name] and not IS_DESCRIBED[name] then
                rules[#rules + 1] = format('%s=%s', name, r[name])
            end
        end
    end
    return table.concat(rules, ' ')
end

-- Equal only for equal declarations. A false value if the task is too long to tell.
function declared.fingerprint(r, task)
    local content = r.meaning or #task <= declared.HASHED_MAX and redis.sha1hex(task)
    return content and sub(redis.sha1hex(declared.describe(r, content)), 1, 16)
end

-- What prune keeps of a declared task, so that the same declaration is known. That of a
-- large task is never known: to read it whole would take too long.
function declared.digest(r, task)
    if #task > declared.HASHED_MAX then
        return payloads.digest_of(task)
    end
    return payloads.digest_of(declared.describe(r, redis.sha1hex(task)))
end

return declared
