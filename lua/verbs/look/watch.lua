-- watch: the caller wants to be woken when one of these tasks ends or is deleted. It
-- blocks on :inbox:NAME then, see features/watch.lua. Call it again within a minute.
-- FLAGS:
-- ARGV[3] NAME, 2 to 20 digits  ARGV[4] end, or change: also wake it when a state or
-- an output changes  ARGV[5...] up to 100 ids
-- Returns now_us, and OK, or ENDED: one has ended or is gone, so do not block
-- Refuses: INVALID
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local hooks = require 'features.hooks'
local watch = require 'features.watch'

return function(KEYS, ARGV)
    local IDS_MAX = 100
    local base, name, follows = KEYS[1], ARGV[3], ARGV[4] == 'change'
    local now, now_us = protocol.enter(ARGV, base)
    if #ARGV < 5 or #ARGV > 4 + IDS_MAX or not watch.is_name(name)
        or not follows and ARGV[4] ~= 'end' then
        return redis.error_reply('INVALID watch takes a number, end or change, and 1 to 100 ids')
    end
    local w, ids, decoded = hooks.writer(base, 'watch'), {unpack(ARGV, 5)}, {}
    for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local due = not text and redis.call('ZSCORE', base .. keys.QUEUED, ids[i])
        local r = text and records.decode(text) or due and records.fresh(due, reads.small_task(base, ids[i]))
        if not r or ENDED[r.status] then
            watch.note(w, ids[i], {}, true) -- those that its end had no time to wake
        elseif follows or (r.watch or name) ~= name then
            writer.check_type(base .. keys.WATCHERS_OF .. ids[i], 'zset')
        end
        decoded[i] = r
    end
    if w.watched then
        watch.wake(w)
        return {num(now_us), 'ENDED'}
    end
    for i, r in ipairs(decoded) do
        local was = r.watch
        r.watch = watch.add(base, ids[i], was, name, follows, now)
        if r.watch ~= was and r.status ~= 'BROKEN' then
            redis.call('HSET', base .. keys.STATE, ids[i], records.encode(r))
        end
    end
    return {num(now_us), 'OK'}
end
