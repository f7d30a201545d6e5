-- The tasks that an action has selected in one part. The keys expire unless the action goes on.
--
--   :action:TOKEN     hash: id -> the task's *entry*, "STAGE STATUS ROLE INDEX TIE". The field ''
--                     has the number of the last call, the digest of its state, and its reply
--   :todo:TOKEN:LIST  zset: "TIE ID" -> its place in the order. A task stands in the lists of the
--                     phases that it still has to pass
--
-- STAGE is `todo`, `done`, or `left` if the action did not change the task. STATUS is the task's
-- status when it was selected. ROLE is `match`, `named` if it was named by its id, `lone` if it is
-- also a lone child, or `other` if another task has brought it in. INDEX is its place among the ids,
-- and TIE orders equal places.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local dooms = require 'features.ending.dooms'

local format, match = string.format, string.match

local KEPT_MS = '600000'

local selection = {}

function selection.key(c)
    return format('%s%s%s', c.base, keys.ACTION_OF, c.f.token)
end

local function list_key(c, list)
    return format('%s%s%s:%s', c.base, keys.TODO_OF, c.f.token, list)
end

local function decode(id, text)
    local stage, status, role, index, tie = match(text or '', '^(%l+) (%u+) (%l+) (%d+) (%S+)$')
    return stage and {id = id, stage = stage, status = status, role = role, index = index, tie = tie} or false
end

-- Reads the entries of these ids with one command, for selection.entry().
function selection.read(c, ids)
    for i, text in ipairs(c.s.parts[c.part] and reads.fetch(selection.key(c), ids) or {}) do
        c.entries[ids[i]] = c.entries[ids[i]] or decode(ids[i], text)
    end
end

-- Returns the entry of a task, or a false value if it is not selected.
function selection.entry(c, id)
    if c.entries[id] == nil then
        selection.read(c, {id})
    end
    return c.entries[id]
end

-- Notes that the action has written to this part, so that it has to come back and clean up.
function selection.touch(c)
    c.s.parts[c.part] = c.s.parts[c.part] or {lists = {}}
    return c.s.parts[c.part]
end

-- Takes or renews the action's lease on this part (features/ending/dooms.lua). c.s.mark is the mark
-- that a workflow shares with the action that has requeued it, so that lease is left to expire.
function selection.lease(c)
    if not c.has_lease then
        dooms.renew(c.base, c.s.mark or c.mark, c.now)
        c.has_lease, selection.touch(c).is_leased = true, true
    end
end

local function put(c, command, key, a, b)
    local name = format('%s %s', command, key)
    local words = c.writes[name]
    if not words then
        words = {command, key}
        c.writes[name], c.writes[#c.writes + 1] = words, words
    end
    words[#words + 1] = a
    words[#words + 1] = b
end

function selection.save(c, e)
    selection.touch(c)
    c.entries[e.id] = e
    put(c, 'HSET', selection.key(c), e.id, format('%s %s %s %s %s', e.stage, e.status, e.role, e.index, e.tie))
end

function selection.push(c, list, e, place)
    selection.touch(c).lists[list] = true
    put(c, 'ZADD', list_key(c, list), format('%.3f', place), format('%s %s', e.tie, e.id))
end

function selection.remove(c, list, e)
    put(c, 'ZREM', list_key(c, list), format('%s %s', e.tie, e.id))
end

-- Sends what save(), push() and remove() have collected.
function selection.flush(c)
    for _, words in ipairs(c.writes) do
        for i = 3, #words, 1000 do
            redis.call(words[1], words[2], unpack(words, i, math.min(i + 999, #words)))
        end
    end
    c.writes = {}
end

function selection.place_of(c, list, e)
    selection.flush(c)
    return tonumber(redis.call('ZSCORE', list_key(c, list), format('%s %s', e.tie, e.id)) or nil)
end

-- Returns the entries of the first n tasks of a list.
function selection.first(c, list, n)
    selection.flush(c)
    local ids, found = {}, {}
    for i, member in ipairs(redis.call('ZRANGE', list_key(c, list), '0', num(n - 1))) do
        ids[i] = match(member, ' (.*)$')
    end
    selection.read(c, ids)
    for _, id in ipairs(ids) do
        found[#found + 1] = c.entries[id] or nil
    end
    return found
end

-- Keeps the keys of this part for a further ten minutes.
function selection.keep(c)
    redis.call('PEXPIRE', selection.key(c), KEPT_MS)
    for list in pairs(c.s.parts[c.part].lists) do
        redis.call('PEXPIRE', list_key(c, list), KEPT_MS)
    end
end

function selection.delete(c)
    for list in pairs(c.s.parts[c.part].lists) do
        redis.call('UNLINK', list_key(c, list))
    end
    redis.call('UNLINK', selection.key(c), format('%s%s%s', c.base, keys.HOLD_OF, c.mark))
    c.s.parts[c.part] = nil
end

return selection
