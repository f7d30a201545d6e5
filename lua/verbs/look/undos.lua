-- undos: names the workflows whose undos wait for somebody to act.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <owing> <ids> <lacking> <lacked> [<workflow> <function> <limit> <homes>]
--   owing     How many workflows have failed, and owe undos.
--   ids       The ids of up to three of them, with blanks between them.
--   lacking   A workflow whose last run has lacked the function of an undo, or empty.
--   lacked    That function. It is `-` if the run could not undo at all.
--   workflow  A workflow that owes an undo whose limit belongs to other groups.
--   function  The function of that undo.
--   limit     That limit.
--   homes     These groups, with commas between them.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local records = require 'base.records'
local phases = require 'task.phases'
local owing = require 'features.workflows.owing'
local undo_waits = require 'features.workflows.undo_waits'

local NAMED = 3    -- how many owing workflows the reply names
local SCANNED = 50 -- about how many entries of keys.UNDOERS a call reads
local CHECKED = 5  -- and how many different ones it checks

local function read_record(base, id)
    return records.decode(redis.call('HGET', base .. keys.STATE, id) or '')
end

-- Returns a workflow with an undo whose limit belongs to another group, and what
-- undo_waits.foreign_limit() says of it. A monitor may not read that.
local function find_foreign(base)
    local key, is_cleared, n = base .. keys.UNDOERS, {}, 0
    if redis.call('HLEN', key) == 0 or redis.acl_check_cmd and not redis.acl_check_cmd('HSCAN', key, '0') then
        return nil
    end
    local page = redis.call('HSCAN', key, '0', 'COUNT', num(SCANNED))[2]
    for i = 1, math.min(#page, 2 * SCANNED), 2 do
        local id, names = page[i], page[i + 1]
        if n < CHECKED and not is_cleared[names] then
            local r = read_record(base, id)
            local fn, limit, homes = undo_waits.foreign_limit(base, id, r)
            if fn then
                return id, fn, limit, homes
            end
            if phases.owes_undos(r) then
                is_cleared[names], n = true, n + 1
            end
        end
    end
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local n_owing, ids = owing.read(base, now, NAMED)
    local lacking = undo_waits.first_lacking(base, now)
    return {num(now_us), num(n_owing), table.concat(ids, ' '),
            lacking or '', lacking and read_record(base, lacking).undo_lacks or '', find_foreign(base)}
end
