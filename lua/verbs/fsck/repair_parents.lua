-- repair_parents: whom a QUEUED task waits for, anew from what was queued: those
-- that have COMPLETED are not waited for, one that ended otherwise fails it, and
-- those in other groups are asked (a message) and answer.
-- FLAGS: allow-oom
-- ARGV[3] id  ARGV[4...] all it was to wait for: GROUP/ID
-- Returns now_us, WAITS, RELEASED or FAILED; OK: it does not wait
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
local placement = require 'task.placement'
local dependencies = require 'features.dependencies'
local hooks = require 'features.hooks'
local kept_ids = require 'features.kept_ids'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local record = redis.call('HGET', base .. keys.STATE, id)
    local r = record and redis.call('HSTRLEN', base .. keys.TASK, id) > 1
        and records.decode(record)
    if not r or r.status ~= 'QUEUED' or not r.open_parents or r.copy_of then
        return {num(now_us), 'OK'}
    end

    -- The record of a parent as text, also of one of which only that is left; '': it
    -- has none.
    local function record_of_parent(parent)
        return redis.call('HGET', base .. keys.STATE, parent)
            or redis.call('HSTRLEN', base .. keys.TASK, parent) > 1 and ''
            or (kept_ids.kept_record(base, kept_ids.hours_of(base, now), parent))
    end

    local own, key = dependencies.own_group(base), base .. keys.PARENTS_OF .. id
    local w, open, seen, gone, failed = hooks.writer(base, 'repair_parents'), {}, {}, nil, nil
    local changed, near = {}, {} -- near: ids of those in this group
    for i = 4, #ARGV do
        local ref = ARGV[i]
        local group, parent = string.match(ref, '^([%w_.~-]+)/(@?[%w_.:-]+)$')
        if not group then
            return redis.error_reply('INVALID not GROUP/ID: ' .. num(i))
        end
        if seen[ref] then
            -- named twice
        elseif group ~= own or find(parent, '^@') then -- or a batch
            open[#open + 1] = ref
        else
            local text = record_of_parent(parent)
            local status = text and match(text, '^%u*')
            if not text then
                gone = gone or ref
            elseif not ENDED[status] then
                open[#open + 1], near[ref] = ref, parent
                if not find(text, ' kids=1', 1, true) then
                    local p = text ~= '' and records.decode(text) or records.fresh(
                        redis.call('ZSCORE', base .. keys.QUEUED, parent) or 0,
                        reads.small_task(base, parent))
                    p.has_children = '1'
                    changed[parent] = p
                end
            elseif status ~= 'COMPLETED' and not r.run_if_parent_failed then
                failed = failed or dependencies.describe_end(ref, status)
            end
        end
        seen[ref] = true
    end
    -- One of which nothing is left has ended and told it long ago, if those that
    -- are left are as many as it waits for.
    if gone and #open < tonumber(r.open_parents) and not r.run_if_parent_failed then
        failed = failed or dependencies.describe_end(gone, 'GONE')
    end
    local word = 'WAITS'
    local task = (failed or #open == 0)
        and redis.call('HGET', base .. keys.TASK, id) -- it goes elsewhere
    put(w, 'UNLINK', key)
    if failed then
        word = 'FAILED'
        moves.leave(w, id, r, task)
        moves.finish(w, id, r, 'FAILED', now, '{"error":"it depends on ' .. failed
               .. '"}')
    elseif #open == 0 then
        word = 'RELEASED'
        put(w, 'ZREM', (placement.set_of(base, r, task)), id)
        r.open_parents, r.waiting_since = nil, nil
        moves.requeue(w, id, r, r.next, task)
    else
        r.open_parents = num(#open)
        moves.save(w, id, r)
        for parent, p in pairs(changed) do
            moves.save(w, parent, p)
        end
        local child, parents = own .. '/' .. id, list(w, 'SADD', key)
        for i, ref in ipairs(open) do
            local parent = near[ref]
            parents[i] = ref
            if not parent or redis.call('ZSCORE', base .. keys.CHILDREN_OF .. parent,
                                        child) ~= dependencies.untold(r.waiting_since) then
                dependencies.link(w, now, id, r, ref)
            end
        end
    end
    writer.flush(w, now)
    return {num(now_us), word}
end
