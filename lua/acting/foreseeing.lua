-- What a dry run has to foresee: which tasks a deletion would free for deletion, and which other tasks
-- would end with those that are stopped or deleted. A task whose entry is `done` counts as gone.
-- With the option `effects`, it also follows a requeue, and tells each task (acting/effects.lua).
--
-- The functions that take an entry return nil or false if they wait for an errand.
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local phases = require 'task.phases'
local children = require 'explaining.children'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'
local needs = require 'features.retention.needs'
local applying = require 'acting.applying'
local effects = require 'acting.effects'
local errands = require 'acting.errands'
local selection = require 'acting.selection'

local match = string.match

local PAGE, LOOK_US = 50, 15

local foreseeing = {}

local function is_gone(c, id)
    local e = selection.entry(c, id)
    return e and e.stage == 'done'
end

local function record_of(c, id)
    local text = redis.call('HGET', c.base .. keys.STATE, id)
    c.spent = c.spent + LOOK_US
    return text and records.decode(text)
end

-- ---- What would still be needed ------------------------------------------------------------

-- Answers an errand: would the dependent task, or with a `life` the workflow, still need a result?
function foreseeing.reads(c, id, life)
    local r = not is_gone(c, id) and record_of(c, id)
    local does = r and (life and r.life == life and r.status ~= 'COMPLETED' or not life and not ENDED[r.status])
    return {does and '1' or '0'}
end

