-- Says where the lines of limits stand, and moves them. Read features/limits/limits.lua first.
-- assigning/serve.lua gives the lines their turns, and features/limits/rounds.lua explains the
-- scores.
--
-- The rule that must not break: each line with tasks stands in exactly one of these sorted sets.
--   :timers       as "=LINE", until its first task is due
--   :ready        until a worker has a look at its first task
--   :turns:LIMIT  since this limit has stopped its first task. It stays there while its tasks
--                 start, until none is due or another limit stops it
--
-- Nothing polls. A limit that may have room for its lines is *open*: it stands in :ready as
-- "+LIMIT", once for all of them. A limit is opened when a slot is freed, when its first line or
-- its settings change, and by its entry in :timers.
--
-- A line with two busy limits might never find both free at once. So a line that has moved between
-- limits as often as it has limits becomes a *senior*. It goes to the front, and enters
-- :claims:LIMIT of each of its limits, which then keep room for their oldest senior. A line that
-- may have to wait for long, or for the order of running=1, is no senior and has no claims.
-- tests/model/limits.pml checks these rules.
--
-- The lines of a function do not stand in :ready, but in its *pool*, :turns:~FUNCTION. A pool acts
-- as a limit that restricts nothing, so a worker that lacks the function skips all those lines at
-- once. If such a line gets its turn at a limit from such a worker, it returns to the pool as a
-- senior. So it keeps that turn, and each limit keeps room for only one of these lines. :leavers
-- remembers its tag at that limit, because a newcomer would lose a part of its weight.
--
-- :peers:LIMIT is the set of the lines with several keys that share the turns of that key. The lines
-- of a priority other than 0 have their own set, :peers:LIMIT^PRIORITY.
local keys = require 'base.keys'
local num = require('base.numbers').num
local ranges = require 'base.ranges'
local records = require 'base.records'
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local limit_order = require 'features.limits.limit_order'
local limit_state = require 'features.limits.limit_state'
local limit_work = require 'features.limits.limit_work'
local limits = require 'features.limits.limits'
local obstacles = require 'features.limits.obstacles'
local old_lines = require 'features.limits.old_lines'
local rounds = require 'features.limits.rounds'

local byte, find, floor, sub = string.byte, string.find, math.floor, string.sub
local STRIDE = rounds.STRIDE

local RATE_STRIDE = 2 ^ 30      -- of a start that costs a whole rate
local RATE_STRIDE_MIN = 2 ^ 13  -- A shorter stride could not be divided by a weight.
local CROWD = 16         -- With more peers than this, newcomers are spread over two strides,
local SPREAD = 0.414214  -- by multiples of this irrational number.
local LAG_MAX = 16       -- A tag is seldom so many strides after the clock.
local TOUCHES_STEP = 100 -- the budget of a call for what it has touched; the rest goes to :timers
local TIMERS_STEP = 30   -- how many entries of :timers a call takes
local LINES_STEP = 25    -- how many lines one entry *LINE looks at

local LINE, LIMIT, ALL_LINES, PARKED, SETBACK = byte('=+*-~', 1, 5) -- how entries of :timers begin

local lines = {}

function lines.ready(w, page)
    return rounds.of(w, w.base .. keys.READY, page)
end

function lines.turns_at(w, name)
    return rounds.of(w, w.base .. keys.TURNS_OF .. name)
end

