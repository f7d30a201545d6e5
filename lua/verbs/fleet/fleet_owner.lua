-- fleet_owner: begins or ends the synchronization of an owner's schedules. KEYS[1] is the base of
-- the fleet. No script can touch two groups, so sync_schedules takes these steps, and
-- so do clients of the previous release:
--   1. begin. The fleet notes the *ref* of each schedule, which is its id and its group. It returns
--      a token, and the refs that the owner has had before and does not want any more.
--   2. It declares each schedule with queue_task, and passes that token.
--   3. It calls retire_schedule for each unwanted ref (features/schedules/owners.lua).
--   4. end. The fleet forgets the refs that are empty.
-- A ref is noted before a schedule is written there, and forgotten only after the schedule is
-- gone. So if a client dies, the next one finds all that is left.
--
-- A set that is older than the one in force is ignored, unless the workers that have declared that
-- one are all gone (features/schedules/declarers.lua). A set keeps its age when it comes back in
-- this way. A worker's set also replaces a newer one that no worker has declared.
--
-- While live workers declare the set in force, a caller that is no worker is a *guest*. It may have
-- loaded only a part of the application. So it creates and changes schedules, but moves none, and
-- removes none of the workers'. Their set stays in force, and the guest uses its token. A
-- caller that lists schedules from its modules is a guest also when those workers are gone, and it
-- removes nothing at all.
--
-- Workers of different kinds keep each other's schedules (features/schedules/sources.lua). If the
-- set in force is that of another kind, an older set is applied beside it, but for the schedules
-- that both have.
--
-- The hash :owners has these fields for each owner:
--   NAME         "TOKEN SEEN...". TOKEN is that of the last synchronization. Each SEEN identifies a
--                set of schedules and a release that the owner has had, the newest first. Each set
--                is also noted without a release, because no name is not a new name
--   NAME places  "ID/GROUP ...". A line feed follows the refs that the owner declares, unless an
--                older version has written the field
--   NAME sources which kinds of workers have declared which refs
--   NAME emptied exists if the last worker to begin has declared no schedule, and so has kept them all
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS:
-- Arguments: begin <owner> <digest> <release> <flags> <refs> [<worker>]
--        or: end <owner> <token> <refs>
--        or: forget <owner>
--   ARGV[4] owner    The name of the owner.
--   ARGV[5] digest   Up to 40 hexadecimal digits that are equal for equal sets of schedules.
--   ARGV[6] release  The name of the release that declares the schedules. It may be empty.
--   ARGV[7] flags    Any of these words. `rollback` applies a set even if a later one has
--                    replaced it. `empty` allows an empty set to remove all schedules. `dry`
--                    changes nothing. `from=MODULE,...;MODULE,...` says that the caller lists the
--                    schedules of its functions. It names the modules that have asked for that,
--                    and then those that the process was started with.
--   ARGV[6] refs     `ID/GROUP` of schedules, separated by spaces. For `begin` these are all that
--                    the owner wants, and for `end` those that are gone.
--   ARGV[9] worker   The name of the worker whose code declares the schedules, if any. When all
--                    workers of a set are gone, older sets apply again, and the workers of those
--                    get the command `declare`.
--   ARGV[5] token    Identifies the synchronization.
-- Reply: <now_us> <verdict:OK|SUPERSEDED|EMPTY> [<token> [<ref>]...]
--   verdict  SUPERSEDED means that a later set of schedules has replaced this one, and that
--            nothing has changed. EMPTY means that a worker declares no schedule without the flag
--            `empty`, so that all schedules stay.
--   ref      `ID/GROUP` of a schedule that the owner has had, and does not want there any more.
-- Refuses: INVALID, NOTFOUND, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local put_first = require('base.seen').with_first
local declarers = require 'features.schedules.declarers'
local owners = require 'features.schedules.owners'
local sources = require 'features.schedules.sources'

local concat, find, gmatch, match = table.concat, string.find, string.gmatch, string.match

local identity_of = declarers.identity_of

