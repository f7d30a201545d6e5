-- The phase of assign that gives the lines of limits their turns (features/limits/lines.lua).
--
-- A *look* tests all limits of a line's first task. The task then takes all its slots and goes to
-- assigning/hand_out.lua, or the line moves to the limit that stops it. Like all phases, this one
-- only notes its writes. So noted.line_offsets says how many tasks the call has taken from a line.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local writer = require 'base.writer'
local line_badge = require 'task.line_badge'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local limit_homes = require 'features.limits.limit_homes'
local limits = require 'features.limits.limits'
local lines = require 'features.limits.lines'
local obstacles = require 'features.limits.obstacles'
local old_lines = require 'features.limits.old_lines'
local rounds = require 'features.limits.rounds'
local slot_return = require 'features.limits.slot_return'
local slot_taking = require 'features.limits.slot_taking'
local hand_out = require 'assigning.hand_out'

local byte, ceil, floor, min = string.byte, math.ceil, math.floor, math.min
local STRIDE = rounds.STRIDE

local LOOKS_MAX = 100 -- the budget of a call. A look costs 1 for each limit of its line
-- A line may take a part of the worker's room at once, and pays for each task.
local TOGETHER_PART, TOGETHER_MAX = 8, 8
local SKIP_COST = 0.1 -- what it costs of that budget to skip the pool of a function
local PLUS = byte('+')

local serve = {}

-- Lets parked holders keep their slots for another while if a worker can still run them. The others
-- give them back. A workflow whose other branch is due stops waiting for the limits of its step.
local function check_holders(w, ids, now)
    local bytes = 0
    for _, id in ipairs(ids) do
        local r, task = reads.look_up(w.base, id)
        local is_holder = r and r.status == 'QUEUED' and r.parked and r.slot
        local worker = is_holder and slot_return.worker_for(w, r, task, now)
        if r and r.own_limits and r.status == 'QUEUED' and tonumber(r.wanted_until or now + 1) <= now then
            moves.leave(w, id, r, task)
            r.wanted_until = '0'
            moves.requeue(w, id, r, r.next, task)
        elseif worker then
            slot_return.seek(w, id, r, worker, now)
        elseif is_holder then
            r.sought_by = nil
            moves.requeue(w, id, r, r.next, task)
        elseif r and r.own_limits and r.status == 'QUEUED' and r.wanted_until then
            lines.set_timer(w, '-' .. id, r.wanted_until + 0)
        end
        writer.put(w, 'ZREM', w.base .. keys.TIMERS, '-' .. id)
        bytes = bytes + #(task or '')
        if bytes > bounds.ROOM then
            break
        end
    end
end

-- Does the work on lines that has become due. It has a writer of its own, so the later phases find
-- its results in Redis. Sets a.ready if lines may have tasks for the worker.
function serve.prepare(a)
    if not (line_badge.read(a.base) or old_lines.begin(a.w, a.now)) then
        a.has_more = true
        return
    end
    local due = lines.due_timers(a.base, a.now)
    if due[1] then
        local w = hooks.writer(a.base, 'assign')
        w.has_badge = true
        check_holders(w, lines.run_timers(w, due, a.now), a.now)
        writer.flush(w, a.now)
    end
    a.w.has_badge, a.n_looks = true, 0
    a.together = math.max(min(floor(a.n_wanted / TOGETHER_PART), TOGETHER_MAX), 1)
    a.ready = a.n_wanted > 0 and lines.ready(a.w, ceil(a.n_wanted / a.together) + 1)
end

