-- The order of tasks, priorities, and the markers that wake idle workers.

local first_of, levels_of, markers
do -- Lua has room for 200 names: others end with this file

local LEVELS_READ = 64      -- members of :levels that are read as they are
local LEVELS_STEP = 500     -- that are looked at in passing
local PROBE = 8             -- scores that show whether tasks share theirs

-- The first members of a sorted set up to the score `max`, and their scores. Redis 7.0
-- takes long to print a score, so a row of equal ones is read without them.
first_of = function(key, max, limit)
    local ids, scores, n = {}, {}, 0
    local has_rows = true
    while n < limit do
        local step = has_rows and limit - n > 3 * PROBE and PROBE or limit - n
        local found = redis.call('ZRANGEBYSCORE', key, '-inf', max,
                                 'WITHSCORES', 'LIMIT', num(n), num(step))
        for i = 2, #found, 2 do
            n = n + 1
            ids[n], scores[n] = found[i - 1], found[i]
        end
        if #found < 2 * step or n == limit then
            break
        end
        local score = scores[n]
        local row = redis.call('ZRANGEBYSCORE', key, '-inf', score,
                               'LIMIT', num(n), num(limit - n))
        for i = 1, #row do
            ids[n + i], scores[n + i] = row[i], score
        end
        n, has_rows = n + #row, #row >= PROBE
    end
    return ids, scores
end

-- Where tasks wait that are parked or of another priority than 0, lowest first:
-- members of :levels, each followed by its priority. There may be one for each
-- function that nobody knows, so of many only those of the functions in `known`,
-- from the index `first` on, are looked up.
levels_of = function(base, known, first)
    local key = base .. ':levels'
    local out = redis.call('ZRANGE', key, '0', num(LEVELS_READ), 'WITHSCORES')
    if #out <= 2 * LEVELS_READ then
        return out
    end
    local rank, at = 0, out
    out = {}
    while #at > 0 do
        -- By name a priority alone comes before those with a function.
        if not find(at[1], ':', 1, true) then
            out[#out + 1], out[#out + 2] = at[1], at[2]
            rank = rank + 1
        end
        local next_rank = redis.call('ZCOUNT', key, '-inf', at[2])
        -- By name those that are parked for their zone come last.
        local has_zoned = known and next_rank > rank and find(redis.call(
            'ZRANGE', key, num(next_rank - 1), num(next_rank - 1))[1], '^[^:]*z:')
        for i = first or 1, known and next_rank > rank and #known or 0 do
            for _, mark in ipairs(has_zoned and {':', 'z:'} or {':'}) do
                local parked = at[2] .. mark .. known[i]
                if redis.call('ZCARD', base .. ':queued:' .. parked) > 0 then
                    out[#out + 1], out[#out + 2] = parked, at[2]
                end
            end
        end
        rank = next_rank
        at = redis.call('ZRANGE', key, num(rank), num(rank), 'WITHSCORES')
    end
    return out
end

-- Those of parked tasks, LEVELS_STEP of them: others each time where there are
-- more. An entry whose set is empty goes (older versions left some).
local function parked_markers(base, now, marks)
    local key = base .. ':levels'
    local n = redis.call('ZCARD', key)
    local turn = math.floor(now / 1000) % math.ceil(math.max(n, 1) / LEVELS_STEP)
    for _, l in ipairs(redis.call('ZRANGE', key, num(turn * LEVELS_STEP),
                                  num((turn + 1) * LEVELS_STEP - 1))) do
        local fn = match(l, ':(.+)$')
        local score = first_score(base .. ':queued:' .. l)
        local at = base .. ':wake:' .. (fn or '')
        if not score then
            redis.call('ZREM', key, l)
        elseif fn and (not marks[at] or tonumber(score) < marks[at]) then
            marks[at] = tonumber(score)
        end
    end
end

-- The markers that idle workers are to find: key -> when what waits there is due.
markers = function(base, now)
    local marks = {}
    local queued = tonumber(first_score(base .. ':queued') or nil)
    local gate = tonumber(first_score(base .. ':gates') or nil)
    if gate and (not queued or gate < queued) then
        queued = gate
    end
    local levels = levels_of(base)
    for i = 1, #levels, 2 do
        local score = not find(levels[i], ':', 1, true)
            and tonumber(first_score(base .. ':queued:' .. levels[i]) or nil)
        if score and (not queued or score < queued) then
            queued = score
        end
    end
    parked_markers(base, now, marks)
    marks[base .. ':wake'] = queued
    marks[base .. ':wake:' .. SUSPECTS] =
        tonumber(first_score(base .. ':suspects') or nil)
    return marks
end

end
