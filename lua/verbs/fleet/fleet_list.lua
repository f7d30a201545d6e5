-- fleet_list: returns the groups and the workers of the fleet. KEYS[1] is the base of the fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: [<what:groups|workers|releases|unloaded|declared|notices|none> [<cursor>]]
--        or: serving <ref> <question> <looks>
--        or: home <limit>
--   ARGV[3] what      `groups` and `workers` return a page of these, and `none` returns neither.
--                     Without this argument the reply has the first 1,000 of both. `unloaded`
--                     returns the last workers that could not load their tasks, each with the
--                     time of its end as its `lease`.
--   ARGV[4] cursor    Where to go on. It is empty in the first call, and in the last reply.
--   ARGV[4] ref       `PART/ID` of a task.
--   ARGV[5] question  With `serving`, the call counts a page of the workers of a group for the
--                     verb `why`, which has named the arguments.
--   ARGV[6] looks     What the earlier calls of an explanation have read. It is empty in the
--                     first call.
--   ARGV[4] limit     After `home`, a declared limit.
-- Reply: <now_us> NEXT <verb> <next_part> <next_arguments>
--    or: <now_us> <reaper> <library> <groups> [<group>]... [<worker> <lease> <json>]...
--        [<cursor>]
--    or: <now_us> <reaper> <library> <groups> [<release> <first_seen>]...
--    or: <now_us> <reaper> <library> <groups> [<owner> <refs>]... <cursor>
--    or: <now_us> <reaper> <library> <groups> [<kind> <subject> <detail>]...
--    or: <now_us> <home>
--   verb            The verb to call next.
--   next_part       The part whose key that call takes. Empty means the key of the fleet.
--   next_arguments  The arguments of that call. The last one is `looks`.
--   reaper          The name of the reaper. It is empty if there is none.
--   library         The version of the library, and its SHA-1 after a blank.
--   groups          How many groups follow.
--   group           The name of a group. If it has several parts, their number follows after a
--                   blank.
--   worker          The name of a worker.
--   lease           When the worker's lease ends, in ms since the epoch.
--   json            What the worker says about itself.
--   release         After `releases`, the name of each of the last 200 releases, the newest
--                   first.
--   first_seen      When the first worker of that release started, in ms since the epoch.
--   owner           After `declared`, the name of an owner of schedules.
--   refs            `ID/GROUP` of each schedule that the owner declares, separated by spaces. The
--                   word `emptied` comes first if its workers declare none any more.
--   kind            After `notices`, the kind of each notice that is raised and not covered.
--   subject         What that notice is about.
--   detail          What else it says.
--   home            After `home`, the first group in which a task has needed that limit. It is
--                   empty if there is none.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local notices = require 'features.fleet.notices'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local registry = require 'features.fleet.registry'
local inquiry = require 'explaining.inquiry'
local workers = require 'explaining.workers'

local WORKERS_STEP, BYTES_MAX = 1000, 524288
local OWNERS_STEP = '8' -- fields; one may have 3,000 refs
local SYNC_US = 5000000 -- how long a synchronization is given

