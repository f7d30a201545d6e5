-- Lets a workflow wait for the end of the children that it stops, before it ends or starts over. Its
-- phase is then clearing or restarting (task/phases.lua), and its field `clears` has the life in which
-- it has called them. call_stops.lua stops and counts the children, and undo.lua says what follows.
local keys = require 'base.keys'
local num = require('base.numbers').num
local records = require 'base.records'
local put = require('base.writer').put
local phases = require 'task.phases'
local batches = require 'features.links.batches'
local callers = require 'features.workflows.callers'
local dependencies = require 'features.links.dependencies'

local LOOK_MAX = 20 -- how many children has_work() reads before it assumes that one has work

local clearing = {}

-- Returns false if all children of that life are known to have ended cleanly.
function clearing.has_work(base, id, life)
    local members = redis.call('ZRANGE', callers.key(base, id, life), callers.SETTLED, '+inf',
                               'BYSCORE', 'LIMIT', '0', num(LOOK_MAX + 1))
    for _, member in ipairs(members) do
        local part, child = string.match(member, '^([^/ ]+)/([^/ ]+)')
        if part ~= dependencies.own_group(base) or #members > LOOK_MAX then
            return true
        end
        local text = redis.call('HGET', base .. keys.STATE, child)
        local r = text and records.decode(text)
        if r and (not records.ENDED[r.status] or phases.is_unclean(r) or phases.has_kept_work(r)) then
            return true
        end
    end
    return false
end

-- Prepares a workflow that is about to be queued to wait for the children of that life. The flush
-- stops them, and counts those that do not end at once.
local function wait_for_children(w, id, r, life, now)
    r.clears, r.open_parents, r.joins, r.has_paused = life, '0', '1', true
    r.waiting_since = num(math.max(now * 1000, tonumber(r.fence), tonumber(r.waiting_since or 0)) + 1)
    callers.stop_all(w, id, life)
end

-- Called when a workflow starts over, after it has dropped the journal of `life`.
function clearing.before_round(w, id, r, life, now)
    if clearing.has_work(w.base, id, life) then
        wait_for_children(w, id, r, life, now)
    end
end

-- Called before a workflow that is about to end is queued. It gives up what it has waited for so far,
-- and waits for its children if they have work.
function clearing.before_end(w, id, r, now)
    local life = r.clears or r.life
    if r.open_parents then
        put(w, 'UNLINK', w.base .. keys.PARENTS_OF .. id)
        batches.drop_held(w, id, r)
    end
    r.open_parents, r.batch_requeue_mark, r.joins, r.clears = nil, nil, nil, nil
    if life and clearing.has_work(w.base, id, life) then
        wait_for_children(w, id, r, life, now)
    else
        r.waiting_since = nil
        if life then -- That marks them as settled.
            callers.stop_all(w, id, life)
        end
    end
end

-- Ends the wait of a workflow that has left its set.
function clearing.end_wait(r)
    r.clears, r.open_parents, r.joins, r.waiting_since = nil, nil, nil, nil
end

return clearing
