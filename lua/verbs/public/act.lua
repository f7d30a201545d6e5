-- act: does an action that is given as public JSON, to one task or to all that fit a filter, or
-- closes a batch. The verbs of the actions have the rules.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <action> [<body>]
--   ARGV[1] action  A JSON object with `action`, and with one of `id`, `filter` and `batch`.
--   ARGV[2] body    For a signal, `{"signal": DATA}` in place of the member `data`. It may be
--                   large or encrypted, and the call does not read it.
-- Reply: <answer>
--   answer  The JSON that HTTP returns for that action, or the name of a closed `batch`. If it
--           has a `cursor`, add that to the request and call again, with its `key` if it has one.
-- Refuses: EXISTS, INVALID, KEY, NOTFOUND, STATE, TOOBIG
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local batches = require 'features.links.batches'
local actions = require 'public.actions'
local audit = require 'public.audit'
local carry = require 'public.carry'
local change_one = require 'public.change_one'
local filter = require 'public.filter'
local routing = require 'public.routing'
local request = require 'public.request'
local syntax = require 'public.syntax'
local change_batch = require 'verbs.change.change_batch'

local match = string.match

local RECEIPT_MS = '600000'
local CLIENT = 'use the command line, HTTP, or a package of Stint'

local function read_flag(json)
    if json == 'true' or json == 'false' then
        return json == 'true'
    end
end

local function read_name(json)
    return match(syntax.text_of(json) or match(json, '^-?%d+$') or '', '^.+$')
end

local function read_priority(json)
    return match(json, '^-?%d+$') and math.abs(json) <= 100 and json or nil
end

local function read_ref(json)
    return match(syntax.text_of(json) or '', '^[%w_.-]+/[%w_.:@-]+$')
end

-- For each member: its reader, what its value must be, and the action and the member that it needs.
local MEMBERS = {
    action = {syntax.text_of, 'a string'},
    id = {read_name, 'the id of a task'},
    filter = {function(json) return match(json, '^{.*') end, 'an object'},
    batch = {read_name, 'the name of a batch', action = 'close'},
    cursor = {syntax.text_of, 'a string'},
    dry_run = {read_flag, 'true or false', with = 'filter'},
    priority = {read_priority, 'a whole number from -100 to 100', action = 'priority'},
    reset = {read_flag, 'true or false', action = 'requeue'},
    now = {read_flag, 'true or false'},
    from_step = {read_name, 'the name of a step', action = 'requeue', with = 'id'},
    dependents = {read_flag, 'true or false', action = 'requeue'},
    workflow = {read_ref, 'GROUP/ID', action = 'requeue', with = 'id'},
    name = {syntax.text_of, 'a string', action = 'signal'},
    key = {read_name, 'a string or an integer'},
    data = {function(json) return json end, 'JSON other than null, which tells a run that no signal came',
            action = 'signal'},
}

-- Returns what is wrong with one member, or else stores its value in `order`.
local function read_member(order, given, name)
    local member, json = MEMBERS[name], given[name]
    if not member then
        return 'unknown member'
    elseif not json then -- Only a null that narrows nothing may stand for no value.
        return name ~= 'cursor' and 'must be ' .. member[2]
    elseif member.action and member.action ~= order.name_of_action then
        return 'applies only to the action ' .. member.action
    elseif member.with and not given[member.with] then
        return 'applies only with ' .. member.with
    end
    order[name] = member[1](json)
    return order[name] == nil and 'must be ' .. member[2]
end

