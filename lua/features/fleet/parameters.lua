-- Remembers each name that a positional parameter of a function has ever had. A task may be older
-- than the last deployment, so the broker's --hide needs all of them.
--
-- A *history* has commas between the positions, and blanks between the names of one position:
-- "user,password page,password". The name * stands for one that is not known.
local keys = require 'base.keys'
local reads = require 'base.reads'
local put = require('base.writer').put

local find, format = string.find, string.format

local parameters = {}

local UNKNOWN = '*'
local POSITIONS_MAX, BYTES_MAX = 100, 1500 -- A history fits into PARAMETER_HISTORY_CAP of core/bounds.h.
local FUNCTIONS_MAX = 20000

local function positions_of(text)
    local positions = {}
    for names in string.gmatch(text or '', '[^,]+') do
        positions[#positions + 1] = #positions < POSITIONS_MAX and names or nil
    end
    return positions
end

local function with_name(names, name)
    if names and find(format(' %s ', names), format(' %s ', name), 1, true) then
        return names
    end
    return names and format('%s %s', names, name) or name
end

-- Returns `history` with the names of one declaration. Either may be a false value.
local function merged(history, declared)
    if not declared or declared == history or not history and #declared <= BYTES_MAX then
        return history or declared or ''
    end
    local positions, bytes = positions_of(history), #(history or '')
    for i, name in ipairs(positions_of(declared)) do
        local names = with_name(positions[i], name)
        local growth = #names - #(positions[i] or '')
        if growth > 0 and bytes + growth > BYTES_MAX then
            names, growth = with_name(positions[i], UNKNOWN), 0
        end
        positions[i], bytes = names, bytes + growth
    end
    return table.concat(positions, ',')
end

-- Notes the parameters of `functions`: those that a worker has `declared`, and those `in_force`,
-- which an older version may have stored without a history.
function parameters.note(w, functions, declared, in_force)
    local key = w.base .. keys.PARAMETER_HISTORY
    local has_room = redis.call('HLEN', key) < FUNCTIONS_MAX
    for i, old in ipairs(reads.fetch(key, functions)) do
        local new = merged(old, in_force[i])
        if declared[i] ~= in_force[i] then
            new = merged(new ~= '' and new, declared[i])
        end
        if new ~= (old or '') and (old or has_room) then
            put(w, 'HSET', key, functions[i], new)
        end
    end
end

-- Returns the function's history. Each position that `in_force` does not name has the name * too.
function parameters.history(base, fn, in_force)
    local stored = redis.call('HGET', base .. keys.PARAMETER_HISTORY, fn)
    local positions = positions_of(merged(stored, in_force))
    for i = #positions_of(in_force) + 1, #positions do
        positions[i] = with_name(positions[i], UNKNOWN)
    end
    return table.concat(positions, ',')
end

return parameters
