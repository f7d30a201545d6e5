-- The state of one call of queue_task, always called `q`. The modules in queueing/ fill it in.
--
-- A call may bring thousands of tasks, and a table for each would be slow. So `q` has one
-- list for each property, and a task is an index into these lists.
local keys = require 'base.keys'
local memo = require 'base.memo'
local numbers = require 'base.numbers'
local protocol = require 'base.protocol'
local rules = require 'task.rules'

local find, match, num = string.find, string.match, numbers.num

local request = {}

-- Task i has the six values argv[6 * i + ID] to argv[6 * i + PAYLOAD].
request.ID, request.FUNCTION, request.START = -2, -1, 0
request.STOP, request.RULES, request.PAYLOAD = 1, 2, 3

-- The pattern of an id. Ranges are quicker than %w.
request.ID_PATTERN = '^[0-9a-zA-Z_.:-]+$'

-- Returns the text with which every payload of the function `fn` begins, or false if `fn` is no
-- valid name for a function.
request.opening_of = memo.of(function(fn)
    return #fn <= 128 and find(fn, '^[%w_.:/-]+$') and fn .. ' {'
end)

-- If the call has one task, and the task's last rule is watch=NAME, this removes that rule and
-- returns NAME. Only rules that are fields of the record may stand before it.
function request.take_waiter(argv)
    if #argv ~= 9 or not find(argv[8], 'watch=', 1, true) then
        return nil
    end
    local others, waiter = match(' ' .. argv[8], '^(.*) watch=(%d%d+)$')
    if waiter and #waiter <= 20 and rules.parse(others) then
        argv[8] = string.sub(others, 2)
        return waiter
    end
end

-- If the call's header says that its tasks inherit, this removes that letter and returns true.
function request.take_inheriting(argv)
    local header = argv[3] or ''
    if header == '0i' or string.sub(header, 2, 2) == 'i' then
        argv[3] = header == '0i' and '0' or string.gsub(header, 'i', '', 1)
        return true
    end
end

function request.new(base, argv, now, now_us)
    local repeated, expected_parts, permits = match(argv[3] or '', '^([01]) ?(%d*)(.*)$')
    return {
        base = base, argv = argv, now = now, now_us = now_us,
        n = (#argv - 3) / 6,
        is_repeated = repeated == '1',
        permits = permits,
        expected_parts = expected_parts ~= '' and expected_parts or '1',
        -- has_key() also fails with TRYAGAIN while the group's hash slot moves to another node.
        parts = protocol.has_key(base, keys.PARTS) and redis.call('GET', base .. keys.PARTS)
            or '1',
        reply = {num(now_us)},

        -- These lists are indexed by task. `ids` and `tasks` have an entry for every task. The
        -- others have entries only for the tasks that they apply to.
        ids = {},
        tasks = {},        -- the payload
        rules = {},        -- the rules that go into the record as they are
        parents = {},      -- the list of its parents (features/links/parents.lua)
        has_children = {}, -- '1' if a later task of the call depends on it
        lines = {},        -- its limits, sorted and joined by +
        costs = {},        -- its r.costs
        batches = {},      -- the batch of which it is a member
        unique_keys = {},
        replaced = {},     -- the record of the unique task that it replaces
        existing = false,  -- a true value if Redis has it already (queueing/duplicates.lua)
        alike_until = {},  -- the index of the last following task that is like it (fast/alike.lua)

        index_of = {},     -- id -> index
        times = {},        -- a time as the caller wrote it -> the same in ms
        start_counts = {}, -- a start time other than +0 -> how many tasks have that time
        callers = nil,     -- index -> its option `caller`, for the first of the tasks that are alike
        declaration = nil, -- the record that declare= asks for
        duplicates = nil,  -- what the reply says about tasks whose unique key was taken
        receipts = nil,    -- for tasks from an outbox, and `repeats` (features/outbox/outbox.lua)
        events_kept = nil, -- how many events the group keeps
        kept_hours = nil,  -- where the ids of deleted tasks are kept
                           -- (features/retention/kept_ids.lua)
    }
end

-- Returns a start or stop time in ms, as text, or false if it is no time.
function request.time_of(q, text)
    local time = q.times[text]
    if time == nil then
        time = numbers.read_time(text, q.now) or false
        q.times[text] = time
    end
    return time
end

-- Returns a true value if the time counts seconds since the epoch. As ms it would be in 1970.
function request.is_in_seconds(text)
    return #text == 10 and find(text, '^%d')
end

-- Adds a fault of task i to the reply.
function request.refuse(q, i, code, option, text)
    local reply, n = q.reply, #q.reply
    reply[n + 1], reply[n + 2], reply[n + 3], reply[n + 4] = num(i - 1), code, option, text
end

function request.has_faults(q)
    return #q.reply > 1
end

-- Returns the reply of a call without faults.
function request.success(q)
    for i = 1, q.duplicates and #q.duplicates or 0 do
        q.reply[i + 1] = q.duplicates[i]
    end
    return q.reply
end

return request
