-- Keeps the index of tags (features/observing/tags.lua) in step with the payloads, and knows
-- whether the indexes of a group are *complete*: whether that one and the index of failed tasks
-- (task/failures.lua) have all its tasks. A search relies on an index only then, because an action
-- must never miss a task.
--
-- A *walk* puts the stored tasks into the indexes. The reaper takes its steps, and the call that
-- gives a group more than SMALL tasks takes the first. A smaller group needs no walk, because
-- searching all of it is quick.
--
-- The field `walk` of :ended is "VERSION STAGE CURSOR" during a walk, and VERSION after it. Any other
-- value means that the indexes are incomplete. The scripts of 0.4.0 keep the indexes too, or else
-- delete that field.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local failures = require 'task.failures'
local tags = require 'features.observing.tags'

local find, match = string.find, string.match

local VERSION = 'v1' -- Raise it when the indexes hold more, so that each group is walked again.
local SMALL = 100 -- tasks
local STEP = 400  -- a step ends when it has met so many tasks, failures and tags

local indexes = {}

local function read_walk(base)
    return redis.pcall('HGET', base .. keys.ENDED, 'walk')
end

-- Returns true if the indexes have all tasks of the group.
function indexes.is_complete(base)
    return read_walk(base) == VERSION
end

-- Gives each task ids[i] the tags texts[i]. If that is not possible, the indexes are incomplete.
local function write_tags(base, ids, texts)
    if not tags.write(base, ids, texts) then
        redis.pcall('HDEL', base .. keys.ENDED, 'walk')
        return false
    end
    return true
end

-- Takes a list in which ids and payloads alternate. Returns the ids and their tags. The copy of a
-- broadcast, ID@NUMBER, gets no tags.
local function read_tags(found)
    local ids, texts, tags_of = {}, {}, tags.of
    for i = 1, #found / 2 do
        local id, text = found[2 * i - 1], tags_of(found[2 * i])
        ids[i] = id
        if text and not find(id, '@', 1, true) then
            texts[i] = text
        end
    end
    return ids, texts
end

-- ---- The walk ------------------------------------------------------------------------------

-- Indexes the failed ones of a page's tasks, and returns their number, or nil if it cannot.
local function index_failures(base, ids, found)
    local w, n = writer.new(base), 0
    for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        if text and found[2 * i] ~= '-' and failures.counts_text(text) then
            failures.index(w, ids[i], records.decode(text))
            n = n + 1
        end
    end
    if n == 0 or type(redis.pcall('ZCARD', base .. keys.FAILED)) == 'number' then
        writer.write(w)
        return n
    end
end

-- The stages of a walk. Each scans a hash, and `visit` gets each page. It returns how many entries it
-- has written, or nil if it could not write them.
local STAGES = {
    {key = keys.TAGGED, visit = function(base, found) -- Drops the tasks that are gone.
        local gone = {}
        for i = 1, #found, 2 do
            gone[#gone + 1] = redis.call('HSTRLEN', base .. keys.TASK, found[i]) == 0 and found[i] or nil
        end
        return write_tags(base, gone, {}) and #gone or nil
    end},
    {key = keys.TASK, visit = function(base, found)
        local ids, texts = read_tags(found)
        local n = index_failures(base, ids, found)
        for _, text in pairs(n and texts or {}) do
            n = n + #string.gsub(text, '%S', '') -- one for each tag after the first
        end
        return n and write_tags(base, ids, texts) and n or nil
    end},
}

-- Takes the next step of the walk, if the group needs one. Returns true if more steps follow.
function indexes.advance(base)
    if redis.call('HLEN', base .. keys.TASK) <= SMALL or indexes.is_complete(base) then
        return false
    end
    local stored = read_walk(base)
    local stage, cursor = match(type(stored) == 'string' and stored or '', '^' .. VERSION .. ' ([12]) (%d+)$')
    stage, cursor = tonumber(stage or 1), cursor or '0'
    local count, met, bytes = reads.has_large(base) and '1' or '20', 0, 0
    while STAGES[stage] and met < STEP and bytes < bounds.ROOM do
        local page = redis.pcall('HSCAN', base .. STAGES[stage].key, cursor, 'COUNT', count)
        local written = page[2] and STAGES[stage].visit(base, page[2])
        if not written then -- fsck has to repair a key first.
            return false
        end
        for i = 2, #page[2], 2 do
            bytes = bytes + #page[2][i]
        end
        met, cursor = met + written + math.max(#page[2] / 2, 4), page[1]
        stage = cursor == '0' and stage + 1 or stage
    end
    redis.pcall('HSET', base .. keys.ENDED, 'walk',
                STAGES[stage] and VERSION .. ' ' .. num(stage) .. ' ' .. cursor or VERSION)
    return STAGES[stage] ~= nil
end

-- ---- Following the payloads ----------------------------------------------------------------

-- Begins the walk if the n new tasks of a call have made the group outgrow SMALL. So a new group has
-- complete indexes without a reaper.
function indexes.after_queueing(base, n)
    local total = redis.call('HLEN', base .. keys.TASK)
    if total > SMALL and total - n <= SMALL then
        indexes.advance(base)
    end
end

-- Indexes the task that fast/lone.lua has stored.
function indexes.add(base, id, task)
    local text = tags.of(task)
    if text then
        write_tags(base, {id}, {text})
        indexes.after_queueing(base, 1)
    end
end

-- Called when the writer has sent `list`, which is an HSET or HDEL of payloads.
function indexes.follow(w, list)
    if list.cmd == 'HDEL' then
        write_tags(w.base, list, {})
    else
        local ids, texts = read_tags(list)
        write_tags(w.base, ids, texts)
        w.n_stored = (#ids > 1 or texts[1]) and #ids
    end
end

return indexes
