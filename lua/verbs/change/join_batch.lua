-- join_batch: announces that a client is about to queue members of batches, or tasks that wait
-- for batches. It creates the batches that do not exist. Call it on the group main.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <part> <running:0|1> [<rule>]...
--   ARGV[3] part     As an argument, the part that the tasks go to. The reply lists the parts of
--                    a batch that has ended, if the caller is a running task. That task may be a
--                    requeued member, and the message that reopens its batch may still wait in
--                    one of these parts. So the caller delivers their messages, and calls once
--                    more.
--   ARGV[4] running  1 if the caller is a running task, which may add to a closed batch.
--   ARGV[5] rule     `batch=NAME` or `behind=NAME`, as in the rules of the tasks.
-- Reply: <now_us> <permits> [<part>]...
--   permits  A string that tells `queue_task` the state of each batch that gets members. The
--            caller appends it to the header of `queue_task`.
-- Refuses: INVALID
-- end generated: call
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'

local find, format, match = string.find, string.format, string.match

local function is_part_name(name)
    return #name <= 128 and find(name, '^[%w_.~-]+$')
end

return function(KEYS, ARGV)
    local base, part, is_run = KEYS[1], ARGV[3] or '', ARGV[4] == '1'
    local now, now_us = protocol.enter(ARGV, base)
    if dependencies.own_group(base) ~= batches.HOME or not is_part_name(part) then
        return redis.error_reply('INVALID call join_batch on the group main, and pass the name '
            .. 'of a part')
    end
    local w, reply, permits, seen = hooks.writer(base, 'join_batch'), {num(now_us), ''}, {}, {}
    for i = 5, #ARGV do
        local kind, name = match(ARGV[i], '^(%l+)=(.*)$')
        if not name or not batches.is_name(name) then
            return redis.error_reply('INVALID the name of a batch must be 1 to 64 of A-Za-z0-9_.:-')
        elseif not seen[ARGV[i]] then
            seen[ARGV[i]] = true
            local is_member = kind == 'batch'
            local state, life = batch_home.join(w, now, now_us, name, is_member and part, is_run)
            if is_member then
                permits[#permits + 1] = format(' %s=%s,%s', name, state, life)
            end
            if is_member and is_run and state == 'ended' and #reply < bounds.STEP then
                for _, other in ipairs(batch_home.load(base, name).parts) do
                    reply[#reply + 1] = other
                end
            end
        end
    end
    writer.flush(w, now)
    reply[2] = '|' .. table.concat(permits)
    return reply
end
