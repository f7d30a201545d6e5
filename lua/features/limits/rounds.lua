-- A *round* is a sorted set whose members take turns: :ready, or :turns:LIMIT
-- (features/limits/lines.lua).
--
-- A score is a *band* plus a *tag*. The band stands for a priority, and a higher priority has a
-- lower band. Each start adds a *stride* to the member's tag, so a member with half the stride
-- gets twice the turns. Each band of each set has its own *clock*, which is the tag of its first
-- ordinary member. A newcomer begins one stride after that clock, so waiting earns it no credit
-- and arriving late costs it nothing.
--
-- A tag below FIRST_TAG belongs to a *senior*, and is its age. An ordinary tag is a multiple of
-- MOVES, plus the number of times that the line has moved between limits since its last start.
--
-- A call sees a set through a table, always called `round`. It has the first members of the set
-- and the call's own changes. Nothing reaches Redis before rounds.write().
local keys = require 'base.keys'
local num = require('base.numbers').num
local is_before = require('base.ranges').is_before
local limit_state = require 'features.limits.limit_state'

local format, min = string.format, math.min

local BAND, FIRST_TAG, MOVES = 2 ^ 42, 2 ^ 41, 8
local STRIDE_MAX = 2 ^ 36
-- When a tag reaches WRAP, the tags of its band are set back by SETBACK, SETBACK_STEP at a time.
local WRAP, SETBACK, SETBACK_STEP = 2 ^ 40, 3 * 2 ^ 38, 50
local PAGE_MAX = 32
local IN_ORDER_MAX = 32 -- In a set of up to so many members, newcomers keep their order.
local GOLDEN = 0.618034

local rounds = {}

rounds.BAND, rounds.FIRST_TAG, rounds.MOVES = BAND, FIRST_TAG, MOVES
rounds.STRIDE = 2 ^ 20 -- of one start, with the weight 1
rounds.FRONT = -2 ^ 51 -- a score before all bands

-- Priorities are multiples of a half.
function rounds.band_for(priority)
    return priority == 0 and 0 or -2 * priority * BAND
end

function rounds.band_of(score)
    return score - score % BAND
end

function rounds.is_senior(score)
    return score % BAND < FIRST_TAG and score ~= rounds.FRONT
end

