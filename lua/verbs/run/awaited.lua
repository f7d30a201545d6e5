-- awaited: may tasks that others depend on still end, without anybody's help? For
-- a worker that drains, whose groups are idle, but have tasks that wait.
-- FLAGS: no-writes
-- ARGV[3] how many of the tasks that wait here were looked at; '': none are
-- ARGV[4...] ids of tasks here on which others depend
-- Returns now_us, MOVES (one of them may, or is just being told) or STANDS, where
-- to go on ('': that was all), then GROUP/ID of tasks on which it depends
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'
local census = require 'features.census'
local dependencies = require 'features.dependencies'
local steps = require 'features.steps'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local PARENTS = 1000 -- named by a call, and then those of one task more
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local own, seen = dependencies.own_group(base), {}
    local reply = {num(now_us), 'STANDS', ''}

    -- Whom the task waits for; `far`: in other groups.
    local function add_parents(id, far)
        local refs = redis.call('SRANDMEMBER', base .. keys.PARENTS_OF .. id, '1000')
        for _, ref in ipairs(refs) do
            if not seen[ref] and (find(ref, '/@')
                    or not (far and find(ref, own .. '/', 1, true) == 1)) then
                seen[ref] = true
                reply[#reply + 1] = ref
            end
        end
        return #refs
    end

    local n_moving

    -- Has this part a worker, and any task that may run?
    local function part_moves()
        if not n_moving then
            local c = census.count_tasks(base, now, true)
            n_moving = c.live == 0 and 0 or c.queued - c.dormant + c.assigned + c.running
                + redis.call('EXISTS', base .. keys.BROADCAST, base .. keys.CASTING)
        end
        return n_moving > 0
    end

    -- @NAME is a batch at its home, which waits for +NAME, its members in each part. No
    -- key lists these: they may end as long as the part has any task that may.
    local function batch_may_end(kind, name)
        if kind == '@' then
            local b = batch_home.load(base, name)
            for _, group in ipairs(b and b.closed and b.parts or {}) do
                reply[#reply + 1] = group .. '/+' .. name
            end
            return false
        end
        local c = batches.decode(redis.call('HGET', base .. keys.BATCHED, name) or '')
        return c.pending > 0 and part_moves()
    end

    local function may_end(id, text)
        if find(id, '^[@+]') then
            return #reply > PARENTS * 2 or batch_may_end(match(id, '^(.)(.*)$'))
        end
        local r = text and records.decode(text)
        if not r and redis.call('HSTRLEN', base .. keys.TASK, id) < 2
            or r and ENDED[r.status] then
            return false -- who waits for it is told, see below
        elseif r and r.status ~= 'QUEUED' then
            return true
        elseif r and (r.disabled or r.parked == '1' or r.next >= now + steps.DORMANT_MS) then
            return false
        elseif r and r.open_parents then
            add_parents(id)
            return false
        elseif r and r.limits then -- a dormant task may keep its slot
            return part_moves()
        end
        return redis.call('ZCOUNT', base .. keys.WORKERS, num(now), '+inf') > 0
    end

    local ids = {}
    for i = 4, #ARGV do
        ids[#ids + 1] = ARGV[i]
    end
    local moves = redis.call('EXISTS', base .. keys.MESSAGES, base .. keys.ENDINGS) > 0
    local states = reads.fetch(base .. keys.STATE, ids)
    for i, id in ipairs(ids) do
        moves = moves or may_end(id, states[i])
    end
    if ARGV[3] ~= '' and not moves then
        local at, n = tonumber(ARGV[3]), 0
        local waiting = redis.call('ZRANGE', base .. keys.WAITING, num(at),
                                   num(at + bounds.STEP - 1))
        for i, id in ipairs(waiting) do
            n = n + add_parents(id, true)
            if n >= PARENTS or i == bounds.STEP then
                reply[3] = num(at + i)
                break
            end
        end
    end
    reply[2] = moves and 'MOVES' or 'STANDS'
    return reply
end
