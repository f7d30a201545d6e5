-- Reads and writes state records. The record of a task is one text in the hash keys.STATE:
--
--     STATUS fence token worker next start stop[ key=value]...
--
--   fence        a number that grows each time a worker gets the task
--   token        names that assignment to a worker. Fence and token together are the ticket,
--                which the worker passes to prove that the task is still its own
--   worker       the worker that has the task, or had it last
--   next         when the run is due, or was due
--   start, stop  when the last run began and ended
--
-- 0 and "-" mean "none yet". The key=value pairs hold the task's rules and counts, and
-- schema/record.toml explains each of them. An absent pair has its default value. Workers refuse
-- a value of over 150 bytes, so a longer one goes on in pairs with the key `more`.
--
-- A decoded record is a table, always called `r`. It has each pair under a readable name, with
-- the value as text: for example, keeps=1 becomes r.keeps_place == '1'. encode() ignores names
-- that are not fields of a record. So a script may put notes of its own into `r`, and they are
-- never stored.
--
-- A task without a record is QUEUED in keys.QUEUED, and all its rules have their defaults.
-- Most tasks get their first record when a worker takes them.
local fields = require 'base.fields'
local memo = require 'base.memo'
local num = require('base.numbers').num
local payloads = require 'base.payloads'

local find, gmatch, match, sub = string.find, string.gmatch, string.match, string.sub

local STORED, NAMES, SIMPLE = fields.KEYS, fields.NAMES, fields.SIMPLE
local NAME_BY_KEY, INDEX_BY_NAME = fields.NAME_BY_KEY, fields.INDEX_BY_NAME

local VALUE_MAX = 150

local records = {}

-- The end states.
records.ENDED = {COMPLETED = 1, FAILED = 1, TIMEOUT = 1, STOPPED = 1, EXPIRED = 1}

-- Adds the key=value pairs in the text to the record, and returns the record. It also clears
-- r.was_simple if one of the fields needs special treatment (see `simple` in schema/record.toml).
-- fast/alike.lua copies a record to other tasks only if r.was_simple is true.
local function add_pairs(r, text)
    for key, value in gmatch(text, ' (%l+)=(%S+)') do
        local name = NAME_BY_KEY[key]
        if not SIMPLE[key] then
            r.was_simple = false
        end
        if name then
            r[name] = value
        else -- A newer version has written this pair, so keep it for encode().
            r.unknown_pairs = (r.unknown_pairs or '') .. ' ' .. key .. '=' .. value
        end
    end
    return r
end

-- Returns a table with only the fields of these pairs, each of which has a blank before it.
function records.decode_pairs(text)
    return add_pairs({was_simple = true}, text)
end

-- Returns the record as a table. A text that is no record gets the status BROKEN.
function records.decode(text)
    local status, fence, token, worker, due, start, stop, after = match(
        text, '^(%u+) (%d+) (%S+) (%S+) (%d+) (%d+) (%d+)()')
    if not status then
        return {status = 'BROKEN', fence = '0', token = '-', worker = '-',
                next = 0, start = 0, stop = 0}
    end
    -- Adding 0 turns text into a number faster than tonumber does. `start_time = nil` is only there
    -- as a ninth entry: it makes Lua allocate room for 16 entries at once, so that the table need
    -- not grow later.
    local r = {status = status, fence = fence, token = token, worker = worker, next = due + 0,
               start = start == '0' and 0 or start + 0, stop = stop == '0' and 0 or stop + 0,
               was_simple = true, start_time = nil}
    if after > #text then
        return r
    elseif #text > VALUE_MAX and find(text, ' more=', after, true) then
        text = string.gsub(text, ' more=', '')
    end
    return add_pairs(r, sub(text, after))
end

