-- Writes the runs of a task as public JSON, out of a reply of task_status with the detail "runs 0".
-- box_runs in client/lib/look/status.c reads them in the same way.
local records = require 'base.records'
local request = require 'public.request'
local syntax = require 'public.syntax'
local times = require 'public.times'

local format, match, quote = string.format, string.match, syntax.quote

local RUNS_MAX, POINTS_MAX = 50, 2000 -- of one call

local runs = {}

local function time(ms)
    return ms + 0 > 0 and quote(times.write(ms + 0)) or 'null'
end

-- Returns the run that the record holds as a line of the history, or nil.
local function own_line(record, outcome)
    local r = record ~= '' and records.decode(record)
    local is_running = r and r.status == 'RUNNING'
    if r and not r.broadcast and (is_running or records.ENDED[r.status] and r.status ~= 'EXPIRED'
                                  and r.start > 0 and r.token ~= '-') then
        return table.concat({format('%s %s %s %d %d ', r.status, r.fence, r.worker, r.start,
                                    is_running and 0 or r.stop), is_running and '' or outcome})
    end
end

local function write(id, line, budget)
    local status, fence, worker, start, stop, at = match(line, '^(%u+) (%d+) (%S+) (%d+) (%d+) ?()')
    -- The result of a completed run may be large, and it has no error.
    local left = status and status ~= 'COMPLETED' and syntax.members(string.sub(line, at), budget) or {}
    return status and request.object({
        'run_id', quote(format('%s@%s', id, fence)), 'status', quote(status),
        'worker', quote(worker == '-' and '' or worker), 'start_time', time(start),
        'stop_time', time(stop), 'error', not left.sealed and (left.error or 'null')})
end

-- Returns the members `runs` and perhaps `more_runs`, each with a comma before it.
function runs.members(id, reply)
    local lines, own = reply[6], own_line(reply[2], reply[5])
    if own and match(lines[1] or '', '^%u+ (%d+)') ~= match(own, '^%u+ (%d+)') then
        lines = {own, unpack(lines)}
    end
    local written, budget = {}, syntax.soft_budget(POINTS_MAX)
    for i = 1, math.min(#lines, RUNS_MAX) do
        local run = write(id, lines[i], budget)
        if not run or syntax.is_spent(budget) then -- The last line may be the word MORE.
            break
        end
        written[i] = run
    end
    return table.concat({',"runs":', request.lines(written), #written < #lines and ',"more_runs":true' or ''})
end

return runs
