-- The steps that declare one task, or that remove one schedule of an owner. They are a part of the
-- procedures declare and sync_schedules (base/procedure.lua).
--
--   try       in the task's part. If Redis has the same declaration, this is the only step
--   groups    in the fleet, if the task is going to start: no other group may have its id
--   write     in the task's part, once the client has worked out the cronline and read the payload
--   leave     in each group from which the schedule moves or is removed
--             (features/schedules/owners.lua)
--   finish    after the audit log has got its entry, and the owner's empty places are forgotten
--
-- p.state.job is the declaration under way. In a synchronization, p.state also has its owner, its
-- token and is_dry. A step returns the reply of the procedure, or nil if the job is done.
--
-- A task comes from the client as the words ID FUNCTION START STOP RULES PAYLOAD NAMED MEANING WORK.
-- The first six are those of queue_task. schema/verbs/change.toml describes the others.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local procedure = require 'base.procedure'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local partition = require 'features.parts.partition'
local entries = require 'declaring.entries'
local namesakes = require 'declaring.namesakes'
local retire_schedule = require 'verbs.change.retire_schedule'
local fleet_heartbeat = require 'verbs.fleet.fleet_heartbeat'
local queue_task = require 'verbs.run.queue_task'

local find, format, match = string.find, string.format, string.match

local FLEET = ''
local ID, FUNCTION, START, STOP, RULES, PAYLOAD, NAMED, MEANING, WORK = 1, 2, 3, 4, 5, 6, 7, 8, 9
local STOPPED = 'the schedule %s is stopped, and stays so; to let it go on: stint resume-task %s '
    .. '--group %s'

local declaration = {}

local steps = {}

-- Calls another verb with the key and the time of this call.
function declaration.call(p, verb, ...)
    return verb({p.base}, {protocol.VERSION, format('%.3f', p.now_us / 1000), ...})
end

-- ---- Parts ------------------------------------------------------------------------

local function parts_of(p, group)
    return p.state.parts[group] or 1
end

-- Returns the part that has the task, as far as the procedure knows.
function declaration.part_of(p, group, id)
    return partition.part_of(group, parts_of(p, group), id)
end

-- Returns true if the task belongs to the part of this call, which is one of its group.
function declaration.is_here(p, group, id)
    local n = tonumber(match(redis.call('GET', p.base .. keys.PARTS) or '1', '^%d+'))
    if n == 0 then
        error({err = 'TRYAGAIN the number of the parts of this group is being changed'})
    end
    p.state.parts[group] = n > 1 and n or nil
    return declaration.part_of(p, group, id) == p.part
end

-- ---- What the caller is told --------------------------------------------------------

-- Adds a row to p.told. schema/verbs/change.toml describes its words.
function declaration.tell(p, job, change)
    local why = job.why and format('%s: %s', job.field, job.why)
    p.told[#p.told + 1] = {
        job.id, job.group, change, job.from or '', job.is_after_run and '1' or '', why or '',
        job.is_stopped and format(STOPPED, job.id, job.id, job.group) or '', job.declared or '',
        job.code or ''}
    if why then
        table.insert(p.state.refused, format('%s: %s', job.id, why))
    end
end

local function refuse(p, job, code, field, why)
    job.code, job.field, job.why, job.declared = code, field, why, nil
    declaration.tell(p, job, 'refused')
end

local function tell_declared(p, job)
    declaration.tell(p, job, job.from and 'moved' or job.is_stopped and 'stopped' or job.declared)
end

-- ---- Rules ------------------------------------------------------------------------

-- Returns true if `named` has the option. It has commas between the names.
local function names(named, option)
    return find(format(',%s,', named), format(',%s,', option), 1, true) ~= nil
end

-- Returns true if a declaration is that of a schedule. A declared period repeats without end, unless
-- the declaration names repeats.
function declaration.is_schedule(rules, named)
    return names(named, 'cronline') or find(' ' .. rules, ' repeats=', 1, true) ~= nil
        or names(named, 'period') and not names(named, 'repeats')
end

