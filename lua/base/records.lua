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
-- schema/record.toml explains each of them. An absent pair has its default value.
--
-- A decoded record is a table, always called `r`. It has each pair under a readable name, with
-- the value as text: for example, keeps=1 becomes r.keeps_place == '1'. encode() ignores names
-- that are not fields of a record. So a script may put notes of its own into `r`, and they are
-- never stored.
--
-- A task without a record is QUEUED in keys.QUEUED, and all its rules have their defaults.
-- Most tasks get their first record when a worker takes them.
local fields = require 'base.fields'
local num = require('base.numbers').num
local payloads = require 'base.payloads'

local gmatch, match, sort = string.gmatch, string.match, table.sort

local STORED, NAMES, SIMPLE = fields.KEYS, fields.NAMES, fields.SIMPLE
local NAME_BY_KEY, INDEX_BY_NAME = {}, {}
for i = 1, #NAMES do
    NAME_BY_KEY[STORED[i]], INDEX_BY_NAME[NAMES[i]] = NAMES[i], i
end

local records = {}

-- The end states.
records.ENDED = {COMPLETED = 1, FAILED = 1, TIMEOUT = 1, STOPPED = 1, EXPIRED = 1}

-- Adds the key=value pairs in the text to the record, and returns the record. It also clears
-- r.was_simple if one of the fields needs special treatment (see `simple` in schema/record.toml).
-- fast/alike.lua copies a record to other tasks only if r.was_simple is true.
local function add_pairs(r, text)
    for key, value in gmatch(text, ' (%l+)=(%S+)') do
        local name = NAME_BY_KEY[key]
        r.was_simple = r.was_simple and SIMPLE[key]
        if name then
            r[name] = value
        else -- A newer version has written this pair, so keep it for encode().
            r.unknown_pairs = (r.unknown_pairs or '') .. ' ' .. key .. '=' .. value
        end
    end
    return r
end

-- Returns the record as a table. A text that is no record gets the status BROKEN.
function records.decode(text)
    local status, fence, token, worker, due, start, stop, rest = match(
        text, '^(%u+) (%d+) (%S+) (%S+) (%d+) (%d+) (%d+)(.*)$')
    if not status then
        return {status = 'BROKEN', fence = '0', token = '-', worker = '-',
                next = 0, start = 0, stop = 0}
    end
    -- Adding 0 turns text into a number faster than tonumber does. `start_time = nil` is only
    -- there as a ninth entry: it makes Lua allocate room for 16 entries at once, so that the
    -- table need not grow later.
    return add_pairs({status = status, fence = fence, token = token, worker = worker,
                      next = due + 0, start = start + 0, stop = stop + 0, was_simple = true,
                      start_time = nil}, rest)
end

-- Returns the record of a new task with these rules ("key=value ..."), which may be nil.
-- `start_time` applies unless the rules have their own.
function records.of_rules(rules, start_time)
    local r = {status = 'QUEUED', fence = '0', token = '-', worker = '-',
               next = 0, start = 0, stop = 0, was_simple = true, start_time = start_time}
    return rules and rules ~= '' and add_pairs(r, ' ' .. rules) or r
end

-- Returns the record as text, with its pairs in the order of base/fields.lua.
function records.encode(r)
    local text = r.status .. ' ' .. r.fence .. ' ' .. r.token .. ' ' .. r.worker
        .. ' ' .. num(r.next) .. ' ' .. num(r.start) .. ' ' .. num(r.stop)
    -- A record has few fields, so it is quicker to sort these than to loop over all possible
    -- fields.
    local present = {}
    for name, value in pairs(r) do
        if INDEX_BY_NAME[name] and value then
            present[#present + 1] = INDEX_BY_NAME[name]
        end
    end
    sort(present)
    for i = 1, #present do
        local key, value = STORED[present[i]], r[NAMES[present[i]]]
        text = text .. ' ' .. key .. '=' .. value
    end
    return r.unknown_pairs and text .. r.unknown_pairs or text
end

-- Builds the default record for a task that has no stored record. `due` is the task's score in
-- its queue. Pass the payload as `task` if you have it, because the payload may name the task's
-- batch.
function records.fresh(due, task)
    return {status = 'QUEUED', fence = '0', token = '-', worker = '-',
            next = math.floor(due), start = 0, stop = 0,
            batch = task and payloads.batch_of(task) or nil}
end

-- Returns the fence for the task's next assignment: normally the time in us, but always more
-- than the last fence, even if the clock goes back.
function records.next_fence(r, now_us)
    return num(math.max(tonumber(r.fence) + 1, now_us))
end

-- Returns the last time at which a run of the task may begin, or a false value if any
-- time will do.
function records.deadline(r)
    return not r.late and r.stop_time and tonumber(r.stop_time)
end

return records
