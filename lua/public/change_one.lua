-- Does an action of the verb act to one task, and answers as HTTP does.
--
-- `order` is the request: its `action` from public/actions.lua, and the members that the verb has read.
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local inquiry = require 'explaining.inquiry'
local place = require 'public.place'
local request = require 'public.request'
local requeue = require 'public.requeue'
local syntax = require 'public.syntax'
local times = require 'public.times'
local signal_task = require 'verbs.change.signal_task'

local quote = syntax.quote

local NOT_FOUND = 'NOTFOUND the group has no task with this id'
local MISSES_NO_RUN = '1' -- the field `missed` for the word all
local COMPLETED_CHILD = 'it is a COMPLETED child, and does its work again. Its workflow may have '
    .. 'requeued it already'
local LONE_CHILD = 'it is a lone child: its workflow has gone on without it, and may have undone '
    .. 'or replaced its work'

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
    local data = '{"signal":' .. (order.data or 'true') .. '}'
    local reply = place.call(here, signal_task, id, order.key or num(here.now_us), data, order.name)
    return reply.err and reply or request.object({
        'id', quote(id), 'signal', quote(reply[2]), 'waits_for', text_or_false(reply[3])})
end

-- Calls requeue_task. `stop` is that of the record with which the parents were read.
function change_one.requeue(here, id, order, mark, status, stop, parents)
    return place.call(here, order.action.verb, id,
                      order.from_step and '=' .. order.from_step or order.reset and '1' or '0', mark,
                      'requeued' .. (status == 'COMPLETED' and '' or ' +incomplete') .. ' @' .. stop,
                      unpack(parents))
end

-- Returns the answer, or nil if q.next says which key a further call needs.
local function requeue_task(KEYS, q, order)
    local read = inquiry.ask(q, q.home, function(base)
        local r, task = reads.look_up(base, q.id)
        local names = r and requeue.parent_names(r, task)
        return not r and {NOT_FOUND}
            or not ENDED[r.status] and {'STATE it is ' .. r.status}
            or not names and {'TOOBIG the task has too many parents or values for a script: use stint requeue'}
            or {r.status, num(r.stop), requeue.caller_to_ask(r), r.caller and r.status == 'COMPLETED' and COMPLETED_CHILD or '',
                skips_runs_since(r, q.now) or '', unpack(names)}, #(task or '')
    end)
    if not read or not read[2] then
        return read and redis.error_reply(read[1])
    end
    local parents = requeue.parent_refs(q, string.match(q.home, '^[^~]*'), {unpack(read, 6)})
    local warning = requeue.is_lone(q, read[3]) and LONE_CHILD or read[4]
    -- A look that reads nothing makes sure that the call has the task's key, and time.
    q.reaches = nil
    if not inquiry.ask(q, q.home, function() return {} end) then
        return nil
    end
    local here = place.enter(KEYS)
    local reply = change_one.requeue(here, q.id, order, place.mark(here.now_us), read[1], read[2], parents)
    return reply.err and reply or request.object({
        'id', quote(q.id), 'running', 'false', 'skips_runs_since', read[5] ~= '' and read[5],
        'runs_once', reply[2] == 'ONCE' and 'true' or 'false', 'warning', text_or_false(warning),
        'kept_failure', text_or_false(reply[4]), 'forgotten_failure', text_or_false(reply[5])})
end

function change_one.run(KEYS, order)
    local q, refusal = request.enter(KEYS, 'act', order.id, order.cursor)
    if refusal then
        return refusal
    elseif order.name_of_action == 'requeue' then
        return requeue_task(KEYS, q, order) or request.go_on(q)
    elseif order.cursor then
        return request.invalid('cursor: is not one that this request has returned')
    end
    local here = place.enter(KEYS)
    if not order.action then
        return signal(here, q.id, order)
    end
    local since = order.name_of_action == 'resume' and skips_runs_since(reads.look_up(here.base, q.id) or false, here.now)
    local reply = place.call(here, order.action.verb, q.id, order.priority)
    return reply.err and reply or request.object({
        'id', quote(q.id), 'running', reply[2] == 'STOPPING' and 'true' or 'false', 'skips_runs_since', since})
end

return change_one
