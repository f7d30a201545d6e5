-- set_breaker: sets when the circuit breaker of a group opens for a function. An open breaker
-- holds back the tasks of that function (features/limits/breaker.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <failures> <window>
--   ARGV[3] failures  The number of failures. 0 turns the breaker off, and closes those that are
--                     open.
--   ARGV[4] window    The time within which those failures must happen, in ms.
-- Reply: <now_us> OK
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local put = require('base.writer').put
local breaker = require 'features.limits.breaker'
local hooks = require 'features.hooks'
local settings = require 'features.parts.settings'

local match = string.match

-- The breaker keeps the last failures in a ring buffer. It stores its position in that buffer in
-- the three decimal places of a score, so the buffer can hold at most 1000 failures.
local FAILURES_MAX = 1000

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV, base)
    local failures = tonumber(match(ARGV[3] or '', '^%d+$') or -1)
    local window = failures > 0 and tonumber(match(ARGV[4] or '', '^%d+$') or 0) or 0
    if failures < 0 or failures > FAILURES_MAX
        or failures > 0 and (window < 1 or window > DAY) then
        return redis.error_reply('INVALID a breaker counts up to 1000 failures within '
                                 .. '0.001 to 86400 seconds')
    end
    local w = hooks.writer(base, 'set_breaker')
    put(w, 'HSET', base .. keys.SETTINGS, 'breaker', num(failures))
    put(w, 'HSET', base .. keys.SETTINGS, 'window', num(window))
    if failures == 0 then
        breaker.switch_off(w, now)
    end
    writer.flush(w, now)
    settings.note_settings(base, now)
    return {num(now_us), 'OK'}
end
