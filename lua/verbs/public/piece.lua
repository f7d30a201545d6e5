-- piece: returns a piece of a large value, for a client that has its reference.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <id> <step> <digest> <k>
--   ARGV[1] id      The id of a task.
--   ARGV[2] step    The name of the step that has the value. It is empty for the task's result.
--   ARGV[3] digest  The digest in the value's reference.
--   ARGV[4] k       The number of the piece, from 0 on.
-- Reply: <piece>
--   piece  How many pieces the value has, a blank, and the piece.
-- Refuses: INVALID, KEY, NOTFOUND
-- end generated: call
local routing = require 'public.routing'
local request = require 'public.request'
local get_piece = require 'verbs.values.get_piece'

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local id, refusal = request.task_id(here, #ARGV == 4 and ARGV[1])
    if refusal then
        return refusal
    end
    local reply = routing.call(here, get_piece, id, ARGV[2], ARGV[3], ARGV[4])
    return reply.err and reply or table.concat({reply[2], ' ', reply[3]})
end
