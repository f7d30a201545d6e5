-- Reads and writes what a task costs at the rates of its limits. r.costs has a number for each
-- limit of r.limits, in the same order: "1800,1". A task whose costs are all 1 lacks the field.
local num = require('base.numbers').num

local find, match = string.find, string.match

local costs = {}

costs.MAX = 1000000000

local PATTERNS = {'^(%d+)', '^%d+,(%d+)', '^%d+,%d+,(%d+)', '^%d+,%d+,%d+,(%d+)'}

-- Returns the cost at the task's i-th limit. `text` is r.costs.
function costs.of(text, i)
    return text and (match(text, PATTERNS[i]) or 1) + 0 or 1
end

-- Returns true if `given`, a NAME or a NAME/KEY, means the limit `name` of a task.
function costs.means(given, name)
    return given == name or find(name, given .. '/', 1, true) == 1
end

-- Takes the limits of a task, and a table from a NAME or NAME/KEY to its cost. Returns r.costs.
-- Returns false if a cost is for none of these limits.
function costs.encode(names, given)
    local list, is_used, is_default = {}, {}, true
    for i, name in ipairs(names) do
        local plain = match(name, '^[^/]+')
        local cost = given[name] or given[plain] or 1
        list[i], is_default = num(cost), is_default and cost == 1
        is_used[name], is_used[plain] = true, true
    end
    for name in pairs(given) do
        if not is_used[name] then
            return false
        end
    end
    return not is_default and table.concat(list, ',') or nil
end

return costs
