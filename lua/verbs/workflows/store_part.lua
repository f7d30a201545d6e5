-- store_part: stores some of the ids or results of a workflow's call. One step has no room for
-- those of thousands of tasks. A part can also hold the defaults of the workflow's values, or an
-- undo (features/workflows/undo.lua). The part MARKER#void says that code without a patch has taken the
-- old way behind that patch's marker.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <name> <detail> <value> [<child>]...
--   ARGV[3] id      The id of a task.
--   ARGV[4] ticket  `FENCE TOKEN`, with which the worker proves that the run is its own. Both are
--                   in the record that the worker was given.
--   ARGV[5] name    The name of the call, `#`, and a word that begins with a letter.
--   ARGV[6] detail  Empty, or for `run#undo` perhaps `lacks=FUNCTION`, or for an undo
--                   `function=FUNCTION`.
--   ARGV[7] value   The value of the part, which may be empty.
--   ARGV[8] child   `GROUP/ID` of a task. A part may name up to 250.
-- Reply: <now_us> OK <head> <stored> <children> <caller> [LEAVE]
--    or: <now_us> STALE
--    or: <now_us> MISSING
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
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local journal = require 'features.workflows.journal'
local step_verbs = require 'features.workflows.step_verbs'
local undo_waits = require 'features.workflows.undo_waits'

local verb = {name = 'store_part', kind = 'part'}

function verb.read(detail)
    return detail
end

-- The part run#undo says that this run undoes, or names the function that it lacks for that. It is
-- not stored.
local function note_undoing(c)
    local lacked = string.match(c.detail, '^lacks=([%w_.:/-]+)$')
    undo_waits.end_pause(c.w, c.id, c.r)
    c.r.undo_fence, c.r.undo_lacks = not lacked and c.r.fence or nil, lacked and string.sub(lacked, 1, 128)
    c.step = {name = c.name, text = '0 part COMPLETED 1 0 0 0'}
end

-- A worker passes the function of an undo as the detail, because it may have encrypted the value.
local function note_owed(c)
    local fn = string.match(c.detail, '^function=(%S+)$') or payloads.option(c.value, 'function')
    c.r.undos = num((c.r.undos or 0) + 1)
    if fn then
        undo_waits.note_owed(c.w, c.id, fn)
    end
end

function verb.apply(c)
    local is_undo = string.find(c.name, '#owed$')
    local call = journal.find(c.w.base, c.id, c.r, string.match(c.name, '^(.*)#'))
    if c.r.ending then
        return note_undoing(c)
    elseif is_undo or string.find(c.name, '^values#defaults%d+$') or string.find(c.name, '#void$') then
        if not c.step then
            if is_undo then
                note_owed(c)
            end
            step_verbs.step_of(c, 'part', c.now).attempts = 1
            step_verbs.finish(c, 'COMPLETED', c.value)
        end
        return
    elseif not call or call.kind ~= 'call' or journal.ENDED[call.status] and not c.step then
        return redis.error_reply('INVALID a part needs an open call')
    elseif journal.ENDED[call.status] then
        return
    end
    c.call_index = call.index
    local is_new, step = not c.step, step_verbs.step_of(c, 'part', c.now)
    journal.set_children(c.w, c.id, c.r, step, table.concat(c.children, ' '))
    if not is_new then
        journal.set_value(c.w, c.id, c.r, step, c.value)
        return
    elseif not c.children[1] then
        journal.note_span(c.w, c.id, call, step)
    end
    step.attempts = 1
    step_verbs.finish(c, 'COMPLETED', c.value)
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV)
    return step_verbs.run(verb, KEYS[1], ARGV, now, now_us)
end
