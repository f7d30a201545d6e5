-- delete_task: deletes a task that is QUEUED or has ended, together with its runs. Its id
-- is free at once. For the children of a QUEUED task, the deletion counts as a failure. A bulk
-- deletion asks the verb to leave a task that something needs (features/retention/needs.lua). The
-- tasks that a workflow has called are deleted with it (features/ending/deleting.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> [<how:unneeded|dry|now> [queued]]
--   ARGV[3] id   The id of a task.
--   ARGV[4] how  With `now`, the call also deletes a workflow that owes undos. With `unneeded`,
--                the call leaves a finished task that something still needs. With `dry`, it
--                changes nothing, and only answers NEEDED, LEFT or OK. A deletion by kind adds
--                `queued`. The call then deletes only a QUEUED task that nothing needs. A due
--                task that has waited for its start time or its parents counts as needed.
-- Reply: <now_us> <verdict:OK|NEEDED|ASKED|MORE|LEFT>
--   verdict  OK means that the task is deleted. With `how`, the other words say why it is not:
--            - NEEDED: a dependent task, a workflow, a batch or a waiting client needs it, or it
--              owes undos.
--            - ASKED: another part has to say whether it needs the task. Deliver the `messages`
--              and their answers, and call again.
--            - MORE: the task has too many dependent tasks for one call. Call again.
--            - LEFT: the call has `queued`, and the task has left the queue or is gone.
-- Refuses: NOTFOUND, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local phases = require 'task.phases'
local callers = require 'features.workflows.callers'
local deleting = require 'features.ending.deleting'
local hooks = require 'features.hooks'
local needs = require 'features.retention.needs'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task = reads.look_up(base, id)
    local is_by_kind = ARGV[5] == 'queued'
    if is_by_kind and not (r and r.status == 'QUEUED') then
        return {num(now_us), 'LEFT'}
    elseif not r or r.copy_of then
        return redis.error_reply('NOTFOUND no such task')
    end
    if r.status == 'ASSIGNED' or r.status == 'RUNNING' then
        return redis.error_reply('STATE stop it first: it is ' .. r.status)
    elseif phases.owes_undos(r) and ARGV[4] ~= 'now' then
        return ARGV[4] and {num(now_us), 'NEEDED'}
            or redis.error_reply(string.format('STATE %s', phases.OWES_UNDOS))
    end

    local w = hooks.writer(base, 'delete_task')
    local need = ARGV[4] and ARGV[4] ~= 'now' and ENDED[r.status] and needs.of(w, id, r, now)
        or is_by_kind and needs.must_stay(base, id, r, now) and 'NEEDED'
    if ARGV[4] == 'dry' then
        return {num(now_us), need == 'NEEDED' and need or 'OK'}
    elseif need then
        writer.flush(w, now)
        return {num(now_us), need}
    end
    local life = r.life
    deleting.delete(w, id, r, task, now, now_us)
    if life then
        deleting.go_on(base, {callers.deletion_entry(id, life)}, now, now_us)
    end
    return {num(now_us), 'OK'}
end
