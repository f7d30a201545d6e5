-- Reads the filters of a search or an action, and decides which tasks fit them.
--
-- Three filters need plain text, and what they look at may be encrypted or large: text, error and
-- error_digest. For these, this module leaves out only the tasks that certainly do not fit. The
-- others are *doubtful*, and the client decrypts and tests them.
local letters = require 'base.letters'
local payloads = require 'base.payloads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local texts = require 'base.texts'
local failures = require 'task.failures'
local kind_of = require('task.kind').of
local phases = require 'task.phases'
local tags = require 'features.observing.tags'
local members = require 'finding.members'
local names = require 'public.names'

local find, format, gsub, lower, match = string.find, string.format, string.gsub, string.lower, string.match

local TEXT_MAX = 65536 -- More bytes are not searched, and leave a task doubtful.
local WANTED_MAX = 200 -- the bytes of a string that a filter looks for

local filter = {}

-- ---- Reading -------------------------------------------------------------------------------

-- Takes words with commas between them. Returns them as a set, if `known` has all.
local function read_words(text, known)
    local set = {}
    for word in string.gmatch(format('%s,', text), '([^,]*),') do
        if not known[word] then
            return nil, word
        end
        set[word] = true
    end
    return set
end

local function read_statuses(text)
    local set, wrong = read_words(gsub(text, '%l', function(c) return string.char(string.byte(c) - 32) end),
                                  names.STATUSES)
    return set, wrong and format('no such status: %.40s; ', wrong)
end

-- Takes MS since the epoch, or +MS or -MS from now.
local function read_time(text, now)
    local sign, ms = match(text, '^([-+]?)(%d+)$')
    return ms and math.max(sign == '' and ms + 0 or now + (sign == '-' and -ms or ms), 0)
end

local function read_wanted(text)
    return #text <= WANTED_MAX and letters.wanted(text) or nil
end

local function read_flag(text)
    return text == '1' or nil
end

-- A name that no task can have is no fault: the filter then finds nothing.
local NAME = {function(text) return text end}
local TEXT = {read_wanted, 'a string of up to 200 bytes'}

