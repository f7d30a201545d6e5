-- Reads and writes times as users see them. core/text/time_text.c does the same in C, and
-- tests/vectors/times.json holds both to it.
local find, format, match, sub = string.find, string.format, string.match, string.sub
local floor = math.floor

local DAY, LAST = 86400000, 253402300799999 -- in ms; LAST ends the year 9999
local UNITS = {[''] = 1000, s = 1000, ms = 1, m = 60000, h = 3600000, d = DAY, w = 7 * DAY}

local times = {}

-- Returns the days from 1970 to the first of the month. Month 13 is the next January.
local function days_before(year, month)
    local y, m = month < 3 and year - 1 or year, (month + 9) % 12
    return 365 * y + floor(y / 4) - floor(y / 100) + floor(y / 400) + floor((153 * m + 2) / 5)
        - 719468
end

-- Multiplies WHOLE or WHOLE.FRACTION by the unit, and cuts off what is finer than a ms.
local function scale(number, unit)
    local whole, fraction = match(number, '^(%d+)%.(%d+)$')
    whole = whole or match(number, '^%d+$')
    local ms = whole and unit
        and whole * unit + floor(sub((fraction or '') .. '000000000', 1, 9) * unit / 1e9)
    return ms and ms <= LAST and ms or nil
end

-- Reads Z, UTC, +01, +0100 or +01:00, and returns ms.
local function read_offset(text)
    if text == 'z' or text == 'utc' then
        return 0
    end
    local sign, hours, minutes = match(#text == 3 and text .. '00' or text, '^([-+])(%d%d):?(%d%d)$')
    return sign and tonumber(hours) < 24 and tonumber(minutes) < 60
        and (sign == '-' and -60000 or 60000) * (hours * 60 + minutes) or nil
end

-- Reads a time of day with its offset, and returns the ms since midnight in UTC.
local function read_clock(text)
    local hour, minute, rest = match(text, '^(%d%d?):(%d%d)(.*)$')
    if not hour then
        return nil
    end
    local seconds, after = match(rest, '^:(%d%d%.?%d*)(.*)$')
    local half, zone = match(after or rest, '^ *([ap])m *(.*)$')
    local ms = (not seconds or not find(seconds, '^%d%d%d')) and scale(seconds or '0', 1000)
    local offset = read_offset(zone or match(after or rest, '^ *(.*)$'))
    hour, minute = tonumber(hour), tonumber(minute)
    if not ms or not offset or minute > 59 or ms >= (minute == 59 and 61000 or 60000)
        or hour > (half and 12 or 23) or half and hour == 0 then
        return nil
    end
    hour = half and hour % 12 + (half == 'p' and 12 or 0) or hour
    return (hour * 60 + minute) * 60000 + ms - offset
end

local function read_date(text)
    local year, _, month, day, rest = match(text, '^(%d%d%d%d)([-/])(%d%d?)%2(%d%d?)[t ](.*)$')
    local clock = year and read_clock(rest)
    year, month, day = tonumber(year), tonumber(month), tonumber(day)
    if not clock or month < 1 or month > 12 or day < 1
        or day > days_before(year + floor(month / 12), month % 12 + 1) - days_before(year, month)
    then
        return nil
    end
    local ms = (days_before(year, month) + day - 1) * DAY + clock
    return ms >= 0 and ms <= LAST and ms or nil
end

-- Returns seconds since the epoch as queue_task takes them, or nil. A number such as 20261225 is
-- not meant as a day in 1970.
local function of_epoch(ms)
    local text = ms and ms >= 0 and ms <= LAST and format('%.0f', ms)
    local century, month, day, clock = match(text or '', '^(%d%d)%d%d(%d%d)(%d%d)(%d*)000$')
    local spells_date = (century == '19' or century == '20') and (#clock == 0 or #clock == 4)
        and month >= '01' and month <= '12' and day >= '01' and day <= '31'
    return not spells_date and text or nil
end

-- Returns a time as queue_task takes it, or nil. `given` is a text or a number of seconds.
function times.read(given)
    if type(given) == 'number' then
        return given >= 0 and of_epoch(floor(given * 1000 + 0.5)) or nil
    elseif find(given, '^%d%d%d%d[-/]') then
        local ms = read_date(string.lower(given))
        return ms and format('%.0f', ms)
    end
    local sign, number, unit = match(given == 'now' and '+0' or given, '^([-+])([%d.]+)(%l*)$')
    if not sign then
        return of_epoch(scale(given, 1000))
    end
    local ms = scale(number, UNITS[unit])
    return ms and format('%s%.0f', ms == 0 and '+' or sign, ms)
end

-- Returns the time as RFC 3339 has it.
function times.write(ms)
    local days = floor(ms / DAY)
    local year, month = 1970 + floor(days / 366), 12
    while days_before(year + 1, 1) <= days do
        year = year + 1
    end
    while days_before(year, month) > days do
        month = month - 1
    end
    return format('%04d-%02d-%02dT%02d:%02d:%02d.%03dZ', year, month,
                  days - days_before(year, month) + 1, floor(ms % DAY / 3600000),
                  floor(ms / 60000) % 60, floor(ms / 1000) % 60, ms % 1000)
end

-- Returns a length of time for people, such as "3 min 20 s".
function times.span(ms)
    local s = floor(ms / 1000)
    return s < 120 and format('%d.%d s', s, floor(ms / 100) % 10)
        or s < 7200 and format('%d min %d s', floor(s / 60), s % 60)
        or s < 172800 and format('%d h %d min', floor(s / 3600), floor(s / 60) % 60)
        or format('%d d %d h', floor(s / 86400), floor(s / 3600) % 24)
end

return times
