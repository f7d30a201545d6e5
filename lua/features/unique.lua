-- Unique tasks. No lock can be left behind, as the task
-- that holds a key is the lock: the hash :unique names the task of each key, and the
-- record of that task says whether it still holds it. An entry goes with the end of
-- its task, or where that holds its key for a time (`hold`), with the task itself.
--
-- Fields of the record: unique, the key; hold, for how many ms, whatever becomes of
-- the task (absent: until it has ended), and since when; dup, what becomes of another
-- task with the key: absent: the first is kept, 1: refused, 2: it replaces the first.
-- renew: replaced during its run, so that it runs once more, and when. origin: of a task
-- that was replaced or edited, a digest of what was last queued with its id.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local batches = require 'features.batches'
local events = require 'features.events'
local limits = require 'features.limits'
local steps = require 'features.steps'

local byte, find, format = string.byte, string.find, string.format
local match, sub = string.match, string.sub

local unique = {}

local KEEP, REFUSE, REPLACE = '0', '1', '2'

-- The two bytes of the CRC-16 of each byte. Only a group in parts needs them.
local CRC_HIGH, CRC_LOW = {[0] = 0}, {[0] = 0}

local function fill_crc_tables()
    local xor = bit.bxor
    local n, crc = 1, 4129 -- of the byte n, a power of two
    while n < 256 do
        for rest = 0, n - 1 do
            CRC_HIGH[n + rest] = xor((crc - crc % 256) / 256, CRC_HIGH[rest])
            CRC_LOW[n + rest] = xor(crc % 256, CRC_LOW[rest])
        end
        n, crc = 2 * n, crc < 32768 and 2 * crc or xor(2 * crc - 65536, 4129)
    end
end

-- The part an id belongs to, and a key: core/redis/part.c has the same.
function unique.part_finder(parts)
    if not CRC_LOW[255] then
        fill_crc_tables()
    end
    local bxor = bit.bxor
    return function(id)
        local bytes, high, index = {byte(match(id, '^[^@]*'), 1, -1)}, 0, 0
        local low = 0 -- the CRC is (high xor CRC_HIGH[index]) * 256 + low
        for i = 1, #bytes do
            index, high = bxor(high, CRC_HIGH[index], bytes[i]), low
            low = CRC_LOW[index]
        end
        return (bxor(high, CRC_HIGH[index]) * 256 + low) % 16384 % parts
    end
end

-- Is the key in the part that has `base`? parts: of the group, as text.
local function is_in_part(base, key, parts)
    return parts == '1' or unique.part_finder(tonumber(parts))(key)
        == tonumber(match(base, '~(%d+)}$') or 0)
end

-- A clock that went far back frees a key too early: too late could be years.
function unique.holds_key(r, now)
    if r.unique_for then
        return math.abs(now - tonumber(r.unique_since or 0)) < tonumber(r.unique_for)
    end
    return not ENDED[r.status]
end

-- The task that holds the key, and its record; or nil.
function unique.holder_of(base, key, now)
    local id = redis.call('HGET', base .. keys.UNIQUE, key)
    local text = id and redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    if r and r.unique == key and unique.holds_key(r, now) then
        return id, r
    end
end

-- The task has ended, or is gone. pcall: of a key that is no hash fsck tells.
function unique.drop_key(w, id, r)
    local key = w.base .. keys.UNIQUE
    if redis.pcall('HGET', key, r.unique) == id then
        put(w, 'HDEL', key, r.unique)
    end
end

-- In a new life the task holds its key again. Returns a refusal if another one does.
function unique.take_again(w, id, r, now)
    local other = unique.holder_of(w.base, r.unique, now)
    if other and other ~= id then
        return redis.error_reply('EXISTS another task has its unique key')
    elseif not r.unique_for then
        put(w, 'HSET', w.base .. keys.UNIQUE, r.unique, id)
    end
end

local ORIGIN_BYTES = 131072 -- that a call reads for digests; then it makes none

