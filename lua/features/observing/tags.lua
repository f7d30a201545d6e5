-- The index of tasks by tag. features/observing/indexes.lua keeps it up to date, and says when a
-- search may rely on it.
--
--   :tags    zset: "ID TAG" -> a digest of TAG. So the tasks of a tag stand together, sorted by id
--   :tagged  hash: ID -> its tags, with blanks between them. With it, deleting a task reads no payload
--
-- The index may name too many tasks, but never too few: a search checks each candidate. A task
-- whose tags would take long to tell from its arguments gets the tag ANY, and is a candidate of
-- every search by tag.
--
-- Each limit with a key that the task's record names counts as a tag, too: @NAME/KEY. In :tagged these
-- stand last.
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'

local find, gmatch, gsub, match, sub = string.find, string.gmatch, string.gsub, string.match, string.sub

local TAGS_MAX = 16
local LIST_MAX = 2048 -- bytes: the longest list of tags, with room for blanks
local LISTS_MAX = 4   -- how many members with the name "tags" are read in one payload
local TAIL_MAX = 1024 -- bytes: how much JSON after such a member is read

local tags = {}

tags.ANY = '*'

-- Returns the score that the tasks of a tag have in :tags.
tags.score_of = memo.of(function(tag)
    return num(payloads.digest_in(redis.sha1hex(tag)))
end)

-- Returns true if the JSON from `at` on closes more than one object, so that what stands before
-- `at` belongs to the task's arguments or context. If that JSON is long, the answer is false.
local function is_nested(task, at)
    if #task - at > TAIL_MAX then
        return false
    end
    local brackets = gsub(gsub(gsub(sub(task, at), '\\.', ''), '"[^"]*"', ''), '%b{}', '')
    return find(brackets, '}.*}') ~= nil
end

-- Adds the words of the JSON array that opens at `at` to `words`, unless the array is nested.
-- Returns false if it is not a plain list of tags.
local function read_list(task, at, words)
    local list = not is_nested(task, at) and match(sub(task, at + 1, at + LIST_MAX), '^[^]]*')
    for word in gmatch(list and gsub(list, '\\/', '/') or '', '"([^"]*)"') do
        if #words == TAGS_MAX or not find(word, '^[%w_.:/-]+$') then
            return false
        end
        words[#words + 1] = word
    end
    return not list or #list < LIST_MAX
end

-- Returns the tags of a payload with blanks between them, or nil if it has none.
function tags.of(task)
    local at = find(task, 'tags"', 1, true) -- A payload has fewer t's than quotes.
    if not at then
        return nil
    end
    local words = {}
    for _ = 1, LISTS_MAX do
        local list = match(task, '^"tags"%s*:%s*()%[', at - 1)
        if list and not read_list(task, list, words) then
            return tags.ANY
        end
        at = find(task, 'tags"', at + 1, true)
        if not at then
            return words[1] and table.concat(words, ' ')
        end
    end
    return tags.ANY
end

-- Returns the tags for the limits of a record, with blanks between them, or nil if none has a key.
function tags.of_limits(names)
    if not names or not find(names, '/', 1, true) then
        return nil
    elseif not find(names, '+', 1, true) then
        return '@' .. names
    end
    local words = {}
    for name in gmatch(names, '[^+/]+/[^+]*') do
        words[#words + 1] = '@' .. name
    end
    return table.concat(words, ' ')
end

-- Returns the text for :tagged, or nil. Both kinds of tags may be nil.
function tags.joined(own, of_limits)
    return own and of_limits and own .. ' ' .. of_limits or own or of_limits
end

-- Returns the two kinds of tags in such a text.
function tags.split(text)
    local at = find(text, '@', 1, true)
    if not at then
        return text
    end
    return at > 1 and sub(text, 1, at - 2) or nil, sub(text, at)
end

-- Sends a command with any number of arguments. Returns false if Redis refuses it.
local function send(command, key, arguments)
    for i = 1, #arguments, 1000 do
        local reply = redis.pcall(command, key, unpack(arguments, i, math.min(i + 999, #arguments)))
        if type(reply) ~= 'number' then
            return false
        end
    end
    return true
end

-- Gives each task ids[i] the tags texts[i] in place of those that the index has. With `kind`, which is
-- 'own' or 'limits', its tags of the other kind stay. With `skips_same`, a task is not written if :tagged
-- is right. Returns false if a key has a wrong type, so that the index lacks some.
function tags.write(base, ids, texts, kind, skips_same)
    local hash, set = base .. keys.TAGGED, base .. keys.TAGS
    local is = redis.call('TYPE', hash).ok
    if is ~= 'hash' and (is ~= 'none' or not next(texts)) then
        return not next(texts)
    end
    local old_entries, untagged, entries, tagged, n, n_tagged = {}, {}, {}, {}, 0, 0
    for i, old in ipairs(reads.fetch(hash, ids)) do
        local id, text = ids[i], texts[i]
        if old and kind then
            local own, of_limits = tags.split(old)
            text = kind == 'own' and tags.joined(text, of_limits) or kind == 'limits' and tags.joined(own, text) or nil
        end
        if old and old ~= text then
            untagged[#untagged + 1] = id
            for tag in gmatch(old, '%S+') do
                old_entries[#old_entries + 1] = id .. ' ' .. tag
            end
        end
        if text and not (skips_same and old == text) then
            tagged[n_tagged + 1], tagged[n_tagged + 2], n_tagged = id, text, n_tagged + 2
            local at = 1
            repeat -- gmatch costs as much as the rest.
                local blank = find(text, ' ', at, true)
                local tag = at == 1 and not blank and text or sub(text, at, (blank or 0) - 1)
                entries[n + 1], entries[n + 2], n = tags.score_of(tag), id .. ' ' .. tag, n + 2
                at = blank and blank + 1
            until not at
        end
    end
    return send('ZREM', set, old_entries) and send('HDEL', hash, untagged)
        and send('HSET', hash, tagged) and send('ZADD', set, entries)
end

return tags
