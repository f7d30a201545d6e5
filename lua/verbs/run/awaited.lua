-- awaited: tells a draining worker whether it is worth waiting for tasks that depend on others.
--
-- A draining worker exits when its groups have nothing more to run. It stays for a task that
-- waits for parents only if one of the parents can end without a user's help. A parent may be in
-- another group, and may have parents of its own. So this verb returns the parents that it cannot
-- judge, and the worker asks their groups about them.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <from> [<id>]...
--   ARGV[3] from  Unless it is empty, the call also lists the parents of the group's waiting
--                 tasks. It is the number of waiting tasks that earlier calls have covered, and
--                 so 0 in the first call.
--   ARGV[4] id    The id of a parent in this group that the worker asks about.
-- Reply: <now_us> <verdict:MOVES|STANDS> <next> [<parent>]...
--   verdict  MOVES means that one of the given parents can still end, or that some task has ended
--            and its children have not all been told yet. Otherwise it is STANDS.
--   next     The `from` of the next call. It is empty at the end.
--   parent   `GROUP/ID` of a parent that the worker should ask about next.
-- end generated: call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local census = require 'features.observing.census'
local dependencies = require 'features.links.dependencies'
local patch_waits = require 'features.workflows.patch_waits'
local steps = require 'features.workflows.steps'

local find, match = string.find, string.match

-- A call stops going through the waiting tasks when it has read this many parents.
local PARENTS_STEP = 1000

-- In the functions below, `call` holds the base, the time and the reply of the call.

-- Adds the parents that a task waits for to the reply. Returns how many parents it has read.
-- With `skips_own`, it leaves out the tasks of this group, which the worker serves anyway.
local function add_parents(call, id, skips_own)
    local refs = redis.call('SRANDMEMBER', call.base .. keys.PARENTS_OF .. id, '1000')
    for _, ref in ipairs(refs) do
        local is_own_task = find(ref, call.own_prefix, 1, true) == 1 and not find(ref, '/@')
        if not call.seen[ref] and not (skips_own and is_own_task) then
            call.seen[ref] = true
            call.reply[#call.reply + 1] = ref
        end
    end
    return #refs
end

-- Returns true if this part of the group has a live worker, and a task that runs or is going to
-- run.
local function part_moves(call)
    if not call.n_moving then
        local c = census.count_tasks(call.base, call.now, true)
        call.n_moving = c.live == 0 and 0 or c.queued - c.dormant + c.assigned + c.running
            + redis.call('EXISTS', call.base .. keys.BROADCAST, call.base .. keys.CASTING)
    end
    return call.n_moving > 0
end

-- Returns true if a batch that a task waits for can end. The worker finds that out in two steps,
-- and `kind`, which is @ or +, says which step this is:
--   1. It asks the group main about @NAME. If the batch is closed, this adds PART/+NAME to the
--      reply for each part that has members of the batch.
--   2. It asks each of those parts about +NAME, which stands for the members in that part. No key
--      lists the members, so assume that they can end as long as any task of the part can.
local function batch_may_end(call, kind, name)
    if kind == '@' then
        local batch = batch_home.load(call.base, name)
        for _, group in ipairs(batch and batch.closed and batch.parts or {}) do
            call.reply[#call.reply + 1] = group .. '/+' .. name
        end
        return false
    end
    local counts = batches.decode(redis.call('HGET', call.base .. keys.BATCHED, name) or '')
    return counts.pending > 0 and part_moves(call)
end

-- Returns true if the task or batch can end without a user's help. If the task itself waits for
-- parents, this function adds those parents to the reply and returns false.
local function may_end(call, id, record)
    if find(id, '^[@+]') then -- If the reply is full, assume that the batch can end.
        return #call.reply > 2 * PARENTS_STEP or batch_may_end(call, match(id, '^(.)(.*)$'))
    end
    local r = record and records.decode(record)
    if not r and redis.call('HSTRLEN', call.base .. keys.TASK, id) < 2 or r and ENDED[r.status] then
        return false -- The task is gone or has ended, so there is nothing more to wait for.
    elseif r and r.status ~= 'QUEUED' then
        return true
    elseif r and (r.disabled or r.parked == '1' or r.next >= call.now + steps.DORMANT_MS
                  or r.undo_lacks and r.next > call.now) then
        return false
    elseif r and r.next > call.now and patch_waits.is_waiting(r) then
        return false
    elseif r and r.open_parents then
        add_parents(call, id)
        return false
    elseif r and r.limits then
        -- The task has limits. Another task may hold it up there for years, for example while
        -- that task waits for a signal. So the task counts as able to end only if some task of
        -- this part runs or is going to run.
        return part_moves(call)
    end
    return redis.call('ZCOUNT', call.base .. keys.WORKERS, num(call.now), '+inf') > 0
end

-- Goes through the group's waiting tasks, beginning at the rank `first` in keys.WAITING. Adds to
-- the reply the batches and the tasks of other groups that they wait for. Returns the rank at
-- which the next call goes on, or '' at the end.
local function add_parents_of_waiting(call, first)
    local n_parents = 0
    for i, id in ipairs(redis.call('ZRANGE', call.base .. keys.WAITING, num(first),
                                   num(first + bounds.STEP - 1))) do
        n_parents = n_parents + add_parents(call, id, true)
        if n_parents >= PARENTS_STEP or i == bounds.STEP then
            return num(first + i)
        end
    end
    return ''
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local own, reply = dependencies.own_group(base), {num(now_us), 'STANDS', ''}
    local call = {base = base, now = now, reply = reply, seen = {}, own_prefix = own .. '/'}
    local ids = {}
    for i = 4, #ARGV do
        ids[#ids + 1] = ARGV[i]
    end
    -- While these keys exist, some child may be about to learn that its parent has ended.
    local is_moving = redis.call('EXISTS', base .. keys.MESSAGES, base .. keys.ENDINGS) > 0
    for i, record in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        is_moving = is_moving or may_end(call, ids[i], record)
    end
    if is_moving then
        reply[2] = 'MOVES'
    elseif ARGV[3] ~= '' then
        reply[3] = add_parents_of_waiting(call, tonumber(ARGV[3]))
    end
    return reply
end