-- Returns true if the deletion would leave the task. It follows features/retention/needs.lua. In
-- doubt, the task counts as deleted.
function foreseeing.is_needed(c, e, r)
    if not ENDED[r.status] then
        return needs.must_stay(c.base, e.id, r, c.now, function(id) return is_gone(c, id) end) or false
    end
    local alone = records.decode(records.encode(r))
    alone.caller, alone.has_children, alone.batch = nil, nil, not c.f.status.QUEUED and r.batch or nil
    if needs.of(hooks.writer(c.base, 'change_tasks'), e.id, alone, c.now) == 'NEEDED' then
        return true
    end
    local readers = r.has_children and redis.call('ZRANGEBYSCORE', c.base .. keys.CHILDREN_OF .. e.id, '-inf',
                                                  dependencies.TOLD, 'LIMIT', '0', num(PAGE)) or {}
    readers[#readers + 1] = not r.is_released and callers.option(r) or nil
    local is_known = true
    for _, ref in ipairs(readers) do
        local part, id, life = match(ref, '^([^/ ]+)/([^/ @]+)@?(%d*)')
        local answer = not part and {} or errands.ask(c, part, 'reads', id, life ~= '' and life or nil)
        if answer and answer[1] == '1' then
            return true
        end
        is_known = is_known and answer
    end
    if is_known then
        return false
    end
end

-- ---- What would end with a task ------------------------------------------------------------

function foreseeing.has_followers(r)
    return (r.has_children or r.batch or r.caller) and not ENDED[r.status] or r.life
end

-- Returns a true value if the action would reach the task by this link. `called` leads from a workflow to
-- its child, and so does `stopped` if that workflow waits for the end of its children.
local function is_reached(c, r, link)
    if effects.requeues_children(c) then
        return true
    elseif link == 'called' or link == 'stopped' then
        return not r.detached and (not ENDED[r.status] or c.name == 'delete' or c.f.reset and phases.owes_undos(r)
                                   or link == 'stopped' and phases.has_kept_work(r))
    end
    return not ENDED[r.status] and (link ~= 'parent' or r.open_parents and not r.run_if_parent_failed and not r.joins)
end

-- Answers an errand: counts the task if it would end with its parent, its workflow or its child, or be
-- deleted with that workflow. With the link `batch`, the id is @NAME, and the batch is followed like a
-- parent. An entry has the TIE `-` if the task's children go with it, and `!` if it also waits for them.
function foreseeing.follows(c, id, link)
    local known = selection.entry(c, id)
    local r = (not known or known.role == 'named' and known.stage == 'left')
        and (link == 'batch' and {status = 'QUEUED'} or record_of(c, id))
    if not (r and is_reached(c, r, link)) then
        return {}
    end
    local is_child = link == 'called' or link == 'stopped'
    local is_stopped = is_child and (not ENDED[r.status] or link == 'stopped' and phases.has_kept_work(r))
    local stays = not is_stopped and ENDED[r.status] and (c.name == 'delete' or c.f.reset) and phases.owes_undos(r)
    local e = {id = id, stage = 'left', status = r.status, role = 'other', index = '0',
               tie = is_stopped and '!' or is_child and '-' or '~'}
    local spreads = not stays and (link == 'batch' or foreseeing.has_followers(r))
    if not c.f.effects then
        applying.count(c, 'others_ended', (link == 'batch' or stays) and 0 or 1)
    elseif is_child then
        effects.of_child(c, id, r, link == 'stopped', known)
        spreads = spreads and (not effects.requeues_children(c) or effects.may_spread(c, r))
    elseif link ~= 'batch' then
        effects.tell(c, link == 'caller' and 'caller_may_fail' or 'dependent_fails', id)
        spreads = spreads and link ~= 'caller'
    end
    selection.save(c, e)
    if spreads then -- It comes last, because c.s.offset belongs to the task that is being followed.
        c.s.n_followers = (c.s.n_followers or 0) + 1
        selection.push(c, 'follow', e, c.s.n_followers)
    end
    return {}
end

-- Answers an errand: returns the number of the call that has queued the task, if the task has ended and
-- has not completed.
function foreseeing.call(c, id)
    local r = record_of(c, id)
    if not (r and r.caller and ENDED[r.status]) or r.status == 'COMPLETED' then
        return {}
    end
    local _, _, _, call = callers.read(c.base, r)
    return {num(call)}
end

-- Follows one link of the task `e`. A requeued workflow requeues only the children of its open calls.
local function follow_link(c, e, r, part, id, link)
    if effects.requeues_children(c) then
        local call = errands.ask(c, part, 'call', id)
        if not (call and call[1]) or children.fate({base = c.base, id = e.id, r = r}, r.life, call[1] + 0) ~= 'OPEN' then
            return call
        end
        c.spent = c.spent + LOOK_US
    end
    return errands.ask(c, part, 'follows', id, link)
end

-- Follows the task's batch, and the workflow that waits for it. That workflow fails unless it catches
-- the failure, which only a run could show.
local function follow_up(c, r)
    local part, id = match(not (r.detached or r.is_released) and callers.option(r) or '', '^([^/ ]+)/([^/ @]+)')
    local is_known = not part or errands.ask(c, part, 'follows', id, 'caller')
    return (not r.batch or errands.ask(c, batches.HOME, 'follows', '@' .. r.batch, 'batch')) and is_known
end

-- Looks at a page of the dependent tasks, and of the tasks that a workflow has called. Returns true
-- after the last page.
function foreseeing.follow(c, e)
    local s, r, has_more = c.s, record_of(c, e.id) or {has_children = match(e.id, '^@')}, false
    local is_known = s.offset > 0 or ENDED[r.status] or follow_up(c, r) or false
    local is_stopped = e.role == 'other' and e.tie == '!' or e.role ~= 'other' and c.name == 'stop'
    local sets = {{'parent', not ENDED[r.status] and r.has_children and c.base .. keys.CHILDREN_OF .. e.id},
                  {is_stopped and 'stopped' or 'called',
                   r.life and (e.role ~= 'other' or e.tie ~= '~') and callers.key(c.base, e.id, r.life)}}
    local is_enough, seen, n_seen = (s.n_looked or 0) >= effects.LOOK_MAX, {}, 0
    seen[e.role == 'other' and r.caller and callers.read(c.base, r) or ''] = true -- It depends on its child.
    for _, set in ipairs(sets) do
        local last = is_enough and s.offset or s.offset + PAGE - 1
        local refs = set[2] and redis.call('ZRANGE', set[2], num(s.offset), num(last)) or {}
        has_more = has_more or #refs == PAGE
        for _, ref in ipairs(refs) do
            local name, part, id = match(ref, '^(([^/ ]+)/([^/ ]+))')
            if name and not seen[name] then
                seen[name], n_seen = true, n_seen + 1
            end
            is_known = (not name or is_enough or follow_link(c, e, r, part, id, set[1])) and is_known
        end
    end
    if c.f.effects and is_known and n_seen > 0 then
        effects.tell(c, is_enough and 'unseen' or 'looked_at', nil, is_enough and 1 or n_seen)
        s.n_looked = (s.n_looked or 0) + n_seen
    end
    s.offset = not is_known and s.offset or has_more and s.offset + PAGE or 0
    return is_known and not has_more
end

return foreseeing
