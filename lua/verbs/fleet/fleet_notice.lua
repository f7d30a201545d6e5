-- fleet_notice: stores a problem that only a package can see, so that `doctor` shows it. The verb
-- fleet_list returns the notices. KEYS[1] is the base of the fleet.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: raise <kind> <subject> <ms> <detail>
--        or: cover <kind> <subject> <ms>
--        or: forget <kind>
--   ARGV[4] kind     `outbox` for a database that has got rows, or `celery` for a list in which
--                    messages wait.
--   ARGV[5] subject  The name of that database or list.
--   ARGV[6] ms       For how long the notice is raised, or is covered and so no problem. 0 means
--                    until it is forgotten.
--   ARGV[7] detail   What else the problem says.
-- Reply: <now_us> <changed>
--   changed  How many notices have changed. Beyond 200 notices, a new one is not stored.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local notices = require 'features.fleet.notices'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local N_ARGUMENTS = {raise = 7, cover = 6, forget = 4}
local TEXT_MAX = 300
local FOR_EVER = 2 ^ 52

local function is_valid(argv)
    return #argv == N_ARGUMENTS[argv[3] or ''] and string.find(argv[4], '^%l+$') and #argv[4] <= 20
        and (argv[3] == 'forget' or #argv[5] <= TEXT_MAX and #(argv[7] or '') <= TEXT_MAX
             and string.find(argv[6], '^%d+$') and #argv[6] <= 12)
end

-- Deletes the notices for which `is_over` returns true. Returns how many it has deleted and left.
local function sweep(base, is_over)
    local all, n = notices.read(base), 0
    for _, one in ipairs(all) do
        if is_over(one) then
            n = n + redis.call('HDEL', base .. keys.NOTICES, one.field)
        end
    end
    return n, #all - n
end

return function(KEYS, ARGV)
    local base, step, kind = KEYS[1], ARGV[3], ARGV[4]
    local now, now_us = protocol.enter(ARGV, base)
    if not is_valid(ARGV) then
        return redis.error_reply('INVALID the arguments of fleet_notice are malformed')
    elseif step == 'forget' then
        return {num(now_us), num((sweep(base, function(one) return one.kind == kind end)))}
    end
    local key, field = base .. keys.NOTICES, kind .. ' ' .. ARGV[5]
    local old = redis.call('HGET', key, field)
    if not old and redis.call('HLEN', key) >= notices.MOST then
        local _, left = sweep(base, function(one) return math.max(one.ends, one.covered) <= now end)
        if left >= notices.MOST then
            return {num(now_us), '0'}
        end
    end
    local one = notices.decode(field, old or '0 0 ')
    local ends = ARGV[6] == '0' and FOR_EVER or now + ARGV[6]
    if step == 'raise' then
        one.ends, one.detail = ends, ARGV[7]
    else
        one.covered = ends
    end
    redis.call('HSET', key, field, table.concat({num(one.ends), num(one.covered), one.detail}, ' '))
    return {num(now_us), '1'}
end
