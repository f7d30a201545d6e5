-- The parts through which a search or an action goes. The client names them in two options:
--   parts  the parts of the wanted groups, sorted by group, with blanks between them
--   away   the groups among them that it cannot reach, and of whose absence it tells its caller
local partition = require 'features.parts.partition'

local match = string.match

local scope = {}

function scope.group_of(part)
    return match(part, '^[^~]*')
end

-- Returns the parts as a list. Its table `sizes` has the number of parts of each group, `index` the
-- place of each part in the list, and `away` is the set of the groups that are away.
function scope.read(f)
    local parts = {sizes = {}, index = {}, away = {}}
    for group in string.gmatch(f.away or '', '%S+') do
        parts.away[group] = true
    end
    for part, group in string.gmatch(f.parts or '', '(([^~ ]+)%S*)') do
        parts[#parts + 1] = part
        parts.index[part], parts.sizes[group] = #parts, (parts.sizes[group] or 0) + 1
    end
    return parts
end

function scope.is_away(parts, part)
    return parts.away[scope.group_of(part)]
end

-- Returns the part in which the id belongs, in a group with so many parts.
function scope.part_of(group, size, id)
    local k = size > 1 and partition.finder(size)(id) or 0
    return k > 0 and string.format('%s~%d', group, k) or group
end

-- Returns the first part that is not away from `part` on, or with `skips` after it. Returns nil if
-- there is none. The part '' comes before all. Groups may have come or gone since `part` was named.
function scope.from(parts, part, skips)
    local first = parts.index[part] and parts.index[part] + (skips and 1 or 0)
    for i = first or 1, #parts do
        if not scope.is_away(parts, parts[i]) and (first or scope.group_of(parts[i]) > scope.group_of(part)) then
            return parts[i]
        end
    end
end

-- Does the same, but only among the parts in which a task with this id would be.
function scope.holder_from(parts, id, part, skips)
    part = scope.from(parts, part, skips)
    while part do
        local group = scope.group_of(part)
        if part == scope.part_of(group, parts.sizes[group], id) then
            return part
        end
        part = scope.from(parts, part, true)
    end
end

return scope
