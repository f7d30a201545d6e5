-- What the fleet's registry has. Both groups and workers are
-- sorted sets, by when they were named or will have ended, and there may be
-- thousands: a call tells a page of them.
local keys = require 'base.keys'
local num = require('base.numbers').num

local match = string.match

local registry = {}

registry.GROUPS_STEP = 1000

-- Names with their scores by turns, `most` of them from `cursor` on ('': the
-- first). One that is renewed meanwhile moves to the end, and so comes again:
-- none is missed.
function registry.page_of(key, cursor, most)
    local from, skip = match(cursor, '^(%S+) (%d+)$')
    return redis.call('ZRANGE', key, from or '-inf', '+inf', 'BYSCORE', 'LIMIT',
                      skip or '0', num(most), 'WITHSCORES')
end

-- Where to go on behind the first n names of a page; '': that was all. Those of
-- the last score come again, unless the page has no others.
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

-- name -> over how many parts it is spread, of those groups that are. A copy, for
-- those who serve them: the parts know it better.
function registry.parts_of_groups(base)
    local all, of = redis.call('HGETALL', base .. keys.PARTS), {}
    for i = 1, #all, 2 do
        of[all[i]] = match(all[i + 1], '^%d+')
    end
    return of
end

-- A group as callers hear of it: with its parts behind a blank.
function registry.group_told(name, of)
    return of[name] and name .. ' ' .. of[name] or name
end

-- A page for each heartbeat of a worker: the next one when it sends the next. Its
-- lease is 1.9 of them.
function registry.groups_in_turn(base, now, lease)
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
