-- Lets a workflow wait for a worker with newer code.
--
-- run.patched stores its true answer as a step, the patch's *marker*. Code that lacks the patch ends
-- its run before it would take the old way, and reports the index of that marker. Redis cannot tell
-- which worker has the patch. So any worker tries again, after a time that doubles.
--
-- The record's field lacked_patch is "INDEX.SECONDS.FENCE": the marker, the length of the wait, and
-- the run that has begun it. The field outlasts the wait by one run, so that the next wait can double.
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local journal = require 'features.workflows.journal'

local match = string.match

local FIRST_S, LONGEST_S = 5, 300

local patch_waits = {}

-- Notes that the current run has lacked the patch whose marker has this index. Returns when the
-- workflow is due.
function patch_waits.begin(r, index, now)
    local last_s = match(r.lacked_patch or '', '%.(%d+)%.')
    local seconds = last_s and math.min(2 * last_s, LONGEST_S) or FIRST_S
    r.lacked_patch = string.format('%s.%d.%s', num(index), seconds, r.fence)
    return now + 1000 * seconds
end

-- Returns a true value if the task waits because its last run has lacked a patch.
function patch_waits.is_waiting(r)
    return r.lacked_patch and r.status == 'QUEUED' and r.awaits
        and match(r.lacked_patch, '%d+$') == r.fence
end

-- Returns the name of the marker for whose code the task waits, and that of its patch, or nil.
function patch_waits.names(base, id, r)
    local marker = patch_waits.is_waiting(r) and journal.at(base, id, r, match(r.lacked_patch, '^%d+'))
    if marker then
        return marker.name, match(marker.name, '^patched:([^#]*)') or marker.name
    end
end

-- Called before a record with lacked_patch is written. Keeps keys.PATCH_WAITS up to date.
function patch_waits.follow(w, id, r)
    local is_waiting = patch_waits.is_waiting(r)
    if is_waiting and not r.disabled then
        put(w, 'ZADD', w.base .. keys.PATCH_WAITS, num(r.next), id)
    else
        put(w, 'ZREM', w.base .. keys.PATCH_WAITS, id)
    end
    if not is_waiting and r.status ~= 'ASSIGNED' and r.status ~= 'RUNNING' then
        r.lacked_patch = nil
    end
end

-- Returns how many workflows wait, and are due after `now` and before `far`.
function patch_waits.count(base, now, far)
    return redis.call('ZCOUNT', base .. keys.PATCH_WAITS, '(' .. num(now), '(' .. num(far))
end

return patch_waits
