-- add: queues one task that is given as public JSON, and returns its id. It is the verb queue for
-- those who make a single call.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <options> [<body>]
--   ARGV[1] options  A JSON object with the options of the task, as HTTP takes it.
--   ARGV[2] body     The members `args`, `vars` and `context` as a JSON object, which may be
--                    large or encrypted. The call does not read it.
-- Reply: <queued>
--   queued  The id of the task. For a duplicate, it is the id of the task that owns the unique
--           key.
-- Refuses: EXISTS, INVALID, KEY, NOTFOUND, STATE, TOOBIG
-- end generated: call
local routing = require 'public.routing'
local queueing = require 'public.queueing'
local request = require 'public.request'

local FURTHER = '%s takes further calls: use stint_queue, the command line, HTTP, or a package of Stint'

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    if #ARGV ~= 1 and #ARGV ~= 2 then
        return request.invalid('pass one task, as a JSON object, and perhaps its body')
    end
    local answer = queueing.run({base = here.base, home = here, facts = {}, words = {ARGV[1], '', ARGV[2] or '', ''},
                                 is_only_call = true})
    if answer.refusal then
        return redis.error_reply(answer.refusal)
    elseif answer.key then
        return routing.other_key(answer.key)
    elseif answer.needs then
        return request.invalid(answer.needs == 'digest' and 'unique: needs a key, because a script does not read a body'
                               or string.format(FURTHER, 'durability: more than 1'))
    end
    return answer.next and request.invalid(string.format(FURTHER, 'task: with these parents or batches, it'))
        or answer.ids[1]
end
