-- Decides which steps of a journal a worker need not read again. Every run replays all steps, so a
-- worker keeps those that it has read (worker/state/step_cache.h), together with a *version*:
--
--   COUNT LAST[ OPEN]... DIGEST
--
-- The worker has the first COUNT steps. Each OPEN is the index of one that may still change, and
-- that it reads again: a step that has not ended, or a part of such a call. LAST is the index of the
-- step that had ended last, or else one that no step has.
--
-- The rule that must not break: whatever changes a step that has ended also changes DIGEST.
-- - A requeue, a cut and a new start change the counters in the record.
-- - A wait that gives its signal back changes the journal's field `reopened`.
-- - A failover can lose writes, and another task can get the id. Counters may then repeat, but
--   times do not. So DIGEST covers when the last of the COUNT steps began, and when LAST ended.
--   Redis loses only the newest writes, so if it has these two, it has all that came before.
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local journal = require 'features.workflows.journal'

local concat, match = table.concat, string.match

local OPEN_MAX = 50 -- A version ends before the next step that is open.
local VERSION_MAX = 400 -- bytes
local NO_STEP = '99999'

local cached_steps = {}

local function digest_of(cache, words, count, last)
    local r = cache.r
    local names, texts = journal.read_texts(cache.key, {num(count - 1), last})
    return redis.sha1hex(concat({
        words, r.generation or '', r.requeues or '', r.requeued_round or '', cache.reopened,
        names[1], match(texts[1] or '', '^%d+ %l+ %u+ %d+ (%d+)') or '', names[2], texts[2] or '',
    }, '\n'))
end

-- Returns what a caller with this version has: `count`, and the list `open`. If the version is nil
-- or does not match, the caller has nothing.
function cached_steps.read(base, id, r, version)
    local cache = {key = journal.key(base, id), r = r, count = 0, open = {}, version = ''}
    if not version then
        return cache
    end
    local found = redis.call('HMGET', cache.key, 'reopened', 'last')
    cache.reopened, cache.last = found[1] or '', match(found[2] or '', '%d+$') or NO_STEP
    local words, count, last, open, digest = match(#version <= VERSION_MAX and version or '',
                                                   '^((%d+) (%d+)([ %d]*)) (%x+)$')
    count = tonumber(count or '0')
    if count > 0 and count <= tonumber(r.step_count or 0)
        and digest == digest_of(cache, words, count, last) then
        cache.count, cache.version = count, version
        for index in string.gmatch(open, '%d+') do
            cache.open[#cache.open + 1] = index
        end
    end
    return cache
end

-- Returns the indexes of the steps that the caller has to read, from the index `from` on. The list
-- is longer than a page if there are more.
function cached_steps.missing(cache, from)
    local indexes = {}
    for _, index in ipairs(cache.open) do
        indexes[#indexes + 1] = index + 0 >= from and index or nil
    end
    local first = math.max(from, cache.count)
    for index = first, math.min(tonumber(cache.r.step_count or 0) - 1, first + bounds.STEP) do
        indexes[#indexes + 1] = num(index)
    end
    return indexes
end

-- Returns the set of the indexes of those steps on a page that may still change.
local function open_on(page)
    local is_open, calls = {}, {}
    for _, step in ipairs(page.decoded) do
        if not journal.ENDED[step.status] then
            is_open[step.index], calls[step.name] = true, step.kind == 'call'
        end
    end
    for index, name in pairs(page.parts) do
        is_open[index] = is_open[index] or calls[match(name, '^(.*)#') or '']
    end
    return is_open
end

-- Returns the caller's version after it has got `page`, which has the first of the steps in
-- `indexes`. Those come from missing(cache, from).
function cached_steps.version_after(cache, from, indexes, page)
    -- Such a page leaves a gap, or may lack the open call to which a part belongs.
    if from > tonumber(cache.open[1] or cache.count) then
        return cache.version
    end
    local is_open, count, open = open_on(page), cache.count, {}
    for i = 1, math.max(page.n, #cache.open) do
        local index = indexes[i]
        if is_open[index] or i > page.n then
            if #open == OPEN_MAX then
                break
            end
            open[#open + 1] = ' ' .. index
        end
        count = math.max(count, index + 1)
    end
    local words = num(count) .. ' ' .. cache.last .. concat(open)
    return count > 0 and words .. ' ' .. digest_of(cache, words, count, cache.last) or ''
end

return cached_steps
