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
local commands = require 'features.fleet.commands'

local COMMANDS = {disable = true, resume = true, terminate = true, kill = true}

return function(KEYS, ARGV)
    local base, command = KEYS[1], ARGV[3]
    local now, now_us = protocol.enter(ARGV, base)
    if not COMMANDS[command] then
        return redis.error_reply('INVALID no such command')
    end
    local reply = {num(now_us)}
    for i = 4, #ARGV do
        local worker = ARGV[i]
        local lease = redis.call('ZSCORE', base .. keys.LEASES, worker)
        if lease and tonumber(lease) >= now then
            commands.send(base, worker, command, now_us)
            reply[#reply + 1] = 'OK'
        else
            reply[#reply + 1] = 'GONE'
        end
    end
    return reply
end
