-- task_status: what is known of tasks.
-- FLAGS: no-writes
-- ARGV[3] how much  ARGV[4...] ids
--   there     the record, and whether there is such a task
--   outcomes  the same, and what came of the last runs: of the first tasks, as many
--             as there is room for. Ask for the others again; how many bytes that
--             are, about, is the last element then
--   runs N    all of one task, with earlier runs from the Nth on (0: the newest;
--             beyond, what was queued and the outcome are left out). MORE is the
--             last of them if there may be others. With N = 0 the task's saved
--             state, if it has one, is the last element
--   1, 2, 3   what was queued; 2: and outcomes; 3: and earlier runs. For many ids
--             this is how callers before library 2 ask
-- Returns now_us, then five a task: state record ('' none), task ('' no such
-- id, - only the id is kept, + there is one), due (of one without a record),
-- what came of the last run, and a list of earlier runs, newest first
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local kept_ids = require 'features.kept_ids'
local steps = require 'features.steps'

local find, match = string.find, string.match

return function(KEYS, ARGV)
    local OLD_ROOM = 4194304 -- bytes for those callers: they do not ask again
    local base, how = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local first = tonumber(match(how, '^runs (%d+)$') or nil)
    local ids = {}
    for i = 4, #ARGV do
        ids[#ids + 1] = ARGV[i]
    end
    local states = reads.fetch(base .. keys.STATE, ids)
    local tasks, outcomes, runs = {}, {}, {}

    -- The lines from the Nth on, of about so many bytes, but at least one: how long
    -- they are, only reading them tells.
    local function lines_of(id, n, room)
        local key, out, bytes = base .. keys.RUN_OF .. id, {}, 0
        while n < bounds.COPIES_MAX do
            if bytes >= room and #out > 0 then
                return out, true
            end
            local line = redis.call('LINDEX', key, num(n))
            if not line then
                break
            end
            out[#out + 1] = line
            bytes, n = bytes + #line, n + 1
        end
        return out, false
    end

    local function look_there()
        for i, task in ipairs(reads.presence(base, ids)) do
            tasks[i] = task and task ~= '-' and '+' or task
        end
    end

    -- Returns how many bytes the others have, if there are others.
    local function look_at_outcomes()
        local key, n_ids, rest = base .. keys.RUN, #ids, 0
        local n = reads.fitting(key, ids, 1, bounds.ROOM)
        for i = n + 1, n_ids do
            rest = rest + redis.call('HSTRLEN', key, ids[i])
            ids[i] = nil
        end
        outcomes = reads.fetch(key, ids)
        for i, outcome in ipairs(outcomes) do
            local len = outcome and 2 or redis.call('HSTRLEN', base .. keys.TASK, ids[i])
            tasks[i] = len > 1 and '+' or len == 1 and '-'
        end
        return n < n_ids and num(rest)
    end

    local function look_at_runs()
        local id, bytes = ids[1], 0
        local more, state
        if first == 0 then
            tasks = reads.fetch(base .. keys.TASK, {id})
            outcomes = reads.fetch(base .. keys.RUN, {id})
            state = find(states[1] or '', ' saved=', 1, true)
                and redis.pcall('HMGET', steps.key(base, id), 'state')[1]
            bytes = #(tasks[1] or '') + #(outcomes[1] or '') + #(state or '')
        end
        runs[1], more = lines_of(id, first, bounds.ROOM - bytes)
        if more then
            runs[1][#runs[1] + 1] = 'MORE'
        end
        return state
    end

    local function look_as_ever()
        local room = OLD_ROOM
        if #ids == 1 or reads.fitting(base .. keys.TASK, ids, 1, room) == #ids then
            tasks = reads.fetch(base .. keys.TASK, ids)
        else -- who asks for many only wants to know whether they are there
            tasks = reads.presence(base, ids)
        end
        if how ~= '1' then
            if reads.fitting(base .. keys.RUN, ids, 1, room) < #ids then
                error({err = 'TOOBIG what came of these tasks is over '
                       .. num(room) .. ' bytes: ask for fewer at once'})
            end
            outcomes = reads.fetch(base .. keys.RUN, ids)
        end
        for i = 1, how == '3' and #ids or 0 do
            runs[i] = lines_of(ids[i], 0, room)
            for _, line in ipairs(runs[i]) do
                room = room - #line
            end
        end
    end

    local rest
    if how == 'there' then
        look_there()
    elseif how == 'outcomes' then
        rest = look_at_outcomes()
    elseif first then
        rest = look_at_runs()
    else
        look_as_ever()
    end
    local reply, n, none, hours = {num(now_us)}, 1, {}, nil
    for i, id in ipairs(ids) do
        if not states[i] and not tasks[i] then
            hours = hours or kept_ids.hours_of(base, now)
            states[i], tasks[i] = kept_ids.kept_record(base, hours, id)
        end
        reply[n + 1] = states[i] or ''
        reply[n + 2] = tasks[i] or ''
        reply[n + 3] = not states[i] and tasks[i]
            and numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id)) or ''
        reply[n + 4] = outcomes[i] or ''
        reply[n + 5] = runs[i] or none
        n = n + 5
    end
    reply[n + 1] = rest or nil
    return reply
end
