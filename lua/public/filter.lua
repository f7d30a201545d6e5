-- Reads the filters of a list from public JSON, and decides which tasks fit them. The verb search
-- leaves out only the tasks that certainly do not fit, so this file has the last word.
-- tests/system/public_calls.py compares it with client/lib/look/search_filter.c.
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local texts = require 'base.texts'
local kind = require 'task.kind'
local error_digest = require 'public.error_digest'
local names = require 'public.names'
local syntax = require 'public.syntax'
local values = require 'public.values'

local find, lower, match = string.find, string.lower, string.match

local TEXT_MAX = 65536 -- A script needs too long to search more bytes of one task.
local DIGEST_MAX = 4096 -- the same for the digest of an error
local BYTES_PER_MARK, BYTES_PER_DIGEST_MARK = 32, 2 -- what takes as long as one mark of a budget

local filter = {}

-- ---- Reading -------------------------------------------------------------------------------

-- Takes words with commas between them, or an array. Returns them as a set, if `known` has all.
local function read_words(json, known, change_case)
    local set, all = {}, find(json, '^%[') and syntax.split(json, {}) or {json}
    for _, one in ipairs(all) do
        for word in string.gmatch(change_case(syntax.text_of(one) or '?') .. ',', '([^,]*),') do
            if not known[word] then
                return nil
            end
            set[word] = true
        end
    end
    return next(set) and set
end

local function upper(text)
    return (string.gsub(text, '%l', function(char) return string.char(string.byte(char) - 32) end))
end

local function read_time(json, now)
    local time = values.read_time(json)
    return time and math.max(time + (find(time, '^[-+]') and now or 0), 0)
end

local function matching(pattern)
    return function(json)
        return match(syntax.text_of(json) or '', pattern)
    end
end

local function read_lower(json)
    return match(lower(syntax.text_of(json) or ''), '^.+$')
end

-- For each filter: its reader, which returns nil for a wrong value, and what the value must be.
local READERS = {
    status = {function(json) return read_words(json, names.STATUSES, upper) end, 'statuses'},
    kind = {function(json) return read_words(json, names.KINDS, lower) end, 'kinds of queued tasks'},
    group_name = {matching('^[%w_.-]+$'), 'the name of a group'},
    ['function'] = {matching('^[%w_.:/-]+$'), 'the name of a function'},
    id = {matching('^[%w_.:@-]+$'), 'an id or its beginning, as a string'},
    tag = {matching('^[%w_.:/-]+$'), 'a tag'},
    batch = {matching('^[%w_.:-]+$'), 'the name of a batch'},
    task_name = {read_lower, 'a string'},
    error = {read_lower, 'a string'},
    text = {read_lower, 'a string'},
    from = {read_time, 'a time after 1990, or one such as "-5m"'},
    ['until'] = {read_time, 'a time after 1990, or one such as "-5m"'},
    scheduled = {function(json) return json == 'true' or nil end, 'true'},
    limit_key = {function(json) return texts.limit_stored(syntax.text_of(json)) end, 'NAME or NAME/KEY'},
    waits_for = {function(json) return names.WAITS[read_lower(json) or ''] and read_lower(json) end,
                 'limit, parent, signal, breaker, function or worker'},
    error_digest = {matching('^' .. string.rep('[%da-f]', 12) .. '$'), '12 of 0-9a-f'},
}

-- Takes the statuses out of f.status that are not in the set. Returns false if none is left.
function filter.narrow(f, statuses)
    local left = {}
    for status in pairs(statuses) do
        left[status] = not f.status or f.status[status] or nil
    end
    f.status = left
    return next(left) ~= nil
end

-- Takes the members of a JSON object, and their names. Returns the filters by name, or nil and what
-- is wrong. A filter without a value is wrong, because it would match every task.
function filter.read(given, order, now)
    local f = {}
    for _, name in ipairs(order) do
        local reader = READERS[name]
        f[name] = reader and given[name] and reader[1](given[name], now)
        if not f[name] then
            return nil, string.format(reader and '%.32s: must be %s' or '%.32s: unknown filter', name,
                                      reader and reader[2])
        end
    end
    if (f.kind or f.waits_for) and not filter.narrow(f, {QUEUED = true}) then
        return nil, 'status: only QUEUED tasks have a kind, or wait for something'
    elseif f.error_digest and not f.kind and not filter.narrow(f, {FAILED = true, TIMEOUT = true}) then
        return nil, 'status: must be FAILED or TIMEOUT to look for errors'
    end
    return f
end

