-- queue_children: does what the verb queue does, for the children that a full Redis takes.
-- features/values/full_redis.lua says which those are.
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <request> [<options> <made> <body> <digest>]...
--   ARGV[1] request  As for `queue`.
--   ARGV[2] options  As for `queue`. They must have `caller`.
--   ARGV[3] made     As for `queue`.
--   ARGV[4] body     As for `queue`.
--   ARGV[5] digest   As for `queue`.
-- Reply: <answer>
--   answer  As for `queue`.
-- Refuses: INVALID, OOM
-- end generated: call
local full_redis = require 'features.values.full_redis'
local routing = require 'public.routing'
local queue = require 'verbs.public.queue'

local FIRST_OPTIONS, WORDS = 2, 4

-- Parsing the options of each task would take too long. The verb queue does that for those that it takes.
local function caller_in(options)
    return not string.find(options, '"detached"%s*:%s*true')
        and string.match(options, '"caller"%s*:%s*"([^"]+)"')
end

return function(KEYS, ARGV)
    routing.enter(KEYS, true)
    return full_redis.refusal(KEYS[1], ARGV, FIRST_OPTIONS, WORDS, caller_in) or queue(KEYS, ARGV)
end