-- A digest of what was queued, or nil. call: counts the bytes. task: nil for the stored
-- one of that id.
local function origin_of(call, task, base, id)
    call.origin_bytes = (call.origin_bytes or 0)
        + (task and #task or redis.call('HSTRLEN', base .. keys.TASK, id))
    return call.origin_bytes <= ORIGIN_BYTES
        and sub(redis.sha1hex(task or redis.call('HGET', base .. keys.TASK, id) or ''), 1, 12)
        or nil
end

-- For edit_task: `task` gets other arguments, of which its key was made. key: the new one,
-- or nil. Returns a refusal, or nil.
function unique.follow_edit(w, id, r, task, key, now)
    r.origin = r.origin or origin_of(w, task)
    if not key or key == r.unique then
        return nil
    end
    local other = unique.holder_of(w.base, key, now)
    if other then
        return redis.error_reply(format('EXISTS task %s has these arguments, and is unique',
                                        other))
    elseif not is_in_part(w.base, key, redis.call('GET', w.base .. keys.PARTS) or '1') then
        return redis.error_reply('INVALID the unique key of these arguments is in another '
                                 .. 'part of the group: delete the task and queue a new one')
    end
    unique.drop_key(w, id, r)
    r.unique = key
    put(w, 'HSET', w.base .. keys.UNIQUE, key, id)
end

-- ---- For queue_task -----------------------------------------------------------

-- The key in the rules of a task, these without it, and what is wrong with it.
-- parts: of the group, as text.
function unique.ask_key(base, text, parts)
    local key = match(' ' .. text, ' unique=(%S+)') or ''
    local rest = string.gsub(text, 'unique=%S* ?', '', 1)
    if #key == 0 or #key > 128 or find(key, '[^!-~]') then
        return key, rest, 'unique', 'must be 1 to 128 visible characters of ASCII'
    elseif not is_in_part(base, key, parts) then
        return key, rest, 'id', 'is in another part of the group than its unique '
            .. 'key: leave it out'
    end
    return key, rest
end

-- A repeated call: was the id queued with this task, which was changed since?
function unique.was_queued_as(base, id, task)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local origin = text and records.decode(text).origin
    return origin and origin == origin_of({}, task)
end

-- A task asks for an id that is there. Is it a duplicate of that task, like one with
-- another id? rules: its own. may_keep: the caller accepts a task that is there.
function unique.is_duplicate(base, id, key, rules, may_keep, now)
    local how = match(rules, 'dup=(%d)') or KEEP
    return (how == REPLACE or how == KEEP and may_keep)
        and unique.holder_of(base, key, now) == id
end

-- Why the task cannot be replaced, or nil. q, i: by what.
local function obstacle(q, i, r)
    local is_running = r.status == 'RUNNING'
    if r.broadcast or find(q.rules[i], 'cast=1', 1, true) then
        return 'broadcasts are not replaced'
    elseif r.batch ~= q.batches[i] then
        return 'what replaces it must be of the same batch'
    elseif q.parents[i] and (r.has_children or is_running) then
        return 'what replaces it can depend on no others'
    elseif is_running and r.limits ~= q.lines[i] then -- it has slots in these
        return 'a worker has it, so its limits stay'
    end
end

-- Has the stop_time passed while the task waited? Then it will never run.
local function is_overdue(r, now)
    return (r.status == 'QUEUED' or r.status == 'ASSIGNED') and (records.deadline(r) or now) < now
end

-- What a task of the call says goes to an earlier one with the same key.
local function move_up(q, from, to)
    local rest = find(q.rules[to], 'disabled=1', 1, true)
        and not find(q.rules[from], 'disabled=1', 1, true) and ' disabled=1' or ''
    for k = 1, 5 do
        q.argv[4 + (to - 1) * 6 + k] = q.argv[4 + (from - 1) * 6 + k]
    end
    q.origins[to] = q.origins[to] or origin_of(q, q.tasks[to])
    q.tasks[to], q.lines[to], q.parents[to] = q.tasks[from], q.lines[from], nil
    local text = q.rules[from]
    q.rules[to] = text .. rest
end

-- Who holds the keys that tasks of a call ask for? Those that are not queued for it
-- count as there (q.existing), and q.duplicates says so: four elements a task, as for a refused
-- one. One that replaces another gets its id, and q.replaced has the record of that.
-- q: what queue_task knows of the tasks, by their index.
function unique.find_holders(base, now, q, refuse)
    local earlier = {}
    for i = 1, #q.ids do
        local key = not q.existing[i] and q.unique_keys[i]
        local how = key and match(q.rules[i], 'dup=(%d)') or KEEP
        local first, id, r = key and earlier[key], nil, nil
        if first then
            id, r = q.ids[first], {status = q.replaced[first] and q.replaced[first].status or 'QUEUED',
                                   has_children = '1', batch = q.batches[first],
                                   limits = q.lines[first]}
        elseif key then
            id, r = unique.holder_of(base, key, now)
        end
        local text = id and (how == REFUSE and 'it has this key' or q.has_children[i]
                            and 'it has this key, and others depend on this one')
        local word = 'KEPT'
        -- KEPT says that the holder does the work, unless the key is a throttle (`hold`).
        if id and not text and r.stopping and (how == REPLACE or not r.unique_for) then
            text = 'it is being stopped'
        elseif id and not text and not ENDED[r.status]
            and (how == REPLACE or not r.unique_for and is_overdue(r, now)) then
            local parent = q.known_parents and q.known_parents[format('%s/%s', q.group, id)]
            if parent then -- of a task of this call: only the new record is written
                r.has_children, parent.is_marked = '1', true
            end
            word, text = 'REPLACED', obstacle(q, i, r)
        elseif id and not text and q.batches[i] and q.batches[i] ~= r.batch
            and not ENDED[r.status] then -- the batch would not wait for that work
            text = 'it has this key, and is not in the batch'
        end
        if text then
            refuse(i, 'EXISTS', 'unique', 'task ' .. id .. ': ' .. text)
        elseif id then
            local n = #q.duplicates
            q.duplicates[n + 1], q.duplicates[n + 2] = num(i - 1), word
            q.duplicates[n + 3], q.duplicates[n + 4] = 'id', id
            if word == 'REPLACED' and not first then
                q.origins[i] = q.ids[i] ~= id and (r.origin or origin_of(q, nil, base, id))
                    or q.ids[i] == id and origin_of(q, q.tasks[i]) or nil
                q.ids[i], q.replaced[i], earlier[key] = id, r, i
            else
                if first and word == 'REPLACED' then
                    move_up(q, i, first)
                end
                q.existing[i] = q.tasks[i]
            end
        elseif key then
            earlier[key] = i
        end
    end
end

-- r: the record of task i, which is being queued. If it replaces another one, that keeps
-- its id, its runs and who depends on it. A run goes on. A worker that has prefetched the
-- task finds out when it starts it.
function unique.take_key(w, q, i, r, now)
    local id, was = q.ids[i], q.replaced[i]
    r.unique, r.origin = q.unique_keys[i], q.origins[i]
    if r.unique_for then
        r.unique_since = num(now)
        if tonumber(r.unique_for) > tonumber(r.result_ttl or DAY) then
            r.result_ttl = r.unique_for -- it holds the key no longer than it is kept
        end
    end
    if not was then
        return
    end
    r.fence, r.requeue_mark, r.watch = was.fence, was.requeue_mark, was.watch
    steps.replace(w, id, r, was)
    r.has_children, r.disabled = was.has_children, r.disabled or was.disabled
    if was.status ~= 'RUNNING' then
        if was.open_parents then
            put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
            batches.drop_held(w, id, was)
        end
        moves.leave(w, id, was, was.parked and redis.call('HGET', w.base .. keys.TASK, id))
        if was.limits then
            limits.free_slots(w, id, was)
        end
        return
    end
    r.limits, r.slot, r.holds_slot = was.limits, was.slot, was.holds_slot -- as it began
    r.status, r.token, r.worker, r.next = was.status, was.token, was.worker, was.next
    r.start, r.has_live_output, r.renew_at = was.start, was.has_live_output, '0'
end

-- Of a task that runs: it runs once more, at `due` (text), with what was queued
-- now.
function unique.renew(w, id, r, due, fn)
    r.renew_at, r.restart_at = due, due
    moves.save(w, id, r)
    events.tell(w, id, r, fn)
end

return unique
