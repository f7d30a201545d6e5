-- queue_child_tasks: queues children of workflows although Redis is full, because only their end lets
-- such a workflow free its memory. A client repeats with it a call of queue_task that got OOM.
--
-- A function cannot ask whether Redis would refuse it. So this is a verb of its own, which Redis always
-- runs, and which refuses all other tasks itself.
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
local keys = require 'base.keys'
local protocol = require 'base.protocol'
local records = require 'base.records'
local callers = require 'features.workflows.callers'
local queue_task = require 'verbs.run.queue_task'

local find, match = string.find, string.match

local FIRST_RULES, WORDS = 8, 6

-- Returns a true value if the workflow that the option `caller` names has a large value or a child, or is
-- a child. In a cluster it may lie in another hash slot, and then has to count as such.
local function holds_memory(base, caller)
    local part, id, life = match(caller, '^([%w_.~-]+)/(.+)@(%d+)')
    if not part then
        return false
    end
    local home = string.format('%s:%s}', match(base, '^[^:]*'), part)
    local text = redis.pcall('HGET', home .. keys.STATE, id)
    local r = type(text) == 'string' and records.decode(text)
    return type(text) == 'table'
        or r and (r.values_bytes or r.caller or redis.call('EXISTS', callers.key(home, id, life)) == 1)
end

-- Returns the option `caller` in the rules of a task, unless that is detached.
local function caller_in(rules)
    rules = string.format(' %s', rules)
    return not find(rules, ' detached=1', 1, true) and match(rules, ' caller=(%S+)')
end

return function(KEYS, ARGV)
    local base, admitted = KEYS[1], nil
    protocol.enter(ARGV, base)
    protocol.check_group_key(base)
    for at = FIRST_RULES, #ARGV, WORDS do
        local caller = at > FIRST_RULES and ARGV[at] == ARGV[at - WORDS] and admitted or caller_in(ARGV[at])
        if not caller or caller ~= admitted and not holds_memory(base, caller) then
            return redis.error_reply("OOM command not allowed when used memory > 'maxmemory'.")
        end
        admitted = caller
    end
    return queue_task(KEYS, ARGV)
end
