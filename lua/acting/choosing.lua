-- The first phase of an action: it selects the tasks, and dooms those that wait
-- (features/ending/dooms.lua).
-- Nothing that could affect another task is changed before all parts have passed this phase.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local moves = require 'task.moves'
local phases = require 'task.phases'
local recent = require 'task.recent'
local hooks = require 'features.hooks'
local archive = require 'features.retention.archive'
local needs = require 'features.retention.needs'
local workflows = require 'features.workflows.workflows'
local candidates = require 'finding.candidates'
local scope = require 'finding.scope'
local applying = require 'acting.applying'
local errands = require 'acting.errands'
local selection = require 'acting.selection'

local PAGE, NAMES = 100, 200 -- how many tasks are read at once, and how many ids are asked for
-- What takes how many us.
local SCAN_US, SELECT_US, DOOM_US, BYTES_PER_US = 2, 10, 12, 500
-- The actions whose order does not matter.
local AT_ONCE = {stop = true, delete = true, disable = true, priority = true}
local UNDECIDED = {unknown = 'STATE only a client can tell whether it fits, as it is encrypted or too large',
                   locked = 'STATE it is encrypted, and only a client with its key can tell whether it fits'}

local choosing = {}

-- ---- One task ------------------------------------------------------------------------------

-- Returns a true value if the task is as the action would make it, or is of no concern to it.
local function is_passed(c, r)
    return r.copy_of or c.action.skips_disabled == (r.disabled ~= nil) or r.requeue_mark == c.mark
        or c.f.priority and math.floor(tonumber(r.priority or 0)) == tonumber(c.f.priority)
end

-- Returns a true value if the action's narrow meaning leaves the task out. A purge that took a
-- workflow's children would fail the workflow that it leaves.
local function is_skipped(c, id, r)
    if c.name == 'delete' and phases.owes_undos(r) and not c.f.now then
        return true
    elseif c.f.purge then
        return r.status == 'QUEUED' and not c.f.kind
            and (recent.is_schedule(r) or r.awaits or r.step_count or r.has_state or r.caller and not r.detached)
    elseif c.name == 'stop' or c.name == 'delete' then -- Of a schedule, only one run waits.
        return c.f.waits_for and not (c.f.kind or c.f.scheduled or c.f.id) and recent.is_schedule(r)
    end
    return c.name == 'run-now' and r.next > c.now and workflows.awaits_signal(c.base, id, r)
end

local function is_linked(r)
    return r.limits or r.open_parents or r.parents or r.has_children or r.batch or r.caller or r.life
        or r.unique or r.broadcast or r.woke
end

local function doom(c, id, r)
    local may_wait = r.open_parents and c.action.postpones == 'doom'
        or not r.open_parents and r.limits and not r.slot and not r.disabled
    if may_wait and r.status == 'QUEUED' and not (r.undos and c.name == 'delete')
        and not (c.by_kind and needs.must_stay(c.base, id, r, c.now)) then
        local w = hooks.writer(c.base, 'change_tasks')
        r.doomed_until, c.spent = c.mark, c.spent + DOOM_US
        moves.save(w, id, r)
        writer.flush(w, c.now)
        selection.lease(c)
    end
end

-- Returns the task's place in the order, and its TIE. A limit may promise that tasks run as they were
-- queued. A deletion by kind takes dependent tasks first, because they need their parents.
local function place_of(c, id, r)
    if c.name == 'enable' then
        return r.keeps_place and 0 or tonumber(redis.call('ZSCORE', c.base .. keys.HELD, id) or 0), '-'
    end
    local place = tonumber(c.name ~= 'run-now' and r.start_time or r.next) + (r.turn or 0) / 1000
    return c.by_kind and -place or place,
        c.name == 'requeue' and r.fence ~= '0' and string.format('%017.0f', r.fence) or '~'
end

-- Selects a task, unless it is selected already. `index` is its place among the ids, if it has one.
function choosing.add(c, id, r, role, index)
    c.spent = c.spent + SELECT_US
    local e = selection.entry(c, id)
    if e then -- A call may be repeated with an older state, which does not know these lists.
        local lists = selection.touch(c).lists
        lists.check, lists.apply = true, true
        return
    end
    local place, tie = place_of(c, id, r)
    e = {id = id, stage = 'todo', status = r.status, role = role, index = index or '0', tie = tie}
    selection.save(c, e)
    selection.push(c, 'apply', e, index and not c.f.dependents and tonumber(index) or place)
    if c.name == 'requeue' and not c.f.children and (r.caller or c.f.dependents and r.has_children) then
        selection.push(c, 'check', e, 0)
    end
    if c.action.postpones and not c.f.dry_run then
        doom(c, id, r)
    end
end

-- Returns a true value if a deletion has to leave the task for an archiver.
local function awaits_archiver(c, id, r)
    if c.name == 'delete' and c.f.names_status and records.ENDED[r.status] then
        c.archive = c.archive or hooks.writer(c.base, 'change_tasks')
        return archive.needs(c.archive, id)
    end
end

-- Returns true if the deletion of a task without ties takes so little work that it can share a writer.
local function may_share(c, r)
    return c.name == 'delete' and not (c.f.dry_run or r.undos or r.watch or r.result_bytes or r.values_bytes
        or r.owner or c.by_kind and r.status ~= 'QUEUED')
end

