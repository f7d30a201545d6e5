-- Names the phase of a workflow: how far it has come with its end. The phase follows from the record,
-- and is not stored. Other files ask here, and do not combine the fields themselves.
-- schema/record.toml says in which phases each of these fields may exist.
--
-- A task that has not ended is in one of these phases:
--   working     its function runs or has paused. A task without steps is in this phase, too
--   restarting  it starts over when the children of its last round have ended
--   clearing    it is about to end, and waits for the children that it stops
--   undoing     it is about to end, and runs its undos
--   aborting    a user has stopped it at once, and its run has yet to end
--
-- A task that has ended is in one of these:
--   owing       it has failed by a bug, and has run none of its undos
--   stuck       it has begun to undo its work, and has failed at that
--   waived      a user has stopped it at once, so it owes nothing until it is requeued
--   undone      it has run all its undos, so its stored steps stand for nothing any more
--   ended       it has nothing to undo
local ENDED = require('base.records').ENDED

local phases = {}

function phases.of(r)
    if r.has_undone then
        return 'undone'
    elseif r.is_waived then
        return ENDED[r.status] and 'waived' or 'aborting'
    elseif ENDED[r.status] then
        return r.ending and 'stuck' or r.undos and 'owing' or 'ended'
    elseif r.clears then
        return r.ending and 'clearing' or 'restarting'
    end
    return r.ending and 'undoing' or 'working'
end

-- Returns a true value if the task has undos that would be lost with its steps.
function phases.owes_undos(r)
    return r.undos and not r.is_waived
end

-- Returns a true value if the workflow is owing or stuck. Its undos then run only if somebody requeues
-- or stops it.
function phases.has_failed_owing(r)
    return ENDED[r.status] and phases.owes_undos(r)
end

-- The reason with which verbs refuse to delete or replace such a workflow.
phases.OWES_UNDOS = 'it owes undos: stop it to run them, or stop it with --now to drop them'

-- Returns a true value if the workflow is clearing or undoing, or is aborting that.
function phases.is_ending(r)
    return r.ending and not ENDED[r.status]
end

-- Returns a true value if the task has been told to end, and has yet to.
function phases.is_stopping(r)
    return r.stopping or phases.is_ending(r)
end

-- Returns a true value if the workflow has begun to clear or to undo, whatever has come of that. Its
-- function does not go on from its stored steps.
function phases.has_turned_back(r)
    return r.ending or r.has_undone
end

-- Returns a true value if a requeue drops the steps of the ended task, even without a reset. `from_step`:
-- the requeue names a step.
function phases.starts_over(r, from_step)
    return r.has_undone or r.status == 'COMPLETED' and not from_step
end

-- Returns a true value if the workflow has failed, and has kept its undos or its children for a
-- requeue.
function phases.has_kept_work(r)
    local phase = (r.status == 'FAILED' or r.status == 'TIMEOUT') and phases.of(r)
    return phase == 'owing' or phase == 'ended' and r.life
end

-- Returns a true value if the ended task has failed to undo its work, or has stopped a child that has.
function phases.is_unclean(r)
    return r.unclean_child or phases.of(r) == 'stuck'
end

return phases
