-- release: ASSIGNED, RUNNING -> QUEUED, due as it was; no attempt is burned.
-- One that was to be stopped: -> STOPPED.
-- If the worker lacks the time zone of the task's cronline, it has not run the task. The
-- task is parked then, in a set that assign skips for such workers. A part of a broadcast
-- is skipped.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4...] two a task: id, ticket ('fence token'); ' !zone' behind
-- the ticket: the worker lacks its time zone
-- Returns now_us, then a word a task: OK or STALE
local base = KEYS[1]
local now, now_us = enter(ARGV)
local ids = {}
for i = 4, #ARGV, 2 do
    ids[#ids + 1] = ARGV[i]
end
local states, tasks = fetch(base .. ':state', ids), fetch_heads(base, ids)
local w, reply, seen = writer(base, 'release'), {num(now_us)}, {}

local function leave_to_others(id, r, task, turn)
    if r.of then
        finish(w, id, r, 'SKIPPED', now)
        w.parts[r.of].zoned = '1'
    else
        r.status, r.start, r.parked, r.zoned = 'ASSIGNED', 0, '1', '1' -- it has not begun
        give_back(w, id, r, now, task, turn)
    end
end

for i, id in ipairs(ids) do
    local r = states[i] and decode(states[i])
    local word = 'STALE'
    local ticket, n_zones = string.gsub(ARGV[3 + 2 * i] or '', ' !zone$', '')
    if r and not seen[id] and tasks[i]
        and (r.status == 'ASSIGNED' or r.status == 'RUNNING')
        and r.fence .. ' ' .. r.token == ticket then
        word = 'OK'
        leave(w, id, r, tasks[i])
        if r.status == 'RUNNING' and n_zones == 0 then
            if not r.of then
                history(w, id, r, 'STOPPED', now,
                        '{"error":"released: its worker was shut down or '
                        .. 'reloaded, or its shared process ended"}')
            end
            r.stop = now
        end
        if n_zones > 0 then
            leave_to_others(id, r, tasks[i], math.min(i - 1, 999))
        else
            give_back(w, id, r, now, tasks[i], math.min(i - 1, 999))
        end
        seen[id] = true -- and only now: a stale ticket says nothing of others
    end
    reply[#reply + 1] = word
end
flush(w, now)
return reply
