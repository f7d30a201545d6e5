-- Queues commands for workers. A command stays in its worker's queue until the worker confirms it
-- in fleet_heartbeat.
local keys = require 'base.keys'
local num = require('base.numbers').num

local KEPT = 100 -- the most commands that one worker's queue keeps

local commands = {}

-- A worker confirms all commands up to some number. So each command needs a higher number than all
-- before it, even if the clock has gone back.
function commands.send(base, worker, command, now_us)
    local number = num(math.max(tonumber(redis.call('GET', base .. keys.COMMAND) or 0) + 1, now_us))
    local queue = base .. keys.COMMANDS_OF .. worker
    redis.call('SET', base .. keys.COMMAND, number)
    redis.call('ZADD', queue, number, number .. ' ' .. command)
    redis.call('ZREMRANGEBYRANK', queue, 0, -KEPT - 1)
    redis.call('ZADD', base .. keys.SIGNAL_OF .. worker, '0', 's') -- Wake the worker.
end

return commands
