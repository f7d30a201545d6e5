-- Notices that Redis has lost writes of a workflow, while the run that made them is under way. That
-- run must not go on. It would store a step whose undo is lost, or call a child with a lost blob.
--
-- So the worker adds to the ticket how many steps Redis has confirmed. If Redis has fewer, the reply is
-- STALE. The worker then drops the run, and heartbeat queues the task again without counting a failure.
local keys = require 'base.keys'
local records = require 'base.records'
local request = require 'task.request'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local kept_ids = require 'features.retention.kept_ids'

local match = string.match

local lost_steps = {}

-- Splits "FENCE TOKEN[ STEPS]". Returns the ticket, and STEPS as a number, which is 0 if it is missing.
function lost_steps.read_ticket(text)
    local ticket, n = match(text or '', '^(%d+ %S+) (%d+)$')
    return ticket or text, n and n + 0 or 0
end

-- Returns true if Redis has lost the child GROUP/ID. Only a group of one part can tell.
local function lacks_child(base, ref, now)
    local group, id = match(ref, '^(.*)/(.*)$')
    return group == dependencies.own_group(base) and redis.call('HSTRLEN', base .. keys.TASK, id) == 0
        and not redis.call('GET', base .. keys.PARTS)
        and not kept_ids.find_kept(base, kept_ids.hours_of(base, now), id)
end

-- Returns true if the workflow with the record `r` lacks some of its `n` confirmed steps, or the child
-- that the run has queued last. That child may be nil.
function lost_steps.has_lost(base, r, n, child, now)
    return n > 0 and (n > tonumber(r.step_count or 0) or child and lacks_child(base, child, now))
end

-- Refuses the new tasks of a call that their workflow does not have. The next run opens that call
-- again, and needs their ids. Only a workflow in this part can be asked.
function lost_steps.check_callers(q)
    for i, word in pairs(q.callers) do
        local _, life, near, call = callers.read(q.base, {caller = word})
        local text = near and redis.call('HGET', q.base .. keys.STATE, near)
        local r = text and records.decode(text)
        if r and not records.ENDED[r.status]
            and (r.life ~= life or call >= callers.call_number(r.cuts or 0, r.step_count or 0)) then
            request.refuse(q, i, 'STATE', 'caller', 'has no such call: Redis has lost it, or the run is over')
        end
    end
end

return lost_steps
