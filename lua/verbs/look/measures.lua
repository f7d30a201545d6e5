-- measures: what runs of each function were counted and timed, see
-- features/measures.lua.
-- FLAGS: no-writes
-- ARGV[3] where to go on ('0': from the start)  ARGV[4] about so many fields
-- Returns now_us, where to go on ('0': that was all), then field and number by
-- turns; one may come twice, the later is newer. qI and CI include HI
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'

local find, match, sub = string.find, string.match, string.sub

return function(KEYS, ARGV)
    local base = KEYS[1]
    local _, now_us = protocol.enter(ARGV, base)
    local found = redis.call('HSCAN', base .. keys.MEASURES, ARGV[3], 'COUNT',
                             ARGV[4])
    local reply = {num(now_us), found[1]}
    local BUCKETS = 19

    -- The kinds that each kind is the sum of, where the group has counted hand-overs.
    local handed, terms = {}, {}
    for i = 1, BUCKETS do
        handed[i] = 'H' .. num(i)
    end
    for i, n in ipairs(reads.fetch(base .. keys.MEASURES, handed)) do
        if n then
            terms['C' .. num(i)] = {'C' .. num(i), handed[i]}
            terms.q1 = terms.q1 or {'q1'}
            table.insert(terms.q1, handed[i])
        end
    end

    local added = {}

    -- rest: a blank and the function, or ''.
    local function add_sum(kind, rest)
        if not terms[kind] or added[kind .. rest] then
            return
        end
        added[kind .. rest] = true
        local fields, sum = {}, 0
        for i, name in ipairs(terms[kind]) do
            fields[i] = name .. rest
        end
        for _, n in ipairs(reads.fetch(base .. keys.MEASURES, fields)) do
            sum = sum + (tonumber(n) or 0)
        end
        reply[#reply + 1] = kind .. rest
        reply[#reply + 1] = num(sum)
    end

    for i = 1, #found[2], 2 do
        local field = found[2][i]
        local kind, rest = match(field, '^(%S*)(.*)$')
        if terms[kind] then
            add_sum(kind, rest)
        elseif find(kind, '^[qrCFTSL][%ds]*$') then
            reply[#reply + 1] = field
            reply[#reply + 1] = found[2][i + 1]
        elseif find(kind, '^H%d') then
            add_sum('q1', rest)
            add_sum('C' .. sub(kind, 2), rest)
        end
    end
    return reply
end
