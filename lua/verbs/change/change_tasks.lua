-- change_tasks: does an action to many tasks, even if Redis is full. acting/action.lua has the
-- procedure.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <state> [<words>]...
--   ARGV[3] state  What the earlier calls have decided. It is empty in the first call.
--   ARGV[4] words  The request, and then each answer. Each of these lists begins with its length.
-- Reply: <now_us> <verdict:DONE|CALL|ASK> <next_part> <state> <told> <asks>
--   verdict    DONE ends the procedure. With ASK, the client answers `asks`.
--   next_part  The part whose key the next call takes.
--   told       Rows of these forms:
--              - `count NAME N`: add N to the count of this name.
--              - `task PART ID INDEX ROLE CODE WORD KIND KEPT FORGOTTEN WARNING`: CODE and WORD
--                are a refusal, or CODE is empty and WORD is the verb's verdict.
--              - `found ROW`: a task before its change, as `find_tasks` tells it.
--              - `effect NAME N PART ID`: the action would have this effect on N tasks, of which
--                ID is one or is empty. `lua/acting/effects.lua` has the names.
--              - `warning TEXT`: for the caller's log.
--   asks       Questions of these forms:
--              - `test ROW`: 1 if the task fits the filters `text`, `error` and `error_digest`,
--                and otherwise 0.
--              - `ids FROM N`: `PART/ID[ STATUS]` of the next N named tasks. A task that has
--                another status than STATUS is refused.
--              - `deliver PART`: nothing, but the client delivers the messages of that part.
-- Refuses: INVALID
-- end generated: call
local procedure = require 'base.procedure'
local action = require 'acting.action'

return function(KEYS, ARGV)
    return (action.step(procedure.open(KEYS, ARGV), ARGV[3]))
end
