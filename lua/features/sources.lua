-- Knows from which modules workers synchronize the schedules of an owner, for this rule: workers
-- that have none of these modules in common leave each other's schedules alone. It does not matter
-- whether they are alive, so a worker that restarts loses nothing.
--
-- The field "NAME sources" of the hash :owners has a line "MODULE,... ID/GROUP ..." for each such
-- kind of worker. The line of the set in force is the first.
local concat, find, gmatch, match = table.concat, string.find, string.gmatch, string.match

local LINES_MAX = 100

local sources = {}

local function have_common(modules, others)
    for name in gmatch(modules, '[^,]+') do
        if find(',' .. others .. ',', ',' .. name .. ',', 1, true) then
            return true
        end
    end
    return false
end

-- Reads the field `text` for a worker that wants the places `wanted`. Returns:
--   * the lines of the other kinds of workers, without the schedules that this worker takes over
--   * the places in those lines, each after a space
--   * true if the set in force shares neither a module nor a schedule with this worker
function sources.of_others(text, modules, wanted)
    local is_wanted, lines, all, is_apart = {}, {}, {}, nil
    for id in gmatch(wanted, '([^/ ]+)/') do
        is_wanted[id] = true
    end
    for theirs, places in gmatch(text, '([^ \n]+)([^\n]*)') do
        local is_other, is_shared, left = not have_common(modules, theirs), false, {}
        for place in gmatch(places, ' %S+') do
            if is_wanted[match(place, '[^/ ]+')] then
                is_shared = true
            else
                left[#left + 1] = place
            end
        end
        if is_other and left[1] and #lines < LINES_MAX then
            all[#all + 1] = concat(left)
            lines[#lines + 1] = theirs .. all[#all]
        end
        if is_apart == nil then
            is_apart = is_other and not is_shared and left[1] ~= nil
        end
    end
    return lines, concat(all), is_apart
end

return sources
