-- Lists the ended tasks of several parts, the newest first. The order is the score, then the part,
-- and then the id. So one task's position says where every part goes on.
--
-- A call sees only one part. So the list is cut into *windows*, and the client sorts the rows of
-- each. A window ends at the first position by which some part has m.step tasks in it. The state `m`:
--   from, to  the positions {part, score, id} between which the window lies; without `to`, the last one
--   ahead     for each part with more tasks: the score of its next one, and the position m.step later
--   left      the parts that are still to be visited in this window, the next one last
--   cursor    how far the visit of that part has come
local candidates = require 'finding.candidates'
local scope = require 'finding.scope'

local STEP_MAX, WINDOW = 150, 1000 -- the tasks of a window: in one part, and in all

local merge = {}

-- Returns the cursor in `part` that stands for a position in any part.
local function cursor_in(parts, part, position)
    local is_earlier = parts.index[part] < (parts.index[position[1]] or 0)
    return candidates.ended_cursor(position[2], part == position[1] and position[3] or is_earlier and '' or '~')
end

-- Returns the state for going on after a position. The first window is empty, and only looks ahead.
function merge.open(parts, part, cursor)
    local position, left = {part, candidates.ended_position(cursor)}, {}
    for i = #parts, 1, -1 do
        left[#left + 1] = parts[i]
    end
    return {from = position, to = position, ahead = {}, left = left}
end

local function next_window(m, parts)
    m.from, m.to = m.to, nil
    for _, part in ipairs(parts) do
        local position = m.ahead[part] and m.ahead[part][2]
        if position and not scope.is_away(parts, part) and (not m.to or tonumber(position[2]) > tonumber(m.to[2])) then
            m.to = position
        end
    end
    for i = #parts, 1, -1 do
        local ahead = m.ahead[parts[i]]
        m.left[#m.left + 1] = ahead and (not m.to or tonumber(ahead[1]) >= tonumber(m.to[2])) and parts[i] or nil
    end
end

-- Returns a page of this part's rows in the window, and how many tasks it has looked at.
local function visit(p, f, parts, m)
    local from = m.cursor or cursor_in(parts, p.part, m.from)
    local to, rows, scanned = m.to and cursor_in(parts, p.part, m.to), {}, 0
    local n = to and candidates.ended_before(p.base, f, to) - candidates.ended_before(p.base, f, from) or STEP_MAX
    if n > 0 then
        rows, m.cursor, scanned = candidates.page(p.base, f, p.now, from, math.min(n, STEP_MAX))
    end
    if n <= 0 or m.cursor == '' or to and scanned == n then
        local step = math.min(math.ceil(math.min(tonumber(f.scan or WINDOW), WINDOW) / #parts), STEP_MAX)
        local score, after
        if to then
            score, after = candidates.ended_ahead(p.base, f, to, step)
        end
        m.ahead[p.part] = score and {score, after and {p.part, candidates.ended_position(after)}} or nil
        m.left[#m.left], m.cursor = nil, nil
    end
    return rows, scanned
end

-- Returns the part of the next visit, or nil if the window has no more.
local function next_part(m, parts)
    while m.left[1] and scope.is_away(parts, m.left[#m.left]) do
        m.left[#m.left], m.cursor = nil, nil
    end
    return m.left[#m.left]
end

-- Does one step. Returns rows, how many tasks it has looked at, and the part of the next call or nil
-- at the end. If it has completed a window, the part and the cursor at that window's end follow.
function merge.step(p, f, parts, m)
    local rows, scanned = {}, 0
    if next_part(m, parts) == p.part then
        rows, scanned = visit(p, f, parts, m)
    end
    if next_part(m, parts) or not m.to then
        return rows, scanned, next_part(m, parts)
    end
    next_window(m, parts)
    return rows, scanned, next_part(m, parts), m.from[1], candidates.ended_cursor(m.from[2], m.from[3])
end

return merge
