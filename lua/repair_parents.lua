-- repair_parents: whom a QUEUED task waits for, anew from what was queued: those
-- that have COMPLETED are not waited for, one that ended otherwise fails it, and
-- those in other groups are asked (a message) and answer.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4...] all it was to wait for: GROUP/ID
-- Returns now_us, WAITS, RELEASED or FAILED; OK: it does not wait
local base, id = KEYS[1], ARGV[3]
local now, now_us = enter(ARGV, base)
local record = redis.call('HGET', base .. ':state', id)
local r = record and redis.call('HSTRLEN', base .. ':task', id) > 1
    and decode(record)
if not r or r.status ~= 'QUEUED' or not r.wait or r.of then
    return {num(now_us), 'OK'}
end

-- The record of a parent as text, also of one of which only that is left; '': it
-- has none.
local function record_of_parent(parent)
    return redis.call('HGET', base .. ':state', parent)
        or redis.call('HSTRLEN', base .. ':task', parent) > 1 and ''
        or (kept_record(base, hours_of(base, now), parent))
end

local own, key = own_group(base), base .. ':parents:' .. id
local w, open, seen, gone, failed = writer(base, 'repair_parents'), {}, {}, nil, nil
local changed, near = {}, {} -- near: ids of those in this group
for i = 4, #ARGV do
    local ref = ARGV[i]
    local group, parent = string.match(ref, '^([%w_.~-]+)/(@?[%w_.:-]+)$')
    if not group then
        return redis.error_reply('INVALID not GROUP/ID: ' .. num(i))
    end
    if seen[ref] then
        -- named twice
    elseif group ~= own or find(parent, '^@') then -- or a batch
        open[#open + 1] = ref
    else
        local text = record_of_parent(parent)
        local status = text and match(text, '^%u*')
        if not text then
            gone = gone or ref
        elseif not ENDED[status] then
            open[#open + 1], near[ref] = ref, parent
            if not find(text, ' kids=1', 1, true) then
                local p = text ~= '' and decode(text) or fresh(
                    redis.call('ZSCORE', base .. ':queued', parent) or 0,
                    small_task(base, parent))
                p.kids = '1'
                changed[parent] = p
            end
        elseif status ~= 'COMPLETED' and not r.anyway then
            failed = failed or fate(ref, status)
        end
    end
    seen[ref] = true
end
-- One of which nothing is left has ended and told it long ago, if those that
-- are left are as many as it waits for.
if gone and #open < tonumber(r.wait) and not r.anyway then
    failed = failed or fate(gone, 'GONE')
end
local word = 'WAITS'
local task = (failed or #open == 0)
    and redis.call('HGET', base .. ':task', id) -- it goes elsewhere
put(w, 'UNLINK', key)
if failed then
    word = 'FAILED'
    leave(w, id, r, task)
    finish(w, id, r, 'FAILED', now, '{"error":"it depends on ' .. failed
           .. '"}')
elseif #open == 0 then
    word = 'RELEASED'
    put(w, 'ZREM', (place(base, r, task)), id)
    r.wait, r.born = nil, nil
    requeue(w, id, r, r.next, task)
else
    r.wait = num(#open)
    save(w, id, r)
    for parent, p in pairs(changed) do
        save(w, parent, p)
    end
    local child, parents = own .. '/' .. id, list(w, 'SADD', key)
    for i, ref in ipairs(open) do
        local parent = near[ref]
        parents[i] = ref
        if not parent or redis.call('ZSCORE', base .. ':children:' .. parent,
                                    child) ~= untold(r.born) then
            link(w, now, id, r, ref)
        end
    end
end
flush(w, now)
return {num(now_us), word}
