-- Estimates which of the due tasks in the lines of limits only wait for a worker.
-- features/limits/limits.lua explains lines and slots. No function here writes.
--
-- A task is *startable* if its limits have room for it now. Tasks are *behind* if they stand behind
-- startable ones, and more workers would get them done. So no task counts if running tasks fill one
-- of its limits, or if one is paused, held or blocked. A rate lets only as many count as it has room
-- for, and none if it keeps that room for a task that does not fit yet.
local keys = require 'base.keys'
local num = require('base.numbers').num
local limit_totals = require 'features.limits.limit_totals'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'
local sessions = require 'features.limits.sessions'

local floor, max, min = math.floor, math.max, math.min

-- Beyond SLICES * SLICE lines, SLICES evenly spaced runs of SLICE lines stand for all.
local SLICES, SLICE = 10, 5

local demand = {}

local function sample_lines(key, n_lines)
    if n_lines <= SLICES * SLICE then
        return redis.call('ZRANGE', key, '0', num(n_lines - 1))
    end
    local lines = {}
    for i = 1, SLICES do
        local rank = floor((i - 1) * n_lines / SLICES)
        for _, line in ipairs(redis.call('ZRANGE', key, num(rank), num(rank + SLICE - 1))) do
            lines[#lines + 1] = line
        end
    end
    return lines
end

-- Returns what is left of a limit for the lines of the sample. A limit without a key is shared, so
-- the sample gets only its part of it.
local function room_of(w, name, scale, now)
    if not w.rooms[name] then
        local slots, rate = obstacles.room(w, name, now)
        local part = name == limits.plain_name(name) and 1 / scale or 1
        w.rooms[name] = {slots = slots * part, rate = rate * part,
                         kept_from = obstacles.band_kept_from(w, name, rate)}
    end
    return w.rooms[name]
end

-- Returns true if the limit is the key of a session, and a task of another line has begun with it.
local function is_blocked(w, line, name)
    return limits.of(w, name).session and not line.keeps_place and sessions.blocker(w.base, name)
end

-- Returns how many tasks of a line are startable, how many are startable or behind, and how long
-- the first has been due. The cost of the first task stands for all.
local function count_line(w, line, scale, now)
    local tasks, wait = limit_totals.due_in(w.base .. keys.LINE_OF .. line.name, now)
    local head, startable, task_costs = tasks > 0 and obstacles.head_of(w, line), tasks, {}
    for i, name in ipairs(head and line or {}) do
        local room, rate = room_of(w, name, scale, now), limits.of(w, name).rate
        task_costs[i] = rate and min(obstacles.cost_at(w, head, name), rate) or 0
        local left = line.band < room.kept_from and room.rate or 0
        tasks = task_costs[i] > 0 and min(tasks, left / task_costs[i]) or tasks
        startable = min(startable, tasks, is_blocked(w, line, name) and 0 or room.slots)
    end
    if startable * scale < 1 then
        return 0, 0, 0
    end
    for i, name in ipairs(line) do
        local room = w.rooms[name]
        room.slots, room.rate = room.slots - startable, room.rate - tasks * task_costs[i]
    end
    return startable, tasks, wait
end

-- Returns true if more workers would get all due tasks of the line done.
function demand.only_lacks_workers(base, name, now)
    local due = limit_totals.due_in(base .. keys.LINE_OF .. name, now)
    local _, tasks = count_line({base = base, rooms = {}}, limits.parse_line(name), 1, now)
    return due > 0 and tasks >= due
end

-- Returns how many tasks in lines are startable, how many are behind, and how long the oldest of
-- them has been due. A list follows that has the `key` of some lines, how many of their first `tasks`
-- are startable, their `wait`, and for the line of a function that `fn`.
function demand.in_lines(base, now)
    local key = base .. keys.LINES
    local n_lines = redis.call('ZCARD', key)
    if n_lines == 0 then
        return 0, 0, 0, {}
    end
    local w, lines = {base = base, rooms = {}}, sample_lines(key, n_lines)
    local scale, startable, all, longest, fronts = n_lines / #lines, 0, 0, 0, {}
    for _, name in ipairs(lines) do
        local line = limits.parse_line(name)
        local n, tasks, wait = count_line(w, line, scale, now)
        startable, all, longest = startable + n, all + tasks, max(longest, wait)
        fronts[#fronts + 1] = n > 0
            and {key = base .. keys.LINE_OF .. name, tasks = math.ceil(n), wait = wait, fn = line.fn} or nil
    end
    startable = floor(startable * scale + 0.001)
    return startable, floor(all * scale + 0.001) - startable, longest, fronts
end

return demand
