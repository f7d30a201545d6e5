-- A function has *namesakes* while the live workers of a group offer its name from different
-- modules. Then a task that names its module, as those of delay() do, runs only on that module.
-- Otherwise the name decides, so that a function can move to another module.
--
-- A worker that gets a task of another module parks it in a level of its own, whose name ends with
-- @~MODULE (task/placement.lua). Each call of assign decides anew who may take from such a level.
--
-- Keys:
--   :modules    worker -> the digest of its *lineup*, which is the text "FUNCTION=MODULE ..."
--   :lineups    digest -> lineup. The workers of one release share it
--   :namesakes  FUNCTION -> 1, and "DIGEST FUNCTION" -> MODULE, only for functions with namesakes.
--               It follows from :lineups. A group without this key pays for nothing here
--   :pinned     the names FUNCTION@~MODULE under which tasks have been parked
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local put = require('base.writer').put

local match = string.match

local PAIRS_MAX = 8000 -- how many functions of all lineups together are compared
local HSET_STEP = 1000
local WAKE_MAX, IDLE_READ = 8, 100

local namesakes = {}

-- ---- Who offers what --------------------------------------------------------------

-- Returns the fields and values of :namesakes for a table from digests to lineups.
local function compare(lineups)
    local offered, first, is_shared, n = {}, {}, {}, 0
    for digest, lineup in pairs(lineups) do
        local modules = {}
        for fn, module in string.gmatch(lineup, '([^ =]+)=(%S+)') do
            n = n + 1
            if n > PAIRS_MAX then
                break
            end
            modules[fn], first[fn] = module, first[fn] or module
            is_shared[fn] = is_shared[fn] or first[fn] ~= module or nil
        end
        offered[digest] = modules
    end
    local fields = {}
    for fn in pairs(is_shared) do
        fields[#fields + 1], fields[#fields + 2] = fn, '1'
        for digest, modules in pairs(offered) do
            if modules[fn] then
                fields[#fields + 1], fields[#fields + 2] = digest .. ' ' .. fn, modules[fn]
            end
        end
    end
    return fields
end

-- Deletes the lineups that no worker has, and writes :namesakes anew if `has_changed` or it has
-- deleted one. Errors are ignored, because the caller may have written already.
local function refresh(base, now, has_changed)
    local workers, used, lineups = redis.pcall('HGETALL', base .. keys.MODULES), {}, {}
    for i = 2, #workers, 2 do
        used[workers[i]] = true
    end
    local stored = redis.pcall('HGETALL', base .. keys.LINEUPS)
    for i = 1, #stored, 2 do
        if used[stored[i]] then
            lineups[stored[i]] = stored[i + 1]
        else
            redis.call('HDEL', base .. keys.LINEUPS, stored[i])
            has_changed = true
        end
    end
    if not has_changed then
        return
    end
    local fields = compare(lineups)
    if redis.call('UNLINK', base .. keys.NAMESAKES) == 1 then
        redis.pcall('ZADD', base .. keys.WAKE, 'LT', num(now), 'w') -- for the parked tasks
    end
    for i = 1, #fields, HSET_STEP do
        redis.call('HSET', base .. keys.NAMESAKES,
                   unpack(fields, i, math.min(i + HSET_STEP - 1, #fields)))
    end
    if redis.call('EXISTS', base .. keys.LEVELS) == 0 then
        redis.call('UNLINK', base .. keys.PINNED)
    end
end

function namesakes.register(base, worker, lineup, now)
    local digest = string.sub(redis.sha1hex(lineup), 1, 12)
    local old = redis.call('HGET', base .. keys.MODULES, worker)
    local is_new = redis.call('HSETNX', base .. keys.LINEUPS, digest, lineup) == 1
    redis.call('HSET', base .. keys.MODULES, worker, digest)
    if is_new or old and old ~= digest then
        refresh(base, now, is_new)
    end
end

-- Forgets a worker that leaves or is lost.
function namesakes.forget(base, worker, now)
    if redis.pcall('HDEL', base .. keys.MODULES, worker) == 1 then
        refresh(base, now, false)
    end
end

-- ---- assign -----------------------------------------------------------------------

-- Returns the module from which the worker of the call `a` offers a function that has namesakes.
-- Returns false if the name decides, as it does for a worker that names no module.
function namesakes.own_module(a, fn)
    local own = a.own_modules
    if own and own[fn] == nil then
        a.digest = a.digest or redis.call('HGET', a.base .. keys.MODULES, a.worker) or ''
        own[fn] = redis.call('HGET', a.k.NAMESAKES, a.digest .. ' ' .. fn)
    end
    return own and own[fn] or false
end

-- Returns the task's module if the worker must leave the task to the workers of that module.
function namesakes.other_module(a, task)
    local own = a.own_modules and namesakes.own_module(a, payloads.function_of(task))
    local module = own and match(payloads.option(task, 'module') or '', '^[%w_.-]+$')
    return module ~= own and module or nil
end

-- Has some workers of the module call assign, and prefers idle ones. A marker would not do, because
-- it may wake a worker of another module.
function namesakes.wake(a, fn, module)
    local name = fn .. ' ' .. module
    if a.woken[name] then
        return
    end
    a.woken[name] = true
    local all, digests = redis.call('HGETALL', a.base .. keys.MODULES), {}
    local workers, fits, n = redis.call('ZRANGE', a.k.IDLE, '0', num(IDLE_READ - 1)), {}, 0
    for i = 1, #all, 2 do
        workers[#workers + 1], digests[all[i]] = all[i], all[i + 1]
    end
    for _, worker in ipairs(workers) do
        local digest = digests[worker]
        digests[worker] = nil
        if digest and fits[digest] == nil then
            fits[digest] = redis.call('HGET', a.k.NAMESAKES, digest .. ' ' .. fn) == module
        end
        if digest and fits[digest] and n < WAKE_MAX then
            put(a.w, 'ZADD', a.base .. keys.SIGNAL_OF .. worker, '0', 'w')
            n = n + 1
        end
    end
end

-- Notes that a task is parked for its module.
function namesakes.park(a, r, task, module)
    r.module = module
    put(a.w, 'ZADD', a.base .. keys.PINNED, '0', payloads.asked_as(r, task) .. '@~' .. module)
    namesakes.wake(a, payloads.function_of(task), module)
end

-- Adds to a.known the names of the levels that are parked for a module, if the worker may take
-- from them. `levels` is a flat list of level and priority. a.left gets the function and the module
-- of each level that the worker leaves to others.
function namesakes.know_levels(a, levels)
    for i = 1, #levels, 2 do
        local name, asked, module = match(levels[i], ':((.+)@~(.+))$')
        if name and a.known[asked] then
            local fn = match(asked, '^[^@]+')
            if (namesakes.own_module(a, fn) or module) == module then
                a.known[name] = true
            else
                a.left[#a.left + 1] = {fn, module}
            end
        end
    end
end

-- A worker that has found nothing may have used up the marker of another module's tasks.
function namesakes.pass_on(a)
    for i = 1, a.taken == 0 and math.min(#a.left, WAKE_MAX) or 0 do
        namesakes.wake(a, a.left[i][1], a.left[i][2])
    end
end

return namesakes
