-- Carries the procedure of an action (acting/action.lua) for the verb act, as a client does. It makes
-- the calls itself while it has time and can reach their keys. The cursor then holds the *job*: the
-- token, the parts, the next part with its state and answers, and what the audit log does not know yet.
local num = require('base.numbers').num
local procedure = require 'base.procedure'
local protocol = require 'base.protocol'
local action = require 'acting.action'
local audit = require 'public.audit'
local filter = require 'public.filter'
local routing = require 'public.routing'
local request = require 'public.request'
local syntax = require 'public.syntax'

local POINTS, POINTS_PER_TEST, BYTES_PER_POINT = 2000, 30, 100 -- the budget of public/syntax.lua
local STEP_US, CALL_US = 100, 1200 -- A call begins no further step after so much work.

local carry = {}

local function verdict_on(run, row)
    local budget, is_first = run.budget, not run.has_tested
    run.has_tested = true
    budget.spent = budget.spent + POINTS_PER_TEST + (#row[4] + #row[6]) / BYTES_PER_POINT
    local fits, why = false, nil
    if is_first or not syntax.is_spent(budget) then
        fits, why = filter.test(run.words, row, budget)
    end
    return syntax.is_spent(budget) and not is_first and 'later' or why and 'unknown' or fits and '1' or '0'
end

-- The reaper delivers the messages, because a script may not reach their keys.
local function answer(run, ask)
    return ask[1] == 'test' and {verdict_on(run, ask[2])} or ask[1] == 'ids' and {run.ref} or {}
end

local function append(argv, words)
    argv[#argv + 1] = num(#words)
    for _, word in ipairs(words) do
        argv[#argv + 1] = word
    end
end

-- Makes one call. Returns an error reply, or else nil and about how many us the call took.
local function step(run, job, base)
    local argv = {protocol.VERSION, '0', job.state}
    append(argv, {'action', run.order.name_of_action, 'token', job.token, 'parts', job.parts, unpack(run.words)})
    for _, words in ipairs(job.answers) do
        append(argv, words)
    end
    local reply, spent = action.step(procedure.open({base}, argv), job.state)
    if reply.err then
        return reply
    end
    job.part, job.state, job.answers = reply[2] ~= 'DONE' and reply[3] or nil, reply[4], {}
    for _, row in ipairs(reply[5]) do
        if row[1] == 'count' then
            run.counts[row[2]] = (run.counts[row[2]] or 0) + row[3]
        elseif row[1] == 'task' and row[5] ~= 'other' then
            job.task = row
        end
    end
    local points = run.budget.spent -- A point takes about 1 us.
    for i, ask in ipairs(reply[6]) do
        job.answers[i] = answer(run, ask)
    end
    return nil, spent + STEP_US + run.budget.spent - points
end

-- Writes an entry into the audit log for the first change, and one for all others at the end.
local function record(here, run, job)
    job.unrecorded = job.unrecorded + (run.counts.done or 0)
    if job.unrecorded > 0 and (not job.part or not job.has_recorded) then
        audit.record(here, run.order, job.unrecorded, job.has_recorded)
        job.unrecorded, job.has_recorded = 0, true
    end
end

-- `words` are those of the filter, and `order` is as for public/change_one.lua. Returns a table with
-- the `counts`, the last `task` that was told, and the JSON of the `cursor` and the `key` if there is
-- more to do. Or it returns nil and an error reply.
function carry.run(here, order, words)
    local text, refusal
    if order.cursor then
        text, refusal = request.read_cursor(order.purpose, order.cursor)
    end
    local job = text and procedure.unpack(text) or not refusal and {
        token = routing.mark(here.now_us), parts = routing.parts(here), part = here.name, state = '', answers = {},
        unrecorded = 0, ref = order.ref, since = order.since or nil}
    for _, name in ipairs({'priority', 'reset', 'from_step', 'dependents', 'dry_run', 'now'}) do
        if order[name] then
            words[#words + 1], words[#words + 2] = name, order[name] == true and '1' or order[name]
        end
    end
    local run = {order = order, words = words, counts = {}, budget = syntax.soft_budget(POINTS), ref = job and job.ref}
    local spent = 0
    while not refusal and job.part and spent < CALL_US do
        local base = routing.key(here, job.part, 0)
        if base ~= here.base and not request.reaches(base) then
            break
        end
        local wrong, took = step(run, job, base)
        refusal, spent = wrong, spent + (took or 0)
    end
    if refusal then
        return nil, refusal
    end
    record(here, run, job)
    run.task, run.since, job.task = job.task, job.since, order.id and job.task
    run.cursor = job.part and request.cursor(order.purpose, procedure.pack(job))
    run.key = job.part and job.part ~= here.name and syntax.quote(routing.key(here, job.part, 0))
    return run
end

return carry
