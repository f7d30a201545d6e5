-- Derives the kind of a QUEUED task, such as due, retrying or paused. schema/queued.toml has the
-- rule. A call may go through thousands of records, so this reads them without decoding them.
local find, match = string.find, string.match

local kind = {}

-- Returns the number that follows `prefix` in a record, or `absent`.
local function field(record, prefix, absent)
    local _, last = find(record, prefix, 1, true)
    return last and tonumber(match(record, '^%S*', last + 1)) or absent
end

-- Returns the kind. `record` is the task's record as text, or false if it has none. `score` is the
-- task's score in its set, and is needed only then.
function kind.of(record, score, now)
    record = record or ''
    local due = tonumber(match(record, '^%u+ %d+ %S+ %S+ (%d+)')) or math.floor(score or 0)
    -- begin generated: kind
    if field(record, ' disabled=', 0) > 0 then
        return 'disabled'
    end
    if field(record, ' cron=', 0) > 0
        or field(record, ' repeats=', 1) ~= 1 then
        return 'schedule'
    end
    if field(record, ' failed=', 0) > field(record, ' past=', 0) then
        return 'retrying'
    end
    if field(record, ' awaits=', 0) > 0
        or field(record, ' steps=', 0) > 0
        or field(record, ' saved=', 0) > 0 then
        return 'paused'
    end
    if field(record, ' wait=', 0) > 0 then
        return 'waiting'
    end
    if due > now then
        return 'later'
    end
    return 'due'
    -- end generated: kind
end

return kind
