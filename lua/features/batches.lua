-- Batches. Each part of a group counts its own members, in the
-- step that queues, ends, requeues or deletes them. No key lists the members.
-- features/batch_home.lua decides from these counts when a batch has ended.
--
-- A member has `batch` in its record. A small one without other rules needs no record: its
-- JSON ends with "batch":"NAME". So whoever makes a first record passes the task to
-- fresh(). A name may be used again: `life` tells these batches apart, and an ended
-- member has a digest of it in `counted`.
--
-- KEYS[1]:batched has the counts of each batch, as batches.decode reads them.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local put = require('base.writer').put
local dependencies = require 'features.dependencies'

local find, format, match = string.find, string.format, string.match

local batches = {}

local RATE_MS = 30000 -- between t0 and t1, at least
local NAME_LEN = 64
batches.MAIL_STEP = 12  -- messages to its own part that a call applies at once

batches.HOME = 'main'

function batches.is_name(name)
    return #name > 0 and #name <= NAME_LEN and not find(name, '[^%w_.:-]')
end

-- The batch that the JSON of a task names in after_batch, as a parent; or nil.
function batches.awaited_by(task)
    local name = payloads.option(task, 'after_batch')
    return name and batches.is_name(name) and format('%s/@%s', batches.HOME, name) or nil
end

-- The message by which a task that requeue_task holds back asks its batch in the end.
function batches.held_message(w, id, r, batch)
    return format('link %s %s/%s @%s@held', string.gsub(batch, '/', ' '),
                  dependencies.own_group(w.base), id, r.waiting_since)
end

-- Takes that message back from a task that ends or goes.
function batches.drop_held(w, id, r)
    local batch = r.batch_requeue_mark and r.waiting_since
        and batches.awaited_by(redis.call('HGET', w.base .. keys.TASK, id) or '')
    if batch then
        put(w, 'ZREM', w.base .. keys.MESSAGES, batches.held_message(w, id, r, batch))
    end
end

-- ---- Counts ---------------------------------------------------------------------

-- version: grows with each change. closed: 1, only runs may add. For the rate: so
-- many (n0, n1) had ended at two moments (t0, t1). All 0 for another text.
function batches.decode(text)
    local n = {match(text, '^(%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+)')}
    if not n[1] then
        return batches.decode('0 0 0 0 0 0 0 0 0 0 0 0 0 0')
    end
    return {life = n[1] + 0, version = n[2] + 0, closed = n[3] + 0, pending = n[4] + 0,
            COMPLETED = n[5] + 0, FAILED = n[6] + 0, TIMEOUT = n[7] + 0,
            STOPPED = n[8] + 0, EXPIRED = n[9] + 0, DELETED = n[10] + 0,
            t0 = n[11] + 0, n0 = n[12] + 0, t1 = n[13] + 0, n1 = n[14] + 0}
end

local function n_ended(c)
    return c.COMPLETED + c.FAILED + c.TIMEOUT + c.STOPPED + c.EXPIRED + c.DELETED
end

-- How many members end in a day, at the present rate.
function batches.per_day(c, now)
    return c.pending > 0 and c.t0 > 0 and now > c.t0
        and math.floor(math.max(n_ended(c) - c.n0, 0) * DAY / (now - c.t0)) or 0
end

-- What the home has to know.
local function word_of(c)
    return c.pending > 0 and 'busy' or n_ended(c) > c.COMPLETED and 'bad' or 'good'
end

-- What the call has read and changed, and the messages to its own part.
local function work_of(w)
    if not w.batches then
        w.batches = {counts = {}, changed = {}, mail = {}, own = dependencies.own_group(w.base)}
        w.demands[w.base .. keys.MESSAGES] = 'zset'
    end
    return w.batches
end

-- The counts of this part, or false. life: makes them for that batch, unless a later
-- one has them. Members of an earlier one that have not ended become its members.
function batches.counts(w, name, life)
    local counts = work_of(w).counts
    local c = counts[name]
    if c == nil then
        local text = redis.call('HGET', w.base .. keys.BATCHED, name)
        c = text and batches.decode(text)
    end
    if life and (not c or c.life < life) then
        local pending = c and c.pending or 0
        c = batches.decode('')
        c.life, c.pending = life, pending
    end
    counts[name] = c
    return c
end

local function store(w, name, c)
    put(w, 'HSET', w.base .. keys.BATCHED, name, format(
        '%d %d %d %d %d %d %d %d %d %d %d %d %d %d', c.life, c.version, c.closed, c.pending,
        c.COMPLETED, c.FAILED, c.TIMEOUT, c.STOPPED, c.EXPIRED, c.DELETED,
        c.t0, c.n0, c.t1, c.n1))
end

local function stamp_of(c)
    return num(c.life % 999983) -- a prime
end