-- Reads the first tasks that the call has left in a line. Returns the ids of up to `most` + 1 that
-- are due, their scores as far as they were read, and when the next one is due if that is later.
local function read_line(a, line, most)
    local key, offsets = a.base .. keys.LINE_OF .. line.name, a.w.limits.line_offsets
    local offset, ids, scores = offsets and offsets[line.name] or 0, {}, {}
    if most > 1 and limits.of(a.w, line[1]).running ~= 1 then -- Redis is slow to print scores.
        ids = redis.call('ZRANGEBYSCORE', key, '-inf', '(' .. num(a.now + 1), 'LIMIT', num(offset),
                         num(most + 1))
    end
    local found = #ids <= most
        and redis.call('ZRANGE', key, num(offset + #ids), num(offset + most), 'WITHSCORES')
    for i = 1, found and #found or 0, 2 do
        if found[i + 1] + 0 >= a.now + 1 then
            return ids, scores, floor(found[i + 1])
        end
        ids[#ids + 1], scores[#ids + 1] = found[i], found[i + 1]
    end
    return ids, scores
end

-- Hands out the first n of the tasks `ids`. Returns how many of them have left the line, the time
-- until which the next one blocks it, if it does, and whether that one waits for another worker.
local function hand_out_first(a, line, ids, scores, n)
    local w, due = a.w, {ids = {unpack(ids, 1, n)}, scores = scores, line = line}
    local n_gone = hand_out.page(a, due)
    if n_gone > 0 then
        slot_taking.leave_line(w, line, ids, n_gone)
        local noted = w.limits
        noted.line_offsets = noted.line_offsets or {}
        noted.line_offsets[line.name] = (noted.line_offsets[line.name] or 0) + n_gone
    end
    return n_gone, due.blocked_until, due.is_for_others
end

-- Returns true if the worker collects tasks of another function than that of the task.
local function is_passed_over(a, id)
    local task = a.collects and (reads.small_task(a.base, id) or '')
    return task and string.find(task, a.argv[7] .. ' ', 1, true) ~= 1
end

-- Looks at a line, which stands in :ready, or at the limit `at` with the score `rank`. Returns a
-- word, how many tasks have left the line, and the head of the first:
--   'on'     the line has further tasks that are due
--   'gone'   the caller has to take the line out of its set
--   'stays'  `at` stops it
--   'later'  this call cannot go on with it
--   'skip'   `at` is its pool, and only other workers have the function
local function look(a, line, at, rank, room)
    local w, now = a.w, a.now
    local most = line[2] and 1 or min(a.together, room)
    local ids, scores, later = read_line(a, line, most)
    local head = {line = line, id = ids[1], score = scores[1] and scores[1] + 0, at = at,
                  rank = rank}
    local n, blocked_until = 0, nil
    a.n_looks = a.n_looks + #line
    if head.id then
        local name, reason, room_at = obstacles.find(w, head, now)
        if w.limits.homeless then
            limit_homes.note_needs(w, a.worker)
        end
        if name and name == at then
            if room_at then
                lines.set_timer(w, '+' .. at, room_at)
            end
            lines.stand_aside(w, line, at)
            return 'stays', 0
        elseif name then
            lines.wait_at(w, head, name, reason, now)
            return 'gone', 0
        elseif is_passed_over(a, head.id) then
            return 'later', 0
        end
        local is_for_others
        n, blocked_until, is_for_others = hand_out_first(
            a, line, ids, scores, obstacles.count_together(w, line, min(most, #ids)))
        if n == 0 and is_for_others and at == line.pool then
            return 'skip', 0
        elseif n == 0 and is_for_others then
            lines.wait_at(w, head, line.pool, nil, now)
            return 'gone', 0
        elseif n == 0 and not blocked_until then
            return 'later', 0
        end
    end
    if rank and rounds.is_senior(rank) then
        lines.set_claims(w, line, false, now)
    end
    if ids[n + 1] and not blocked_until then
        return 'on', n, head
    end
    lines.put_away(w, line, blocked_until or later)
    return 'gone', n
end

-- Gives the turn of an open limit to a line that waits there. Returns the word of the look, and
-- the stride of the limit's entry in :ready.
local function look_at_limit(a, name, room)
    local w, waiting = a.w, lines.turns_at(a.w, name)
    local line, rank = lines.next_at(w, name)
    local word, n, head = look(a, line, name, rank, room)
    if word == 'stays' then
        line, rank = lines.waking_behind(w, name, line)
        if line then
            word, n, head = look(a, line, name, rank, room)
        end
    end
    local stride = n > 0 and n * STRIDE / lines.weight_of(w, line) / rounds.count(waiting) or 0
    if word == 'gone' then
        rounds.set(waiting, line.name, false)
    elseif word == 'on' and rank ~= rounds.FRONT then
        rounds.set(waiting, line.name,
                   rounds.after(rounds.is_senior(rank) and rounds.clock(waiting, line.band) or rank,
                                n * lines.stride_of(w, head, name)))
    end
    if word == 'later' or word == 'skip' then
        return word
    end
    -- The call that frees a slot opens the limit again.
    local is_full = limits.of(w, name).running and obstacles.room(w, name, a.now) == 0
    return (word == 'stays' or is_full and n > 0 or not rounds.first(waiting)) and 'gone' or 'on',
        stride
end

-- Gives the first entry of :ready its turn. Returns false if the call cannot go on with it.
local function take_turn(a, entry, score, room)
    local w, word, stride = a.w
    if byte(entry) ~= PLUS then
        local line = limits.parse_line(entry)
        word, stride = look(a, line, nil, nil, room)
        stride = word == 'on' and stride * STRIDE / lines.weight_of(w, line)
    else
        local name = string.sub(entry, 2)
        local fn = string.match(name, '^~(.+)$')
        local is_skipped = fn and not a.known[fn] and slot_return.worker_with(w, fn, a.now)
        local first = not is_skipped and rounds.first(lines.turns_at(w, name))
        if is_skipped then
            word, a.n_looks = 'skip', a.n_looks + SKIP_COST
        elseif first and limits.parse_line(first).band <= rounds.band_of(score) then
            word, stride = look_at_limit(a, name, room)
        else -- The lines of that priority have left.
            a.n_looks = a.n_looks + 1
            rounds.set(a.ready, entry, false)
            lines.open(w, name, a.now)
            return true
        end
    end
    if word == 'later' and not a.collects then
        return false
    elseif word == 'later' then
        rounds.hide(a.ready, entry)
    elseif word == 'skip' then
        rounds.hide(a.ready, entry)
        a.skipped = a.skipped or {}
        a.skipped[string.sub(entry, 3)] = entry
    else
        rounds.set(a.ready, entry, word == 'on' and rounds.after(score, stride))
    end
    return true
end

-- Returns the band of the line whose turn it is, or nil if no line is ready.
function serve.first_band(a)
    local _, score = rounds.first(a.ready)
    return score and rounds.band_of(score)
end

-- Serves the lines of the bands below `end_band`, until the worker has got `n_taken` tasks in all.
-- Returns false if the budget of the call has ended that.
function serve.lines(a, end_band, n_taken)
    while a.taken < n_taken do
        local entry, score = rounds.first(a.ready)
        if not entry or score >= end_band then
            break
        elseif a.n_looks + (a.w.limits.n_order_reads or 0) / 2 >= LOOKS_MAX
            or not hand_out.has_budget(a) or not take_turn(a, entry, score, n_taken - a.taken) then
            return false
        end
    end
    return true
end

-- Returns the lines' half of the worker's room. Lines and queues get the odd start in turns. Each
-- worker has its own turn. Otherwise, of two that ask alternately, one would never serve a queue.
function serve.half_of_room(a)
    local room = a.n_wanted - a.taken
    if room % 2 == 1 then
        if a.are_queues_next == nil then
            a.are_queues_next = redis.call('SISMEMBER', a.base .. keys.QUEUES_NEXT, a.worker) == 1
        end
        room, a.are_queues_next = room + (a.are_queues_next and -1 or 1), not a.are_queues_next
    end
    return room / 2
end

-- Moves the pools that the call has skipped up to the next entry of their priority. They stay first,
-- but earn no credit, and do not hold back the clock. a.skipped maps each function to its entry.
function serve.keep_up(a)
    local _, first = rounds.first(a.ready)
    for _, entry in pairs(first and a.skipped or {}) do
        local score = rounds.score_of(a.ready, entry)
        if score and rounds.band_of(score) == rounds.band_of(first)
            and score < first - rounds.MOVES then
            rounds.set(a.ready, entry, first - rounds.MOVES)
        end
    end
end

-- Writes what the flush does not.
function serve.finish(a)
    if a.are_queues_next ~= nil then
        redis.call(a.are_queues_next and 'SADD' or 'SREM', a.base .. keys.QUEUES_NEXT, a.worker)
    end
end

return serve
