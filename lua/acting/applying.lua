-- Does an action to one task, mostly by calling the action's verb, and tells the client what has come of it.
-- The verb change_tasks lists the rows that it tells.
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local phases = require 'task.phases'
local kind_of = require('task.kind').of
local deleting = require 'features.ending.deleting'
local hooks = require 'features.hooks'
local candidates = require 'finding.candidates'
local effects = require 'acting.effects'
local selection = require 'acting.selection'

local format, match = string.format, string.match

-- What takes how many us. A task that has others to tell takes the rest of a call.
local CHANGE_US, SHARED_US, LIMITS_US, LINKS_US, BYTES_PER_US = 35, 15, 60, 1000, 200
local OK = {'', 'OK'}

local applying = {}

function applying.count(c, name, n)
    c.counts[name] = (c.counts[name] or 0) + (n or 1)
end

-- Calls a verb with the key of this call. Each call gets a later time, because tasks that become
-- due in the same ms are ordered by its us.
function applying.call(c, verb, ...)
    c.clock_us = math.min(c.clock_us + 1, c.now_us + 999)
    return verb({c.base}, {protocol.VERSION, format('%.3f', c.clock_us / 1000), ...})
end

-- `reply` is that of the verb, with a `warning` if there is one.
local function tell_task(c, e, code, reply, r)
    local kind = r and r.status == 'QUEUED' and kind_of(records.encode(r), 0, c.now)
    c.told[#c.told + 1] = {'task', c.part, e.id, e.index, e.role, code, reply[2] or '', kind or '',
                           reply[4] or '', reply[5] or '', reply.warning or ''}
end

-- Counts a task that cannot be changed. `why` is the text of an error reply.
function applying.refuse(c, e, why)
    local code, text = match(why, '^(%u*) ?(.*)$')
    applying.count(c, 'matched')
    applying.count(c, 'failed')
    tell_task(c, e, code, {'', text})
    e.stage = 'left'
end

-- Counts a task by the reply of its verb. `r` is its record before the change.
function applying.conclude(c, e, r, reply)
    if reply.err then
        return applying.refuse(c, e, reply.err)
    end
    applying.count(c, 'matched')
    applying.count(c, 'done', c.f.dry_run and 0 or 1)
    if c.f.tell then
        tell_task(c, e, '', reply, r)
    end
    e.stage = 'done'
end

-- Call it before a task is changed. It tells the task's row, and charges the call for the change.
function applying.announce(c, row, r, us)
    if c.f.tell == 'found' then
        c.told[#c.told + 1] = {'found', candidates.words(c, row)}
    end
    if c.f.dry_run then
        c.spent = c.spent + 10 + #row.task / BYTES_PER_US
        return
    end
    selection.touch(c)
    c.spent = c.spent + (us or CHANGE_US) + #row.task / BYTES_PER_US + (r.limits and LIMITS_US or 0)
        + ((r.has_children or r.step_count or r.broadcast) and LINKS_US or 0)
end

-- Returns true if the action itself has stopped the task, by ending its parent or its workflow.
function applying.is_swept(c, e, r)
    return c.action.postpones == 'doom' and r.status == 'STOPPED' and not ENDED[e.status]
end

-- Returns a true value if a deletion has to leave the task while something needs it.
function applying.spares(c, e, r)
    return c.name == 'delete' and not applying.is_swept(c, e, r) and (c.by_kind or c.f.names_status and ENDED[r.status])
end

-- Deletes a task that has no ties to others, and that nothing needs. Such tasks share their commands,
-- which applying.flush() sends.
function applying.delete(c, e, row, r)
    c.deletions = c.deletions or hooks.writer(c.base, 'delete_task')
    applying.announce(c, row, r, SHARED_US)
    applying.conclude(c, e, r, OK)
    deleting.note(c.deletions, e.id, r, row.task, c.now, c.now_us)
end

function applying.flush(c)
    if c.deletions then
        writer.flush(c.deletions, c.now)
        c.deletions = nil
    end
end

-- Changes a task, unless something needs it. Returns the verdict of delete_task then.
function applying.change(c, e, row, r)
    local f, reply = c.f, OK
    applying.announce(c, row, r)
    if f.dry_run then
        if c.name == 'requeue' and r.kept_failure and not phases.starts_over(r) and not f.reset then
            applying.count(c, 'kept_failures')
        end
        reply = f.effects and effects.of_selected(c, e, r) or reply
    elseif applying.spares(c, e, r) and not (f.now and r.undos) then
        reply = applying.call(c, c.action.verb, e.id, 'unneeded', c.by_kind and 'queued' or nil)
        if not reply.err and reply[2] ~= 'OK' then
            return reply[2]
        end
    else
        reply = applying.call(c, c.action.verb, e.id, f.priority and num(f.priority + 0)
                              or c.action.takes_mark and c.mark or f.now and 'now' or nil)
    end
    applying.conclude(c, e, r, reply)
end

return applying
