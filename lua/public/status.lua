-- Writes the status of a task as public JSON, out of a reply of task_status.
-- client/lib/look/status.c does the same in C, and tests/system/public_calls.py compares the two.
local num = require('base.numbers').num
local time_in_id = require('base.queued').time_in_id
local records = require 'base.records'
local texts = require 'base.texts'
local kind = require 'task.kind'
local phases = require 'task.phases'
local large = require 'features.values.large'
local costs = require 'features.limits.costs'
local options = require 'public.options'
local syntax = require 'public.syntax'
local times = require 'public.times'

local format, match = string.format, string.match
local quote = syntax.quote

local LOCKED = '"it is encrypted, and only a client that has the key can read it"'
local LONG = 2048 -- bytes of an outcome
local HASTY_POINTS = 100 -- of a payload, if the client can as well split it
local NOT_LISTED = {result = true, result_bytes = true, output = true, error_class = true, progress = true}

local status = {}

local function time(ms)
    return ms and tonumber(ms) ~= 0 and '"' .. times.write(tonumber(ms)) .. '"' or 'null'
end

local function count(text)
    return tonumber(text) or 0
end

local function queued_reason(r, fn, now)
    local parents, parked = count(r.open_parents), count(r.parked)
    if count(r.disabled) > 0 then
        return 'disabled'
    elseif parents > 0 then
        return format('waits for %d task%s', parents, parents == 1 and '' or 's')
    elseif parked == 2 then
        return 'held by the breaker of ' .. fn
    elseif parked > 0 then
        return r.zone_was_missing and 'no worker here has its time zone'
            or format('no worker here knows %s%s', fn, r.seal and ' and has key ' .. r.seal or '')
    elseif r.next > now then
        return r.awaits == '2' and 'waits for a signal'
            or 'due in ' .. times.span(r.next - now + 50)
    end
    return r.limits and count(r.slot) == 0 and 'waiting for its limits' or 'waiting for a worker'
end

local function expired_reason(r)
    if r.losses or r.suspect_losses then
        return 'a run was lost with its worker, and stop_time passed before it could run again'
    elseif r.was_cut_off then
        return 'a run was cut off, and stop_time passed before it could run again'
    end
    return r.start > 0 and 'its next run would be after stop_time'
        or 'stop_time passed before it could start'
end

-- Returns JSON. `failure` is the JSON of the last run's error, if there is one.
function status.reason(r, fn, failure, now)
    if r.undos and phases.is_ending(r) then
        return '"undoing"'
    elseif records.is_overdue(r, now) then
        return '"its stop_time has passed, so it will not run; it becomes EXPIRED when a worker or '
            .. 'broker starts"'
    elseif r.status == 'QUEUED' then
        return quote(queued_reason(r, fn, now))
    elseif r.status == 'RUNNING' and count(r.stopping) > 0 then
        return '"being stopped"'
    elseif r.status == 'RUNNING' and r.broadcast then
        return format('"broadcast: %d of %d workers have ended"',
                      count(r.copies) - count(r.open_copies), count(r.copies))
    elseif r.status == 'EXPIRED' then
        return quote(expired_reason(r))
    end
    return r.status == 'STOPPED' and '"stopped by a client"'
        or (r.status == 'FAILED' or r.status == 'TIMEOUT') and failure or '""'
end

