-- archived: lets go of the tasks and rounds that an archiver has written, and ends its lease
-- (features/retention/archive.lua). A task that has ended again meanwhile has another time, and stays.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <archiver> <last:0|1> [<id> <end>]...
--   ARGV[3] archiver  The word that the caller has passed to `unarchived`.
--   ARGV[4] last      With 1, the caller's lease ends.
--   ARGV[5] id        The id of a task, or the entry of a round.
--   ARGV[6] end       The time that `unarchived` has returned for the task. A call names at most
--                     250 tasks.
-- Reply: <now_us> <handled>
--   handled  How many tasks the call has handled.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local archive = require 'features.retention.archive'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, who, is_last = KEYS[1], ARGV[3], ARGV[4] == '1'
    local now, now_us = protocol.enter(ARGV, base)
    if #ARGV < 4 or #ARGV % 2 == 1 or #ARGV > 4 + 2 * bounds.STEP then
        return redis.error_reply(string.format(
            'INVALID archived takes a name, 0 or 1, and up to %d ids with their times', bounds.STEP))
    end
    local w, named, times, ids, n_rounds = hooks.writer(base, 'archived'), {}, {}, {}, 0
    for i = 5, #ARGV, 2 do
        if string.find(ARGV[i], '^{') then -- No id begins like an entry.
            writer.put(w, 'ZREM', base .. keys.ENDED_ROUNDS, ARGV[i])
            n_rounds = n_rounds + 1
        else
            named[#named + 1], times[#named + 1] = ARGV[i], ARGV[i + 1]
        end
    end
    local ends = named[1] and redis.call('ZMSCORE', base .. keys.UNARCHIVED, unpack(named)) or {}
    for i, id in ipairs(named) do
        if ends[i] and tonumber(ends[i]) == tonumber(times[i]) then
            ids[#ids + 1] = id
        end
    end
    if is_last and redis.call('GET', base .. keys.ARCHIVER) == who then
        writer.put(w, 'UNLINK', base .. keys.ARCHIVER)
    end
    archive.release(w, ids, now)
    writer.flush(w, now)
    return {num(now_us), num(#ids + n_rounds)}
end
