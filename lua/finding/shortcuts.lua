-- Decides whether an index spares a search or an action the walk through all tasks of a part.
-- finding/candidates.lua then takes its candidates from that index.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local indexes = require 'features.observing.indexes'
local tags = require 'features.observing.tags'

local FEW = 1000 -- So many tasks are quickly searched without an index.
local SORTED_MAX = 500 -- So many tasks of a tag are quickly sorted.

local shortcuts = {}

-- Returns true if the index of failed tasks has all ended tasks that fit the filter.
function shortcuts.by_failures(base, f)
    local status = f.status
    return (f.failed or status and not (status.COMPLETED or status.STOPPED or status.EXPIRED))
        and indexes.is_complete(base) or false
end

local function count_tagged(base, tag)
    local score = tags.score_of(tag)
    return redis.call('ZCOUNT', base .. keys.TAGS, score, score)
end

local function count_candidates(base, f)
    return count_tagged(base, f.indexed) + (f.tag and count_tagged(base, tags.ANY) or 0)
end

-- Returns true if the index of tags has all tasks that fit the filter, and has fewer candidates than
-- the sets of the filter's statuses.
function shortcuts.by_tag(base, f)
    local total = f.indexed and not f.retries and redis.call('HLEN', base .. keys.TASK) or 0
    if total <= FEW or not (f.tag and indexes.is_complete or indexes.has_keys)(base) then
        return false
    end
    local status, ended = f.status, redis.call('ZCARD', base .. keys.FINISHED)
    local others = (not status or status.QUEUED) and total - ended or 0
    if not status or status.COMPLETED or status.STOPPED or status.EXPIRED and not f.failed then
        others = others + ended
    elseif status.FAILED or status.TIMEOUT or status.EXPIRED then
        others = others + redis.call('ZCARD', base .. keys.FAILED)
    end
    return count_candidates(base, f) <= math.max(others, FEW)
end

-- Returns true if a search needs the index of tags, and that has too many candidates to sort them.
function shortcuts.is_too_many_to_sort(base, f)
    return shortcuts.by_tag(base, f) and count_candidates(base, f) > SORTED_MAX
end

-- Returns up to n ids that the index has under this tag, in falling order, and whether more may
-- follow. They come after the id `last`, unless that is ''.
function shortcuts.tagged(base, tag, last, n)
    local key, score = base .. keys.TAGS, tags.score_of(tag)
    local first = redis.call('ZCOUNT', key, '-inf', '(' .. score)
    local stop = last ~= '' and ranges.rank_of(key, score, string.format('%s %s', last, tag))
        or first + count_tagged(base, tag)
    local ids = {}
    if stop > first then
        local members = redis.call('ZRANGE', key, num(math.max(first, stop - n)), num(stop - 1))
        for i = 1, #members do
            ids[i] = string.match(members[#members + 1 - i], '^%S*')
        end
    end
    return ids, stop - n > first
end

-- The order of ZREVRANGE. The ids under one tag are in that order already.
local function comes_first(a, b)
    if a.score ~= b.score then
        return a.score > b.score
    elseif a.tag == b.tag then
        return a.rank < b.rank
    end
    return ranges.is_before(b.id, a.id)
end

-- Returns the members of a sorted set that may have the filter's tag, the highest score first. Each has
-- its `id`, its `score`, and the score as `text`. Returns nil if the index of tags cannot tell that quickly.
function shortcuts.sorted_by_tag(base, f, key)
    if not shortcuts.by_tag(base, f) or count_candidates(base, f) > SORTED_MAX then
        return nil
    end
    local members, seen = {}, {}
    for _, tag in ipairs({f.indexed, f.tag and tags.ANY}) do
        local ids = shortcuts.tagged(base, tag, '', SORTED_MAX)
        for i, text in ipairs(ids[1] and redis.call('ZMSCORE', key, unpack(ids)) or {}) do
            if text and not seen[ids[i]] then
                seen[ids[i]] = true
                members[#members + 1] = {id = ids[i], score = tonumber(text), text = text, tag = tag, rank = i}
            end
        end
    end
    table.sort(members, comes_first)
    return members
end

return shortcuts