-- For each filter: its reader, which returns nil for a wrong value, and what the value must be.
local READERS = {
    status = {read_statuses, 'of QUEUED ASSIGNED RUNNING COMPLETED FAILED TIMEOUT STOPPED EXPIRED'},
    kind = {function(text) return (read_words(lower(text), names.KINDS)) end,
            'due, later, waiting, paused, retrying, schedule or disabled'},
    group = NAME, ['function'] = NAME, id = NAME, id_prefix = NAME, tag = NAME, batch = NAME,
    task_name = TEXT, error = TEXT, text = TEXT,
    from = {read_time, 'a time'}, ['until'] = {read_time, 'a time'},
    scheduled = {read_flag, 'true'}, workflows = {read_flag, 'true'}, owing = {read_flag, 'true'},
    limit_key = {texts.limit_stored, 'NAME or NAME/KEY'},
    waits_for = {function(text) return names.WAITS[lower(text)] and lower(text) end,
                 'limit, parent, signal, breaker, function or worker'},
    error_digest = {function(text) return #text == 12 and match(text, '^[%da-f]+$') or nil end,
                    '12 of 0-9a-f'},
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

-- Keeps only the tasks that count as failed. Returns false if the filter's statuses allow none.
function filter.narrow_to_failed(f)
    f.failed = true
    return filter.narrow(f, {FAILED = true, TIMEOUT = true, EXPIRED = true})
end

local function complete(f)
    f.indexed = f.tag or tags.of_limits(f.limit_key)
    f.is_doubtful = (f.text or f.error or f.error_digest) ~= nil
    if f.kind and not filter.narrow(f, {QUEUED = true}) then
        return 'kind: only QUEUED tasks have a kind'
    elseif f.waits_for and not filter.narrow(f, {QUEUED = true}) then
        return 'waits_for: only QUEUED tasks wait for something'
    elseif f.owing and not filter.narrow_to_failed(f) then
        return 'owing: only FAILED or TIMEOUT workflows are owing'
    elseif (f.failed or f.error_digest and not f.kind) and not filter.narrow_to_failed(f) then
        return 'status: must be FAILED or TIMEOUT to look for errors'
    end
end

-- Takes a list of names and values. `known` is the set of the names that are options and no filters.
-- Returns a table with both by name, or nil and what is wrong. In that table, `n` counts the
-- filters, names_status says whether they include a status, and `indexed` is the tag under which the
-- index of tags has all tasks that fit, if there is one.
function filter.read(words, known, now)
    local f = {n = 0}
    for i = 1, #words, 2 do
        local name, value, reader, why = words[i], words[i + 1] or '', READERS[words[i]]
        if not (reader or known[name]) or f[name] then
            return nil, format('%.32s: %s', name, f[name] and 'is given twice' or 'unknown filter')
        elseif reader and value == '' then
            return nil, format('%s: has no value, and would match every task', name)
        elseif reader then
            f.n, value, why = f.n + 1, reader[1](value, now)
        end
        if not value then
            return nil, format('%s: %smust be %s', name, why or '', reader[2])
        end
        f[name] = value
    end
    f.names_status = f.status ~= nil
    local fault = complete(f)
    return not fault and f or nil, fault
end

-- Returns the error reply for a fault. Its text may hold a name as a user has written it.
function filter.refusal(fault)
    return redis.error_reply('INVALID ' .. string.gsub(fault, '%c', '?'))
end

-- ---- Records -------------------------------------------------------------------------------

-- A call may go through thousands of records, so most filters read them without decoding them.

local function waits_for(r, now)
    if r.open_parents then
        return 'parent'
    elseif r.disabled then
        return nil
    elseif r.next > now then
        return r.undo_lacks and 'function' or r.awaits == '2' and 'signal'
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

local function fits_decoded(f, record, score, now)
    local r = record and records.decode(record) or records.fresh(score)
    return (not f.waits_for or f.waits_for == waits_for(r, now))
        and (not f.limit_key or names_limit(r, f.limit_key))
end

-- The time of a task is when it is due, when its run began, or when it ended.
local function fits_time(f, record, status, score)
    local due, start, stop = match(record or '', '^%u+ %d+ %S+ %S+ (%d+) (%d+) (%d+)')
    local time = tonumber(ENDED[status] and stop or status == 'RUNNING' and start or due or nil)
        or math.floor(score or 0)
    return time >= (f.from or time) and time <= (f['until'] or time)
end

local function is_schedule(record)
    return find(record, ' cron=1', 1, true) or (match(record, ' repeats=(%d+)') or '1') ~= '1'
end

-- Returns a true value if the task has ended without completing, or if its last run has failed.
function filter.may_have_error(record)
    local status = record and match(record, '^%u+')
    return record and status ~= 'COMPLETED' and (ENDED[status] or find(record, ' failed=', 1, true))
end

-- Applies the filters that need only the id and the record. The record is false if the task has
-- none, and only then does its `score` matter.
function filter.fits_record(f, id, record, score, now)
    local status = record and match(record, '^%u+') or 'QUEUED'
    return (not f.status or f.status[status])
        and (not f.id_prefix or string.sub(id, 1, #f.id_prefix) == f.id_prefix)
        and (not f.failed or failures.counts_text(record))
        and (not (f.from or f['until']) or fits_time(f, record, status, score))
        and (not f.kind or f.kind[kind_of(record, score, now)])
        and (not f.scheduled or record and is_schedule(record))
        and (not f.workflows or record and find(record, ' steps=', 1, true))
        and (not f.owing or find(record, ' undos=', 1, true) and phases.owes_undos(records.decode(record)))
        and (not (f.error or f.failing) or filter.may_have_error(record))
        and (not f.batch or not record or match(record, ' batch=(%S+)') == f.batch)
        and (not (f.waits_for or f.limit_key) or fits_decoded(f, record, score, now))
end

-- ---- Payloads and outcomes -----------------------------------------------------------------

-- Applies the filters that need the payload, except for `text`.
function filter.fits_payload(f, record, task)
    return task and task ~= '-'
        and (not f['function'] or f['function'] == payloads.function_of(task))
        and (not f.batch or record or payloads.batch_of(task) == f.batch)
        and (not f.tag or members.has_tag(task, f.tag))
        and (not f.task_name or letters.has(members.label(task), f.task_name))
end

-- Returns false only if the stored `bytes` certainly do not contain `text`. `json_at` is the
-- position at which the JSON begins in `bytes`, if not at the start.
local function may_contain(bytes, text, json_at)
    return #bytes > TEXT_MAX or find(bytes, '\\', 1, true) or payloads.seal_of(bytes, json_at)
        or letters.may_have(bytes, text)
end

-- Takes a row of finding/candidates.lua. Returns false if it certainly lacks what the filters text
-- and error look for.
function filter.may_fit_texts(f, row)
    local text, record = f.text, row.record or ''
    return (not f.error or may_contain(row.outcome, f.error))
        and (not text or may_contain(row.task, text, #payloads.function_of(row.task) + 2)
             or may_contain(row.outcome, text) or letters.may_have(row.id, text)
             or find(record, ' unique=', 1, true)
                and letters.may_have(texts.unique_shown(records.decode(record).unique or ''), text))
end

return filter
