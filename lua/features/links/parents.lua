-- The parents of the tasks that queue_task creates. This module reads the parents from each
-- task's rules, checks that the parents exist, and tells each parent about its new children.
-- What happens when a parent ends is in features/links/dependencies.lua.
--
-- A task may have a thousand parents, and many tasks may share them. So the call has one
-- table `p` for each parent, and q.parents[i] lists these tables. Their fields are:
--   ref         GROUP/ID
--   id          the ID if the parent is in our group, otherwise false. The client has checked
--               parents in other groups, and a message tells them about their child
--   record      its record as text, and `status`, if it has one
--   is_fresh    true if it exists without a record, and so is QUEUED
--   links       the scores and names of its new children, for ZADD
--   last_child  the index of the last task that waits for it
--   is_marked   true if the call replaces that parent, and sets has_children in its new record
local keys = require 'base.keys'
local num = require('base.numbers').num
local whole = require('base.numbers').whole
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local request = require 'task.request'
local dependencies = require 'features.links.dependencies'
local kept_ids = require 'features.retention.kept_ids'

local find, match = string.find, string.match
local refuse = request.refuse

local PARENTS_MAX = 1000
local NONE = {}

local parents = {}

-- ---- Reading the rules ------------------------------------------------------------

-- Returns the table of the parent that after=NAME means, or false if NAME is no id.
local function parent_named(q, name)
    local p = q.known_parents[name]
    if p then
        return p
    end
    local ref, group, id = name, match(name, '^([0-9a-zA-Z_.~-]+)/([0-9a-zA-Z_.:-]+)$')
    if not group and find(name, '^[%w_.:-]+$') then
        ref, group, id = q.group .. '/' .. name, q.group, name
    end
    if not id or #group > 128 or #id > 128 then
        return false
    end
    p = q.known_parents[ref]
    if not p then
        p = {ref = ref, id = group == q.group and id, is_fresh = false, last_child = 0}
        q.known_parents[ref], q.own_parents[#q.own_parents + 1] = p, p.id and p or nil
    end
    q.known_parents[name] = p
    return p
end

-- Returns the list of the parents of task i.
local function list_of(q, i)
    if not q.known_parents then -- This is the first parent of the call.
        q.group = dependencies.own_group(q.base)
        q.known_parents = {}  -- all parents, by each of their names
        q.own_parents = {}    -- those in our group
        q.parents_keys = {}   -- the keys :parents:ID that the call is going to write
        q.linked_parents = {} -- those in our group that get children
    end
    q.parents[i] = q.parents[i] or {}
    return q.parents[i]
end

local function add_parent(q, i, its_parents, name)
    local p = parent_named(q, name)
    if not p then
        refuse(q, i, 'INVALID', 'depends_on', 'is not an id: ' .. name)
    elseif its_parents[PARENTS_MAX] then
        refuse(q, i, 'INVALID', 'depends_on', 'names too many tasks')
    else
        its_parents[#its_parents + 1] = p
        local earlier = p.id and q.index_of[p.id]
        if earlier and earlier < i then
            q.has_children[earlier] = '1'
        end
    end
end

-- Notes the parents of task i, and returns its rules without after=.
function parents.read_rules(q, i, rules)
    local its_parents = list_of(q, i)
    for name in string.gmatch(rules, 'after=(%S+)') do
        add_parent(q, i, its_parents, name)
    end
    return (string.gsub(rules, 'after=%S+ ?', ''))
end

-- Makes task i wait for a batch, which acts as one more parent with the name `ref`.
function parents.add_batch(q, i, ref)
    local its_parents = list_of(q, i)
    its_parents.n_tasks = #its_parents
    its_parents[#its_parents + 1] = {ref = ref}
    if #its_parents > PARENTS_MAX then
        refuse(q, i, 'INVALID', 'depends_on', 'names too many tasks')
    end
end

-- ---- Checking ---------------------------------------------------------------------

-- Reads the parents in our group. Returns true if Redis has all of them.
local function read_own_parents(q)
    local base, own, ids, has_all = q.base, q.own_parents, {}, true
    local task_key = base .. keys.TASK
    for k = 1, #own do
        ids[k] = own[k].id
    end
    q.group_has_batches = #ids > 0 and redis.call('EXISTS', base .. keys.BATCHED) == 1
    for k, record in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local p = own[k]
        local index = q.index_of[p.id]
        -- A parent without a record exists if it has a payload. HSTRLEN is the quickest way to
        -- find that out: ZSCORE on the queue would have to print a score.
        if not record and (not index or q.existing[index])
            and redis.call('HSTRLEN', task_key, p.id) > 1 then
            p.is_fresh = true
        else
            record = record or kept_ids.kept_record(base, q.kept_hours, p.id)
            if record then
                p.record, p.status = record, match(record, '^%u+')
            else
                has_all = false
            end
        end
    end
    return has_all
end

-- Refuses each task with a parent in our group that is neither in Redis nor earlier in this
-- call.
function parents.look_up(q)
    if not q.known_parents or read_own_parents(q) then
        return
    end
    local index_of = q.index_of
    for i = 1, q.n do
        for _, p in ipairs(not q.existing[i] and q.parents[i] or NONE) do
            if not p.is_fresh and not p.record and p.id and (index_of[p.id] or i) >= i then
                refuse(q, i, 'NOTFOUND', 'depends_on',
                       index_of[p.id] == i and 'names the task itself'
                       or 'there is no task ' .. dependencies.shown(p.ref))
            end
        end
    end
end

-- ---- Writing ----------------------------------------------------------------------

-- Notes a new child of the parent `p`, for link_children() to write later. For the parent's first
-- child, this also sets has_children in the parent's record. It does so by appending kids=1 to
-- the record's text, because decoding a thousand records would be slow.
local function add_child(q, states, p, score, child)
    if p.links then
        p.links[#p.links + 1] = score
        p.links[#p.links + 1] = child
        return
    end
    p.links = {score, child}
    q.linked_parents[#q.linked_parents + 1] = p
    local record = p.record
    local due = p.is_fresh and redis.call('ZSCORE', q.base .. keys.QUEUED, p.id)
    if due then -- The parent gets its first record, which has to name its batch, if any.
        record = q.group_has_batches
            and records.encode(records.fresh(due, reads.small_task(q.base, p.id)))
            or 'QUEUED 0 - - ' .. whole(due) .. ' 0 0'
    end
    if record and not p.is_rewritten and not find(record, ' kids=1', 1, true) then
        local n = #states
        states[n + 1], states[n + 2] = p.id, record .. ' kids=1'
    end
end

-- Returns the parents of task i that have not ended, the others whose results it may read, and one
-- that has ended so that the task fails, if any.
local function sort_parents(q, i, r)
    local open, ended, failed = {}, {}, nil
    for _, p in ipairs(q.parents[i]) do
        local has_ended = records.ENDED[p.status]
        if has_ended and p.status ~= 'COMPLETED' and not r.run_if_parent_failed then
            failed = p
        elseif p.last_child ~= i then -- A task may name a parent twice.
            local to = has_ended and ended or open
            p.last_child, to[#to + 1] = i, p
        end
    end
    return open, ended, failed
end

-- Tells parents for which task i does not wait that it needs their results
-- (features/retention/needs.lua).
-- Those in other parts are told by messages, and all are if they are too many for one call.
local function note_need(w, q, i, needed, states)
    local refs, has_many = {}, #q.parents[i] > dependencies.LINKS_MAX
    for _, p in ipairs(needed) do
        if has_many or not p.id then
            refs[#refs + 1] = p.ref
        elseif p.links or not p.record
            or redis.call('HSTRLEN', q.base .. keys.TASK, p.id) > 1 then
            add_child(q, states, p, dependencies.TOLD, q.group .. '/' .. q.ids[i])
        end
    end
    if refs[1] then
        dependencies.link_later(w, q.now, q.ids[i], refs, string.format('@%d', q.now_us + i - 1))
    end
end

-- Makes the new task i wait for the parents in `open`, and tells those parents about their new
-- child. Normally only parents in other groups are told by a message
-- (features/links/dependencies.lua). If the task has too many parents for one call, all of them are
-- told by messages.
local function wait_for_open(w, q, i, r, open, states)
    local id = q.ids[i]
    r.open_parents = num(#open)
    -- Adding the index makes this time later than that of any parent that the same call has
    -- queued.
    r.waiting_since = string.format('%d', q.now_us + i - 1)
    r.has_many_parents = #open > dependencies.LINKS_MAX and '1' or nil
    local refs = writer.list(w, 'SADD', q.base .. keys.PARENTS_OF .. id)
    q.parents_keys[#q.parents_keys + 1] = refs.key
    for k = 1, #open do
        refs[k] = open[k].ref
    end
    if r.has_many_parents then
        dependencies.link_later(w, q.now, id, refs, '@' .. r.waiting_since)
        return
    end
    local score, child = dependencies.untold(r.waiting_since), q.group .. '/' .. id
    for _, p in ipairs(open) do
        if p.id then
            add_child(q, states, p, score, child)
        else
            dependencies.link(w, q.now, id, r, p.ref)
        end
    end
end

-- Fills in the record `r` of the new task i. If a parent has failed already, so that the
-- task has to fail at once, this returns the JSON of its error.
function parents.wait_for(w, q, i, r)
    local n_tasks = q.parents[i].n_tasks or #q.parents[i]
    r.parents = n_tasks > 0 and num(n_tasks) or nil
    local states = writer.list(w, 'HSET', q.base .. keys.STATE)
    local open, ended, failed = sort_parents(q, i, r)
    if not failed then
        note_need(w, q, i, ended, states)
        if #open > 0 then
            wait_for_open(w, q, i, r, open, states)
        end
        return nil
    end
    -- Unless the failed parent is deleted, add the task to that parent's set of children. The
    -- score 1 means that the child has been told of the parent's end. If the parent is later
    -- requeued with its dependents, the requeue finds the child in that set.
    if failed.links or not failed.record
        or redis.call('HSTRLEN', q.base .. keys.TASK, failed.id) > 1 then
        add_child(q, states, failed, '1', q.group .. '/' .. q.ids[i])
    end
    local others = {} -- The task needs them if it is requeued.
    for k = 1, n_tasks do
        others[#others + 1] = q.parents[i][k] ~= failed and q.parents[i][k] or nil
    end
    note_need(w, q, i, others, states)
    if q.has_children[i] then -- This task fails, so its children in this call have to fail, too.
        q.known_parents[q.group .. '/' .. q.ids[i]].status = 'FAILED'
    end
    return '{"error":"it depends on ' .. dependencies.describe_end(failed.ref, failed.status)
        .. '"}'
end

-- Undoes link_children() for the first n parents in q.linked_parents.
local function unlink_children(q, n)
    for k = 1, n do
        local p = q.linked_parents[k]
        for at = 2, #p.links, 2 do
            redis.call('ZREM', q.base .. keys.CHILDREN_OF .. p.id, p.links[at])
        end
    end
end

-- Adds the new children to the sets of their parents, before anything else is written. The
-- function does not check the types of those sets first, because that would double its time. If a
-- key turns out to have a wrong type, the function undoes its writes and fails.
function parents.link_children(w, q)
    if not q.linked_parents or #q.linked_parents == 0 then
        return
    end
    writer.check_absent(w, q.parents_keys)
    writer.check_types(w)
    local prefix = q.base .. keys.CHILDREN_OF
    for k, p in ipairs(q.linked_parents) do
        local key = prefix .. p.id
        for i = 1, #p.links, 1000 do
            local done = redis.pcall('ZADD', key, unpack(p.links, i, math.min(i + 999, #p.links)))
            if type(done) == 'table' then
                unlink_children(q, k - 1)
                writer.check_type(key, 'zset')
                error(done)
            end
        end
    end
end

return parents
