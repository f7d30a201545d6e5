-- Handles a declaration of a task whose id exists. Applications declare their tasks at every
-- start, so the same declaration must change nothing. This module compares the new declaration
-- with the stored task, and features/schedules/declared.lua makes the changes. That file also
-- explains the table `new`, which holds the new declaration, and the fields of a record that
-- declarations use.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local declared = require 'features.schedules.declared'
local functions = require 'features.fleet.functions'
local limits = require 'features.limits.limits'
local owners = require 'features.schedules.owners'
local pending = require 'features.schedules.pending'

local format = string.format

local declarations = {}

-- Returns true if the declaration leaves the task's start_time as it is. If the task has never
-- been declared with a start, a new start of "+0", which means now, counts as equal to any
-- start_time in the past.
function declarations.has_same_start(r, new, now)
    if r.declared_start then
        return r.declared_start == new.declared_start
    end
    return new.declared_start == r.start_time
        or new.declared_start == '+0' and tonumber(r.start_time) <= now
end

-- Returns the option that keeps the task from being changed, and the reason. Returns nil if
-- the task can be changed.
function declarations.obstacle(r, new)
    if r.status == 'BROKEN' then
        return 'id', 'has a broken record: run stint fsck --repair'
    elseif r.parents or r.open_parents and not r.joins or r.unique or r.batch then
        return 'id', 'belongs to a task with parents, a batch or a unique key, which cannot be '
            .. 'declared'
    elseif new.owner and r.owner and r.owner ~= new.owner then
        return 'id', 'belongs to a schedule of the owner ' .. r.owner
    elseif new.owner and not r.owner and not r.declared_start and not recent.is_schedule(r) then
        return 'id', 'belongs to a task that is no schedule'
    elseif r.broadcast ~= new.broadcast then
        return 'broadcast', 'cannot change: delete the task first'
    elseif r.status == 'RUNNING' and (r.limits ~= new.limits or r.costs ~= new.costs) then
        return 'limits', 'cannot change while the task runs'
    end
end

-- Returns true if even an unchanged declaration starts a task again that has this status. That is
-- so for a schedule that a failure has ended.
function declarations.restarts(status, new, now)
    return (status == 'FAILED' or status == 'TIMEOUT') and recent.is_schedule(new)
        and tonumber(new.stop_time or now) >= now
end

-- Returns the third word of the reply for a task that keeps this status: see `field` in
-- schema/verbs/run.toml.
function declarations.note_on(status, new)
    return status == 'STOPPED' and recent.is_schedule(new) and 'stopped' or 'id'
end

