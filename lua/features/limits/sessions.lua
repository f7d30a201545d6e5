-- Lets the tasks of a session's key load its value and store a new one, one task after the other.
-- features/limits/session_values.lua has the values.
--
-- A task *blocks* its keys from its start to its end, or to the end of its round if it repeats. During a
-- run its slots do that. Between two runs it keeps its place, and stays first in the order of those keys,
-- even while it waits for its children or is disabled (features/limits/slot_return.lua). The tasks that
-- wait at those keys hold up nobody else while it waits for its children (features/limits/obstacles.lua).
--
-- Fields of a record. A task gets them when it loads or stores, or when a run leaves it unfinished:
--   blocks    the task blocks the keys in `sessions`
--   sessions  "LIMIT=VERSION+...": its keys, with the versions that it has loaded, or else UNREAD. They
--             stay for as long as it has steps or a state that may depend on those values
--
-- If a user deletes a value meanwhile, VERSION becomes DELETED. The task's stores of that key are dropped
-- then, and its replays find the old value in the hash :deleted:ID.
--
-- The rule that must not break: a store replaces only the version that its task has loaded.
local keys = require 'base.keys'
local records = require 'base.records'
local put = require('base.writer').put
local phases = require 'task.phases'
local journal = require 'features.workflows.journal'
local limits = require 'features.limits.limits'
local session_values = require 'features.limits.session_values'

local find, format, match, sub = string.find, string.format, string.match, string.sub

local UNREAD, DELETED, IS_DELETED = 'unread', 'deleted', '=deleted'
local STEPS_READ = 10 -- More steps count as work, even if all have failed.

local sessions = {}

