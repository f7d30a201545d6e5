-- Checks the options of a task in public JSON, with a reader for each kind of schema/kinds.toml.
-- core/task/task_fields.c does the same in C, and tests/vectors/queue_task.json holds both to it.
local texts = require 'base.texts'
local cronline = require 'public.cronline'
local options = require 'public.options'
local syntax = require 'public.syntax'
local times = require 'public.times'

local find, format, match, sub = string.find, string.format, string.match, string.sub
local floor = math.floor

local values = {}

-- ---- Readers get the JSON of a value and its option, and return nil if it is wrong ----

local function word(pattern, most)
    return function(json)
        local text = syntax.text_of(json)
        return text and #text <= most and find(text, pattern) and text or nil
    end
end

local function list_of(read, most)
    return function(json)
        local items = find(json, '^%[') and syntax.split(json, {})
        for i = 1, items and #items or 0 do
            items[i] = read(items[i])
            if not items[i] or i > most then
                return nil
            end
        end
        return items or nil
    end
end

local function number(json, option)
    local x = find(json, '^[-%d]') and tonumber(json)
    return x and x >= option.least and x <= option.most and x or nil
end

local function rounded(unit)
    return function(json, option)
        local x = number(json, option)
        return x and floor(x * unit + 0.5) / unit
    end
end

local function flag(json)
    if json == 'true' or json == 'false' then
        return json == 'true'
    end
end

-- An id or a unique key may also be given as an integer.
local function id_text(json)
    return syntax.text_of(json) or json == '-0' and '0' or match(json, '^-?%d+$') or ''
end

local function read_reference(json)
    local text = id_text(json)
    local group, id = match(text, '^([%w_.-]+)/(.*)$')
    return #(group or '') <= 128 and #(id or text) <= 128 and find(id or text, '^[%w_.:-]+$')
        and text or nil
end

local function read_limit(json)
    local text = syntax.text_of(json)
    return texts.limit_stored(text) and text
end

local READERS = {
    ['function'] = word('^[%w_.:/-]+$', 128),
    label = word('^[^%z\1-\31\127]+$', 128),
    group = word('^[%w_.-]+$', 128),
    batch = word('^[%w_.:-]+$', 64),
    zone = word('^[%w_+-][%w_+/-]*$', 64),
    ids = list_of(read_reference, options.DEPENDS_MAX),
    tags = list_of(word('^[%w_.:/-]+$', 64), options.TAGS_MAX),
    limits = list_of(read_limit, options.TASK_LIMITS_MAX),
    seconds = rounded(1000),
    factor = rounded(100000),
    flag = flag,
}

-- Returns a list of LIMIT:N.
function READERS.costs(json)
    if not find(json, '^{') then
        return nil
    end
    local costs, names = syntax.split(json, {})
    for i, cost in ipairs(costs) do
        if i > options.TASK_LIMITS_MAX or not texts.limit_stored(names[i])
            or not find(cost, '^%d+$') or cost + 0 > 1e9 then
            return nil
        end
        costs[i] = string.format('%s:%s', names[i], cost)
    end
    return costs
end

function READERS.caller(json)
    local text = word('^[%w_.-]+~?%d?%d?%d?/[%w_.:-]+@%d+%.?%d*$', 288)(json)
    return text and match(text, '^.*%d$')
end

function READERS.id(json)
    local text = read_reference(json)
    return text and match(text, '^[^/]*$')
end

function READERS.array(json)
    return match(json, '^%[') and json
end

function READERS.object(json)
    return match(json, '^{') and json
end

local YEAR_1990 = 631152000 -- A smaller number, other than 0, is meant as a distance.

function READERS.time(json)
    local given = syntax.text_of(json) or tonumber(json)
    local time = given and times.read(given)
    local seconds = time and tonumber(match(given, '^[%d.]+$') or 0) or 0
    if seconds > 0 and seconds < YEAR_1990 then
        return nil, 'is before 1990, because a number means seconds since 1970: write "+300s" or "+5m"'
    end
    return time
end
values.read_time = READERS.time

function READERS.timeout(json, option)
    local x = number(json, option)
    return x and x > 0 and x or nil
end

function READERS.count(json, option)
    local x = number(json, option)
    return x and x % 1 == 0 and x or nil
end

function READERS.choice(json, option)
    for _, choice in ipairs(option.choices) do
        if choice == syntax.text_of(json) then
            return choice
        end
    end
end

function READERS.durability(json)
    local replicas = match(json, '^"replicas=0*([1-9]%d?%d?)"$')
    return tonumber(match(json, '^"?([123])"?$') or '') or replicas and replicas + 0 <= 100 and format('replicas=%s', replicas)
        or nil