-- Takes a row that fits the filter.
local function choose(c, row)
    local r = row.record and records.decode(row.record) or records.fresh(row.score, row.task)
    if is_passed(c, r) then
        return
    elseif is_skipped(c, row.id, r) then
        applying.count(c, 'skipped')
    elseif not is_linked(r) and awaits_archiver(c, row.id, r) then
        applying.count(c, 'needed')
    elseif AT_ONCE[c.name] and c.action.states[r.status] and not is_linked(r)
        and not (c.by_kind and needs.must_stay(c.base, row.id, r, c.now))
        or c.f.dry_run and c.name == 'requeue' and not (r.caller or c.f.dependents or c.f.effects and r.life) then
        -- Such a task needs no entry, and so a flood is deleted without taking memory.
        local change = may_share(c, r) and applying.delete or applying.change
        change(c, {id = row.id, stage = 'todo', status = r.status, role = 'match', index = '0'}, row, r)
    else
        choosing.add(c, row.id, r, 'match')
    end
end

-- ---- By ids --------------------------------------------------------------------------------

-- Answers an errand: selects the task that a user has named. If the user has `seen` it in another status,
-- it is refused before it brings in other tasks.
function choosing.name(c, id, index, seen)
    local r = redis.call('HSTRLEN', c.base .. keys.TASK, id) > 1 and reads.read_record(c.base, id)
    if r and seen and seen ~= r.status and r.requeue_mark ~= c.mark and not selection.entry(c, id) then
        local e = {id = id, status = r.status, role = 'named', index = index, tie = '~'}
        applying.refuse(c, e, string.format('STATE it is %s now, and not %s', r.status, seen))
        selection.save(c, e)
        return {}
    end
    choosing.add(c, id, r or {status = 'GONE', fence = '0', next = 0}, 'named', index)
    return {}
end

local function by_ids(c)
    local s, refs = c.s, c.answers.ids
    for i, ref in ipairs(refs and refs[1] or {}) do
        local part, id, seen = string.match(ref, '^([^/]+)/(%S+) ?(.*)$')
        s.errands[#s.errands + 1] = {part = part, name = '', 'name', id, num(s.n_named + i - 1),
                                     seen ~= '' and seen or nil}
    end
    if refs then
        s.n_named, s.is_chosen = s.n_named + #refs[1], #refs[1] < NAMES
        c.answers.ids = nil
    end
    local part = errands.run(c)
    if part or s.is_chosen then
        return part
    end
    c.asks[1] = {'ids', num(s.n_named), num(NAMES)}
    return c.part
end

-- ---- By a filter ---------------------------------------------------------------------------

-- Takes the client's verdicts on the doubtful rows of the last call: 1 or 0, `later` for a row that
-- has to come again, `unknown`, or `locked` if the client lacks the key.
local function hear_verdicts(c, doubts, verdicts)
    local s = c.s
    for i, doubt in ipairs(doubts) do
        local verdict = (verdicts[i] or {'later'})[1]
        if verdict == 'later' or i > 1 and c.is_spent() then
            return
        end
        local row = verdict == '1' and candidates.one(c.base, c.f, c.now, doubt[1])
        if row then
            choose(c, row)
        elseif UNDECIDED[verdict] then
            applying.refuse(c, {id = doubt[1], role = 'match', index = '0'}, UNDECIDED[verdict])
        end
        s.cursor = doubt[2]
    end
    s.cursor, s.is_pass_over = doubts.after, doubts.after == ''
end

-- Goes through one page. Doubtful rows go to the client first.
local function read_page(c)
    local s, f, rows, after, scanned, bytes = c.s, c.f
    if f.id then
        rows, after, scanned, bytes = {(candidates.one(c.base, f, c.now, f.id))}, '', 1, 0
    else
        rows, after, scanned, bytes = candidates.page(c.base, f, c.now, s.cursor, PAGE, s.passes[1])
    end
    c.spent = c.spent + SCAN_US * (scanned + 10) + bytes / BYTES_PER_US
    applying.count(c, 'scanned', scanned)
    if f.is_doubtful and rows[1] then
        s.doubts = {after = after}
        for i, row in ipairs(rows) do
            s.doubts[i], c.asks[i] = {row.id, row.after}, {'test', candidates.words(c, row)}
        end
        return
    end
    if s.parts[c.part] and s.parts[c.part].lists.apply then -- Most actions make no entries.
        local ids = {}
        for i, row in ipairs(rows) do
            ids[i] = row.id
        end
        selection.read(c, ids)
    end
    for i, row in ipairs(rows) do
        if i > 1 and c.is_spent() then
            return
        end
        choose(c, row)
        s.cursor = row.after
    end
    s.cursor, s.is_pass_over = after, after == ''
end

local function next_part(c, skips)
    local s = c.s
    local part = c.f.id and scope.holder_from(c.parts, c.f.id, s.part, skips)
        or not c.f.id and scope.from(c.parts, s.part, skips) or nil
    if part ~= s.part then
        s.part, s.cursor, s.passes, s.doubts = part, '', nil, nil
    end
    return part
end

local function by_filter(c)
    local s, verdicts = c.s, c.answers.test
    c.answers.test = nil
    while s.part and next_part(c) == c.part and not (c.asks[1] or c.is_spent() or s.errands[1] and not verdicts) do
        local doubts = s.doubts
        s.passes, s.doubts = s.passes or c.f.id and {'id'} or candidates.passes(c.base, c.f), nil
        if doubts and verdicts then
            hear_verdicts(c, doubts, verdicts)
        else
            read_page(c)
        end
        applying.flush(c)
        verdicts = nil
        if s.is_pass_over then
            s.is_pass_over = nil
            table.remove(s.passes, 1)
            if not s.passes[1] then
                next_part(c, true)
            end
        end
    end
    return s.part
end

-- Returns the part at which the phase goes on, or nil at its end.
function choosing.step(c)
    return (c.f.ids and by_ids or by_filter)(c)
end

return choosing