-- Returns the call's view of the set `key`. `page` is how many members its first read fetches.
function rounds.of(w, key, page)
    local noted = w.limits or limit_state.new(w)
    local all = noted.rounds or {}
    local round = all[key]
    if not round then
        round = {key = key, order = {}, scores = {}, changed = {}, n_read = 0, n_added = 0,
                 page = page or 2, edge = -math.huge}
        noted.rounds, all[key], all[#all + 1] = all, round, round
    end
    return round
end

-- Enters a member into round.order, which is sorted as Redis would sort it.
local function insert(round, member, score)
    local order, scores = round.order, round.scores
    local at = #order
    while at > 0 and (scores[order[at]] > score
                      or scores[order[at]] == score and is_before(member, order[at])) do
        order[at + 1], at = order[at], at - 1
    end
    order[at + 1], scores[member] = member, score
end

local function read_page(round)
    local size, order, scores = min(round.page, PAGE_MAX), round.order, round.scores
    local found = redis.call('ZRANGE', round.key, num(round.n_read), num(round.n_read + size - 1),
                             'WITHSCORES')
    local is_sorted = not order[1]
    for i = 1, #found, 2 do
        local member = found[i]
        round.edge = found[i + 1] + 0
        if scores[member] == nil and is_sorted then
            order[#order + 1], scores[member] = member, round.edge
        elseif scores[member] == nil then
            insert(round, member, round.edge)
        end
    end
    round.n_read, round.is_whole, round.page = round.n_read + size, #found < 2 * size, 2 * size
end

-- Returns the first member and its score, or nil.
function rounds.first(round)
    local order, scores = round.order, round.scores
    while not round.is_whole and (not order[1] or scores[order[1]] > round.edge) do
        read_page(round)
    end
    return order[1], order[1] and scores[order[1]]
end

-- Returns the score of a member, or a false value.
function rounds.score_of(round, member)
    local score = round.scores[member]
    if score == nil and not round.is_whole then
        return tonumber(redis.call('ZSCORE', round.key, member) or nil)
    end
    return score
end

-- Returns the first member that `fits` accepts and its score, or nil. It looks only at the first
-- PAGE_MAX members, and at those that the call has moved.
function rounds.find(round, fits)
    local stored = round.is_whole and {} or redis.call('ZRANGE', round.key, '0', num(PAGE_MAX - 1))
    local found, least
    for _, members in ipairs({round.order, stored}) do
        for _, member in ipairs(members) do
            local score = fits(member) and rounds.score_of(round, member)
            if score and score < (least or math.huge) then
                found, least = member, score
            end
        end
    end
    return found, least
end

function rounds.count(round)
    if round.is_whole then
        return #round.order
    end
    round.n_stored = round.n_stored or redis.call('ZCARD', round.key)
    return math.max(round.n_stored + round.n_added, #round.order)
end

-- Gives a member a score, or removes it if `score` is false.
function rounds.set(round, member, score)
    local order, changed = round.order, round.changed
    for i = 1, round.scores[member] and #order or 0 do
        if order[i] == member then
            table.remove(order, i)
            break
        end
    end
    if score then
        insert(round, member, score)
    else
        round.scores[member] = false
    end
    if not changed[member] then
        changed[member], changed[#changed + 1] = true, member
    end
end

-- Leaves the first member as it is, and lets the call go on as if it were not there.
function rounds.hide(round, member)
    if round.order[1] == member then
        table.remove(round.order, 1)
    end
end

-- Returns the clock of a band of the set `key`, which has n members.
local function read_clock(key, n, band)
    local clock = n > 0 and redis.call('ZRANGEBYSCORE', key, num(band + FIRST_TAG),
                                       num(band + BAND - 1), 'WITHSCORES', 'LIMIT', '0', '1')[2]
    clock = clock and clock + 0 or band + FIRST_TAG
    return clock - clock % MOVES
end

-- Returns the clock of a band, as it was when the call began.
function rounds.clock(round, band)
    round.clocks = round.clocks or {}
    round.clocks[band] = round.clocks[band] or read_clock(round.key, rounds.count(round), band)
    return round.clocks[band]
end

-- Returns the score that lies one stride after `score`, with a count of 0 moves.
function rounds.after(score, stride)
    return score - score % MOVES + math.ceil(min(stride, STRIDE_MAX) / MOVES) * MOVES
end

-- Returns the score of a newcomer in a set of n members: about one stride after the clock. A crowd
-- is spread over a stride, because as one block it would keep a high weight from its turns.
local function score_of_newcomer(clock, n, stride, now)
    local part = n < IN_ORDER_MAX and 1 - 1 / (n + 16) or 0.5 + (n + now % 1000 * 101) * GOLDEN % 1
    return rounds.after(clock, part * stride)
end

function rounds.join(round, member, band, stride, now, n_moves)
    rounds.set(round, member, (n_moves or 0)
               + score_of_newcomer(rounds.clock(round, band), rounds.count(round), stride, now))
    round.n_added = round.n_added + 1
end

-- Does what join() and write() do, for the set `key` with n members.
function rounds.add_at_once(key, n, member, band, stride, now)
    local score = score_of_newcomer(read_clock(key, n, band), n, stride, now)
    redis.call('ZADD', key, format('%d', score), member)
end

-- Sets some tags of a band back. If more remain, this returns the entry of :timers that goes on.
function rounds.set_back(base, suffix, band)
    local key, from = base .. suffix, band + FIRST_TAG + SETBACK
    local found = redis.call('ZRANGEBYSCORE', key, num(from), num(band + BAND - 1), 'WITHSCORES',
                             'LIMIT', '0', num(SETBACK_STEP))
    for i = 1, #found, 2 do
        found[i], found[i + 1] = format('%d', found[i + 1] - SETBACK), found[i]
    end
    if found[1] then
        redis.call('ZADD', key, unpack(found))
    end
    return #found == 2 * SETBACK_STEP and format('~%d %s', band, suffix)
end

local function write(base, round, now)
    local added, removed, changed, scores, wraps_at = {}, {}, round.changed, round.scores, nil
    for i = 1, #changed do
        local score = scores[changed[i]]
        if score then
            added[#added + 1], added[#added + 2] = format('%d', score), changed[i]
            wraps_at = score % BAND >= FIRST_TAG + WRAP and score or wraps_at
        else
            removed[#removed + 1] = changed[i]
        end
    end
    if added[1] then
        redis.call('ZADD', round.key, unpack(added))
    end
    if removed[1] then
        redis.call('ZREM', round.key, unpack(removed))
    end
    local following = wraps_at
        and rounds.set_back(base, string.sub(round.key, #base + 1), rounds.band_of(wraps_at))
    if following then
        redis.call('ZADD', base .. keys.TIMERS, num(now), following)
    end
end

-- Writes the changes of all sets, and forgets the views.
function rounds.write(w, now)
    local noted = w.limits or limit_state.new(w)
    for _, round in ipairs(noted.rounds or {}) do
        if round.changed[1] then
            write(w.base, round, now)
        end
    end
    noted.rounds = nil
end

return rounds
