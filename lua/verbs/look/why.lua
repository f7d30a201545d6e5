-- why: explains why a task does not run, where it runs, or how it has ended.
--
-- With `text` and `first`, the answer may need other parts and the records of the workers, which
-- are in other hash slots of a cluster. So a reply may be NEXT, and name the call that goes on
-- (explaining/inquiry.lua). Older clients use `reasons`, `cause` or the id alone, and write the
-- sentences themselves.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> [reasons [<knowing> <active> <capacity> <busy> <troubled> <dead>]]
--        or: <id> cause
--        or: <id> child <call>
--        or: <ref> <wanted:text|first> [<looks> [away]]
--        or: <ref> text <looks> only <functions>
--   ARGV[3] id         The id of a task.
--   ARGV[5] knowing    How many live workers of the group know the task's function. -1 means that
--                      their records cannot be read.
--   ARGV[6] active     How many of the workers that know the function take new tasks.
--   ARGV[7] capacity   How many tasks the active workers can run at once.
--   ARGV[8] busy       How many tasks the active workers are running.
--   ARGV[9] troubled   How many live workers of the group have a problem.
--   ARGV[10] dead      The name of the task's worker if it is dead. Otherwise it is empty.
--   ARGV[5] call       `LIFE[.CALL]`, which follows the `@` in the option `caller` of a child.
--   ARGV[3] ref        `PART/ID` of a task.
--   ARGV[4] wanted     What the caller wants to know.
--   ARGV[5] looks      What the earlier calls of an explanation have read. It is empty in the
--                      first call.
--   ARGV[7] functions  For a test without workers: the group has one idle worker, which knows
--                      these functions. They have commas between them.
-- Reply: <now_us> NEXT <verb> <next_part> <next_arguments>
--    or: <now_us> TEXT <status> <ahead> <ended> <pieces>
--    or: <now_us> FIRST <first> <cause> <sentence>
--    or: <now_us> FLEET <function> <worker>
--    or: <now_us> <fate:OPEN|LONE> <above>
--    or: <now_us> <status> <ahead> <ended> <reasons>
--    or: <now_us> <cause> <weight> <parents> <awaited> <batch> <function> <detail>
--    or: <now_us> <record> <task> <due> <ahead> <ended> <workers> <resting> <parents> <paused>
--        [<limit> <lack> <place> <room> <other> <doing> [<unset>]]
--   verb            The verb to call next.
--   next_part       The part whose key that call takes. Empty means the key of the fleet.
--   next_arguments  The arguments of that call. The last one is `looks`.
--   status          The status of the task. BROKEN means that its record cannot be read.
--   ahead           How many due tasks of the group come before this task. In a reply with
--                   reasons, it is empty unless the task is due.
--   ended           How many tasks of the group have ended in the last minute. In a reply with
--                   reasons, it is empty unless the task waits only for a worker.
--   pieces          The sentences, which the caller joins with blanks. Each is a list of its
--                   text, of MUST or MAY, and of JSON, which may be empty or encrypted. If there
--                   is JSON, the text goes on with a colon and the JSON's member `error`, if that
--                   is not empty, and then ends with a full stop. The caller leaves out a MAY
--                   with JSON if its error is empty or is a part of the error of a MUST, and any
--                   MAY for which it lacks room.
--   first           `GROUP/ID` of the task that is the first cause. It is empty if there is none.
--   cause           The name of a phrase in `schema/reasons.toml` that says what holds the task.
--   sentence        The sentence about the first cause.
--   function        The name of a task's function.
--   worker          The worker that has the task or had it last, or `-`.
--   fate            OPEN says that the workflow waits for the children of that call, or would do
--                   so after a requeue. LONE says that it has gone on without them, or is gone.
--   above           The workflow's own option `caller`, if the answer of that workflow counts,
--                   too. Otherwise it is empty.
--   reasons         The reasons, the decisive one first. Each is a list of its name, and then the
--                   name and the string of each value. `schema/reasons.toml` has the sentence for
--                   each name.
--   weight          The larger it is, the less likely the cause ends by itself. It is 0 if the
--                   task only waits for other tasks.
--   parents         `PART/ID` of up to 20 parents that the task waits for.
--   awaited         The batch for which the task waits, or empty.
--   batch           The batch of which the task is a member, or empty.
--   detail          The value that the phrase of the cause needs: a number of failures, or the id
--                   of a key. It may be empty.
--   record          A task's state record. It is empty if the task has none, because it has no
--                   rules and is still as it was queued.
--   task            The function, and `{}` after a blank. It is empty if there is no such task,
--                   and `-` if only its id is still kept.
--   due             When the task is due, in ms since the epoch.
--   workers         How many workers have a lease on the group.
--   resting         How many of these workers are disabled.
--   paused          Since when the group has been paused, in ms since the epoch. 0 means that it
--                   is not.
--   limit           The limit that the task waits for.
--   lack            What that limit lacks: `running` or `rate`. `order` means that an earlier
--                   task comes first.
--   place           How many tasks are ahead of it in the line of that limit.
--   room            When the limit has room again. It is empty if that is not known.
--   other           The task that has the slot or comes first.
--   doing           What that task does: `running`, `ready`, `parked`, `breaker`, `doomed`,
--                   `limit`, `step` or `retry`.
--   unset           A limit that the task names, and that has no settings in the group.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local records = require 'base.records'
local causes = require 'explaining.causes'
local children = require 'explaining.children'
local facts = require 'explaining.facts'
local first_cause = require 'explaining.first_cause'
local inquiry = require 'explaining.inquiry'
local reasons = require 'explaining.reasons'
local sentence = require 'explaining.sentence'
local text = require 'explaining.text'

