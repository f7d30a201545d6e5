-- Says whether something still needs an ended task. Whatever deletes ended tasks asks here, except
-- delete_task for a single task. A task is needed
-- - by a task that depends on it, until that task has ended;
-- - by the workflow that has called it, until that workflow has completed
-- (features/workflows/callers.lua);
-- - by its batch, until the batch and the tasks that wait for it have ended;
-- - by its group's archive, until an archiver has written it (features/retention/archive.lua);
-- - by its own undos, if it has failed and owes them;
-- - by a client that has waited for it, until that client has been woken
-- (features/observing/watch.lua).
--
-- A dependent task that has failed may be requeued, so it counts as not ended until its own time is
-- over. But it does not keep a user from deleting tasks, nor from setting a group's retention.
-- One that owes undos counts as not ended for as long as it does.
--
-- The tasks that may read a result are its *readers*. They are listed in :children:ID, and those of
-- a batch in :after:NAME. A reader that is known to have ended has the score DONE there. A reader
-- or a batch in another part is asked by the message "wanted". It answers "unwanted", or never.
--
-- A deletion by kind asks about a QUEUED task: see must_stay().
--
-- The other functions return nil if nothing needs the task, and otherwise one of three words:
--   NEEDED  something needs it
--   ASKED   another part has been asked, and the task stays until the answer is there
--   MORE    it has more readers than one call can check, and the next call goes on with them
local keys = require 'base.keys'
local num = require('base.numbers').num
local queued = require 'base.queued'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local failures = require 'task.failures'
local kind_of = require('task.kind').of
local phases = require 'task.phases'
local retention = require 'task.retention'
local archive = require 'features.retention.archive'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local watch = require 'features.observing.watch'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local needs = {}

local TOLD, DONE = dependencies.TOLD, dependencies.DONE
local READERS_STEP = 100 -- how many readers of one task a call checks
local DEPENDENTS = 'dependents' -- the word of the message "wanted" if no workflow counts
local BY_USER = 'user'   -- the word of the message "wanted" if a user deletes the task
local UNWANTED = ' unwanted' -- follows a batch's counts in :batched, until they next change

-- Takes a record as text, or a false value for a task that is gone.
local function is_alive(text)
    return text and not ENDED[match(text, '^%u+')]
end

-- `word` is that of the message "wanted".
local function may_read(text, word, now)
    if word == DEPENDENTS and not (text and find(text, ' parents=', 1, true)) then
        return false
    end
    local failed = text and failures.counts_text(text) and records.decode(text)
    return is_alive(text)
        or failed and (phases.owes_undos(failed) or word ~= BY_USER and retention.is_owed(failed, now))
end

local function word_of(w)
    return (w.verb == 'delete_task' or w.is_by_user) and BY_USER or '-'
end

local function ref_of(w, id)
    return dependencies.own_group(w.base) .. '/' .. id
end

