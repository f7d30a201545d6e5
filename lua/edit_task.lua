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
local base, id, mark = KEYS[1], ARGV[3], ARGV[5]
local now, now_us = enter(ARGV, base)
local r, task = look_up(base, id)
if not r or r.of then
    return redis.error_reply('NOTFOUND no such task')
elseif mark and r.edited == mark then
    return {num(now_us), 'CHANGED'}
elseif r.status ~= 'QUEUED' and r.status ~= 'ASSIGNED' then
    return redis.error_reply('STATE it is ' .. r.status)
end
r.begin = r.begin or num(r.next)
local version = redis.sha1hex(format('%s %s', encode(r), num(digest_of(task))))
if #ARGV == 3 then
    return {num(now_us), version, encode(r), task}
elseif ARGV[4] ~= version then
    return {num(now_us), 'STALE'}
end

local new, start = decode('QUEUED 0 - - 0 0 0 ' .. (ARGV[9] or '')), read_time(ARGV[7], now)
new.task, new.expire, new.is_restarted = ARGV[10], read_time(ARGV[8], now), ARGV[6] == '1'
local is_valid = #ARGV == 10 and find(mark, '^%d+$') and start and (new.expire or ARGV[8] == '')
    and (not new.unique or r.unique and #new.unique == 40 and find(new.unique, '^%x+$'))
    and find(new.task, function_of(task) .. ' {', 1, true) == 1 and #new.task <= PAYLOAD_MAX
for _, name in ipairs({'begin', 'match', unpack(declared.EDITABLE)}) do
    is_valid = is_valid and find(new[name] or '0', '^-?%d+%.?%d*$')
end
if not is_valid then
    return redis.error_reply('INVALID a time, a rule or the task is out of range')
end
new.next, new.begin = tonumber(start), new.begin or start
new.limits, new.disabled, new.meaning = r.limits, r.disabled, nil
if task == new.task and not declared.differs(r, new, declared.EDITABLE)
    and (not new.is_restarted or new.next == r.next and new.begin == r.begin) then
    return {num(now_us), 'UNCHANGED'}
end
r.from = not new.is_restarted and r.from or nil
r.till, r.edited = new.expire == r.expire and r.till or nil, mark
local w = writer(base, 'edit_task')
local refusal = r.unique and unique.follow_edit(w, id, r, task, new.unique, now)
if refusal then
    return refusal
end
declared.change_waiting(w, id, r, task, new, now)
flush(w, now)
return {num(now_us), 'CHANGED'}