-- Returns the names and values that the rules give to a record, as a flat list.
local fields_of_rules = memo.of(function(rules)
    local flat = {}
    for name, value in pairs(records.decode_pairs(' ' .. rules)) do
        flat[#flat + 1], flat[#flat + 2] = name, value
    end
    return flat
end)

-- Returns the record of a new task with these rules ("key=value ..."), which may be nil.
-- `start_time` applies unless the rules have their own.
function records.of_rules(rules, start_time)
    local r = {status = 'QUEUED', fence = '0', token = '-', worker = '-',
               next = 0, start = 0, stop = 0, was_simple = true, start_time = start_time}
    local flat = fields_of_rules(rules or '')
    for i = 1, #flat, 2 do
        r[flat[i]] = flat[i + 1]
    end
    return r
end

-- encode_pairs() sorts in this list, so that it need not make a new one for each record. It reads
-- only the entries that it has just written.
local present = {}

local function in_pieces(pairs_text)
    return (string.gsub(pairs_text, '=(%S+)', function(value)
        local pieces = {}
        for at = 1, #value, VALUE_MAX do
            pieces[#pieces + 1] = sub(value, at, at + VALUE_MAX - 1)
        end
        return '=' .. table.concat(pieces, ' more=')
    end))
end

-- Returns the key=value pairs of a record, each with a blank before it, in the order of
-- base/fields.lua. A record has few of the fields, so this sorts those that it has, which is
-- quicker than looking for all.
function records.encode_pairs(r)
    local n, index_by_name = 0, INDEX_BY_NAME -- A local is quicker in the loop.
    for name, value in next, r do
        local index = index_by_name[name]
        if index and value then
            local at = n
            while at > 0 and present[at] > index do
                present[at + 1], at = present[at], at - 1
            end
            present[at + 1], n = index, n + 1
        end
    end
    local text = ''
    for i = 1, n do
        local index = present[i]
        local key, value = STORED[index], r[NAMES[index]]
        text = text .. ' ' .. key .. '=' .. value
    end
    if #text > VALUE_MAX and (#(r.limits or '') > VALUE_MAX or #(r.unique or '') > VALUE_MAX
                              or r.wanted_by) then
        text = in_pieces(text)
    end
    return r.unknown_pairs and text .. r.unknown_pairs or text
end

-- Returns the record as text.
function records.encode(r)
    local text = records.encode_pairs(r)
    return r.status .. ' ' .. r.fence .. ' ' .. r.token .. ' ' .. r.worker
        .. ' ' .. num(r.next) .. ' ' .. num(r.start) .. ' ' .. num(r.stop) .. text
end

-- Builds the default record for a task that has no stored record. `due` is the task's score in
-- its queue. Pass the payload as `task` if you have it, because the payload may name the task's
-- batch.
function records.fresh(due, task)
    return {status = 'QUEUED', fence = '0', token = '-', worker = '-',
            next = math.floor(due), start = 0, stop = 0, was_simple = true,
            batch = task and payloads.batch_of(task) or nil}
end

-- Returns the fence for the task's next assignment: normally the time in us, but always more
-- than the last fence, even if the clock goes back.
function records.next_fence(r, now_us)
    return num(math.max(tonumber(r.fence) + 1, now_us))
end

-- Returns the last time at which a run of the task may begin, or a false value if any
-- time will do. A task that was requeued after its stop_time has none until its first run is over.
-- Neither has a workflow that undoes its work.
function records.deadline(r)
    local at = r.stop_time
    if r.late then
        at = r.late_stop
    end
    return at and not r.ending and tonumber(at)
end

-- Returns true if the task can no longer start, and only waits for the verb expire.
function records.is_overdue(r, now)
    return (r.status == 'QUEUED' or r.status == 'ASSIGNED') and (records.deadline(r) or now) < now
end

-- Returns the score in keys.EXPIRY of a QUEUED or ASSIGNED task, or a false value if it has none.
function records.expiry(r)
    local at = records.deadline(r)
    return r.call_deadline and math.min(r.call_deadline - 1, at or math.huge) or at
end

-- Returns a true value if `text` may be stored as r.action_mark.
function records.is_mark(text)
    return #text <= 15 and string.find(text, '^%d+$')
end

return records
