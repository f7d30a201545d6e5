-- A part keeps a limited number of failed tasks (task/failures.lua), and as many other ended tasks.
-- Neither kind displaces the other. This module says which tasks are above their maximum.
--
-- The oldest failed tasks may be ones that have to stay. So the field `passed` of :settings has
-- "N TIME": prune has passed over the first N of the index, and does not count them until TIME.
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local put = require('base.writer').put
local failures = require 'task.failures'
local retention = require 'task.retention'

local PASSED_MS = 60000

local maxima = {}

-- Returns how many tasks are passed over, and the field if there is one.
local function read_passed(base, now)
    local text = redis.call('HGET', base .. keys.SETTINGS, 'passed')
    local n, ends = string.match(text or '', '^(%d+) (%d+)$')
    local left = n and ends - now or 0
    return left > 0 and left <= PASSED_MS and tonumber(n) or 0, text
end

-- Returns how many tasks count against the maximum of failed tasks, and against that of the others.
-- Tasks that stay beyond their time count against neither.
function maxima.count(base, now)
    local finished, n_failed = base .. keys.FINISHED, redis.call('ZCARD', base .. keys.FAILED)
    return n_failed > 0 and n_failed - read_passed(base, now) or 0,
        math.min(redis.call('ZCOUNT', finished, retention.BORDER, '+inf'),
                 redis.call('ZCARD', finished) - n_failed)
end

-- Returns the n oldest failed tasks that have not been passed over. An entry of the index whose
-- task does not count as failed is removed instead.
function maxima.oldest_failed(w, now, n)
    local key, first, ids = w.base .. keys.FAILED, read_passed(w.base, now), {}
    local found = redis.call('ZRANGE', key, num(first), num(first + n - 1))
    for i, text in ipairs(reads.fetch(w.base .. keys.STATE, found)) do
        if text and failures.counts_text(text) then
            ids[#ids + 1] = found[i]
        else
            put(w, 'ZREM', key, found[i])
        end
    end
    return ids
end

-- Notes that n of the tasks from oldest_failed() have to stay, or deletes a note that has expired.
function maxima.pass_over(w, now, n)
    local key, n_before, text = w.base .. keys.SETTINGS, read_passed(w.base, now)
    if n > 0 then
        put(w, 'HSET', key, 'passed', num(n_before + n) .. ' ' .. num(now + PASSED_MS))
    elseif text and n_before == 0 then
        put(w, 'HDEL', key, 'passed')
    end
end

return maxima
