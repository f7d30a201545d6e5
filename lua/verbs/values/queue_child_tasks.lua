-- queue_child_tasks: does what queue_task does, for the children that a full Redis takes
-- (features/values/full_redis.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <header> [<id> <function> <start> <stop> <rules> <json>]...
--   ARGV[3] header    As for `queue_task`.
--   ARGV[4] id        The id of a task.
--   ARGV[5] function  The name of a task's function.
--   ARGV[6] start     As for `queue_task`.
--   ARGV[7] stop      As for `queue_task`.
--   ARGV[8] rules     As for `queue_task`. They must have `caller`.
--   ARGV[9] json      As for `queue_task`.
-- Reply: <now_us> [<index> <code> <field> <text>]...
--   index  As for `queue_task`.
--   code   As for `queue_task`.
--   field  As for `queue_task`.
--   text   As for `queue_task`.
-- Refuses: INVALID, PARTS, OOM
-- end generated: call
local protocol = require 'base.protocol'
local full_redis = require 'features.values.full_redis'
local queue_task = require 'verbs.run.queue_task'

local FIRST_RULES, WORDS = 8, 6

local function caller_in(rules)
    rules = string.format(' %s', rules)
    return not string.find(rules, ' detached=1', 1, true) and string.match(rules, ' caller=(%S+)')
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    protocol.enter(ARGV, base)
    protocol.check_group_key(base)
    return full_redis.refusal(base, ARGV, FIRST_RULES, WORDS, caller_in) or queue_task(KEYS, ARGV)
end
