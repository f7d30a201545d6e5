-- What a requeue of selected tasks has to know of other tasks: the workflows above a child, the tasks
-- that have failed because of another, and the parents, which have to be requeued first.
--
-- A requeued workflow requeues its children when it runs again, while the action may be under way or long
-- over. It does so with the mark with which it was requeued itself. So whichever of the two comes second
-- to a child is a repeated call, and one action gives each task at most one new life, at any depth.
--
-- The functions that take an entry return false if they wait for an errand (acting/errands.lua).
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local callers = require 'features.workflows.callers'
local children = require 'explaining.children'
local members = require 'finding.members'
local scope = require 'finding.scope'
local applying = require 'acting.applying'
local choosing = require 'acting.choosing'
local errands = require 'acting.errands'
local selection = require 'acting.selection'

local format, match = string.format, string.match

local DEPTH_MAX = 100 -- workflows above one child
local PAGE = 50 -- how many dependent tasks are looked at together
local LOOK_US, PARENT_US = 20, 12
local COMPLETED_CHILD = 'it is a COMPLETED child, and does its work again. Its workflow may have '
    .. 'requeued it already'
local LONE_CHILD = 'it is a lone child: its workflow has gone on without it, and may have undone '
    .. 'or replaced its work'

local requeueing = {}

local function record_of(c, id)
    local text = redis.call('HGET', c.base .. keys.STATE, id)
    c.spent = c.spent + LOOK_US
    return text and records.decode(text)
end

-- ---- Answers to errands --------------------------------------------------------------------

-- Says what the workflow has made of a call, which workflow is above it, in which status it was
-- selected, with which mark it was last requeued, and whether it has `undone` its work or is `undoing` it.
function requeueing.fate(c, id, life, call)
    local r, e = record_of(c, id), selection.entry(c, id)
    local fate, above = children.fate({base = c.base, id = id, r = r}, life, tonumber(call) or 0)
    return {fate, above, e and e.status or '', r and r.requeue_mark or '',
            r and (r.ending and r.undos and 'undoing' or r.has_undone and 'undone') or ''}
end

