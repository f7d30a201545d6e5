-- Decides when a batch has ended. This code runs in part 0 of the group main, which is called the
-- *home* of all batches. When a batch ends, the home tells the tasks that wait for it, which name
-- the batch in their option after_batch. Such a task waits as if it had a parent called
-- main/@NAME (see features/links/dependencies.lua). Read features/links/batches.lua first.
--
-- Before a client queues members in a part, it registers that part here with join_batch.
-- Registering is no promise to queue a member, so a batch still ends if that client dies.
--
-- A part is *busy* while it has members that have not ended, and otherwise *idle*. Each part
-- tells the home when that changes. But such news may be outdated. For example, part A reports
-- idle, then a member in part B adds a new member in A and ends, and B reports idle, too. So when
-- all parts seem idle, the home asks every part again. One such survey of the parts is a *round*.
-- If no part has changed, all were idle when the round began, and no member was left that could
-- add others. Only then does the batch end. tests/model/batch.pml checks this.
--
-- The hash :batch:NAME has these fields:
--   life    when the batch was made, in us
--   closed  once it is closed, the status with which it ends if all members complete
--   ended   when it ended
--   mark    the number that identifies the batch's latest round or end: see next_mark()
--   round   the number of the round that is under way
--   again   the mark of the last requeue of a member (verbs/change/requeue_task.lua)
--   /PART   the last news from each part: "VERSION WORD ROUND"
-- The set :batches says when prune has to look at each batch. The set :after:NAME lists the tasks
-- that wait for the batch or have done so, because they need its members
-- (features/retention/needs.lua).
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local writer = require 'base.writer'
local put = require('base.writer').put
local batches = require 'features.links.batches'
local dependencies = require 'features.links.dependencies'

local format, match = string.format, string.match

local batch_home = {}

local NEEDED_MS = 60000 -- the pause between two looks at an ended batch that is needed
local OPEN_MS = 7 * DAY -- an open batch that nobody joins for so long is closed as EXPIRED
local KEPT_MS = DAY     -- how long an ended batch is kept
local PARTS_MAX = 512   -- in how many parts a batch can have members
local OWN_FIELDS = 5    -- about how many fields of :batch:NAME are not parts
-- For the budget of a call, going through this many parts counts as much as handling one message.
local PARTS_PER_MESSAGE = 8
local PRUNE_BATCHES, PRUNE_PARTS = 8, 100 -- batches and parts that one prune handles

-- To empty a group, client/lib/groups/forget.c calls prune with a made-up time far in the future.
-- A time in ms above this one shows that the call is of that kind.
local FORGETTING = 9e12

-- A closed batch asks its parts again after so many ms, because a failover may lose news.
batch_home.ASK_MS = 60000

