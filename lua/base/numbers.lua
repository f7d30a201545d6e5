-- Numbers and times as text. Lua's own conversion keeps only 14 digits, so every number
-- goes through num() before it is joined to a string or sent to Redis. All numbers stay
-- below 2^53, where a double is exact. Times are in ms unless their name ends in _us.
local memo = require 'base.memo'

local format, match = string.format, string.match

local numbers = {}

numbers.HOUR, numbers.DAY = 3600000, 86400000

-- Returns the number as text, without a fraction. Formatting is slow, and a call writes the same
-- few numbers again and again, so the texts are remembered.
numbers.num = memo.of(function(n)
    return n == 0 and '0' or format(n % 1 == 0 and '%d' or '%.0f', n)
end)

-- Returns the time of a call as text, in us and in ms.
function numbers.clock_texts(now_us)
    local text = format('%d', now_us)
    return text, #text > 3 and string.sub(text, 1, -4) or '0'
end

-- Returns the whole part of a score, as text. That part is a time in ms. The fraction, which is
-- dropped, only orders the tasks that are due in the same ms (base/turns.lua). If `score` is nil
-- or false, that value is returned.
function numbers.whole(score)
    return score and match(score, '^%d+')
end

-- Reads a time that a client has passed: MS since the epoch, or +MS or -MS from now.
-- Returns the time as text, or nil if it is malformed or out of range.
function numbers.read_time(text, now)
    local sign = match(text or '', '^([-+]?)%d+$')
    local ms = sign and text + (sign ~= '' and now or 0)
    return ms and ms >= 0 and ms < 2 ^ 52 and format('%d', ms) or nil
end

return numbers
