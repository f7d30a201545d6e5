-- Tells what an action would do to each task, for a dry run with the option `effects`. The dashboard's
-- dialogs print these *effects* (broker/web/widgets/effects.js). Each follows from the rule that the
-- action's verb uses.
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED
local phases = require 'task.phases'
local sessions = require 'features.limits.sessions'
local stopping = require 'features.ending.stopping'

local effects = {}

-- After so many children and dependent tasks, a request reads no further page of them.
effects.LOOK_MAX = 1000

-- Tells an effect on the task `id`, or without an id on n tasks.
function effects.tell(c, name, id, n)
    if name then
        c.told[#c.told + 1], c.spent = {'effect', name, num(n or 1), c.part, id or ''}, c.spent + 3
    end
end

-- Returns true for a requeue that takes a workflow's children with it. One with `reset` stops them.
function effects.requeues_children(c)
    return c.name == 'requeue' and not c.f.reset
end

local function of_stop(r)
    if phases.is_ending(r) then
        return 'is_ending'
    elseif r.status == 'RUNNING' then
        return stopping.lets_step_end(r) and 'undoes_after_step' or 'cancelled'
    end
    return phases.owes_undos(r) and 'undoes'
end

local function of_requeue(c, r)
    if c.f.reset then
        return (r.step_count or r.life) and 'starts_over' or r.has_state and 'forgets_state'
    elseif phases.starts_over(r) then
        return r.has_undone and 'repeats_undone' or r.step_count and 'repeats_steps'
    elseif r.sessions and sessions.conflict_of_steps(c.base, r) then
        return 'session_changed'
    end
    return r.ending and 'goes_on_undoing' or (r.step_count or r.has_state) and 'goes_on'
end

-- Returns the effect on a selected task if the action's verb would refuse it.
local function refusal_of(c, r)
    if c.name == 'stop' and phases.has_failed_owing(r) then
        return nil
    end
    return not c.action.states[r.status] and 'refused'
        or phases.owes_undos(r) and (c.name == 'delete' and 'owes_undos' or c.f.reset and 'cannot_reset')
end

-- Returns a true value if the action would also change tasks that are linked to this one.
function effects.may_spread(c, r)
    if effects.requeues_children(c) then
        return r.life and of_requeue(c, r) == 'goes_on'
    end
    return not (refusal_of(c, r) or c.f.reset and r.status == 'COMPLETED')
end

-- Tells the effects on a selected task. Returns an error reply if the verb would refuse it.
function effects.of_selected(c, e, r)
    local refusal = refusal_of(c, r)
    if refusal then
        effects.tell(c, refusal, e.id)
        return refusal == 'refused' and redis.error_reply('STATE it is ' .. r.status)
            or redis.error_reply(string.format('STATE %s', phases.OWES_UNDOS))
    elseif c.name ~= 'requeue' then
        return effects.tell(c, c.name == 'stop' and of_stop(r), e.id)
    end
    local effect = of_requeue(c, r)
    effects.tell(c, effect, e.id)
    effects.tell(c, effect == 'goes_on' and r.kept_failure and 'keeps_failure', e.id)
    effects.tell(c, phases.owes_undos(r) and 'cannot_reset', e.id)
    effects.tell(c, e.role == 'lone' and 'lone_child', e.id)
end

-- Tells the effect on a child that goes with its workflow. `is_stopped`: that workflow waits for the
-- end of its children, as in features/workflows/call_stops.lua. `is_named`: the child is selected, too.
function effects.of_child(c, id, r, is_stopped, is_named)
    local owes = phases.owes_undos(r)
    local is_told = is_named and refusal_of(c, r) == 'owes_undos'
    if effects.requeues_children(c) then
        effects.tell(c, r.has_undone and 'child_repeats_undone' or 'child_requeued', id)
    elseif not ENDED[r.status] or is_stopped and phases.has_kept_work(r) and owes then
        effects.tell(c, is_told and 'owing_child_undoes' or owes and 'child_undoes' or 'child_stopped', id)
    elseif c.name == 'delete' and not is_told or c.f.reset and owes then
        effects.tell(c, owes and 'child_stays' or 'child_deleted', id)
    end
end

return effects
