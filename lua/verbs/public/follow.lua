-- follow: returns entries of a task's stream as public JSON. It parses none of them.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> [<after> [<waiter>]]
--   ARGV[1] id      The id of a task.
--   ARGV[2] after   The `id` of the last entry that the caller has. The default is 0.
--   ARGV[3] waiter  A random number of 2 to 20 digits, under which the caller wants to be woken.
-- Reply: <page>
--   page  A JSON object with `entries`, the task's `status`, and `next`, which is one of these:
--         - `call`: more entries follow, so call again.
--         - `wait`: the task goes on. With a waiter, `inbox` names a key. Block on it with
--           BZPOPMIN for up to 20 s, and then call again.
--         - `end`: the task has ended, and these are its last entries.
-- Refuses: INVALID, KEY, NOTFOUND
-- end generated: call
local keys = require 'base.keys'
local routing = require 'public.routing'
local request = require 'public.request'
local read_stream = require 'verbs.streams.read_stream'
local watch_stream = require 'verbs.streams.watch_stream'

return function(KEYS, ARGV)
    local here = routing.enter(KEYS)
    local id, refusal = request.task_id(here, #ARGV <= 3 and ARGV[1])
    if refusal then
        return refusal
    end
    local waiter = ARGV[3] or ''
    local reply = routing.call(here, waiter ~= '' and watch_stream or read_stream, id,
                             ARGV[2] or '0', waiter)
    if reply.err then
        return reply
    end
    return request.object({
        'entries', string.format('[%s]', table.concat(reply, ',', 4)),
        'status', string.format('"%s"', reply[3]), 'next', string.format('"%s"', reply[2]),
        'inbox', reply[2] == 'wait' and waiter ~= ''
            and string.format('"%s%s%s"', here.base, keys.INBOX_OF, waiter)})
end
