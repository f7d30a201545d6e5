-- Notes in the record of a schedule how its last runs went. A schedule is a task that has a
-- cronline or repeats. Lists, alerts and metrics read these fields instead of the history, whose
-- lines hold the output of the runs and may be large.
--
--   recent_runs   the last runs, newest first: "F1200C950C3600s". Each is the first letter of its
--                 status, and its duration in ms, or in seconds with an s. A failed run that was
--                 retried has its letter in lower case
--   succeeded_at  when the last successful run ended
--   owed_since    when the first run after that success began, if that run did not succeed. For a
--                 trial of a breaker, it is when that run was due
--   continued_since  when the current run began, if it has paused or continued since
--   first_failure  the digest of the last error, and when and in which release it first came
--
-- Workers refuse a record with a field of over 150 bytes. So an entry has at most seven.
local num = require('base.numbers').num

local LETTERS = {COMPLETED = 'C', FAILED = 'F', TIMEOUT = 'T', STOPPED = 'S', LOST = 'L'}
local STATUSES = {C = 'COMPLETED', F = 'FAILED', T = 'TIMEOUT', S = 'STOPPED', L = 'LOST',
                  f = 'FAILED', t = 'TIMEOUT'}

local recent = {}

recent.MOST = 20

-- Returns a true value if the record is that of a schedule. The copy of a broadcast is none.
function recent.is_schedule(r)
    return (r.has_cronline or r.repeats and r.repeats ~= '1') and not r.copy_of
end

-- Returns the entry of one run for recent_runs, or nil if runs with that status are not noted.
function recent.entry(status, ms, is_retried)
    local letter = LETTERS[status]
    local duration = ms < 1000000 and num(math.max(ms, 0))
        or num(math.min(math.floor(ms / 1000), 99999)) .. 's'
    return letter and string.format('%s%s', is_retried and string.lower(letter) or letter, duration)
end

-- Returns the entries of recent_runs as a list.
function recent.entries(text)
    local entries = {}
    for entry in string.gmatch(text or '', '[CFTSLft]%d+s?') do
        entries[#entries + 1] = entry
    end
    return entries
end

-- Returns the status of an entry, its duration in ms, and whether the run was retried.
function recent.read_entry(entry)
    local letter, duration, unit = string.match(entry, '^(.)(%d+)(s?)$')
    return STATUSES[letter], duration * (unit == 's' and 1000 or 1), letter == string.lower(letter)
end

-- Notes that the current run of a schedule has ended with `status`.
function recent.note(r, status, now, is_retried)
    local entries = recent.entries(r.recent_runs)
    local goes_on = is_retried or status == 'LOST'
    local start = math.min(tonumber(r.continued_since or r.start), r.start)
    -- stopping.go_on still has to plan the next run from it.
    r.continued_since = (goes_on or r.stops_run) and r.continued_since or nil
    table.insert(entries, 1, recent.entry(status, now - (goes_on and r.start or start), is_retried))
    r.is_first_noted = not r.recent_runs -- see schedules.on_save
    r.recent_runs = table.concat(entries, '', 1, math.min(#entries, recent.MOST))
    if status == 'COMPLETED' then
        r.succeeded_at, r.owed_since = num(now), nil
    else
        r.owed_since = r.owed_since or num(start)
    end
end

-- Notes for this call that a round has ended with `status`: no retry follows. `due` is the time for which
-- it was planned. features/retention/archive_rounds.lua reads the note.
function recent.end_round(r, status, due)
    r.ended_round = {status = status, due = tonumber(due or r.planned or r.next)}
end

-- Notes since when a schedule has been failing with the error `digest`, which the history forgets
-- after 20 runs. Call it before note(). An error that the recent runs lack counts as new.
function recent.note_error(r, digest, now)
    local head = string.sub(digest or '', 1, 12) .. ':'
    if string.sub(r.first_failure or '', 1, #head) ~= head
        or not string.find(r.recent_runs or '', '[FTft]') then
        r.first_failure = digest
            and head .. num(now) .. ':' .. (string.match(r.worker, '%+(.+)$') or '')
    end
end

return recent
