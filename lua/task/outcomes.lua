-- Cuts the outcomes of failed runs down to their messages, so that failures cannot fill Redis with
-- output and tracebacks. That happens in two cases:
-- - A run fails like one of the runs before it. Then the earlier run is cut.
-- - Redis is short of memory (features/retention/trimming.lua). Then all failed runs of a task are
-- cut.
--
-- Fields of a record:
--   whole_errors  one prefix for each of the newest entries of the task's history, newest first. The
--                 prefix of a failed run that is not cut is the beginning of its error's digest
--   is_cut        all failed runs of the task are cut
local bounds = require 'base.bounds'
local json = require 'base.json'
local keys = require 'base.keys'
local num = require('base.numbers').num
local put = require('base.writer').put
local FAILED = require('task.failures').STATUSES

local find, format, match, sub = string.find, string.format, string.match, string.sub

local NO_PREFIX = '------'
local PREFIXES_MAX = 8
local TAIL_MAX = 16384  -- the error of an outcome begins within so many bytes of its end
local OPAQUE_MAX = 2048 -- an outcome of up to so many bytes stays if its error cannot be read
local READ_COST = 1024  -- what reading an entry of a history costs at least, in bytes
local LIKE_LATER = 'it failed like a later run'
local NO_ROOM = 'Redis was short of memory, so the error and output of this run were deleted'

local outcomes = {}

-- Counts work of the call, in bytes that it has read or could have read instead.
function outcomes.spend(w, bytes)
    w.outcomes_read = (w.outcomes_read or 0) + bytes
end

-- Returns the members of the outcome from its error on (worker/held/outcome.c has their order).
local function members_from_error(outcome)
    local at, last = find(outcome, '"error":"', math.max(#outcome - TAIL_MAX, 1), true), nil
    while at do
        last, at = at, find(outcome, '"error":"', at + 1, true)
    end
    return last and json.leading_members('{' .. sub(outcome, last)) or {}
end

-- Returns the outcome with only its error, the class of that, and how its program has ended.
-- Returns nil if that saves nothing. A script cannot read an encrypted outcome, so a long one gets
-- the error `stand_in`, if there is one.
local function message_of(outcome, stand_in)
    local m = members_from_error(outcome)
    if not m.error and (#outcome <= OPAQUE_MAX or not stand_in) then
        return nil
    end
    local text = format('{"error":"%s"%s', m.error or stand_in,
                        m.error_class and format(',"error_class":"%s"', m.error_class) or '')
    for _, name in ipairs({'exit_status', 'signal'}) do
        text = type(m[name]) == 'number' and format('%s,"%s":%d', text, name, m[name]) or text
    end
    return #text + 1 < #outcome and text .. '}' or nil
end

-- Returns the outcome without its output, unless it is encrypted or its error cannot be found.
function outcomes.brief(outcome)
    return message_of(outcome) or outcome
end

-- Cuts entry i of the task's history, if that run has failed. Returns how many bytes that frees, or
-- nil if there is no such entry. It adds to w.outcomes_read.
local function cut_entry(w, id, i, stand_in)
    local key = w.base .. keys.RUN_OF .. id
    local entry = redis.pcall('LINDEX', key, num(i))
    if type(entry) ~= 'string' then
        return nil
    end
    outcomes.spend(w, math.max(#entry, READ_COST))
    local head, status = match(entry, '^((%u+) %d+ %S+ %d+ %d+ )')
    local message = FAILED[status or ''] and message_of(sub(entry, #head + 1), stand_in)
    if not message then
        return 0
    end
    w.cut_runs = w.cut_runs or {}
    w.cut_runs[#w.cut_runs + 1] = {key, num(i), format('%s%s', head, message)}
    return #entry - #head - #message
end

-- Writes the entries that the call has cut. Call it before any history gets a new entry. A Redis
-- user that may not send LSET loses only the saving.
function outcomes.write(w)
    for _, cut in ipairs(w.cut_runs or {}) do
        redis.pcall('LSET', unpack(cut))
    end
    w.cut_runs = nil
end

-- Called when a run has failed with the error `digest`, before it goes into the history. A call
-- reads little more than its caller has sent, which keeps its work bounded.
function outcomes.cut_alike(w, id, r, digest, outcome)
    local prefix, prefixes = sub(digest, 1, #NO_PREFIX), r.whole_errors or ''
    if #prefix < #NO_PREFIX or r.copy_of or r.discard_results then
        return
    end
    r.failed_as = prefix
    if prefixes == '' then
        return
    end
    w.outcomes_read = (w.outcomes_read or 0) - 2 * math.max(#outcome, READ_COST)
    for at = 1, #prefixes, #NO_PREFIX do
        if sub(prefixes, at, at + #NO_PREFIX - 1) == prefix and w.outcomes_read <= bounds.ROOM then
            cut_entry(w, id, (at - 1) / #NO_PREFIX, LIKE_LATER)
            prefixes = format('%s%s%s', sub(prefixes, 1, at - 1), NO_PREFIX, sub(prefixes, at + #NO_PREFIX))
        end
    end
    r.whole_errors = match(prefixes, '^.*[^-]')
end

-- Called when the task's history gets a new entry.
function outcomes.note_entry(r)
    if r.failed_as or r.whole_errors or r.is_cut then
        local prefixes = format('%s%s', r.failed_as or NO_PREFIX, r.whole_errors or '')
        r.whole_errors = match(sub(prefixes, 1, PREFIXES_MAX * #NO_PREFIX), '^.*[^-]')
        r.failed_as, r.is_cut = nil, nil
    end
end

-- Estimates how many bytes cut_all() would free. `n` is how many failed runs the task may have.
function outcomes.size(w, id, n)
    local entry = n > 0 and redis.pcall('LINDEX', w.base .. keys.RUN_OF .. id, '0')
    local size = type(entry) == 'string' and #entry or 0
    outcomes.spend(w, math.max(size, READ_COST))
    return n * size + redis.call('HSTRLEN', w.base .. keys.RUN, id)
end

-- Cuts the failed runs in the task's history, and with `has_ended` also its last run. Returns how
-- many bytes that frees, and true if it is done. It stops early once the call has read too much,
-- but only if it has gained something, so that the next call gets further.
function outcomes.cut_all(w, id, has_ended)
    local freed, i = 0, 0
    repeat
        local bytes = cut_entry(w, id, i, NO_ROOM)
        freed, i = freed + (bytes or 0), i + 1
        if bytes and freed > 0 and w.outcomes_read > bounds.ROOM then
            return freed, false
        end
    until not bytes
    local outcome = has_ended and redis.call('HGET', w.base .. keys.RUN, id) or ''
    local message = message_of(outcome, NO_ROOM)
    outcomes.spend(w, math.max(#outcome, READ_COST))
    if message then
        put(w, 'HSET', w.base .. keys.RUN, id, message)
    end
    return freed + #outcome - #(message or outcome), true
end

return outcomes
