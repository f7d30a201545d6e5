-- The home of all batches, in part 0 of the group main. It
-- decides when a batch has ended, and then tells its callbacks, which wait for the
-- parent main/@NAME as for a task.
--
-- A client names its part here (join_batch) before it queues members there. That
-- promises nothing, so a client that dies holds nobody up. Parts say when they become
-- busy or idle. Such news may be old: a member may have added another one elsewhere
-- before it ended. So when all parts seem idle, the home asks them all once more, in a
-- round. If none has changed, all were idle when the round began, and nobody was left
-- to add members. tests/model/batch.pml checks this.
--
-- :batch:NAME is a hash: life, when it was made (us); closed, as what it ends at best;
-- ended, when; mark, see next_mark; round, the mark of that under way; again, the mark of the
-- last requeue of a member; and for each part /PART,
-- "VERSION WORD ROUND" as it said last. :batches has when prune is to look.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local writer = require 'base.writer'
local put = require('base.writer').put
local batches = require 'features.batches'
local dependencies = require 'features.dependencies'

local format, match = string.format, string.match

local batch_home = {}

local OPEN_MS = 7 * DAY -- without a new task; then a batch is closed, as EXPIRED
local KEPT_MS = DAY     -- after its end
local PARTS_MAX = 512
local FORGETTING = 9e12 -- ms: from here on the caller is client/lib/groups/forget.c

batch_home.ASK_MS = 60000 -- a closed batch asks again: a failover may have lost news

