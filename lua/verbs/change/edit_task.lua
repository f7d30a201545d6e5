-- edit_task: changes the arguments, times or rules of a QUEUED or ASSIGNED task. The task is
-- QUEUED afterwards. Scripts do not edit JSON, so an edit takes two calls: the caller reads
-- the task, changes it, and sends it back.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <id> [<version> <mark> <moves:0|1> <start> <stop> <rules> <json>]
--   ARGV[3] id       The id of a task.
--   ARGV[4] version  The first call, which passes only the id, returns this word. The second call
--                    passes it back, which shows whether the task has changed in between.
--   ARGV[5] mark     A random number. A repeated call with the same mark changes nothing.
--   ARGV[6] moves    1 if the edit changes `start_time`.
--   ARGV[7] start    When the task is due, as for `queue_task`.
--   ARGV[8] stop     When the task expires, as for `queue_task`.
--   ARGV[9] rules    The rules, as for a declaration in `queue_task`. The verb ignores the rules
--                    that cannot be edited. It accepts `unique=KEY` for a task whose unique key
--                    is made from its arguments.
--   ARGV[10] json    The task's new payload: the function, a blank, and a JSON object.
-- Reply: <now_us> <version> <record> <task>
--    or: <now_us> <verdict:CHANGED|UNCHANGED|STALE>
--   record   A task's state record. It is empty if the task has none, because it has no rules and
--            is still as it was queued.
--   task     The task's payload: the function, a blank, and a JSON object.
--   verdict  STALE means that the task has changed meanwhile, so the caller must read it again.
-- Refuses: EXISTS, INVALID, NOTFOUND, STATE
-- end generated: call
local bounds = require 'base.bounds'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local phases = require 'task.phases'
local task_rules = require 'task.rules'
local declared = require 'features.schedules.declared'
local functions = require 'features.fleet.functions'
local hooks = require 'features.hooks'
local limits = require 'features.limits.limits'
local unique = require 'features.limits.unique'

local find, format = string.find, string.format

-- The fields that must be numbers if the edit sets them.
local NUMBER_FIELDS = {'start_time', 'next_match', unpack(declared.EDITABLE)}

-- Returns what the second call asks for, as a record with the payload in `task`. Returns nil
-- if an argument is invalid. `r` and `task` are the task as it is stored.
local function read_edit(argv, r, task, now)
    local new = records.decode('QUEUED 0 - - 0 0 0 ' .. (argv[9] or ''))
    local start = numbers.read_time(argv[7], now)
    new.task, new.is_restarted = argv[10], argv[6] == '1'
    new.stop_time = numbers.read_time(argv[8], now)
    local is_valid = #argv == 10 and find(argv[5], '^%d+$')
        and start and (new.stop_time or argv[8] == '')
        and (not new.unique or r.unique and #new.unique == 40 and find(new.unique, '^%x+$'))
        and find(new.task, payloads.function_of(task) .. ' {', 1, true) == 1
        and #new.task <= bounds.PAYLOAD_MAX
    for _, name in ipairs(NUMBER_FIELDS) do
        is_valid = is_valid and find(new[name] or '0', '^-?%d+%.?%d*$')
    end
    if not is_valid then
        return nil
    end
    new.next, new.start_time = tonumber(start), new.start_time or start
    new.limits, new.costs = limits.own(r)
    new.disabled, new.meaning = r.disabled, nil
    return new
end

local function changes_nothing(r, task, new)
    return task == new.task and not declared.differs(r, new, declared.EDITABLE)
        and (not new.is_restarted or new.next == r.next and new.start_time == r.start_time)
end

return function(KEYS, ARGV)
    local base, id, mark = KEYS[1], ARGV[3], ARGV[5]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task = reads.look_up(base, id)
    if not r or r.copy_of then
        return redis.error_reply('NOTFOUND no such task')
    elseif mark and r.edit_mark == mark then
        return {num(now_us), 'CHANGED'}
    elseif r.status ~= 'QUEUED' and r.status ~= 'ASSIGNED' then
        return redis.error_reply('STATE it is ' .. r.status)
    end

    r.start_time = r.start_time or num(r.next)
    local record = records.encode(r)
    local version = redis.sha1hex(format('%s %s', record, num(payloads.digest_of(task))))
    if #ARGV == 3 then
        return {num(now_us), version, record, task}
    elseif ARGV[4] ~= version then
        return {num(now_us), 'STALE'}
    end

    local new = read_edit(ARGV, r, task, now)
    if not new then
        return redis.error_reply('INVALID a time, a rule or the task is out of range')
    elseif task_rules.goes_on_in_vain(new) then
        return redis.error_reply(format('INVALID on_failure: %s', task_rules.IN_VAIN))
    end
    functions.note_edit(r, new)
    if changes_nothing(r, task, new) then
        return {num(now_us), 'UNCHANGED'}
    elseif r.ending then
        return redis.error_reply('STATE it is being stopped')
    elseif new.has_other_work and phases.owes_undos(r) then
        return redis.error_reply(format('STATE %s', phases.OWES_UNDOS))
    end

    -- If the edit changes the start or the stop time, forget what was declared for that time. The
    -- next declaration of the task then sets the time again.
    r.declared_start = not new.is_restarted and r.declared_start or nil
    r.declared_stop = new.stop_time == r.stop_time and r.declared_stop or nil
    r.edit_mark = mark
    local w = hooks.writer(base, 'edit_task')
    local refusal = r.unique and unique.follow_edit(w, id, r, task, new.unique, now)
    if refusal then
        return refusal
    end
    declared.change_waiting(w, id, r, task, new, now)
    writer.flush(w, now)
    return {num(now_us), 'CHANGED'}
end
