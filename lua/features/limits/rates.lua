-- Books what tasks cost at a limit with a rate, and says when a further cost fits.
--
-- A *window* has the costs of the last period, in *slices*. A slice leaves the period with its
-- last start, so the costs within any period never exceed the rate. Each ms has a slice of its own
-- until the window has about SLICES of them. From then on, a slice covers a part of the period
-- as long as that number says. A burst is a second window, whose period is shorter by the same
-- factor: rate=100 per=60000 burst=10 also allows only 10 in 6000 ms.
--
-- The string :spent:LIMIT is "WRITTEN;WINDOW[;WINDOW]", and expires by itself. A window is
-- "SUM TIME COST|TIME COST,...": the sum of all slices, the newest one, and the others from the
-- oldest on. The functions take `rate`, which rates.of() returns.
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local limit_state = require 'features.limits.limit_state'

local ceil, floor, max, min = math.ceil, math.floor, math.max, math.min
local format, gsub, match = string.format, string.gsub, string.match

local SLICES = 32
local SLICE_BYTES = 16
local DEBT_MAX = 31 * DAY -- how long a debt can delay a rate, in ms
local KEPT_MS = 10000     -- how long :spent:LIMIT outlasts its slices

local rates = {}

local function shift(window, ms)
    window.time = max(window.time + ms, 0)
    window.older = gsub(window.older, '(%d+) ', function(time)
        return format('%d ', max(time + ms, 0))
    end)
end

local function drop_old_slices(window, now)
    local older, from = window.older, 1
    while from <= #older do
        local time, cost, after = match(older, '^(%d+) (%d+),()', from)
        if not time or time + window.period > now then
            break
        end
        window.sum, from = window.sum - cost, after
    end
    window.older = from > 1 and string.sub(older, from) or older
    if window.time + window.period <= now then
        window.sum, window.cost, window.older = 0, 0, ''
    end
end

local function decode(text, most, period)
    local sum, time, cost, older = match(text or '', '^(%d+) (%d+) (%d+)|([%d ,]*)$')
    return {most = most, period = period, sum = (sum or 0) + 0, time = (time or 0) + 0,
            cost = (cost or 0) + 0, older = older or ''}
end

local function add_slice(window, cost, at)
    local length = window.period / SLICES
    if window.cost > 0 and at > window.time
        and (#window.older < SLICES * SLICE_BYTES
             or floor(window.time / length) < floor(at / length)) then
        window.older, window.cost = format('%s%d %d,', window.older, window.time, window.cost), 0
    end
    window.sum, window.cost = window.sum + cost, window.cost + cost
    window.time = max(window.time, at)
end

-- A debt is paid at the present rate, so a higher rate shortens it. Returns true if it does.
local function shorten_debt(window, now)
    local paid_at = now + max(ceil(window.period * (window.sum - window.most) / window.most), 0)
    if window.time > paid_at then
        shift(window, paid_at - window.time)
        return true
    end
end

-- Fills a window from :starts:LIMIT, in which versions up to 0.3 have listed each start.
local function take_over(window, key, now)
    local from = now - window.period
    for i = 1, SLICES do
        local to = now - floor(window.period * (SLICES - i) / SLICES)
        local n = redis.call('ZCOUNT', key, '(' .. num(from), num(to))
        if n > 0 then
            add_slice(window, n, redis.call('ZRANGE', key, num(to), '-inf', 'BYSCORE', 'REV',
                                            'LIMIT', '0', '1', 'WITHSCORES')[2] + 0)
        end
        from = to
    end
end

