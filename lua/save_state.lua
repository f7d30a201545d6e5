-- save_state: RUNNING, with a state that later runs of the task get.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4] ticket ('fence token')
-- ARGV[5] which save of this run it is: a call that comes late overwrites no later one
-- ARGV[6] the state
-- Returns now_us, then OK, AGAIN or STALE. Refuses: INVALID
local base, id, ticket, state = KEYS[1], ARGV[3], ARGV[4], ARGV[6]
local now, now_us = enter(ARGV)
if not find(ARGV[5], '^%d+$') or #state == 0 or #state > PAYLOAD_MAX / 2 then
    return redis.error_reply('INVALID a number and a state are wanted')
end
local r, key = steps.held_with(base, id, ticket), steps.key(base, id)
if not r then
    return {num(now_us), 'STALE'}
end
local by, n = match(r.saved and redis.call('HGET', key, 'save') or '', '^(.*) (%d+)$')
if by == ticket and tonumber(n) >= tonumber(ARGV[5]) then
    return {num(now_us), 'AGAIN'}
end
local w = writer(base, 'save_state')
put(w, 'HSET', key, 'state', state)
put(w, 'HSET', key, 'save', ticket .. ' ' .. ARGV[5])
local seal = r.seal or steps.seal_of(state)
if not r.saved or seal ~= r.seal then
    r.saved, r.seal = '1', seal
    save(w, id, r)
end
flush(w, now)
return {num(now_us), 'OK'}
