-- Says what a workflow has made of one of its calls. A requeue asks that before it runs a child
-- of that call again.
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local callers = require 'features.workflows.callers'
local journal = require 'features.workflows.journal'

local children = {}

-- Returns a true value if the workflow waits at the call, or would do so again after a requeue.
local function is_open(t, life, call)
    local r = t.r
    local step = r.life == life and r.status ~= 'COMPLETED' and not callers.is_forgotten(r, call)
        and journal.at(t.base, t.id, r, num(call % bounds.STEPS_MAX))
    return step and step.kind == 'call' and step.status ~= 'COMPLETED'
        and (step.status ~= 'FAILED' or string.match(step.extra or '', '%d+$') == (r.round or '0'))
end

-- Returns the words `fate` and `above` of the verb why. `t` is the workflow, from facts.of_task().
function children.fate(t, life, call)
    if t.r and is_open(t, life, call) then
        return 'OPEN', not t.r.detached and callers.option(t.r) or ''
    end
    return 'LONE', ''
end

return children
