-- Says to which part of a group an id or a unique key belongs. The number of the part is the
-- CRC-16 of the id or key, as Redis Cluster computes it, modulo 16384, modulo the number of
-- parts. Only the text before an "@" counts, so the copies of a broadcast are in the same part
-- as the broadcast.
--
-- Clients compute the same in core/redis/, and both must always agree.
local byte, match = string.byte, string.match

local POLYNOMIAL = 4129 -- 0x1021
local HASH_SLOTS = 16384
-- For each bit of a hash slot, the bits of an id's last four characters that change it alone. See
-- part_id_join in core/redis/part.c.
local PATTERNS = {0x0158, 0x0aad, 0x27b3, 0x11c4, 0x31fb, 0x22aa, 0x0881, 0x27b7, 0x1104, 0x22c0,
                  0x0048, 0x088d, 0x23f3, 0x022e}

-- The high and the low byte of the CRC-16 of each byte. Only groups in parts need these
-- tables, so they are filled at their first use.
local CRC_HIGH, CRC_LOW = {[0] = 0}, {[0] = 0}

local partition = {}

-- If n is a power of two and rest < n, then CRC(n + rest) = CRC(n) xor CRC(rest). So each round
-- of the loop doubles the size of the tables.
local function fill_crc_tables()
    local xor = bit.bxor
    local n, crc = 1, POLYNOMIAL -- a power of two, and its CRC
    while n < 256 do
        for rest = 0, n - 1 do
            CRC_HIGH[n + rest] = xor((crc - crc % 256) / 256, CRC_HIGH[rest])
            CRC_LOW[n + rest] = xor(crc % 256, CRC_LOW[rest])
        end
        n, crc = 2 * n, crc < 32768 and 2 * crc or xor(2 * crc - 65536, POLYNOMIAL)
    end
end

-- Returns a function that maps an id to the number of its part, in a group with `n_parts`.
function partition.finder(n_parts)
    if not CRC_LOW[255] then
        fill_crc_tables()
    end
    local bxor = bit.bxor
    return function(id)
        local bytes, high, index = {byte(match(id, '^[^@]*'), 1, -1)}, 0, 0
        local low = 0 -- The CRC so far is (high xor CRC_HIGH[index]) * 256 + low.
        for i = 1, #bytes do
            index, high = bxor(high, CRC_HIGH[index], bytes[i]), low
            low = CRC_LOW[index]
        end
        return (bxor(high, CRC_HIGH[index]) * 256 + low) % HASH_SLOTS % n_parts
    end
end

-- Returns the hash slot of an id or a key.
function partition.slot_of(id)
    return partition.finder(HASH_SLOTS)(id)
end

-- Changes the last four characters of the id so that it has this hash slot.
function partition.with_slot(id, slot)
    local start, bits = string.sub(id, 1, -5), 0
    local differ = bit.bxor(partition.slot_of(start .. '0000'), slot)
    for i, pattern in ipairs(PATTERNS) do
        bits = math.floor(differ / 2 ^ (i - 1)) % 2 == 1 and bit.bxor(bits, pattern) or bits
    end
    for shift = 12, 0, -4 do
        local at = math.floor(bits / 2 ^ shift) % 16 + 1
        start = start .. string.sub('01234567pqrstuvw', at, at)
    end
    return start
end

-- Returns the number of the part that has this base.
function partition.index_of(base)
    return tonumber(match(base, '~(%d+)}$') or 0)
end

-- Returns the name of the part that has the id, in a group with `n_parts`.
function partition.part_of(group, n_parts, id)
    local k = n_parts > 1 and partition.finder(n_parts)(id) or 0
    return k > 0 and string.format('%s~%d', group, k) or group
end

-- Returns true if the id or key belongs to the part that has this base. `n_parts` is text.
function partition.is_in_part(base, key, n_parts)
    return n_parts == '1'
        or partition.finder(tonumber(n_parts))(key) == partition.index_of(base)
end

return partition
