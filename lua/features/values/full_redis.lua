-- Says which children a full Redis takes: those of a workflow that holds memory, because only their end
-- lets it free that memory.
--
-- A function cannot ask whether Redis would refuse it. So a client repeats a call that got OOM with a verb
-- that Redis always runs, and that verb refuses all other tasks itself.
local keys = require 'base.keys'
local records = require 'base.records'
local callers = require 'features.workflows.callers'

local match = string.match

local full_redis = {}

-- Returns a true value if the workflow that the option `caller` names has a large value or a child, or is
-- a child. In a cluster it may lie in another hash slot, and then has to count as such.
local function holds_memory(base, caller)
    local part, id, life = match(caller, '^([%w_.~-]+)/(.+)@(%d+)')
    if not part then
        return false
    end
    local home = string.format('%s:%s}', match(base, '^[^:}]*'), part)
    local text = redis.pcall('HGET', home .. keys.STATE, id)
    local r = type(text) == 'string' and records.decode(text)
    return type(text) == 'table'
        or r and (r.values_bytes or r.caller or redis.call('EXISTS', callers.key(home, id, life)) == 1)
end

-- Returns an error reply unless a full Redis takes all tasks of a call. Their options are every `words`th
-- argument from `first` on. `caller_in` returns the option `caller` in such a text, unless its task is
-- detached.
function full_redis.refusal(base, argv, first, words, caller_in)
    local admitted
    for at = first, #argv, words do
        local caller = argv[at] == argv[at - words] and admitted or caller_in(argv[at])
        if not caller or caller ~= admitted and not holds_memory(base, caller) then
            return redis.error_reply("OOM command not allowed when used memory > 'maxmemory'.")
        end
        admitted = caller
    end
end

return full_redis
