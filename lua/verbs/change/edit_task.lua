-- edit_task: QUEUED, ASSIGNED -> QUEUED, with other arguments, times or rules. Lua reads no
-- JSON, so a caller first asks with the id alone, and then sends what it made of the answer.
-- FLAGS:
-- ARGV[3] id  ARGV[4] the version that was read  ARGV[5] a mark (a number) of this edit:
-- the same mark again changes nothing  ARGV[6] 1: start_time is edited
-- ARGV[7...] start, stop, rules and task as for a declared one of queue_task. Of the rules
-- only declared.EDITABLE count, and unique=KEY for a key that was made of the arguments
-- Returns now_us, and for the id alone: version, record, task. Otherwise CHANGED, UNCHANGED,
-- or STALE: read it again. Refuses: NOTFOUND, STATE (the status is the last word), INVALID,
-- EXISTS (another task has the new key)
local bounds = require 'base.bounds'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local declared = require 'features.declared'
local hooks = require 'features.hooks'
local unique = require 'features.unique'

local find, format = string.find, string.format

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
    local version = redis.sha1hex(format('%s %s', records.encode(r), num(payloads.digest_of(task))))
    if #ARGV == 3 then
        return {num(now_us), version, records.encode(r), task}
    elseif ARGV[4] ~= version then
        return {num(now_us), 'STALE'}
    end

    local new, start = records.decode('QUEUED 0 - - 0 0 0 ' .. (ARGV[9] or '')), numbers.read_time(ARGV[7], now)
    new.task, new.stop_time, new.is_restarted = ARGV[10], numbers.read_time(ARGV[8], now), ARGV[6] == '1'
    local is_valid = #ARGV == 10 and find(mark, '^%d+$') and start and (new.stop_time or ARGV[8] == '')
        and (not new.unique or r.unique and #new.unique == 40 and find(new.unique, '^%x+$'))
        and find(new.task, payloads.function_of(task) .. ' {', 1, true) == 1 and #new.task <= bounds.PAYLOAD_MAX
    for _, name in ipairs({'start_time', 'next_match', unpack(declared.EDITABLE)}) do
        is_valid = is_valid and find(new[name] or '0', '^-?%d+%.?%d*$')
    end
    if not is_valid then
        return redis.error_reply('INVALID a time, a rule or the task is out of range')
    end
    new.next, new.start_time = tonumber(start), new.start_time or start
    new.limits, new.disabled, new.meaning = r.limits, r.disabled, nil
    if task == new.task and not declared.differs(r, new, declared.EDITABLE)
        and (not new.is_restarted or new.next == r.next and new.start_time == r.start_time) then
        return {num(now_us), 'UNCHANGED'}
    end
    r.declared_start = not new.is_restarted and r.declared_start or nil
    r.declared_stop, r.edit_mark = new.stop_time == r.stop_time and r.declared_stop or nil, mark
    local w = hooks.writer(base, 'edit_task')
    local refusal = r.unique and unique.follow_edit(w, id, r, task, new.unique, now)
    if refusal then
        return refusal
    end
    declared.change_waiting(w, id, r, task, new, now)
    writer.flush(w, now)
    return {num(now_us), 'CHANGED'}
end