-- Returns the id of the key that encrypts a payload, or 0. A newer key has a higher id.
local function key_of(task)
    return tonumber(payloads.seal_of(task, #payloads.function_of(task) + 2) or 0)
end

-- Handles a declaration that changes nothing about the task. If the new payload is encrypted with
-- a newer key than the stored one, this stores that payload, so that the old key can be retired.
-- A host that still encrypts with an older key does not move the task back. This function also
-- updates r.meaning, the client's digest of the declared JSON, and which defaults the task names.
local function keep(w, id, r, task, new, now)
    local has_newer_key = key_of(new.task) > key_of(task)
    local names_others = not ENDED[r.status]
        and (declared.differs(r, new, declared.EDITABLE)
             or declared.differs(r, new, functions.FIELDS)
             or declared.differs(r, new, declared.OTHERS) or task ~= new.task
             and declared.without_defaults(task) == declared.without_defaults(new.task))
    new.meaning = new.meaning or r.meaning
    local is_claimed = new.owner and owners.claim(r, new)
    if not has_newer_key and not names_others and new.meaning == r.meaning and not is_claimed
        and not r.pending then
        return
    end
    pending.drop(w, id, r)
    r.meaning = new.meaning
    if names_others then
        declared.copy(r, new, declared.EDITABLE)
        declared.copy(r, new, declared.OTHERS)
        declared.copy(r, new, functions.FIELDS)
    end
    if has_newer_key and r.status == 'QUEUED' then
        declared.change_waiting(w, id, r, task, new, now)
    else
        if has_newer_key or names_others and key_of(new.task) == key_of(task) then
            declared.store_task(w, id, r, new.task)
        end
        moves.save(w, id, r)
    end
    writer.flush(w, now)
end

-- Gives the task the new definition.
local function change(w, id, r, task, new, now, now_us)
    pending.drop(w, id, r)
    if r.status == 'RUNNING' and not r.restart_at then
        local fingerprint = declared.fingerprint(r, task)
        r.prior_declaration = fingerprint
            and format('%s,%s,%s', fingerprint, r.start_time, r.stop_time or '')
    end
    if new.owner then
        owners.claim(r, new)
    end
    declared.note(r, new)
    declared.copy(r, new, declared.OTHERS)
    r.edit_mark = num(now_us)
    if r.status == 'STOPPED' and new.keeps_stop then
        declared.change_stopped(w, id, r, task, new, now)
    elseif ENDED[r.status] then
        declared.change_ended(w, id, r, new, now, now_us)
    elseif r.status == 'RUNNING' then
        declared.change_running(w, id, r, task, new, now)
    else
        declared.change_waiting(w, id, r, task, new, now)
    end
    writer.flush(w, now)
end

-- Lets the declaration wait for the end of the round. Without `described`, it waits already.
local function put_off(w, id, r, new, described, now)
    if new.owner and owners.claim(r, new) or described then
        if described then
            pending.store(w, id, r, described, new.task)
        end
        moves.save(w, id, r)
        writer.flush(w, now)
    end
end

local function has_same_rules(r, new)
    return not declared.means_other(r, new, declared.EDITABLE)
        and not declared.means_other(r, new, declared.OTHERS)
end

-- Applies the declaration `new` to the task `id`, whose stored payload is `task`. This
-- writes, and returns the reply of queue_task: KEPT, REPLACED or a refusal.
function declarations.replace(w, id, task, new, now, now_us)
    local base = w.base
    local r = reads.read_record(base, id, task)
    local described = recent.is_schedule(r) and pending.is_in_round(r) and pending.describe(new)
    functions.follow_declaration(base, id, r, new, payloads.function_of(new.task))
    local field, why = declarations.obstacle(r, new)
    if field then
        return {num(now_us), '0', 'STATE', field, why}
    end
    r.start_time = r.start_time or num(r.next)
    new.is_restarted = not declarations.has_same_start(r, new, now)
    if new.declared_stop and new.declared_stop == r.declared_stop then
        new.stop_time = r.stop_time
    end
    if new.declared_disabled == r.declared_disabled or r.arrives_from then
        new.disabled = r.disabled
    end
    if r.status == 'COMPLETED' then -- No run is left that could fail, so this is no change.
        r.continue_after_failure = new.continue_after_failure
    end
    -- Two payloads can differ in their bytes and still mean the same, for example if they are
    -- encrypted. The client then compares them itself, and passes the rule same=MARK. MARK is the
    -- edit_mark of the record that the client has read. If the task has another edit_mark by now,
    -- it was changed since, and the client's comparison does not count.
    local is_same_json = (task == new.task or new.same == (r.edit_mark or '0'))
        or new.meaning and new.meaning == r.meaning
        or declared.without_defaults(task) == declared.without_defaults(new.task)
    new.has_other_work = new.has_other_work and not is_same_json
    local own_limits, own_costs = limits.own(r)
    local is_same = is_same_json and not new.is_restarted
        and own_limits == new.limits and own_costs == new.costs
        and r.declared_disabled == new.declared_disabled
        and (has_same_rules(r, new) or has_same_rules(functions.own(r), functions.own(new)))
    local waits_already = described and described.is_comparable and described.fingerprint == r.pending
    local restarts = is_same and declarations.restarts(r.status, new, now)
    if phases.owes_undos(r) and not described and (new.has_other_work or ENDED[r.status]) then
        if not is_same then -- The change would drop the steps.
            return {num(now_us), '0', 'STATE', 'id', format('belongs to a workflow, and %s', phases.OWES_UNDOS)}
        end
        restarts = false
    end
    local is_kept = is_same and not restarts
    -- No declaration starts a schedule that an operator has stopped.
    new.keeps_stop = (new.owner or recent.is_schedule(r)) and declared.is_stopped(r)
    local note = restarts and 'restarted'
        or (is_kept and declared.is_stopped(r) or new.keeps_stop)
            and declarations.note_on('STOPPED', new) or 'id'
    local is_unchanged = waits_already or is_kept and not r.pending
    if not new.is_dry then
        if waits_already or described and new.has_other_work then
            put_off(w, id, r, new, not waits_already and described, now)
        else
            local apply = is_kept and keep or change
            apply(w, id, r, task, new, now, now_us)
        end
        owners.note_declaration(base, new)
    end
    return {num(now_us), '0', is_unchanged and 'KEPT' or 'REPLACED', note, id}
end

-- Applies the declaration that has waited for the end of the schedule's round. `w` is a new writer.
function declarations.apply_pending(w, id, now)
    local new, task = pending.read(w.base, id), redis.call('HGET', w.base .. keys.TASK, id)
    if new and task then
        declarations.replace(w, id, task, new, now, now * 1000)
    end
end

return declarations
