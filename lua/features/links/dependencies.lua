-- Tells the *children* of a task, the tasks that depend on it, how it has ended. A child is
-- queued when its last parent has completed, and fails when a parent does not complete.
-- features/links/parents.lua makes the links when a child is created.
--
-- A parent and its child may be in different groups, or in different parts of a group. So
-- each names the other by a *ref*, GROUP/ID. No script may touch two parts, so it sends a
-- message instead. Clients, workers and the reaper carry the messages to the verb deliver.
--
-- Keys:
--   :parents:ID    the refs of the parents for which the task still waits
--   :children:ID   the refs of its children. The score is 1 if the child has been told of the
--                  end, 2 if it is known to have ended, too, and otherwise 0 or less: see untold()
--   :endings       the ended tasks whose children have not all been told yet
--   :ending:ENTRY  the children of a life that is over: see end_life()
--   :messages      the messages to other groups and parts: see post()
--
-- Fields of a record: has_children in a parent, and open_parents, waiting_since and
-- has_many_parents in a child. A workflow waits for the tasks that it has called as a child waits
-- for its parents, but begins to do so while it runs. It has the field `joins` then, and goes on
-- however they end.
--
-- A task begins a new *life* when it is requeued, or when its id is deleted and queued again.
-- Messages about the old life may still be under way then.
--
-- The rule that must not break: news about one life never affects another. So all news for a
-- child carries the child's waiting_since, the time when it began to wait, which differs in each
-- life. Also, when a parent begins a new life, its waiting children are still told how the old life
-- ended.
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local turns = require 'base.turns'
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local placement = require 'task.placement'
local dooms = require 'features.ending.dooms'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local dependencies = {}

local EARLY_WAKINGS_MAX = 50

-- How many parents a call tells directly about their new child. Each costs 8 us.
dependencies.LINKS_MAX = 250

-- A workflow waits for at most so many called tasks at a time, and then for the others.
dependencies.AWAITED_MAX = 1000

local CHILDREN_STEP = 150 -- how many children a call tells; each costs 20 us

-- The scores in :children of a child that has been told, and of one that does not need its parent
-- any more (features/retention/needs.lua).
dependencies.TOLD, dependencies.DONE = '1', '2'
local TOLD = dependencies.TOLD

-- Returns the name of the group that has this base. Parts other than the first are called
-- GROUP~PART.
dependencies.own_group = memo.of(function(base)
    return string.match(base, '^{[^:]*:(.*)}$')
end)

-- Returns a ref as users write it: without the number of a part, and "batch NAME" for a
-- batch.
function dependencies.shown(ref)
    return (string.gsub(string.gsub(ref, '^.*/@', 'batch '), '~%d+/', '/'))
end

-- Returns the words for a parent and its end, which go into the error of its child. `status`
-- is an end state, DELETED, or GONE if nothing is known about the parent any more.
function dependencies.describe_end(ref, status)
    if status == 'DELETED' then
        return dependencies.shown(ref) .. ', which was deleted'
    elseif status == 'GONE' then
        return dependencies.shown(ref) .. ', of which nothing is left'
    end
    return dependencies.shown(ref) .. ', which ended ' .. status
end

-- Returns the word that tells the children of an ended task how it has ended.
function dependencies.end_word(r)
    return r.step_count and phases.is_unclean(r) and format('%s~0', r.status) or r.status
end

-- Notes in the record of a workflow if such a word says that its called task `ref` is unclean.
function dependencies.note_unclean(r, ref, word)
    if find(word, '~', 1, true) then
        r.unclean_child = r.unclean_child or sub(dependencies.shown(ref), -140)
    end
end

-- Sends a message to the task with the ref `to`. verbs/duties/deliver.lua lists each `kind` of
-- message, and what its argument `word` means. The message waits in :messages as "KIND GROUP ID
-- FROM WORD".
function dependencies.post(w, now, kind, to, from, word)
    local group, id = string.match(to, '^([^/]+)/(.+)$')
    put(w, 'ZADD', w.base .. keys.MESSAGES, num(now), kind .. ' ' .. group .. ' '
        .. id .. ' ' .. from .. ' ' .. word)
    w.posted = true
