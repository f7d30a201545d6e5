-- The procedure (base/procedure.lua) that does an action to all tasks that fit a filter, or to tasks
-- that are named by their ids. Each phase goes through all parts before the next one begins:
--
--   select   puts the tasks into a selection in each part (acting/choosing.lua)
--   check    for a requeue, leaves out children and adds dependents (acting/requeueing.lua)
--   apply    changes the tasks in their order. A deletion tries the tasks that were needed again,
--            in further rounds, as long as that deletes some
--   release  for a requeue, lets the tasks that wait for a batch ask that batch
--   follow   for a dry run, counts what would end with the tasks (acting/foreseeing.lua)
--   clean    deletes the selection
--
-- In this folder, `c` is one call, and c.s is the state. c.s.parts has the parts that have a selection.
-- A repeated call gets the stored reply of the first, so that no task is counted twice or not at all.
local keys = require 'base.keys'
local num = require('base.numbers').num
local procedure = require 'base.procedure'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local candidates = require 'finding.candidates'
local filter = require 'finding.filter'
local scope = require 'finding.scope'
local applying = require 'acting.applying'
local choosing = require 'acting.choosing'
local effects = require 'acting.effects'
local errands = require 'acting.errands'
local foreseeing = require 'acting.foreseeing'
local requeueing = require 'acting.requeueing'
local selection = require 'acting.selection'
local actions = require 'public.actions'

local format, match = string.format, string.match

local OPTIONS = {action = true, token = true, mark = true, parts = true, away = true, ids = true, tell = true,
                 most = true, priority = true, reset = true, from_step = true, dependents = true,
                 dry_run = true, purge = true, children = true, now = true, effects = true}
local MAY_VARY = {parts = true, away = true, tell = true, most = true}
local ONLY_FOR = {{'priority', 'priority'}, {'reset', 'requeue'}, {'from_step', 'requeue'},
                  {'dependents', 'requeue'}, {'purge', 'delete'}}
local AFTER = {select = 'check', check = 'apply', apply = 'release', release = 'follow', follow = 'clean'}
local COUNTS = {'matched', 'done', 'failed', 'scanned', 'needed', 'skipped', 'lone_children', 'kept_failures',
                'others_ended'}
local CALL_US, BYTES_PER_US, PAGE = 3500, 400, 100
local ASKS_MAX = 3 -- the rounds in which a deletion only waits for the answers of other parts
local RENEW_MS, KEEP_MS = 1500, 120000 -- how often other parts hear that the action goes on
local NO_FILTER = {}

local action = {}

-- ---- The request ---------------------------------------------------------------------------

