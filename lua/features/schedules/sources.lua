-- Tells kinds of workers apart, for this rule: a worker removes only the schedules of the kinds that
-- it *covers*. It does not matter whether they are alive, so a worker that restarts loses nothing.
--
-- A kind is "CALLER,...;START,...": the modules that ask for the synchronization, and those that the
-- worker was started with. The modules that define functions do not count, because releases add and
-- delete them.
--
-- The field "NAME sources" of the hash :owners has a line "KIND ID/GROUP ..." for each kind. The line
-- of the set in force is the first.
local concat, find, gmatch, match = table.concat, string.find, string.gmatch, string.match

local LINES_MAX = 100

local sources = {}

local function has(modules, name)
    return find(',' .. modules .. ',', ',' .. name .. ',', 1, true) ~= nil
end

-- Returns true if the kinds have a caller in common, and `kind` names all that `other` was started with.
local function covers(kind, other)
    local callers, starts = match(kind, '^([^;]*);?(.*)$')
    local their_callers, their_starts = match(other, '^([^;]*);?(.*)$')
    for name in gmatch(their_starts, '[^,]+') do
        if not has(starts, name) and not has(callers, name) then
            return false
        end
    end
    for name in gmatch(their_callers, '[^,]+') do
        if has(callers, name) then
            return true
        end
    end
    return false
end

-- Returns the refs of the set in force in the field `text`, each after a space.
function sources.in_force(text)
    return match(text, '^[^ \n]*([^\n]*)')
end

-- Returns true if a worker may apply an older set beside the set in force. That must be of a kind that
-- does not cover the worker, and must have none of the schedules `wanted` in another group.
function sources.is_apart(text, kind, wanted)
    local theirs, group_of = match(text, '^[^ \n]+'), {}
    for id, group in gmatch(sources.in_force(text), '([^/ ]+)/(%S+)') do
        group_of[id] = group
    end
    for id, group in gmatch(wanted, '([^/ ]+)/(%S+)') do
        if (group_of[id] or group) ~= group then
            return false
        end
    end
    return theirs ~= nil and not covers(theirs, kind)
end

-- Adds a worker that wants the refs `wanted` to the field `text`. The worker takes these schedules
-- over from other kinds, but with `is_old` not from the set in force. Returns the new field, and the
-- other refs that stay, each after a space.
function sources.with_worker(text, kind, wanted, is_old)
    local is_wanted, is_kept, lines, kept = {}, {}, {}, {}
    for id in gmatch(wanted, '([^/ ]+)/') do
        is_wanted[id] = true
    end
    for theirs, refs in gmatch(text, '([^ \n]+)([^\n]*)') do
        local is_whole, left = is_old and not lines[1], {}
        if is_whole or #lines < LINES_MAX and not covers(kind, theirs) then
            for ref, id in gmatch(refs, '( ([^/ ]+)%S*)') do
                left[#left + 1] = (is_whole or not is_wanted[id]) and ref or nil
                kept[#kept + 1] = not is_wanted[id] and not is_kept[ref] and ref or nil
                is_kept[ref] = true
            end
        end
        lines[#lines + 1] = (is_whole or left[1]) and theirs .. concat(left) or nil
    end
    table.insert(lines, is_old and #lines + 1 or 1, kind .. ' ' .. wanted)
    return concat(lines, '\n'), concat(kept)
end

return sources
