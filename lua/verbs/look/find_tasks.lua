-- find_tasks: lists the tasks that fit a filter. finding/search.lua has the procedure.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <state> [<words>]...
--   ARGV[3] state  What the earlier calls have decided. It is empty in the first call.
--   ARGV[4] words  The number of the words of the request, and these words.
-- Reply: <now_us> <verdict:DONE|CALL> <next_part> <state> <told> <asks>
--   verdict    DONE ends the procedure.
--   next_part  The part whose key the next call takes.
--   told       A position, the number of tasks that the call has looked at, and rows. A row is
--              `NOW_US ID RECORD TASK DUE OUTCOME PART POSITION RANK`. The client keeps the rows
--              until a reply has a position, and sorts them by falling RANK, stably. It then
--              tests the filters `text`, `error` and `error_digest` itself. The last position is
--              `end`.
--   asks       It is empty.
-- Refuses: INVALID
-- end generated: call
local procedure = require 'base.procedure'
local search = require 'finding.search'

return function(KEYS, ARGV)
    return search.step(procedure.open(KEYS, ARGV))
end
