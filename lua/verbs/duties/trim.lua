-- trim: deletes ended tasks before their time, or cuts the outcomes of failed runs, because Redis is
-- short of memory. It also measures what stays, from which the reaper decides what goes next
-- (reaper/shard.c). A call is one step of a sweep (features/retention/trimming.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <kind:completed|failed|none> <from> <bytes> <completed_by> <failed_by>
--   ARGV[3] kind          With `completed`, the call deletes finished tasks that have not failed.
--                         With `failed`, it cuts the runs of failed tasks, and of tasks that wait
--                         for a retry.
--   ARGV[4] from          0 in the first call, and then `next` of the last reply.
--   ARGV[5] bytes         The call stops when it has freed about so much.
--   ARGV[6] completed_by  Of the kind `completed`, only tasks that ended by this time are
--                         deleted. It is in ms since the epoch.
--   ARGV[7] failed_by     The same for the kind `failed`.
-- Reply: <now_us> <deleted> <next> <freed> <newest> <completed_bytes> <completed_oldest>
--        <failed_bytes> <failed_oldest> <asked:0|1> <expiring> <owed>
--   deleted           How many tasks the call has deleted.
--   next              Where to go on. It is empty if the call has reached the last finished task.
--   freed             About how many bytes the call has freed.
--   newest            The latest end of a deleted task, or 0.
--   completed_bytes   The size of the tasks of the kind `completed` that the call has passed,
--                     unless it knows that they must stay.
--   completed_oldest  The earliest end of these tasks, or 0.
--   failed_bytes      About how many bytes the kind `failed` would free of the tasks that the
--                     call has passed.
--   failed_oldest     Like `completed_oldest`, for the kind `failed`.
--   asked             1 if the call has posted messages, which ask other parts whether they need
--                     a task.
--   expiring          In how many keys at most the group keeps the ids of deleted tasks. These
--                     keys expire, so Redis may evict them.
--   owed              The size of the failed tasks that the call has passed.
-- Refuses: INVALID
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local trimming = require 'features.retention.trimming'

local KINDS = {completed = true, failed = true, none = true}

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local kind, numbers = ARGV[3], {}
    for i = 1, 4 do
        local text = ARGV[3 + i] or ''
        numbers[i] = #text <= 15 and string.find(text, '^%d+$') and tonumber(text)
        if not numbers[i] or not KINDS[kind] then
            return redis.error_reply('INVALID trim takes completed, failed or none, and 4 numbers')
        end
    end
    local from, wanted, completed_by, failed_by = unpack(numbers)
    local completed = trimming.kind(completed_by, kind == 'completed')
    local failed = trimming.kind(failed_by, kind == 'failed')
    local w = hooks.writer(KEYS[1], 'prune')
    local s = trimming.step(w, now, from, math.max(wanted, 1), completed, failed)
    writer.flush(w, now)
    return {num(now_us), num(#s.ids), s.next and num(s.next) or '', num(s.freed), num(s.newest),
            num(completed.bytes), num(completed.oldest or 0),
            num(failed.bytes), num(failed.oldest or 0), (w.posted or w.has_dropped) and '1' or '0',
            num(kept_ids.count_keys(kept_ids.hours_of(w.base, now))), num(s.owed)}
end
