-- why: explains why a task does not run, where it runs, or how it has ended.
--
-- With `text` and `first`, the answer may need other parts and the records of the workers, which
-- are in other hash slots of a cluster. So a reply may be NEXT, and name the call that goes on
-- (explaining/inquiry.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <id> child <call>
--        or: <ref> <wanted:text|first> [<looks> [away]]
--        or: <ref> text <looks> only <functions>
--   ARGV[3] id         The id of a task.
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
--    or: <now_us> <fate:OPEN|LONE> <above>
--   verb            The verb to call next.
--   next_part       The part whose key that call takes. Empty means the key of the fleet.
--   next_arguments  The arguments of that call. The last one is `looks`.
--   status          The status of the task. BROKEN means that its record cannot be read.
--   ahead           How many due tasks of the group come before this task. It is empty unless the
--                   task is due.
--   ended           How many tasks of the group have ended in the last minute. It is empty unless
--                   the task waits only for a worker.
--   pieces          The sentences, which the caller joins with blanks. Each is a list of its
--                   text, of MUST or MAY, and of JSON, which may be empty or encrypted. If there
--                   is JSON, the text goes on with a colon and the JSON's member `error`, if that
--                   is not empty, and then ends with a full stop. The caller leaves out a MAY
--                   with JSON if its error is empty or is a part of the error of a MUST, and any
--                   MAY for which it lacks room.
--   first           `GROUP/ID` of the task that is the first cause. It is empty if there is none.
--   cause           The name of a phrase in `schema/reasons.toml` that says what holds the task.
--   sentence        The sentence about the first cause.
--   fate            OPEN says that the workflow waits for the children of that call, or would do
--                   so after a requeue. LONE says that it has gone on without them, or is gone.
--   above           The workflow's own option `caller`, if the answer of that workflow counts,
--                   too. Otherwise it is empty.
-- Refuses: INVALID, NOTFOUND
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local children = require 'explaining.children'
local facts = require 'explaining.facts'
local first_cause = require 'explaining.first_cause'
local inquiry = require 'explaining.inquiry'
local sentence = require 'explaining.sentence'
local text = require 'explaining.text'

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
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    if ARGV[4] == 'text' or ARGV[4] == 'first' then
        return inquire(base, ARGV, now, now_us)
    elseif ARGV[4] == 'child' then
        return reply_with_fate(facts.of_task(base, ARGV[3], now), ARGV[5], now_us)
    end
    return redis.error_reply('INVALID ask for text, first or child')
end
