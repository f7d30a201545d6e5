-- Stores large values in *pieces*, so that no call passes more than one piece through Lua, and no
-- key is large. The outcome or the step holds a *reference* instead (docs/keys.md, Large values).
--
-- A value belongs to one step of one task, and the result counts as the step with the name ''.
-- A step has one value, so nothing has to be collected. The hash :result:ID lists the result,
-- and :values:ID the values of the steps. Each of the two is a *shelf*, with these fields:
--   shelf   "NAME NEXT BYTES FUNCTION". Its pieces are the keys :piece:ID@NAME:N, with N below NEXT.
--           They take BYTES in Redis
--   =STEP   "DIGEST FENCE FIRST STORED PIECES SIZE BYTES". The run with FENCE has stored so many of
--           the value's pieces, from the number FIRST on. SIZE is that of the value's JSON
-- The record's result_bytes and values_bytes add up the SIZEs of each shelf.
--
-- Freeing a MiB takes Redis up to 0.5 ms. So a call that drops a value only notes its pieces in
-- :dropped, and sweep() deletes a few at a time.
--
-- The rule that must not break: whoever stores a reference first asks is_whole().
local keys = require 'base.keys'
local num = require('base.numbers').num
local seal_of = require('base.payloads').seal_of
local ENDED = require('base.records').ENDED
local put = require('base.writer').put
local footprints = require 'features.values.footprints'

local format, match = string.format, string.match

local SWEPT_MAX = 16 -- how many pieces a call deletes

local large = {}

-- A reference looks like JSON that is encrypted with this key. So a client or a worker that does
-- not know references takes none for a value.
large.KEY = '999999999'
large.RESULT = ''
large.PIECE_MAX, large.VALUE_MAX, large.TASK_MAX = 262144, 67108864, 134217728

local REFERENCE = '^{"sealed":"999999999%.(%x+)","rest":()'

-- Returns the digest that a reference names, or nil if the text is no reference.
function large.digest_in(text)
    return (match(text, REFERENCE))
end

-- Returns the number of the key that encrypts a value or a reference, or nil.
function large.seal_of(text)
    local _, rest = match(text, REFERENCE)
    return seal_of(text, rest)
end

-- Returns the JSON that a reference has beside it, or else the text itself.
function large.rest_of(text)
    local _, rest = match(text, REFERENCE)
    return rest and string.sub(text, rest, -2) or text
end

-- Gives the values of the task with the record `was` to the record `r`, which replaces it.
function large.inherit(r, was)
    r.result_bytes, r.values_bytes = was.result_bytes, was.values_bytes
end

-- ---- Reading ----------------------------------------------------------------------

-- Returns the key of the shelf that has this step, and the field of the record for its size.
local function shelf_of(base, id, step)
    if step == large.RESULT then
        return base .. keys.RESULT_OF .. id, 'result_bytes'
    end
    return base .. keys.VALUES_OF .. id, 'values_bytes'
end

-- Returns the shelf and the value of the step. Each is nil if there is none.
local function read(key, step)
    local found = redis.pcall('HMGET', key, 'shelf', format('=%s', step))
    local name, next_number, bytes, fn = match(found[1] or '', '^(%x+) (%d+) (%d+) (%S+)$')
    local digest, fence, first, stored, pieces, size, taken = match(
        found[2] or '', '^(%x+) (%d+) (%d+) (%d+) (%d+) (%d+) (%d+)$')
    return name and {name = name, next = next_number + 0, bytes = bytes + 0, fn = fn},
        name and digest and {digest = digest, fence = fence, first = first + 0, stored = stored + 0,
                             pieces = pieces + 0, size = size + 0, bytes = taken + 0}
end

-- `shelf_name` is ID@NAME.
local function piece_key(base, shelf_name, number)
    return format('%s%s%s:%d', base, keys.PIECE_OF, shelf_name, number)
end

local function is_whole(value, digest)
    return value and value.digest == digest and value.stored == value.pieces
end

-- Returns a true value if Redis has all pieces of the value with this digest.
function large.is_whole(base, id, step, digest)
    local _, value = read(shelf_of(base, id, step), step)
    return is_whole(value, digest)
end