-- Appends a page of groups to the reply, and returns the next cursor.
local function add_groups(reply, base, cursor)
    local parts = registry.parts_of_groups(base)
    local page = registry.page_of(base .. keys.GROUPS, cursor, registry.GROUPS_STEP)
    reply[4] = num(#page / 2)
    for i = 1, #page, 2 do
        reply[#reply + 1] = registry.group_told(page[i], parts)
    end
    return registry.page_end(page, cursor, #page / 2, registry.GROUPS_STEP)
end

-- Appends a page of workers with about `room` bytes to the reply, and returns the next cursor.
local function add_workers(reply, base, cursor, room)
    local page, bytes, n = registry.page_of(base .. keys.LEASES, cursor, WORKERS_STEP), 0, 0
    while 2 * n < #page and bytes < room do
        local worker, lease_end = page[2 * n + 1], page[2 * n + 2]
        local description = redis.call('HGET', base .. keys.WORKERS, worker) or '{}'
        reply[#reply + 1] = worker
        reply[#reply + 1] = lease_end
        reply[#reply + 1] = description
        bytes, n = bytes + #description, n + 1
    end
    return registry.page_end(page, cursor, n, WORKERS_STEP)
end

-- Appends the name and the time of each release to the reply, the newest first.
local function add_releases(reply, base)
    for _, text in ipairs(redis.call('ZRANGE', base .. keys.RELEASES, '0',
                                     num(registry.RELEASES_KEPT - 1), 'REV', 'WITHSCORES')) do
        reply[#reply + 1] = text
    end
end

-- Appends the workers that could not load their tasks: see fleet_heartbeat.lua.
local function add_unloaded(reply, base)
    local entries = redis.pcall('HGETALL', base .. keys.UNLOADED) -- An error has no elements.
    for i = 2, #entries, 2 do
        local n, left, worker, description = #reply, string.match(entries[i], '^(%d+) (%S+) (.*)$')
        reply[n + 1], reply[n + 2], reply[n + 3] = worker, left, description
    end
end

-- Appends some owners to the reply, each with the refs of the schedules that it declares (see
-- fleet_owner.lua), and returns the next cursor. It leaves out an owner that has just begun to
-- synchronize a new set, because those schedules may not be written yet.
local function add_declared(reply, base, cursor, now_us)
    local key = base .. keys.OWNERS
    local page = redis.call('HSCAN', key, string.match(cursor, '^%d+$') or '0', 'COUNT', OWNERS_STEP)
    local fields = page[2]
    for i = 1, #fields, 2 do
        local owner = string.match(fields[i], '^(%S+) places$')
        local stop = owner and string.find(fields[i + 1], '\n', 1, true)
        local begun = stop and string.match(redis.call('HGET', key, owner) or '', '^%d+')
        local is_emptied = begun and redis.call('HGET', key, string.format('%s emptied', owner))
        if begun and (is_emptied or math.abs(now_us - begun) >= SYNC_US) then
            reply[#reply + 1] = owner
            reply[#reply + 1] = (is_emptied and 'emptied ' or '') .. string.sub(fields[i + 1], 1, stop - 1)
        end
    end
    return page[1] ~= '0' and page[1] or ''
end

-- Makes one look for the verb why, and sends the caller back to the task's part.
local function count_serving(base, argv, now, now_us)
    local part, question = string.match(argv[4] or '', '^([^/]+)/'), inquiry.words(argv[5] or '')
    if not part or #question ~= 5 or not argv[6] then
        return redis.error_reply('INVALID pass the arguments that the verb why has named')
    end
    return {num(now_us), 'NEXT', 'why', part,
            {argv[4], 'text', inquiry.extended(argv[6], (workers.look(base, now, question)))}}
end

return function(KEYS, ARGV)
    local base, what, cursor = KEYS[1], ARGV[3] or '', ARGV[4] or ''
    local now, now_us = protocol.enter(ARGV, base)
    protocol.check_format(base)
    if what == 'serving' then
        return count_serving(base, ARGV, now, now_us)
    elseif what == 'home' then
        return {num(now_us), redis.call('HGET', base .. keys.LIMIT_HOMES, texts.limit_stored(cursor) or '') or ''}
    end
    local reply = {num(now_us), redis.call('GET', base .. keys.LEADER) or '', protocol.LIBRARY, '0'}
    local next_cursor
    if what == 'groups' then
        next_cursor = add_groups(reply, base, cursor)
    elseif what == 'workers' then
        next_cursor = add_workers(reply, base, cursor, BYTES_MAX)
    elseif what == 'releases' then
        add_releases(reply, base)
    elseif what == 'unloaded' then
        add_unloaded(reply, base)
    elseif what == 'notices' then
        notices.add_problems(reply, base, now)
    elseif what == 'declared' then
        next_cursor = add_declared(reply, base, cursor, now_us)
    elseif what == '' then -- This caller does not ask again, so it gets any number of bytes.
        add_groups(reply, base, cursor)
        add_workers(reply, base, cursor, math.huge)
    end
    reply[#reply + 1] = next_cursor
    return reply
end
