-- queue_task: creates any number of QUEUED tasks. If it refuses one, it creates none.
-- If the call has only one task, and a worker has offered to run a task, that task may become
-- RUNNING at once (fast/lone.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <header> [<id> <function> <start> <stop> <rules> <json>]...
--   ARGV[3] header    `REPEATED[i][ PARTS[PERMITS]]`:
--                     - REPEATED is 1 if the caller may have sent this call before, and otherwise
--                       0. With 1, a task that already exists with the same payload is no error.
--                     - `i` says that the rules have all options that the tasks name, so that
--                       they inherit the others from their functions. If a task has to become
--                       unique for that, the call queues nothing. Its reply names such tasks with
--                       the code UNIQUE, and with the rules that the caller must add. The caller
--                       makes the key where `unique=` has none.
--                     - PARTS is the number of parts that the caller believes the group has. The
--                       default is 1.
--                     - PERMITS is the reply of `join_batch`, if the rules name batches.
--   ARGV[4] id        The id of a task.
--   ARGV[5] function  The name of a task's function.
--   ARGV[6] start     When the task is due: ms since the epoch, or `+N` or `-N` ms from now. A
--                     number of ten digits is refused, because it counts seconds.
--   ARGV[7] stop      When the task expires, in the same form. Empty means never.
--   ARGV[8] rules     Rules as `key=value`, with blanks between them. A rule is a field that
--                     `schema/record.toml` lists as a rule, or one of these:
--                     - `after=ID` or `after=GROUP/ID` names a parent, which must exist or come
--                       earlier in this call.
--                     - `batch=NAME` names the batch of which the task is a member.
--                     - `behind=NAME` names a batch for whose end the task waits.
--                     - `limit=NAME` or `limit=NAME/KEY` names a limit. A task may have four.
--                     - `cost=NAME:N` or `cost=NAME/KEY:N` says what the task costs at the rate
--                       of one of them. The default is 1.
--                     - `unique=KEY` is the task's unique key. Both kinds of KEY have the stored
--                       form that docs/keys.md describes.
--                     - `former=HEX` is the key under which data before 0.3.0 may hold the task.
--                       The task takes it instead if a task owns it.
--                     - `caller=PART/ID@LIFE` names the workflow that calls the task.
--                     - `receipt=TOKEN` names the row of an outbox from which the task comes.
--                       Redis keeps `ID@TOKEN` like the id of a deleted task, and skips a task
--                       whose receipt it has. It must be the first rule, and either all tasks of
--                       a call have it or none.
--                     - `watch=NAME` says that the client NAME waits for the task, as with the
--                       verb `watch`. It must be the last rule of the call's only task, and only
--                       fields of a record may stand before it. If the script cannot register the
--                       client, it wakes the client, which then calls `watch` itself.
--                     - `declare=START` makes the call a declaration, and needs a call with one
--                       task. If a task with the id exists, it is KEPT if it equals the new task,
--                       and otherwise REPLACED. START is the start time as the user wrote it.
--                       Only a declaration may have the rules below.
--                     - `match=MS` is the first time from now on that matches the task's
--                       cronline.
--                     - `meaning=HEX` is a digest of what the JSON means, however it is written.
--                     - `same=MARK` says that the caller has compared the stored payload with the
--                       new one, and that both mean the same. MARK is the value of `edited` in
--                       the record that the caller has read, or 0.
--                     - `anew=1` drops the saved state, because the function or the arguments
--                       have changed.
--                     - `owner=NAME` and `sync=TOKEN` make the declaration a step of a
--                       synchronization (see `fleet_owner`). `arrives=GROUP,…` then names the
--                       other groups that may have the schedule, and `dry=1` changes nothing.
--   ARGV[9] json      The rest of the task as a JSON object. The caller may put the function and
--                     a blank before it. Redis stores payloads in that form, so the script then
--                     need not copy the text.
-- Reply: <now_us> [<index> <code> <field> <text>]...
--   index  The position of a task in the call, from 0. The reply names only refused tasks and
--          duplicates.
--   code   Why the task was refused. ELSEWHERE means that its id does not lie in the part of its
--          limits: the last word of `text` is an id that does, and a client takes that in place
--          of an id that it has made. KEPT and REPLACED are no refusals: they say that the task's
--          unique key or declaration has matched an existing task.
--   field  The option that is wrong, or `id` for a duplicate. For a declared schedule it may be a
--          note instead: `restarted` if a failure had ended the schedule, `stopped` if it stays
--          STOPPED, or `superseded` if a later synchronization has begun.
--   text   What is wrong. With KEPT and REPLACED, it is the id of the existing task.
-- Refuses: INVALID, PARTS
-- end generated: call
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local request = require 'task.request'
local callers = require 'features.workflows.callers'
local events = require 'features.observing.events'
local functions = require 'features.fleet.functions'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local lost_steps = require 'features.workflows.lost_steps'
local outbox = require 'features.outbox.outbox'
local owners = require 'features.schedules.owners'
local parents = require 'features.links.parents'
local watch = require 'features.observing.watch'
local admission = require 'queueing.admission'
local duplicates = require 'queueing.duplicates'
local homes = require 'queueing.homes'
local store = require 'queueing.store'
local validate = require 'queueing.validate'
local lone = require 'fast.lone'

-- Returns a reply after which the client sends its task again, perhaps with another id. So it must not
-- go on waiting for this one.
local function send_back(base, waiter, id, reply)
    if waiter then
        watch.post(base, waiter, id)
    end
    return reply
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    protocol.check_group_key(base)
    local waiter = request.take_waiter(ARGV)
    local lack_keys = request.take_inheriting(ARGV) and functions.complete_rules(base, ARGV, now_us)
    local reply = not lack_keys and lone.queue(base, ARGV, now, now_us, waiter)
    if reply then
        return reply
    end

    -- Parse the arguments into `q`. The later phases add to `q` what they learn about the tasks.
    local q = request.new(base, ARGV, now, now_us)
    if q.parts ~= q.expected_parts then
        return send_back(base, waiter, ARGV[4], redis.error_reply('PARTS ' .. string.match(q.parts, '^%d+')))
    elseif lack_keys then
        return send_back(base, waiter, ARGV[4], lack_keys)
    end
    outbox.take_receipts(q)
    validate.all_tasks(q)
    homes.check_all(q)
    if q.reply[3] == 'ELSEWHERE' then
        return send_back(base, waiter, ARGV[4], q.reply)
    end
    q.events_kept, q.kept_hours = kept_ids.read_settings(base, now)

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
    if q.callers then
        lost_steps.check_callers(q)
    end
    local w = hooks.writer(base, 'queue_task')
    events.note_kept(w, q.events_kept)
    admission.check_limits(w, q)
    admission.join_batches(w, q)
    if request.has_faults(q) then
        return q.reply
    end

    -- Write.
    store.all_tasks(w, q)
    parents.link_children(w, q)
    if q.receipts then
        outbox.keep_receipts(w, q)
    end
    writer.flush(w, now)
    if q.shared then -- This reads records that the call may have written.
        w = hooks.writer(base, 'queue_task')
        for id, caller in pairs(q.shared) do
            callers.share(w, id, caller or nil)
        end
        writer.flush(w, now)
    end
    if waiter then
        watch.post(base, waiter, q.ids[1])
    elseif q.declaration then
        owners.note_declaration(base, q.declaration)
        owners.come_back(hooks.writer(base, 'queue_task'), q.ids[1], now)
    end
    return request.success(q)
end
