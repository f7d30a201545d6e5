-- Gives tasks the options that are written on their function: retries, retention, limits and
-- uniqueness. The timeout is not among them, because the worker applies that itself.
--
-- Workers declare their functions in the hash :functions of each part that they serve: function ->
-- its options, as rules. features/fleet/editions.lua decides whose declaration is in force. A task gets
-- the options in one of two ways:
--
-- - queue_task adds them to the task's rules. The task then looks as if it had named them.
-- - A task that repeats or is declared, or whose function nobody has declared yet, gets the field
--   r.inherits instead. It *follows* its function each time a worker is about to get it.
--   r.inherited and r.inherited_limits say what it has from the function.
--
-- The rule that must not break: only tasks whose caller asks for it inherit. Release 0.3.0 drops an
-- option that equals its default, so a task that it has queued may mean the 0 that it lacks.
local fields = require 'base.fields'
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local texts = require 'base.texts'
local request = require 'task.request'
local costs = require 'features.limits.costs'
local customers = require 'features.parts.customers'
local limits = require 'features.limits.limits'

local concat, find, format = table.concat, string.find, string.format
local gmatch, match = string.gmatch, string.match

local functions = {}

-- The rule of a task that follows its function.
functions.FOLLOWS = 'inherit=1'

local UNIQUE_RULES = {unique = true, hold = true, dup = true}

-- Parses a function's options. Returns false unless they are valid, and otherwise a table with:
--   rules   a list of {KEY, VALUE}, for the fields of a record
--   period  the first delay of a retry, for a task that names no period either
--   limits  a list of its limits
--   costs   a list of {LIMIT, N}
--   unique  the rules that make a task unique, as text. An empty key stands for the default key
functions.parse = memo.of(function(text)
    local declared = {rules = {}, limits = {}, costs = {}}
    for rule in gmatch(text, '%S+') do
        local key, value = match(rule, '^(%l+)=(%S*)$')
        local is_number = find(value or '', '^-?%d+%.?%d*$')
        if key == 'limit' and texts.is_limit(value) then
            table.insert(declared.limits, value)
        elseif key == 'cost' and find(value, '.:%d+$') then
            table.insert(declared.costs, {match(value, '^(.*):(%d+)$')})
        elseif key == 'unique' and (value == '' or texts.is_unique(value)) then
            declared.unique = rule .. (declared.unique or '')
        elseif not is_number then
            return false
        elseif UNIQUE_RULES[key] then
            declared.unique = (declared.unique or '') .. ' ' .. rule
        elseif key == 'period' then
            declared.period = value
        elseif fields.INHERITED[key] then
            table.insert(declared.rules, {key, value})
        else
            return false
        end
    end
    return find(declared.unique or 'unique=', '^unique=') and declared
end)

-- Returns the options of the function as text, or a false value if nobody has declared it.
local function read(base, fn)
    local text = redis.pcall('HGET', base .. keys.FUNCTIONS, fn)
    return type(text) == 'string' and functions.parse(text) and text
end

-- Returns the limits that are written on the function.
function functions.limits_of(base, fn)
    local text = read(base, fn)
    return text and functions.parse(text).limits or {}
end

-- Like read, but it asks Redis once in a call.
local function read_once(w, fn)
    w.functions = w.functions or {}
    if w.functions[fn] == nil then
        w.functions[fn] = read(w.base, fn)
    end
    return w.functions[fn]
end

-- Returns true if live workers offer the function's name from different modules
-- (features/fleet/namesakes.lua). The declaration may then be that of another service. So a task
-- that names its module inherits nothing: delay() has given it the options of its own function.
local function is_shared(base, fn)
    return redis.pcall('HGET', base .. keys.NAMESAKES, fn) == '1'
end

-- Returns a true value if the function has options that its tasks inherit.
function functions.has_options(w, fn)
    local text = read_once(w, fn)
    return text and text ~= ''
end

