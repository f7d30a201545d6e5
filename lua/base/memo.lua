-- Remembers the results of a function. The library keeps its modules from call to call, so a
-- text that many tasks share, such as their rules, is parsed only once.
--
-- The rule that must not break: the function's result depends only on its argument, and no
-- caller changes that result. Then a call behaves the same whatever has been remembered.
local memo = {}

local RESULTS_MAX = 512 -- when this many results are remembered, all of them are forgotten
local TEXT_MAX = 256    -- the result for a longer text is not remembered

-- Returns a function that gives the same results as `compute`, with false in place of nil. Its
-- argument is a text or a number.
function memo.of(compute)
    local results, n = {}, 0
    return function(x)
        local result = results[x]
        if result ~= nil then
            return result
        end
        result = compute(x) or false
        if type(x) == 'string' and #x > TEXT_MAX or x ~= x then -- NaN cannot be a key.
            return result
        elseif n == RESULTS_MAX then
            results, n = {}, 0
        end
        results[x], n = result, n + 1
        return result
    end
end

return memo
