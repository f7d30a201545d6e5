-- add: queues one task that is given as public JSON, and returns its id. It only translates:
-- queue_task has the rules.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <options>
--   ARGV[1] options  A JSON object with the options of the task, as HTTP takes it.
-- Reply: <queued>
--   queued  The id of the task. For a duplicate, it is the id of the task that owns the unique
--           key.
-- Refuses: EXISTS, INVALID, KEY, NOTFOUND, STATE, TOOBIG
-- end generated: call
local canonical = require 'public.canonical'
local encode = require 'public.encode'
local place = require 'public.place'
local request = require 'public.request'
local values = require 'public.values'
local queue_task = require 'verbs.run.queue_task'

local format = string.format

-- Returns the ids of the task's parents, or nil if one of them has another key than the task.
local function parents_of(here, task)
    local ids = {}
    for i, name in ipairs(task.depends_on or ids) do
        local group, id = string.match(name, '^(.*)/(.*)$')
        ids[i] = id or name
        if (group or here.group) ~= here.group or place.part_of(here, ids[i]) ~= here.part then
            return nil
        end
    end
    return ids
end

-- A task that is there already is a fault at first, because it may have to be replaced. The
-- second try accepts it if it is the same task.
local function send(here, task, rules, payload)
    local reply
    for is_repeated = 0, 1 do
        reply = place.call(here, queue_task, format('%di %d', is_repeated, here.parts), task.id,
                           task['function'], task.start_time or '+0', task.stop_time or '', rules,
                           payload)
        if reply[3] ~= 'EXISTS' or reply[4] ~= 'id' then
            break
        end
    end
    return reply
end

-- `text` is the JSON of the task if its id was made, and otherwise nil.
local function queue(here, task, rules, payload, text)
    local reply = send(here, task, rules, payload)
    if reply[3] == 'UNIQUE' then -- Its function makes it unique.
        local key, rest = string.match(reply[5], '^unique=(%S*)(.*)$')
        key = key ~= '' and key or canonical.key(task['function'], task.args, task.vars)
        task.id = text and place.new_id(here, text, key) or task.id
        local refusal = place.refusal(here, here.group, task.id)
        if refusal then
            return refusal
        end
        reply = send(here, task, rules .. ' unique=' .. key .. rest, payload)
    end
    if reply.err then
        return reply
    elseif not reply[3] or reply[3] == 'KEPT' or reply[3] == 'REPLACED' then
        place.register(here)
        return reply[5] or task.id
    end
    return redis.error_reply(format('%s %s: %s', reply[3], reply[4], reply[5]))
end

return function(KEYS, ARGV)
    local here = place.enter(KEYS)
    local refusal = request.check(ARGV, 'task', values.CLIENT)
    if refusal then
        return refusal
    end
    local task, given, faults = values.read(ARGV[1])
    if faults[1] then
        return request.invalid(table.concat(faults, '. '))
    end
    if task.unique == true or not task.unique and (task.unique_for or 0) > 0 then
        task.unique = canonical.key(task['function'], task.args, task.vars)
        task.former = string.find(ARGV[1], '%d[.eE]')
            and canonical.key(task['function'], task.args, task.vars, true)
    end
    local text = not task.id and ARGV[1] or nil
    task.id = task.id or place.new_id(here, ARGV[1], task.unique)
    refusal = place.refusal(here, task.group_name or here.group, task.id)
    local parents = parents_of(here, task)
    if refusal or not parents then
        return refusal or request.invalid('depends_on: a parent in another group or part needs a client: '
                                          .. values.CLIENT)
    end
    return queue(here, task, encode.rules(task, parents), encode.payload(task, given), text)
end
