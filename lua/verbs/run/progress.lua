-- progress: stores the output that RUNNING tasks have made so far, so that clients can show it.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: <worker> [<id> <ticket> <json>]...
--   ARGV[3] worker  The name of a worker.
--   ARGV[4] id      The id of a task.
--   ARGV[5] ticket  `FENCE TOKEN`, the ticket of the run. If the run waits in its worker, a blank
--                   and one of these words follow:
--                   - `turn`: the run has not begun, because it waits for a process to itself.
--                   - `timeout`, `failure`, `cancel`: the run has ended in that way, but is
--                     reported only when its process has ended.
--                   - `slow NAME`: the step NAME has been under way for a second or two.
--                   - `late NAME`: the step NAME is over its timeout, and waits for the steps
--                     beside it.
--   ARGV[6] json    The output so far, as a JSON object. If it is empty, the stored output stays.
-- Reply: <now_us> [<verdict:OK|STALE>]...
--   verdict  One word for each task. STALE means that the run no longer belongs to the worker.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local watch = require 'features.observing.watch'

local WAITS = {turn = true, timeout = true, failure = true, cancel = true}
local ESCAPED = {[' '] = '%20', ['%'] = '%25'} -- in r.open_step

local PROGRESS = '"progress":{"percent":' -- It is the last member of what a worker sends.

-- Returns what to store for a workflow that has kept the progress of an earlier run. Only a new
-- progress of its own replaces that, and not the worker's note on a wait.
local function with_kept(base, id, output, waits)
    local old = redis.call('HGET', base .. keys.RUN, id) or ''
    local at = string.find(old, PROGRESS, 1, true)
    if at and not waits and string.find(output, '^{"output":')
        and not string.find(output, PROGRESS, 1, true) then
        return string.format('%s,%s', string.sub(output, 1, -2), string.sub(old, at))
    end
    return waits and old ~= '' and old or output
end

return function(KEYS, ARGV)
    local base, worker = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV)
    local ids = {}
    for i = 4, #ARGV, 3 do
        ids[#ids + 1] = ARGV[i]
    end
    local states = reads.fetch(base .. keys.STATE, ids)
    local w, reply = hooks.writer(base, 'progress'), {num(now_us)}
    for i, id in ipairs(ids) do
        local ticket, word = string.match(ARGV[2 + 3 * i] or '', '^(%S+ %S+) ?(.*)$')
        local output, waits = ARGV[3 + 3 * i], WAITS[word] and word
        local how, name = string.match(word or '', '^(%l+) (%C+)$')
        local step = how and string.format('%s:%s', how, (string.gsub(name, '[ %%]', ESCAPED)))
        local r = states[i] and records.decode(states[i])
        local verdict = 'STALE'
        if r and r.status == 'RUNNING' and r.worker == worker
            and r.fence .. ' ' .. r.token == ticket then
            verdict = 'OK'
            step = step or waits == 'timeout' and r.open_step or nil -- `why` names it.
            -- Saving the record also wakes the clients that follow the task's output.
            if not r.has_live_output or r.watch == watch.FOLLOWED or r.run_waits ~= waits
                or r.open_step ~= step then
                r.has_live_output, r.run_waits, r.open_step = '1', waits, step
                moves.save(w, id, r)
            end
            if output ~= '' then
                put(w, 'HSET', base .. keys.RUN, id,
                    r.keeps_progress and with_kept(base, id, output, waits) or output)
            end
        end
        reply[#reply + 1] = verdict
    end
    writer.flush(w, now)
    return reply
end