local OWNERS_MAX = 1000
local SCHEDULES_MAX = 1000
local REFS_MAX = 3 * SCHEDULES_MAX
local SEEN_MAX = 200 -- two for each of 100 sets

local function words_of(text)
    local words = {}
    for word in gmatch(text or '', '%S+') do
        words[#words + 1] = word
    end
    return words
end

local function read_owner(base, name)
    local key = base .. keys.OWNERS
    local found = redis.call('HMGET', key, name, name .. ' places', name .. ' sources')
    local generation, digest, seen = match(found[1] or '', '^(%d+)%.(%x+)(.*)$')
    return {base = base, key = key, name = name, generation = generation, digest = digest,
            seen = seen or '', refs = found[2] or '', sources = found[3] or ''}
end

-- Returns the refs in the text `refs` that are not in the text `but`.
local function without(refs, but)
    local is_listed, others = {}, {}
    for ref in gmatch(but, '%S+') do
        is_listed[ref] = true
    end
    for ref in gmatch(refs, '%S+') do
        others[#others + 1] = not is_listed[ref] and ref or nil
    end
    return others
end

-- Returns the refs that the set in force declares, and the line feed behind them.
local function head_of(owner)
    return match(owner.refs, '^[^\n]*\n') or ''
end

-- Returns true if a schedule in the text `wanted` has one of the refs `others`.
local function has_move(wanted, others)
    local is_elsewhere = {}
    for _, ref in ipairs(others) do
        is_elsewhere[match(ref, '^[^/]*')] = true
    end
    for id in gmatch(wanted, '([^/ ]+)/') do
        if is_elsewhere[id] then
            return true
        end
    end
    return false
end

local function with_first(identity, list)
    return put_first(identity, list, SEEN_MAX)
end

local function write_owner(owner, token, seen, refs)
    redis.call('HSET', owner.key, owner.name, token .. seen, owner.name .. ' places', refs,
               owner.name .. ' sources', owner.sources)
end

-- Returns the text of the error if the synchronization must not begin, or nil.
local function refusal_of(owner, wanted, kept, others, flags)
    if #wanted + #kept > SCHEDULES_MAX then
        return 'INVALID an owner can have at most ' .. num(SCHEDULES_MAX) .. ' schedules'
    elseif #wanted + #kept + #others > REFS_MAX then
        return 'STATE too many earlier schedules of this owner have yet to be removed'
    elseif #wanted == 0 and #others > 0 and not flags.empty and not flags.dry then
        return 'INVALID no schedule is declared, which would remove all schedules of this owner. '
            .. 'If you want that, pass allow_empty (allowEmpty in Node.js)'
    elseif not owner.digest and redis.call('HLEN', owner.key) >= 3 * OWNERS_MAX then
        return 'STATE there are too many owners'
    end
end

local steps = {}

function steps.begin(owner, argv, now_us, now)
    local digest, release, flags = argv[5], argv[6], {}
    if #argv < 8 or #argv > 9 or not owners.is_token('1.' .. digest)
        or find(argv[8], '[^%w_.:/ -]') then
        return redis.error_reply('INVALID a digest or a ref is malformed')
    end
    for flag in gmatch(argv[7], '%S+') do
        flags[flag] = true
    end
    local identity, worker = identity_of(digest, release), argv[9] or ''
    local is_known = not flags.rollback and find(owner.seen, identity, 1, true)
    local is_other, others = digest ~= owner.digest, without(owner.refs, argv[8])
    local are_alive = declarers.are_alive(owner.base, owner.name, now, worker)
    local kind = match(argv[7], 'from=(%S+)')
    local is_import = kind and worker == '' and are_alive ~= nil and not flags.rollback
    local is_guest = (are_alive and worker == '' or is_import) and owner.digest
    local is_old = is_known and is_other and not declarers.is_newer(identity, owner.digest, owner.seen)
        and (are_alive or are_alive == nil and worker == '')
    local lines, kept, is_apart = '', '', false
    if kind and worker ~= '' then
        is_apart = sources.is_apart(owner.sources, kind, argv[8])
        lines, kept = sources.with_worker(owner.sources, kind, argv[8], is_old)
    end
    if is_old and not is_apart or is_guest and is_other and has_move(argv[8], others) then
        if worker ~= '' and not flags.dry then
            declarers.note(owner.base, owner.name, worker, digest .. identity, false, now)
        end
        return {num(now_us), 'SUPERSEDED'}
    end
    local head, tail = argv[8] .. kept .. '\n', ''
    if is_guest then
        head = head_of(owner)
        tail = concat(without(argv[8], head), ' ') .. ' '
    else
        owner.sources = lines
    end
    others = without(concat(others, ' '), head)
    if worker ~= '' and argv[8] == '' and others[1] and not flags.empty and not flags.dry then
        redis.call('HSET', owner.key, owner.name .. ' emptied', '1')
        if are_alive then -- It declares again when those workers have gone.
            declarers.note(owner.base, owner.name, worker, digest .. identity, false, now)
        end
        return {num(now_us), 'EMPTY'}
    end
    local refusal = refusal_of(owner, words_of(argv[8]), words_of(kept), others, flags)
    if refusal then
        return redis.error_reply(refusal)
    end
    local stays = is_guest or is_old or not is_other
    local token = stays and owner.generation .. '.' .. owner.digest
        or num(math.max(tonumber(owner.generation or 0) + 1, now_us)) .. '.' .. digest
    if not flags.dry then
        local seen = is_known and owner.seen
            or with_first(identity, with_first(identity_of(digest, ''), owner.seen))
        write_owner(owner, token, seen, head .. tail .. concat(others, ' '))
        redis.call('HDEL', owner.key, owner.name .. ' emptied')
        if not stays then
            declarers.clear(owner.base, owner.name)
        end
        if worker ~= '' then
            declarers.note(owner.base, owner.name, worker, digest .. identity, not is_old, now)
        end
    end
    return {num(now_us), 'OK', token, unpack(is_import and {} or others)}
end

steps['end'] = function(owner, argv, now_us)
    if not owner.digest or argv[5] ~= owner.generation .. '.' .. owner.digest then
        return {num(now_us), 'SUPERSEDED'}
    end
    local head = head_of(owner)
    local left = without(owner.refs, head .. ' ' .. argv[6])
    write_owner(owner, argv[5], owner.seen, head .. concat(left, ' '))
    return {num(now_us), 'OK'}
end

-- The set that is in force stays known. Otherwise its workers would undo a rollback. It gets a new
-- generation, in case the groups have seen a later one that the fleet has lost.
function steps.forget(owner, _, now_us, now)
    if not owner.digest then
        return redis.error_reply('NOTFOUND no such owner')
    elseif find(owner.refs, '%S') then
        local newest = match(owner.seen, '^ %x+')
        owner.sources = ''
        if not declarers.are_alive(owner.base, owner.name, now) then
            declarers.clear(owner.base, owner.name)
        end
        write_owner(owner, num(math.max(owner.generation + 1, now_us)) .. '.' .. owner.digest,
                    with_first(newest, identity_of(owner.digest, '')), owner.refs)
    else
        redis.call('HDEL', owner.key, owner.name, owner.name .. ' places', owner.name .. ' sources',
                   owner.name .. ' emptied')
        declarers.clear(owner.base, owner.name)
    end
    return {num(now_us), 'OK'}
end

return function(KEYS, ARGV)
    local now, now_us = protocol.enter(ARGV, KEYS[1])
    local step, name = steps[ARGV[3]], ARGV[4]
    if not step then
        return redis.error_reply('INVALID the step is begin, end or forget')
    elseif not owners.is_name(name) then
        return redis.error_reply('INVALID the name of an owner must be 1 to 64 of A-Za-z0-9_.:-')
    end
    return step(read_owner(KEYS[1], name), ARGV, now_us, now)
end
