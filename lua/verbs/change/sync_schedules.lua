-- sync_schedules: makes the schedules of an owner match the client's list. It is a procedure that
-- begins in the fleet, and takes the steps that verbs/fleet/fleet_owner.lua lists. One call handles
-- several unchanged schedules of a part. Each other schedule is a job of declaring/declaration.lua.
--
-- The state has these members, besides those that a job needs:
--   at          the index of the next schedule in the client's list
--   page        "ID GROUP BYTES" of the schedules from `at` on, as far as they have been asked for
--   moves       " ID/GROUP ..." of the refs that wanted schedules have to leave
--   removals    the same for the schedules that the owner does not want any more
--   newer       the same for the schedules that a worker with an older set leaves as they are
--   tries       how often the synchronization may still begin
--   wants_page  the last answer has the heads of the schedules that follow the page
--
-- begin generated: call
-- FLAGS:
-- Arguments: <state> [<words>]...
--   ARGV[3] state  What the earlier calls have decided. It is empty in the first call.
--   ARGV[4] words  The request, and then each answer. Each of these lists begins with its length.
-- Reply: <now_us> <verdict:DONE|CALL|ASK> <next_part> <state> <told> <asks>
--   verdict    DONE ends the procedure. With CALL and ASK, the client answers `asks`, and calls
--              again.
--   next_part  The part whose key the next call takes. Empty means the key of the fleet.
--   told       As for `declare`.
--   asks       As for `declare`.
-- Refuses: INVALID, STATE
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local procedure = require 'base.procedure'
local declaration = require 'declaring.declaration'
local sources = require 'features.schedules.sources'
local fleet_owner = require 'verbs.fleet.fleet_owner'

local concat, find, format = table.concat, string.find, string.format
local gmatch, match = string.gmatch, string.match

local OWNER, RELEASE, FLAGS, WORKER, COUNT = 4, 5, 6, 7, 8 -- in the request
local PAGE = 100
local TRIED_MAX, TRIED_BYTES = 16, 65536 -- for one call
local TRIES_MAX = 5                      -- of a worker that other synchronizations overtake
local NAMED_MAX = 5                      -- refusals in the last error
local SUPERSEDED = 'later schedules of %s have replaced these, or workers have declared one of them in '
    .. 'another group. Earlier schedules come back when a worker declares them, and no live worker has '
    .. 'later ones. To go back at once, first run: stint schedules forget --owner %s'

-- Returns all that is declared about a schedule. Redis keeps digests of these lines, so another form
-- would make replaced schedules look new. For the same reason the rule seal is left out, which changes
-- with the encryption key.
local function line_of(ref, named, meaning, stop, rules)
    rules = declaration.with_defaults(' ' .. rules, named, true)
    local start, repeats = match(rules, ' declare=(%S*)') or '', match(rules, ' repeats=%S*') or ''
    rules = format('%s%s', repeats, (string.gsub(string.gsub(rules, ' declare=%S*', ''), ' repeats=%S*', '')))
    return format('%s %s %s %s%s\n', ref, start, stop, meaning, (string.gsub(rules, 'seal=%d+', '')))
end

-- Returns the refs of the schedules, the set of their ids, and a digest of all that is declared.
-- Returns nil and an error if the list is wrong.
local function read_heads(heads)
    local refs, is_wanted, lines = {}, {}, {}
    for i, head in ipairs(heads) do
        local id, group, named, meaning, stop, rules = match(head, '^(%S+) (%S+) %d+ (%S*) (%S*) (%S*) (.*)$')
        if not declaration.is_schedule(rules, named) then
            return nil, format('INVALID %s: it has no cronline, and does not repeat', id)
        elseif is_wanted[id] then
            return nil, format('INVALID %s: two schedules have this id', id)
        end
        refs[i], is_wanted[id] = id .. '/' .. group, true
        lines[i] = line_of(refs[i], named, meaning, stop, rules)
    end
    return concat(refs, ' '), is_wanted, redis.sha1hex(concat(lines))
end

