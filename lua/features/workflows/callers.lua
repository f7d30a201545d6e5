-- Links a workflow, the *caller*, with the tasks that it has called. The manual calls these its
-- children. features/workflows/call_stops.lua stops them.
--
-- A called task has the field `caller`, PART/ID@LIFE[.CALL]. LIFE is the caller's field `life`,
-- which the caller loses with its journal. CALL is the number of the call (see call_number), and is
-- left out if it is 0. The link serves three rules:
-- - A called task is stopped with its caller, or when a requeue cuts its call out of the journal,
--   unless it is detached. For that it *announces* itself whenever it is queued. The caller then adds
--   "PART/ID TIME" to the set :called:ID@LIFE, with the time of the announcement. The score is CALL,
--   SETTLED, AWAITED or LATE. It is also stopped when its call ends early or stays open at the
--   caller's end (features/workflows/open_calls.lua).
-- - A user's deletion of the caller deletes the tasks in that set (features/ending/deleting.lua).
-- So the set
--   stays for as long as that life lasts.
-- - A called task is not pruned while its caller may still need its result. prune asks the caller.
--
-- A caller in another part is reached by the messages "called" and "needed", and answers with
-- "stop" and "freed": see verbs/duties/deliver.lua.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local put = require('base.writer').put
local moves = require 'task.moves'
local phases = require 'task.phases'
local placement = require 'task.placement'
local dependencies = require 'features.links.dependencies'
local open_calls = require 'features.workflows.open_calls'

local format, match, sub = string.format, string.match, string.sub

local FIELD_MAX = 140 -- Workers refuse a record with a much longer field.
local CUTS_MAX = 999  -- CALL has at most seven digits.

local callers = {}

-- A workflow that ends in one of these states stops its called tasks. After a bug they go on, so
-- that a requeue finds their results.
callers.STOPPING = {STOPPED = true, EXPIRED = true}

-- The scores of a task that its caller has stopped already, of one for whose end it also waits or
-- has waited, and of one that was announced after its caller had completed.
callers.SETTLED, callers.AWAITED, callers.LATE = '-1', '-2', '100000000'

-- Returns the number of the call at `index` of a journal that has been cut so many times. A call
-- that takes the index of a forgotten one gets another number.
function callers.call_number(cuts, index)
    return cuts * bounds.STEPS_MAX + index
end

-- Returns the option `caller` for the tasks of the call at `index`, which may be nil. Returns '' if
-- the workflow has no call yet.
function callers.word(base, id, r, index)
    if not r.life then
        return ''
    end
    local call = index and callers.call_number(r.cuts or 0, index) or 0
    return format(call > 0 and '%s/%s@%s.%d' or '%s/%s@%s', dependencies.own_group(base), id,
                  r.life, call)
end

-- Spreads a long option `caller` over two fields of a new record.
function callers.fit(r)
    if #r.caller > FIELD_MAX then
        r.caller, r.caller_rest = sub(r.caller, 1, FIELD_MAX), sub(r.caller, FIELD_MAX + 1)
    end
end

-- Returns the whole option `caller` of a task, or nil.
function callers.option(r)
    return r.caller and r.caller .. (r.caller_rest or '')
end

-- Returns true if the task was called by the workflow with the ref `from`, in that life.
function callers.is_called_by(r, from, life)
    return match(callers.option(r) or '', '^.*@%d+') == format('%s@%s', from, life)
end

function callers.key(base, id, life)
    return base .. keys.CALLED_OF .. format('%s@%s', id, life)
end

-- Returns the entry of :endings that stands for the called tasks of one life.
function callers.entry(id, life)
    return format('%s CALLED %s', id, life)
end

-- Returns the entry of :endings that stands for the called tasks that are to be deleted. Without
-- `life`, it stands for the called task `id` itself.
function callers.deletion_entry(id, life)
    return format('%s DROPPED %s', id, life or '0')
end

-- Returns the record of the workflow `id` if it is in that life, or else a false value.
function callers.find(base, id, life)
    local text = redis.call('HGET', base .. keys.STATE, id)
    local r = text and records.decode(text)
    return r and r.life == life and r
