-- stop_task: QUEUED, ASSIGNED -> STOPPED. RUNNING: marked, and its worker told
-- at once; it ends STOPPED and is not run again. The first call for a task that was
-- STOPPED by its parent's end succeeds, too: see postpone_task.lua.
-- FLAGS: allow-oom
-- ARGV[3] id
-- Returns now_us, STOPPED or STOPPING. Refuses: NOTFOUND, STATE (the status is
-- the last word)
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local events = require 'features.events'
local hooks = require 'features.hooks'

return function(KEYS, ARGV)
    local base, id = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    local r, task, refusal = reads.live_task(base, id)
    local w = hooks.writer(base, 'stop_task')
    local word = 'STOPPED'
    if refusal then
        r = records.decode(redis.call('HGET', base .. keys.STATE, id) or '')
        if r.status ~= 'STOPPED' or not r.doomed_until then
            return refusal
        end
        r.doomed_until = nil
        moves.save(w, id, r)
        writer.flush(w, now)
        return {num(now_us), word}
    end

    local function stop(key, s, text)
        if s.status == 'RUNNING' then
            word = 'STOPPING'
            if not s.stopping or s.restart_at then
                s.stopping, s.restart_at = '1', nil
                moves.save(w, key, s)
                events.tell(w, key, s, payloads.function_of(text))
                if not s.broadcast then
                    put(w, 'ZADD', base .. keys.STOPS_OF .. s.worker, num(now), key)
                    writer.signal(w, s.worker)
                end
            end
        else
            moves.leave(w, key, s, text)
            s.token = '-'
            if not s.copy_of then
                s.worker = '-'
            end
            moves.finish(w, key, s, 'STOPPED', now)
        end
    end

    for i = 1, tonumber(r.copies or 0) do
        local part, text = reads.look_up(base, id .. '@' .. num(i))
        if part then
            stop(id .. '@' .. num(i), part, text)
        end
    end
    stop(id, r, task)
    writer.flush(w, now)
    return {num(now_us), word}
end
