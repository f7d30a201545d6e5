-- What follows for others when a task has ended: its
-- children, here and in other groups.
--
-- An id may be deleted and queued again, and a task may begin a new life, while
-- news of the old one is under way. So a child that waits has a mark, `born`, which
-- goes with all that is said for it; and the children of a life that is over are
-- told of that life's end, whatever their parent does since.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local dependencies = {}

dependencies.LINKS_MAX = 250 -- parents that a call tells of their child: 8 us each

local CHILDREN_STEP = 150 -- that a call tells: 20 us each

-- A task is named GROUP/ID where another group may be meant.
function dependencies.own_group(base)
    return string.match(base, '^{[^:]*:(.*)}$')
end

-- GROUP/ID as people write it: groups may be in parts, GROUP~PART.
function dependencies.shown(ref)
    return (string.gsub(string.gsub(ref, '^.*/@', 'batch '), '~%d+/', '/'))
end

-- A parent and what became of it, for the error of its child. status: how it
-- ended, or DELETED, or GONE: of its end nothing is kept.
function dependencies.describe_end(ref, status)
    if status == 'DELETED' then
        return dependencies.shown(ref) .. ', which was deleted'
    elseif status == 'GONE' then
        return dependencies.shown(ref) .. ', of which nothing is left'
    end
    return dependencies.shown(ref) .. ', which ended ' .. status
end

-- A message to another group, delivered by whoever comes by: nobody's script
-- touches two slots. KIND GROUP ID FROM WORD
function dependencies.post(w, now, kind, to, from, word)
    local group, id = string.match(to, '^([^/]+)/(.+)$')
    put(w, 'ZADD', w.base .. keys.MESSAGES, num(now), kind .. ' ' .. group .. ' '
        .. id .. ' ' .. from .. ' ' .. word)
    w.posted = true
end

-- The score in :children of one that is still to be told: its mark below 0. 0: it
-- has none (an older version queued it), and all that is said fits it.
function dependencies.untold(born)
    return born and '-' .. born or '0'
end

-- The parent that `ref` (GROUP/ID) names is to know of its child.
function dependencies.link(w, now, id, r, ref)
    local own = dependencies.own_group(w.base)
    local group, parent = string.match(ref, '^([^/]+)/(.+)$')
    if group == own and not find(parent, '^@') and not r.has_many_parents then -- @NAME is a batch
        put(w, 'ZADD', w.base .. keys.CHILDREN_OF .. parent, dependencies.untold(r.waiting_since),
            own .. '/' .. id)
    else
        dependencies.post(w, now, 'link', ref, own .. '/' .. id,
             r.waiting_since and '@' .. r.waiting_since or '-')
    end
end

-- The parents (GROUP/ID) are to know of their child by messages. So do those in its own
-- part if it has `many`: a call has no time for more than LINKS_MAX. word: as for deliver.
function dependencies.link_later(w, now, id, refs, word)
    local l, at = list(w, 'ZADD', w.base .. keys.MESSAGES), num(now)
    local message, n = format('link %%1 %%2 %s/%s %s', dependencies.own_group(w.base), id, word), #l
    local gsub = string.gsub
    for k = 1, #refs do
        l[n + 1], l[n + 2], n = at, gsub(refs[k], '^([^/]*)/(.*)', message), n + 2
    end
    w.posted = true
end

-- One of the parents of a task has ended. word: as what, and behind an @ the mark
-- of the child that this is for. A batch may add ~MARK to its status: see `decide` in
-- features/batch_home.lua. recs: records that this call has read.
function dependencies.parent_ended(w, id, from, word, now, recs)
    local r = recs[id]
    if w.gone[id] then
        return
    elseif not r then
        r = redis.call('HGET', w.base .. keys.STATE, id)
        if not r then
            return -- what waits has a record
        end
        r = records.decode(r)
        recs[id] = r
    end
    local status, old_end, born = match(word, '^([^@~]*)(~?%d*)@?(.*)$')
    local key = w.base .. keys.PARENTS_OF .. id
    r.heard_from = r.heard_from or {}
    if r.status ~= 'QUEUED' or not r.open_parents or r.heard_from[from]
        -- Also if it is no set: a repair tells that.
        or redis.pcall('SISMEMBER', key, from) ~= 1 then
        return
    elseif born ~= '' and born ~= r.waiting_since then
        -- Meant for an older task of that id. Was that taken for this one there?
        if match(from, '^[^/]+') ~= dependencies.own_group(w.base) or find(from, '/@') or r.has_many_parents then
            dependencies.link(w, now, id, r, from)
        end
        return
    end
    r.heard_from[from] = true
    if r.batch_requeue_mark and find(from, '/@', 1, true)
        and (status == 'GONE' or old_end ~= '' and sub(old_end, 2) ~= r.batch_requeue_mark) then
        status = 'COMPLETED' -- see requeue_task.lua
    end
    if status ~= 'COMPLETED' and not r.run_if_parent_failed then
        moves.leave(w, id, r)
        r.is_swept = now < tonumber(r.doomed_until or 0) -- see postpone_task.lua
        moves.finish(w, id, r, r.is_swept and 'STOPPED' or 'FAILED', now, not r.is_swept
               and '{"error":"it depends on ' .. dependencies.describe_end(from, status) .. '"}')
        return
    end
    put(w, 'SREM', key, from)
    local left = tonumber(r.open_parents) - 1
    if left > 0 then
        r.open_parents = num(left)
        moves.save(w, id, r)
        return
    end
    local before, since = placement.set_of(w.base, r), tonumber(r.waiting_since or 0) -- in us
    r.open_parents, r.waiting_since, r.batch_requeue_mark = nil, nil, nil
    if placement.queued_set(w.base, r) == before then
        moves.save(w, id, r) -- disabled: it stays where it is
        return
    end
    put(w, 'ZREM', before, id)
    -- Only its event needs what was queued, which may be long.
    moves.requeue(w, id, r, r.next, w.told ~= false and reads.small_task(w.base, id),
            math.floor(since / 1000) == r.next and since % 1000
            or turns.turn_in(before, id))