-- Moves n members from one count to another. from nil: they are new.
function batches.move(w, name, from, to, n)
    local c = batches.counts(w, name)
    if not c then
        return -- damage: fsck tells
    elseif not c.was then
        c.was = word_of(c)
        table.insert(w.batches.changed, name)
    end
    if from then
        c[from] = math.max(c[from] - n, 0)
    end
    c[to] = c[to] + n
    c.stamp = c.stamp or stamp_of(c)
    return c
end

-- A member ends, or is DELETED before that.
function batches.end_member(w, r, status)
    local c = batches.move(w, r.batch, 'pending', status, 1)
    r.counted = c and c.stamp
end

-- An ended member is queued again. If its batch is gone, it is a member no more.
function batches.requeue_member(w, r, now)
    local c = batches.counts(w, r.batch)
    if c and r.counted == stamp_of(c) then
        batches.move(w, r.batch, r.status, 'pending', 1)
        if r.requeue_mark then
            batches.send(w, now, 'again', batches.HOME, r.batch, r.requeue_mark)
        end
    else
        r.batch = nil
    end
    r.counted = nil
end

-- ---- Messages -------------------------------------------------------------------

-- As `post`, with @NAME for the id. features/batch_mail.lua names the receivers.
function batches.send(w, now, kind, to, name, word, from)
    local work = work_of(w)
    if to == work.own and not work.is_full and #work.mail < batches.MAIL_STEP then
        table.insert(work.mail, {kind, name, from or to, word})
    else
        dependencies.post(w, now, kind, to .. '/@' .. name, from or work.own, word)
    end
end

local function tell_home(w, now, name, c, round)
    batches.send(w, now, 'counted', batches.HOME, name,
                 format('%d,%d,%s,%s', c.life, c.version, word_of(c), round))
end

-- The batch is closed, and its home asks how this part stands. word: LIFE,ROUND
function batches.on_ask(w, now, name, _, word)
    local life, round = match(word, '^(%d+),(%d+)$')
    local c = life and batches.counts(w, name, tonumber(life))
    if c and c.life == tonumber(life) then
        c.closed = 1
        store(w, name, c)
        tell_home(w, now, name, c, round)
    elseif c then
        tell_home(w, now, name, c, '0')
    end
end

-- Members that have not ended count for the batch of that life from now on.
function batches.on_adopt(w, now, name, _, life)
    local c = batches.counts(w, name)
    if c and c.pending > 0 and c.life < (tonumber(life) or 0) then
        c = batches.counts(w, name, tonumber(life))
        c.version = now
        store(w, name, c)
        tell_home(w, now, name, c, '0')
    end
end

-- The batch is gone. If members are left, the home says so again after their end.
function batches.on_drop(w, _, name, _, life)
    local c = batches.counts(w, name)
    if c and c.life == tonumber(life) and c.pending == 0 then
        w.batches.counts[name] = false
        put(w, 'HDEL', w.base .. keys.BATCHED, name)
    end
end

-- Puts changed counts into the writer. The home hears nothing while a part stays busy.
function batches.save(w, now)
    for _, name in ipairs(w.batches.changed) do
        local c = w.batches.counts[name]
        local n = n_ended(c)
        c.version = math.max(c.version + 1, now)
        if c.t0 == 0 and n > 0 or n < c.n1 then -- the first end, or a requeue
            c.t0, c.n0, c.t1, c.n1 = now, n, now, n
        elseif n > 0 and math.abs(now - c.t1) >= RATE_MS then
            c.t0, c.n0, c.t1, c.n1 = c.t1, c.n1, now, n
        end
        store(w, name, c)
        if c.was ~= 'busy' or c.pending == 0 then
            tell_home(w, now, name, c, '0')
        end
        c.was = nil
    end
    w.batches.changed = {}
end

-- ---- For queue_task -------------------------------------------------------------

-- Returns the rules of a task without batch=NAME and behind=NAME, and these names.
function batches.read_rules(text)
    local names = {}
    local rest = string.gsub(text, '(%l+)=(%S*) ?', function(key, name)
        if (key == 'batch' or key == 'behind') and batches.is_name(name) then
            names[key] = name
            return ''
        end
    end)
    return rest, names.batch, names.behind
end

-- Why the batch takes no new task, or nil. tickets: what join_batch has answered.
function batches.obstacle(w, tickets, name)
    local _, at = find(tickets, ' ' .. name .. '=', 1, true)
    local word, life = match(at and tickets or '', '^(%l+),(%d+)', (at or 0) + 1)
    if not word then
        return 'was not joined: call join_batch first'
    elseif word == 'ended' then
        return 'has ended: delete it, or take another name'
    elseif word == 'full' then
        return 'is in too many groups and parts'
    elseif word ~= 'open' and word ~= 'run' then
        return 'is ' .. word
    end
    local c = batches.counts(w, name, tonumber(life))
    if c.life ~= tonumber(life) then
        return 'was deleted'
    elseif c.closed == 1 and word ~= 'run' then
        return 'is closed'
    end
end

return batches
