-- Follows the parents of a task, or the children of a workflow, to the first cause of its wait.
-- It goes in depth, so that it reaches a cause even if tasks have many parents.
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local causes = require 'explaining.causes'
local facts = require 'explaining.facts'
local inquiry = require 'explaining.inquiry'
local sentence = require 'explaining.sentence'

local LOOKS_MAX = 101 -- the task itself, and 100 that it waits for
local CURSOR_MAX = 65536 -- bytes; each call reads them again
local BY_DEPTH = {'caused_by_parent', 'caused_by_grandparent'}

local first_cause = {}

-- Returns a task on the way, or nil if it cannot be read. `from` is the one that waits for it.
local function look_at(q, ref, from)
    local part, id = string.match(ref, '^([^/]+)/(.*)$')
    local words = part and inquiry.ask(q, part, function(base)
        local t = facts.of_task(base, id, q.now)
        local phrase, weight, parents, detail = causes.of_task(t)
        return {phrase, num(weight), table.concat(parents, ' '), causes.awaited_batch(t),
                t.r and t.r.batch or '', facts.exists(t) and payloads.function_of(t.task) or '',
                detail}, #t.task
    end)
    return words and {
        ref = ref, from = from, depth = from and from.depth + 1 or 0,
        parent = from and (from.parent or ref), phrase = words[1], weight = tonumber(words[2]),
        parents = words[3], awaited_batch = words[4], batch = words[5], fn = words[6],
        detail = words[7]}
end

-- If the task waits for one on its way, or for the batch of such a task, this notes that in the
-- task and returns true.
local function closes_circle(task)
    local parents, earlier = {}, task.from
    for ref in string.gmatch(task.parents, '%S+') do
        parents[ref] = true
    end
    while earlier and not task.awaited do
        if parents[earlier.ref] then
            task.phrase, task.awaited = 'caused_by_circle', sentence.task(earlier.ref)
        elseif earlier.batch ~= '' and earlier.batch == task.awaited_batch then
            task.phrase, task.awaited = 'caused_by_batch_circle', earlier.batch
        end
        earlier = earlier.from
    end
    return task.awaited ~= nil
end

local function visit(q, search, ref, from)
    search.seen[ref], search.n = true, search.n + 1
    local task, found = look_at(q, ref, from), search.found
    -- If a part is away, each further one might take as long to fail. No cause outweighs a circle.
    search.is_over = not task or closes_circle(task) or search.n == LOOKS_MAX or q.bytes > CURSOR_MAX
    if task and from and (task.awaited or not found or found.weight == 0
                          or task.weight > found.weight) then
        search.found = task
    end
    for parent in string.gmatch(task and task.parents or '', '%S+') do
        if not search.is_over and not search.seen[parent] then
            visit(q, search, parent, task)
        end
    end
end

-- Returns the task that is the first cause, or nil. It has these fields:
--   ref       PART/ID
--   depth     1 for a parent, 2 for the parent of that one, and so on
--   phrase    the name of the cause in schema/reasons.toml
--   sentence  the whole sentence about the cause
function first_cause.find(q, part, id)
    local search = {seen = {}, n = 0}
    visit(q, search, part .. '/' .. id, nil)
    local task = search.found
    if task then
        task.sentence = sentence.of(
            task.awaited and task.phrase or BY_DEPTH[task.depth] or 'caused_by_ancestor',
            {first = sentence.task(task.ref), parent = sentence.task(task.parent),
             between = num(task.depth - 2), awaited = task.awaited,
             cause = sentence.of(task.phrase, task)})
    end
    return task
end

return first_cause