-- Returns a batch, always called `b`, or nil if there is none. It has the fields of its
-- hash, and also `key`, `name`, the sorted list `parts`, and `news`, which maps each part to
-- its last news. A key of the wrong type counts as no batch, and fsck reports it.
function batch_home.load(base, name)
    local b = {key = base .. keys.BATCH_OF .. name, name = name, parts = {}, news = {}}
    local all = redis.pcall('HGETALL', b.key)
    for i = 1, #all, 2 do
        local part = match(all[i], '^/(.+)')
        if part then
            b.parts[#b.parts + 1], b.news[part] = part, all[i + 1]
        else
            b[all[i]] = all[i + 1]
        end
    end
    table.sort(b.parts)
    return b.life and b
end

-- Returns the state of a batch: open, closed, stopped or ended.
function batch_home.state(b)
    return b.ended and 'ended' or b.closed == 'STOPPED' and 'stopped'
        or b.closed and 'closed' or 'open'
end

-- Sets a field in `b` and in Redis. nil deletes it.
local function set_field(w, b, field, value)
    if value then
        put(w, 'HSET', b.key, field, value)
    elseif b[field] then
        put(w, 'HDEL', b.key, field)
    end
    b[field] = value
end

-- Sets b.mark to a new number, which identifies a round or an end of the batch. The number is
-- based on the time, so that it is new even if a failover has brought back older data.
local function next_mark(w, now, b)
    set_field(w, b, 'mark', num(math.max((b.mark or 0) + 1, now)))
end

-- Makes prune look at the batch at the time `at`.
local function look_again(w, name, at)
    put(w, 'ZADD', w.base .. keys.BATCHES, num(at), name)
end

-- Arranges that the tasks that wait for the batch are told that it has ended with `status`. These
-- tasks are in the set :children:@NAME. The function renames that set, as dependencies.end_life
-- does. So a task that begins to wait later enters a new set, and is not told of this end.
local function call_back(w, now, b, status)
    local id = format('@%s', b.name)
    local key = w.base .. keys.CHILDREN_OF .. id
    if redis.call('EXISTS', key) == 1 then
        local entry = format('%s %s %s GONE', id, status, b.mark or b.life)
        redis.call('ZADD', w.base .. keys.ENDINGS, num(now), entry)
        redis.call('RENAME', key, w.base .. keys.ENDING_OF .. entry)
        w.ended[#w.ended + 1] = {id, status, entry}
    end
end

-- Ends a closed batch if every part has answered the current round as idle. Otherwise this
-- begins a round if all parts seem idle. With `must_ask`, it asks the parts even if some
-- seem busy or a round is under way. Returns the cost of the work, counted in messages.
--
-- An ended batch can end again, for example after some of its members were requeued. If it then
-- ends with another status than COMPLETED, the waiting tasks are told "STATUS~MARK". MARK is
-- b.again, the mark of the last requeue of a member. A waiting task that was itself requeued
-- fails only if it has the same mark, which means that it was requeued together with that member.
local function decide(w, now, b, must_ask)
    local words, has_answers = {}, true
    for _, news in pairs(b.news) do
        local word, round = match(news, ' (%l+) (%d+)$')
        words[word or 'busy'] = true
        has_answers = has_answers and round == b.round
    end
    if not b.closed then
        -- An open batch cannot end, because more members may come.
    elseif has_answers and not words.busy then
        local status = b.closed == 'COMPLETED' and words.bad and 'FAILED' or b.closed
        if b.ended and status ~= 'COMPLETED' then
            status = format('%s~%s', status, b.again or '')
        end
        next_mark(w, now, b)
        set_field(w, b, 'round', nil)
        set_field(w, b, 'ended', b.ended or num(now))
        look_again(w, b.name, b.ended + KEPT_MS)
        call_back(w, now, b, status)
    elseif must_ask or not b.round and not words.busy then
        if not b.round then
            next_mark(w, now, b)
            set_field(w, b, 'round', b.mark)
        end
        look_again(w, b.name, now + batch_home.ASK_MS)
        for _, part in ipairs(b.parts) do
            batches.send(w, now, 'ask', part, b.name, format('%s,%s', b.life, b.round))
        end
    end
    return 1 + #b.parts / PARTS_PER_MESSAGE
end

-- ---- Messages ---------------------------------------------------------------------

-- Receives the message "counted", in which a part reports its state as "LIFE,VERSION,WORD,ROUND".
-- WORD is busy, good or bad (word_of in features/links/batches.lua). A message whose VERSION is not
-- newer than the part's last one is ignored, unless it answers the current round. That exception
-- is needed because a failover may have lowered the part's version. If the part's version or word
-- has changed, the current round is cancelled.
function batch_home.on_counted(w, now, name, part, text)
    local life, version, word, round = match(text, '^(%d+),(%d+),(%l+),(%d+)$')
    local b = batch_home.load(w.base, name)
    if b and not b.ended and word == 'busy' and tonumber(life) < tonumber(b.life) then
        -- The part counts members for an earlier batch of this name. A failover has lost that
        -- batch, and a client has made it again. So tell the part to count those members for the
        -- new batch.
        return batches.send(w, now, 'adopt', part, name, b.life)
    elseif not b or b.life ~= life then
        return life and batches.send(w, now, 'drop', part, name, life)
    elseif not b.news[part] then
        b.parts[#b.parts + 1] = part
    end
    local old_version, old_word = match(b.news[part] or '', '^(%d+) (%l+)')
    if round ~= b.round and tonumber(version) <= tonumber(old_version or -1) then
        return
    elseif version ~= old_version or word ~= old_word then
        set_field(w, b, 'round', nil)
        if b.ended then -- Members were requeued, so the batch goes on.
            set_field(w, b, 'ended', nil)
            set_field(w, b, 'closed', 'COMPLETED')
            look_again(w, name, now + batch_home.ASK_MS)
        end
    end
    b.news[part] = format('%s %s %s', version, word, round)
    put(w, 'HSET', b.key, format('/%s', part), b.news[part])
    return decide(w, now, b)
end

-- Receives the message "link": the task `child` begins to wait for the batch. Even if the batch
-- has ended, the home asks all parts again before it answers, because members may just have been
-- requeued.
function batch_home.on_link(w, now, name, child, word)
    local b, mark = batch_home.load(w.base, name), match(word, '^@(%d+)')
    if not b then
        return dependencies.post(w, now, 'ended', child, format('%s/@%s', batches.HOME, name),
                                 mark and 'GONE@' .. mark or 'GONE')
    end
    redis.call('ZADD', w.base .. keys.CHILDREN_OF .. '@' .. name, dependencies.untold(mark), child)
    put(w, 'ZADD', w.base .. keys.AFTER_OF .. name, dependencies.TOLD, child)
    set_field(w, b, 'round', nil)
    return decide(w, now, b)
end

-- Receives the message "again": requeue_task has requeued a member. `mark` is the number that the
-- client passes for all tasks that it requeues together.
function batch_home.on_again(w, _, name, _, mark)
    local b = batch_home.load(w.base, name)
    if b then
        set_field(w, b, 'again', mark)
    end
end

-- Receives the message "look", which asks the home to check a batch. A closed batch ends if all
-- of its parts have confirmed that they are idle. Otherwise the home asks the parts for their
-- state. An open batch stays as it is.
function batch_home.on_look(w, now, name)
    local b = batch_home.load(w.base, name)
    return b and decide(w, now, b, true)
end

-- ---- For verbs --------------------------------------------------------------------

-- Makes the batch unless it exists, and registers `part` as one that may get members. `part` is
-- a false value if the client queues only tasks that wait for the batch. `is_run` says that the
-- client is a running task, which may add members to a closed batch.
--
-- Returns a word and the batch's `life`, the time when it was made. The word is the state of
-- the batch, or "run" if a running task may add members, or "full" if the batch is in too many
-- parts.
function batch_home.join(w, now, now_us, name, part, is_run)
    local key, field = w.base .. keys.BATCH_OF .. name, format('/%s', part or '')
    local life, closed, ended, news = unpack(
        redis.call('HMGET', key, 'life', 'closed', 'ended', field))
    local word = batch_home.state({closed = closed, ended = ended})
    if is_run and (word == 'open' or word == 'closed') then
        word = 'run'
    end
    if part and not news and (word == 'open' or word == 'run') then
        if life and redis.call('HLEN', key) > PARTS_MAX + OWN_FIELDS then
            return 'full', life
        end
        put(w, 'HSET', key, field, '0 good 0')
        if closed then
            put(w, 'HDEL', key, 'round')
            batches.send(w, now, 'look', batches.HOME, name, '-')
        end
    end
    if not life then
        put(w, 'HSET', key, 'life', num(now_us))
    end
    if not closed then
        look_again(w, name, now + OPEN_MS)
    end
    return word, life or num(now_us)
end

-- Closes the batch. `status` is how it ends if all members complete. If the batch is closed
-- already, it keeps its earlier status, with one exception: a batch that has not ended yet can
-- still be changed to STOPPED.
function batch_home.close(w, now, b, status)
    if not b.closed or status == 'STOPPED' and not b.ended then
        set_field(w, b, 'closed', status)
    end
    look_again(w, b.name, now + batch_home.ASK_MS)
    batches.send(w, now, 'look', batches.HOME, b.name, '-')
end

-- Deletes the batch. Each part drops its counts of the batch, and the tasks that wait for the
-- batch are told that it was DELETED.
function batch_home.delete(w, now, b)
    put(w, 'UNLINK', b.key)
    put(w, 'UNLINK', format('%s%s%s', w.base, keys.AFTER_OF, b.name))
    put(w, 'ZREM', w.base .. keys.BATCHES, b.name)
    for _, part in ipairs(b.parts) do
        batches.send(w, now, 'drop', part, b.name, b.life)
    end
    -- call_back() writes to Redis at once, and that cannot be undone. So check now that the other
    -- writes will succeed.
    writer.check_types(w)
    call_back(w, now, b, 'DELETED')
    w.must_settle = w.must_settle or w.ended[1]
end

-- Looks at the batches that are due in :batches. An ended batch is deleted, a batch that was
-- left open is closed, and a closed batch asks its parts for their state again. An ended batch stays
-- while is_needed(w, name, now) returns a true value, because its members stay only with it.
function batch_home.prune(w, now, is_needed)
    local key, room = w.base .. keys.BATCHES, PRUNE_PARTS
    for _, name in ipairs(redis.call('ZRANGEBYSCORE', key, '-inf', num(now), 'LIMIT',
                                     '0', num(PRUNE_BATCHES))) do
        local b = batch_home.load(w.base, name)
        if not b then
            put(w, 'ZREM', key, name)
        elseif b.ended and not b.round and now < FORGETTING and is_needed(w, name, now) then
            look_again(w, name, now + NEEDED_MS)
        elseif b.ended and not b.round then
            batch_home.delete(w, now, b)
        elseif now < FORGETTING then
            batch_home.close(w, now, b, 'EXPIRED')
        end
        room = room - (b and #b.parts or 0)
        if room <= 0 then
            break
        end
    end
end

return batch_home
