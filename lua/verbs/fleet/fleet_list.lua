-- fleet_list: the groups there are, and the workers with their leases.
-- FLAGS: no-writes
-- ARGV[3] groups or workers: a page of these, from ARGV[4] on ('': the first);
-- none: neither. Absent: the first 1,000 of both; 0: of the groups only
-- Refuses: PROTOCOL, data of a newer major version
-- Returns now_us, the leader ('' none), the library's version and SHA-1, the
-- number of groups, their names (those in several parts with their number
-- behind a blank), then three a worker: name, end of lease (ms), record; of a
-- page then where to go on ('': that was all). What changes meanwhile comes
-- twice
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local registry = require 'features.registry'

return function(KEYS, ARGV)
    local WORKERS_STEP, BYTES_MAX = 1000, 524288
    local base, what, cursor = KEYS[1], ARGV[3] or '', ARGV[4] or ''
    local now, now_us = protocol.enter(ARGV, base)
    protocol.check_format(base)
    local reply = {num(now_us), redis.call('GET', base .. keys.LEADER) or '',
                   protocol.LIBRARY, '0'}
    local next_at = ''
    if what == '' or what == '0' or what == 'groups' then
        local parts = registry.parts_of_groups(base)
        local page = registry.page_of(base .. keys.GROUPS, cursor, registry.GROUPS_STEP)
        for i = 1, #page, 2 do
            reply[#reply + 1] = registry.group_told(page[i], parts)
        end
        reply[4] = num(#page / 2)
        next_at = registry.page_end(page, cursor, #page / 2, registry.GROUPS_STEP)
    end
    if what == '' or what == 'workers' then
        local page, bytes, n = registry.page_of(base .. keys.LEASES, cursor, WORKERS_STEP), 0, 0
        while 2 * n < #page and (bytes < BYTES_MAX or what == '') do
            local record = redis.call('HGET', base .. keys.WORKERS, page[2 * n + 1])
                or '{}'
            reply[#reply + 1] = page[2 * n + 1]
            reply[#reply + 1] = page[2 * n + 2]
            reply[#reply + 1] = record
            bytes, n = bytes + #record, n + 1
        end
        next_at = registry.page_end(page, cursor, n, WORKERS_STEP)
    end
    if what == 'groups' or what == 'workers' then
        reply[#reply + 1] = next_at
    end
    return reply
end
