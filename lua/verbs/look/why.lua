-- why: what keeps a task from running.
-- FLAGS: no-writes
-- ARGV[3] id
-- Returns now_us, state record ('' none), 'FUNCTION {}' ('' no such id, - only the
-- id is kept), due, tasks ahead of it in its group, how many ended in the last
-- minute, workers with a lease, those of them that rest, a list of the parents it
-- waits for, since when the group is paused (ms, 0); of a task that waits for a limit:
-- which, what it lacks (running, rate, or order: an earlier task comes first), how many
-- tasks are ahead in its line, when there will be room ('': nobody knows), the task that
-- has the slot or comes first ('': none), and what that task does (see doing()); last, a
-- limit that the task names and that has no settings in its group. Words that would only
-- be '' at the end are left out
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local placement = require 'task.placement'
local priorities = require 'task.priorities'
local breaker = require 'features.breaker'
local limits = require 'features.limits'
local obstacles = require 'features.obstacles'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local t = num(now)
    local text = redis.call('HGET', base .. keys.STATE, id) or ''
    local task = redis.call('HGET', base .. keys.TASK, id) or ''
    local r = text ~= '' and records.decode(text)
    local due = r and num(r.next)
        or numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id)) or ''
    local ahead = 0
    if task ~= '' and (not r or r.status == 'QUEUED') and due ~= ''
        and tonumber(due) <= now
        and not (r and (r.disabled or r.open_parents or r.limits and not r.slot)) then
        local level = tonumber(r and r.level or '0')
        local sets = {[base .. keys.QUEUED] = 0, [base .. keys.SUSPECTS] = 1000}
        if r and r.suspect_losses then
            level = 1000
        end
        local levels = priorities.levels_of(base)
        for i = 1, #levels, 2 do
            if not string.find(levels[i], ':', 1, true) then
                sets[base .. keys.QUEUED_OF .. levels[i]] = tonumber(levels[i + 1])
            end
        end
        for key, l in pairs(sets) do
            if l > level then
                ahead = ahead + redis.call('ZCOUNT', key, '-inf',
                                           '(' .. num(now + 1))
            elseif l == level then
                ahead = ahead + (redis.call('ZRANK', key, id) or 0)
            end
        end
    end
    -- Ended in the last minute, those with the default retention.
    local ended = redis.call('ZCOUNT', base .. keys.FINISHED, num(now + DAY - 60000),
                             num(now + DAY))
    local live = redis.call('ZCOUNT', base .. keys.WORKERS, t, '+inf')
    local rest = redis.call('ZCOUNT', base .. keys.RESTING, t, '+inf')
    local waits = redis.call('SRANDMEMBER', base .. keys.PARENTS_OF .. id, 20)
    if task ~= '' and task ~= '-' then
        task = payloads.function_of(task) .. ' {}' -- what was queued may be large
    end
    local reply = {num(now_us), text, task, due, num(ahead), num(ended), num(live),
                   num(rest), waits, reads.paused_since(base) or '0'}
    local w = {base = base}

    -- One word for a task that holds up others.
    local function doing(other)
        if other.status == 'RUNNING' then
            return 'running'
        elseif other.parked then
            return other.parked == breaker.HELD and 'breaker' or 'parked'
        elseif other.slot then
            return 'ready'
        elseif tonumber(other.doomed_until or 0) > now then
            return 'doomed'
        end
        return other.next <= now and 'limit' or other.awaits and 'step' or 'retry'
    end

    if r and limits.line_of(r) and r.next <= now then
        local key = placement.set_of(base, r)
        local head = obstacles.head_of(w, limits.line_of(r), id,
                                       redis.call('ZSCORE', key, id) or r.next)
        local i, what, at, by = obstacles.find(w, head, now)
        local first = redis.call('ZRANGE', key, '0', '0')[1]
        if not i and first
            and doing(records.decode(redis.call('HGET', base .. keys.STATE, first) or '')) == 'doomed' then
            i, what, by = 1, 'order', first
        end
        if i then
            reply[11], reply[12] = head.names[i], what
            reply[13] = num(redis.call('ZRANK', key, id) or 0)
            reply[14] = at and num(at) or ''
            reply[15] = by or what == 'running' and obstacles.slot_holder(w, head.names[i]) or ''
            local other = redis.call('HGET', base .. keys.STATE, reply[15])
            reply[16] = other and doing(records.decode(other)) or ''
        end
    end
    for _, name in ipairs(limits.names(r and r.limits or '')) do
        if not reply[17] and not limits.of(w, name).is_set then
            for i = #reply + 1, 16 do
                reply[i] = ''
            end
            reply[17] = name
        end
    end
    return reply
end