end

-- Returns the score in :children for a child that has not been told of its parent's end. `since`
-- is the child's waiting_since, and the score is that number with a minus sign. A child that an
-- older version has queued has no waiting_since. It gets the score 0, and accepts news about any
-- of its lives.
function dependencies.untold(since)
    return since and '-' .. since or '0'
end

-- Tells the parent `ref` that the task `id` waits for it. A parent in another part learns that
-- by a message. A message is also used if the parent is a batch, or if the task has very many
-- parents.
function dependencies.link(w, now, id, r, ref)
    local own = dependencies.own_group(w.base)
    local group, parent = string.match(ref, '^([^/]+)/(.+)$')
    local is_batch = find(parent or '', '^@')
    if group == own and not is_batch and not r.has_many_parents then
        put(w, 'ZADD', w.base .. keys.CHILDREN_OF .. parent, dependencies.untold(r.waiting_since),
            own .. '/' .. id)
    else
        dependencies.post(w, now, 'link', ref, own .. '/' .. id,
                          r.waiting_since and '@' .. r.waiting_since or '-')
    end
end

-- Notes at a parent in this part that `child` waits for it. `record` is the parent's record as
-- text. There may be hundreds of parents, so the function does not decode the record. It adds
-- the field has_children as text, which is kids=1. That stands before a caller, so that a called task
-- stays simple (task/simple.lua). With `is_told`, the parent has ended, and the child only needs its
-- result.
function dependencies.add_child(w, parent, record, child, waiting_since, is_told)
    put(w, 'ZADD', w.base .. keys.CHILDREN_OF .. parent,
        is_told and TOLD or dependencies.untold(waiting_since), child)
    if not find(record, ' kids=1', 1, true) then
        local at = find(record, ' caller=', 1, true)
        put(w, 'HSET', w.base .. keys.STATE, parent,
            at and sub(record, 1, at - 1) .. ' kids=1' .. sub(record, at) or record .. ' kids=1')
    end
end

-- Returns the message that links a requeued task to the batch for which it waits.
-- requeue_task delays this message while it requeues further tasks, which may be members of
-- that batch.
function dependencies.held_message(w, id, r, batch)
    return format('link %s %s/%s @%s@held', string.gsub(batch, '/', ' '),
                  dependencies.own_group(w.base), id, r.waiting_since)
end

-- Returns true if the task's link to the parent `ref` is still delayed by requeue_task (see
-- held_message).
local function is_link_held(w, id, r, ref, now)
    local due = r.batch_requeue_mark
        and redis.call('ZSCORE', w.base .. keys.MESSAGES, dependencies.held_message(w, id, r, ref))
    return due and (tonumber(due) > now or dooms.lease_of(w.base, r.batch_requeue_mark, now))
end

-- Sends a message "link" with `word` to each of the parents in `refs`. This does what post()
-- does, but is quicker for many parents.
function dependencies.link_later(w, now, id, refs, word)
    local l, at = list(w, 'ZADD', w.base .. keys.MESSAGES), num(now)
    local message = format('link %%1 %%2 %s/%s %s', dependencies.own_group(w.base), id, word)
    local n, gsub = #l, string.gsub
    for k = 1, #refs do
        l[n + 1], l[n + 2], n = at, gsub(refs[k], '^([^/]*)/(.*)', message), n + 2
    end
    w.posted = true
end

-- Returns a true value if the end of any called task wakes the workflow, because a branch may
-- then go on. Each waking costs a replay, so with many tasks it waits until few are left.
function dependencies.wakes_early(r)
    return r.joins and r.has_branches and not r.clears and tonumber(r.open_parents) <= EARLY_WAKINGS_MAX
end

