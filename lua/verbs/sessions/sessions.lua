-- sessions: returns a page of the keys that have a value.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <cursor> [<name>]
--   ARGV[3] cursor  0 in the first call, and in the last reply.
--   ARGV[4] name    The NAME of the only session whose keys the call returns.
-- Reply: <now_us> <cursor> [<limit> <stored> <expires> <bytes> <seal>]...
--   limit    `NAME/KEY`.
--   stored   As for `session`.
--   expires  As for `session`.
--   bytes    The size of the value in Redis.
--   seal     The key that encrypts the value, or 0.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local texts = require 'base.texts'
local writer = require 'base.writer'
local limits = require 'features.limits.limits'
local session_values = require 'features.limits.session_values'

local PAGE = '200'

return function(KEYS, ARGV)
    local base, cursor, name = KEYS[1], ARGV[3] or '', ARGV[4]
    local _, now_us = protocol.enter(ARGV, base)
    if not string.find(cursor, '^%d+$') or #cursor > 19 then
        return redis.error_reply('INVALID the cursor must be 0, or that of the last reply')
    end
    local page = redis.call('HSCAN', base .. keys.SESSION_HEADS, cursor, 'COUNT', PAGE)
    local reply, found, w = {num(now_us), page[1]}, page[2], writer.new(base)
    for i = 1, #found, 2 do
        local head = (not name or limits.plain_name(found[i]) == name)
            and session_values.extend(w, found[i], session_values.decode(found[i + 1]))
        for _, word in ipairs(head and {texts.limit_shown(found[i]), head.version, head.expires, head.bytes,
                                        head.seal} or {}) do
            reply[#reply + 1] = word
        end
    end
    return reply
end
