-- Keeps the index of tags (features/observing/tags.lua) in step with the tasks, and knows
-- whether the indexes of a group are *complete*: whether that one and the index of failed tasks
-- (task/failures.lua) have all its tasks. A search relies on an index only then, because an action
-- must never miss a task.
--
-- A *walk* puts the stored tasks into the indexes. The reaper takes its steps, and the call that
-- gives a group more than SMALL tasks takes the first. A smaller group needs no walk, because
-- searching all of it is quick.
--
-- The field `walk` of :ended is "VERSION STAGE CURSOR" during a walk, and VERSION after it. Any other
-- value means that the indexes are incomplete. The keys of limits have a second walk, in the field
-- `keyed`. The scripts of 0.5.0 for EVALSHA index no such keys, and delete that field instead.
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

local function read_walk(base, field)
    return redis.pcall('HGET', base .. keys.ENDED, field)
end

-- Returns true if the indexes have all tasks of the group.
function indexes.is_complete(base)
    return read_walk(base, 'walk') == VERSION
end

-- Returns true if the index of tags also has the keys of all limits.
function indexes.has_keys(base)
    return read_walk(base, 'keyed') == VERSION and indexes.is_complete(base)
end

-- Calls tags.write. If that fails, the indexes are incomplete.
local function write_tags(base, ...)
    if not tags.write(base, ...) then
        redis.pcall('HDEL', base .. keys.ENDED, 'walk', 'keyed')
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
        return n and write_tags(base, ids, texts, 'own') and n or nil
    end},
}

local KEY_STAGES = {
    {key = keys.STATE, visit = function(base, found)
        local ids, texts = {}, {}
        for i = 2, #found, 2 do
            local text = find(found[i], ' limits=', 1, true) and tags.of_limits(records.decode(found[i]).limits)
            if text then
                ids[#ids + 1], texts[#ids + 1] = found[i - 1], text
            end
        end
        return (not ids[1] or write_tags(base, ids, texts, 'limits')) and 3 * #ids or nil
    end},
}

-- Goes on with the walk in that field, until `met` has reached STEP. Returns true if more steps follow.
-- If the walk is over, the second result is `met`.
local function walk(base, field, stages, met)
    local stored = read_walk(base, field)
    if stored == VERSION then
        return false, met
    end
    local stage, cursor = match(type(stored) == 'string' and stored or '', '^' .. VERSION .. ' ([12]) (%d+)$')
    stage, cursor = tonumber(stage or 1), cursor or '0'
    local count, bytes = reads.has_large(base) and '1' or '20', 0
    while stages[stage] and met < STEP and bytes < bounds.ROOM do
        local page = redis.pcall('HSCAN', base .. stages[stage].key, cursor, 'COUNT', count)
        local written = page[2] and stages[stage].visit(base, page[2])
        if not written then -- fsck has to repair a key first.
            return false
        end
        for i = 2, #page[2], 2 do
            bytes = bytes + #page[2][i]
        end
        met, cursor = met + written + math.max(#page[2] / 2, 4), page[1]
        stage = cursor == '0' and stage + 1 or stage
    end
    redis.pcall('HSET', base .. keys.ENDED, field,
                stages[stage] and VERSION .. ' ' .. num(stage) .. ' ' .. cursor or VERSION)
    return stages[stage] ~= nil, not stages[stage] and met
end

-- Takes the next step of the walks, if the group needs one. Returns true if more steps follow.
function indexes.advance(base)
    if redis.call('HLEN', base .. keys.TASK) <= SMALL then
        return false
    end
    local has_more, met = walk(base, 'walk', STAGES, 0)
    if not met then
        return has_more
    end
    return (walk(base, 'keyed', KEY_STAGES, met))
end

-- ---- Following the tasks -------------------------------------------------------------------

-- Begins the walk if the n new tasks of a call have made the group outgrow SMALL. So a new group has
-- complete indexes without a reaper.
function indexes.after_queueing(base, n)
    local total = redis.call('HLEN', base .. keys.TASK)
    if total > SMALL and total - n <= SMALL then
        indexes.advance(base)
    end
end

-- Indexes the task that fast/lone.lua has stored. `names` are its limits, if it has any.
function indexes.add(base, id, task, names)
    local own, of_limits = tags.of(task), names and tags.of_limits(names)
    if own or of_limits then
        write_tags(base, {id}, {of_limits and tags.joined(own, of_limits) or own})
    end
    if own then
        indexes.after_queueing(base, 1)
    end
end

-- Notes that the call stores a record with these limits. Whoever gives a task a key must call this, or
-- moves.save. A task may stay under a key that it has lost, until it is deleted.
function indexes.note_limits(w, id, names)
    local text = tags.of_limits(names)
    if text then
        w.keyed = w.keyed or {}
        w.keyed[id] = text
    end
end

-- Called when the writer has sent the records that were noted.
function indexes.follow_limits(w)
    local ids, texts, n = {}, {}, 0
    for id, text in next, w.keyed do
        n = n + 1
        ids[n], texts[n] = id, text
    end
    w.keyed = nil
    if n > 0 then
        write_tags(w.base, ids, texts, 'limits', true)
    end
end

-- If the call has noted the limits of all these tasks, it adds their keys to `texts`, and returns true.
-- So new tasks with limits are indexed in one go.
local function join_limits(w, ids, texts)
    local keyed = w.keyed
    for i = 1, keyed and #ids or 0 do
        if not keyed[ids[i]] then
            return false
        end
    end
    for i = 1, keyed and #ids or 0 do
        texts[i], keyed[ids[i]] = tags.joined(texts[i], keyed[ids[i]]), nil
    end
    return keyed ~= nil
end

-- Called when the writer has sent `list`, which is an HSET or HDEL of payloads.
function indexes.follow(w, list)
    if list.cmd == 'HDEL' then
        write_tags(w.base, list, {})
    else
        local ids, texts = read_tags(list)
        w.n_stored = (#ids > 1 or texts[1]) and #ids
        write_tags(w.base, ids, texts, not join_limits(w, ids, texts) and 'own' or nil)
    end
end

return indexes
