-- requeue_tasks: works like change_tasks, for the actions requeue and resume. A full Redis takes them,
-- because they add no task, and a failed workflow frees its values only if it can go on.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <state> [<words>]...
--   ARGV[3] state  What the earlier calls have decided. It is empty in the first call.
--   ARGV[4] words  The request, and then each answer. Each of these lists begins with its length.
-- Reply: <now_us> <verdict:DONE|CALL|ASK> <next_part> <state> <told> <asks>
--   verdict    DONE ends the procedure. With ASK, the client answers `asks`.
--   next_part  The part whose key the next call takes.
--   told       As for `change_tasks`.
--   asks       As for `change_tasks`.
-- Refuses: INVALID
-- end generated: call
local procedure = require 'base.procedure'
local action = require 'acting.action'

return function(KEYS, ARGV)
    return (action.step(procedure.open(KEYS, ARGV), ARGV[3]))
end