-- Adds the defaults of a declared schedule to its rules. Returns nil if the period may also mean the
-- delay before a retry. That is never so in a synchronization, whose list has only schedules.
function declaration.with_defaults(rules, named, has_owner)
    if names(named, 'cronline') or not declaration.is_schedule(rules, named) then
        return rules
    elseif not names(named, 'repeats') then
        if not has_owner and find(' ' .. rules, ' retry=[-1-9]') and not names(named, 'retry_delay') then
            return nil
        end
        rules = rules .. ' repeats=0'
    end
    return names(named, 'on_failure') and rules or rules .. ' onward=1'
end

-- Calls queue_task, and notes its answer in the job. Returns false if that ends the job, and else
-- true and the payload that was stored before, if any.
local function queue(p, job, words, more, is_dry)
    local s = p.state
    local rules = declaration.with_defaults(words[RULES], words[NAMED], s.owner)
    if not rules then
        refuse(p, job, 'INVALID', 'period', 'may mean a schedule or the delay before a retry: '
               .. 'name repeats, which is 0 for a schedule without end, or write retry_delay')
        return false
    end
    local reply = declaration.call(
        p, queue_task, '0i ' .. num(parts_of(p, job.group)), words[ID], words[FUNCTION], words[START],
        words[STOP], table.concat({
            rules, words[MEANING] ~= '' and ' meaning=' .. words[MEANING] or '', more,
            s.owner and format(' owner=%s sync=%s', s.owner, s.token) or '',
            job.old[1] and ' arrives=' .. table.concat(job.old, ',') or '',
            is_dry and ' dry=1' or ''}), words[PAYLOAD])
    local code, note = reply[3], reply[4]
    if reply.err then
        error(reply)
    elseif code and code ~= 'KEPT' and code ~= 'REPLACED' then
        refuse(p, job, code, note, reply[5])
        return false
    elseif note == 'superseded' then
        s.is_superseded = true
        return false
    end
    job.is_stopped = note == 'stopped'
    job.declared = not code and 'created' or note == 'restarted' and note
        or code == 'KEPT' and 'unchanged' or 'changed'
    return true, reply.stored
end

-- ---- Steps ------------------------------------------------------------------------

-- Asks for the task with the times of its cronline, and for the digests of the stored payload.
local function ask_to_write(p, job, task, r)
    job.step, job.mark = 'write', r and (r.edit_mark or '0')
    return procedure.ask(p, job.part, {{'timed', num(job.index)}, {'digests', task or ''}})
end

