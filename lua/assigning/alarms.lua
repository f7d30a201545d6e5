-- Decides whether the worker that calls assign gets an alarm for the work that is due later.
-- base/markers.lua explains alarms.
local keys = require 'base.keys'
local markers = require 'base.markers'
local num = require('base.numbers').num
local offers = require 'features.fleet.offers'

local ALARMS_READ = 16

local alarms = {}

-- Returns how many other workers will see to an entry of a.later, up to markers.ALARMS. `pending`
-- is a flat list of worker and time, the earliest first.
local function count_others(a, pending, later, texts)
    local n = 0
    for i = 1, #pending, 2 do
        local worker = pending[i]
        if n == markers.ALARMS or pending[i + 1] + 0 > later.ms then
            break
        elseif worker ~= a.worker and later.name then
            texts[worker] = texts[worker] or redis.pcall('HGET', a.k.OFFERS, worker)
            n = n + (offers.has_name(a.base, texts[worker], later.name) and 1 or 0)
        elseif worker ~= a.worker then
            n = n + 1
        end
    end
    return n
end

-- a.later lists the markers whose work is due later. Each entry has the `key`, the time as `text`
-- and as whole `ms`, and a function's `name` if only its workers watch the marker. Where alarms are
-- missing, the caller gets one if `may_keep` is set, and the marker wakes a worker for the other.
-- Returns the time of the caller's alarm, or nil.
function alarms.share(a, may_keep)
    local key, texts, own, is_alone = a.base .. keys.ALARMS, {}, nil, nil
    local pending = redis.pcall('ZRANGE', key, '(' .. a.now_text, '+inf', 'BYSCORE', 'LIMIT', '0',
                                num(ALARMS_READ), 'WITHSCORES')
    for _, later in ipairs(a.later or {}) do
        local n = count_others(a, pending, later, texts)
        if may_keep and n < markers.ALARMS then
            own, n = math.min(own or later.ms, later.ms), n + 1
            is_alone = n == 1 and redis.call('ZCARD', a.k.WORKERS) == 1
        end
        if n < markers.ALARMS and not is_alone then
            markers.set(a.base, later.key, later.text)
        end
    end
    if own then
        redis.pcall('ZREMRANGEBYSCORE', key, '-inf', a.now_text)
        redis.pcall('ZADD', key, 'LT', num(own), a.worker)
    elseif pending[1] then
        redis.pcall('ZREM', key, a.worker)
    end
    return own
end

return alarms
