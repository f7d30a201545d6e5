-- The state of limits during one call: what it has read, and what it has yet to write. The table is
-- w.limits, and is always called `noted`. A call that meets no limit has none.
-- schema/writer.toml declares its fields.
local limit_state = {}

-- Use it as `local noted = w.limits or limit_state.new(w)`, which saves a call.
function limit_state.new(w)
    -- The nils make room, so that the table seldom has to grow.
    local noted = {values = {}, n_read = nil, states = nil, taken = nil, touched = nil}
    w.limits = noted
    return noted
end

-- Asks features/limits/lines.lua to look at something, after the call has written its changes.
-- `entry` may also stand in :timers, and is one of:
--   =LINE   this line, whose first task may have changed
--   +LIMIT  this limit, which may have room for its lines
--   *LINE   all lines whose names sort after LINE. A bare "*" means every line
-- :timers also has "-ID" for a parked holder or a workflow, and the entries of
-- features/limits/rounds.lua ("~") and of features/limits/old_lines.lua ("#").
function limit_state.touch(w, entry)
    local noted = w.limits or limit_state.new(w)
    local touched = noted.touched or {}
    if not touched[entry] then
        noted.touched, touched[entry], touched[#touched + 1] = touched, true, entry
    end
end

return limit_state
