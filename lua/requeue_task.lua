-- requeue_task: any end state -> QUEUED, due now: a new life. Its last run goes
-- to the history. Failures and losses are counted anew, runs on request. If its
-- stop_time has passed it runs once (with the retries that it has).
-- FLAGS:
-- ARGV[3] id  ARGV[4] 1: count its runs anew
-- ARGV[5] a mark (a number) of this requeueing, or absent: the same mark again
-- (its answer was lost) changes nothing, whatever has become of the task since
-- ARGV[7...] its parents, PART/ID: it waits for those that have not ended
-- ARGV[6] which parents fail it if they have failed: all; or requeued: those with
-- the same mark
-- Returns now_us, OK, or ONCE: its stop_time has passed; then MORE if there are
-- messages to deliver for its parents. Refuses: NOTFOUND, STATE
-- (the status is the last word), EXISTS (another task has its unique key)
local base, id = KEYS[1], ARGV[3]
local now, now_us = enter(ARGV, base)
local r, task = look_up(base, id)
if not r then
    return redis.error_reply('NOTFOUND no such task')
end
local mark = ARGV[5]
if mark and r.again == mark then
    return {num(now_us), r.late and 'ONCE' or 'OK'}
end
if mark and not string.find(mark, '^%d+$') then
    return redis.error_reply('INVALID a mark is a number')
end
if #ARGV > 1006 then
    return redis.error_reply('INVALID too many parents')
end
for i = 7, #ARGV do
    if not find(ARGV[i], '^[%w_.~-]+/[%w_.:-]+$') then
        return redis.error_reply('INVALID a parent is GROUP/ID')
    end
end
if not ENDED[r.status] then
    return redis.error_reply('STATE it is ' .. r.status)
end
local w, ended = writer(base, 'requeue_task'), r.status

-- Returns the id and status of a parent here that fails the task at once, or nil.
local function wait_for_parents()
    local own, counts = own_group(base), ARGV[6] == 'all' and 'all' or mark
    local open, near, seen = list(w, 'SADD', base .. ':parents:' .. id), {}, {}
    local failed
    r.born = num(now_us)
    for i = 7, #ARGV do
        local ref = ARGV[i]
        local group, parent = match(ref, '^(.*)/(.*)$')
        if not seen[ref] and group ~= own then
            open[#open + 1] = ref
            post(w, now, 'link', ref, own .. '/' .. id, format('@%s@%s', r.born, counts))
        elseif not seen[ref] and parent ~= id then
            near[#near + 1] = parent
        end
        seen[ref] = true
    end
    for i, text in ipairs(fetch(base .. ':state', near)) do
        local parent = near[i]
        text = text or redis.call('ZSCORE', base .. ':queued', parent)
            and encode(look_up(base, parent) or fresh(0))
        local status = text and match(text, '^%u+') or 'COMPLETED'
        local fails = ENDED[status] and status ~= 'COMPLETED' and not r.anyway
            and not failed and (counts == 'all' or match(text, ' again=(%d+)') == mark)
        if fails or not ENDED[status] then
            failed = failed or fails and {parent, status}
            open[#open + 1] = own .. '/' .. parent
            put(w, 'ZADD', base .. ':children:' .. parent, untold(r.born),
                own .. '/' .. id)
            if not find(text, ' kids=1', 1, true) then
                put(w, 'HSET', base .. ':state', parent, text .. ' kids=1')
            end
        end
    end
    r.wait = #open > 0 and num(#open) or nil
    r.born = r.wait and r.born
    return failed
end

local taken = r.unique and unique.take_again(w, id, r, now)
if taken then
    return taken
end
reopen(w, id, r)
if r.batch then
    batches.requeue_member(w, r)
end
r.again = mark
if ARGV[4] == '1' then
    r.run = nil
end
if ARGV[4] == '1' or ended == 'COMPLETED' then -- others go on from their state
    steps.drop(w, id, r)
end
r.late = r.expire and tonumber(r.expire) < now and '1' or nil
local failed = ARGV[7] and wait_for_parents()
requeue(w, id, r, now, task, now_us % 1000)
local refusal = r.kids and end_life(w, id, ended, now, now_us)
if refusal then
    return refusal
end
if failed then
    w.ended[#w.ended + 1], w.family = failed, true
end
flush(w, now)
return {num(now_us), r.late and 'ONCE' or 'OK', ARGV[7] and w.posted and 'MORE'}
