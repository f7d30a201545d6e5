-- Stores the values of sessions. A *session* is a limit with the setting `session`, which is its ttl.
-- Each of its keys has one value. features/limits/sessions.lua says how tasks use them.
--
--   :session_values  LIMIT -> the value, as an outcome with only a result. It may be encrypted
--   :session_heads   LIMIT -> "VERSION EXPIRES BYTES SEAL". VERSION is the time of the store, EXPIRES is 0
--                    for ever, and SEAL is the encryption key or 0
--   :session_ends    LIMIT, by the time at which prune looks at it
--
-- A value is no task, so no retention and no shortage of memory reaches it.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local texts = require 'base.texts'
local put = require('base.writer').put
local limits = require 'features.limits.limits'
local customers = require 'features.parts.customers'
local partition = require 'features.parts.partition'
local tags = require 'features.observing.tags'

local format, match = string.format, string.match

local PRUNE_MAX = 10   -- values in one call
local TASKS_READ = 50  -- of a key whose value has expired
local AGAIN_MS = 5000  -- when prune looks again at a value that tasks still need

local session_values = {}

session_values.FOREVER = 10 ^ 13 -- the ttl that stands for none

-- Takes NAME/KEY as a user writes it. Returns its stored form, or nil and an error reply.
function session_values.read_limit(given)
    local limit = texts.limit_stored(given)
    if not (limit and string.find(limit, '/', 1, true)) then
        return nil, redis.error_reply('INVALID name a session as NAME/KEY, with any KEY of up to 512 bytes')
    end
    return limit
end

-- Returns true if the key belongs to another part of the group.
function session_values.is_elsewhere(base, limit)
    local is_here = customers.has_original(base, limit)
    return is_here == false or is_here == nil and partition.index_of(base) > 0
end

-- Returns a head as a table, or nil.
function session_values.decode(text)
    local version, expires, bytes, seal = match(text or '', '^(%d+) (%d+) (%d+) (%d+)$')
    return version and {version = version, expires = expires, bytes = bytes, seal = seal}
end

function session_values.head(base, limit)
    return session_values.decode(redis.call('HGET', base .. keys.SESSION_HEADS, limit))
end

-- Returns a word that changes with each store and each deletion.
function session_values.version(base, limit)
    local head = session_values.head(base, limit)
    return head and head.version or '0'
end

-- Returns '' if the key has no value.
function session_values.read(base, limit)
    return redis.call('HGET', base .. keys.SESSION_VALUES, limit) or ''
end

-- Moves the expiry of a head, if the ttl has become longer since the store. Returns the head.
function session_values.extend(w, limit, head)
    local ttl = head and head.expires ~= '0' and limits.of(w, limits.plain_name(limit)).session
    if ttl then
        head.expires = ttl < session_values.FOREVER and num(math.max(head.expires, head.version + ttl)) or '0'
    end
    return head
end

local function write_head(w, limit, head)
    put(w, 'HSET', w.base .. keys.SESSION_HEADS, limit,
        format('%s %s %s %s', head.version, head.expires, head.bytes, head.seal))
end

local function plan_end(w, limit, expires)
    if expires ~= '0' then
        put(w, 'ZADD', w.base .. keys.SESSION_ENDS, expires, limit)
    else
        put(w, 'ZREM', w.base .. keys.SESSION_ENDS, limit)
    end
end

-- Writes a value with the version and the expiry of `head`.
function session_values.write(w, limit, head, value)
    put(w, 'HSET', w.base .. keys.SESSION_VALUES, limit, value)
    head.bytes, head.seal = num(#value), payloads.seal_of(value) or '0'
    write_head(w, limit, head)
end

function session_values.delete(w, limit)
    put(w, 'HDEL', w.base .. keys.SESSION_VALUES, limit)
    put(w, 'HDEL', w.base .. keys.SESSION_HEADS, limit)
    put(w, 'ZREM', w.base .. keys.SESSION_ENDS, limit)
end

-- Replaces the value that has `version`.
function session_values.store(w, limit, version, value, ttl, now)
    local expires = ttl < session_values.FOREVER and num(now + ttl) or '0'
    session_values.write(w, limit, {version = num(math.max(now, version + 1)), expires = expires}, value)
    plan_end(w, limit, expires)
end

-- Returns true if the key may have tasks that have not ended. Those that are disabled or wait for
-- other tasks stand in no set of the limit, so the index of tags has to find them.
local function has_tasks(base, limit)
    local waiting, held = base .. keys.WAITING, base .. keys.HELD
    if redis.call('EXISTS', base .. keys.SLOTS_OF .. limit, base .. keys.LINE_OF .. limit,
                  base .. keys.NAMING_OF .. limit) > 0 then
        return true
    elseif redis.call('EXISTS', waiting, held) == 0 then
        return false
    end
    local score = tags.score_of(tags.of_limits(limit))
    local found = redis.call('ZRANGEBYSCORE', base .. keys.TAGS, score, score, 'LIMIT', '0', num(TASKS_READ))
    for _, entry in ipairs(found) do
        local id = match(entry, '^%S+')
        if redis.call('ZSCORE', waiting, id) or redis.call('ZSCORE', held, id) then
            return true
        end
    end
    return #found == TASKS_READ
end

-- Returns true if the value only waits for prune.
function session_values.is_over(base, limit, head, now)
    return head.expires ~= '0' and head.expires + 0 <= now and not has_tasks(base, limit)
end

-- Deletes values whose time is over. Returns true if there may be more.
function session_values.prune(w, now)
    local key = w.base .. keys.SESSION_ENDS
    local due = redis.call('ZRANGEBYSCORE', key, '-inf', num(now), 'LIMIT', '0', num(PRUNE_MAX))
    for _, limit in ipairs(due) do
        local head = session_values.extend(w, limit, session_values.head(w.base, limit))
        if head and (head.expires == '0' or head.expires + 0 > now) then
            write_head(w, limit, head)
            plan_end(w, limit, head.expires)
        elseif has_tasks(w.base, limit) then
            put(w, 'ZADD', key, num(now + AGAIN_MS), limit)
        else
            session_values.delete(w, limit)
        end
    end
    return #due == PRUNE_MAX
end

return session_values
