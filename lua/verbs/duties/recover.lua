-- recover: ASSIGNED, RUNNING of workers whose lease has ended -> QUEUED, due
-- as they were; the run is LOST. A task that seems to kill its workers, or is lost
-- as often as its max_crashes, is FAILED, one that was to be stopped STOPPED. Parts
-- of broadcasts are LOST.
-- FLAGS: allow-oom
-- ARGV[3] at most so many  ARGV[4] leases ended before this time only (ms,
-- 0: now): a reaper that saw Redis's clock jump holds back
-- ARGV[5], ARGV[6] a worker that has died, and how (JSON, or ''): evidence that
-- its supervisor saw. Its lease need not have ended
-- ARGV[7] leases that ended before this time are left alone (ms; absent: none):
-- a new reaper has not seen whether Redis's clock jumped
-- Returns now_us, how many, 1 if there may be more
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local writer = require 'base.writer'
local put = require('base.writer').put
local moves = require 'task.moves'
local placement = require 'task.placement'
local series = require 'task.series'
local damage = require 'features.damage'
local hooks = require 'features.hooks'
local limits = require 'features.limits'
local measures = require 'features.measures'
local offers = require 'features.offers'

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local limit, before = tonumber(ARGV[3]), tonumber(ARGV[4])
    if before == 0 or before > now then
        before = now
    end
    local SOON = 60000 -- ms behind the start of a run
    local w, moved, more = hooks.writer(base, 'recover'), 0, false
    local lapsed = redis.call('ZRANGEBYSCORE', base .. keys.WORKERS,
                              ARGV[7] or '-inf', '(' .. num(before), 'WITHSCORES',
                              'LIMIT', 0, 20)
    local died = ARGV[5]
    if died and redis.call('ZSCORE', base .. keys.WORKERS, died) then
        lapsed = {died, now}
    end

    -- Does the end of the worker look like the doing of a run that it had? See lose_run.
    -- ends: when it was there last. A task that kills its workers mostly does so soon. Who
    -- left by itself, while a function did not return, has no lease any more (0).
    local function blame_for(r, worker, ends)
        if worker == died and ARGV[6] ~= '' then
            -- SIGKILL comes from people, or where memory is short.
            return string.find(ARGV[6], '"signal":9[,}]') and 'maybe' or 'crash'
        end
        local ms = tonumber(ends) - r.start
        return ms >= 0 and ms < SOON and 'maybe'
    end

    -- How it was lost, for people.
    local function evidence(worker)
        local text = '{"error":"its worker ' .. worker .. ' was lost'
        local seen = worker == died and ARGV[6] or ''
        if string.find(seen, '^{"how":"[^"\\]*"') then
            text = text .. ': ' .. string.match(seen, '^{"how":"([^"\\]*)"')
        end
        text = text .. '"'
        if string.find(seen, '^{.+}$') then
            text = text .. ',"worker_end":' .. seen
        end
        return text .. '}'
    end

    -- The last word on a task that was lost too often.
    local function verdict(r, worker)
        local n, text = series.times_lost(r), evidence(worker)
        return '{"error":"its worker was lost ' .. n
            .. ' (max_crashes); the last time '
            .. string.match(text, '^{"error":"its worker (.*)$')
    end

    for k = 1, #lapsed, 2 do
        local worker, left = lapsed[k], false
        local unread = offers.unread(base, worker)
        for _, kind in ipairs({keys.RUNNING_OF, keys.ASSIGNED_OF, keys.CAST_OF}) do
            local key = base .. kind .. worker
            local of = kind == keys.CAST_OF and 'Z' or 'S'
            local ids = {}
            if moved < limit and of == 'Z' then
                ids = redis.call('ZRANGE', key, 0, limit - moved - 1)
            elseif moved < limit then
                -- Any of them: a scan would begin, each time, with all those
                -- places that are empty by now.
                ids = redis.call('SRANDMEMBER', key, num(limit - moved))
            end
            if redis.call(of .. 'CARD', key) > #ids then
                left = true
            end
            local states, tasks = reads.fetch(base .. keys.STATE, ids),
                                  reads.fetch_heads(base, ids)
            for i, id in ipairs(ids) do
                local r = states[i] and records.decode(states[i])
                if w.is_spent then
                    left, limit = true, 0
                    break
                elseif r and r.limits then
                    limits.charge(w, r)
                end
                if r and tasks[i] and placement.set_of(base, r, tasks[i]) == key then
                    moves.leave(w, id, r, tasks[i])
                    if r.token == unread then -- handed over, and never received: no run began
                        r.status, r.start = 'ASSIGNED', 0
                    elseif r.status == 'RUNNING' then
                        local fn = payloads.function_of(tasks[i])
                        measures.tally_lost(w, fn ~= '*' and fn or measures.OTHER)
                    end
                    local blame = r.status == 'RUNNING'
                        and blame_for(r, worker, lapsed[k + 1])
                    if r.copy_of then
                        r.blame = blame
                        moves.finish(w, id, r, 'LOST', now, evidence(worker))
                    elseif r.status == 'RUNNING' then
                        r.stop = now
                        moves.add_to_history(w, id, r, 'LOST', now, evidence(worker))
                        if series.lose_run(r, blame) then
                            r.token = '-'
                            moves.finish(w, id, r, 'FAILED', now, verdict(r, worker))
                        else
                            moves.give_back(w, id, r, now, tasks[i])
                        end
                    else
                        moves.give_back(w, id, r, now, tasks[i])
                    end
                else
                    damage.give_up(w, key, of, id, r, tasks[i], now, now_us)
                end
                moved = moved + 1
            end
        end
        if left then
            more = true
        else
            put(w, 'ZREM', base .. keys.WORKERS, worker)
            put(w, 'ZREM', base .. keys.RESTING, worker)
            put(w, 'UNLINK', base .. keys.SIGNAL_OF .. worker)
            put(w, 'UNLINK', base .. keys.STOPS_OF .. worker)
        end
    end
    writer.flush(w, now)
    for k = 1, #lapsed, 2 do
        offers.forget(base, lapsed[k])
    end
    return {num(now_us), num(moved),
            (more or #lapsed == 40) and '1' or '0'}
end
