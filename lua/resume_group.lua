-- resume_group: ends a pause of the group, and wakes workers.
-- FLAGS: allow-oom
-- Returns now_us, since when it was paused (ms), 0: it was not
local base = KEYS[1]
local now, now_us = enter(ARGV, base)
local since = paused_since(base)
if since then
    local w = writer(base, 'resume_group')
    end_pause(w, now)
    flush(w, now)
end
note_settings(base, now)
return {num(now_us), since or '0'}