end

-- Takes what find() has returned. Returns true if that workflow wants no called task to run.
function callers.is_over(r)
    return not r or r.status == 'COMPLETED' or callers.STOPPING[r.status] or phases.has_turned_back(r)
end

-- For such a workflow, returns the lowest score of the tasks that it still has to stop.
function callers.first_unwanted(r)
    return r and r.status == 'COMPLETED' and callers.LATE or '0'
end

-- Returns PART/ID of the task's caller, its life, its id if it is in this part, and CALL.
local function caller_of(base, r)
    local ref, part, id, life, call = match(callers.option(r), '^(([^/]+)/(.+))@(%d+)%.?(%d*)$')
    return ref, life, part == dependencies.own_group(base) and id, tonumber(call or '') or 0
end

callers.read = caller_of

local function ref_of(base, id)
    return format('%s/%s', dependencies.own_group(base), id)
end

-- ---- Stopping ---------------------------------------------------------------------

-- Has the flush stop those called tasks of one life that the workflow does not want any more. The
-- verb settle stops those for which this call has no time.
function callers.stop_all(w, id, life)
    put(w, 'ZADD', w.base .. keys.ENDINGS, '0', callers.entry(id, life))
    callers.go_on_stopping(w, id, life)
end

-- Does the same for a life that has its entry in :endings already.
function callers.go_on_stopping(w, id, life)
    w.abandoned = w.abandoned or {}
    w.abandoned[#w.abandoned + 1] = {id, life}
    w.demands[callers.key(w.base, id, life)], w.must_settle = 'zset', true
end

-- Called when a workflow is stopped, is deleted or starts over.
function callers.abandon(w, id, r)
    if r.life and r.status ~= 'COMPLETED' then
        callers.stop_all(w, id, r.life)
    elseif r.life then
        callers.forget(w, id, r)
    end
end

-- Called when a requeue makes the workflow forget its steps from `index` on. This stops the tasks
-- of those steps.
function callers.cut(w, id, r, index)
    if r.life then
        r.cuts, r.cut_index = num(math.min((r.cuts or 0) + 1, CUTS_MAX)), num(index)
        callers.stop_all(w, id, r.life)
    end
end

-- Returns true if the workflow's last cut has made it forget the call with this number.
function callers.is_forgotten(r, call)
    return r.cuts and call < callers.call_number(r.cuts, 0)
        and call % bounds.STEPS_MAX >= tonumber(r.cut_index)
end

-- Called when a life of the workflow is over whose run has completed. The tasks that it has called
-- go on, unless a call is still open.
function callers.forget(w, id, r)
    if r.life and open_calls.read(w.base, id, r)[1] then
        callers.stop_all(w, id, r.life)
    elseif r.life and not w.deletes_called then
        put(w, 'UNLINK', callers.key(w.base, id, r.life))
    end
end

local function has_stopped_call(base, id, r, call)
    for _, index in ipairs(open_calls.stopped(base, id, r)) do
        if index == call % bounds.STEPS_MAX then
            return true
        end
    end
end

-- Takes what find() has returned for a workflow that is over. Returns true if that workflow stops a
-- task that has announced itself at the time `at`.
local function stops_latecomer(r, at, is_new)
    if r and r.status == 'COMPLETED' then
        -- Only a worker that has lost the workflow queues a task after its end.
        return is_new and at > r.stop
    end
    -- A task that was requeued after the end is left alone: a user wants it to run by itself.
    return is_new or r and at < r.stop
end

-- Notes that the tasks in `refs`, of the call with the number `call`, have announced themselves to
-- the workflow `id` at the time `at`. `is_new` is false for a task that was requeued.
function callers.note(w, id, life, call, refs, at, is_new)
    local r = callers.find(w.base, id, life)
    local is_over = callers.is_over(r)
    local is_unwanted = is_new and r and has_stopped_call(w.base, id, r, call)
    if is_over and not is_unwanted and not stops_latecomer(r, tonumber(at), is_new) then
        return
    end
    local key = callers.key(w.base, id, life)
    local score = r and r.status == 'COMPLETED' and callers.LATE or num(call)
    for _, ref in ipairs(refs) do
        put(w, 'ZADD', key, score, format('%s %s', ref, at))
    end
    if is_over or is_unwanted or is_new and callers.is_forgotten(r, call) then
        callers.stop_all(w, id, life)
    end
end

-- Notes the tasks in other parts for which the call at `index` waits. Their announcements may still be
-- under way when the workflow is stopped, and it has to wait for their ends all the same.
function callers.expect(w, id, r, index, refs)
    local key, score = callers.key(w.base, id, r.life), num(callers.call_number(r.cuts or 0, index))
    for _, ref in ipairs(refs) do
        put(w, 'ZADD', key, score, format('%s 0', ref))
    end
end

-- Announces the tasks with these ids to their caller. They all have the options of the record `r`.
function callers.announce(w, ids, r, now)
    local ref, life, near, call = caller_of(w.base, r)
    if r.detached or not ref then
        return
    end
    local at, refs = r.called_at or num(now), {}
    local word = format('%s.%d@%s%s', life, call, at, r.called_at and '@again' or '')
    for i, id in ipairs(ids) do
        refs[i] = ref_of(w.base, id)
        if not near then
            dependencies.post(w, now, 'called', ref, refs[i], word)
        end
    end
    if near then
        callers.note(w, near, life, call, refs, at, not r.called_at)
    end
end

-- Announces a called task that is being requeued, with a later time than ever before.
function callers.announce_again(w, id, r, now)
    r.called_at, r.is_released = num(math.max(now, tonumber(r.called_at or 0)) + 1), nil
    r.is_dropped = nil
    callers.announce(w, {id}, r, now)
end

-- ---- Keeping ----------------------------------------------------------------------

local function needs_results(base, id, life)
    local r = callers.find(base, id, life)
    return r and r.status ~= 'COMPLETED'
end

-- Called when a duplicate with the option `caller` (or nil) is told that the task `id` will do its
-- work. No single workflow may stop that task any more. It is kept for the new caller, unless it is
-- still kept for another.
function callers.share(w, id, caller)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id))
    if caller == callers.option(r) then
        return
    end
    local _, life, near = caller_of(w.base, r.caller and r or {caller = ''})
    if caller and (not r.caller or r.is_released
                   or near and not needs_results(w.base, near, life)) then
        r.caller, r.caller_rest, r.is_released = caller, nil, nil
        callers.fit(r)
    end
    r.detached = '1'
    moves.save(w, id, r)