-- Returns the JSON of an option, as it was given or by default.
function status.option_value(name, r, queued)
    local option = options.BY_NAME[name]
    local stored = option.field and r[option.field]
    if not stored then
        return not option.field and queued[name] or option.usual
    elseif option.kind == 'unique' then
        return quote(texts.unique_shown(stored))
    end
    local n = count(stored)
    if option.choices then -- A number that no word has stands for the last word.
        return quote(option.choices[n + 1] or option.choices[#option.choices])
    elseif option.field == 'priority' then -- Half a step more means immediate.
        return name == 'priority' and num(math.floor(n)) or n % 1 ~= 0 and 'true' or 'false'
    elseif option.kind == 'flag' then
        return n ~= 0 and 'true' or 'false'
    end
    return format('%.15g', option.kind == 'seconds' and n / 1000 or n)
end

-- Returns the JSON of what the last run has left, or ''. `earlier` is the newest line of the
-- task's earlier runs.
function status.last_outcome(r, outcome, earlier)
    local has_ended = records.ENDED[r.status]
    if outcome ~= '' and (has_ended or r.has_live_output) then
        return outcome
    elseif r.status == 'RUNNING' and r.broadcast then
        return ''
    end
    local fence, left = match(earlier or '', '^%u+ (%d+) %S+ %d+ %d+ ?()')
    local is_run = not r.broadcast and (r.status == 'RUNNING'
        or has_ended and r.status ~= 'EXPIRED' and r.start > 0 and r.token ~= '-')
    return fence and (not is_run or fence == r.fence) and string.sub(earlier, left) or ''
end

-- Returns the members of an outcome. A result may have more values than a script can pass. But in the
-- outcome of a completed run it comes first, and only the output may follow (worker/held/outcome.c).
local function read_outcome(r, outcome, budget)
    if r.status ~= 'COMPLETED' or r.broadcast or #outcome < LONG or not match(outcome, '^{"result":') then
        return syntax.members(large.rest_of(outcome), budget)
    end
    local at, last = string.sub(outcome, -2) == '"}' and 1, nil
    while at do
        last, at = at > 1 and at, string.find(outcome, ',"output":"', at + 1, true)
    end
    return {result = string.sub(outcome, #'{"result":' + 1, (last or #outcome) - 1),
            output = last and string.sub(outcome, last + #',"output":', -2)}
end

local function add_times(fields, id, r)
    local start = count(r.start_time) > 0 and count(r.start_time) or r.next
    fields.start_time, fields.stop_time = time(start), time(r.stop_time)
    fields.queued_time = time(r.queued_time or math.min(time_in_id(id) or start, start))
    fields.next_run_time, fields.last_run_time = time(r.next), time(r.start)
    if records.ENDED[r.status] and count(r.start_time) == 0 then
        fields.next_run_time = time(r.start > 0 and r.start + 60000)
    end
end

-- Adds the limits and costs that the task has from its function to `queued`. Only its record has them.
local function add_inherited(queued, r)
    local own = match(queued.limits or '', '^%[(.+)%]$')
    local all_costs = {match(queued.costs or '', '^{(.+)}$')}
    local has_cost, is_own, names, i = syntax.members(queued.costs or '{}', {}), {}, {}, 0
    for json in string.gmatch((string.gsub(own or '', '\\.', {['\\"'] = '\\u0022'})), '"[^"]*"') do
        is_own[syntax.text_of(json) or ''] = true
    end
    for stored in string.gmatch(r.limits, '[^+]+') do
        local name = texts.limit_shown(stored)
        i = i + 1
        names[#names + 1] = not is_own[name] and quote(name) or nil
        if costs.of(r.costs, i) ~= 1 and not has_cost[name] and not has_cost[match(name, '^[^/]*')] then
            all_costs[#all_costs + 1] = format('%s:%s', quote(name), num(costs.of(r.costs, i)))
        end
    end
    names[#names + 1] = own
    queued.limits = format('[%s]', table.concat(names, ','))
    queued.costs = all_costs[1] and format('{%s}', table.concat(all_costs, ',')) or queued.costs
end

local function add_unread(fields, r, names)
    local quoted = {}
    for i, name in ipairs(names) do
        quoted[i] = quote(name)
    end
    fields.unread_signals = '[' .. table.concat(quoted, ',') .. ']'
    if records.ENDED[r.status] then
        local output = match(fields.output, '^"(.*)"$') or ''
        fields.output = format('"%s%s', output,
                               (output == '' or string.sub(output, -2) == '\\n') and '' or '\\n')
            .. 'stint: warning: the task has ended, and has not read all its signals. See '
            .. 'unread_signals.\\n"'
    end
end

local all_columns

-- Returns the fields in their order, each with its option and the text before its value.
local function columns()
    if not all_columns then
        all_columns = {}
        for i, name in ipairs(options.STATUS_ORDER) do
            all_columns[i] = {name = name, option = options.BY_NAME[name],
                              key = format('%s"%s":', i == 1 and '{' or ',', name)}
        end
    end
    return all_columns
end

-- `reply` is that of task_status with the detail "runs 0". A list adds the outcome as reply.last,
-- and does not repeat its error as the reason. `left_out` is a set of fields.
-- With a list `unsplit`, each JSON that exceeds the budget goes there as it is, and its fields are left out.
local function write(group, id, reply, budget, left_out, unsplit, payload_budget)
    local r = reply[2] ~= '' and records.decode(reply[2]) or records.fresh(count(reply[4]))
    local now = math.floor(reply[1] / 1000)
    local fn, at = match(reply[3], '^(%S*) ?()')
    local function whole(members, text, names)
        if not unsplit or text == '' or not syntax.is_spent(budget) then
            return members
        end
        unsplit[#unsplit + 1] = text
        for name in string.gmatch(names, '%S+') do
            left_out[name] = true
        end
        return {}
    end
    local payload = string.sub(reply[3], at)
    local outcome = reply.last or status.last_outcome(r, reply[5], reply[6][1])
    local last = whole(read_outcome(r, outcome, budget), outcome, 'result output error error_class')
    local saved = whole(syntax.members(reply[7] or '', budget), reply[7] or '', '')
    budget = payload_budget or budget
    local queued = whole(syntax.members(payload, budget), payload, 'args vars context task_name')
    budget = unsplit and {} or budget
    local fields = {
        id = quote(id), ['function'] = quote(fn), task_name = queued.task_name or quote(fn),
        group_name = quote(group), status = quote(r.status),
        kind = r.status == 'QUEUED' and quote(kind.of(reply[2], r.next, now)) or 'null',
        args = queued.sealed and 'null' or queued.args or '[]',
        vars = queued.sealed and 'null' or queued.vars or '{}',
        context = queued.sealed and 'null' or queued.context or '{}',
        locked = (queued.sealed or last.sealed or saved.sealed) and LOCKED,
        worker = quote(r.worker == '-' and '' or r.worker),
        reason = status.reason(r, fn, not reply.last and last.error, now),
        result = last.result or 'null', output = last.output or 'null', state = saved.state,
        result_bytes = last.large_result and match(last.large_result, '"bytes":(%d+)'),
        error = last.error or 'null', error_class = last.error_class or 'null'}
    add_times(fields, id, r)
    if r.limits and fn ~= '' then
        add_inherited(queued, r)
    end
    for name, field in pairs(options.COUNTS) do
        fields[name] = num(count(r[field]))
    end
    if reply[8] then
        add_unread(fields, r, reply[8])
    end
    local told = r.keeps_progress and syntax.members(reply[5], budget).progress
        or r.status == 'RUNNING' and last.progress
    if told then
        local progress = syntax.members(told, budget)
        fields.progress = (progress.percent or (progress.text or '""') ~= '""')
            and format('{"percent":%s,"text":%s}', progress.percent or 'null', progress.text or '""')
    end
    local members, n = {}, 0
    for _, column in ipairs(columns()) do
        local name, option = column.name, column.option
        local value = fields[name]
        if not value and option and (option.field or not left_out.args) then
            value = (r[option.field] or queued[name]) and status.option_value(name, r, queued) or option.usual
        end
        if value and not left_out[name] then -- A value may be large, so it is copied only once.
            members[n + 1], members[n + 2], n = column.key, value, n + 2
        end
    end
    for i, text in ipairs(unsplit or {}) do
        members[n + 1], members[n + 2], n = i == 1 and ',"unsplit":[' or ',', text, n + 2
    end
    members[n + 1] = unsplit and unsplit[1] and ']}' or '}'
    return table.concat(members)
end

function status.write(group, id, reply, is_hasty)
    return write(group, id, reply, syntax.soft_budget(syntax.POINTS_MAX), {}, {}, is_hasty and syntax.soft_budget(HASTY_POINTS))
end

-- Writes a row of public/pages.lua as a list has it.
function status.write_listed(here, row, budget)
    return write(here.group, row.id, {here.now_us, row.record, row.task, row.due, '', last = row.outcome},
                 budget, NOT_LISTED)
end

-- Returns the members of a row's short form, for request.object. The time comes first, so that
-- such lines sort by it.
function status.short(here, row, name, budget)
    local r = row.record ~= '' and records.decode(row.record) or records.fresh(count(row.due))
    local fn, fields = match(row.task, '^%S*'), {}
    add_times(fields, row.id, r)
    return {'queued_time', fields.queued_time, 'id', quote(row.id), 'task_name', quote(name),
            'status', quote(r.status),
            'reason', status.reason(r, fn, syntax.members(row.outcome, budget).error, here.now)}
end

return status