-- Returns the rules {KEY, VALUE} that a task inherits. has(KEY) says whether it has that rule.
local function rules_for(declared, has)
    local inherited = {}
    for _, rule in ipairs(declared.rules) do
        if not has(rule[1]) and not (rule[1] == 'discard' and has('retain')) then
            inherited[#inherited + 1] = rule
        end
    end
    if declared.period and not has('period') and not has('delay') then
        inherited[#inherited + 1] = {'delay', declared.period}
    end
    return inherited
end

-- Returns the function's limits that a task inherits beside its own, which are the list `own`.
local function limits_for(declared, has, own)
    local inherited, is_replaced = {}, {}
    if has('unbound') or has('cast') then
        return inherited
    end
    for _, limit in ipairs(own) do
        is_replaced[match(limit, '^[^/]*')] = true
    end
    for _, limit in ipairs(declared.limits) do
        if not is_replaced[match(limit, '^[^/]*')] then
            inherited[#inherited + 1] = limit
        end
    end
    return inherited
end

-- ---- When a task is queued --------------------------------------------------------

local function joined(rules, more)
    return rules == '' and more or more == '' and rules or rules .. ' ' .. more
end

-- Returns the rules of a task with those of its function, whose options are `text`. The second
-- result has the rules that make the task unique, if it inherits any.
local function complete(rules, text)
    local padded = ' ' .. rules
    local function has(key)
        return find(padded, ' ' .. key .. '=', 1, true)
    end
    if not text or has('declare') then
        return joined(rules, functions.FOLLOWS)
    end
    local declared, more, own = functions.parse(text), {}, {}
    local unique = not has('unique') and not has('plural') and declared.unique
    if has('repeats') or has('cron') then
        return joined(rules, functions.FOLLOWS), unique
    end
    for _, rule in ipairs(rules_for(declared, has)) do
        more[#more + 1] = rule[1] .. '=' .. rule[2]
    end
    for limit in gmatch(padded, ' limit=(%S+)') do
        own[#own + 1] = limit
    end
    for _, limit in ipairs(limits_for(declared, has, own)) do
        more[#more + 1], own[#own + 1] = 'limit=' .. limit, limit
    end
    for _, cost in ipairs(declared.costs) do
        local name = match(cost[1], '^[^/]*')
        if find(' ' .. concat(own, '/ ') .. '/', format(' %s/', cost[1]), 1, true)
            and not find(padded, ' cost=' .. name .. ':', 1, true)
            and not find(padded, ' cost=' .. name .. '/', 1, true) then
            more[#more + 1] = format('cost=%s:%s', cost[1], cost[2])
        end
    end
    return joined(rules, concat(more, ' ')), unique
end

-- Returns a true value if a new task with these rules becomes unique by its function.
function functions.makes_unique(w, rules, fn)
    local _, unique = complete(rules, read_once(w, fn))
    return unique
end

-- The same as complete for a text of the form OPTIONS|RULES, with the results as a list.
local completed = memo.of(function(both)
    local text, rules = match(both, '^(.-) |(.*)$')
    return {complete(rules, text)}
end)

-- Completes the rules of all tasks in the arguments of queue_task. Only a client can make a unique
-- key, because that may need its encryption key, and the key decides the task's part. So if tasks
-- have to become unique, this returns the reply that tells the client so.
function functions.complete_rules(base, argv, now_us)
    local fn, text, given, rules, unique, reply, known, shared
    for at = 6 + request.RULES, #argv, 6 do
        local its_fn, its_rules = argv[at - 3], argv[at]
        if its_fn ~= fn or its_rules ~= given then
            if its_fn ~= fn then
                fn, known = its_fn, known or {}
                text = known[fn]
                if text == nil then
                    text = read(base, fn)
                    known[fn] = text
                    if text and text ~= '' and is_shared(base, fn) then
                        shared = shared or {}
                        shared[fn] = true
                    end
                end
            end
            given = its_rules
            if text == '' and (given == '' or not (find(given, 'repeats=', 1, true)
                or find(given, 'cron=', 1, true) or find(given, 'declare=', 1, true))) then
                rules, unique = given, nil
            elseif text then
                rules, unique = unpack(completed(text .. ' |' .. given))
            else
                rules, unique = joined(given, functions.FOLLOWS), nil
            end
        end
        if shared and shared[fn] and payloads.option(argv[at + 1], 'module') then
            argv[at] = given
        elseif unique then
            reply = reply or {num(now_us)}
            local n = #reply
            reply[n + 1], reply[n + 2] = num((at - request.RULES) / 6 - 1), 'UNIQUE'
            reply[n + 3], reply[n + 4] = 'unique', unique
        elseif rules ~= given then
            argv[at] = rules
        end
    end
    return reply
end

-- ---- Tasks that follow their function ---------------------------------------------

-- Returns the limits that the task names itself, as a list.
local function own_limits(r)
    local own = {}
    for i, limit in ipairs(limits.names(limits.own(r) or '')) do
        if not find(r.inherited_limits or '', num(i), 1, true) then
            own[#own + 1] = limit
        end
    end
    return own
end

local function drop_inherited(r)
    for key in gmatch(r.inherited or '', '%l+') do
        r[fields.RULES[key] or key] = nil
    end
    r.inherited = nil
end

-- Returns the record as it would be without the function's options. The caller must not change it.
function functions.own(r)
    if not r.inherited and not r.inherited_limits and not r.own_limits then
        return r
    end
    local own, names = {}, own_limits(r)
    for name, value in pairs(r) do
        own[name] = value
    end
    drop_inherited(own)
    own.limits, own.costs = limits.own(r)
    own.own_limits = nil
    own.limits, own.inherited_limits = names[1] and concat(names, '+'), nil
    return own
end

-- Gives `r` the present options of the function `fn`, except its limits. Returns the values that
-- r.limits and r.inherited_limits should have.
function functions.follow(w, r, fn)
    local text = r.inherits and read_once(w, fn)
    if not text then
        return r.limits, r.inherited_limits
    end
    local function has(key)
        return r[fields.RULES[key]]
    end
    drop_inherited(r)
    local declared, taken = functions.parse(text), {}
    for i, rule in ipairs(rules_for(declared, has)) do
        taken[i], r[fields.RULES[rule[1]]] = rule[1], rule[2]
    end
    r.inherited = taken[1] and concat(taken, ',')

    local all, is_inherited, positions = own_limits(r), {}, ''
    for _, limit in ipairs(limits_for(declared, has, all)) do
        all[#all + 1], is_inherited[limit] = limit, true
    end
    table.sort(all)
    for i, limit in ipairs(all) do
        positions = is_inherited[limit] and positions .. num(i) or positions
    end
    return all[1] and concat(all, '+'), positions ~= '' and positions or nil
end

-- Does follow() for a text of the form OPTIONS|PAIRS.
local followed = memo.of(function(both)
    local text, pairs_text = match(both, '^(.-)|(.*)$')
    local r = records.decode_pairs(pairs_text)
    return functions.follow({functions = {f = text}}, r, 'f') == r.limits and records.encode_pairs(r)
end)

-- Does what follow() does, for the pairs of a simple task (task/simple.lua). Returns the new pairs,
-- or false if the task's limits have to change.
function functions.follow_pairs(w, pairs_text, fn)
    local text = read_once(w, fn)
    return not text and pairs_text or followed(text .. '|' .. pairs_text)
end

-- Gives `r` the limits `line`. At those that are new to it, it costs what its function `fn` says.
function functions.change_limits(w, r, fn, line)
    local had, text = limits.names(r.limits or ''), read_once(w, fn)
    limits.change(r, line)
    local declared = line and text and functions.parse(text)
    if not declared or not declared.costs[1] then
        return
    end
    local names, given = limits.names(line), {}
    for i, name in ipairs(names) do
        given[name] = costs.of(r.costs, i)
        for _, cost in ipairs(limits.index_in(had, name) and {} or declared.costs) do
            given[name] = costs.means(cost[1], name) and cost[2] + 0 or given[name]
        end
    end
    r.costs = costs.encode(names, given)
end

-- Returns why the task `id` cannot have the limits `line`, or nil.
function functions.fault_of(base, id, line)
    if line and #limits.names(line) > limits.NAMES_MAX then
        return 'with those of its function, it has more than ' .. num(limits.NAMES_MAX) .. ' limits'
    elseif not line or not redis.call('GET', base .. keys.PARTS) then
        return nil
    end
    local customer = customers.of(line)
    if customer.fault then
        return format('with those of its function, its limits %s', customer.fault)
    elseif customers.other_id(customer, id) then
        return 'its id does not lie in the part of the limits of its function: queue it anew'
    end
end

-- Gives `new`, a declaration of the stored task `r`, the options of its function. If it names the
-- same limits as the task, it also keeps those that the task has inherited, since the task may hold
-- their slots.
function functions.follow_declaration(base, id, r, new, fn)
    local line, positions = functions.follow({base = base}, new, fn)
    local had = limits.own(r)
    if line ~= had and new.limits == functions.own(r).limits
        and new.declines_limits == r.declines_limits then
        functions.change_limits({base = base}, new, fn, had)
        new.inherited_limits = r.inherited_limits
    elseif not functions.fault_of(base, id, line) then
        functions.change_limits({base = base}, new, fn, line)
        new.inherited_limits = positions
    end
end

-- The fields that say what a task takes from its function.
functions.FIELDS = {'inherits', 'inherited', 'inherited_limits', 'declines_limits',
                    'declines_discarding', 'declines_unique'}

-- Notes that the fields which differ in `new`, an edit of the task, are the task's own from now on.
function functions.note_edit(r, new)
    local kept = {}
    for key in gmatch(r.inherited or '', '%l+') do
        local name = fields.RULES[key] or key
        if new[name] == r[name] or not new[name] then
            kept[#kept + 1], new[name] = key, r[name]
        end
    end
    r.inherited = kept[1] and concat(kept, ',')
end

return functions
