-- close_breaker: begins to close the open circuit breaker of a function, just as a successful
-- trial run does (features/limits/breaker.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <function>
--   ARGV[3] function  The name of a task's function.
-- Reply: <now_us> <was_open:0|1>
--   was_open  1 if the breaker was open.
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local breaker = require 'features.limits.breaker'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local w = hooks.writer(base, 'close_breaker')
    local n = breaker.close(w, ARGV[3] or '', now)
    writer.flush(w, now)
    return {num(now_us), num(n)}
end