-- Goes to the next group that the schedule has to leave, or else makes the last calls. Those may fail:
-- the change is done, and not every user of Redis may write the log.
local function go_on(p, job)
    local s, asks = p.state, {}
    if job.old[1] then
        job.step = 'leave'
        return procedure.call(p, declaration.part_of(p, job.old[1], job.id))
    end
    asks[#asks + 1] = job.is_broadcast and {'fire', job.part, '10'} or nil -- A reaper would, later.
    asks[#asks + 1] = job.gone and {'fleet_owner', FLEET, 'end', s.owner, s.token, job.gone}
    asks[#asks + 1] = job.entry and {'fleet_add_audit', FLEET, job.entry}
    job.step = 'finish'
    return asks[1] and not s.is_dry and procedure.call(p, p.part, asks) or nil
end

steps.go_on = go_on

function steps.finish()
end

-- Begins a declaration in the part of its task. `job` has the id and the group, the `index` by which
-- the client knows the task, and `old`, the groups from which it may move.
function declaration.try(p, job, words)
    local goes_on, task = queue(p, job, words, '', true)
    if not goes_on then
        return nil
    end
    local r = task and reads.read_record(p.base, job.id, task)
    local from = #words[FUNCTION] + 2
    -- To store a payload with a newer encryption key, queue_task needs the times of the cronline.
    if job.declared == 'unchanged' and not job.old[1]
        and (not r or payloads.seal_of(task, from) == payloads.seal_of(words[PAYLOAD], from)) then
        if p.state.is_dry or queue(p, job, words, '') then
            tell_declared(p, job)
        end
        return nil
    end
    p.state.job, job.part = job, p.part
    if r and (not ENDED[r.status] or job.declared == 'unchanged' or job.is_stopped) then
        return ask_to_write(p, job, task, r)
    end
    job.step, job.cursor = 'groups', ''
    return procedure.call(p, FLEET)
end

function steps.groups(p, job)
    local why = namesakes.find(p.answers, job, p.state.owner)
    if why then
        return refuse(p, job, 'STATE', 'id', why)
    end
    local asks = namesakes.next_calls(p.base, job)
    if asks[1] or job.cursor then
        return procedure.call(p, FLEET, asks)
    elseif not p.state.is_dry then
        local n = parts_of(p, job.group)
        declaration.call(p, fleet_heartbeat, '', '{}', '0',
                         n > 1 and format('%s %d', job.group, n) or job.group)
    end
    return ask_to_write(p, job)
end

-- The client has answered with the task, and with the digests of the stored payload.
function steps.write(p, job)
    if not declaration.is_here(p, job.group, job.id) then
        job.part = declaration.part_of(p, job.group, job.id)
        return ask_to_write(p, job)
    end
    local words, stored = p.answers[1], p.answers[2]
    local r, task = reads.look_up(p.base, job.id)
    if r and job.mark ~= (r.edit_mark or '0') then -- The client has not read this payload.
        return ask_to_write(p, job, task, r)
    end
    local more = words[MEANING] == '' and ''
        or r and words[MEANING] == stored[1] and format(' same=%s', job.mark)
        or words[WORK] ~= stored[2] and ' anew=1' or ''
    local before = entries.options_of(job.group, r, task)
    if not queue(p, job, words, more, p.state.is_dry) then
        return nil
    end
    local after = entries.options_of(job.group, reads.look_up(p.base, job.id))
    if job.declared ~= 'unchanged' then
        job.entry = entries.write(p, job, p.state.owner and 'sync' or 'declare', before, after)
    end
    job.after, job.is_broadcast = job.old[1] and after, after.broadcast == 'true'
    if not job.old[1] then
        tell_declared(p, job)
    end
    return go_on(p, job)
end

-- Takes the schedule out of the first of its old groups. It moves to job.part, if there is one.
function steps.leave(p, job)
    local s, group = p.state, job.old[1]
    if not declaration.is_here(p, group, job.id) then
        return go_on(p, job)
    end
    local before = entries.options_of(group, reads.look_up(p.base, job.id))
    local reply = declaration.call(p, retire_schedule, job.id, s.owner, s.token, job.part or '',
                                   s.is_dry and '1' or '0')
    local verdict = reply[2]
    if reply.err then
        local code, why = match(reply.err, '^(%u+) (.*)$')
        return refuse(p, job, code, 'id', why)
    elseif verdict == 'SUPERSEDED' then
        s.is_superseded = true
        return nil
    elseif verdict == 'LEAVING' then
        job.is_after_run = true
    else
        job.gone = format('%s %s/%s', job.gone or '', job.id, group)
    end
    table.remove(job.old, 1)
    if verdict ~= 'ABSENT' then
        job.from = job.part and group
        job.entry = entries.write(p, job, job.part and 'sync-move' or 'sync-remove', before,
                                  job.after or {})
    end
    if not job.part and verdict ~= 'ABSENT' then
        declaration.tell(p, job, 'removed')
    elseif job.part and not job.old[1] then
        tell_declared(p, job)
    end
    if job.part and not s.is_dry then
        job.step = 'go_on'
        return procedure.ask(p, p.part, {{'deliver', p.part}})
    end
    return go_on(p, job)
end

-- Begins to remove a schedule of the owner.
function declaration.remove(p, id, group)
    p.state.job = {id = id, group = group, old = {group}}
    return go_on(p, p.state.job)
end

-- Takes the next step of p.state.job.
function declaration.step(p)
    local job = p.state.job
    local reply = steps[job.step](p, job)
    if not reply then
        p.state.job = nil
    end
    return reply
end

return declaration
