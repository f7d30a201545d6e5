-- put_piece: stores a piece of a large result, or of a step's large value
-- (features/values/large.lua).
--
-- begin generated: call
-- FLAGS: allow-oom
-- Arguments: <id> <ticket> <step> <digest> <k> <pieces> <size> <most> <function> <piece>
--   ARGV[3] id         The id of a task.
--   ARGV[4] ticket     `FENCE TOKEN`, with which the worker proves that the run is its own. Both
--                      are in the record that the worker was given.
--   ARGV[5] step       The name of the step that has the value. It is empty for the task's
--                      result.
--   ARGV[6] digest     40 hex digits that identify the value.
--   ARGV[7] k          The number of the piece, from 0 on.
--   ARGV[8] pieces     How many pieces the value has.
--   ARGV[9] size       The size of the value's JSON in bytes.
--   ARGV[10] most      How many bytes the task's large values may have together for the sake of
--                      Redis's memory, or 0.
--   ARGV[11] function  The name of a task's function.
--   ARGV[12] piece     The piece, which may be encrypted.
-- Reply: <now_us> <verdict:OK|MISSING|ENDED|STALE>
--   verdict  MISSING says that Redis has lost an earlier piece, so that the caller has to begin
--            again. ENDED says that the step has ended, and needs no value.
-- Refuses: INVALID, TOOBIG
-- end generated: call
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local writer = require 'base.writer'
local moves = require 'task.moves'
local hooks = require 'features.hooks'
local journal = require 'features.workflows.journal'
local large = require 'features.values.large'
local step_verbs = require 'features.workflows.step_verbs'
local steps = require 'features.workflows.steps'

local find = string.find

local PIECES_MAX = 1000

local function read_piece(argv)
    local p = {step = argv[5], digest = argv[6], fn = argv[11], piece = argv[12]}
    for i, name in ipairs({'k', 'pieces', 'size', 'most'}) do
        local text = argv[6 + i]
        p[name] = #argv == 12 and #text <= 15 and find(text, '^%d+$') and text + 0
        if not p[name] then
            return nil
        end
    end
    return p.k < p.pieces and p.pieces <= PIECES_MAX and #p.digest == 40 and find(p.digest, '^%x+$')
        and #p.fn <= 128 and find(p.fn, '^%S+$')
        and (p.step == large.RESULT or step_verbs.is_name(p.step, 'step')
             or step_verbs.is_name(p.step, 'part')) and p
end

-- Returns a true value if the step can get no other value. A part can, until its call has ended.
local function has_ended(base, id, r, name)
    local step = r.step_count and journal.find(base, id, r, name)
    if step and step.kind == 'part' then
        step = journal.find(base, id, r, string.match(name, '^(.*)#')) or step
    end
    return step and journal.ENDED[step.status]
end

return function(KEYS, ARGV)
    local base, id, p = KEYS[1], ARGV[3], read_piece(ARGV)
    local now, now_us = protocol.enter(ARGV, base)
    if not p then
        return redis.error_reply('INVALID put_piece: these arguments describe no piece')
    elseif #p.piece > large.PIECE_MAX or p.size > large.VALUE_MAX then
        return redis.error_reply('TOOBIG a value can have at most ' .. num(large.VALUE_MAX)
            .. ' bytes, in pieces of at most ' .. num(large.PIECE_MAX))
    end
    local r = steps.held_with(base, id, ARGV[4])
    if not r then
        return {num(now_us), 'STALE'}
    elseif r.copy_of then
        return redis.error_reply('TOOBIG the result of a broadcast can have at most '
            .. num(large.PIECE_MAX) .. ' bytes')
    elseif p.k == 0 and p.step ~= large.RESULT and has_ended(base, id, r, p.step) then
        return {num(now_us), 'ENDED'}
    end
    local w = hooks.writer(base, 'put_piece')
    local verdict, refusal = large.put(w, id, r, p)
    if verdict == 'OK' then
        if p.k == 0 then
            moves.save(w, id, r)
        end
        writer.flush(w, now)
    end
    return refusal or {num(now_us), verdict}
end
