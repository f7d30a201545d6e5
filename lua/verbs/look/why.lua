-- why: explains why a task does not run, where it runs, or how it has ended.
-- FLAGS: no-writes
--
-- With ARGV[3] the id and ARGV[4] 'reasons', it returns the task's status and the reasons that
-- explaining/reasons.lua has chosen. Some reasons depend on the records of the workers, which are
-- in another hash slot of a cluster. So for a task that has not ended, the first reply is FLEET,
-- with the task's function and worker. The client then counts the live workers of the group, and
-- calls again with:
--   ARGV[5]   how many know the function, or -1 if their records cannot be read
--   ARGV[6]   how many of those take tasks
--   ARGV[7]   how many slots these have, and ARGV[8] how many of the slots are taken
--   ARGV[9]   how many workers have a trouble
--   ARGV[10]  the name of the task's worker if it is dead, or ''
-- Refuses: NOTFOUND, INVALID
--
-- With the id alone, it returns the facts from which older clients choose the reasons
-- themselves. schema/verbs/look.toml lists the elements of both replies.
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local records = require 'base.records'
local facts = require 'explaining.facts'
local reasons = require 'explaining.reasons'

local FLEET_COUNTS = {'knowing', 'active', 'capacity', 'busy', 'troubled'}

local function num_or_empty(n)
    return n and num(n) or ''
end

local function exists(t)
    return t.task ~= '' and t.task ~= '-'
end

local function reply_with_facts(t, now_us)
    local group, wait, unset = facts.of_group(t), facts.limit_wait(t), facts.unset_limit(t)
    -- The payload may be large, and the client needs only its function.
    local task = exists(t) and payloads.function_of(t.task) .. ' {}' or t.task
    local reply = {num(now_us), t.record, task, num_or_empty(t.due), num(facts.ahead(t)),
                   num(group.ended), num(group.workers), num(group.resting),
                   facts.parents(t, 20), group.paused_since or '0'}
    if wait or unset then
        wait = wait or {}
        reply[11], reply[12] = wait.limit or '', wait.lack or ''
        reply[13], reply[14] = num_or_empty(wait.ahead), num_or_empty(wait.room_at)
        reply[15], reply[16] = wait.other or '', wait.doing or ''
        reply[17] = unset
    end
    return reply
end

-- Returns what the client has counted of the workers, or nil if a count is no number.
local function read_fleet(argv)
    local fleet = {dead_worker = argv[10]}
    for i, name in ipairs(FLEET_COUNTS) do
        if not string.find(argv[4 + i] or '', '^-?%d+$') then
            return nil
        end
        fleet[name] = tonumber(argv[4 + i])
    end
    return fleet
end

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local t = facts.of_task(base, id, now)
    if ARGV[4] ~= 'reasons' then
        return reply_with_facts(t, now_us)
    elseif not exists(t) then
        return redis.error_reply('NOTFOUND no such task')
    end
    local fleet = read_fleet(ARGV)
    if not fleet and ARGV[5] then
        return redis.error_reply('INVALID the counts of the workers must be numbers')
    elseif not fleet and not (t.r and records.ENDED[t.r.status]) then
        return {num(now_us), 'FLEET', payloads.function_of(t.task), t.r and t.r.worker or '-'}
    end
    local chosen = reasons.choose(t, fleet)
    return {num(now_us), chosen.status, num_or_empty(chosen.ahead), num_or_empty(chosen.ended),
            chosen.reasons}
end
