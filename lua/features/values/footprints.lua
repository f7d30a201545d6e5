-- Counts, for each function, the bytes in large values of steps that no early deletion can free. That is
-- its *footprint*: the values of its unfinished tasks, and of those that have ended just now, which the
-- verb trim still leaves alone. features/values/memory_waits.lua acts on it.
--
-- The hash :footprints has "OPEN LIMIT SECOND LATEST EARLIER" for each function:
--   OPEN    the bytes of its unfinished tasks
--   LIMIT   maxmemory, as a worker has last seen it, or 0
--   LATEST  the bytes of the tasks that ended in SECOND, and EARLIER of those in the second before
-- The sorted set :heavy has the functions whose footprint was over half of LIMIT when it was last counted.
-- Each part of a group counts for itself, against its share of that half.
--
-- Releases before 0.6.0 count nothing here. So no count may go below 0, or above what :large_bytes has.
local keys = require 'base.keys'

local floor, max, min = math.floor, math.max, math.min

local footprints = {}

-- Returns the footprint of a function at the time `now`. Its field `bytes` is the sum.
function footprints.read(base, fn, now)
    local text, second = redis.pcall('HGET', base .. keys.FOOTPRINTS, fn), floor(now / 1000)
    local open, limit, at, latest, earlier = string.match(type(text) == 'string' and text or '',
                                                          '^(%d+) (%d+) (%d+) (%d+) (%d+)$')
    local age = at and second - at
    local f = {open = tonumber(open or 0), limit = tonumber(limit or 0), second = second,
               latest = age == 0 and latest + 0 or 0,
               earlier = age == 0 and earlier + 0 or age == 1 and latest + 0 or 0}
    f.bytes = f.open + f.latest + f.earlier
    return f
end

-- Returns true if `bytes` are more than the part's share of one `nth` of maxmemory, which is `limit`.
local function exceeds(base, bytes, nth, limit)
    local parts = max(tonumber(redis.call('GET', base .. keys.PARTS) or 1) or 1, 1)
    return limit > 0 and nth * parts * bytes > limit
end

function footprints.is_heavy(base, f)
    return exceeds(base, f.bytes, 2, f.limit)
end

-- Returns true if the tasks of these functions that have ended just now hold over 2 % of maxmemory. They
-- are about to leave the footprints, so an archiver must not keep them from being deleted. At a lower
-- rate, at most a fifth of maxmemory gathers in the ten seconds between its passes.
function footprints.end_quickly(base, functions, now)
    local bytes, limit = 0, 0
    for _, fn in ipairs(functions) do
        local f = footprints.read(base, fn, now)
        bytes, limit = bytes + f.latest + f.earlier, max(limit, f.limit)
    end
    return exceeds(base, bytes, 50, limit)
end

-- Returns the call's change of a footprint. The caller adds to its `open` and `ended`, and may set its
-- `limit`.
function footprints.change(w, fn)
    w.footprints = w.footprints or {}
    w.footprints[fn] = w.footprints[fn] or {open = 0, ended = 0}
    return w.footprints[fn]
end

-- Writes that change. All large values of the function have `total` bytes.
function footprints.apply(w, fn, total, now)
    local base, change = w.base, footprints.change(w, fn)
    local f = footprints.read(base, fn, now)
    w.footprints[fn] = nil
    f.open, f.limit = min(max(f.open + change.open, 0), total), change.limit or f.limit
    f.latest = min(f.latest + change.ended, total - f.open)
    f.earlier = min(f.earlier, total - f.open - f.latest)
    f.bytes = f.open + f.latest + f.earlier
    if f.bytes > 0 or total > 0 and f.limit > 0 then
        redis.call('HSET', base .. keys.FOOTPRINTS, fn,
                   string.format('%d %d %d %d %d', f.open, f.limit, f.second, f.latest, f.earlier))
    else
        redis.call('HDEL', base .. keys.FOOTPRINTS, fn)
    end
    if footprints.is_heavy(base, f) then
        redis.call('ZADD', base .. keys.HEAVY, 'NX', '0', fn)
    else
        redis.call('ZREM', base .. keys.HEAVY, fn)
    end
end

return footprints
