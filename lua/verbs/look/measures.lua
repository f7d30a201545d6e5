-- measures: returns a page of the counters that say how long tasks have waited and run.
-- features/observing/measures.lua explains their names, which are KIND or "KIND FUNCTION".
--
-- To save a command, a run that was handed straight to a worker is stored under only one kind: "H"
-- and the number of its duration's bucket, such as H3. Clients do not know the H kinds. So this
-- verb adds H3 both to q1, the shortest waits, and to C3, the completed runs of that bucket.
--
-- The reply has the kinds wF and wC in place of w: the recent runs that have failed and completed.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: no-writes
-- Arguments: <cursor> <count>
--   ARGV[3] cursor  Where to go on. It is 0 in the first call, and in the last reply.
--   ARGV[4] count   About how many fields to return.
-- Reply: <now_us> <cursor> [<field> <value>]...
--   field  A field of the hash `:measures`. If it comes twice, the later value is newer.
--   value  The value of that field.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local measures = require 'features.observing.measures'

local find, match, sub = string.find, string.match, string.sub

local BUCKETS = 19
local HANDED_KINDS = {}
for i = 1, BUCKETS do
    HANDED_KINDS[i] = 'H' .. num(i)
end

-- Some counts in the reply are sums of several stored counts (see the top of this file). Returns
-- a table that lists the stored kinds for each such sum. For example, if H3 is stored, the table
-- maps C3 to {C3, H3} and q1 to {q1, H3}.
local function read_terms(key)
    local terms = {}
    for i, count in ipairs(reads.fetch(key, HANDED_KINDS)) do
        if count then
            terms['C' .. num(i)] = {'C' .. num(i), HANDED_KINDS[i]}
            terms.q1 = terms.q1 or {'q1'}
            table.insert(terms.q1, HANDED_KINDS[i])
        end
    end
    return terms
end

-- Adds the sum for a kind to the reply, unless the reply already has it. `rest` is the rest of the
-- field's name: a blank and a function, or '' for the whole group.
local function add_sum(call, kind, rest)
    local field = kind .. rest
    if not call.terms[kind] or call.added[field] then
        return
    end
    call.added[field] = true
    local names, sum = {}, 0
    for i, name in ipairs(call.terms[kind]) do
        names[i] = name .. rest
    end
    for _, count in ipairs(reads.fetch(call.key, names)) do
        sum = sum + (tonumber(count) or 0)
    end
    call.reply[#call.reply + 1] = field
    call.reply[#call.reply + 1] = num(sum)
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local key = base .. keys.MEASURES
    local cursor, page = unpack(redis.call('HSCAN', key, ARGV[3], 'COUNT', ARGV[4]))
    local reply = {num(now_us), cursor}
    local call = {key = key, reply = reply, terms = read_terms(key), added = {}}
    for i = 1, #page, 2 do
        local kind, rest = match(page[i], '^(%S*)(.*)$')
        if call.terms[kind] then
            add_sum(call, kind, rest)
        elseif find(kind, '^[qrCFTSL][%ds]*$') or find(kind, '^g%u$') then
            reply[#reply + 1] = page[i]
            reply[#reply + 1] = page[i + 1]
        elseif kind == 'w' then
            local failed, completed = measures.recent_runs(key, sub(rest, 2), page[i + 1], now)
            if failed then
                local n = #reply
                reply[n + 1], reply[n + 2] = 'wF' .. rest, num(failed)
                reply[n + 3], reply[n + 4] = 'wC' .. rest, num(completed)
            end
        elseif find(kind, '^H%d') then
            -- This count belongs in two sums, such as q1 and C3 for H3. The hash may have no
            -- fields with those names, so the scan might never come to them. Add the sums here.
            add_sum(call, 'q1', rest)
            add_sum(call, 'C' .. sub(kind, 2), rest)
        end
    end
    return reply
end
