-- Says what is wrong with a cronline. It finds no match, which needs the calendar and the time zones of a
-- worker.
--
-- The rule that must not break: it accepts exactly what core/time/cron.h accepts, because a worker cannot
-- report a run whose cronline it cannot read. tests/vectors/cron.json holds both to that.
local find, format, match = string.find, string.format, string.match

local LENGTH_MAX = 500
local MACROS = ' @hourly @daily @midnight @weekly @monthly @yearly @annually '
local MONTH_DAYS = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
local DAY, MONTH, WEEKDAY = 3, 4, 5
local FIELDS = {
    {name = 'minute', least = 0, most = 59}, {name = 'hour', least = 0, most = 23},
    {name = 'day of month', least = 1, most = 31},
    {name = 'month', least = 1, most = 12, words = 'jan feb mar apr may jun jul aug sep oct nov dec '},
    {name = 'day of week', least = 0, most = 6, words = 'sun mon tue wed thu fri sat '}}

local cronline = {}

local function number(text)
    return find(text, '^0*%d%d?%d?$') and tonumber(text) or -1
end

local function read_value(i, text)
    local field = FIELDS[i]
    local at = find(text, '^%l%l%l$') and find(field.words or '', text .. ' ', 1, true)
    local n = at and field.least + (at - 1) / 4 or number(text)
    return n >= field.least and n <= (i == WEEKDAY and 7 or field.most) and n
end

-- Reads one element of the list in field i. Returns its first value, its last and its step, or nil.
local function read_element(i, text)
    if i == DAY and text == 'l' then
        return 1, 1, 1 -- Every month has a last day.
    end
    local field = FIELDS[i]
    local first, dash, last, slash, step = match(text, '^([^/-]*)(%-?)([^/]*)(/?)(.*)$')
    local low, high = field.least, field.most
    if first ~= '*' or dash ~= '' then
        low, high = read_value(i, first), read_value(i, dash ~= '' and last or first)
    end
    high = i == WEEKDAY and high == 0 and low and low > 0 and 7 or high
    step = slash == '' and 1 or number(step)
    if low and high and low <= high and step >= 1 and step <= field.most - field.least + 1 then
        return low, slash ~= '' and dash == '' and field.most or high, step
    end
end

-- Returns nil if the text is a cronline that matches some time.
function cronline.fault(text)
    local words = {}
    for word in string.gmatch(string.lower(text), '[^ \t]+') do
        words[#words + 1] = word
    end
    if #text > LENGTH_MAX then
        return format('longer than %d bytes', LENGTH_MAX)
    elseif #words == 1 and find(MACROS, format(' %s ', words[1]), 1, true) then
        return nil
    elseif #words ~= #FIELDS then
        return 'must be five fields (minute hour day month weekday), or one of' .. match(MACROS, '^(.*) $')
    end
    local first_day, longest = 31, 0
    for i, word in ipairs(words) do
        for element in string.gmatch(word .. ',', '([^,]*),') do
            local low, high, step = read_element(i, element)
            if not low then
                return format('%s "%s": must be *, a value or a range from %d to %d, perhaps with /STEP',
                              FIELDS[i].name, (string.gsub(string.sub(element, 1, 40), '[^ -~]', '?')),
                              FIELDS[i].least, FIELDS[i].most)
            end
            first_day = i == DAY and math.min(first_day, low) or first_day
            for month = low, i == MONTH and high or -1, step do
                longest = math.max(longest, MONTH_DAYS[month])
            end
        end
    end
    return first_day > longest and (find(words[DAY], '^%*') or find(words[WEEKDAY], '^%*'))
        and 'no month of this expression has such a day, it would never run' or nil
end

return cronline
