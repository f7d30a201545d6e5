-- sample: adds the present counts of a group to its histories of the hour, the day and the month,
-- from which charts are drawn. Each history divides time into steps of a fixed length. It gets at
-- most one sample in each step, and only if the counts have changed. So an idle group writes
-- nothing.
--
-- Each call also takes one step of counting the keys of limits (features/limits/limit_totals.lua),
-- and one of indexing the schedules in data of 0.1.0 (features/schedules/old_schedules.lua). After
-- that, it takes one of putting the stored tasks into the indexes for searches
-- (features/observing/indexes.lua). At the end of a count, it frees the slots that 0.4.0 has leaked
-- (features/limits/leaked_slots.lua). Last, it looks among the tasks that have failed since the last
-- call for workflows that owe undos (features/workflows/owing.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: [<unused>] [<was_cut_off:0|1>]
--   ARGV[3] unused       The verb ignores it. It keeps the next argument where the reapers of
--                        0.5.0 pass it.
--   ARGV[4] was_cut_off  With 1, the search for schedules that the index lacks begins anew unless
--                        it has ended. Pass it if Redis may have restarted.
-- Reply: <now_us> <written> [<more> [<owing>]]
--   written  To how many of the three histories the call has written.
--   more     1 if the count of the limits' keys or an index needs more steps, so that the caller
--            should call again soon.
--   owing    The ids of failed workflows that owe undos, with blanks between them. Only one call
--            names each failure.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local indexes = require 'features.observing.indexes'
local leaked_slots = require 'features.limits.leaked_slots'
local limit_totals = require 'features.limits.limit_totals'
local old_schedules = require 'features.schedules.old_schedules'
local owing = require 'features.workflows.owing'
local samples = require 'features.observing.samples'

local floor, match = math.floor, string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    -- Create no keys for a group that has been deleted, or in a Redis that has been emptied.
    if redis.call('EXISTS', base .. keys.TASK, base .. keys.ENDED, base .. keys.WORKERS) == 0 then
        return {num(now_us), '0'}
    end
    local sample, n = nil, 0
    for _, ring in ipairs(samples.RINGS) do
        local key = base .. keys.HISTORY_OF .. ring.name
        writer.check_type(key, 'list')
        local last_time, last_sample = match(redis.call('LINDEX', key, '0') or '', '^(%d+) (.*)$')
        -- Take a sample unless the last one is from the present step. The last one may even be
        -- from a later step, because Redis's clock may have gone back.
        if floor(tonumber(last_time or 0) / ring.step) ~= floor(now / ring.step) then
            sample = sample or samples.take(base, now)
            if sample ~= last_sample then
                redis.call('LPUSH', key, num(now) .. ' ' .. sample)
                redis.call('LTRIM', key, '0', num(ring.n - 1))
                redis.call('PEXPIRE', key, num(ring.step * (ring.n + 1)))
                n = n + 1
            end
        end
    end
    local is_counting, count = limit_totals.advance(base, now)
    local w = count and hooks.writer(base, 'sample')
    if w and leaked_slots.free_some(w, count.oldest) then
        writer.flush(w, now)
        is_counting = true
    end
    local is_indexing = old_schedules.index_some(base, {
        is_busy = sample or is_counting,
        was_cut_off = ARGV[4] == '1',
    }) or indexes.advance(base)
    local ids, has_more_failed = owing.advance(base, now)
    local has_more = is_counting or is_indexing or has_more_failed
    return {num(now_us), num(n), has_more and '1' or ids[1] and '0' or nil, ids[1] and table.concat(ids, ' ')}
end
