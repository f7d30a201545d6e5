-- Estimates how much of Redis's memory a task takes. schema/keys.toml names one of these functions
-- for each key that a task owns. Each gets the key, the task's id, its record and the writer.
--
-- The estimate must be within a factor of two of what a deletion frees. A function that reads much
-- tells outcomes.spend(), by which the caller bounds its work.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local outcomes = require 'task.outcomes'
local large = require 'features.values.large'
local signals = require 'features.workflows.signals'
local streams = require 'features.observing.streams'

local sizes = {}

local KEY_BYTES = 100     -- what Redis needs for a key, beside its content
local FIELD_BYTES = 56    -- the same for a field of a hash
local MEMBER_BYTES = 100  -- the same for a member of a sorted set
local PACKED_BYTES = 6    -- the same for either, while Redis packs the key
local PACKED_MAX, PACKED_LENGTH_MAX = 128, 64 -- Redis packs so many entries of that length
local MAYBE_PACKED_MAX = 512 -- Up to here it depends on its settings, so we count the middle.
local REFERENCE_BYTES = 40 -- a GROUP/ID
local STEP_HEAD_BYTES = 60 -- what the journal says about a step, beside its name and value
local SAMPLES = 20        -- how many earlier runs are read at most
local COMMAND_COST = 256  -- what a command costs, in bytes that could be read instead

-- Returns the size of a key with `n` entries, whose contents have `bytes` together.
local function of_entries(n, bytes, entry_bytes)
    if bytes <= n * PACKED_LENGTH_MAX and n <= MAYBE_PACKED_MAX then
        entry_bytes = n <= PACKED_MAX and PACKED_BYTES or entry_bytes / 2
    end
    return n > 0 and KEY_BYTES + bytes + n * entry_bytes or 0
end

-- Returns the number that a command replies, or 0 if the key has a wrong type.
local function count(...)
    return tonumber(redis.pcall(...)) or 0
end

-- The task's entry in a hash that all tasks share.
function sizes.field(key, id)
    local length = count('HSTRLEN', key, id)
    return length > 0 and FIELD_BYTES + #id + length or 0
end

-- The task's entry in a sorted set that all tasks share.
function sizes.member(_, id)
    return MEMBER_BYTES + #id
end

-- The task's entries in the index of tags.
function sizes.tags(_, id, _, w)
    local text = redis.pcall('HGET', w.base .. keys.TAGGED, id)
    if type(text) ~= 'string' then
        return 0
    end
    local _, n = string.gsub(text, '%S+', '')
    return #text + n * (MEMBER_BYTES + #id)
end

-- A sorted set of other tasks.
function sizes.taken(key)
    local n = count('HLEN', key)
    return of_entries(n, 2 * n * REFERENCE_BYTES, MEMBER_BYTES)
end

function sizes.references(key)
    local n = count('ZCARD', key)
    return of_entries(n, n * REFERENCE_BYTES, MEMBER_BYTES)
end

function sizes.called(key, _, r)
    return sizes.references(string.format('%s@%s', key, r.life))
end

function sizes.parents(_, _, r)
    return of_entries(r.open_parents + 0, r.open_parents * REFERENCE_BYTES, FIELD_BYTES)
end

-- The runs that are not read count like the last one that is. That is never the newest, which is
-- often the only one that is not cut.
function sizes.history(key, _, _, w)
    local n, n_read, bytes, last = count('LLEN', key), 0, 0, 0
    while n_read < math.min(n, SAMPLES) and (n_read < 2 or bytes < bounds.ROOM) do
        last = #redis.call('LINDEX', key, num(n_read))
        n_read, bytes = n_read + 1, bytes + last
    end
    outcomes.spend(w, bytes + n_read * COMMAND_COST)
    return of_entries(n, bytes + (n - n_read) * last, PACKED_BYTES)
end

function sizes.state_and_signals(key, id, r, w)
    local fields, bytes = {'state'}, 0
    for number = r.signals_heard or 0, r.signals_sent or 0 do
        fields[#fields + 1] = num(number)
    end
    for _, signal in ipairs(signals.kept(w.base, id, r)) do
        fields[#fields + 1] = signal.field
    end
    for _, field in ipairs(fields) do
        bytes = bytes + count('HSTRLEN', key, field)
    end
    outcomes.spend(w, #fields * COMMAND_COST)
    return of_entries(count('HLEN', key), bytes, FIELD_BYTES)
end

function sizes.journal(key, _, r)
    return of_entries(count('HLEN', key), (r.journal_bytes or 0) + r.step_count * STEP_HEAD_BYTES,
                      FIELD_BYTES)
end

function sizes.stream(_, id, r, w)
    local n, bytes = streams.content(w.base, id, r)
    return of_entries(n, bytes, FIELD_BYTES)
end

-- The pieces of large values, and the hash that lists them.
function sizes.shelf(key)
    return count('HLEN', key) * 2 * KEY_BYTES + large.bytes_on(key)
end

-- Returns the size of all that a task owns, and of its entry in the set in which it stands.
function sizes.of_task(w, id, r)
    local base, bytes = w.base, sizes.member(nil, id)
    -- begin generated: size
    bytes = bytes + sizes.field(base .. keys.TASK, id, r, w)
    bytes = bytes + sizes.field(base .. keys.STATE, id, r, w)
    bytes = bytes + sizes.field(base .. keys.RUN, id, r, w)
    bytes = bytes + sizes.history(base .. keys.RUN_OF .. id, id, r, w)
    if r.has_state or r.signals_sent or r.named_sent then
        bytes = bytes + sizes.state_and_signals(base .. keys.STEP_OF .. id, id, r, w)
    end
    if r.step_count then
        bytes = bytes + sizes.journal(base .. keys.JOURNAL_OF .. id, id, r, w)
    end
    if r.has_taken then
        bytes = bytes + sizes.taken(base .. keys.TAKEN_OF .. id, id, r, w)
    end
    if r.blocks then
        bytes = bytes + sizes.taken(base .. keys.DELETED_OF .. id, id, r, w)
    end
    if r.emitted then
        bytes = bytes + sizes.stream(base .. keys.STREAM_OF .. id, id, r, w)
    end
    if r.result_bytes then
        bytes = bytes + sizes.shelf(base .. keys.RESULT_OF .. id, id, r, w)
    end
    if r.values_bytes then
        bytes = bytes + sizes.shelf(base .. keys.VALUES_OF .. id, id, r, w)
    end
    if r.life then
        bytes = bytes + sizes.called(base .. keys.CALLED_OF .. id, id, r, w)
    end
    if r.open_parents then
        bytes = bytes + sizes.parents(base .. keys.PARENTS_OF .. id, id, r, w)
    end
    if r.has_children then
        bytes = bytes + sizes.references(base .. keys.CHILDREN_OF .. id, id, r, w)
    end
    if r.pending then
        bytes = bytes + sizes.field(base .. keys.PENDING, id, r, w)
    end
    if r.lacked_patch then
        bytes = bytes + sizes.member(base .. keys.PATCH_WAITS, id, r, w)
    end
    if r.undo_lacks then
        bytes = bytes + sizes.member(base .. keys.LACKING, id, r, w)
    end
    if r.undos then
        bytes = bytes + sizes.field(base .. keys.UNDOERS, id, r, w)
    end
    bytes = bytes + sizes.tags(base .. keys.TAGS, id, r, w)
    bytes = bytes + sizes.field(base .. keys.TAGGED, id, r, w)
    -- end generated: size
    return bytes
end

return sizes
