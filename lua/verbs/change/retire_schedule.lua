-- retire_schedule: deletes a schedule that its owner does not want in this group any more. A run
-- that is under way goes on, and the schedule is deleted when the run ends. If the schedule moves,
-- its new group is told at that moment (features/schedules/owners.lua). A task of another owner, or
-- of none, is never touched.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <id> <owner> <token> <part> <dry:0|1>
--   ARGV[3] id     The id of a task.
--   ARGV[4] owner  The name of the owner. The call leaves a task of another owner, or of none, as
--                  it is.
--   ARGV[5] token  The token that `fleet_owner` has returned.
--   ARGV[6] part   The part to which the schedule moves, or an empty string if it is removed.
--                  That part gets a message, which the caller delivers.
--   ARGV[7] dry    With 1, the call changes nothing.
-- Reply: <now_us> <verdict:DELETED|LEAVING|ABSENT|SUPERSEDED>
--   verdict  LEAVING means that the schedule stays until its run ends, and ABSENT that the owner
--            has no such schedule here. SUPERSEDED means that a later synchronization has begun,
--            so that the caller must give up.
-- Refuses: INVALID, STATE
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local owners = require 'features.schedules.owners'

return function(KEYS, ARGV)
    local base, id, owner, token, part = KEYS[1], ARGV[3], ARGV[4], ARGV[5], ARGV[6]
    local now, now_us = protocol.enter(ARGV, base)
    if not owners.is_name(owner) or not owners.is_token(token)
        or not string.find(part, '^[%w_.~-]*$') or not string.find(id, '^[%w_.:-]+$') then
        return redis.error_reply('INVALID an id, an owner, a token or a part is malformed')
    elseif owners.is_superseded(base, owner, token) then
        return {num(now_us), 'SUPERSEDED'}
    end
    local r, task = reads.look_up(base, id)
    local w, verdict = hooks.writer(base, 'retire_schedule'), 'ABSENT'
    if r and r.owner == owner then
        if owners.is_awaited(base, id, r) then
            return redis.error_reply('STATE other tasks wait for its end: stop or delete it first')
        end
        owners.set_destination(r, part, token)
        verdict = owners.is_busy(r) and 'LEAVING' or 'DELETED'
    end
    if ARGV[7] == '1' then
        return {num(now_us), verdict}
    elseif verdict == 'LEAVING' then
        moves.save(w, id, r)
    elseif verdict == 'DELETED' then
        owners.leave(w, id, r, task, now)
    elseif part ~= '' then
        owners.post_moved(w, id, part, token, nil, nil, now)
    end
    writer.flush(w, now)
    owners.note_token(base, owner, token)
    return {num(now_us), verdict}
end
