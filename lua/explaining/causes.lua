-- Says in a word what holds one task, for following parents and called tasks to the
-- first cause of a wait. Each word has a phrase in schema/reasons.toml. This file writes nothing.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local records = require 'base.records'
local batches = require 'features.links.batches'
local breaker = require 'features.limits.breaker'
local offers = require 'features.fleet.offers'
local standing = require 'features.fleet.standing'
local patch_waits = require 'features.workflows.patch_waits'
local steps = require 'features.workflows.steps'
local facts = require 'explaining.facts'

local PARENTS_MAX = 20

-- A task may have several first causes, one behind each parent. The heaviest is named. A
-- cause is heavier if it is less likely to end by itself.
local WEIGHTS = {
    cause_parents = 0, cause_ended = 1, cause_running = 2, cause_worker = 3, cause_stand_back = 4,
    cause_batch = 4,
    cause_time = 5, cause_retry = 6, cause_limit = 7, cause_signal = 8, cause_breaker = 9,
    cause_no_worker = 10, cause_function = 11, cause_key = 11, cause_zone = 11, cause_patch = 11,
    cause_paused = 12, cause_disabled = 13, cause_overdue = 14,
}

local causes = {}

local function cause_of_due(t, r)
    local group = facts.of_group(t)
    local fn = payloads.function_of(t.task)
    local b = facts.active_breaker(t, fn)
    if group.paused_since then
        return 'cause_paused'
    elseif group.resting >= group.workers then
        return 'cause_no_worker'
    elseif r.parked == breaker.HELD or b and b.is_open then
        return 'cause_breaker'
    elseif r.parked and r.zone_was_missing then
        return 'cause_zone'
    elseif not r.broadcast and standing.workers_of(t.base, fn, t.now)[1] and not facts.limit_wait(t) then
        return 'cause_stand_back'
    elseif r.parked and r.seal then
        return 'cause_key', r.seal
    elseif r.parked and not offers.functions_served(t.base, t.now)[fn] then
        return 'cause_function'
    end
    return facts.limit_wait(t) and 'cause_limit' or 'cause_worker'
end

local function cause_of_later(t, r)
    local _, patch = patch_waits.names(t.base, t.id, r)
    if patch then
        return 'cause_patch', patch
    end
    local failures = tonumber(r.times_failed or 0) - tonumber(r.earlier_failures or 0)
    if failures > 0 and (r.retry_at or not r.awaits) then
        return 'cause_retry', num(failures)
    end
    return r.awaits == steps.SIGNAL and 'cause_signal' or 'cause_time'
end

local function cause_of(t, r, has_parent_tasks)
    if t.task == '' or t.task == '-' or records.ENDED[r.status] then
        return 'cause_ended'
    elseif records.is_overdue(r, t.now) then
        return 'cause_overdue'
    elseif r.status ~= 'QUEUED' then
        return 'cause_running'
    elseif r.disabled then
        return 'cause_disabled'
    elseif r.open_parents then
        return has_parent_tasks and 'cause_parents' or 'cause_batch'
    elseif r.next > t.now then
        return cause_of_later(t, r)
    end
    return cause_of_due(t, r)
end

-- Takes a task from facts.of_task(). Returns the word for what holds it, the weight of that
-- word, PART/ID of some tasks that it waits for, and the {detail} of the word's phrase.
function causes.of_task(t)
    local parents = {}
    for _, ref in ipairs(facts.parents(t, PARENTS_MAX)) do
        parents[#parents + 1] = not string.find(ref, '/@', 1, true) and ref or nil
    end
    table.sort(parents)
    local cause, detail = cause_of(t, t.r or records.fresh(t.due or 0), #parents > 0)
    return cause, WEIGHTS[cause], parents, detail or ''
end

-- Returns the name of the batch for which the task still waits, or ''.
function causes.awaited_batch(t)
    local ref = t.r and t.r.open_parents and batches.awaited_by(t.task)
    return ref and redis.call('SISMEMBER', t.base .. keys.PARENTS_OF .. t.id, ref) == 1
        and string.match(ref, '/@(.*)') or ''
end

return causes
