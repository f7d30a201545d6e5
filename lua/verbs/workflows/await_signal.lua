-- await_signal: gives a workflow the signal that its step waits for, or lets it wait. A signal that
-- came after the deadline stays for the next step with that name.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value>
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the step. `#2`, `#3` and so on follow if a run uses a name again.
--   ARGV[6] detail  The deadline, as for `sleep_step`. Empty means that there is none. The first
--                   one that a call gives stays, and counts from the start of the step. If `
--                   any=NAMES#` follows, the step waits for these signals, which have `|` between
--                   them, and its value gets the member `signal_name`, and `signals` unless the
--                   list is its name. If ` rival=INDEX` follows, and that wait has ended before
--                   the signal came, the step stays WAITING. If the signal came by its START,
--                   UNTIL is when it came, and the run has to ask again. Otherwise the next run
--                   is due at once. With `unread any=NAME#`, a COMPLETED step is WAITING again,
--                   and the value becomes the oldest kept signal, with that name.
--   ARGV[7] value   Empty, or with `unread` the signal, as for `signal_task`.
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
local read_time = require('base.numbers').read_time
local protocol = require 'base.protocol'
local journal = require 'features.workflows.journal'
local signals = require 'features.workflows.signals'
local step_verbs = require 'features.workflows.step_verbs'
local steps = require 'features.workflows.steps'
local workflows = require 'features.workflows.workflows'

local verb = {name = 'await_signal', kind = 'signal'}

-- Returns the deadline, which is 0 if there is none. It also returns the list of the signals and the
-- index of a rival, if there are any.
function verb.read(detail, now)
    local rest, rival = string.match(detail, '^(.*) rival=(%d+)$')
    detail = rest or detail
    local text, listed = string.match(detail, '^(%S*) any=(.*)#$')
    if text == 'unread' and signals.is_name(listed) then
        return {unread = listed}
    end
    local time = read_time(text or detail, now)
    return ((text or detail) == '' or time) and (not listed or signals.is_name(listed))
        and {deadline = time and math.max(time + 0, 1) or 0, listed = listed, rival = rival,
             is_relative = string.find(detail, '^[-+]')} or nil
end

function verb.revisits(c)
    return c.detail.unread
end

-- Opens a wait again, and makes its signal the oldest that is kept. A repeated call finds it open.
local function give_back(c)
    local step = c.step
    if not step or c.value == '' then
        return redis.error_reply('INVALID unread needs a stored wait, and its signal as the value')
    elseif step.status ~= 'COMPLETED' then
        return
    elseif tonumber(c.r.named_kept or 0) >= 2 * steps.SIGNALS_MAX then
        return redis.error_reply('TOOBIG it has no room for another signal')
    end
    steps.note_signal_key(c.r, c.value)
    signals.keep(c.w, c.id, c.r, c.detail.unread, c.value, step.start, true)
    journal.reopen(c.w, c.id, c.r, step, c.now_us)
end

function verb.apply(c)
    if c.detail.unread then
        return give_back(c)
    end
    local is_new, step = not c.step, step_verbs.step_of(c, 'signal', c.now)
    if is_new then
        step.status, step.attempts, step.deadline = 'WAITING', 1, c.detail.deadline
    end
    local is_changed = is_new or step.extra ~= c.detail.listed
    step.extra = c.detail.listed
    local rival = journal.at(c.w.base, c.id, c.r, c.detail.rival)
    local came = rival and rival.status == 'WAITING'
        and signals.came_after(c.w.base, c.id, c.r, step, rival)
    if came then
        journal.save(c.w, c.id, step)
        if came <= step.start then -- The run asks again. Only the reply has that time.
            step.deadline, step.text = came, nil
        else -- The next run does.
            workflows.note_wait(c.w, c.id, c.r, step, c.now)
        end
        return
    end
    local data = signals.take(c.w, c.id, c.r, step)
    -- A deployment has added a timeout. A signal that has come meanwhile still counts.
    if not data and step.deadline == 0 and c.detail.deadline > 0 then
        local waited = c.detail.is_relative and c.now - step.start or 0
        step.deadline, is_changed = math.max(c.detail.deadline - waited, 1), true
    end
    local due = step.deadline > 0 and step.deadline or c.now + workflows.NO_DEADLINE_MS
    if data or due <= c.now then
        step_verbs.finish(c, 'COMPLETED', signals.with_list(step, data) or '')
        return
    elseif is_changed then
        journal.save(c.w, c.id, step)
    end
    workflows.note_wait(c.w, c.id, c.r, step, due)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
