-- deliver: applies messages from other groups and parts to the tasks of this one. No script can
-- touch two groups, so parents and children in different groups talk by messages
-- (features/links/dependencies.lua). A message may arrive twice.
--
-- A message whose id is @NAME is about a batch, and goes to features/links/batch_mail.lua.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: [<kind:link|ended|moved|called|stop|needed|freed|wanted|unwanted> <id> <from>
--            <word>]...
--   ARGV[3] kind  `link` says that the task `from` waits for the task `id`. `ended` says that the
--                 task `from` has ended. `moved` says that the schedule `id` has left the group
--                 of `from`, and then `word` says how it goes on. The other kinds pass between a
--                 workflow and a task that it has called:
--                 - `called` announces the task `from` to the workflow `id`, and `stop` tells the
--                   task `id` that its workflow was stopped.
--                 - `needed` asks the workflow `id` whether it still needs the task `from`, and
--                   `freed` answers that it does not.
--                 - `wanted` asks the dependent task or the batch `id` whether it still needs
--                   `from`, and `unwanted` answers that it does not.
--   ARGV[4] id    The id of a task of this group, or `@NAME` of a batch.
--   ARGV[5] from  `GROUP/ID` of the task in the other group.
--   ARGV[6] word  The content of the message. BORN is the time in us when the child began to
--                 wait, which tells the child from earlier tasks with its id.
--                 - For `ended`, it is `STATUS@BORN`.
--                 - For `link`, it is `@BORN`, or `-` if the child has no such time.
--                 - A requeued child sends `@BORN@all` if any earlier failure of the parent is to
--                   fail it.
--                 - It sends `@BORN@MARK` if a failure counts only after the parent was requeued
--                   with that mark (see `requeue_task`).
--                 - For `needed` and `freed`, it is the workflow's LIFE. For `stop`, it is
--                   `LIFE@MS`, with the time of the announcement, or `LIFE@delete` if a user has
--                   deleted the workflow. `@BORN` follows MS if the workflow waits for the task's
--                   end, and then `@ending` if a task that has failed is to undo its work. For
--                   `called`, it is `LIFE.CALL@MS`, with the number of the call. `@again` follows
--                   if a requeued task announces itself.
-- Reply: <now_us> <handled>
--   handled  How many messages the call has applied.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local batches = require 'features.links.batches'
local call_stops = require 'features.workflows.call_stops'
local callers = require 'features.workflows.callers'
local deleting = require 'features.ending.deleting'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local needs = require 'features.retention.needs'
local owners = require 'features.schedules.owners'

local find, match, sub = string.find, string.match, string.sub

-- Returns what is left of the record of a task that prune has deleted, or a false value.
local function record_of_pruned(base, id, now)
    local text = redis.call('HGET', base .. keys.STATE, id)
        or kept_ids.kept_record(base, kept_ids.hours_of(base, now), id)
    return text and records.decode(text)
end

-- Returns the status to tell a child whose parent has ended or is gone. `r` is the parent's
-- record. A requeued child may ignore an old failure of its parent, and is then told COMPLETED.
-- `counts`, from the child's message, says which failures it does not ignore:
--   ''     the child was not requeued, so every failure counts
--   'all'  the child was requeued, and every failure counts
--   MARK   a failure counts only if the parent was requeued with this same mark
local function status_for_child(r, born, counts)
    if born and counts ~= '' and not (r and (counts == 'all' or counts == r.requeue_mark)) then
        return 'COMPLETED'
    end
    return r and dependencies.end_word(r) or 'GONE'
end

local function add_child(w, id, r, child, score)
    put(w, 'ZADD', w.base .. keys.CHILDREN_OF .. id, score, child)
    if not r.has_children then
        r.has_children = '1'
        moves.save(w, id, r)
    end
end

-- Applies a link message: notes the child at its parent `id`, or answers that the parent has
-- ended. `decoded` caches the records that this call has read, including the changes that earlier
-- messages of the call have made.
local function link(w, own, id, child, word, now, decoded)
    local born, counts = match(word, '^@(%d+)@?(%w*)$')
    decoded[id] = decoded[id] or reads.look_up(w.base, id)
    local r = decoded[id] or record_of_pruned(w.base, id, now)
    if r and not ENDED[r.status] then
        add_child(w, id, r, child, dependencies.untold(born))
        return
    end
    local status = status_for_child(r, born, counts)
    dependencies.post(w, now, 'ended', child, own .. '/' .. id,
                      born and status .. '@' .. born or status)
    -- The parent remembers the child, which needs its result. If the parent has failed, a user can
    -- requeue the two together.
    if decoded[id] and (redis.call('ZSCORE', w.base .. keys.CHILDREN_OF .. id, child)
                        or dependencies.DONE) == dependencies.DONE then
        add_child(w, id, r, child, dependencies.TOLD)
    end
end

local function note_called(w, id, from, word)
    local life, call, at, again = match(word, '^(%d+)%.(%d+)@(%d+)(.*)$')
    if life then
        callers.note(w, id, life, tonumber(call), {from}, at, again == '')
    end
end

local function stop_called(w, id, from, word, now, now_us)
    local life, at, mark, rest = match(word, '^(%d+)@(%w+)@?(%d*)@?(%l*)$')
    if at == 'delete' then
        deleting.follow_caller(w.base, id, from, life, now, now_us)
    elseif tonumber(at or '') then
        local _, ended = call_stops.stop(w, id, from, life, at, now, mark ~= '' and mark or nil,
                                         rest == 'ending')
        if ended and mark ~= '' then
            dependencies.post(w, now, 'ended', from, dependencies.own_group(w.base) .. '/' .. id,
                              string.format('%s@%s', ended, mark))
        end
    end
end

-- The functions for the kinds of message that read a record afresh. One task may get several such
-- messages, so each is written by itself.
local APPLIED_ALONE = {moved = owners.arrive, called = note_called, stop = stop_called,
                       needed = callers.answer, freed = callers.release,
                       wanted = needs.answer, unwanted = needs.release}

local function apply_alone(base, argv, now, now_us)
    for i = 3, #argv, 4 do
        local apply = APPLIED_ALONE[argv[i]]
        if apply and (argv[i] == 'moved' or find(argv[i + 2], '^[^/ ]+/[^/ ]+$')) then
            local w = hooks.writer(base, 'deliver')
            apply(w, argv[i + 1], argv[i + 2], argv[i + 3], now, now_us)
            writer.flush(w, now)
        end
    end
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    apply_alone(base, ARGV, now, now_us)
    local own = dependencies.own_group(base)
    local w, decoded, n = hooks.writer(base, 'deliver'), {}, 0
    for i = 3, #ARGV, 4 do
        local kind, id, from, word = ARGV[i], ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]
        n = n + 1
        if find(id, '^@') and not APPLIED_ALONE[kind] then
            batches.send(w, now, kind, own, sub(id, 2), word, from)
        elseif kind == 'ended' then
            dependencies.parent_ended(w, id, from, word, now, decoded)
        elseif kind == 'link' and find(from, '^[^/ ]+/[^/ ]+$') then
            link(w, own, id, from, word, now, decoded)
        end
    end
    writer.flush(w, now)
    return {num(now_us), num(n)}
end
