-- Queues tasks that are given as public JSON, for the verbs add and queue. It does what a package does
-- before it calls queue_task, which has the rules.
--
-- A call takes as many tasks from the front of the list as it has time for. It queues those that belong
-- under its key, the *home*, and leaves the others to the next call. If it refuses one, it queues none.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local batches = require 'features.links.batches'
local customers = require 'features.parts.customers'
local functions = require 'features.fleet.functions'
local partition = require 'features.parts.partition'
local canonical = require 'public.canonical'
local durability = require 'public.durability'
local encode = require 'public.encode'
local forms = require 'public.forms'
local options = require 'public.options'
local routing = require 'public.routing'
local request = require 'public.request'
local ties = require 'public.ties'
local queue_task = require 'verbs.run.queue_task'

local byte, find, format, match, sub = string.byte, string.find, string.format, string.match, string.sub

local OPTIONS, ID, BODY, DIGEST, WORDS = 1, 2, 3, 4, 4 -- the words of a task
local OPEN, CLOSE = byte('{}', 1, 2)
-- What a call may take, and what its work takes, in about us.
local CALL_US, TASK_US, RULES_US, FORM_US, VARY_US, PARENT_US, FAR_US, BYTES_PER_US = 2500, 10, 25, 60, 4, 8, 250, 200

local queueing = {}

local function refuse(q, i, text, stopping)
    q.answer = {index = i, refusal = text, stopping = stopping}
end

local function joined(first, second, between)
    return first == '' and second or second == '' and first or table.concat({first, second}, between)
end

-- Returns the default unique key of task i, and its rules. Only the client can make the key of a body.
local function default_key(q, i, form)
    local at, task = WORDS * (i - 1), form.task
    local digest = q.words[at + DIGEST]
    if q.words[at + BODY] == '' then
        local key = canonical.key(task['function'], task.args, task.vars)
        local former = find(form.arguments, '%d[.eE]') and canonical.key(task['function'], task.args, task.vars, true)
        return key, former and former ~= key and format('unique=%s former=%s', key, former) or 'unique=' .. key
    elseif digest == '' then
        q.answer = {index = i, needs = 'digest'}
    elseif #digest ~= 40 or find(digest, '[^%da-f]') then
        refuse(q, i, 'INVALID unique: a digest must be 40 hexadecimal digits')
    else
        return digest, 'unique=' .. digest
    end
end

-- In a cluster, a call that learns a fact under another key cannot read the home.
local function is_away(q)
    return q.base ~= q.home.base and not request.reaches(q.home.base)
end

-- Returns what features/fleet/functions.lua needs to read the options of a function. They become a
-- fact, so that a call that is away routes each task as the call at home did.
local function reader_of(q, fn)
    local name = format('options %s', fn)
    if q.facts[name] == nil and not is_away(q) then
        local reader = {base = q.home.base}
        q.facts[name] = functions.has_options(reader, fn) and reader.functions[fn] or ''
    end
    return {functions = {[fn] = q.facts[name] or ''}}
end

-- Returns the limits that a task without own limits inherits, or nil.
local function inherited_limits(q, form)
    return (functions.follow(reader_of(q, form.task['function']), records.of_rules(joined(form.rules, functions.FOLLOWS, ' ')),
                             form.task['function']))
end

-- Returns the id of task i and its rules so far, or nil if it has set q.answer.
local function identify(q, i, form)
    local task, rules, inherited = form.task, form.rules, q.inherited[i]
    local key, rest = task.unique, ''
    if inherited then -- Its function makes it unique.
        key, rest = match(inherited, '^unique=(%S*)(.*)$')
        rules = key ~= '' and joined(rules, inherited, ' ') or rules
    end
    if form.has_default_key or key == '' then
        local more
        key, more = default_key(q, i, form)
        if not key then
            return nil
        end
        rules = joined(rules, more .. rest, ' ')
    end
    local made = q.words[WORDS * (i - 1) + ID]
    if made ~= '' and #made ~= 26 then
        return refuse(q, i, 'INVALID id: a made id has 26 characters; any other goes into the options')
    end
    made = made == '' and not task.id and routing.new_id(q.home, format('%d %s', i, form.arguments)) or made
    -- Limits decide the part before a unique key does. Otherwise each part would send the task to the other.
    local line = q.home.parts > 1
        and (match(format(' %s', form.rules), ' limit=(%S+)') or (key or task.caller) and inherited_limits(q, form))
    local slot = q.slots[i] or line and customers.of(line).slot
    q.is_made[i] = not task.id
    -- Each run of a workflow has to get the same id for a child, whichever part it calls first.
    local stays = task.caller and not key
        and not (q.home.parts > 1 and functions.makes_unique(reader_of(q, task['function']), rules, task['function']))
    return task.id or slot and partition.with_slot(made, slot) or stays and made
        or routing.fit_id(q.home, made, key), rules
end

