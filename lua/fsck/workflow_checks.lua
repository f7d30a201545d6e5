-- Checks the journal of a workflow (features/workflows/journal.lua), and the set of the tasks that
-- it has called (features/workflows/callers.lua).
local keys = require 'base.keys'
local num = require('base.numbers').num
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local moves = require 'task.moves'
local callers = require 'features.workflows.callers'
local journal = require 'features.workflows.journal'
local faults = require 'fsck.faults'

-- How many steps are checked at each end of a journal. To read all would take too long, and
-- load_steps notices any step that is lost.
local CHECKED = 50
local STEPS_PER_TASK = 16 -- Checking so many steps costs as much as checking a task.

local workflow_checks = {}

local function is_whole(f, id, r)
    local n = tonumber(r.step_count) or 0
    local head = math.min(n, CHECKED)
    local tail = math.max(n - CHECKED, head)
    f.effort = f.effort + faults.TASK_COST / STEPS_PER_TASK * (head + n - tail)
    return n > 0 and journal.range(f.base, id, r, 0, head) and journal.range(f.base, id, r, tail, n)
end

-- Checks that a workflow's steps are there. Without them it would repeat work that it has done, so
-- a repair makes it FAILED. If a user requeues it, its steps have the same keys as before.
-- Returns true if the task has been ended, so that other checks must leave it alone.
function workflow_checks.check_journal(f, id, r, task)
    local key, w = journal.key(f.base, id), f.w
    if not faults.check_type(f, key, 'hash') or is_whole(f, id, r) then
        return
    end
    local text = id .. ': some of its steps are not in ' .. key
    if faults.type_of(f, key) ~= 'none' then -- Set aside what is left. The check is then repeated.
        f.to_set_aside[#f.to_set_aside + 1] = {key, text}
        return
    end
    faults.report(f, text)
    if not w then
        return
    end
    journal.clear(w, id, r)
    r.awaits = nil
    if ENDED[r.status] then
        moves.save(w, id, r)
        return
    end
    moves.leave(w, id, r, task)
    r.token = '-'
    moves.finish(w, id, r, 'FAILED', f.now, '{"error":"record lost: its steps are gone"}')
    return true
end

-- Checks the key :called:ID@LIFE, of which `rest` is the end. Its tasks must belong to a workflow
-- that may go on or has stopped them, or must be about to be stopped or deleted.
function workflow_checks.check_called(f, key, rest)
    local id, life = string.match(rest, '^([^ ]+)@(%d+)$')
    local r = id and faults.check_type(f, f.base .. keys.STATE, 'hash')
        and callers.find(f.base, id, life)
    if not id then
        faults.orphan(f, key, 'belongs to no workflow')
    elseif callers.is_over(r)
        and (not r or redis.call('ZCOUNT', key, callers.first_unwanted(r), '+inf') > 0)
        and not faults.score_in(f, f.base .. keys.ENDINGS, callers.deletion_entry(id, life))
        and not faults.score_in(f, f.base .. keys.ENDINGS, callers.entry(id, life)) then
        faults.report(f, key .. ': holds tasks that would never be stopped with their workflow')
        if f.w then
            put(f.w, 'ZADD', f.base .. keys.ENDINGS, num(f.now), callers.entry(id, life))
        end
    end
end

return workflow_checks
