-- settle: tells children that their parent has ended. The call that ends a parent tells only some
-- of the children. If there are more, that call notes the parent in keys.ENDINGS for this verb.
-- The verb also goes on stopping and deleting the tasks that a workflow has called
-- (features/workflows/call_stops.lua, features/ending/deleting.lua).
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <most>
--   ARGV[3] most  The call handles at most this many tasks.
-- Reply: <now_us> <handled> <more:0|1>
--   handled  How many tasks the call has handled.
--   more     1 if there may be more to do, so that the caller should call again; otherwise 0.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put
local callers = require 'features.workflows.callers'
local deleting = require 'features.ending.deleting'
local dependencies = require 'features.links.dependencies'
local hooks = require 'features.hooks'

local match = string.match

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local w, deletions = hooks.writer(base, 'settle'), {}
    local entries = redis.call('ZRANGE', base .. keys.ENDINGS, 0, tonumber(ARGV[3]) - 1)
    local states = reads.fetch(base .. keys.STATE, entries)
    -- An entry is the id of a parent. If the parent has been requeued or deleted since its end,
    -- the entry is "ID STATUS NUMBER", where NUMBER only makes the entry unique. flush() tells
    -- the children of each parent in w.ended.
    for i, entry in ipairs(entries) do
        local r = states[i] and records.decode(states[i])
        local parent, status = match(entry, '^(%S+) (%u+~?%d*) %d')
        if status == 'CALLED' then
            callers.go_on_stopping(w, parent, match(entry, '%d+$'))
        elseif status == 'DROPPED' then
            deletions[#deletions + 1] = entry
        elseif parent then
            w.ended[#w.ended + 1] = {parent, status, entry}
            w.demands[base .. keys.ENDING_OF .. entry] = 'zset'
            w.must_settle = true
        elseif r and ENDED[r.status] then
            w.ended[#w.ended + 1] = {entry, dependencies.end_word(r)}
            w.must_settle = true
        else
            put(w, 'ZREM', base .. keys.ENDINGS, entry)
        end
    end
    writer.flush(w, now)
    deleting.go_on(base, deletions, now, now_us)
    return {num(now_us), num(#entries), num(redis.call('EXISTS', base .. keys.ENDINGS))}
end
