-- events: returns entries of a group's stream of events, the oldest first.
-- FLAGS: no-writes
--
-- ARGV[3] says where to begin:
--   ID, (ID  at the entry with that id, or after it
--   -        at the oldest entry
--   <MS      at the newest entry, going backwards as far as that time
--   $        nowhere: the caller only wants the id of the newest entry
-- ARGV[4] is about how many tasks the entries may name in all. If ARGV[5] is not '', the reply has
-- only entries that may name the task with that id.
--
-- Returns now_us, how many entries the group keeps, and the id of the last entry that the call has
-- looked at, or ''. Then come three values for each entry: its id, the verb that wrote it, and its
-- lines of tasks (features/events.lua).
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local events = require 'features.events'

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
