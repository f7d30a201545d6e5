-- Who relays the databases of a group's outbox, and what they have found. Each process that has
-- loaded the call `outbox` asks for the lease of its database, and the one that has it relays. The
-- lease only keeps the order and saves work: receipts (features/outbox/outbox.lua) prevent second
-- tasks.
--
-- Part 0 of the group has two fields in :settings:
--   outbox_paused  is there while the relays are paused
--   outbox         a line for each database: DATABASE HOLDER UNTIL SEEN SINCE REFUSED KEYS ERROR
--       UNTIL    when the lease of HOLDER ends
--       SEEN     when HOLDER last called
--       SINCE    when the oldest unsent row was inserted, or else when the next pass is due
-- Between its passes, the holder blocks on :inbox:outbox.DATABASE.
local keys = require 'base.keys'
local num = require('base.numbers').num

local relays = {}

relays.LEASE = 8000      -- longer than a statement may take
relays.ABANDONED = 30000 -- after so many ms without a call, nobody relays a database
relays.MOST = 200        -- databases of a group

local LINE = '(%w+) (%w+) (%d+) (%d+) (%d+) (%d+) ([%d,]*) ([^\n]*)\n'

-- Returns the list of the group's databases, and whether their relays are paused.
function relays.read(base)
    local found, all = redis.call('HMGET', base .. keys.SETTINGS, 'outbox', 'outbox_paused'), {}
    for database, holder, ends, seen, since, refused, key_ids, fault
        in string.gmatch(found[1] or '', LINE) do
        all[#all + 1] = {database = database, holder = holder, ends = tonumber(ends),
                         seen = tonumber(seen), since = tonumber(since), refused = refused,
                         key_ids = key_ids, fault = fault}
    end
    return all, found[2] ~= false
end

function relays.write(base, all)
    local lines = {}
    for i, one in ipairs(all) do
        lines[i] = table.concat({one.database, one.holder, num(one.ends), num(one.seen),
                                 num(one.since), one.refused, one.key_ids, one.fault}, ' ') .. '\n'
    end
    redis.call('HSET', base .. keys.SETTINGS, 'outbox', table.concat(lines))
end

function relays.is_relayed(one, now)
    return math.abs(now - one.seen) < relays.ABANDONED
end

function relays.wake(base, one)
    local key = string.format('%s%soutbox.%s', base, keys.INBOX_OF, one.database)
    redis.call('ZADD', key, '0', 'rows')
    redis.call('PEXPIRE', key, num(relays.LEASE))
end

-- Appends what the reply of stats says about the outbox, if the group has one. A relay that is
-- behind its time cannot know its rows, so their wait then counts from when it should have run.
function relays.add_stats(reply, base, now)
    local all = relays.read(base)
    if not all[1] then
        return
    end
    local since, refused, is_relayed = now, 0, false
    for _, one in ipairs(all) do
        since, refused = math.min(since, one.since), refused + one.refused
        is_relayed = is_relayed or relays.is_relayed(one, now)
    end
    local n = #reply
    reply[n + 1], reply[n + 2] = num(now - since), num(refused)
    reply[n + 3], reply[n + 4] = is_relayed and '0' or '1', is_relayed and '1' or '0'
end

return relays