-- Selects the task if it has failed because of the task `parent`. A task that keeps no outcome counts
-- if it has failed without a run.
function requeueing.dependent(c, id, parent)
    local r, blame = record_of(c, id), format('{"error":"it depends on %s,', parent)
    if r and r.status == 'FAILED' and (r.discard_results and r.start == 0
        or string.sub(redis.call('HGET', c.base .. keys.RUN, id) or '', 1, #blame) == blame) then
        choosing.add(c, id, r, 'other')
    end
    return {}
end

function requeueing.size(c)
    local size = match(redis.call('GET', c.base .. keys.PARTS) or '1', '^%d+')
    return {size ~= '0' and size or error({err = 'TRYAGAIN the number of the parts of a group is being changed'})}
end

-- Returns the stage of a parent. If the parent waits for its turn, this moves it before the child
-- that has that place. So a chain of tasks that wait for each other never closes.
function requeueing.stage(c, id, place)
    local e = selection.entry(c, id)
    c.spent = c.spent + PARENT_US
    if e and e.stage == 'todo' and (selection.place_of(c, 'apply', e) or math.huge) >= tonumber(place) then
        selection.push(c, 'apply', e, place - 0.002)
    end
    return {e and e.stage or ''}
end

-- ---- The phase `check` ---------------------------------------------------------------------

-- Returns 'replaced' if this requeue makes the child's workflow begin again, 'lone' if a workflow above
-- has gone on without the child, and otherwise 'open'. Returns nil if it waits for an errand.
local function fate_of(c, e, r)
    local caller = callers.option(r)
    for depth = 1, DEPTH_MAX do
        local part, id, life, call = match(caller, '^([^/]+)/([^@]+)@(%d+)%.?(%d*)$')
        local answer = not part and {} or errands.ask(c, part, 'fate', id, life, call)
        if not answer then
            return nil
        end
        local undo = not r.ending and answer[5] or '' -- A child whose own undo has failed only goes on undoing.
        if ENDED[answer[3]] and (undo == 'undone'
            or depth == 1 and (c.f.reset or answer[3] == 'COMPLETED' and e.status == 'COMPLETED')) then
            return 'replaced'
        elseif not part or e.status == 'COMPLETED' or r.detached then
            break
        elseif answer[1] ~= 'OPEN' or undo ~= '' then
            return 'lone'
        end
        caller = answer[2]
    end
    return 'open'
end

-- Selects a page of the tasks that have failed because of this one. Returns true after the last page.
local function add_dependents(c, e)
    local s = c.s
    local refs = redis.call('ZRANGE', c.base .. keys.CHILDREN_OF .. e.id, num(s.offset), num(s.offset + PAGE - 1))
    local is_known = true
    for _, ref in ipairs(refs) do
        local part, id = match(ref, '^([^/ ]+)/([^/ ]+)$')
        is_known = (not part or errands.ask(c, part, 'dependent', id, format('%s/%s', scope.group_of(c.part), e.id)))
            and is_known
    end
    s.offset = not is_known and s.offset or #refs == PAGE and s.offset + PAGE or 0
    return is_known and #refs < PAGE
end

-- Leaves out a child that must not run again, before any workflow is changed. Only its id takes a
-- lone child. With the option `dependents`, this also selects the task's dependents.
function requeueing.check(c, e)
    local r = record_of(c, e.id)
    local fate = not (r and r.caller and ENDED[e.status]) and 'open' or fate_of(c, e, r)
    if not fate then
        return false
    elseif fate == 'open' or fate == 'lone' and e.role ~= 'match' and e.role ~= 'other' then
        e.role = fate == 'lone' and 'lone' or e.role
        selection.save(c, e)
        return not (c.f.dependents and r and r.has_children) or add_dependents(c, e)
    elseif fate == 'lone' then
        applying.count(c, 'lone_children')
    elseif e.role == 'named' then
        applying.refuse(c, e, 'STATE its workflow begins again, and replaces this child')
    end
    e.stage = 'left'
    selection.save(c, e)
    selection.remove(c, 'apply', e)
    return true
end

-- ---- The phase `apply` ---------------------------------------------------------------------

-- Returns the part of a task, or nil if it waits for an errand.
local function part_of(c, group, id)
    local sizes = c.s.sizes
    local answer = not (sizes[group] or c.parts.sizes[group]) and errands.ask(c, group, 'size')
    sizes[group] = answer and tonumber(answer[1] or 1) or sizes[group]
    local size = sizes[group] or c.parts.sizes[group]
    return size and scope.part_of(group, size, id)
end

-- Returns the mark for requeue_task, or nil if it waits for an errand. If the option `children` does not
-- name the workflow, the child's record does. But a detached child may be shared, and name another one.
local function mark_for(c, r)
    if c.f.children and not c.s.mark then
        local group, id = match(c.f.children, '^([^/]+)/(.+)$')
        local part = group and part_of(c, group, id)
        if not group and not r.detached then
            part, id = match(callers.option(r) or '', '^([^/]+)/(.+)@')
        end
        local answer = not id and {} or part and errands.ask(c, part, 'fate', id, '0', '0')
        if not answer then
            return nil
        end
        c.s.mark = match(answer[4] or '', '^%d+$') or c.mark
    end
    return c.s.mark or c.mark
end

-- Returns PART/ID of each parent, or nil if it waits for an errand.
local function parents_of(c, task)
    local refs, is_known = {}, true
    for i, name in ipairs(members.names(task, 'depends_on')) do
        local group, id = match(name, '^(.*)/(.*)$')
        group, id = group or scope.group_of(c.part), id or name
        local part = part_of(c, group, id)
        is_known, refs[i] = is_known and part, format('%s/%s', part or group, id)
    end
    c.spent = c.spent + #refs
    return is_known and refs or nil
end

-- Returns the rule for requeue_task, or nil if the task has to wait. c.s.part then says where the
-- action goes on. Only its id lets a task run although a parent has failed and stays as it is.
local function rule_for(c, e, refs)
    local rule = (e.role == 'match' or e.role == 'other') and 'all' or 'requeued'
    local place, is_known, first = nil, true, nil
    for _, ref in ipairs(refs) do
        local part, id = match(ref, '^(.*)/(.*)$')
        if c.s.parts[part] then
            place = place or format('%.3f', selection.place_of(c, 'apply', e))
            local answer = errands.ask(c, part, 'stage', id, place)
            is_known, first = is_known and answer, first or answer and answer[1] == 'todo' and part
            rule = answer and answer[1] == 'left' and 'all' or rule
        end
    end
    if is_known and first then
        c.s.part, c.s.parts[first].lists.apply = first, true
        errands.forget(c)
    end
    return is_known and not first and rule or nil
end

local function warnings_of(c, e, r, reply)
    local kept, forgotten = reply[4] or '', reply[5] or ''
    reply.warning = e.role == 'lone' and LONE_CHILD or r.caller and e.status == 'COMPLETED' and e.role == 'named'
        and not c.f.children and COMPLETED_CHILD or nil
    applying.count(c, 'kept_failures', kept ~= '' and 1 or 0)
    local warning = forgotten ~= '' and format(
        'task %s does not repeat its earlier steps, although the steps after the failure of %s may have '
        .. 'undone their work. If so, stop it, and requeue it with reset', e.id, forgotten)
        or kept ~= '' and format(
        'task %s keeps the failure of step %s, because later steps may have undone the work. It does retry a '
        .. 'failure that no step has followed. To do the work again, use reset, or from_step with the first '
        .. 'step that was undone. If none was undone, name the failed step. The later steps of all branches '
        .. 'then run again too, with new keys. A wait among them needs a new signal, and a map repeats even '
        .. 'its completed children', e.id, kept)
    if c.f.ids and not c.f.children then
        c.told[#c.told + 1] = reply.warning and {'warning', format('%s: %s', e.id, reply.warning)}
        c.told[#c.told + 1] = warning and {'warning', warning} or nil
    end
end

-- Requeues a task after its parents. A task that waits for a batch asks that batch only in the phase
-- `release`, because any of the other tasks may be a member.
function requeueing.apply(c, e, row, r)
    local f, mark = c.f, mark_for(c, r)
    local refs = mark and (not r.parents and {} or parents_of(c, row.task))
    local rule = refs and rule_for(c, e, refs)
    if not rule then
        return false
    end
    applying.announce(c, row, r)
    local reset = f.from_step and e.role ~= 'other' and format('=%s', f.from_step) or f.reset and '1' or '0'
    local is_incomplete = f.children or ENDED[e.status] and e.status ~= 'COMPLETED'
    local reply = applying.call(c, c.action.verb, e.id, reset, mark,
                                format('%s hold%s', rule, is_incomplete and ' +incomplete' or ''), unpack(refs))
    c.has_mail = c.has_mail or (reply[3] or '') ~= ''
    if reply[3] == 'HELD' then
        selection.push(c, 'release', e, 0)
        selection.lease(c)
    elseif match(reply.err or '', '^EXISTS') and r.batch then
        applying.call(c, c.action.verb, e.id, '0', mark, 'requeued refused')
        c.has_mail = true
    end
    if not reply.err then
        warnings_of(c, e, r, reply)
    end
    applying.conclude(c, e, r, reply)
    return true
end

function requeueing.release(c, e)
    if reads.look_up(c.base, e.id) then
        applying.call(c, c.action.verb, e.id, '0', c.s.mark or c.mark, 'requeued release')
    end
    c.spent, c.has_mail = c.spent + 3 * LOOK_US, true
    return true
end

return requeueing
