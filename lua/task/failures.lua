-- Says which ended tasks count as *failed*, and keeps their index. A task counts as failed if it is
-- FAILED or TIMEOUT, or if it has become EXPIRED after a run that failed, was lost or was cut off.
--
-- keys.FAILED has these tasks, each with the time of its end. They stand in keys.FINISHED, too. The
-- index may lack tasks that an older version has stored. So the record decides whether a task is
-- protected, and the index only serves to count and to find failed tasks.
-- keys.OWING has those of them that owe undos (features/workflows/owing.lua).
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local put = require('base.writer').put
local phases = require 'task.phases'

local failures = {}

-- The statuses of failed runs.
failures.STATUSES = {FAILED = true, TIMEOUT = true}

function failures.counts(r)
    return failures.STATUSES[r.status] or r.status == 'EXPIRED'
        and (r.times_failed or r.free_failures or r.runs_alone or r.retry_at
             or r.losses or r.suspect_losses or r.was_cut_off) ~= nil
end

-- Does the same for a record as text, and decodes only that of an EXPIRED task.
function failures.counts_text(text)
    local status = string.match(text, '^%u*')
    return failures.STATUSES[status] or status == 'EXPIRED' and failures.counts(records.decode(text))
end

-- Adds the task to the index, if it counts as failed.
function failures.index(w, id, r)
    if failures.counts(r) then
        put(w, 'ZADD', w.base .. keys.FAILED, num(r.stop), id)
        if r.undos and phases.owes_undos(r) then
            put(w, 'ZADD', w.base .. keys.OWING, num(r.stop), id)
        end
    end
end

-- Takes the task out of the index. Call this before you change the record.
function failures.unindex(w, id, r)
    if failures.counts(r) then
        put(w, 'ZREM', w.base .. keys.FAILED, id)
        if r.undos then
            put(w, 'ZREM', w.base .. keys.OWING, id)
        end
    end
end

return failures
