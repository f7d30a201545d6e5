-- show_session: returns the value of one key of a session, for a thin client.
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: <limit>
--   ARGV[1] limit  `NAME/KEY`.
-- Reply: <value>
--   value  `{"result":VALUE}`, which may be encrypted like an outcome, or `{}` if the key has no
--          value.
-- Refuses: INVALID, KEY
-- end generated: call
local customers = require 'features.parts.customers'
local session_values = require 'features.limits.session_values'
local routing = require 'public.routing'
local session = require 'verbs.sessions.session'

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local limit, refusal = session_values.read_limit(#ARGV == 1 and ARGV[1] or '')
    if not limit then
        return refusal
    end
    local reply = routing.call(here, session, ARGV[1])
    if reply[2] == 'MOVED' then
        return routing.other_key(routing.key(here, here.group, customers.of(limit).slot % here.parts))
    end
    return reply[3] ~= '' and reply[3] or '{}'
end
