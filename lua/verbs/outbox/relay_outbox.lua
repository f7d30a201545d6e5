-- relay_outbox: gives a process the lease for relaying a database, and stores its report
-- (features/outbox/relays.lua). It also drops the databases that nobody relays, and the one that
-- this process has relayed before: a database gets another name when its server restarts or fails
-- over.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <database> <holder> hold
--        or: <database> <holder> leave
--        or: <database> <holder> fail <error>
--        or: <database> <holder> note <error> <age> <refused> <period> <keys>
--   ARGV[3] database  A digest of what the database calls itself, or `unknown` if it has not
--                     answered.
--   ARGV[4] holder    A name that the process has made up for this database. `leave` and `fail`
--                     end its lease.
--   ARGV[6] error     Why rows cannot be sent. It is empty if they can.
--   ARGV[7] age       How many ms ago the oldest unsent row was inserted. It is empty if all rows
--                     are sent.
--   ARGV[8] refused   How many rows have an error.
--   ARGV[9] period    In how many ms the next pass is due.
--   ARGV[10] keys     The ids of the keys with which rows are encrypted, with commas between
--                     them.
-- Reply: <now_us> <verdict:YOURS|OTHER|PAUSED>
--   verdict  OTHER means that another process has the lease, and that the call has changed
--            nothing. With PAUSED, the caller has the lease, but must send no rows.
-- Refuses: INVALID, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local relays = require 'features.outbox.relays'

local N_ARGUMENTS = {hold = 5, leave = 5, fail = 6, note = 10}
local ERROR_MAX = 300
local KEYS_MAX = 1000 -- bytes

local function fits(text, pattern, most)
    return #text <= most and string.find(text, pattern)
end

local function is_valid(argv)
    return #argv == N_ARGUMENTS[argv[5] or ''] and fits(argv[3], '^%w+$', 40)
        and fits(argv[4], '^%w+$', 40)
        and (argv[5] ~= 'note' or fits(argv[7], '^%d*$', 13) and fits(argv[8], '^%d+$', 13)
             and fits(argv[9], '^%d+$', 13) and fits(argv[10], '^[%d,]*$', KEYS_MAX))
end

-- Returns the text as one line, without a character that is cut in two.
local function line_of(text)
    if #text > ERROR_MAX then
        text = string.gsub(string.sub(text, 1, ERROR_MAX), '[\192-\255][\128-\191]*$', '')
    end
    return (string.gsub(text, '%c+', ' '))
end

return function(KEYS, ARGV)
    local base, database, holder, step = KEYS[1], ARGV[3], ARGV[4], ARGV[5]
    local now, now_us = protocol.enter(ARGV, base)
    if not is_valid(ARGV) then
        return redis.error_reply('INVALID the arguments of relay_outbox are malformed')
    end
    local all, is_paused = relays.read(base)
    local kept, own = {}, nil
    for _, one in ipairs(all) do
        if one.database == database then
            own = one
        elseif one.holder ~= holder and relays.is_relayed(one, now) then
            kept[#kept + 1] = one
        end
    end
    if own and own.holder ~= holder and now < own.ends and own.ends <= now + relays.LEASE then
        return {num(now_us), 'OTHER'}
    elseif #kept >= relays.MOST then
        return redis.error_reply('STATE a group can have at most ' .. num(relays.MOST)
                                 .. ' outboxes')
    end
    own = own or {database = database, since = now, refused = '0', key_ids = '', fault = ''}
    own.holder, own.seen = holder, now
    own.ends = (step == 'leave' or step == 'fail') and 0 or now + relays.LEASE
    own.fault = ARGV[6] and line_of(ARGV[6]) or own.fault
    if step == 'note' then
        own.since = ARGV[7] == '' and now + ARGV[9] or math.max(now - ARGV[7], 0)
        own.refused, own.key_ids = ARGV[8], ARGV[10]
    end
    kept[#kept + 1] = own
    relays.write(base, kept)
    return {num(now_us), is_paused and 'PAUSED' or 'YOURS'}
end
