-- give_slots: takes back the slots of a workflow's step whose work has ended, and books what it has
-- really cost (features/limits/step_slots.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <rules>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step, as for `take_slots`.
--   ARGV[6] rules   `spent=LIMIT:N` for what the step has really cost, and `hold=LIMIT:MS` to
--                   hold a limit. It may be empty.
-- Reply: <now_us> <verdict:OK|STALE>
--   verdict  STALE if the run no longer belongs to the worker.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local is_limit = require('base.texts').is_limit
local writer = require 'base.writer'
local moves = require 'task.moves'
local costs = require 'features.limits.costs'
local hooks = require 'features.hooks'
local step_slots = require 'features.limits.step_slots'
local steps = require 'features.workflows.steps'

local RULES_MAX = 9 -- a cost for each of four limits by its name and by its key, and a hold

-- Returns the rules as step_slots.give() takes them, or nil if they are malformed.
local function read_rules(rules)
    local told, n = {spent = {}}, 0
    for rule in string.gmatch(rules, '%S+') do
        local kind, limit, number = string.match(rule, '^(%l+)=(.+):(%d+)$')
        n = n + 1
        if kind ~= 'spent' and kind ~= 'hold' or not is_limit(limit) or n > RULES_MAX then
            return nil
        elseif kind == 'spent' then
            told.spent[limit] = math.min(number + 0, costs.MAX)
        else
            told.held, told.ms = limit, number + 0
        end
    end
    return told
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local told = ARGV[6] and read_rules(ARGV[6])
    if not told then
        return redis.error_reply('INVALID each rule must be spent=LIMIT:COST or hold=LIMIT:MS')
    end
    local r = steps.held_with(base, id, ARGV[4])
    if not r then
        return {num(now_us), 'STALE'}
    end
    local w = hooks.writer(base, 'give_slots')
    step_slots.give(w, id, r, ARGV[5], told, now)
    if r.step_has_held then
        moves.save(w, id, r)
    end
    writer.flush(w, now)
    return {num(now_us), 'OK'}
end
