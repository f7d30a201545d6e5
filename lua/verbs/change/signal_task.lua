-- signal_task: sends a signal to a task (features/workflows/steps.lua). A task that waits for a
-- signal is due now. Any other task that has not ended keeps the signal for its next wait. A signal
-- with a name ends only the wait of a workflow's step with that name
-- (features/workflows/signals.lua). Any other name only replays the workflow.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <key> <json> [<name> [<step>]]
--   ARGV[3] id    The id of a task.
--   ARGV[4] key   A name for this signal. A call with the key of one of the task's last 200
--                 signals changes nothing.
--   ARGV[5] json  `{"signal": DATA}`, which may be encrypted.
--   ARGV[6] name  The name by which a workflow waits for the signal. Empty means that the signal
--                 has none.
--   ARGV[7] step  The wait that the signal is meant for. The call is refused if that wait has
--                 ended, or has a signal already.
-- Reply: <now_us> <verdict:WOKEN|KEPT|AGAIN> [<awaited>]
--   verdict  AGAIN means that the task has already had a signal with this key.
--   awaited  With KEPT, the name of the signal that the workflow waits for instead, if there is
--            one.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local bounds = require 'base.bounds'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local journal = require 'features.workflows.journal'
local open_calls = require 'features.workflows.open_calls'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'
local workflows = require 'features.workflows.workflows'

local find, sub = string.find, string.sub

-- A task remembers the keys of its last signals, each as the first digits of its SHA1.
local KEYS_KEPT, DIGITS = 200, 16

-- Returns true if the task has room for the signal. Signals for which nobody waits must not keep
-- out the one that the task needs, now or at its next wait.
local function has_room(base, id, r, name, is_awaited)
    local kept = steps.unheard(r) + (r.named_kept or 0)
    return is_awaited or kept < steps.SIGNALS_MAX
        or name and kept < 2 * steps.SIGNALS_MAX and not signals.has(base, id, r, {name = name})
end

-- Returns an error reply if the task takes no such signal.
local function check_receiver(r, task, data, name)
    if ENDED[r.status] or r.status == 'BROKEN' then
        return redis.error_reply('STATE it is ' .. r.status)
    elseif r.ending or r.lets_step_end then
        return redis.error_reply('STATE it is being stopped')
    elseif r.broadcast then
        return redis.error_reply('STATE a broadcast takes no signals')
    elseif name and signals.is_between_rounds(r) then
        return redis.error_reply('STATE it is a schedule whose last round has ended, and whose '
            .. 'next one has not started')
    elseif payloads.seal_of(task, #payloads.function_of(task) + 2)
        and not payloads.seal_of(data) then
        return redis.error_reply('STATE it is encrypted: a signal needs STINT_KEY_FILE')
    end
end

-- Returns an error reply unless this step still needs a signal. A later wait would take it otherwise.
-- A step whose signal or deadline has come is WAITING until the workflow's next run.
local function check_step(base, id, r, name, now)
    local step = journal.find(base, id, r, name)
    local is_open = step and step.kind == 'signal' and step.status == 'WAITING'
        and (step.deadline == 0 or now <= step.deadline) and not signals.has(base, id, r, step)
    return not is_open and redis.error_reply('STATE it does not wait at that step any more')
end

-- Stores a signal without a name.
local function add_unnamed(w, id, r, data, wakes)
    r.signals_sent = num(tonumber(r.signals_sent or 0) + 1)
    put(w, 'HSET', steps.key(w.base, id), r.signals_sent, data)
    if wakes then
        steps.hear(r)
    end
end

return function(KEYS, ARGV)
    local base, id, signal_key, data = KEYS[1], ARGV[3], ARGV[4], ARGV[5]
    local name = ARGV[6] ~= '' and ARGV[6]
    local now, now_us = protocol.enter(ARGV, base)
    if #signal_key == 0 or #signal_key > 128 then
        return redis.error_reply('INVALID key: must be 1 to 128 bytes')
    elseif #data == 0 or #data > bounds.PAYLOAD_MAX / 8 then
        return redis.error_reply('INVALID data: is empty or too large')
    elseif name and not signals.is_name(name) then
        return redis.error_reply('INVALID name: must be 1 to 100 bytes without # and control '
            .. 'characters')
    end
    local r, task = reads.look_up(base, id)
    if not r or r.copy_of then
        return redis.error_reply('NOTFOUND no such task')
    end
    local hash, entry = steps.key(base, id), sub(redis.sha1hex(signal_key), 1, DIGITS) .. ' '
    local seen = steps.has_hash(r) and redis.call('HGET', hash, 'keys') or ''
    if find(seen, entry, 1, true) then
        return {num(now_us), 'AGAIN'}
    end
    local refusal = check_receiver(r, task, data, name) or ARGV[7] and check_step(base, id, r, ARGV[7], now)
    if refusal then
        return refusal
    end
    local step = workflows.wakable_step(base, id, r, now)
    local is_awaited = name and step and signals.names_for(step)[name]
        or not name and r.awaits == steps.SIGNAL and not r.waits_at
    local is_expected = is_awaited
        or name and step and r.has_branches and workflows.has_branch_for(base, id, r, name)
    -- A deployment may have added the name to the wait. Only a replay can tell.
    local wakes = is_awaited or name and step
    local w, had_deadline = hooks.writer(base, 'signal_task'), r.call_deadline
    local ends_call = name and workflows.stop_calls(w, id, r, open_calls.SIGNALLED, function(call)
        return call.signal == name
    end)
    if not has_room(base, id, r, name, is_awaited or ends_call) then
        return redis.error_reply('STATE it keeps ' .. num(steps.SIGNALS_MAX) .. ' signals already')
    end

    if had_deadline and r.status ~= 'RUNNING' then
        moves.follow_expiry(w, id, r)
    end
    steps.note_signal_key(r, data)
    put(w, 'HSET', hash, 'keys', sub(entry .. seen, 1, KEYS_KEPT * #entry))
    if name then
        signals.keep(w, id, r, name, data, now)
        workflows.note_signal(w, id, r, now)
        r.awaits = is_expected and steps.TIME or r.awaits
    else
        add_unnamed(w, id, r, data, wakes)
    end
    local old_set = placement.set_of(base, r, task)
    -- A record names only one encryption key, in r.seal. If the signal wakes the task, store the
    -- key with which the signal is encrypted. The next run needs that key, and it is usually
    -- newer than the key of the task.
    r.seal = wakes and payloads.seal_of(data) or r.seal or payloads.seal_of(data)
    if ends_call and workflows.end_join(w, id, r, now) or wakes and (r.next > now or r.own_limits) then
        r.slot, r.wanted_until = r.slot and num(now), r.own_limits and '0'
        put(w, 'ZREM', old_set, id)
        moves.requeue(w, id, r, now, task, now_us % 1000)
    elseif old_set ~= placement.set_of(base, r, task) then
        -- The task is parked, and each encryption key has its own set of parked tasks.
        put(w, 'ZREM', old_set, id)
        moves.requeue(w, id, r, r.next, task)
    else
        moves.save(w, id, r)
        events.tell(w, id, r, payloads.function_of(task))
    end
    writer.flush(w, now)
    is_expected = is_expected or ends_call
    return {num(now_us), is_expected and 'WOKEN' or 'KEPT',
            not is_expected and step and signals.name_for(step) or nil}
end