end

-- Their records, all at once. kids: names and scores.
local function read_children(w, kids, recs)
    local ids, own = {}, dependencies.own_group(w.base)
    local prefix = own .. '/'
    for i = 1, #kids, 2 do
        local id = sub(kids[i], #prefix + 1)
        if sub(kids[i], 1, #prefix) == prefix and not recs[id] then
            ids[#ids + 1] = id
        end
    end
    for i, text in ipairs(reads.fetch(w.base .. keys.STATE, ids)) do
        recs[ids[i]] = text and records.decode(text) or nil
    end
end

-- A child of an ended task hears of that. score: its own in :children.
local function tell_child(w, kid, score, from, status, now, recs)
    local born = -tonumber(score)
    local word = born > 0 and status .. '@' .. num(born) or status
    local group, id = string.match(kid, '^([^/]+)/(.+)$')
    if group == dependencies.own_group(w.base) then
        dependencies.parent_ended(w, id, from, word, now, recs)
    else
        dependencies.post(w, now, 'ended', kid, from, word)
    end
end

-- Tell at most `room` children of an ended task; returns how many.
local function tell_children(w, id, status, now, recs, room)
    local key = w.base .. keys.CHILDREN_OF .. id
    local kids = redis.call('ZRANGEBYSCORE', key, '-inf', '0', 'WITHSCORES',
                            'LIMIT', '0', num(room))
    local own = dependencies.own_group(w.base)
    local from = own .. '/' .. id
    read_children(w, kids, recs)
    for i = 1, #kids, 2 do
        put(w, 'ZADD', key, '1', kids[i])
        tell_child(w, kids[i], kids[i + 1], from, status, now, recs)
    end
    if #kids == 2 * room then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), id)
    else
        put(w, 'ZREM', w.base .. keys.ENDINGS, id)
    end
    return #kids / 2
end

-- The same for an ending that has a key of its own, see end_life. Its members go
-- back to the task they are children of, unless that is gone.
local function tell_former_children(w, id, status, entry, now, recs, room)
    local key = w.base .. keys.ENDING_OF .. entry
    local kids = redis.call('ZRANGE', key, '0', num(room - 1), 'WITHSCORES')
    local r = not find(entry, ' GONE', 1, true) and reads.look_up(w.base, id)
    local own = dependencies.own_group(w.base)
    -- LT: not over one that the new life has still to tell.
    local back = {cmd = 'ZADD', key = w.base .. keys.CHILDREN_OF .. id, pass = 3,
                  'LT'}
    read_children(w, kids, recs)
    for i = 1, #kids, 2 do
        put(w, 'ZREM', key, kids[i])
        if tonumber(kids[i + 1]) <= 0 then
            tell_child(w, kids[i], kids[i + 1], own .. '/' .. id, status, now,
                       recs)
        end
        back[#back + 1], back[#back + 2] = '1', kids[i]
    end
    if r and r.has_children and #kids > 0 then
        w.order[#w.order + 1] = back
    end
    if #kids == 2 * room then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), entry)
    else
        put(w, 'ZREM', w.base .. keys.ENDINGS, entry)
    end
    return #kids / 2
end

-- A task begins a new life, or goes. Children that have not been told how this
-- one ended are told now. More of them than a step can tell get a key of their
-- own, with all that belong to this life: `:ending:` and its entry in :endings,
-- ID STATUS MARK, and behind it GONE if the task goes.
-- Call it last, before flush: that key is the first thing written. Returns a
-- refusal if Redis does not let the caller rename keys (an older users.acl).
function dependencies.end_life(w, id, status, now, now_us, is_gone)
    local key = w.base .. keys.CHILDREN_OF .. id
    writer.check_type(key, 'zset')
    local n = redis.call('ZCOUNT', key, '-inf', '0')
    if n == 0 then
        return
    end
    w.family = true
    w.ended[1] = {id, status}
    if n < CHILDREN_STEP then
        return
    end
    local endings, mark = w.base .. keys.ENDINGS, now_us
    local entry
    repeat
        entry = id .. ' ' .. status .. ' ' .. num(mark)
            .. (is_gone and ' GONE' or '')
        mark = mark + 1
    until not redis.call('ZSCORE', endings, entry)
    w.ended[1][3] = entry
    put(w, 'ZREM', endings, id)
    put(w, 'ZADD', endings, num(now), entry)
    writer.check_types(w)
    if redis.pcall('RENAME', key, w.base .. keys.ENDING_OF .. entry).err then
        return redis.error_reply('STATE more tasks depend on it than can be told '
                                 .. 'at once: stop it, and wait until they know')
    end
end

-- What follows when tasks end: bounded, the reaper does the rest.
function dependencies.settle(w, now)
    local recs, room = {}, CHILDREN_STEP
    local i = 1
    while w.ended[i] do
        local id, status, entry = unpack(w.ended[i])
        if room == 0 then
            put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), entry or id)
        elseif entry then
            room = room - tell_former_children(w, id, status, entry, now, recs,
                                               room)
        else
            room = room - tell_children(w, id, status, now, recs, room)
        end
        i = i + 1
    end
end

return dependencies
