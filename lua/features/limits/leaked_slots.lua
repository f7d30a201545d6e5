-- Repairs what release 0.4.0 has left when a client waited for a task that inherits its limits. The
-- record of such a task lacks the limits. So the task keeps its slots for good if it has started, and
-- otherwise stands in a line that its record does not name.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local reads = require 'base.reads'
local placement = require 'task.placement'
local functions = require 'features.fleet.functions'
local indexes = require 'features.observing.indexes'
local slot_return = require 'features.limits.slot_return'

local find = string.find

local BUDGET = 300    -- of a call. A limit costs 3, and each of its slots 1
local SLOTS_STEP = 50 -- how many slots of a limit a call checks, the oldest first

local leaked_slots = {}

-- Returns the limits that may have such slots: those with the longest wait, and those of functions.
local function candidates(base, oldest)
    local names = {}
    for i, entry in ipairs(oldest) do
        names[i] = entry.limit
    end
    local declared = redis.pcall('HSCAN', base .. keys.FUNCTIONS, '0', 'COUNT', '200')[2] or {}
    for i = 2, #declared, 2 do
        for name in string.gmatch(declared[i], 'limit=(%S+)') do
            names[#names + 1] = name
        end
    end
    return names
end

-- Frees some of the slots. `oldest` is that list of a count (features/limits/limit_totals.lua). Returns
-- true if it has freed any, so that the caller has to flush `w`, and to call again soon.
function leaked_slots.free_some(w, oldest)
    local budget, is_checked, has_freed = BUDGET, {}, false
    for _, name in ipairs(candidates(w.base, oldest)) do
        if budget > 0 and not is_checked[name] then
            local ids = redis.pcall('ZRANGEBYSCORE', w.base .. keys.SLOTS_OF .. name, '(0', '+inf',
                                    'LIMIT', '0', num(SLOTS_STEP))
            local texts = ids[1] and reads.fetch(w.base .. keys.STATE, ids)
            for i, id in ipairs(ids) do
                local text = texts[i] or ''
                if not find(text, ' limits=', 1, true) and not find(text, '^RUNNING ')
                    and not find(id, '#', 1, true) then -- That is a step.
                    slot_return.give_back(w, id, name)
                    has_freed = true
                end
            end
            budget, is_checked[name] = budget - 3 - #ids, true
        end
    end
    return has_freed
end

-- Takes a QUEUED task without limits that assign has found in `line`. Gives `r` the limits of that
-- line, unless the task also stands where its record says.
function leaked_slots.restore_limits(w, id, r, task, line)
    if line.name == table.concat(line, '+') and not r.disabled
        and not redis.call('ZSCORE', (placement.set_of(w.base, r, task)), id) then
        functions.change_limits(w, r, payloads.function_of(task), line.name)
        indexes.note_limits(w, id, r.limits)
    end
end

return leaked_slots
