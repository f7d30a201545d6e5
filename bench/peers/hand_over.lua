-- The bare hand-over: the least that a queue on Redis does to start one task. It is the script
-- of bench/ceiling_pickup.c, for bare_turn.py and bare.mjs.
local base, id, task = KEYS[1], ARGV[1], ARGV[2]
redis.call('HSETNX', base .. ':task', id, task)
redis.call('ZPOPMIN', base .. ':idle')
redis.call('HSET', base .. ':state', id, 'RUNNING w')
redis.call('SADD', base .. ':running:w', id)
return redis.call('RPUSH', base .. ':hand', task)