end

function READERS.cron(json)
    local text = syntax.text_of(json)
    local fault = text and cronline.fault(text)
    return not fault and text or nil, fault
end

function READERS.trace(json)
    local trace, span = match(json, '^"00%-([%da-f]+)%-([%da-f]+)%-[%da-f][%da-f]"$')
    return trace and #trace == 32 and #span == 16 and find(trace, '[^0]') and find(span, '[^0]')
        and sub(json, 2, -2) or nil
end

-- Returns the stored form of a key.
function READERS.unique(json)
    return texts.unique_stored(id_text(json)) or flag(json)
end

-- ---- The object -------------------------------------------------------------------

-- Returns how many characters must be added, dropped or changed to turn a into b.
local function distance(a, b)
    local row = {}
    for k = 0, #b do
        row[k] = k
    end
    for i = 1, #a do
        local diagonal, letter = row[0], string.byte(a, i)
        row[0] = i
        for k = 1, #b do
            diagonal, row[k] = row[k], math.min(row[k] + 1, row[k - 1] + 1,
                                                diagonal + (letter == string.byte(b, k) and 0 or 1))
        end
    end
    return row[#b]
end

-- Returns the end of the sentence that refuses an unknown name. core/text/word_distance.h says
-- which names are near.
local function nearest(name)
    local lower, best, least = string.lower(name), nil, math.huge
    for _, known in ipairs(options.NAMES) do
        local pair = string.gsub(format(' %s=%s ', lower, known), '[_-]', '')
        local is_begun = #name >= 3 and sub(known, 1, #name) == lower
        local d = string.find(options.SYNONYMS, pair, 1, true) and -1
                  or is_begun and 0 or distance(lower, known)
        if d < least and d <= (math.min(#name, #known) + 2) / 3 then
            best, least = known, d
        end
    end
    return best and format('; the nearest is %s', best) or ''
end

-- Refuses values that are right alone, but not together.
local function compare(task, given, refuse)
    for _, name in ipairs(options.NAMES) do
        local needs = task[name] and options.BY_NAME[name].needs
        local has = not needs
        for _, other in ipairs(needs or {}) do
            has = has or given[other]
        end
        if not has then
            refuse(name, options.BY_NAME[name].needs_error)
        end
    end
    -- begin generated: conflicts (schema/conflicts.toml)
    if (task.missed or "one") ~= "one" and (not given.cronline or task.broadcast) then
        refuse("missed", "needs a cronline, and no broadcast")
    end
    if task.batch and task.batch == task.after_batch then
        refuse("after_batch", "must not be the batch of the task")
    end
    if (task.on_failure or "end") == "next" and not given.cronline and (task.repeats or 1) == 1 and (not given.period or not (not given.repeats)) then
        refuse("on_failure", "next has no meaning for a task that does not repeat: see retry_failed")
    end
    if task.on_duplicate and not (task.unique) and not (task.unique_for and task.unique_for > 0) then
        refuse("on_duplicate", "has no meaning without unique or unique_for")
    end
    if (task.max_crashes or 3) == 0 then
        refuse("max_crashes", "must be a whole number >= 1 (-1: without end)")
    end
    if task.broadcast and #(task.limits or {}) > 0 then
        refuse("limits", "have no meaning for a broadcast")
    end
    if task.broadcast and #(task.id or "") > 120 then
        refuse("id", "must be up to 120 characters with broadcast")
    end
    -- end generated: conflicts
end

-- Takes a checked JSON object. Returns its options by name, the JSON of each, and a list that says
-- what is wrong. Of the unknown options, the list has only the first.
function values.read(text)
    local given, names = syntax.members(text, {})
    local task, faults, has_unknown = {}, {}, false
    local function refuse(name, why)
        faults[#faults + 1] = name .. ': ' .. why
    end
    if not given['function'] then
        refuse('function', 'is required')
    end
    for _, name in ipairs(names) do
        local option = options.BY_NAME[name]
        if option and given[name] then
            local value, why = READERS[option.kind](given[name], option)
            task[name] = value
            if value == nil then
                refuse(name, why or option.most and (tonumber(given[name]) or 0) > option.most
                       and format('must be at most %.0f', option.most) or option.error)
            end
        elseif not option and not has_unknown then
            local shown = string.gsub(sub(name, 1, 32), '[^ -~]', '?')
            has_unknown = true
            refuse(shown, 'unknown option' .. nearest(shown))
        end
    end
    if #(task.context or '') > options.CONTEXT_BYTES_MAX then
        refuse('context', format('too big: more than %d bytes', options.CONTEXT_BYTES_MAX))
    end
    compare(task, given, refuse)
    return task, given, faults
end

return values
