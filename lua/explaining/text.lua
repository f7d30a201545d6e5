-- Writes the text of `why`: the sentences for the reasons of explaining/reasons.lua, with what
-- they need from other parts and from the fleet. All functions follow the rule of
-- explaining/inquiry.lua.
--
-- An error may be encrypted, so the text is a list of *pieces*, which the caller joins. A piece is
-- {SENTENCE, NEED, JSON}. The verb why explains them.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'
local journal = require 'features.workflows.journal'
local facts = require 'explaining.facts'
local first_cause = require 'explaining.first_cause'
local inquiry = require 'explaining.inquiry'
local reasons = require 'explaining.reasons'
local sentence = require 'explaining.sentence'
local workers = require 'explaining.workers'
local status = require 'public.status'
local task_status = require 'verbs.look.task_status'

local find, match = string.find, string.match

local BETWEEN_VALUES = '\29'
local STEPS_PAGE, BYTES_PER_STEP = 100, 3000 -- Reading a step takes as long as copying these bytes.
local OUTCOMES = {'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED', 'DELETED'}

local text = {}

-- ---- Parents -------------------------------------------------------------------------------

local function describe_task(q, part, id)
    local words = inquiry.ask(q, part, function(base)
        local reply = task_status({base}, {protocol.VERSION, num(q.now), 'there', id})
        return {reply[3] == '' and 'GONE' or reply[2] == '' and 'QUEUED'
                or records.decode(reply[2]).status}, #reply[3]
    end)
    return sentence.of('parent_task', {task = sentence.task(part .. '/' .. id),
                                       status = words and words[1] or '?'})
end

local function describe_batch(q, name)
    local home = inquiry.ask(q, batches.HOME, function(base)
        local batch = batch_home.load(base, name)
        return batch and {batch_home.state(batch), batch.life, unpack(batch.parts)} or {''}
    end)
    local is_known, pending, ended = home and home[2], 0, 0
    for i = 3, is_known and #home or 0 do
        local counts = inquiry.ask(q, home[i], function(base)
            local c, n = batches.decode(redis.call('HGET', base .. keys.BATCHED, name) or ''), 0
            for _, outcome in ipairs(OUTCOMES) do
                n = n + c[outcome]
            end
            return c.life == tonumber(home[2]) and {num(c.pending), num(n)} or {'0', '0'}
        end)
        is_known = is_known and counts
        pending, ended = pending + (counts and counts[1] or 0), ended + (counts and counts[2] or 0)
    end
    if not is_known then
        return sentence.of('parent_unknown_batch', {batch = name})
    end
    local state = home[1] == 'ended' and pending > 0 and 'closed' or home[1] -- after a requeue
    return sentence.of(state == 'open' and 'parent_open_batch' or 'parent_batch',
                       {batch = name, status = state, ended = num(ended), total = num(pending + ended)})
end