-- Returns the payload of task i, and the number of the key that encrypts it.
local function payload_of(q, i, form, members)
    local body, payload = q.words[WORDS * (i - 1) + BODY]
    if body == '' then
        return format('%s{%s}', form.opening, joined(form.arguments, members, ','))
    elseif byte(body) ~= OPEN or byte(body, -1) ~= CLOSE or form.arguments ~= '' then
        return refuse(q, i, 'INVALID args: a body must be a JSON object, in place of args, vars and context')
    elseif members == '' then
        payload = table.concat({form.opening, body})
    else
        payload = table.concat({form.opening, sub(body, 1, -2), find(body, '^{%s*}') and '' or ',', members, '}'})
    end
    if #payload - #form.opening > options.ARGS_BYTES_MAX then
        return refuse(q, i, format('INVALID args: too big: with vars more than %d bytes', options.ARGS_BYTES_MAX))
    end
    return payload, byte(body, 3) ~= byte('a') and payloads.seal_of(body)
end

-- Finds the parents and the batches of task i. Returns its further rules and the members of its payload,
-- or nil if it has set q.answer or q.next.
local function tie(q, i, form, pick)
    local task, rules, members, awaited = form.task, {}, form.members, {}
    if form.parents then
        local refs, shown, why = ties.parents(q, form.parents, pick.is_earlier)
        if not refs then
            return shown and refuse(q, i, format('%s depends_on: %s', shown, why))
        end
        for k, ref in ipairs(refs) do
            rules[k], awaited[k] = format('after=%s', ref), ref
            pick.is_far = pick.is_far or match(ref, '^[^/]*') ~= q.home.name
        end
        members = encode.members(task, form.given, shown)
    end
    awaited[#awaited + 1] = task.after_batch and format('%s/@%s', batches.HOME, task.after_batch)
    if task.batch and awaited[1] and ties.is_cycle(q, task.batch, awaited) then
        return refuse(q, i, format('INVALID %s: a cycle: it would wait for its own batch %s',
                                   form.parents and 'depends_on' or 'after_batch', task.batch))
    elseif q.next then
        return nil
    end
    for _, rule in ipairs({task.batch and format('batch=%s', task.batch) or '',
                           task.after_batch and format('behind=%s', task.after_batch) or ''}) do
        if rule ~= '' and not pick.batches[rule] then
            pick.batches[rule], pick.batches[#pick.batches + 1] = true, rule
            pick.cost = pick.cost + FORM_US
        end
    end
    pick.is_far = pick.is_far or task.after_batch
    pick.cost = pick.cost + PARENT_US * #awaited + (pick.is_far and FAR_US or 0)
    return table.concat(rules, ' '), members
end

-- Only a worker knows when a cronline matches. So the task is due at once, and before its start time.
-- Its worker then reports the first match instead of running it (queueing/store.lua).
local function plan_first_match(now, start, rules)
    local begins = math.max(find(start, '^[-+]') and now + start or start + 0, 2)
    return num(math.min(begins - 1, now)), format('%s begin=%s', rules, num(begins))
end

-- Adds task i to the arguments of queue_task. Returns false if it has set q.answer or q.next.
local function take(q, i, form, id, rules, pick)
    local task, members, start = form.task, form.members, form.task.start_time or '+0'
    if form.level > 1 or form.replicas > 0 and q.is_only_call then
        local fault = q.settings and durability.fault(form.level, q.settings)
        if fault or not q.settings then
            q.answer = {index = i, needs = not fault and 'settings', refusal = fault and 'INVALID durability: ' .. fault}
            return false
        end
    end
    if form.is_tied then
        local more
        more, members = tie(q, i, form, pick)
        rules = more and joined(rules, more, ' ')
    end
    local payload, seal
    if rules then
        payload, seal = payload_of(q, i, form, members)
    end
    if not payload then
        return false
    elseif task.cronline then
        start, rules = plan_first_match(q.home.now, start, rules)
    end
    local argv = pick.argv
    local n = #argv
    argv[n + 1], argv[n + 2], argv[n + 3], argv[n + 4] = id, task['function'], start, task.stop_time or ''
    argv[n + 5], argv[n + 6] = seal and joined(rules, format('seal=%s', seal), ' ') or rules, payload
    pick[#pick + 1], pick.ids[i], pick.last = i, id, i
    if task.id then
        pick.is_earlier[id] = true
    end
    pick.replicas = form.replicas > pick.replicas and form.replicas or pick.replicas
    return true
end

-- Returns a list of the indexes of the tasks that this call queues, with their `ids` up to `last`, the `argv` of
-- queue_task, and `elsewhere`, the key of the first task that belongs under another one.
local function pick_tasks(q)
    local pick = {ids = {}, argv = {}, is_earlier = {}, batches = {}, replicas = 0, cost = 0, last = 0}
    local words, home, text, form, task_us = q.words, q.home, nil, nil, 0
    for i = 1, #words / WORDS do
        local at = WORDS * (i - 1)
        if words[at + OPTIONS] ~= text then
            text = words[at + OPTIONS]
            if form and forms.vary(form, text) then
                pick.cost = pick.cost + VARY_US
            else
                local varies = (words[at + WORDS + OPTIONS] or text) ~= text
                pick.cost = pick.cost + FORM_US + #text / 8 + (varies and RULES_US or 0)
                form = (i == 1 or pick.cost <= CALL_US) and (varies and forms.variable or forms.of)(text)
                task_us = form and form.rules and form.rules ~= ''
                    and TASK_US + ((form.task.limits or form.task.unique) and RULES_US or 5) or TASK_US
            end
        end
        pick.cost = pick.cost + task_us + #words[at + BODY] / BYTES_PER_US
            + (home.parts > 1 and RULES_US or 0) + (q.inherited[i] and RULES_US or 0)
        if i > 1 and pick.cost > CALL_US then
            break
        elseif form.refusal then
            return refuse(q, i, form.refusal)
        -- A parent may be among the tasks that are left. The search for a cycle sees only what Redis has.
        elseif i > 1 and (form.parents and pick.elsewhere
                          or form.task.batch and (form.parents or form.task.after_batch)) then
            break
        end
        local id, rules = identify(q, i, form)
        local key = id and routing.key_of(home, form.task.group_name or home.group, id)
        if key and key ~= home.base then
            pick.elsewhere = pick.elsewhere or key
        elseif id and q.is_made[i] and (form.task.caller or find(rules, 'dup=2', 1, true)) and not is_away(q)
            and redis.call('HSTRLEN', key .. keys.TASK, id) > 0 then
            -- An earlier run has queued this child, perhaps with other arguments. Or this call is repeated,
            -- and its task must not replace itself.
            pick.ids[i], pick.last = id, i
        elseif not id or not take(q, i, form, id, rules, pick) then
            q.next = not pick[1] and not pick.elsewhere and q.next or nil
            break
        end
    end
    return pick
end

-- An id that is there already is a fault at first, because its task may have to be replaced. The second
-- try accepts it if it is the same task.
local function send(q, pick, permits)
    local reply
    for is_repeated = 0, 1 do
        reply = routing.call(q.home, queue_task, format('%di %d%s', is_repeated, q.home.parts, permits),
                           unpack(pick.argv))
        local exists = false
        for at = 3, #reply, 4 do
            exists = exists or reply[at] == 'EXISTS' and reply[at + 1] == 'id'
        end
        if not exists then
            break
        end
    end
    if reply.err then
        error(find(reply.err, '^PARTS') and {err = 'TRYAGAIN the number of the parts has changed'} or reply)
    end
    return reply
end

-- Queues the tasks that were picked. Returns true if some have to become unique first, or inherit limits
-- of another part.
local function queue_picked(q, pick)
    local permits = ''
    if pick.batches[1] then
        permits = ties.join(q, pick.batches)
    end
    if q.registers then
        ties.register(q, q.home.group)
    end
    if q.next or is_away(q) then
        q.next = q.next or q.home.base
        return false
    end
    local reply, duplicates = send(q, pick, permits), {}
    for at = 2, #reply, 4 do
        local i, code = pick[reply[at] + 1], reply[at + 1]
        if code == 'UNIQUE' then
            q.inherited[i] = reply[at + 3]
        elseif code == 'ELSEWHERE' and q.is_made[i] and not q.slots[i] then
            q.slots[i] = partition.slot_of(match(reply[at + 3], '%S*$'))
        elseif code == 'KEPT' or code == 'REPLACED' then
            pick.ids[i], duplicates[#duplicates + 1] = reply[at + 3], i
        else
            return refuse(q, i, format('%s %s: %s', code == 'ELSEWHERE' and 'INVALID' or code, reply[at + 2],
                                       reply[at + 3]), reply.stopping and reply.stopping[reply[at] + 1])
        end
    end
    if reply[3] == 'UNIQUE' or reply[3] == 'ELSEWHERE' then
        return true
    end
    routing.register(q.home, q.home.group)
    if pick.is_far then
        ties.announce(q, q.home.name)
    end
    q.answer = {ids = pick.ids, last = pick.last, duplicates = duplicates, replicas = pick.replicas,
                key = pick.elsewhere}
end

-- Takes a table with the `base` of the call, the `home` as routing.enter returns it, the `facts` of
-- public/ties.lua, and the `words` of the tasks. It may have `settings`, `registers`, `is_from_run`, and
-- `is_only_call` if its client will not wait for replicas. Returns a table with one of these:
--   ids      by the index of each task that is queued, up to `last`. It comes with `duplicates`, a list of
--            indexes, and `replicas`. With `key`, a task belongs under that one
--   refusal  the error of the task with the `index`. `stopping` is the id of the owner of its unique key, if
--            it is refused because that task is being stopped
--   needs    what the client has to add for that task: digest or settings
--   next     the key under which the facts can be completed
function queueing.run(q)
    q.inherited, q.slots, q.is_made, q.n_learnt, q.n_delivered = {}, {}, {}, 0, 0
    local is_again
    repeat -- Each round gives further tasks their keys.
        local pick = pick_tasks(q)
        if not q.answer and not q.next and not pick[1] then
            q.answer = {ids = pick.ids, last = pick.last, duplicates = {}, replicas = 0, key = pick.elsewhere}
        end
        is_again = not q.answer and not q.next and queue_picked(q, pick)
    until not is_again
    return q.answer or {next = q.next}
end

return queueing