-- Checks the readers in the set `key`, which belongs to the task or batch `id`. It adds their
-- number to w.readers_checked. The reader `caller` does not count.
local function by_readers(w, key, id, now, word, caller)
    local refs = redis.call('ZRANGEBYSCORE', key, TOLD, TOLD, 'LIMIT', '0', num(READERS_STEP))
    local own, near, far = ref_of(w, ''), {}, {}
    w.readers_checked = (w.readers_checked or 0) + #refs + 1
    for _, ref in ipairs(refs) do
        if ref ~= caller and find(ref, own, 1, true) == 1 then
            near[#near + 1] = sub(ref, #own + 1)
        elseif ref ~= caller and find(ref, '^[^/ ]+/[^/ ]+$') then
            far[#far + 1] = ref
        end
    end
    local ended, need = {}, far[1] and 'ASKED' or #refs == READERS_STEP and near[1] and 'MORE'
    for i, text in ipairs(reads.fetch(w.base .. keys.STATE, near)) do
        if may_read(text, word, now) then
            need = 'NEEDED'
        else
            ended[#ended + 1] = ref_of(w, near[i])
        end
    end
    if not need then
        return nil -- The set may be deleted in this call, so nothing is written to it.
    end
    for _, ref in ipairs(ended) do
        put(w, 'ZADD', key, DONE, ref)
    end
    for _, ref in ipairs(need == 'ASKED' and far or {}) do
        dependencies.post(w, now, 'wanted', ref, ref_of(w, id), word)
    end
    return need
end

-- A workflow is a reader of each task that it has waited for, and one that repeats never ends. So
-- when the time of a called task `is_over`, only features/workflows/callers.lua decides for
-- workflows.
local function by_children(w, id, r, now, is_over)
    local key = w.base .. keys.CHILDREN_OF .. id
    if redis.call('ZCOUNT', key, '-inf', '0') > 0
        or redis.call('ZSCORE', w.base .. keys.ENDINGS, id) then
        return 'NEEDED' -- Some of them have not heard of its end yet.
    end
    local caller = is_over and r.caller and match(callers.option(r), '^[^@]*')
    return by_readers(w, key, id, now, caller and DEPENDENTS or word_of(w), caller)
end

-- Runs in the home of the batches.
local function by_home(w, name, now, word)
    local b = batch_home.load(w.base, name)
    return b and (not b.ended and 'NEEDED'
                  or by_readers(w, w.base .. keys.AFTER_OF .. name, '@' .. name, now, word))
end

local function by_batch(w, name, now)
    local counts = redis.call('HGET', w.base .. keys.BATCHED, name)
    if counts and batches.decode(counts).pending > 0 then
        return 'NEEDED' -- A member may have come while the answer "unwanted" was on its way.
    elseif not counts or find(counts, UNWANTED, 1, true) then
        return nil
    elseif dependencies.own_group(w.base) == batches.HOME then
        return by_home(w, name, now, word_of(w))
    end
    dependencies.post(w, now, 'wanted', format('%s/@%s', batches.HOME, name),
                      ref_of(w, '@' .. name), word_of(w))
    return 'ASKED'
end

-- Returns whether something needs the ended task: see the top of this file. `is_over` says that
-- the task would otherwise go by its age or by a maximum.
function needs.of(w, id, r, now, is_over)
    if r.undos and phases.owes_undos(r) or archive.needs(w, id)
        or r.woke and watch.is_unheard(w.base, id, r, now) then
        return 'NEEDED'
    elseif r.caller and callers.must_keep(w, id, r, now) then
        return callers.is_near(w.base, r) and 'NEEDED' or 'ASKED'
    end
    if r.batch then
        w.batch_needs = w.batch_needs or {}
        if w.batch_needs[r.batch] == nil then
            w.batch_needs[r.batch] = by_batch(w, r.batch, now) or false
        end
        if w.batch_needs[r.batch] then
            return w.batch_needs[r.batch]
        end
    end
    return r.has_children and by_children(w, id, r, now, is_over) or nil
end

-- Returns a true value if a task that has waited for the ended batch has yet to end.
function needs.of_batch(w, name, now)
    return by_readers(w, w.base .. keys.AFTER_OF .. name, '@' .. name, now, BY_USER)
end

-- Returns true if a batch, a workflow or a dependent task needs the QUEUED task. It asks no other
-- part, and checks one step of readers. Whatever it cannot check counts as a need.
local function is_awaited(base, id, r, is_gone)
    if r.batch or r.caller and callers.may_need(base, r) and not is_gone(callers.is_near(base, r) or '') then
        return true
    elseif not r.has_children then
        return false
    end
    local refs = redis.call('ZRANGE', base .. keys.CHILDREN_OF .. id, '0', num(READERS_STEP))
    local own, near = dependencies.own_group(base) .. '/', {}
    for i, ref in ipairs(refs) do
        if i > READERS_STEP or find(ref, own, 1, true) ~= 1 then
            return true
        end
        near[i] = sub(ref, #own + 1)
    end
    for i, text in ipairs(reads.fetch(base .. keys.STATE, near)) do
        if is_alive(text) and not is_gone(near[i]) then
            return true
        end
    end
    return false
end

-- Returns true if a deletion by kind has to leave the QUEUED task. That also holds for a due task
-- that has waited for its time or its parents, because it has not come with a flood.
-- A dry run passes `is_gone`, which says whether it would have deleted the task with an id.
function needs.must_stay(base, id, r, now, is_gone)
    return (r.parents or queued.is_for_later(id, r)) and kind_of(records.encode(r), 0, now) == 'due'
        or is_awaited(base, id, r, is_gone or function() end)
end

-- Applies the message "wanted", by which `from` asks the task `id`, or the batch @NAME.
function needs.answer(w, id, from, word, now)
    local name = match(id, '^@(.*)')
    if name and not by_home(w, name, now, word)
        or not name and not may_read(redis.call('HGET', w.base .. keys.STATE, id), word, now) then
        dependencies.post(w, now, 'unwanted', from, ref_of(w, id), '-')
    end
end

-- Applies the message "unwanted", which `from` has sent to the task `id`, or to the batch @NAME.
function needs.release(w, id, from, _, now)
    local name = match(id, '^@(.*)')
    if name and find(from, '/@', 1, true) then
        local counts = redis.call('HGET', w.base .. keys.BATCHED, name)
        if counts and not find(counts, UNWANTED, 1, true) then
            put(w, 'HSET', w.base .. keys.BATCHED, name, format('%s%s', counts, UNWANTED))
        end
        return
    end
    local key = name and w.base .. keys.AFTER_OF .. name or w.base .. keys.CHILDREN_OF .. id
    if tonumber(redis.call('ZSCORE', key, from) or 0) == tonumber(TOLD) then
        put(w, 'ZADD', key, DONE, from)
        local score = not name and redis.call('ZSCORE', w.base .. keys.FINISHED, id)
        if score and retention.is_held(tonumber(score)) then -- Let prune look at it again.
            put(w, 'ZADD', w.base .. keys.FINISHED, retention.held_score(now), id)
        end
    end
end

return needs