-- Returns the limits in r.sessions as a list, which also maps each of them to its version.
function sessions.of(r)
    local all = {}
    for limit, version in string.gmatch(r.sessions or '', '([^+=]+)=(%w+)') do
        all[#all + 1], all[limit] = limit, version
    end
    return all
end

-- Returns true if the limit is the key of a session.
function sessions.is_key(w, limit)
    return limits.of(w, limit).session ~= nil and find(limit, '/', 1, true) ~= nil
end

-- Returns true if a task that is queued blocks keys, and waits for its children.
function sessions.awaits_children(r)
    return r.blocks and (r.open_parents or r.listens) and true
end

local function has_steps(r)
    return r.has_state or r.step_count and r.step_count + 0 > 0
end

-- Returns true if the task has stored more than the failures of steps. A call counts, because its children
-- have their arguments.
local function has_work(base, id, r)
    local n = tonumber(r.step_count or 0)
    if r.has_state or n > STEPS_READ then
        return true
    end
    for i = 0, n - 1 do
        local step = journal.at(base, id, r, format('%d', i))
        if not step or step.kind ~= 'step' or step.status == 'COMPLETED' then
            return true
        end
    end
    return false
end

local function set_version(r, limit, version)
    r.sessions = string.gsub(r.sessions, '([^+=]+)=%w+', function(one)
        return one == limit and format('%s=%s', limit, version)
    end)
end

local function has_deleted(r)
    return r.blocks and find(r.sessions, IS_DELETED, 1, true)
end

-- Notes the keys of a task that has begun. One that an edit has given it counts from its next run on.
local function block(w, r)
    local known, words = sessions.of(r), {}
    for _, limit in ipairs(limits.names(limits.own(r) or '')) do
        local version = sessions.is_key(w, limit) and (known[limit] or r.status == 'RUNNING' and UNREAD)
        words[#words + 1] = version and format('%s=%s', limit, version) or nil
    end
    r.sessions, r.blocks = words[1] and table.concat(words, '+'), words[1] and '1'
end

local function unblock(w, id, r)
    if has_deleted(r) then
        put(w, 'UNLINK', w.base .. keys.DELETED_OF .. id)
        r.sessions = string.gsub(r.sessions, IS_DELETED, '=1') -- No value has that version.
    end
    if r.sessions then
        r.sessions, r.blocks = has_work(w.base, id, r) and r.sessions or nil, nil
    end
end

-- Called before a task with limits is queued that has r.sessions or is RUNNING. If slot_return has taken
-- its place away although it is not between two steps, a new round begins.
function sessions.on_requeue(w, id, r)
    local goes_on = (r.blocks or r.status == 'RUNNING') and (r.slot or r.keeps_place or r.awaits)
    if not goes_on then
        unblock(w, id, r)
    elseif r.sessions or limits.any_has(w, r, 'session') then
        local had_deleted = has_deleted(r)
        block(w, r)
        r.keeps_place = r.keeps_place or r.blocks
        if had_deleted and not r.blocks then
            put(w, 'UNLINK', w.base .. keys.DELETED_OF .. id)
        end
    end
end

-- Called before a task with limits ends.
sessions.before_end = unblock

-- Returns why the task cannot go on with one of its keys, or nil.
function sessions.conflict(base, r)
    local all = sessions.of(r)
    for _, limit in ipairs(all) do
        if all[limit] ~= UNREAD and all[limit] ~= DELETED and all[limit] ~= session_values.version(base, limit) then
            return format('the session %s has changed since this task began: %s with --reset', limit,
                          phases.owes_undos(r) and 'stop it to run its undos, and then requeue it' or 'requeue it')
        end
    end
end

-- Returns the same for a requeue that keeps the steps and the state of the task.
function sessions.conflict_of_steps(base, r)
    return has_steps(r) and not r.ending and sessions.conflict(base, r)
end

-- Returns the key that a RUNNING task has of the session `name`, or nil and why it cannot use one.
local function key_of(w, r, name)
    local found, n = nil, 0
    for _, limit in ipairs(limits.names(r.limits or '')) do
        if limit ~= name and limits.plain_name(limit) == name then
            found, n = limit, n + 1
        end
    end
    if n ~= 1 then
        return nil, format('the task must name exactly one key of the session %s: queue it with the limit '
                           .. '%s/KEY', name, name)
    elseif not sessions.is_key(w, found) then
        return nil, format('the limit %s is no session in this group: declare it as one', name)
    end
    block(w, r)
    local conflict = not r.ending and sessions.conflict(w.base, r)
    return not conflict and found or nil, conflict
end

-- Returns the value for a RUNNING task, or nil and why it gets none. The caller saves the record.
function sessions.load(w, id, r, name)
    local limit, fault = key_of(w, r, name)
    if not limit then
        return nil, fault
    elseif sessions.of(r)[limit] == DELETED then
        return redis.call('HGET', w.base .. keys.DELETED_OF .. id, limit) or ''
    elseif sessions.of(r)[limit] == UNREAD then
        set_version(r, limit, session_values.version(w.base, limit))
    end
    return session_values.read(w.base, limit)
end

-- Splits what a report has as the outcome of a run with stores. Returns the list of these, each with a
-- `name` and a `value`, and the real outcome.
function sessions.read_stores(report)
    local stores, at = {}, 1
    while sub(report, at, at) ~= ';' do
        local name, length, from = match(report, '^([%w_.-]+) (%d+):()', at)
        if not name or from + length > #report or #stores == limits.NAMES_MAX then
            error({err = 'INVALID report: each store must be NAME LENGTH:VALUE, and ; must follow the last'})
        end
        at = from + length
        stores[#stores + 1] = {name = name, value = sub(report, from, at - 1)}
    end
    return stores, sub(report, at + 1)
end

-- Gives each store its `limit` and `version`. Returns why the run must fail, or else nil and whether a
-- user has deleted one of these values.
function sessions.check_stores(w, r, stores)
    local is_deleted = false
    for _, store in ipairs(stores) do
        local limit, fault = key_of(w, r, store.name)
        if not limit then
            return fault
        end
        store.limit = limit
        store.version = sessions.of(r)[limit] == DELETED and DELETED or session_values.version(w.base, limit)
        is_deleted = is_deleted or store.version == DELETED
    end
    return nil, is_deleted
end

-- Writes the checked stores of a run that has completed.
function sessions.commit(w, stores, now)
    for _, store in ipairs(stores) do
        if store.value == '' then
            session_values.delete(w, store.limit)
        elseif store.version ~= DELETED then
            session_values.store(w, store.limit, store.version, store.value, limits.of(w, store.limit).session, now)
        end
    end
end

-- Returns the id and the record of the task that blocks the key, or nil.
function sessions.blocker(base, limit)
    for _, set in ipairs({keys.SLOTS_OF, keys.NAMING_OF}) do
        for _, id in ipairs(redis.call('ZRANGE', base .. set .. limit, '0', '1')) do
            local r = records.decode(redis.call('HGET', base .. keys.STATE, id) or '')
            if r.status == 'RUNNING' or r.blocks and sessions.of(r)[limit] then
                return id, r
            end
        end
    end
end

-- Tells the task that blocks a key that its value is about to be deleted. The caller saves the record.
function sessions.note_deletion(w, id, r, limit)
    block(w, r)
    local version = sessions.of(r)[limit]
    if not version or version == DELETED then
        return
    elseif version ~= UNREAD and version ~= '0' then
        put(w, 'HSET', w.base .. keys.DELETED_OF .. id, limit, session_values.read(w.base, limit))
    end
    set_version(r, limit, DELETED)
end

return sessions
