-- Makes the samples from which the charts of a group are drawn. The verb sample stores them
-- in the lists :history:RING, each preceded by its time, and the verb history reads them.
--
-- A sample is a text of numbers with blanks between them:
--   1. how many tasks are queued, due and running
--   2. since when the oldest due task has been due, or 0
--   3. how many tasks were ever queued, and how many have reached each state in END_STATES.
--      A run that is retried, or after which a schedule went on, counts as a task that has ended,
--      unless it is of the kind bF or bT (features/observing/measures.lua)
--   4. the sums qs and rs of features/observing/measures.lua
--   5. qI=N for each bucket of waits that is not empty, then rI=N for those of durations
local keys = require 'base.keys'
local HOUR = require('base.numbers').HOUR
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local reads = require 'base.reads'
local records = require 'base.records'
local census = require 'features.observing.census'
local measures = require 'features.observing.measures'

local END_STATES = {'COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'}
local KINDS = {'q', 'C', 'F', 'T', 'S', 'H'} -- the waits, and then all kinds of durations

local QUIET_MS = 120000 -- more than the time of a rate, and than the pause between two scrapes

-- samples.load reads at most so many workers, runs of each, and runs in all.
local WORKERS_READ, RUNS_OF_EACH, RUNS_READ = 200, 5, 100

local samples = {}

-- A *ring* is a list that keeps the last n samples, one for every `step` ms.
samples.RINGS = {{name = 'hour', step = 10000, n = 360},
                 {name = 'day', step = 300000, n = 288},
                 {name = 'month', step = HOUR, n = 720}}

-- Appends items 1 to 3 of a sample (see the top of this file) to `words`. Redis has no counter of
-- the tasks that were ever queued. So this works that number out: the tasks that have not ended,
-- plus all the ends that were counted so far.
local function add_counts(words, base, now)
    local c = census.count_tasks(base, now)
    local ended = redis.call('HMGET', base .. keys.ENDED, unpack(END_STATES))
    local total = redis.call('HLEN', base .. keys.TASK) - census.count_copies(base)
        - redis.call('ZCARD', base .. keys.FINISHED) - redis.call('ZCARD', base .. keys.IDS)
    for i = 1, #END_STATES do
        total = total + tonumber(ended[i] or 0)
    end
    for _, n in ipairs({c.queued, c.due, c.running, c.oldest or 0, math.max(total, 0)}) do
        words[#words + 1] = num(n)
    end
    local completed, failed, timeout = measures.requeued_runs(base)
    local runs = {completed, failed, timeout} -- in the order of END_STATES
    for i = 1, #END_STATES do
        words[#words + 1] = num((ended[i] or 0) + (runs[i] or 0))
    end
end

-- Appends items 4 and 5 of a sample (see the top of this file) to `words`.
local function add_measures(words, base)
    local n_buckets, fields = #measures.BOUNDS + 1, {'qs', 'rs'}
    for _, kind in ipairs(KINDS) do
        for i = 1, n_buckets do
            fields[#fields + 1] = kind .. num(i)
        end
    end
    local values = reads.fetch(base .. keys.MEASURES, fields)
    words[#words + 1], words[#words + 2] = values[1] or '0', values[2] or '0'
    local waits, runs = {unpack(values, 3, 2 + n_buckets)}, {}
    for k = 2, #KINDS do
        for i = 1, n_buckets do
            local count = values[2 + (k - 1) * n_buckets + i]
            runs[i] = (runs[i] or 0) + (count or 0)
            if count and KINDS[k] == 'H' then
                -- These runs went straight from queue_task to an idle worker. So they also count
                -- in the bucket of the shortest waits.
                waits[1] = num((waits[1] or 0) + count)
            end
        end
    end
    for i = 1, n_buckets do
        words[#words + 1] = waits[i] and string.format('q%d=%s', i, waits[i]) or nil
    end
    for i = 1, n_buckets do
        words[#words + 1] = runs[i] > 0 and string.format('r%d=%s', i, num(runs[i])) or nil
    end
end

-- Returns a sample of the group as it is now.
function samples.take(base, now)
    local words = {}
    add_counts(words, base, now)
    add_measures(words, base)
    return table.concat(words, ' ')
end

-- Returns two more words for a sample: a=MS, how long the present runs have taken so far on average,
-- and s=N, the slots of the last worker that has joined. The workers are ordered by their last
-- heartbeat, so the first ones are a fair sample.
function samples.load(base, now)
    local ids, n, sum = {}, 0, 0
    for _, worker in ipairs(redis.call('ZRANGE', base .. keys.WORKERS, num(now), '+inf', 'BYSCORE',
                                       'LIMIT', '0', num(WORKERS_READ))) do
        local own = #ids < RUNS_READ
            and ranges.some_of(base .. keys.RUNNING_OF .. worker, '0', RUNS_OF_EACH) or {}
        for i = 1, math.min(#own, RUNS_OF_EACH) do
            ids[#ids + 1] = own[i]
        end
    end
    for _, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local start = text and tonumber(records.decode(text).start) or 0
        if start > 0 then
            n, sum = n + 1, sum + math.max(now - start, 0)
        end
    end
    return string.format('a=%d s=%s', sum / math.max(n, 1),
                         redis.call('HGET', base .. keys.ENDED, 'slots') or '0')
end

-- Returns true if nothing has happened in the group lately. A sample is stored only if it differs
-- from the one before, so the time of the newest one tells that.
function samples.is_quiet(base, now)
    local newest = redis.pcall('LRANGE', base .. keys.HISTORY_OF .. samples.RINGS[1].name, '0', '0')
    return now - tonumber(string.match(newest[1] or '', '^%d+') or 0) > QUIET_MS
end

return samples