-- Returns when a workflow is due whose called task `from` has ended a run. If its own sleep or wait
-- has ended too, that is a time which puts it first in its queue, and so before its other called
-- tasks. It passes only after such a run in its own group. If it passed after each sleep, it could
-- keep its called tasks from ever running. If it passed after each run, each would cost a replay.
--
-- The workflow has begun, so that time only gives it a place. The earliest place is one ms before
-- its start_time, because it may have queued its called tasks in the ms in which it began.
local function listener_due(w, r, from, now)
    local may_pass = tonumber(r.wait_until or math.huge) <= now
        and not (r.limits or r.parked or r.disabled)
        and match(from, '^[^~/]+') == match(dependencies.own_group(w.base), '^[^~]+')
    local first = may_pass and ranges.first_score((placement.queued_set(w.base, r)))
    local earliest = math.max(tonumber(r.start_time or 0) - 1, 0)
    return math.min(r.next, now, first and math.max(first - 1, earliest) or now)
end

-- Makes a workflow due that listens for the ends of its called tasks
-- (features/workflows/workflows.lua).
local function wake_listener(w, id, r, from, now)
    local due = r.status == 'QUEUED' and listener_due(w, r, from, now)
    if due and (due < r.next or r.own_limits) then
        r.wanted_until = r.own_limits and '0' -- See features/limits/step_waits.lua.
        local task = r.parked and redis.call('HGET', w.base .. keys.TASK, id)
            or reads.small_task(w.base, id)
        moves.leave(w, id, r, task)
        moves.requeue(w, id, r, due, task)
    end
end

-- Tells the task `id` that its parent `from` has ended. The task then fails, waits for its
-- other parents, or enters its queue. If the task has heard this before, nothing changes.
--
-- `word` is "STATUS[~REQUEUE][@SINCE]". SINCE is the child's waiting_since, and says for which
-- life of the child the news is meant. A batch adds ~REQUEUE (see decide in
-- features/links/batch_home.lua), and so does end_word(). `cache` holds the records that this call has read, by id.
function dependencies.parent_ended(w, id, from, word, now, cache)
    local r = cache[id]
    if w.gone[id] then
        return
    elseif not r then
        r = redis.call('HGET', w.base .. keys.STATE, id)
        if not r then
            return -- A task that waits always has a record.
        end
        r = records.decode(r)
        cache[id] = r
    end
    local status, requeue, since = match(word, '^([^@~]*)(~?%d*)@?(.*)$')
    local key = w.base .. keys.PARENTS_OF .. id
    r.heard_from = r.heard_from or {}
    if r.listens then
        wake_listener(w, id, r, from, now)
        return
    elseif r.status ~= 'QUEUED' and not r.joins or not r.open_parents or r.heard_from[from]
        -- pcall ignores a key of the wrong type, which fsck reports.
        or redis.pcall('SISMEMBER', key, from) ~= 1 then
        return
    elseif since ~= '' and since ~= r.waiting_since then
        -- The news is for an earlier life of this task, so ignore it. But a parent that is linked
        -- by messages may now believe that it has told this child, and would never tell it again.
        -- So send that parent a new link. The exception is a link that requeue_task is still
        -- holding back, which must not be sent early.
        local is_far = match(from, '^[^/]+') ~= dependencies.own_group(w.base)
            or find(from, '/@') or r.has_many_parents
        if is_far and not is_link_held(w, id, r, from, now) then
            dependencies.link(w, now, id, r, from)
        end
        return
    end
    r.heard_from[from] = true
    if r.batch_requeue_mark and find(from, '/@', 1, true)
        and (status == 'GONE' or requeue ~= '' and sub(requeue, 2) ~= r.batch_requeue_mark) then
        -- The parent is a batch that is gone, or whose failure dates from before this task was
        -- requeued. The user has requeued the task knowing that, so let it run.
        status = 'COMPLETED'
    end
    local is_doomed = r.status == 'QUEUED' and not r.ending and dooms.ends_at(w.base, r, now)
    if is_doomed or status ~= 'COMPLETED' and not r.run_if_parent_failed and not r.joins then
        moves.leave(w, id, r)
        if is_doomed then
            moves.finish(w, id, r, 'STOPPED', now)
        else
            moves.finish(w, id, r, 'FAILED', now, '{"error":"it depends on '
                         .. dependencies.describe_end(from, status) .. '"}')
        end
        return
    end
    put(w, 'SREM', key, from)
    local left = tonumber(r.open_parents) - 1
    if r.clears then
        dependencies.note_unclean(r, from, word)
    elseif r.joins and r.waits_at and r.status == 'RUNNING' then
        r.wait_until = '0' -- Its pause must not wait for other steps.
    elseif r.status == 'QUEUED' and dependencies.wakes_early(r) then
        put(w, 'UNLINK', key)
        left = 0
    end
    if left > 0 then
        r.open_parents = num(left)
        moves.save(w, id, r)
        return
    elseif r.clears then
        w.hooks.after_children(w, id, r, now)
        return
    end
    local old_set, since_us = placement.set_of(w.base, r), tonumber(r.waiting_since or 0)
    r.open_parents, r.waiting_since, r.batch_requeue_mark, r.joins = nil, nil, nil, nil
    if placement.set_of(w.base, r) == old_set then
        moves.save(w, id, r) -- The task is disabled or still running, and stays where it is.
        return
    end
    put(w, 'ZREM', old_set, id)
    -- Only the event needs the payload, so it is not read if events are off.
    local task = w.events ~= false and reads.small_task(w.base, id)
    -- Give the task a turn (base/turns.lua), so that tasks that were queued in the same ms keep
    -- their order. If the task was due when it was queued, the microseconds of its waiting_since
    -- give that order.
    local turn = math.floor(since_us / 1000) == r.next and since_us % 1000
        or turns.turn_in(old_set, id)
    moves.requeue(w, id, r, r.next, task, turn)