end

-- Returns a true value if the task's caller is in this part.
function callers.is_near(base, r)
    local _, _, near = caller_of(base, r)
    return near
end

-- Returns a true value if the task's caller needs its result, or is in another part.
function callers.may_need(base, r)
    local ref, life, near = caller_of(base, r)
    return ref and (not near or needs_results(base, near, life))
end

-- Returns true if the ended task has to stay for its caller. A caller in another part is asked, and
-- the task stays until the answer is there.
function callers.must_keep(w, id, r, now)
    local ref, life, near = caller_of(w.base, r)
    if r.is_released or not ref then
        return false
    elseif not near then
        dependencies.post(w, now, 'needed', ref, ref_of(w.base, id), life)
        return true
    end
    w.needing = w.needing or {} -- caller -> whether it needs its called tasks
    local caller = callers.option(r)
    if w.needing[caller] == nil then
        w.needing[caller] = needs_results(w.base, near, life) or false
    end
    return w.needing[caller]
end

-- Applies the message "needed", by which the task `from` asks the workflow `id`.
function callers.answer(w, id, from, life, now)
    if not needs_results(w.base, id, life) then
        dependencies.post(w, now, 'freed', from, ref_of(w.base, id), life)
    end
end

-- Applies the message "freed", and lets prune delete the task.
function callers.release(w, id, from, life)
    local r = records.decode(redis.call('HGET', w.base .. keys.STATE, id) or '')
    if records.ENDED[r.status] and callers.is_called_by(r, from, life) then
        r.is_released = '1'
        moves.save(w, id, r)
        put(w, 'ZADD', w.base .. keys.FINISHED, num(placement.score_of(r)), id)
    end
end

return callers