-- The batch, with the sorted names of its parts; or nil. pcall: of a key that is no
-- hash fsck tells.
function batch_home.load(base, name)
    local b = {key = base .. keys.BATCH_OF .. name, name = name, parts = {}, said = {}}
    local all = redis.pcall('HGETALL', b.key)
    for i = 1, #all, 2 do
        local part = match(all[i], '^/(.+)')
        if part then
            b.parts[#b.parts + 1], b.said[part] = part, all[i + 1]
        else
            b[all[i]] = all[i + 1]
        end
    end
    table.sort(b.parts)
    return b.life and b
end

function batch_home.state(b)
    return b.ended and 'ended' or b.closed == 'STOPPED' and 'stopped'
        or b.closed and 'closed' or 'open'
end

local function set_field(w, b, field, value)
    if value then
        put(w, 'HSET', b.key, field, value)
    elseif b[field] then
        put(w, 'HDEL', b.key, field)
    end
    b[field] = value
end

-- A new number for a round or an ending, even if Redis has gone back to older data.
local function next_mark(w, now, b)
    set_field(w, b, 'mark', num(math.max((b.mark or 0) + 1, now)))
end

local function look_again(w, name, at)
    put(w, 'ZADD', w.base .. keys.BATCHES, num(at), name)
end

-- Those that wait now get a key of their own, as in end_life: later ones wait anew.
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

-- Ends the batch, or begins a round if it may have ended. must_ask: also if parts seem
-- busy, or were asked already. Returns the work, counted in messages.
-- If the batch had ended badly before, its callbacks hear STATUS~MARK, with the mark of
-- the last requeue of a member.
local function decide(w, now, b, must_ask)
    local seen, has_answers = {}, true
    for _, said in pairs(b.said) do
        local word, round = match(said, ' (%l+) (%d+)$')
        seen[word or 'busy'] = true
        has_answers = has_answers and round == b.round
    end
    if not b.closed then
        -- more may come
    elseif has_answers and not seen.busy then
        local status = b.closed == 'COMPLETED' and seen.bad and 'FAILED' or b.closed
        if b.ended and status ~= 'COMPLETED' then
            status = format('%s~%s', status, b.again or '')
        end
        next_mark(w, now, b)
        set_field(w, b, 'round', nil)
        set_field(w, b, 'ended', b.ended or num(now))
        look_again(w, b.name, b.ended + KEPT_MS)
        call_back(w, now, b, status)
    elseif must_ask or not b.round and not seen.busy then
        if not b.round then
            next_mark(w, now, b)
            set_field(w, b, 'round', b.mark)
        end
        look_again(w, b.name, now + batch_home.ASK_MS)
        for _, part in ipairs(b.parts) do
            batches.send(w, now, 'ask', part, b.name, format('%s,%s', b.life, b.round))
        end
    end
    return 1 + #b.parts / 8
end

-- ---- Messages -------------------------------------------------------------------

-- A part says how it stands. An answer to the round under way is newer than all that
-- the home has, even if the part's Redis has gone back to a lower version.
function batch_home.on_counted(w, now, name, part, text)
    local life, version, word, round = match(text, '^(%d+),(%d+),(%l+),(%d+)$')
    local b = batch_home.load(w.base, name)
    if b and not b.ended and word == 'busy' and tonumber(life) < tonumber(b.life) then
        -- A failover between join_batch and queue_task: the batch was made twice.
        return batches.send(w, now, 'adopt', part, name, b.life)
    elseif not b or b.life ~= life then
        return life and batches.send(w, now, 'drop', part, name, life)
    elseif not b.said[part] then
        b.parts[#b.parts + 1] = part
    end
    local known, was = match(b.said[part] or '', '^(%d+) (%l+)')
    if round ~= b.round and tonumber(version) <= tonumber(known or -1) then
        return
    elseif version ~= known or word ~= was then
        set_field(w, b, 'round', nil)
        if b.ended then -- members were requeued
            set_field(w, b, 'ended', nil)
            set_field(w, b, 'closed', 'COMPLETED')
            look_again(w, name, now + batch_home.ASK_MS)
        end
    end
    b.said[part] = format('%s %s %s', version, word, round)
    put(w, 'HSET', b.key, format('/%s', part), b.said[part])
    return decide(w, now, b)
end

-- A callback waits. It gets a round of its own: members may just have been requeued.
function batch_home.on_link(w, now, name, child, word)
    local b, born = batch_home.load(w.base, name), match(word, '^@(%d+)')
    if not b then
        return dependencies.post(w, now, 'ended', child, format('%s/@%s', batches.HOME, name),
                    born and 'GONE@' .. born or 'GONE')
    end
    redis.call('ZADD', w.base .. keys.CHILDREN_OF .. '@' .. name, dependencies.untold(born), child)
    set_field(w, b, 'round', nil)
    return decide(w, now, b)
end

function batch_home.on_again(w, _, name, _, mark)
    local b = batch_home.load(w.base, name)
    if b then
        set_field(w, b, 'again', mark)
    end
end

function batch_home.on_look(w, now, name)
    local b = batch_home.load(w.base, name)
    return b and decide(w, now, b, true)
end

-- ---- For verbs ------------------------------------------------------------------

-- Makes the batch if need be. part: where members are to go, or nil. Returns the word
-- for queue_task, and the life.
function batch_home.join(w, now, now_us, name, part, is_run)
    local key, field = w.base .. keys.BATCH_OF .. name, format('/%s', part or '')
    local life, closed, ended, said = unpack(
        redis.call('HMGET', key, 'life', 'closed', 'ended', field))
    local word = batch_home.state({closed = closed, ended = ended})
    if is_run and (word == 'open' or word == 'closed') then
        word = 'run'
    end
    if part and not said and (word == 'open' or word == 'run') then
        if life and redis.call('HLEN', key) > PARTS_MAX + 5 then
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

-- status: as what it ends at best.
function batch_home.close(w, now, b, status)
    if not b.closed or status == 'STOPPED' and not b.ended then
        set_field(w, b, 'closed', status)
    end
    look_again(w, b.name, now + batch_home.ASK_MS)
    batches.send(w, now, 'look', batches.HOME, b.name, '-')
end

function batch_home.delete(w, now, b)
    put(w, 'UNLINK', b.key)
    put(w, 'ZREM', w.base .. keys.BATCHES, b.name)
    for _, part in ipairs(b.parts) do
        batches.send(w, now, 'drop', part, b.name, b.life)
    end
    writer.check_types(w)
    call_back(w, now, b, 'DELETED')
    w.family = w.family or w.ended[1]
end

-- Deletes batches past their retention, closes those that were left open, and lets
-- closed ones ask again.
function batch_home.prune(w, now)
    local key, room = w.base .. keys.BATCHES, 100 -- parts
    for _, name in ipairs(redis.call('ZRANGEBYSCORE', key, '-inf', num(now), 'LIMIT',
                                     '0', '8')) do
        local b = batch_home.load(w.base, name)
        if not b then
            put(w, 'ZREM', key, name)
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
