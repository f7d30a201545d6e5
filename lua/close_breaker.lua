-- close_breaker: open -> closing, as after a trial that succeeded.
-- FLAGS: allow-oom
-- ARGV[3] function
-- Returns now_us, 1, or 0 if its breaker was not open
local base = KEYS[1]
local now, now_us = enter(ARGV, base)
local w = writer(base, 'close_breaker')
local n = breaker.close(w, ARGV[3] or '', now)
flush(w, now)
return {num(now_us), num(n)}