-- Returns piece k of the value with this digest, how many pieces there are, and the digest. Returns a
-- false value if there is no such piece. If `digest` is nil, any will do.
function large.piece(base, id, step, digest, k)
    local shelf, value = read(shelf_of(base, id, step), step)
    if value and is_whole(value, digest or value.digest) and k < value.pieces then
        return redis.call('GET', piece_key(base, format('%s@%s', id, shelf.name), value.first + k)),
            value.pieces, value.digest
    end
end

-- Returns how many bytes the pieces of the shelf with this key take.
function large.bytes_on(key)
    local shelf = read(key, '')
    return shelf and shelf.bytes or 0
end

-- Returns a true value if the piece :piece:WORD is on a shelf, or waits for sweep().
function large.is_listed(base, word)
    local id, name = match(word, '^(.+)@(%x+):%d+$')
    for _, kind in ipairs(id and {keys.RESULT_OF, keys.VALUES_OF} or {}) do
        local shelf = read(base .. kind .. id, '')
        if shelf and shelf.name == name then
            return true
        end
    end
    return id and type(redis.pcall('ZSCORE', base .. keys.DROPPED, format('%s@%s 0', id, name))) == 'string'
end

-- ---- Dropping ---------------------------------------------------------------------

local function count(w, shelf, bytes)
    shelf.bytes = shelf.bytes + bytes
    w.large_bytes = w.large_bytes or {}
    w.large_bytes[shelf.fn] = (w.large_bytes[shelf.fn] or 0) + bytes
    w.demands[w.base .. keys.LARGE_BYTES], w.sweeps = 'zset', true
    w.demands[w.base .. keys.FOOTPRINTS], w.demands[w.base .. keys.HEAVY] = 'hash', 'zset'
end

local function drop_pieces(w, id, shelf, first, n, bytes)
    put(w, 'ZADD', w.base .. keys.DROPPED, num(n), format('%s@%s %d', id, shelf.name, first))
    count(w, shelf, -bytes)
end

-- Adds to the footprint of the function, if the shelf has the steps of an unfinished task.
local function count_open(w, r, step, shelf, bytes)
    if step ~= large.RESULT and not ENDED[r.status] then
        local change = footprints.change(w, shelf.fn)
        change.open = change.open + bytes
    end
end

-- Called when a task with r.values_bytes ends, or else is requeued after its end.
function large.follow_end(w, id, has_ended)
    local shelf = read(w.base .. keys.VALUES_OF .. id, '')
    if shelf then
        local change = footprints.change(w, shelf.fn)
        change.open = change.open + (has_ended and -shelf.bytes or shelf.bytes)
        change.ended = change.ended + (has_ended and shelf.bytes or 0)
        count(w, shelf, 0)
    end
end

local function drop_shelf(w, id, r, step)
    local key, field = shelf_of(w.base, id, step)
    local shelf = r[field] and read(key, step)
    if shelf then
        count_open(w, r, step, shelf, -shelf.bytes)
        drop_pieces(w, id, shelf, 0, shelf.next, shelf.bytes)
    end
    if r[field] then
        put(w, 'UNLINK', key)
        r[field] = nil
    end
end

function large.drop_result(w, id, r)
    drop_shelf(w, id, r, large.RESULT)
end

function large.drop_steps(w, id, r)
    drop_shelf(w, id, r, 'any step')
end

local function save_shelf(w, key, shelf)
    put(w, 'HSET', key, 'shelf', format('%s %d %d %s', shelf.name, shelf.next, shelf.bytes, shelf.fn))
end

-- Drops the value of a step that has got a small one instead.
function large.drop_step(w, id, r, name)
    local key = shelf_of(w.base, id, name)
    local shelf, value = read(key, name)
    if value then
        count_open(w, r, name, shelf, -value.bytes)
        drop_pieces(w, id, shelf, value.first, value.pieces, value.bytes)
        put(w, 'HDEL', key, '=' .. name)
        save_shelf(w, key, shelf)
        r.values_bytes = num(math.max(r.values_bytes - value.size, 0))
    end
end

