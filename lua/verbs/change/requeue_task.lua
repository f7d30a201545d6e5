-- requeue_task: any end state -> QUEUED, due now: a new life. Its last run goes
-- to the history. Failures and losses are counted anew, runs on request. If its
-- stop_time has passed it runs once (with the retries that it has). A task that has
-- ended between two steps goes on waiting.
-- A task with after_batch waits for its batch again. Its field `lenient` has the mark:
-- a batch that had ended badly fails it only if members were requeued with that mark.
-- FLAGS:
-- ARGV[3] id  ARGV[4] 1: count its runs anew
-- ARGV[5] a mark (a number) of this requeueing, or absent: the same mark again
-- (its answer was lost) changes nothing, whatever has become of the task since
-- ARGV[7...] its parents, PART/ID: it waits for those that have not ended
-- ARGV[6] which parents fail it if they have failed: all; or requeued: those with
-- the same mark. Behind a blank "hold": more tasks follow, which may be members of its
-- batch. The task then asks its batch after ten minutes, or at a call with "release" there,
-- which does nothing else
-- Returns now_us, OK, or ONCE: its stop_time has passed; then HELD, or MORE if there are
-- messages to deliver for its parents. Refuses: NOTFOUND, STATE
-- (the status is the last word), EXISTS (another task has its unique key)
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local list = require('base.writer').list
local put = require('base.writer').put
local moves = require 'task.moves'
local series = require 'task.series'
local batches = require 'features.batches'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'
local steps = require 'features.steps'
local unique = require 'features.unique'

local find, format, match, sub = string.find, string.format, string.match, string.sub

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task = reads.look_up(base, id)
    if not r then
        return redis.error_reply('NOTFOUND no such task')
    end
    local HOLD_MS = 600000
    local mark, batch = ARGV[5], batches.awaited_by(task)
    local which, hold = match(ARGV[6] or '', '^(%l*) ?(%l*)')
    local w, ended = hooks.writer(base, 'requeue_task'), r.status

    -- Returns the last word of the reply.
    local function ask_batch()
        local held = dependencies.held_message(w, id, r, batch)
        if hold == 'hold' then
            put(w, 'ZADD', base .. keys.MESSAGES, num(now + HOLD_MS), held)
            return 'HELD'
        end
        put(w, 'ZREM', base .. keys.MESSAGES, held)
        dependencies.link(w, now, id, r, batch)
        return 'MORE'
    end

    if mark and r.requeue_mark == mark or hold == 'release' then
        local more = batch and r.batch_requeue_mark == mark and r.waiting_since
            and (hold == 'hold' and 'HELD' or ask_batch())
        writer.flush(w, now)
        return {num(now_us), r.late and 'ONCE' or 'OK', more or nil}
    end
    if mark and not string.find(mark, '^%d+$') then
        return redis.error_reply('INVALID a mark is a number')
    end
    if #ARGV > 1006 then
        return redis.error_reply('INVALID too many parents')
    end
    for i = 7, #ARGV do
        if not find(ARGV[i], '^[%w_.~-]+/[%w_.:-]+$') then
            return redis.error_reply('INVALID a parent is GROUP/ID')
        end
    end
    if not ENDED[r.status] then
        return redis.error_reply('STATE it is ' .. r.status)
    end

    -- Returns the id and status of a parent here that fails the task at once, or nil.
    local function wait_for_parents()
        local own, counts = dependencies.own_group(base), which == 'all' and 'all' or mark
        local open, near, seen = list(w, 'SADD', base .. keys.PARENTS_OF .. id), {}, {}
        local failed
        local child, is_many = own .. '/' .. id, #ARGV - 6 > dependencies.LINKS_MAX
        r.waiting_since, r.has_many_parents, seen[child] = num(now_us), is_many and '1' or nil, true
        for i = 7, #ARGV do
            local ref = ARGV[i]
            if not seen[ref] and (is_many or find(ref, own .. '/', 1, true) ~= 1) then
                open[#open + 1] = ref
            elseif not seen[ref] then
                near[#near + 1] = sub(ref, #own + 2)
            end
            seen[ref] = true
        end
        if open[1] then
            dependencies.link_later(w, now, id, open, format('@%s@%s', r.waiting_since, counts or ''))
        end
        for i, text in ipairs(reads.fetch(base .. keys.STATE, near)) do
            local parent = near[i]
            text = text or redis.call('ZSCORE', base .. keys.QUEUED, parent)
                and records.encode(reads.look_up(base, parent) or records.fresh(0))
            local status = text and match(text, '^%u+') or 'COMPLETED'
            local fails = ENDED[status] and status ~= 'COMPLETED' and not r.run_if_parent_failed
                and not failed and (counts == 'all' or match(text, ' again=(%d+)') == mark)
            if fails or not ENDED[status] then
                failed = failed or fails and {parent, status}
                open[#open + 1] = own .. '/' .. parent
                put(w, 'ZADD', base .. keys.CHILDREN_OF .. parent, dependencies.untold(r.waiting_since), child)
                if not find(text, ' kids=1', 1, true) then
                    put(w, 'HSET', base .. keys.STATE, parent, text .. ' kids=1')
                end
            end
        end
        open[#open + 1] = batch
        r.open_parents = #open > 0 and num(#open) or nil
        r.waiting_since = r.open_parents and r.waiting_since
        return failed
    end

    local taken = r.unique and unique.take_again(w, id, r, now)
    if taken then
        return taken
    end
    series.reopen(w, id, r)
    r.requeue_mark, r.batch_requeue_mark, r.doomed_until = mark, batch and (mark or '0'), nil
    if r.batch then
        batches.requeue_member(w, r, now)
    end
    if ARGV[4] == '1' then
        r.times_run = nil
    end
    if ARGV[4] == '1' or ended == 'COMPLETED' then -- others go on from their state
        steps.drop(w, id, r)
    end
    r.late = r.stop_time and tonumber(r.stop_time) < now and '1' or nil
    local failed = (ARGV[7] or batch) and wait_for_parents()
    local more = batch and ask_batch()
    moves.requeue(w, id, r, r.awaits and math.max(r.next, now) or now, task, now_us % 1000)
    local refusal = r.has_children and dependencies.end_life(w, id, ended, now, now_us)
    if refusal then
        return refusal
    end
    if failed then
        w.ended[#w.ended + 1], w.family = failed, true
    end
    writer.flush(w, now)
    return {num(now_us), r.late and 'ONCE' or 'OK', more or ARGV[7] and w.posted and 'MORE'}
end
