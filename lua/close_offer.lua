-- close_offer: a worker takes its offer back, see prelude_offers.lua. If a task has taken
-- the offer, the reply brings that task, whether or not it is under way already.
-- FLAGS: allow-oom
-- ARGV[3] worker  ARGV[4] the offer's number, without a sign
-- Returns now_us; then, of that task: id, state record, task
local HELD_READ = 500 -- more than a worker holds while it offers
local base, worker = KEYS[1], ARGV[3]
local _, now_us = enter(ARGV)
local reply = {num(now_us)}
if redis.pcall('ZREM', base .. ':idle', worker) == 1 then
    return reply
end
local ids = some_of(base .. ':running:' .. worker, '0', HELD_READ)
local mark = ' h' .. ARGV[4] .. ' ' .. worker .. ' '
for i, text in ipairs(fetch(base .. ':state', ids)) do
    local task = text and find(text, mark, 1, true)
        and redis.call('HGET', base .. ':task', ids[i])
    if task then
        reply[2], reply[3], reply[4] = ids[i], text, task
        offers.drop_unread(base, worker)
        break
    end
end
return reply