-- Returns the `order` of public/change_one.lua, or nil and what is wrong.
local function read_order(text)
    local given, names = syntax.members(text, {})
    local name = syntax.text_of(given.action or '')
    local order = {name_of_action = name}
    if not actions.BY_NAME[name or ''] and name ~= 'signal' and name ~= 'close' then
        return nil, 'action: must be ' .. actions.NAMES .. ', signal or close'
    end
    for _, member in ipairs(names) do
        local fault = read_member(order, given, member)
        if fault then
            return nil, string.sub(member, 1, 32) .. ': ' .. fault
        end
    end
    if name == 'close' then
        return order.batch and #names == (order.key and 3 or 2) and order or nil,
            'batch: close takes this member, and no other'
    end
    order.action = actions.BY_NAME[name]
    order.purpose = table.concat({name, order.filter or order.id or ''}, ' ')
    local fault = not order.id == not order.filter and 'pass either id or filter'
        or name == 'signal' and order.filter and 'filter: a signal goes to one task'
        or name == 'priority' and not order.priority and 'priority: is required'
        or order.now and name ~= 'stop' and name ~= 'delete' and 'now: applies only to stop and delete'
        or order.reset and order.from_step and 'from_step: does not go with reset'
    return not fault and order or nil, fault
end

-- The reaper asks the batch's other parts whether their members have ended.
local function close_batch(here, order)
    local home = routing.key(here, batches.HOME, 0)
    if here.base ~= home then
        return redis.error_reply(string.format('KEY %s is the key of all batches: call again with it', home))
    end
    local reply = routing.call(here, change_batch, order.batch, 'close')
    if reply.err then
        return reply
    end
    audit.record(here, order, 0)
    return request.object({'batch', syntax.quote(order.batch)})
end

local function answer(run)
    local counts, task = run.counts, run.task
    local all = {'matched', num(counts.matched or 0), 'done', num(counts.done or 0), 'failed', num(counts.failed or 0),
                 'reason', task and syntax.quote(string.format('%s: %s', task[3], task[7])) or 'null',
                 'scanned', num(counts.scanned or 0), 'cursor', run.cursor or 'null', 'key', run.key or false}
    for _, name in ipairs({'needed', 'skipped', 'kept_failures', 'lone_children', 'others_ended'}) do
        all[#all + 1], all[#all + 2] = name, counts[name] and num(counts[name]) or false
    end
    return request.object(all)
end

local function act(KEYS, order)
    if order.id then
        return change_one.run(KEYS, order)
    end
    local here = routing.enter(KEYS)
    if order.batch then
        return close_batch(here, order)
    end
    local words, wrong = filter.words(syntax.members(order.filter, {}))
    local refusal = not words and request.invalid(wrong) or not order.cursor and routing.group_refusal(here, words.group_name)
    if refusal then
        return refusal
    end
    local run
    run, refusal = carry.run(here, order, words)
    return refusal or answer(run)
end

-- Acts once for each key and request. The *receipt* has the last answer, and a digest of the cursor
-- with which it was asked for. A request without a cursor gets that answer in any case.
local function act_once(KEYS, order)
    protocol.check_group_key(KEYS[1] or '')
    local receipt = string.format('%s%s%s', KEYS[1], keys.ACTION_OF, redis.sha1hex(table.concat(
        {order.key, order.purpose or order.batch, order.priority or '', order.dry_run and 'dry' or ''}, '\n')))
    local digest, stored = redis.sha1hex(order.cursor or ''), redis.call('HMGET', receipt, 'cursor', 'answer')
    if stored[2] and (not order.cursor or stored[1] == digest) then
        return stored[2]
    end
    local reply = act(KEYS, order)
    if type(reply) == 'string' then -- A refused call has changed nothing.
        redis.pcall('HSET', receipt, 'cursor', digest, 'answer', reply)
        redis.pcall('PEXPIRE', receipt, RECEIPT_MS)
    end
    return reply
end

return function(KEYS, ARGV)
    local refusal = request.check(#ARGV == 2 and {ARGV[1]} or ARGV, 'action', CLIENT)
    if refusal then
        return refusal
    end
    local order, fault = read_order(ARGV[1])
    if not order then
        return request.invalid(fault)
    elseif ARGV[2] and (order.name_of_action ~= 'signal' or order.data or not match(ARGV[2], '^{".*}$')) then
        return request.invalid('only a signal without data takes a body, which is a JSON object')
    end
    order.body = ARGV[2]
    return (order.key and order.name_of_action ~= 'signal' and act_once or act)(KEYS, order)
end
