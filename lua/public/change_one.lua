-- Does an action of the verb act to one task, and answers as HTTP does.
--
-- `order` is the request: its `action` from public/actions.lua, and the members that the verb has read.
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local audit = require 'public.audit'
local carry = require 'public.carry'
local routing = require 'public.routing'
local request = require 'public.request'
local syntax = require 'public.syntax'
local times = require 'public.times'
local signal_task = require 'verbs.change.signal_task'

local quote = syntax.quote

local MISSES_NO_RUN = '1' -- the field `missed` for the word all

local change_one = {}

-- Returns the JSON of the time since which a schedule with missed=all loses its runs, or false.
local function skips_runs_since(r, now)
    return r and r.missed == MISSES_NO_RUN and r.next <= now and ENDED[r.status]
        and r.status ~= 'COMPLETED' and r.status ~= 'EXPIRED' and quote(times.write(r.next)) or false
end

local function text_or_false(text)
    return text and text ~= '' and quote(text) or false
end

local function signal(here, id, order)
    local data = order.body or '{"signal":' .. (order.data or 'true') .. '}'
    local reply = routing.call(here, signal_task, id, order.key or num(here.now_us), data, order.name)
    if not reply.err and reply[2] ~= 'AGAIN' then
        audit.record(here, order, 1)
    end
    return reply.err and reply or request.object({
        'id', quote(id), 'signal', quote(reply[2]), 'waits_for', text_or_false(reply[3])})
end

-- A requeue may need further calls, because it asks the task's workflow and parents.
local function requeue(here, id, order)
    order.ref = id and string.format('%s/%s', here.name, id)
    order.since = id and skips_runs_since(reads.read_record(here.base, id), here.now)
    local words = {'ids', '1', 'tell', '1', order.workflow and 'children', order.workflow}
    local run, refusal = carry.run(here, order, words)
    local task, shown = run and run.task, quote(string.match(order.id, '[^/]*$'))
    if refusal then
        return refusal
    elseif run.cursor then
        return request.object({'id', shown, 'missing', '"a further call"', 'key', run.key or false,
                               'cursor', run.cursor})
    elseif task[6] ~= '' then
        return redis.error_reply(string.format('%s %s', task[6], task[7]))
    end
    return request.object({
        'id', shown, 'running', 'false', 'skips_runs_since', run.since or false,
        'runs_once', task[7] == 'ONCE' and 'true' or 'false', 'warning', text_or_false(task[11]),
        'kept_failure', text_or_false(task[9]), 'forgotten_failure', text_or_false(task[10])})
end

function change_one.run(KEYS, order)
    local here, id, refusal = routing.enter(KEYS)
    if not order.cursor then
        id, refusal = request.task_id(here, order.id)
    end
    if refusal then
        return refusal
    elseif order.name_of_action == 'requeue' then
        return requeue(here, id, order)
    elseif order.cursor then
        return request.invalid('cursor: is not one that this request has returned')
    elseif not order.action then
        return signal(here, id, order)
    end
    local since = order.name_of_action == 'resume' and skips_runs_since(reads.look_up(here.base, id) or false, here.now)
    local reply = routing.call(here, order.action.verb, id, order.priority or order.now and 'now' or nil)
    if reply.err then
        return reply
    end
    audit.record(here, order, 1)
    return request.object({
        'id', quote(id), 'running', reply[2] == 'STOPPING' and 'true' or 'false', 'skips_runs_since', since})
end

return change_one
