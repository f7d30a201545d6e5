-- patch_waits: lists the workflows that wait for a worker whose code has a patch
-- (features/workflows/patch_waits.lua).
--
-- begin generated: call
-- FLAGS: no-writes
-- Arguments: none
-- Reply: <now_us> <cut:0|1> [<id> <marker> <patch>]...
--   cut     1 if more workflows wait.
--   id      The id of a task.
--   marker  The name of the step that `run.patched` has stored.
--   patch   The name of the patch, as messages show it.
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local patch_waits = require 'features.workflows.patch_waits'

local LISTED_MAX = 100

return function(KEYS, ARGV)
    local base = KEYS[1]
    local _, now_us = protocol.enter(ARGV, base)
    local ids = redis.call('ZRANGE', base .. keys.PATCH_WAITS, '0', num(LISTED_MAX))
    local reply = {num(now_us), ids[LISTED_MAX + 1] and '1' or '0'}
    ids[LISTED_MAX + 1] = nil
    for i, text in ipairs(reads.fetch(base .. keys.STATE, ids)) do
        local marker, patch = patch_waits.names(base, ids[i], records.decode(text or ''))
        if marker then
            local n = #reply
            reply[n + 1], reply[n + 2], reply[n + 3] = ids[i], marker, patch
        end
    end
    return reply
end
