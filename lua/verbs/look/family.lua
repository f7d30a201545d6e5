-- family: a task and whom it knows: for drawing graphs.
-- FLAGS: no-writes
-- ARGV[3] how many children to name, most; behind a blank "some": there may be
-- fewer tasks in the reply, where these are large. Ask for the others again
-- ARGV[4...] ids
-- Returns now_us, then four a task: state record ('' none), task ('' no such
-- id), due (of one without a record), a list of children (GROUP/ID)
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local numbers = require 'base.numbers'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local kept_ids = require 'features.kept_ids'

local match = string.match

return function(KEYS, ARGV)
    local OLD_ROOM = 4194304 -- bytes for who does not ask again; then '? {}'
    local CHILD = 160        -- bytes: reading them takes as long as to name one child
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local most, some = match(ARGV[3], '^(%d+) ?(%l*)$')
    local reply, bytes, hours = {num(now_us)}, 0, nil
    for i = 4, #ARGV do
        local id = ARGV[i]
        if some == 'some' and bytes >= bounds.ROOM then
            break
        end
        local state = redis.call('HGET', base .. keys.STATE, id)
        local task = bytes < OLD_ROOM and redis.call('HGET', base .. keys.TASK, id)
            or bytes >= OLD_ROOM and reads.presence(base, {id})[1]
        if not state and not task then
            hours = hours or kept_ids.hours_of(base, now)
            state, task = kept_ids.kept_record(base, hours, id)
        end
        local children = redis.call('ZRANGE', base .. keys.CHILDREN_OF .. id, '0',
                                    num(most - 1))
        reply[#reply + 1] = state or ''
        reply[#reply + 1] = task or ''
        reply[#reply + 1] = not state and task
            and numbers.whole(redis.call('ZSCORE', base .. keys.QUEUED, id)) or ''
        reply[#reply + 1] = children
        bytes = bytes + #(task or '') + CHILD * #children
    end
    return reply
end