-- Notes an entry of :timers for the time `at`, unless it gets an earlier one.
function lines.set_timer(w, entry, at)
    local noted = w.limits or limit_state.new(w)
    noted.timers = noted.timers or {}
    noted.timers[#noted.timers + 1], noted.timers[#noted.timers + 2] = num(at), entry
end

-- ---- Weights and strides ----------------------------------------------------------

local function peers_key(w, line, name)
    return w.base .. keys.PEERS_OF .. name .. (string.match(line.name, '%^[^~!]+') or '')
end

-- Returns a true value if a line with several keys shares the turns of its limit `name`. That is so
-- for its owner, and for each key of a NAME that has a weight. The weight of a single key does not
-- count: the key would then share its turns while its rivals do not, and so lose by its weight.
local function shares_turns(w, line, name)
    return name == line.owner
        or find(name, '/', 1, true) and limits.of(w, limits.plain_name(name)).weight
end

-- Returns the product of the weights of the line's limits. Lines that share the turns of a key
-- divide its weight, so that twenty endpoints do not give their customer twenty turns.
function lines.weight_of(w, line)
    local weight = 1
    for i = 1, #line do
        local its = limits.of(w, line[i]).weight
        if line.has_keys and shares_turns(w, line, line[i]) then
            local key = peers_key(w, line, line[i])
            redis.call('SADD', key, line.name)
            its = (its or 1) / redis.call('SCARD', key)
        end
        weight = its and weight * its or weight
    end
    return weight
end

-- Lets a line that its key `at` stops leave its part of the turns to its peers. weight_of() enters
-- it again.
function lines.stand_aside(w, line, at)
    if not line.has_keys or at == line.owner or not find(at, '/', 1, true) then
        return
    end
    for _, name in ipairs(line) do
        if name ~= at and shares_turns(w, line, name) then
            redis.call('SREM', peers_key(w, line, name), line.name)
        end
    end
end

-- Returns what a start with that cost adds to the line's tag at the limit.
function lines.stride_at(w, line, name, cost)
    local rate = limits.of(w, name).rate or 0
    return (rate > 0 and math.max(RATE_STRIDE * cost / rate, RATE_STRIDE_MIN) or STRIDE)
        / lines.weight_of(w, line)
end

function lines.stride_of(w, head, name)
    return lines.stride_at(w, head.line, name,
                           limits.of(w, name).rate and obstacles.cost_at(w, head, name))
end

-- ---- Moves ------------------------------------------------------------------------

-- Opens a limit, if lines wait there. Its entry has the best priority among them, and a turn for
-- each of them.
function lines.open(w, name, now)
    local noted = w.limits or limit_state.new(w)
    local waiting = lines.turns_at(w, name)
    local first = rounds.first(waiting)
    if first then
        local line, ready, entry = limits.parse_line(first), lines.ready(w), '+' .. name
        local score = rounds.score_of(ready, entry)
        if not score or rounds.band_of(score) > line.band then
            rounds.join(ready, entry, line.band,
                        STRIDE / lines.weight_of(w, line) / rounds.count(waiting), now)
        end
        noted.has_ready = true
    end
end

function lines.make_ready(w, line, now)
    local noted = w.limits or limit_state.new(w)
    rounds.join(line.pool and lines.turns_at(w, line.pool) or lines.ready(w), line.name, line.band,
                STRIDE / lines.weight_of(w, line), now)
    if line.pool then
        lines.open(w, line.pool, now)
    end
    noted.has_ready = true
end

-- Gives a line claims with that rank on all its limits. With false, it takes them away, and opens
-- the limits that have kept room for the line.
function lines.set_claims(w, line, rank, now)
    for _, name in ipairs((line[2] or line.pool) and line or {}) do
        local claims = rounds.of(w, w.base .. keys.CLAIMS_OF .. name)
        if rank or rounds.score_of(claims, line.name) then
            rounds.set(claims, line.name, rank)
            obstacles.contest(w, name)
            if not rank then
                lines.open(w, name, now)
            end
        end
    end
end

-- Puts away a line that has left :ready and :turns, because no task of it can start before `due`.
-- Without `due`, the line is empty.
function lines.put_away(w, line, due)
    local noted = w.limits or limit_state.new(w)
    for _, name in ipairs(line.has_keys and line or {}) do
        local key, plain_key = peers_key(w, line, name), w.base .. keys.PEERS_OF .. name
        writer.put(w, 'SREM', key, line.name)
        if key ~= plain_key then -- Release 0.4.0 has only that set.
            writer.put(w, 'SREM', plain_key, line.name)
        end
    end
    if line.pool then
        writer.put(w, 'HDEL', w.base .. keys.LEAVERS, line.name)
    end
    if due then
        lines.set_timer(w, '=' .. line.name, due)
    else
        noted.empty_lines = noted.empty_lines or {}
        noted.empty_lines[#noted.empty_lines + 1] = line.name
    end
end

-- Returns the tag with which a line has left the limit for its pool, or nil. The tag is at most one
-- round before the clock, and no later than that of a newcomer.
local function former_tag(w, head, name)
    local line, waiting = head.line, lines.turns_at(w, name)
    local text = redis.call('HGET', w.base .. keys.LEAVERS, line.name)
    local at, tag = string.match(text or '', '^(%S+) (%S+)$')
    if at ~= name or rounds.count(waiting) == 0 then
        return at == name and tag + 0 or nil
    end
    local clock, stride = rounds.clock(waiting, line.band), lines.stride_of(w, head, name)
    return math.max(math.min(tag + 0, rounds.after(clock, stride)),
                    rounds.after(clock, -stride * lines.weight_of(w, line)))
end

-- Lets a line wait at the limit `name`, which stops its first task for that reason. The caller has
-- taken the line out of its former set.
function lines.wait_at(w, head, name, reason, now)
    local line, waiting, limit = head.line, lines.turns_at(w, name), limits.of(w, name)
    local was_senior = head.rank and rounds.is_senior(head.rank)
    local n_moves = was_senior and #line
        or head.rank and head.at ~= line.pool and head.rank % rounds.MOVES + 1 or 0
    local may_last = limit.running == 1 or limit.closed_by or reason == 'hold'
    if (was_senior or name == line.pool or line[2] and n_moves >= #line) and not may_last then
        local rank = was_senior and head.rank or line.band + now % rounds.FIRST_TAG
        rounds.set(waiting, line.name, rank)
        lines.set_claims(w, line, rank, now)
        if name == line.pool and not was_senior and head.rank ~= rounds.FRONT then
            local tag = rounds.after(head.rank, lines.stride_of(w, head, head.at))
            writer.put(w, 'HSET', w.base .. keys.LEAVERS, line.name, head.at .. ' ' .. num(tag))
        end
    elseif limit.running == 1 and line.keeps_place then
        rounds.set(waiting, line.name, rounds.FRONT)
    else
        local tag = line.pool and head.at == line.pool and former_tag(w, head, name)
        -- Many peers have long strides. As one block, they would get their turns in bursts.
        local spread = line.has_keys and lines.weight_of(w, line) < 1 / CROWD
            and 2 * (rounds.count(waiting) * SPREAD % 1) or 1
        rounds.join(waiting, line.name, line.band, spread * lines.stride_of(w, head, name), now,
                    math.min(n_moves, #line))
        if tag then
            rounds.set(waiting, line.name, tag)
            writer.put(w, 'HDEL', w.base .. keys.LEAVERS, line.name)
        end
    end
    if was_senior and may_last then
        lines.set_claims(w, line, false, now)
    end
    obstacles.contest(w, name)
    for _, other in ipairs(limit.session and line[2] and obstacles.awaits_children(w, name) and line or {}) do
        if other ~= name and limits.of(w, other).running == 1 then -- Later tasks may pass it there now.
            lines.open(w, other, now)
        end
    end
    local is_full = reason == 'running' and not limit.rate
    if not is_full and (limit.running == 1 or line.is_waking and limit.rate
                        or rounds.first(waiting) == line.name) then
        lines.open(w, name, now) -- Its turn finds out whether and when it has room.
    else
        lines.stand_aside(w, line, name)
    end
end

-- Returns the limit or pool at which a line waits, and its score there, or nil.
function lines.place_of(w, line)
    for i = 1, #line + (line.pool and 1 or 0) do
        local name = line[i] or line.pool
        local rank = rounds.score_of(lines.turns_at(w, name), line.name)
        if rank then
            return name, rank
        end
    end
end

-- Returns the line that gets the turn of a limit, and its score there. That is the first line,
-- unless running=1 lets only the first task in the limit's order start.
function lines.next_at(w, name)
    local waiting = lines.turns_at(w, name)
    local first, rank = rounds.first(waiting)
    if first and rank ~= rounds.FRONT and limits.of(w, name).running == 1
        and rounds.count(waiting) > 1 then
        local id = obstacles.first_in_order(w, name)
        local text = id and redis.call('HGET', w.base .. keys.STATE, id)
        local line = text and limit_order.line_of(records.decode(text))
        local its_rank = line and rounds.score_of(waiting, line)
        if its_rank then
            return limits.parse_line(line), its_rank
        end
    end
    return first and limits.parse_line(first), rank
end

local function is_waking(name)
    return sub(name, -2) == '!!'
end

-- Returns a line that may pass the line `first`, which the limit stops, and its score there, or nil.
-- No rate holds a workflow that wakes, so it must not wait behind a line that the rate holds.
function lines.waking_behind(w, name, first)
    if limits.of(w, name).rate and not first.is_waking then
        local found, rank = rounds.find(lines.turns_at(w, name), is_waking)
        return found and limits.parse_line(found), rank
    end
end

-- Lets the turn of a line follow what its run has really cost at the limit.
local function correct_tag(w, line, name, booked, spent)
    local waiting = lines.turns_at(w, name)
    local rank = rounds.score_of(waiting, line.name)
    if rank and rank >= line.band + rounds.FIRST_TAG then
        local more = lines.stride_at(w, line, name, spent) - lines.stride_at(w, line, name, booked)
        rounds.set(waiting, line.name,
                   math.max(rounds.after(rank, more), rounds.clock(waiting, line.band)))
    end
end

-- ---- What calls have touched, and what :timers brings up ----------------------------

-- Returns true if the line's tag is from a rate that has been lifted or raised. Its strides were so
-- much longer that other lines might pass it a thousand times. A costly start also leaves a line
-- behind, so at a rate this counts only after a change of the settings.
local function is_left_behind(w, head, at, rank)
    local noted = w.limits or limit_state.new(w)
    local line = head.line
    if limits.of(w, at).rate and not noted.has_new_settings then
        return false
    end
    local _, first = rounds.first(lines.turns_at(w, at))
    local is_comparable = rounds.band_of(first) == line.band and not rounds.is_senior(first)
    local lag = rank - (is_comparable and first or rounds.clock(lines.turns_at(w, at), line.band))
    return (limits.of(w, at).rate or lag > LAG_MAX * STRIDE)
        and lag > LAG_MAX * lines.stride_of(w, head, at)
end

-- Returns true if the line's score at the limit no longer fits the settings of its limits.
local function is_misplaced(w, head, at, rank, now)
    local line, is_strict = head.line, limits.of(w, at).running == 1
    if not rounds.is_senior(rank) then
        return (rank == rounds.FRONT) ~= (is_strict and line.keeps_place == true)
            or not is_strict and is_left_behind(w, head, at, rank)
    end
    for _, name in ipairs(line) do
        if limits.of(w, name).closed_by or obstacles.held_until(w, name, now) then
            return true
        end
    end
    return is_strict
end

-- Puts a line where it belongs, after its first task or the settings have changed. Returns what
-- that has cost.
local function reconsider(w, name, now)
    local line, key = limits.parse_line(name), w.base .. keys.LINES
    local head = obstacles.head_of(w, line)
    local is_due = head and head.score < now + 1
    if head then
        line_badge.ensure(w)
    end
    local is_new = head and redis.call('ZADD', key, '0', name) == 1
    local at, rank, is_ready
    if is_new then
        limits.note_if_unset(w, line, now)
    else
        at, rank = lines.place_of(w, line)
        is_ready = rounds.score_of(lines.ready(w), name)
    end
    local stays = at and is_due and not is_ready and not is_misplaced(w, head, at, rank, now)
    if at and not stays then
        rounds.set(lines.turns_at(w, at), name, false)
    end
    if not is_new and not stays then
        lines.set_claims(w, line, false, now)
        redis.call('ZREM', w.base .. keys.TIMERS, '=' .. name)
    end
    if at then
        lines.open(w, at, now)
    end
    if not is_due then
        if is_ready then
            rounds.set(lines.ready(w), name, false)
        end
        lines.put_away(w, line, head and floor(head.score))
    elseif not stays and not is_ready then
        lines.make_ready(w, line, now)
    end
    return is_new and 1 or 1 + 2 * #line
end

-- Reconsiders the next lines whose names come after `after`, and leaves an entry for the rest.
local function reconsider_all(w, after, now)
    local noted = w.limits or limit_state.new(w)
    local key, cost = w.base .. keys.LINES, 1
    local rank, is_there = ranges.rank_of(key, '0', after)
    rank = rank + (is_there and 1 or 0)
    local names = redis.call('ZRANGE', key, num(rank), num(rank + LINES_STEP - 1))
    noted.has_new_settings = true
    for _, name in ipairs(names) do
        cost = cost + reconsider(w, name, now)
    end
    noted.has_new_settings = nil
    if #names == LINES_STEP then
        lines.set_timer(w, '*' .. names[#names], now)
    end
    return cost
end

-- Handles one entry, as limit_state.touch() lists them. Returns what that has cost.
local function handle(w, entry, now)
    local kind, rest = byte(entry), sub(entry, 2)
    if kind == LINE then
        return reconsider(w, rest, now)
    elseif kind == ALL_LINES then
        return reconsider_all(w, rest, now)
    elseif kind == LIMIT then
        lines.open(w, rest, now)
        local held_until = limits.tidy_hold(w, rest, now)
        if held_until then
            lines.set_timer(w, entry, held_until)
        end
        return 3
    end
    local following
    if kind == SETBACK then
        local band, suffix = string.match(rest, '^(%S+) (.*)$')
        rounds.write(w, now)
        following = rounds.set_back(w.base, suffix, band + 0)
    else
        following = old_lines.convert_some(w, rest)
    end
    if following then
        lines.set_timer(w, following, now)
    end
    return TOUCHES_STEP
end

-- Writes where the lines stand now, and wakes a worker for the first thing to do.
function lines.write(w, now)
    local noted = w.limits or limit_state.new(w)
    local base, timers = w.base, noted.timers or {}
    rounds.write(w, now)
    obstacles.forget(w)
    if noted.empty_lines then
        redis.call('ZREM', base .. keys.LINES, unpack(noted.empty_lines))
    end
    if timers[1] then -- assign looks at timers only in a group that has the badge.
        line_badge.ensure(w)
    end
    for i = 1, #timers, 1000 do -- unpack() fails on very long lists
        redis.call('ZADD', base .. keys.TIMERS, 'LT', unpack(timers, i, math.min(i + 999, #timers)))
    end
    if w.verb ~= 'assign' then -- assign sets the marker by what it leaves.
        for i = 1, #timers, 2 do
            writer.wake(w, timers[i] + 0)
        end
        if noted.has_ready then
            writer.wake(w, now)
        end
    end
    noted.timers, noted.empty_lines, noted.has_ready, noted.has_moved_lines = nil, nil, nil, true
end

-- Handles entries as far as the budget goes, and leaves the others to :timers.
local function handle_all(w, entries, budget, now)
    for _, entry in ipairs(entries) do
        if budget > 0 then
            budget = budget - handle(w, entry, now)
        else
            if byte(entry) == LINE then
                line_badge.ensure(w)
                if redis.call('ZADD', w.base .. keys.LINES, '0', sub(entry, 2)) == 1 then
                    limits.note_if_unset(w, limits.parse_line(sub(entry, 2)), now)
                end
            end
            lines.set_timer(w, entry, now)
        end
    end
end

-- Opens the limits in the list `names`, whose slots the call has given back.
local function open_freed(w, names, now)
    for _, name in ipairs(limit_work.are_awaited(w.base, names) and names or {}) do
        if limits.of(w, name).running then
            lines.open(w, name, now)
        end
    end
end

-- Follows the changes of a call, which are in Redis by now.
function lines.follow(w, now)
    local noted = w.limits or limit_state.new(w)
    if noted.rounds or noted.timers or noted.empty_lines then
        lines.write(w, now)
    end
    local touched, opened, corrections = noted.touched, noted.opened, noted.corrections
    noted.touched, noted.opened, noted.corrections = nil, nil, nil
    for _, correction in ipairs(corrections or {}) do
        correct_tag(w, unpack(correction))
    end
    if opened then
        open_freed(w, opened, now)
    end
    if touched then
        handle_all(w, touched, TOUCHES_STEP, now)
    end
    if noted.rounds or noted.timers or noted.empty_lines then
        lines.write(w, now)
    end
    if w.order[1] then
        writer.write(w)
    end
end

-- Gives a line its place at once, for a call without a writer. The line has a task that is due, and
-- the caller sets the marker.
function lines.enter(w, name, now)
    w.wakes = {}
    reconsider(w, name, now)
    lines.write(w, now)
end

-- Returns some of the due entries of :timers, for run_timers().
function lines.due_timers(base, now)
    return redis.call('ZRANGEBYSCORE', base .. keys.TIMERS, '-inf', num(now), 'LIMIT', '0',
                      num(TIMERS_STEP + 1))
end

-- Takes due entries out of :timers and handles them. If very many are due, half of those that a
-- call takes are the newest. Otherwise a million lines would delay every other limit. Returns the
-- ids of the parked tasks whose time has come, and leaves their entries.
function lines.run_timers(w, due, now)
    local key, at, parked, entries = w.base .. keys.TIMERS, num(now), {}, {}
    local newest = due[TIMERS_STEP + 1] and redis.call('ZRANGE', key, at, '-inf', 'BYSCORE', 'REV',
                                                       'LIMIT', '0', num(TIMERS_STEP / 2))
    for i = 1, newest and TIMERS_STEP or #due do
        local entry = not newest and due[i] or i % 2 == 0 and newest[i / 2] or due[(i + 1) / 2]
        if byte(entry) == PARKED then
            parked[#parked + 1] = sub(entry, 2)
        else
            entries[#entries + 1] = entry
        end
    end
    local budget, n = 2 * TOUCHES_STEP, 0
    while budget > 0 and entries[n + 1] do
        budget, n = budget - handle(w, entries[n + 1], now), n + 1
    end
    if n > 0 then
        redis.call('ZREM', key, unpack(entries, 1, n))
    end
    return parked
end

return lines