-- Deletes some dropped pieces, and sets w.has_dropped if others are left. It also writes what the
-- call has counted. The flush calls this if w.sweeps is set.
function large.sweep(w, now)
    local key, sums, room = w.base .. keys.DROPPED, w.base .. keys.LARGE_BYTES, SWEPT_MAX
    for fn, bytes in pairs(w.large_bytes or {}) do
        local sum = (redis.call('ZSCORE', sums, fn) or 0) + bytes
        if sum > 0 then
            redis.call('ZADD', sums, num(sum), fn)
        else
            redis.call('ZREM', sums, fn)
        end
        footprints.apply(w, fn, math.max(sum, 0), now)
    end
    local found = redis.pcall('ZRANGE', key, '0', num(SWEPT_MAX), 'WITHSCORES')
    for i = 1, #found, 2 do
        local name, first = match(found[i], '^(%S+) (%d+)$')
        local left, doomed = name and found[i + 1] + 0 or 0, {}
        while left > 0 and room > 0 do
            left, room = left - 1, room - 1
            doomed[#doomed + 1] = piece_key(w.base, name, first + left)
        end
        if doomed[1] then
            redis.call('UNLINK', unpack(doomed))
        end
        if left > 0 then
            redis.call('ZADD', key, num(left), found[i])
            w.has_dropped = true
            break
        end
        redis.call('ZREM', key, found[i])
    end
    w.large_bytes, w.sweeps = nil, nil
end

-- ---- Storing ----------------------------------------------------------------------

-- The worker keeps 190 bytes of an error.
local function refusal(total, most)
    local advice = 'Keep them in your own storage, and return references'
    if total > large.TASK_MAX then
        return redis.error_reply(format('TOOBIG the large values of this task would have %d bytes '
            .. 'together, more than %d. %s', total, large.TASK_MAX, advice))
    elseif most > 0 and total > most then
        return redis.error_reply(format('TOOBIG the large values of this task would have %d bytes, '
            .. "more than a quarter of Redis's maxmemory. %s, or give Redis more memory",
            total, advice))
    end
end

-- Makes room for the value `p` of its step, in place of `old`. Returns the shelf and the value, or
-- nil and an error reply.
local function begin_value(w, id, r, p, shelf, old)
    local _, field = shelf_of(w.base, id, p.step)
    if p.step ~= large.RESULT and r.result_bytes then -- An earlier run has left it.
        large.drop_result(w, id, r)
    end
    local own = math.max((shelf and r[field] or 0) - (old and old.size or 0), 0) + p.size
    local why = refusal(own + (p.step == large.RESULT and r.values_bytes or 0), p.most)
    if why then
        return nil, why
    end
    shelf = shelf or {name = string.sub(redis.sha1hex(field .. r.fence .. r.token), 1, 12), next = 0,
                      bytes = 0, fn = p.fn}
    if old then
        count_open(w, r, p.step, shelf, -old.bytes)
        drop_pieces(w, id, shelf, old.first, old.pieces, old.bytes)
    end
    r[field], shelf.next = num(own), shelf.next + p.pieces
    return shelf, {digest = p.digest, fence = r.fence, first = shelf.next - p.pieces, stored = 0,
                   pieces = p.pieces, size = p.size, bytes = 0}
end

-- Stores a piece. `p` has the arguments of the verb put_piece. Returns that verb's verdict, or nil
-- and an error reply. A failover may lose pieces that were acknowledged, so each piece must follow
-- the one before it.
function large.put(w, id, r, p)
    local key = shelf_of(w.base, id, p.step)
    local shelf, value = read(key, p.step)
    if not value or value.digest ~= p.digest or value.fence ~= r.fence or value.pieces ~= p.pieces then
        if p.k > 0 then
            return 'MISSING'
        end
        shelf, value = begin_value(w, id, r, p, shelf, value)
        if not shelf then
            return nil, value
        end
    elseif p.k ~= value.stored then
        return p.k < value.stored and 'OK' or 'MISSING'
    end
    put(w, 'SET', piece_key(w.base, format('%s@%s', id, shelf.name), value.first + p.k), p.piece)
    count(w, shelf, #p.piece)
    count_open(w, r, p.step, shelf, #p.piece)
    if p.step ~= large.RESULT then
        footprints.change(w, shelf.fn).limit = 4 * p.most
    end
    save_shelf(w, key, shelf)
    put(w, 'HSET', key, format('=%s', p.step),
        format('%s %s %d %d %d %d %d', value.digest, value.fence, value.first, p.k + 1, value.pieces,
               value.size, value.bytes + #p.piece))
    return 'OK'
end

return large