local function add_to_page(s, heads)
    for i = 1, math.min(#heads, PAGE) do
        s.page[#s.page + 1] = match(heads[i], '^%S+ %S+ %d+')
    end
end

-- Tells a caller whose set is not in force which schedules stay because workers have declared them.
local function tell_kept(p, is_wanted)
    local refs = redis.call('HGET', p.base .. keys.OWNERS, format('%s places', p.state.owner))
    for id, group in gmatch(match(refs, '^[^\n]*'), '([^/ ]+)/(%S+)') do
        if not is_wanted[id] then
            declaration.tell(p, {id = id, group = group}, 'kept')
        end
    end
end

-- Returns a refusal, if any. To one that is raised, Redis would add the script's name and line.
local function begin(p, heads)
    local s, request, moves, removals = p.state, p.request, {''}, {''}
    local refs, is_wanted, digest = read_heads(heads)
    if not refs then
        return redis.error_reply(is_wanted)
    end
    local reply = declaration.call(p, fleet_owner, 'begin', s.owner, digest, request[RELEASE],
                                   request[FLAGS], refs, request[WORKER])
    if reply.err then
        return reply
    elseif reply[2] == 'EMPTY' then
        tell_kept(p, is_wanted)
        return procedure.done(p)
    end
    s.is_superseded, s.token = reply[2] == 'SUPERSEDED', reply[3]
    for i = 4, #reply do
        table.insert(is_wanted[match(reply[i], '^[^/]*')] and moves or removals, reply[i])
    end
    s.moves, s.removals = concat(moves, ' '), concat(removals, ' ')
    s.page, s.newer = {}, ''
    add_to_page(s, heads)
    if s.token and not find(s.token, digest, 1, true) then
        tell_kept(p, is_wanted)
        if request[WORKER] ~= '' then
            s.newer = sources.in_force(redis.call('HGET', p.base .. keys.OWNERS, format('%s sources', s.owner)))
        end
    end
end

-- Tries the tasks that the client has sent, up to the first that needs further steps.
local function try_tasks(p)
    local s = p.state
    for _, words in ipairs(p.answers) do
        local id, group = match(s.page[1], '^(%S+) (%S+)')
        if s.is_superseded or not declaration.is_here(p, group, id) then
            return nil
        end
        local job = {id = id, group = group, index = s.at, old = {}}
        for old in gmatch(s.moves, ' ' .. string.gsub(id, '%p', '%%%0') .. '/(%S+)') do
            job.old[#job.old + 1] = old
        end
        s.at = s.at + 1
        table.remove(s.page, 1)
        local reply
        if find(s.newer, format(' %s/', id), 1, true) then
            declaration.tell(p, job, 'kept')
        else
            reply = declaration.try(p, job, words)
        end
        s.has_changed = reply ~= nil
        if reply then
            return reply
        end
    end
end

-- Asks for the next tasks of one part. After a change it asks for one, because the next task is
-- likely to have changed, too.
local function ask_for_tasks(p)
    local s, asks, bytes, first = p.state, {}, 0, nil
    for i = 1, math.min(#s.page, s.has_changed and 1 or TRIED_MAX) do
        local id, group, size = match(s.page[i], '^(%S+) (%S+) (%d+)')
        local part = declaration.part_of(p, group, id)
        first, bytes = first or part, bytes + size
        if i > 1 and (part ~= first or bytes > TRIED_BYTES) then
            break
        end
        asks[i] = {'task', num(s.at + i - 1)}
    end
    local after = s.at + #s.page
    if #s.page <= TRIED_MAX and after < tonumber(p.request[COUNT]) then
        s.wants_page, asks[#asks + 1] = true, {'heads', num(after), num(after + PAGE)}
    end
    return procedure.ask(p, first, asks)
end

local function go_on(p)
    local s = p.state
    if s.is_superseded and s.token and s.tries > 1 then
        -- The later set may be that of a worker with other modules, which leaves these schedules to us.
        s.tries, s.is_superseded, s.page, s.wants_page, s.at = s.tries - 1, nil, nil, nil, 0
        return procedure.ask(p, '', {{'heads', '0', p.request[COUNT]}})
    elseif s.is_superseded then
        p.told[#p.told + 1] = {'', '', 'superseded', '', '', '', format(SUPERSEDED, s.owner, s.owner), '', ''}
        return procedure.done(p)
    elseif s.page[1] then
        return ask_for_tasks(p)
    elseif s.removals ~= '' then
        local id, group, rest = match(s.removals, '^ ([^/ ]*)/?(%S*)(.*)$')
        s.removals = rest
        return declaration.remove(p, id, group)
    elseif not s.refused[1] then
        return procedure.done(p)
    elseif p.told[1] then -- An error tells nothing.
        return procedure.call(p, p.part)
    end
    return redis.error_reply(format('STATE %d of the changes were refused: %s', #s.refused,
                                    concat(s.refused, '; ', 1, math.min(#s.refused, NAMED_MAX))))
end

return function(KEYS, ARGV)
    local p = procedure.open(KEYS, ARGV)
    local s, request = p.state, p.request
    if not tonumber(request[COUNT] or '') then
        return redis.error_reply('INVALID the request is not that of a synchronization')
    elseif not s.owner then
        s.owner, s.is_dry = request[OWNER], find(' ' .. request[FLAGS], ' dry', 1, true) ~= nil
        s.parts, s.refused, s.at = {}, {}, 0
        s.tries = request[WORKER] ~= '' and find(request[FLAGS], 'from=', 1, true)
            and not find(request[FLAGS], '^rollback') and TRIES_MAX or 1
        return procedure.ask(p, '', {{'heads', '0', request[COUNT]}})
    elseif s.job then
        return declaration.step(p) or go_on(p)
    elseif not s.page then
        return begin(p, table.remove(p.answers)) or try_tasks(p) or go_on(p)
    elseif s.wants_page then
        s.wants_page = false
        add_to_page(s, table.remove(p.answers))
    end
    return try_tasks(p) or go_on(p)
end
