-- Reads the fleet's lists of groups and of workers. Both are sorted sets: :groups by the
-- time when a group was last named, and :leases by the end of a worker's lease. They may
-- have thousands of members, so a call returns one page. No function here writes.
local keys = require 'base.keys'
local num = require('base.numbers').num

local find, match = string.find, string.match

local registry = {}

registry.RELEASES_KEPT = 200 -- how many members :releases keeps
registry.GROUPS_STEP = 1000 -- how many groups a page has

-- Returns a page of at most `most` members, as a flat list of name and score. `cursor` is ''
-- for the first page, and then what page_end() returns: "SCORE SKIP". A member whose score
-- grows meanwhile may come twice.
function registry.page_of(key, cursor, most)
    local from, skip = match(cursor, '^(%S+) (%d+)$')
    return redis.call('ZRANGE', key, from or '-inf', '+inf', 'BYSCORE', 'LIMIT',
                      skip or '0', num(most), 'WITHSCORES')
end

-- Returns the cursor that continues after the first n members of a page, or '' at the end of
-- the set. `cursor` and `most` are what page_of() was given.
--
-- The cursor is normally "SCORE 0", with the last score of this page. So the next page repeats
-- the members that have that score. Skipping them by their count would be unsafe: if one of them
-- got a new score meanwhile, the count would skip a member that was never returned. The cursor
-- has a count only if all members of the page have the same score, because the reader would
-- otherwise never advance.
function registry.page_end(page, cursor, n, most)
    if n == 0 or (n < most and 2 * n == #page) then
        return ''
    end
    local at, same = page[2 * n], 0
    while same < n and page[2 * (n - same)] == at do
        same = same + 1
    end
    if same < n then
        return at .. ' 0'
    end
    local from, skip = match(cursor, '^(%S+) (%d+)$')
    return at .. ' ' .. num(same + (from == at and skip or 0))
end

-- Returns what the pattern captures of the first member with this name in a worker's record. A
-- record has its nested objects last.
function registry.member(record, name, pattern)
    local _, stop = find(record, '"' .. name .. '":', 1, true)
    return stop and match(record, pattern, stop + 1)
end

-- Returns a true value if that member is a list with the word.
function registry.lists(record, name, word)
    return find(registry.member(record, name, '^%s*(%b[])') or '', '"' .. word .. '"', 1, true)
end

function registry.number(record, name)
    return tonumber(registry.member(record, name, '^%s*(%d+)') or '')
end

-- Returns a table that maps each group that is split into parts to its number of parts. The
-- numbers come from the fleet's copy, which workers read. If that copy differs from the key
-- :parts of the group itself, the group's key is right.
function registry.parts_of_groups(base)
    local all, n_parts = redis.call('HGETALL', base .. keys.PARTS), {}
    for i = 1, #all, 2 do
        n_parts[all[i]] = match(all[i + 1], '^%d+')
    end
    return n_parts
end

-- Returns a group as replies name it: "NAME", or "NAME PARTS" if it has parts. `n_parts` is
-- the table of parts_of_groups().
function registry.group_told(name, n_parts)
    return n_parts[name] and name .. ' ' .. n_parts[name] or name
end

-- Returns one page of the names of groups, for the reply to a worker's heartbeat. The clock
-- chooses the page, so that a worker gets the next page with each heartbeat, and sees all groups
-- over time. The time between two heartbeats is worked out from `lease`, the length of the
-- worker's lease in ms, which is 1.9 times as long.
function registry.page_of_groups(base, now, lease)
    local key, pages = base .. keys.GROUPS, 1
    while redis.call('ZRANGE', key, num(pages * registry.GROUPS_STEP),
                     num(pages * registry.GROUPS_STEP))[1] do
        pages = pages + 1
    end
    local beat = math.max(tonumber(lease) * 10 / 19, 1)
    local first = math.floor(now / beat) % pages * registry.GROUPS_STEP
    return redis.call('ZRANGE', key, num(first), num(first + registry.GROUPS_STEP - 1))
end

return registry