local FLEET_COUNTS = {'knowing', 'active', 'capacity', 'busy', 'troubled'}

local function num_or_empty(n)
    return n and num(n) or ''
end

local function reply_with_facts(t, now_us)
    local group, wait, unset = facts.of_group(t), facts.limit_wait(t), facts.unset_limit(t)
    -- The payload may be large, and the client needs only its function.
    local task = facts.exists(t) and payloads.function_of(t.task) .. ' {}' or t.task
    local reply = {num(now_us), t.record, task, num_or_empty(t.due), num(facts.ahead(t)),
                   num(group.ended), num(group.workers), num(group.resting),
                   facts.parents(t, 20), group.paused_since or '0'}
    if wait or unset then
        wait = wait or {}
        reply[11], reply[12] = wait.limit or '', wait.lack or ''
        reply[13], reply[14] = num_or_empty(wait.ahead), num_or_empty(wait.room_at)
        reply[15], reply[16] = wait.other or '', wait.doing or ''
        reply[17] = unset
    end
    return reply
end

-- Returns what the client has counted of the workers, or nil if a count is no number.
local function read_fleet(argv)
    local fleet = {dead_worker = argv[10]}
    for i, name in ipairs(FLEET_COUNTS) do
        if not string.find(argv[4 + i] or '', '^-?%d+$') then
            return nil
        end
        fleet[name] = tonumber(argv[4 + i])
    end
    return fleet
end

local function reply_with_fate(t, word, now_us)
    local life, call = string.match(word or '', '^(%d+)%.?(%d*)$')
    return life and {num(now_us), children.fate(t, life, tonumber(call) or 0)}
        or redis.error_reply('INVALID the call must be LIFE[.CALL]')
end

local function find_text(q, part, id)
    local status, ahead, ended, pieces = text.of_task(q, part, id)
    return status and {'TEXT', status, ahead, ended, pieces}
end

local function find_first(q, part, id)
    local cause = first_cause.find(q, part, id)
    return cause and {'FIRST', sentence.task(cause.ref), cause.phrase, cause.sentence}
        or {'FIRST', '', '', ''}
end

local function inquire(base, argv, now, now_us)
    local part, id = string.match(argv[3], '^([^/]+)/(.+)$')
    local q = inquiry.open(base, now, argv[5] or '')
    q.is_away, q.only = argv[6] == 'away', argv[6] == 'only' and argv[7]
    local found = part and (argv[4] == 'text' and find_text or find_first)(q, part, id)
    if q.next == inquiry.FLEET then
        return {num(now_us), 'NEXT', 'fleet_list', '',
                {'serving', argv[3], inquiry.pack(q.question), inquiry.cursor(q)}}
    elseif q.next then
        return {num(now_us), 'NEXT', 'why', q.next, {argv[3], argv[4], inquiry.cursor(q)}}
    end
    return found and {num(now_us), unpack(found)} or redis.error_reply('NOTFOUND no such task')
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if ARGV[4] == 'text' or ARGV[4] == 'first' then
        return inquire(base, ARGV, now, now_us)
    end
    local t = facts.of_task(base, id, now)
    if ARGV[4] == 'cause' then
        local cause, weight, parents, detail = causes.of_task(t)
        return {num(now_us), cause, num(weight), parents, causes.awaited_batch(t),
                t.r and t.r.batch or '', facts.exists(t) and payloads.function_of(t.task) or '', detail}
    elseif ARGV[4] == 'child' then
        return reply_with_fate(t, ARGV[5], now_us)
    elseif ARGV[4] ~= 'reasons' then
        return reply_with_facts(t, now_us)
    elseif not facts.exists(t) then
        return redis.error_reply('NOTFOUND no such task')
    end
    local fleet = read_fleet(ARGV)
    if not fleet and ARGV[5] then
        return redis.error_reply('INVALID the counts of the workers must be numbers')
    elseif not fleet and not (t.r and records.ENDED[t.r.status]) then
        return {num(now_us), 'FLEET', payloads.function_of(t.task), t.r and t.r.worker or '-'}
    end
    local chosen = reasons.choose(t, fleet)
    return {num(now_us), chosen.status, num_or_empty(chosen.ahead), num_or_empty(chosen.ended),
            chosen.reasons}
end
