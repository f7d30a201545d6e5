-- Counts the members of batches. A batch is a named set of tasks, which are its *members*.
-- Other tasks can wait until the batch has ended. Members may be in any group. Each part of a
-- group counts its own members, in the same call that queues, ends, requeues or deletes them.
-- No key lists the members.
--
-- The parts send their counts to the *home* of the batch, features/links/batch_home.lua, which
-- decides when the batch has ended. features/links/batch_mail.lua delivers the messages.
--
-- A name may be used again after its batch was deleted. The *life* of a batch tells such
-- batches apart: it is the time when the batch was made, in us.
--
-- The hash :batched has the counts of each batch: see decode(). Fields of a record:
--   batch    the name of the task's batch
--   counted  set when a member ends. It says in which life of the batch: see stamp_of()
--
-- A small member without other rules has no record, and its JSON ends with "batch":"NAME".
-- So whoever makes the first record of a task has to pass the payload to records.fresh.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local put = require('base.writer').put
local dependencies = require 'features.links.dependencies'

local find, format, match = string.find, string.format, string.match

local batches = {}

local RATE_MS = 30000      -- the least ms between the two samples from which per_day() estimates
local NAME_LEN = 64        -- bytes in the name of a batch
local STAMP_PRIME = 999983 -- stamp_of() shortens a batch's life modulo this number
local COUNTS_PATTERN = '^(%d+)' .. string.rep(' (%d+)', 13)

batches.MAIL_STEP = 12 -- how many messages to its own part a call delivers itself
batches.HOME = 'main'  -- the group whose first part is the home of all batches

-- Returns true if `name` is a valid name for a batch.
function batches.is_name(name)
    return #name > 0 and #name <= NAME_LEN and not find(name, '[^%w_.:-]')
end

-- Returns the batch in the task's option after_batch as the ref of a parent, "main/@NAME".
-- Returns nil if the task waits for no batch.
function batches.awaited_by(task)
    local name = payloads.option(task, 'after_batch')
    return name and batches.is_name(name) and format('%s/@%s', batches.HOME, name) or nil
end

-- A requeued task that waits for a batch announces itself to that batch by a message, and
-- requeue_task may have delayed that message (dependencies.held_message). This function deletes
-- the delayed message. Call it when the task ends or is deleted.
function batches.drop_held(w, id, r)
    local batch = r.batch_requeue_mark and r.waiting_since
        and batches.awaited_by(redis.call('HGET', w.base .. keys.TASK, id) or '')
    if batch then
        put(w, 'ZREM', w.base .. keys.MESSAGES, dependencies.held_message(w, id, r, batch))
    end
end

-- ---- Counts -----------------------------------------------------------------------

-- Decodes an entry of :batched. Any other text gives counts that are all 0. The counts of a
-- batch, always called `c`, have these fields:
--   life            the life of the batch
--   version         a number that grows with each change
--   closed          1 if only running tasks may add members
--   pending         how many members have not ended
--   COMPLETED...    how many have reached each end state, or were DELETED before their end
--   t0, n0, t1, n1  two samples for the rate: at the time t, n members had ended
function batches.decode(text)
    local n = {match(text, COUNTS_PATTERN)}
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

-- Returns how many members would end in a day at the present rate, or 0 if that is not
-- known.
function batches.per_day(c, now)
    return c.pending > 0 and c.t0 > 0 and now > c.t0
        and math.floor(math.max(n_ended(c) - c.n0, 0) * DAY / (now - c.t0)) or 0
end

-- Sums the counts up for the home: "busy" while members are pending, then "good" if all of
-- them have completed, and "bad" otherwise.
local function word_of(c)
    return c.pending > 0 and 'busy' or n_ended(c) > c.COMPLETED and 'bad' or 'good'
end

-- Returns w.batches, where a call keeps its work on batches. `counts` has the counts that the
-- call has read, and `changed` names the batches whose counts it has changed. `own` is the name
-- of this part, and `mail` lists the messages that the call has sent to this part.
local function work_of(w)
    if not w.batches then
        w.batches = {counts = {}, changed = {}, mail = {}, own = dependencies.own_group(w.base)}
        w.demands[w.base .. keys.MESSAGES] = 'zset'
    end
    return w.batches
end

-- Returns this part's counts of a batch, or false if it has none. If the caller passes the
-- batch's `life`, missing counts are created. Counts that belong to an earlier batch of the same
-- name are then replaced, too, and only their number of pending members is carried over.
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

-- Writes the counts of a batch.
local function store(w, name, c)
    put(w, 'HSET', w.base .. keys.BATCHED, name, format(
        '%d %d %d %d %d %d %d %d %d %d %d %d %d %d', c.life, c.version, c.closed, c.pending,
        c.COMPLETED, c.FAILED, c.TIMEOUT, c.STOPPED, c.EXPIRED, c.DELETED,
        c.t0, c.n0, c.t1, c.n1))
