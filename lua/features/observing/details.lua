-- Reads what the status of a task has besides its record, its payload and its last outcome.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'

local find = string.find

local details = {}

-- Returns the earlier runs of a task from the nth on, and true if there may be more. This function
-- stops after `room` bytes, but returns at least one run. Redis cannot tell the length of a list's
-- element in advance, so the runs are read one by one.
function details.runs(base, id, n, room)
    local key, runs, bytes = base .. keys.RUN_OF .. id, {}, 0
    while n < bounds.COPIES_MAX do
        if bytes >= room and #runs > 0 then
            return runs, true
        end
        local run = redis.call('LINDEX', key, num(n))
        if not run then
            break
        end
        runs[#runs + 1] = run
        bytes, n = bytes + #run, n + 1
    end
    return runs, false
end

-- Returns the saved state, or a false value. These two functions take the record as text, or nil.
function details.saved_state(base, id, record)
    return find(record or '', ' saved=', 1, true) -- saved= is the field has_state
        and redis.pcall('HMGET', steps.key(base, id), 'state')[1]
end

-- Returns the names of the signals that the task has not read, or a false value.
function details.unread(base, id, record)
    -- kept= and sent= are the fields named_kept and signals_sent.
    return record and (find(record, ' kept=', 1, true) or find(record, ' sent=', 1, true))
        and signals.unread(base, id, records.decode(record))
end

return details
