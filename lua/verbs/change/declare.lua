-- declare: creates a task, or changes the task with that id if it differs. It is a procedure, whose
-- steps are in declaring/declaration.lua. An unchanged declaration takes one call.
--
-- begin generated: call
-- FLAGS:
-- Arguments: <state> [<words>]...
--   ARGV[3] state  What the earlier calls have decided. It is empty in the first call.
--   ARGV[4] words  The request, and then each answer. Each of these lists begins with its length.
-- Reply: <now_us> <verdict:DONE|CALL|ASK> <next_part> <state> <told> <asks>
--   verdict    DONE ends the procedure. With CALL and ASK, the client answers `asks`, and calls
--              again.
--   next_part  The part whose key the next call takes. Empty means the key of the fleet.
--   told       A row for each declaration that has ended: `ID GROUP CHANGE FROM AFTER_RUN ERROR
--              WARNING DECLARED CODE`. The first six words are what `stint schedules sync --json`
--              prints. DECLARED is `created`, `changed`, `unchanged` or `restarted`. If the
--              declaration is refused, ERROR is `OPTION: WHY`, and CODE is INVALID or STATE. A
--              row without an id says that the synchronization is superseded.
--   asks       With CALL, the calls to make. With ASK, these questions:
--              - `task INDEX`: a task of the client's list.
--              - `timed INDEX`: the same with the first match of its cronline as START, and with
--                the rules `begin` and `match`.
--              - `heads FROM END`: `ID GROUP BYTES NAMED MEANING STOP RULES` as one word, for
--                each task from FROM up to END.
--              - `digests PAYLOAD`: MEANING and WORK of a stored payload.
--              - `deliver PART`: nothing, but the client delivers the messages of that part.
-- Refuses: INVALID
-- end generated: call
local procedure = require 'base.procedure'
local declaration = require 'declaring.declaration'

local GROUP, TASK, WORDS = 4, 5, 13 -- in the request

return function(KEYS, ARGV)
    local p = procedure.open(KEYS, ARGV)
    local s, group, id = p.state, p.request[GROUP], p.request[TASK]
    if #p.request ~= WORDS then
        return redis.error_reply('INVALID the request is not that of a declaration')
    end
    s.parts, s.refused = s.parts or {}, {}
    if s.job then
        return declaration.step(p) or procedure.done(p)
    elseif not declaration.is_here(p, group, id) then
        return procedure.call(p, declaration.part_of(p, group, id))
    end
    return declaration.try(p, {id = id, group = group, index = 0, old = {}}, {unpack(p.request, TASK)})
        or procedure.done(p)
end
