-- take_slots: gives a step of a workflow the slots of its limits, just before its work begins
-- (features/limits/step_slots.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <rules>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] rules   `limit=LIMIT` and `cost=LIMIT:N`, as for `queue_task`.
-- Reply: <now_us> <verdict:OK|WAITING|IGNORED|STALE>
--   verdict  IGNORED if the workflow began before release 0.5.0. Its steps run without their
--            limits.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local moves = require 'task.moves'
local customers = require 'features.parts.customers'
local hooks = require 'features.hooks'
local journal = require 'features.workflows.journal'
local limit_homes = require 'features.limits.limit_homes'
local limits = require 'features.limits.limits'
local step_slots = require 'features.limits.step_slots'
local step_waits = require 'features.limits.step_waits'
local steps = require 'features.workflows.steps'
local admission = require 'queueing.admission'

-- Returns an error reply if the step cannot have these limits beside those of its workflow.
local function check_limits(base, id, r, wish)
    local all = step_waits.joined(r, wish)
    if #all > limits.NAMES_MAX then
        return redis.error_reply('INVALID a step and its workflow can name at most '
            .. num(limits.NAMES_MAX) .. ' limits together: make the step a child')
    end
    local customer = redis.call('GET', base .. keys.PARTS) and customers.of(table.concat(all, '+'))
    if customer and (customer.fault or customers.other_id(customer, id)) then
        return redis.error_reply('INVALID in a group with parts, a step can name only keys of the '
            .. 'customer whose limit its workflow has: make the step a child, in a group of one part '
            .. 'if its limit has no key')
    end
end

return function(KEYS, ARGV)
    local base, id, name = KEYS[1], ARGV[3], ARGV[5] or ''
    local now, now_us = protocol.enter(ARGV)
    local named = admission.parse_limits(ARGV[6] or '')
    if name == '' or #name > 128 then
        return redis.error_reply('INVALID the name of a step must be 1 to 100 bytes')
    elseif not named.line or named.n_names == 0 or named.rest ~= '' then
        return redis.error_reply('INVALID each limit of a step must be NAME or NAME/KEY')
    elseif named.costs == false then
        return redis.error_reply('INVALID each cost of a step must be from 0 to 1000000000, and '
            .. 'for one of its limits')
    end
    local r, wish = steps.held_with(base, id, ARGV[4]), {limits = named.line, costs = named.costs}
    if not r or r.status ~= 'RUNNING' then -- Redis may have lost the start of the run.
        return {num(now_us), 'STALE'}
    elseif r.copy_of then
        return redis.error_reply('INVALID a broadcast cannot have steps')
    elseif not journal.has_limits(base, id, r) then
        return {num(now_us), 'IGNORED'}
    end
    local refusal = check_limits(base, id, r, wish)
    if refusal then
        return refusal
    end
    local w = hooks.writer(base, 'take_slots')
    local has_slots = step_slots.take(w, id, r, name, wish, now)
    if w.limits and w.limits.homeless then
        limit_homes.note_needs(w, r.worker)
    end
    step_waits.note(r, name, wish, has_slots, now)
    moves.save(w, id, r)
    writer.flush(w, now)
    return {num(now_us), has_slots and 'OK' or 'WAITING'}
end
