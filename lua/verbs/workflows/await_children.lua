-- await_children: makes a running workflow wait for tasks that it has called. It is linked to them
-- as a child is to its parents (features/links/dependencies.lua). The links are made here, so that
-- the report of the pause has little to do.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value> [<child>]...
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of a call.
--   ARGV[6] detail  With `cancel`, the call stops its children instead, and the workflow does not
--                   wait for them. With `detached`, the workflow does not wait if the call's
--                   deadline or signal has come. STOP in the reply is then not 0.
--   ARGV[7] value   Empty.
--   ARGV[8] child   `PART/ID` of a task. A call may name up to 250. With none, no sleep or wait
--                   for a signal delays the next run.
-- Reply: <now_us> OK <head> <stored> <children> <caller> [LEAVE]
--    or: <now_us> STALE
--   head      A step, as `INDEX KIND STATUS ATTEMPTS START STOP UNTIL NAME`. KIND is `step`,
--             `sleep`, `signal`, `call` or `part`. STATUS is WAITING, RETRYING, REQUEUED,
--             COMPLETED or FAILED. The times are in ms since the epoch, or 0.
--   stored    The value of the step. It is empty if there is none, or if it is the one that the
--             call has sent.
--   children  The children that the step names, with blanks between them.
--   caller    If the step is a call, the option `caller` for its tasks. It is empty until the
--             workflow has opened a call.
-- Refuses: INVALID, TOOBIG
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local put = require('base.writer').put
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local open_calls = require 'features.workflows.open_calls'
local step_verbs = require 'features.workflows.step_verbs'
local workflows = require 'features.workflows.workflows'

local find = string.find

local verb = {name = 'await_children', kind = 'call'}

function verb.read(detail)
    return detail
end

-- Returns the children for which the workflow does not wait yet: the ids of those in this part, and
-- PART/ID of the others.
local function new_children(c)
    local own, key = dependencies.own_group(c.w.base) .. '/', c.w.base .. keys.PARENTS_OF .. c.id
    local near, far, seen = {}, {}, {[own .. c.id] = true}
    for _, ref in ipairs(c.children) do
        if not seen[ref] and #near + #far + (c.r.open_parents or 0) < dependencies.AWAITED_MAX
            and not (c.r.open_parents and redis.call('SISMEMBER', key, ref) == 1) then
            if find(ref, own, 1, true) == 1 then
                near[#near + 1] = string.sub(ref, #own + 1)
            else
                far[#far + 1] = ref
            end
        end
        seen[ref] = true
    end
    return near, far
end

-- Links the workflow to those tasks in this part that have not ended, and appends them to `open`.
local function link_near(c, ids, open)
    local base, own = c.w.base, dependencies.own_group(c.w.base)
    for i, record in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        record = record or redis.call('ZSCORE', base .. keys.QUEUED, ids[i])
            and records.encode(reads.read_record(base, ids[i]))
        if record and not records.ENDED[string.match(record, '^%u+')] then
            dependencies.add_child(c.w, ids[i], record, own .. '/' .. c.id, c.r.waiting_since)
            open[#open + 1] = own .. '/' .. ids[i]
        end
    end
end

local function has_met_end(c)
    for _, index in ipairs(open_calls.stopped(c.w.base, c.id, c.r)) do
        if index == c.step.index + 0 then
            return true
        end
    end
end

function verb.apply(c)
    local w, r = c.w, c.r
    if not c.step then
        return redis.error_reply('INVALID a workflow waits only for the children of an open call')
    elseif c.detail == 'cancel' then
        workflows.stop_calls(w, c.id, r, open_calls.STOPPED, function(call)
            return call.index == c.step.index
        end)
        return
    elseif find(c.detail, 'detached', 1, true) and has_met_end(c) then
        c.step.stop = c.now -- Only the reply has it.
        return
    end
    local near, open = new_children(c)
    r.waiting_since = r.waiting_since or num(math.max(c.now_us, tonumber(r.fence)))
    if open[1] then
        dependencies.link_later(w, c.now, c.id, open, '@' .. r.waiting_since)
        callers.expect(w, c.id, r, c.step.index, open)
    end
    local n_new = #near + #open
    link_near(c, near, open)
    for _, ref in ipairs(open) do
        put(w, 'SADD', w.base .. keys.PARENTS_OF .. c.id, ref)
    end
    if open[1] then
        r.open_parents, r.joins = num((r.open_parents or 0) + #open), '1'
        r.has_many_parents = nil
    end
    r.waiting_since = r.open_parents and r.waiting_since
    workflows.note_wait(w, c.id, r, c.step, (#open < n_new or not c.children[1]) and 0 or nil)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
