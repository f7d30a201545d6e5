-- fleet_command: sends a command to workers. Each worker has its own queue of commands, and a
-- command stays there until the worker confirms it in fleet_heartbeat. KEYS[1] is the base of the
-- fleet.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <command:disable|resume|terminate|kill> [<worker>]...
--   ARGV[3] command  What the workers are to do.
--   ARGV[4] worker   The name of a worker.
-- Reply: <now_us> [<verdict:OK|GONE>]...
--   verdict  One word for each worker. GONE means that its lease has ended.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local num = require('base.numbers').num
local protocol = require 'base.protocol'

local COMMANDS = {disable = true, resume = true, terminate = true, kill = true}
local COMMANDS_KEPT = 100 -- the most commands that one worker's queue keeps

return function(KEYS, ARGV)
    local base, command = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if not COMMANDS[command] then
        return redis.error_reply('INVALID no such command')
    end
    -- A worker confirms all commands up to some number. So each command needs a higher number than
    -- all before it, even if the clock has gone back.
    local last = tonumber(redis.call('GET', base .. keys.COMMAND) or 0)
    local reply = {num(now_us)}
    for i = 4, #ARGV do
        local worker = ARGV[i]
        local lease = redis.call('ZSCORE', base .. keys.LEASES, worker)
        if lease and tonumber(lease) >= now then
            last = math.max(last + 1, now_us)
            local queue = base .. keys.COMMANDS_OF .. worker
            redis.call('ZADD', queue, num(last), num(last) .. ' ' .. command)
            redis.call('ZREMRANGEBYRANK', queue, 0, -COMMANDS_KEPT - 1)
            redis.call('ZADD', base .. keys.SIGNAL_OF .. worker, '0', 's') -- Wake the worker.
            reply[#reply + 1] = 'OK'
        else
            reply[#reply + 1] = 'GONE'
        end
    end
    redis.call('SET', base .. keys.COMMAND, num(last))
    return reply
end