-- Returns the windows of the limit `name` as a list, and caches it for the call. `limit` has its
-- values (features/limits/limits.lua), with a rate above 0.
function rates.of(w, name, limit, now)
    local noted = w.limits or limit_state.new(w)
    local all = noted.rates or {}
    if all[name] then
        return all[name]
    end
    local key = w.base .. keys.SPENT_OF .. name
    local text = redis.pcall('GET', key)
    local written, first, second = match(type(text) == 'string' and text or '',
                                         '^(%d+);([^;]*);?(.*)$')
    local rate = {decode(first, limit.rate, limit.per), key = key, is_new = not written}
    if limit.burst then
        rate[2] = decode(second ~= '' and second or first, limit.burst,
                         ceil(limit.per * limit.burst / limit.rate))
    end
    if not written and redis.call('ZCARD', w.base .. keys.STARTS_OF .. name) > 0 then
        rate.old_key = w.base .. keys.STARTS_OF .. name
    end
    for _, window in ipairs(rate) do
        if rate.old_key then
            take_over(window, rate.old_key, now)
        elseif written and written + 0 > now then -- The clock has gone back.
            shift(window, now - written)
            rate.is_changed = true
        end
        drop_old_slices(window, now)
        rate.is_changed = window.time > now and shorten_debt(window, now) or rate.is_changed
    end
    noted.rates, all[name], all[#all + 1] = all, rate, rate
    return rate
end

-- Returns how much has been spent within the period.
function rates.spent(rate)
    return rate[1].sum
end

-- Returns the highest cost that fits now.
function rates.room(rate)
    local room = rate[1].most - rate[1].sum
    return max(rate[2] and min(room, rate[2].most - rate[2].sum) or room, 0)
end

local function room_at(window, excess)
    for time, cost in string.gmatch(window.older, '(%d+) (%d+),') do
        excess = excess - cost
        if excess <= 0 then
            return time + window.period
        end
    end
    return window.time + window.period
end

-- Returns nil if `cost` fits now beside `kept`, which is kept free for other tasks. Otherwise it
-- returns true, and the time when both will fit, if they ever do. A cost above the whole rate fits
-- when the period is empty.
function rates.lacks(rate, cost, kept)
    local at
    for i = 1, #rate do
        local window = rate[i]
        local excess = window.sum + kept + min(cost, window.most) - window.most
        if excess > window.sum then
            return true, nil
        elseif excess > 0 then
            at = max(at or 0, room_at(window, excess))
        end
    end
    return at and true, at
end

-- Books a cost now. What exceeds the rate is a debt: the period stands still until it is paid.
function rates.book(rate, cost, now)
    for i = 1, cost > 0 and #rate or 0 do
        local window = rate[i]
        add_slice(window, cost, now)
        local excess = min(cost, window.sum - window.most)
        if excess > 0 then
            shift(window, min(ceil(window.period * excess / window.most),
                              now + DEBT_MAX - window.time))
        end
        rate.is_changed = true
    end
end

-- Takes back a part of what was booked at the time `start`, if that still counts.
function rates.refund(rate, cost, start, now)
    for _, window in ipairs(rate) do
        local left = start + window.period > now and cost or 0
        window.older = gsub(window.older, '(%d+) (%d+),', function(time, booked)
            if left > 0 and time + 0 >= start then
                local back = min(left, booked + 0)
                window.sum, left = window.sum - back, 0
                return format('%s %d,', time, booked - back)
            end
        end)
        left = window.time >= start and min(left, window.cost) or 0
        window.sum, window.cost = window.sum - left, window.cost - left
    end
    rate.is_changed = true
end

-- Fails if a key that save() will write has a wrong type.
function rates.check_types(w)
    local noted = w.limits or limit_state.new(w)
    for _, rate in ipairs(noted.rates) do
        if rate.is_changed and rate.is_new then
            writer.check_type(rate.key, 'string')
        end
    end
end

local function encode(window)
    return format('%d %d %d|%s', window.sum, window.time, window.cost, window.older)
end

-- Writes the rates that the call has changed.
function rates.save(w, now)
    local noted = w.limits or limit_state.new(w)
    for _, rate in ipairs(noted.rates) do
        if rate.is_changed then
            local text = format('%d;%s;%s', now, encode(rate[1]), rate[2] and encode(rate[2]) or '')
            local last = max(rate[1].time, rate[2] and rate[2].time or 0, now)
            redis.call('SET', rate.key, text, 'PX', num(last - now + rate[1].period + KEPT_MS))
            if rate.is_new then
                line_badge.ensure(w)
            end
            if rate.old_key then
                redis.call('UNLINK', rate.old_key)
            end
            rate.is_changed, rate.is_new, rate.old_key = nil, nil, nil
        end
    end
end

return rates