end

-- Reads the records of the children in this part into `cache`, with one command. `children`
-- is a flat list of ref and score. A single child is left to parent_ended(), which reads it with
-- a cheaper command.
local function read_children(w, children, cache)
    if #children <= 2 then
        return
    end
    local ids, own = {}, dependencies.own_group(w.base)
    local prefix = own .. '/'
    for i = 1, #children, 2 do
        local id = sub(children[i], #prefix + 1)
        if sub(children[i], 1, #prefix) == prefix and not cache[id] then
            ids[#ids + 1] = id
        end
    end
    for i, text in ipairs(reads.fetch(w.base .. keys.STATE, ids)) do
        cache[ids[i]] = text and records.decode(text) or nil
    end
end

-- Tells one child that its parent `from` has ended. `score` is the child's score in
-- :children.
local function tell_child(w, child, score, from, status, now, cache)
    local since = -score
    local word = since > 0 and status .. '@' .. format('%d', since) or status
    local own = dependencies.own_group(w.base)
    if find(child, own .. '/', 1, true) == 1 then
        dependencies.parent_ended(w, sub(child, #own + 2), from, word, now, cache)
    else
        dependencies.post(w, now, 'ended', child, from, word)
    end
end

-- Tells at most `room` children of an ended task, and returns how many. If there may be more,
-- the task stays in :endings for the verb settle. The oldest children hear first, because a
-- limit with running=1 promises to run tasks in the order in which they were queued.
local function tell_children(w, id, status, now, cache, room)
    local key = w.base .. keys.CHILDREN_OF .. id
    local children = redis.call('ZRANGE', key, '0', '-inf', 'BYSCORE', 'REV',
                                'LIMIT', '0', num(room), 'WITHSCORES')
    local own = dependencies.own_group(w.base)
    local from = own .. '/' .. id
    read_children(w, children, cache)
    for i = 1, #children, 2 do
        put(w, 'ZADD', key, TOLD, children[i])
        tell_child(w, children[i], children[i + 1], from, status, now, cache)
    end
    if #children == 2 * room then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), id)
    else
        put(w, 'ZREM', w.base .. keys.ENDINGS, id)
    end
    return #children / 2
end

-- Works like tell_children, for children that end_life() has moved to :ending:ENTRY. These
-- children then return to the parent's :children with the score TOLD, unless the parent has
-- been deleted.
local function tell_former_children(w, id, status, entry, now, cache, room)
    local key = w.base .. keys.ENDING_OF .. entry
    local children = redis.call('ZRANGE', key, '0', num(room - 1), 'WITHSCORES')
    local r = not find(entry, ' GONE', 1, true) and reads.look_up(w.base, id)
    local own = dependencies.own_group(w.base)
    -- A child may already wait for the parent's new life, and so be in :children with a score of
    -- 0 or less. ZADD with LT never raises a score, so such a child is not set to TOLD.
    local back = {cmd = 'ZADD', key = w.base .. keys.CHILDREN_OF .. id, pass = writer.ADDITIONS,
                  'LT'}
    read_children(w, children, cache)
    for i = 1, #children, 2 do
        put(w, 'ZREM', key, children[i])
        if tonumber(children[i + 1]) <= 0 then
            tell_child(w, children[i], children[i + 1], own .. '/' .. id, status, now, cache)
        end
        back[#back + 1], back[#back + 2] = TOLD, children[i]
    end
    if r and r.has_children and #children > 0 then
        w.order[#w.order + 1] = back
    end
    if #children == 2 * room then
        put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), entry)
    else
        put(w, 'ZREM', w.base .. keys.ENDINGS, entry)
    end
    return #children / 2
end

-- Ends a life of a parent, because the task is requeued or, with `is_gone`, deleted.
-- Children that have not heard how this life ended hear it in this call.
--
-- If there are too many such children for one call, the whole set :children:ID is renamed to
-- :ending:ENTRY, and the verb settle tells them. ENTRY is "ID STATUS NUMBER[ GONE]", and is
-- listed in :endings. The renaming happens at once, so call this last before the flush.
function dependencies.end_life(w, id, status, now, now_us, is_gone)
    local key = w.base .. keys.CHILDREN_OF .. id
    writer.check_type(key, 'zset')
    local n = redis.call('ZCOUNT', key, '-inf', '0')
    if n == 0 then
        return
    end
    w.must_settle = true
    w.ended[1] = {id, status}
    if n < CHILDREN_STEP then
        return
    end
    local endings, number = w.base .. keys.ENDINGS, now_us
    local entry
    repeat
        entry = id .. ' ' .. status .. ' ' .. num(number)
            .. (is_gone and ' GONE' or '')
        number = number + 1
    until not redis.call('ZSCORE', endings, entry)
    w.ended[1][3] = entry
    put(w, 'ZREM', endings, id)
    put(w, 'ZADD', endings, num(now), entry)
    writer.check_types(w)
    redis.call('RENAME', key, w.base .. keys.ENDING_OF .. entry)
end

-- Tells the children of the tasks in w.ended, a list of {id, status, entry}. `entry` is present
-- only if the children have been moved to :ending:ENTRY, by end_life() or because a batch has
-- ended. A child that fails joins the list, so this follows whole chains. After CHILDREN_STEP
-- children, the rest is left in :endings.
function dependencies.settle(w, now)
    local cache, room = {}, CHILDREN_STEP
    local i = 1
    while w.ended[i] do
        local id, status, entry = unpack(w.ended[i])
        if room == 0 then
            put(w, 'ZADD', w.base .. keys.ENDINGS, num(now), entry or id)
        elseif entry then
            room = room - tell_former_children(w, id, status, entry, now, cache, room)
        else
            room = room - tell_children(w, id, status, now, cache, room)
        end
        i = i + 1
    end
    -- These are the callers of tasks that have paused or will be retried.
    for _, id in ipairs(not w.abandoned and w.callers_of_runs or {}) do
        local r = cache[id] or records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
        cache[id] = r
        if r.listens and not w.gone[id] and tonumber(r.wait_until or math.huge) <= now then
            wake_listener(w, id, r, dependencies.own_group(w.base), now)
        end
    end
end

return dependencies