-- Returns the arguments of the verb search from `states` on. `how` has further words for `states`.
function filter.search_arguments(f, how)
    local words = {}
    for status in pairs(f.status or names.STATUSES) do
        words[#words + 1] = status
    end
    for name in pairs(f.kind or {}) do
        words[#words + 1] = '+' .. name
    end
    words[#words + 1] = f.waits_for and upper(f.waits_for)
    words[#words + 1] = how
    if f.waits_for == 'limit' and find(f.limit_key or '', '/', 1, true) then
        words[#words + 1] = '/' .. f.limit_key
    end
    local arguments = {table.concat(words, ' '), f['function'] or '', f.id or '',
                       f.from and num(f.from) or '', f['until'] and num(f['until']) or '',
                       f.scheduled and '1' or '', f.error or '', f.text or ''}
    arguments[#arguments + 1] = f.tag and lower('"' .. f.tag .. '"')
    arguments[#arguments + 1] = f.batch and lower('"' .. f.batch .. '"')
    arguments[#arguments + 1] = f.task_name
    return arguments
end

-- ---- Deciding ------------------------------------------------------------------------------

local function waits_for(r, now)
    if r.open_parents then
        return 'parent'
    elseif r.disabled then
        return nil
    elseif r.next > now then
        return r.awaits == '2' and 'signal'
    elseif r.parked then
        return r.parked == '2' and 'breaker' or 'function'
    end
    return r.limits and not r.slot and 'limit' or 'worker'
end

local function names_limit(r, wanted)
    for name in string.gmatch(r.limits or '', '[^+]+') do
        if name == wanted or match(name, '^[^/]*') == wanted then
            return true
        end
    end
    return false
end

local function fits_record(f, row, now)
    local r = row.r
    local time = records.ENDED[r.status] and r.stop or r.status == 'RUNNING' and r.start or r.next
    return (not f.status or f.status[r.status])
        and (not f['function'] or f['function'] == payloads.function_of(row.task))
        and (not f.kind or f.kind[kind.of(row.record, r.next, now)])
        and time >= (f.from or time) and time <= (f['until'] or time)
        and (not f.scheduled or r.has_cronline or (r.repeats or '1') ~= '1')
        and (not f.waits_for or f.waits_for == waits_for(r, now))
        and (not f.limit_key or names_limit(r, f.limit_key))
end

local function has(text, wanted)
    return text and find(lower(text), wanted, 1, true)
end

-- Returns a true value if a name or a value within the JSON contains the text.
local function json_has(json, wanted, budget)
    if not json or not find(json, '^[[{]') then
        return json and has(syntax.text_of(json) or json, wanted)
    end
    local values, keys = syntax.split(json, budget)
    budget.spent = budget.spent + #values + #json / BYTES_PER_MARK
    for i, value in ipairs(values) do
        if syntax.is_spent(budget) or has(keys[i], wanted) or json_has(value, wanted, budget) then
            return true
        end
    end
    return false
end

local function fits_json(f, row, task, failure, budget)
    local fn = payloads.function_of(row.task)
    local label = syntax.text_of(task.task_name or '') or fn
    if f.error_digest then
        budget.spent = budget.spent + (#failure > DIGEST_MAX and math.huge or #failure / BYTES_PER_DIGEST_MARK)
    end
    return (not f.tag or find(task.tags or '', '"' .. f.tag .. '"', 1, true))
        and (not f.batch or task.batch == '"' .. f.batch .. '"')
        and (not f.task_name or has(label, f.task_name))
        and (not f.error or has(failure, f.error))
        and (not f.error_digest or syntax.is_spent(budget) or f.error_digest == error_digest.of(failure))
        and (not f.text or has(row.id, f.text) or has(fn, f.text) or has(label, f.text)
             or has(failure, f.text) or has(row.r.unique and texts.unique_shown(row.r.unique), f.text)
             or json_has(task.args, f.text, budget) or json_has(task.vars, f.text, budget))
end

-- Takes a row of public/pages.lua. Returns true if the task fits, and false if it does not. If only
-- a client can decide that, it returns nil and "encrypted" or "too large".
function filter.fits(f, row, now, budget)
    local reads_error = f.error or f.error_digest or f.text
    if not fits_record(f, row, now) then
        return false
    elseif not (reads_error or f.tag or f.batch or f.task_name) then
        return true
    elseif f.text and #row.task > TEXT_MAX then
        return nil, 'too large'
    end
    local task = syntax.members(string.sub(row.task, #payloads.function_of(row.task) + 2), budget)
    local outcome = syntax.members(reads_error and row.outcome or '', budget)
    budget.spent = budget.spent + #(outcome.error or '') / BYTES_PER_MARK
    local fits = not syntax.is_spent(budget)
        and fits_json(f, row, task, syntax.text_of(outcome.error or '') or '', budget)
    if syntax.is_spent(budget) then
        return nil, 'too large'
    elseif not fits and (outcome.sealed or f.text and task.sealed) then
        return nil, 'encrypted'
    end
    return fits and true or false
end

return filter