end

-- Returns the value for r.counted: a short number that stands for c.life, the time when the
-- batch was made. The whole time would take too much memory, because many records hold it.
local function stamp_of(c)
    return num(c.life % STAMP_PRIME)
end

-- Moves n members from the count `from` to the count `to`. `from` is nil for new members.
-- Returns the counts, or nil if this part has lost its counts of the batch. batches.save writes
-- the counts later.
function batches.move(w, name, from, to, n)
    local c = batches.counts(w, name)
    if not c then
        return -- The counts are lost, which fsck will report.
    elseif not c.word_before then
        c.word_before = word_of(c)
        table.insert(w.batches.changed, name)
    end
    if from then
        c[from] = math.max(c[from] - n, 0)
    end
    c[to] = c[to] + n
    c.stamp = c.stamp or stamp_of(c)
    return c
end

-- Counts the end of a member. `status` is its end state, or DELETED if it had not ended.
function batches.end_member(w, r, status)
    local c = batches.move(w, r.batch, 'pending', status, 1)
    r.counted = c and c.stamp
end

-- Counts an ended member as pending again. If the batch that counted its end is gone, the
-- task stops being a member.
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

-- ---- Messages ---------------------------------------------------------------------

-- Sends a message about the batch `name` to the part `to`. `from` is the sender, by default this
-- part. If `to` is this same part, the message stays in memory, and batch_mail.deliver handles it
-- at the end of the call. That works for up to MAIL_STEP messages. Any other message is stored in
-- Redis by dependencies.post.
function batches.send(w, now, kind, to, name, word, from)
    local work = work_of(w)
    if to == work.own and not work.is_full and #work.mail < batches.MAIL_STEP then
        table.insert(work.mail, {kind, name, from or to, word})
    else
        dependencies.post(w, now, kind, to .. '/@' .. name, from or work.own, word)
    end
end

-- Sends this part's state to the home. If the home has asked for the state, `round` is the
-- number that came with the question. Otherwise it is '0'.
local function tell_home(w, now, name, c, round)
    batches.send(w, now, 'counted', batches.HOME, name,
                 format('%d,%d,%s,%s', c.life, c.version, word_of(c), round))
end

-- Receives the message "ask" with the word "LIFE,ROUND": the batch is closed, and the home wants
-- to know the state of this part.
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

-- Receives the message "adopt": a failover has lost the batch, and it was made again at the time
-- `life`. From now on, this part's pending members belong to the new batch.
function batches.on_adopt(w, now, name, _, life)
    local c = batches.counts(w, name)
    if c and c.pending > 0 and c.life < (tonumber(life) or 0) then
        c = batches.counts(w, name, tonumber(life))
        c.version = now
        store(w, name, c)
        tell_home(w, now, name, c, '0')
    end
end

-- Receives the message "drop": the batch is gone, so this deletes its counts. The counts stay
-- while members are pending. When the last member ends, the home hears of it and sends "drop"
-- again.
function batches.on_drop(w, _, name, _, life)
    local c = batches.counts(w, name)
    if c and c.life == tonumber(life) and c.pending == 0 then
        w.batches.counts[name] = false
        put(w, 'HDEL', w.base .. keys.BATCHED, name)
    end
end

-- Writes the changed counts, and tells the home. A part that had pending members before and
-- still has some sends nothing, so most members cost no message.
function batches.save(w, now)
    for _, name in ipairs(w.batches.changed) do
        local c = w.batches.counts[name]
        local n = n_ended(c)
        c.version = math.max(c.version + 1, now)
        if c.t0 == 0 and n > 0 or n < c.n1 then
            -- The first member has ended, or members were requeued. Begin the two samples anew,
            -- from which per_day() estimates how fast members end.
            c.t0, c.n0, c.t1, c.n1 = now, n, now, n
        elseif n > 0 and math.abs(now - c.t1) >= RATE_MS then
            c.t0, c.n0, c.t1, c.n1 = c.t1, c.n1, now, n
        end
        store(w, name, c)
        if c.word_before ~= 'busy' or c.pending == 0 then
            tell_home(w, now, name, c, '0')
        end
        c.word_before = nil
    end
    w.batches.changed = {}
end

-- ---- For queue_task ---------------------------------------------------------------

-- Takes batch=NAME and behind=NAME out of the rules of a task. Returns the other rules, the
-- batch of which the task is a member, and the batch for which it waits.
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

-- Returns nil if the batch takes a new member. Otherwise returns the reason, as the end of a
-- sentence for an error message. `permits` is the answer of join_batch, with " NAME=STATE,LIFE"
-- for each batch.
function batches.obstacle(w, permits, name)
    local _, at = find(permits, ' ' .. name .. '=', 1, true)
    local word, life = match(at and permits or '', '^(%l+),(%d+)', (at or 0) + 1)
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
