-- events: returns entries of a group's stream of events, the oldest first.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <from> <count> <id>
--   ARGV[3] from   Where to begin:
--                  - `ID` begins at the entry with that id, and `(ID` after it.
--                  - `-` begins at the oldest entry.
--                  - `<MS` begins at the newest entry, and goes backwards as far as that time.
--                  - `$` returns no entries, but only the id of the newest one.
--   ARGV[4] count  About how many tasks the entries may name. The reply has at least one entry.
--   ARGV[5] id     Only entries that may name this task. Empty means all.
-- Reply: <now_us> <kept> <last> [<entry> <verb> <tasks>]...
--   kept   How many entries the group keeps. 0 means that it writes none.
--   last   The id of the last entry that the call has looked at. It is empty if there was none.
--   entry  The id of an entry.
--   verb   The verb that has changed the tasks.
--   tasks  Lines of the form `STATUS WORKER FENCE FUNCTION ID...`. If FUNCTION is `*`, look it up
--          with `event_functions`.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local events = require 'features.observing.events'

local find, sub = string.find, string.sub

local PAGE = 20 -- entries that one command reads
local ENTRIES_MAX, BYTES_MAX = 1000, 1048576 -- the most that one call looks at

-- Returns the verb, the number of tasks and the lines of an entry, or nil if it has other fields.
local function read_entry(values)
    if values[1] == 'verb' and values[3] == 'n' and values[5] == 'tasks' then
        return values[2], tonumber(values[4]) or 1, values[6]
    end
end

return function(KEYS, ARGV)
    local base, from, tasks_wanted, id = KEYS[1], ARGV[3], tonumber(ARGV[4]), ARGV[5]
    local now, now_us = protocol.enter(ARGV, base)
    local key = base .. keys.EVENTS
    local reply = {num(now_us), num(events.events_kept(base)), ''}
    if from == '$' then
        local newest = redis.call('XREVRANGE', key, '+', '-', 'COUNT', '1')[1]
        reply[3] = newest and newest[1] or ''
        return reply
    end
    local is_backwards, to = sub(from, 1, 1) == '<', '+'
    if is_backwards then
        from, to = '+', sub(from, 2)
    end
    local n_tasks, n_entries, bytes = 0, 0, 0
    repeat
        local page = redis.call(is_backwards and 'XREVRANGE' or 'XRANGE', key, from, to,
                                'COUNT', num(PAGE))
        for _, entry in ipairs(page) do
            local verb, n, text = read_entry(entry[2])
            if text and (id == '' or find(text, id, 1, true)) then
                reply[#reply + 1] = entry[1]
                reply[#reply + 1] = verb
                reply[#reply + 1] = text
                n_tasks = n_tasks + n
            end
            reply[3], from = entry[1], '(' .. entry[1]
            n_entries, bytes = n_entries + 1, bytes + #(text or '')
            if n_tasks >= tasks_wanted then
                break
            end
        end
    until n_tasks >= tasks_wanted or #page < PAGE or n_entries >= ENTRIES_MAX or bytes >= BYTES_MAX
    return reply
end
