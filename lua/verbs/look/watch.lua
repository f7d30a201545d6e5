-- watch: asks that the caller be woken when one of the given tasks ends or is deleted. The caller
-- then waits with a blocking read of its own key, its *inbox* (features/observing/watch.lua). It
-- repeats this call within a minute.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <name> <when:end|change> [<id>]...
--   ARGV[3] name  The caller's name, which is a random number of 2 to 20 digits.
--   ARGV[4] when  With `change`, a new status or new output wakes the caller, too.
--   ARGV[5] id    The id of a task. A call may name up to 100.
-- Reply: <now_us> <verdict:OK|ENDED>
--   verdict  ENDED means that one of the tasks has ended or is gone, so the caller must not
--            block.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local watch = require 'features.observing.watch'

local IDS_MAX = 100

-- Returns the record of a task, given its stored text, or a false value if there is no such task.
local function record_of(base, id, text)
    if text then
        return records.decode(text)
    end
    local due = redis.call('ZSCORE', base .. keys.QUEUED, id)
    return due and records.fresh(due, reads.small_task(base, id))
end

return function(KEYS, ARGV)
    local base, name, follows = KEYS[1], ARGV[3], ARGV[4] == 'change'
    local now, now_us = protocol.enter(ARGV, base)
    if #ARGV < 5 or #ARGV > 4 + IDS_MAX or not watch.is_name(name)
        or not follows and ARGV[4] ~= 'end' then
        return redis.error_reply('INVALID watch takes a number, end or change, and 1 to 100 ids')
    end

    local w, ids, decoded = hooks.writer(base, 'watch'), {unpack(ARGV, 5)}, {}
    for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local r = record_of(base, ids[i], text)
        if not r or ENDED[r.status] then
            -- The call that ended the task may have had no time to wake all clients. Wake the rest.
            watch.note(w, ids[i], {}, true)
        elseif follows or (r.watch or name) ~= name then -- The task needs a set of watchers.
            writer.check_type(base .. keys.WATCHERS_OF .. ids[i], 'zset')
        end
        decoded[i] = r
    end
    if w.watched then
        watch.wake(w)
        return {num(now_us), 'ENDED'}
    end

    for i, r in ipairs(decoded) do
        local before = r.watch
        r.watch = watch.add(base, ids[i], before, name, follows, now)
        if r.watch ~= before and r.status ~= 'BROKEN' then
            redis.call('HSET', base .. keys.STATE, ids[i], records.encode(r))
        end
    end
    return {num(now_us), 'OK'}
end
