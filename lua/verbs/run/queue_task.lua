-- queue_task: creates any number of QUEUED tasks. If it refuses one, it creates none.
-- If the call has only one task, and a worker has offered to run a task, that task may become
-- RUNNING at once (fast/lone.lua).
-- FLAGS:
--
-- ARGV[3] is "REPEATED[ PARTS[PERMITS]]":
--   REPEATED  1 if the caller may have sent this call before, otherwise 0. With 1, a task
--             that exists already with the same payload is no error
--   PARTS     how many parts the caller believes the group has (default: 1)
--   PERMITS   the reply of join_batch, if the rules name batches
--
-- ARGV[4...] has six values for each task:
--   id
--   function
--   start     when it is due: ms since the epoch, or +MS or -MS from now
--   stop      its stop_time, in the same form, or ''
--   rules     "key=value ...", see below
--   payload   a JSON object. The caller may put the function and a blank before it. Redis stores
--             payloads in that form, so the script then need not copy the payload
--
-- A rule is a field of the record that schema/record.toml marks as a rule, or one of these:
--   after=ID, after=GROUP/ID    a parent, which exists or comes earlier in this call
--   batch=NAME                  the batch of which the task is a member
--   behind=NAME                 a batch for whose end the task waits
--   limit=NAME, limit=NAME/KEY  a limit; a task may name three
--   unique=KEY                  the task's unique key
--
-- These rules are allowed only in a call with one task:
--   watch=NAME     must be the only rule. The client NAME waits for the task, as with the
--                  verb watch. If the script does not register the client as waiting, it wakes
--                  the client at once, and the client then calls watch itself
--   declare=START  makes the call a declaration. If a task with the id exists, it is KEPT if it
--                  equals the new task, and otherwise REPLACED. START is the start time as the
--                  user wrote it
-- A declaration may add (see features/declarations.lua):
--   match=MS       the first time from now on that matches the task's cronline
--   meaning=HEX    a digest of what the payload's JSON means, however it is written
--   same=MARK      the caller has found that the stored payload means the same as the new one.
--                  MARK is the edit_mark that the record had then, or 0 if it had none
--   anew=1         function, args or vars have changed, so the saved state is dropped
--
-- Returns now_us. Then come four values for each fault: the task's index (from 0), a code, the
-- option, and a text. If there is no fault, four values come for each task whose unique key or
-- declaration matched an existing task: the index, KEPT or REPLACED, 'id', and the id of the
-- existing task.
-- Refuses: PARTS and the true number of parts, which is 0 while it is being changed
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local request = require 'task.request'
local hooks = require 'features.hooks'
local kept_ids = require 'features.kept_ids'
local parents = require 'features.parents'
local watch = require 'features.watch'
local admission = require 'queueing.admission'
local duplicates = require 'queueing.duplicates'
local store = require 'queueing.store'
local validate = require 'queueing.validate'
local lone = require 'fast.lone'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local waiter = request.take_waiter(ARGV)
    local reply = lone.queue(base, ARGV, now, now_us, waiter)
    if reply then
        return reply
    end

    -- Parse the arguments into `q`. The later phases add to `q` what they learn about the tasks.
    local q = request.new(base, ARGV, now, now_us)
    if q.parts ~= q.expected_parts then
        return redis.error_reply('PARTS ' .. string.match(q.parts, '^%d+'))
    end
    validate.all_tasks(q)
    q.events_kept, q.kept_hours = kept_ids.read_settings(base, now)
    if not waiter and lone.queue_for_later(q) then
        return q.reply
    end

    -- Compare the tasks with what Redis has. Each phase adds the faults that it finds to
    -- the reply, so that the caller learns about all of them at once.
    duplicates.look_up_ids(q)
    reply = q.declaration and duplicates.apply_declaration(q)
    if reply then
        return reply
    end
    duplicates.check_ids(q)
    duplicates.check_unique_keys(q)
    parents.look_up(q)
    local w = hooks.writer(base, 'queue_task')
    admission.check_limits(w, q)
    admission.join_batches(w, q)
    if request.has_faults(q) then
        return q.reply
    end

    -- Write.
    store.all_tasks(w, q)
    parents.link_children(w, q)
    writer.flush(w, now)
    if waiter then
        watch.post(base, waiter, q.ids[1])
    end
    return request.success(q)
end
