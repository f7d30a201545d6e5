-- Checks that the indexes of tags and of failed tasks have all tasks. It does so only while searches
-- rely on them. Until then, the walk of features/observing/indexes.lua corrects them.
local keys = require 'base.keys'
local put = require('base.writer').put
local failures = require 'task.failures'
local indexes = require 'features.observing.indexes'
local tags = require 'features.observing.tags'
local faults = require 'fsck.faults'

local find, gmatch, match = string.find, string.gmatch, string.match

local index_checks = {}

local function has_type(f, name, wanted)
    local is = faults.type_of(f, f.base .. name)
    return is == wanted or is == 'none'
end

local function is_checked(f)
    if f.checks_index == nil then
        f.checks_index = indexes.is_complete(f.base) and has_type(f, keys.TAGGED, 'hash')
            and has_type(f, keys.TAGS, 'zset')
        f.checks_keys = f.checks_index and indexes.has_keys(f.base)
    end
    return f.checks_index
end

-- Checks that the indexes have a task, if it has failed, has tags, or has limits with keys.
function index_checks.check_task(f, id, r, task)
    if failures.counts(r) and task ~= '-' and is_checked(f) and has_type(f, keys.FAILED, 'zset')
        and not redis.call('ZSCORE', f.base .. keys.FAILED, id) then
        faults.report(f, id .. ': has failed, but is not in the index ' .. f.base .. keys.FAILED)
        if f.w then
            failures.index(f.w, id, r)
        end
    end
    local own = is_checked(f) and not find(id, '@', 1, true) and tags.of(task)
    local of_limits = f.checks_keys and tags.of_limits(r.limits)
    local text = tags.joined(own, of_limits)
    local stored = text and redis.call('HGET', f.base .. keys.TAGGED, id) or ''
    local is_right = not own or own == tags.split(stored)
    for tag in gmatch(text or '', '%S+') do
        is_right = is_right and find(' ' .. stored .. ' ', ' ' .. tag .. ' ', 1, true)
            and tonumber(redis.call('ZSCORE', f.base .. keys.TAGS, id .. ' ' .. tag) or -1)
            == tonumber(tags.score_of(tag))
    end
    if not is_right then
        faults.report(f, id .. ': has tags or keys, but is not in the index ' .. f.base .. keys.TAGS)
        if f.w then
            tags.write(f.base, {id}, {text}, not of_limits and 'own' or nil)
        end
    end
end

-- Checks a page of :tags or :tagged, whose name is `name`: the task of each entry must exist. An entry
-- of :tags must also be in :tagged, or nothing would ever delete it. Returns the number of entries.
function index_checks.check_entries(f, name, found)
    f.effort = f.effort + faults.TASK_COST / 8 * #found
    for i = 1, is_checked(f) and #found or 0, 2 do
        local id, tag = match(found[i], '^(%S*)(.*)$')
        if redis.call('HSTRLEN', f.base .. keys.TASK, id) == 0 or name == keys.TAGS
            and not find(' ' .. (redis.call('HGET', f.base .. keys.TAGGED, id) or '') .. ' ',
                         tag .. ' ', 1, true) then
            faults.report(f, id .. ': is in ' .. f.base .. name .. ', but no task has this id and these tags')
            if f.w then
                put(f.w, name == keys.TAGS and 'ZREM' or 'HDEL', f.base .. name, found[i])
            end
        end
    end
    return #found / 2
end

return index_checks