local function statuses_of(set)
    local words = {}
    for word in string.gmatch('QUEUED ASSIGNED RUNNING COMPLETED FAILED TIMEOUT STOPPED EXPIRED', '%u+') do
        words[#words + 1] = set[word] and word or nil
    end
    return table.concat(words, ' ')
end

local function fault_of(f, row)
    for _, only in ipairs(ONLY_FOR) do
        if f[only[1]] and f.action ~= only[2] then
            return format('%s: applies only to the action %s', only[1], only[2])
        end
    end
    local priority = tonumber(match(f.priority or '', '^-?%d+$') or nil)
    return f.action == 'priority' and not (priority and math.abs(priority) <= 100)
            and 'priority: must be a whole number from -100 to 100'
        or f.now and f.action ~= 'stop' and f.action ~= 'delete'
            and 'now: applies only to the actions stop and delete'
        or f.effects and (not f.dry_run or f.now or f.from_step)
            and 'effects: needs dry_run, and goes with neither now nor from_step'
        or f.from_step and (f.reset or f.from_step == '')
            and 'from_step: must be the name of a step, and does not go with reset'
        or not (records.is_mark(f.token or '') and records.is_mark(f.mark or f.token)) and 'token: must be a number'
        or f.ids and f.n > 0 and 'ids: go with no filter but group'
        or not f.ids and f.n == 0 and 'filter: is empty, and would match every task'
        or not filter.narrow({status = f.status}, row.states)
            and format('status: %s is for tasks that are %s', f.action, statuses_of(row.states))
end

-- Returns a digest of what the action is meant to do, so that no other action takes its cursor.
local function purpose_of(words)
    local kept = {}
    for i = 1, #words, 2 do
        kept[#kept + 1] = not MAY_VARY[words[i]] and format('%s=%s', words[i], words[i + 1] or '') or nil
    end
    table.sort(kept)
    return string.sub(redis.sha1hex(table.concat(kept, ' ')), 1, 8)
end

-- Returns the filter with the options, or nil and what is wrong.
local function read_request(p)
    local f, fault = filter.read(p.request, OPTIONS, p.state.began or p.now)
    local row = f and actions.BY_NAME[f.action or '']
    fault = fault or not row and format('action: must be %s', actions.NAMES) or fault_of(f, row)
    p.state.purpose = p.state.purpose or purpose_of(p.request)
    fault = fault or p.state.purpose ~= purpose_of(p.request) and 'cursor: is not one that this request has returned'
    if fault then
        return nil, fault
    elseif f.action == 'requeue' and not f.status then
        filter.narrow_to_failed(f)
    end
    -- The verb refuses a task that a worker has, and so that task counts as failed.
    filter.narrow(f, f.dry_run and row.states or row.tried)
    return f
end

-- ---- The phase `apply` ---------------------------------------------------------------------

-- Returns true if the filter would not select the task any more, so that it has to stay as it is.
local function has_strayed(c, e, row, r)
    if e.role ~= 'match' or r.doomed_until == c.mark and r.status == 'QUEUED' or applying.is_swept(c, e, r)
        or c.name == 'requeue' and (r.caller or not ENDED[r.status]) then
        return false
    end
    return not (filter.fits_record(c.f, e.id, row.record, row.score, c.now)
                and filter.fits_payload(c.f, row.record, row.task))
end

-- Changes a task. Returns false if the task has to wait, and NEEDED, ASKED or MORE as delete_task does.
local function change(c, e, row, r)
    if c.name == 'requeue' and not c.f.dry_run then
        return requeueing.apply(c, e, row, r) and 'OK'
    elseif c.name == 'stop' and applying.is_swept(c, e, r) then
        return applying.conclude(c, e, nil, {'', 'STOPPED'})
    elseif c.f.dry_run and applying.spares(c, e, r) then
        local is_needed = foreseeing.is_needed(c, e, r)
        if is_needed ~= false then
            return is_needed and 'NEEDED' or false
        end
    end
    local is_followed = c.action.postpones == 'doom' or c.f.effects and c.name == 'requeue'
    if c.f.dry_run and is_followed and foreseeing.has_followers(r) and (not c.f.effects or effects.may_spread(c, r)) then
        selection.push(c, 'follow', e, 0)
    end
    return applying.change(c, e, row, r)
end

-- Returns the row and the record of a task, or nil if it is gone. A payload may be large, so the row
-- has it only for the filter, for the client, or for the names of the parents.
local function read_task(c, e)
    if e.role == 'match' or c.f.tell == 'found' then
        local row = candidates.one(c.base, NO_FILTER, c.now, e.id)
        return row, row and (row.record and records.decode(row.record) or records.fresh(row.score, row.task))
    end
    local size = redis.call('HSTRLEN', c.base .. keys.TASK, e.id)
    local r = size > 1 and reads.read_record(c.base, e.id) or nil
    c.spent = c.spent + size / BYTES_PER_US
    return r and {task = r.parents and redis.call('HGET', c.base .. keys.TASK, e.id) or ''}, r
end

local function apply(c, e)
    local s, row, r = c.s, read_task(c, e)
    local verdict
    if not r and c.name == 'delete' and e.status ~= 'GONE' then -- It may have gone with its workflow.
        applying.conclude(c, e, nil, {'', 'OK'})
    elseif not r and e.role ~= 'match' then
        applying.refuse(c, e, 'NOTFOUND no such task')
    elseif r and not has_strayed(c, e, row, r) then
        verdict = change(c, e, row, r)
    end
    if verdict == false or verdict == 'MORE' then
        return false
    elseif verdict == 'NEEDED' or verdict == 'ASKED' then
        selection.push(c, format('round%d', s.round + 1), e, s.n_needed)
        s.n_needed, s.has_asked = s.n_needed + 1, s.has_asked or verdict == 'ASKED'
        c.has_mail = c.has_mail or verdict == 'ASKED'
        return true
    end
    e.stage, s.has_freed = e.stage == 'todo' and 'left' or e.stage, s.has_freed or e.stage == 'done'
    selection.save(c, e)
    return true
end

-- ---- The phases ----------------------------------------------------------------------------

-- For the phases that go through a list: what is done to a task. It returns false to come again.
local VISITS = {check = requeueing.check, apply = apply, release = requeueing.release, follow = foreseeing.follow}

local function list_of(s)
    return s.phase == 'apply' and s.round > 0 and format('round%d', s.round) or s.phase
end

-- Returns a part that has work in this phase: s.part or the call's own if possible, or else the first.
local function busy_part(c)
    local s, list, found = c.s, list_of(c.s), nil
    for part, held in pairs(s.parts) do
        if scope.is_away(c.parts, part) then
            s.parts[part] = nil
        elseif list == 'clean' or held.lists[list] then
            if part == s.part then
                return part
            end
            found = found ~= c.part and (part == c.part or not found or part < found) and part or found
        end
    end
    return found
end

local function visit_page(c)
    local s, list = c.s, list_of(c.s)
    local page = selection.first(c, list, PAGE)
    c.spent = c.spent + 10 + 2 * #page
    s.parts[c.part].lists[list] = page[1] and true or nil
    for i, e in ipairs(page) do
        if i > 1 and c.is_spent() or not VISITS[s.phase](c, e) then
            return
        end
        selection.remove(c, list, e)
        errands.forget(c, true)
        if s.errands[1] then
            return
        end
    end
end

local function end_phase(c)
    local s = c.s
    errands.forget(c)
    s.n_asks = s.n_asks + (s.has_asked and not s.has_freed and 1 or 0)
    if s.phase == 'apply' and s.n_needed > 0 and (s.has_freed or s.has_asked and s.n_asks <= ASKS_MAX) then
        s.round = s.round + 1
    else
        applying.count(c, 'needed', s.n_needed)
        s.phase = AFTER[s.phase]
    end
    s.n_needed, s.has_freed, s.has_asked, s.part = 0, nil, nil, nil
end

-- Works in this part until the call's time is over. Returns the part of the next call, or nil.
local function work(c)
    local s, may_clean = c.s, c.s.phase == 'clean'
    while s.phase do
        local part = not (c.answers.test or c.answers.ids) and errands.run(c)
            or (s.phase == 'select' and choosing.step or busy_part)(c)
        if not part and c.has_mail then
            return c.part
        elseif not part then
            end_phase(c)
        elseif part ~= c.part or c.asks[1] or c.is_spent() or s.phase == 'clean' and not may_clean then
            return part -- The reply of a call that has counted tasks must stay stored.
        elseif s.phase == 'clean' then
            selection.delete(c)
        elseif s.phase ~= 'select' then
            s.part = part
            visit_page(c)
        end
    end
end

-- ---- A call --------------------------------------------------------------------------------

local ANSWERERS = {
    name = choosing.name, fate = requeueing.fate, dependent = requeueing.dependent, size = requeueing.size,
    stage = requeueing.stage, reads = foreseeing.reads, follows = foreseeing.follows, call = foreseeing.call,
    -- Each call renews the keys of its part.
    renew = function(c)
        c.s.renewed = c.now
        return {}
    end,
}

local function plan_renewals(c)
    local s = c.s
    local keeps = math.abs(c.now - s.kept) > KEEP_MS
    if s.errands[1] or not keeps and math.abs(c.now - s.renewed) < RENEW_MS then
        return
    end
    s.renewed, s.kept = c.now, keeps and c.now or s.kept
    for part, held in pairs(s.parts) do
        if part ~= c.part and (keeps or held.is_leased) then
            s.errands[#s.errands + 1] = {part = part, name = '', 'renew'}
        end
    end
end

local function begin(s, now)
    s.began, s.renewed, s.kept, s.calls = s.began or now, now, now, s.calls or 0
    s.parts, s.sizes, s.errands, s.known = s.parts or {}, {}, {}, {}
    s.phase, s.part, s.cursor, s.passes, s.doubts, s.is_chosen = 'select', '', '', nil, nil, nil
    s.n_known, s.n_named, s.n_needed, s.n_asks, s.round, s.offset = 0, 0, 0, 0, 0, 0
end

-- Returns the stored reply if this call is a repetition. If Redis has lost some of the selection, as
-- in a failover or after a long pause, the action selects again.
local function resume(c, digest)
    local s = c.s
    local stored = redis.call('HGET', selection.key(c), '') or ''
    local calls, its_digest, at = match(stored, '^(%d+) (%x+) ()')
    if its_digest == digest then
        return procedure.unpack(string.sub(stored, at))
    elseif not s.began or s.phase ~= 'clean' and tonumber(calls or 0) < (s.parts[c.part] or {calls = 0}).calls then
        begin(s, c.now)
    end
    s.calls = s.calls + 1
    if calls then
        selection.touch(c)
    end
end

local function reply_for(p, c, part)
    for _, name in ipairs(COUNTS) do
        p.told[#p.told + 1] = (c.counts[name] or 0) > 0 and {'count', name, num(c.counts[name])} or nil
    end
    c.s.asked = c.asks[1] and c.asks[1][1] or nil
    c.asks[#c.asks + 1] = c.has_mail and {'deliver', c.part} or nil
    return not part and procedure.done(p) or c.asks[1] and procedure.ask(p, part, c.asks) or procedure.call(p, part)
end

-- `state` is the state as the call has passed it. Returns the reply, and about how many us it took.
function action.step(p, state)
    local f, fault = read_request(p)
    if not f then
        return filter.refusal(fault)
    end
    local s, digest = p.state, redis.sha1hex(state)
    local c = {base = p.base, part = p.part, now = p.now, now_us = p.now_us, clock_us = p.now_us - 1, s = s, f = f,
               name = f.action, action = actions.BY_NAME[f.action], mark = f.mark or f.token,
               by_kind = f.action == 'delete' and f.kind, parts = scope.read(f), told = p.told, counts = {},
               answers = {[s.asked or ''] = p.answers[1] and p.answers}, asks = {}, answerers = ANSWERERS,
               entries = {}, writes = {}, spent = 0}
    local most = tonumber(f.most or math.huge)
    c.is_spent = function()
        return c.spent >= CALL_US or (c.counts.matched or 0) >= most
    end
    local repeated = resume(c, digest)
    if repeated then
        return repeated, 0
    elseif p.part ~= '' then
        -- A Redis without functions lets a script write while it is full, if its first write frees memory.
        redis.call('UNLINK', p.base .. keys.NONE)
    end
    if (s.parts[c.part] or {}).is_leased then
        selection.lease(c)
    end
    plan_renewals(c)
    local part = work(c)
    local held = s.parts[c.part]
    if not held then
        return reply_for(p, c, part), c.spent
    end
    held.calls = s.calls
    local reply = reply_for(p, c, part)
    selection.flush(c)
    redis.call('HSET', selection.key(c), '', table.concat({num(s.calls), digest, procedure.pack_reply(reply)}, ' '))
    selection.keep(c)
    return reply, c.spent
end

return action