-- `refs` has PART/ID of tasks and PART/@NAME of batches, with blanks between them.
local function describe_parents(q, refs)
    local all = {}
    for part, id in string.gmatch(refs, '([^/ ]+)/(%S+)') do
        all[#all + 1] = find(id, '^@') and describe_batch(q, string.sub(id, 2))
            or describe_task(q, part, id)
    end
    return table.concat(all, ', ')
end

-- ---- Errors --------------------------------------------------------------------------------

-- Returns JSON with the member `error`, which `read` finds in the part, or nil. q.shorten may
-- leave out what the caller does not need.
local function ask_error(q, part, read)
    local words = inquiry.ask(q, part, function(base)
        local json = read(base) or '{}'
        return {q.shorten and q.shorten(json) or json}, 2 * #json
    end)
    return words and words[1] ~= '' and words[1] or nil
end

-- With `is_reason`, a task that has not failed gets the reason of its status as its error.
local function error_of_task(q, part, id, is_reason)
    return ask_error(q, part, function(base)
        local r = records.decode(redis.call('HGET', base .. keys.STATE, id) or '')
        if is_reason and r.status ~= 'FAILED' and r.status ~= 'TIMEOUT' then
            return records.ENDED[r.status] and '{"error":' .. status.reason(r) .. '}'
        end
        return status.last_outcome(r, redis.call('HGET', base .. keys.RUN, id) or '',
                                   redis.call('LINDEX', base .. keys.RUN_OF .. id, '0'))
    end)
end

local function count_failed_steps(q, part, id)
    local failed, from = 0, 0
    repeat
        local words = inquiry.ask(q, part, function(base)
            local r, n = reads.read_record(base, id), 0
            local all = tonumber(r.step_count or 0)
            local to = math.max(math.min(from + STEPS_PAGE, all), from)
            for _, step in ipairs(journal.range(base, id, r, from, to) or {}) do
                n = n + (step.status == 'FAILED' and step.kind ~= 'part' and 1 or 0)
            end
            return {num(n), to < all and num(to) or ''}, (to - from) * BYTES_PER_STEP
        end)
        failed, from = failed + (words and words[1] or 0), words and tonumber(words[2])
    until not from
    return failed
end

-- ---- The pieces ----------------------------------------------------------------------------

local function add_error(pieces, name, values, json)
    pieces[#pieces + 1] = json and {sentence.of(name, values), 'MAY', json}
end

-- A parent that is running needs no sentence, because the reason before has said that.
local function add_cause(q, pieces, part, id)
    local cause = first_cause.find(q, part, id)
    if cause and (cause.depth > 1 or cause.phrase ~= 'cause_running') then
        pieces[#pieces + 1] = {cause.sentence, 'MUST', ''}
    end
    if cause and cause.phrase == 'cause_retry' then
        add_error(pieces, 'caused_by_failure', {}, error_of_task(q, match(cause.ref, '^([^/]*)/(.*)$')))
    end
end

local function add_failed_steps(q, pieces, part, id, name)
    local failed = count_failed_steps(q, part, id)
    if failed > 1 then
        pieces[#pieces + 1] = {sentence.of('steps_failed', {count = num(failed)}), 'MAY', ''}
    end
    add_error(pieces, 'step_error', {step = name}, ask_error(q, part, function(base)
        local step = journal.find(base, id, reads.read_record(base, id), name)
        return step and step.value
    end))
end

-- `chosen` has the packed reasons from its fourth word on.
local function write_pieces(q, part, id, chosen, fleet)
    local pieces, failed_step, has_failed_run = {}, nil, false
    for i = 4, #chosen do
        local reason = inquiry.split(chosen[i], BETWEEN_VALUES)
        local name, values = reason[1], {group = match(part, '^[^~]*'), trouble = fleet.trouble,
                                         troubled_worker = fleet.troubled_worker}
        for k = 2, #reason, 2 do
            values[reason[k]] = reason[k + 1]
        end
        values.parents = values.parents and describe_parents(q, values.parents)
        pieces[#pieces + 1] = {sentence.of(name, values), 'MUST',
                               find(name, '^ended') and (error_of_task(q, part, id, true) or '{}') or ''}
        if find(name, '_parents$') or find(name, '_children$') then
            add_cause(q, pieces, part, id)
        end
        failed_step = values.with_error and values.step or failed_step
        has_failed_run = has_failed_run or find(name, 'retry_due$') or find(name, 'failure_due$')
    end
    if failed_step then
        add_failed_steps(q, pieces, part, id, failed_step)
    elseif has_failed_run then
        add_error(pieces, 'run_error', {}, error_of_task(q, part, id))
    end
    return pieces
end

-- Returns what the workers mean for the task, or nil if there is no such task.
local function read_fleet(q, part, id)
    local words = inquiry.ask(q, part, function(base)
        local t = facts.of_task(base, id, q.now)
        local fn = facts.exists(t) and payloads.function_of(t.task)
        local known = fn and q.only and (find(',' .. q.only .. ',', ',' .. fn .. ',', 1, true) and '1' or '0')
        return fn and {fn, t.r and t.r.worker or '-', t.r and records.ENDED[t.r.status] and '-1' or known or ''}
            or {''}, #t.task
    end)
    local n = words and tonumber(words[3] or '')
    if n then -- The task has ended, or its only worker is known.
        return {knowing = n, active = n, capacity = n, busy = 0, troubled = 0}
    end
    return words and words[2] and workers.count(q, match(part, '^[^~]*'), words[1], words[2])
end

-- Returns the status, `ahead`, `ended` and the pieces of a task, or nil if there is no such task.
-- With q.only, the group has one idle worker, which knows the functions in that list.
function text.of_task(q, part, id)
    local fleet = read_fleet(q, part, id)
    local chosen = fleet and inquiry.ask(q, part, function(base)
        local t = facts.of_task(base, id, q.now)
        local found = facts.exists(t) and reasons.choose(t, fleet)
        local words = found and {found.status, found.ahead and num(found.ahead) or '',
                                 found.ended and num(found.ended) or ''} or {''}
        for i, reason in ipairs(found and found.reasons or {}) do
            words[3 + i] = table.concat(reason, BETWEEN_VALUES)
        end
        return words, #t.task
    end)
    if chosen and chosen[4] then
        return chosen[1], chosen[2], chosen[3], write_pieces(q, part, id, chosen, fleet)
    end
end

return text
