-- Writes events, which tell readers what has happened to the tasks of a group. They go to
-- the capped stream :events, if the group has switched them on.
--
-- An entry of the stream says what one call has done to at most EVENT_TASKS tasks:
--   verb   the name of the verb
--   n      how many tasks the entry names
--   tasks  texts of the form "STATUS WORKER FENCE FUNCTION ID ID...", joined by line feeds
--
-- WORKER is the worker that has the task or has just had it, or "-". FUNCTION is "*" if the
-- script had not read the payload. A reader then looks the function up.
--
-- The rule that must not break: a fault of the stream never keeps a task from changing its
-- state. So events are written last and with pcall, and they can be lost.
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local ENDED = require('base.records').ENDED
local retention = require 'task.retention'

local events = {}

-- How many entries a group keeps by default. Events are off, because they add 5 % to the whole
-- cost of a task, and 13 % to the cost of queueing it.
events.EVENTS_KEPT = 0

local EVENT_TASKS = 250 -- how many tasks an entry names

-- A task that is kept for at most so many ms may be gone before a reader can look up its
-- function. So the event of its end names the function.
local SOON_GONE = 300000

-- Returns how many entries the group keeps. 0 means that events are off.
function events.events_kept(base)
    local text = redis.pcall('HGET', base .. keys.SETTINGS, 'events')
    if not text then
        return events.EVENTS_KEPT
    end
    return type(text) == 'string' and tonumber(text) or 0
end

-- Adds an entry to the stream at once. `kept` is the result of events_kept().
function events.add_event(base, kept, verb, n, tasks)
    redis.pcall('XADD', base .. keys.EVENTS, 'MAXLEN', '~', num(kept), '*',
                'verb', verb, 'n', num(n), 'tasks', tasks)
end

-- Tells the writer the result of events_kept(). A call that has read the settings anyway saves a
-- command by this.
function events.note_kept(w, kept)
    w.kept, w.events = kept, kept > 0 and {}
end

-- Returns a list to which the caller appends the ids of tasks that have got this status, worker
-- and fence. Returns nil if events are off. The function `fn` may be nil.
--
-- The first item of the list is "STATUS WORKER FENCE FUNCTION", so that one concat turns the list
-- into its text in the stream. w.events collects these lists for each verb. It is nil until the
-- first use, and false if events are off.
function events.id_list(w, status, worker, fence, fn)
    if w.events == nil then
        events.note_kept(w, events.events_kept(w.base))
    end
    if not w.events then
        return nil
    end
    local lists_of_verb = w.events[w.verb]
    if not lists_of_verb then
        lists_of_verb = {verb = w.verb}
        w.events[w.verb] = lists_of_verb
        w.events[#w.events + 1] = lists_of_verb
    end
    local head = status .. ' ' .. worker .. ' ' .. fence .. ' ' .. (fn or '*')
    local last = lists_of_verb[#lists_of_verb]
    if not last or last[1] ~= head then
        last = {head}
        lists_of_verb[#lists_of_verb + 1] = last
    end
    return last
end

-- Adds an event that says that a task has got the status in `r`. Pass its function as `fn` if
-- you have it.
function events.tell(w, id, r, fn)
    local ids = w.events ~= false and events.id_list(w, r.status, r.worker, r.fence, fn)
    if not ids then
        return
    end
    if not fn and (r.result_ttl or r.failed_ttl) and ENDED[r.status]
        and retention.ordinary_score(r) - r.stop <= SOON_GONE then
        local task = redis.pcall('HGET', w.base .. keys.TASK, id)
        ids = type(task) == 'string'
            and events.id_list(w, r.status, r.worker, r.fence, payloads.function_of(task)) or ids
    end
    ids[#ids + 1] = id
end

-- Makes the following events of the call appear under another verb. Returns the previous
-- verb, so that the caller can restore it.
function events.tell_as(w, verb)
    local before = w.verb
    w.verb = verb
    return before
end

-- Writes the lists of one verb to the stream, in as many entries as they need.
local function write_lists(w, lists_of_verb)
    local texts, n = {}, 0
    for _, ids in ipairs(lists_of_verb) do
        local from = 2
        while from <= #ids do
            local to = math.min(#ids, from + EVENT_TASKS - n - 1)
            texts[#texts + 1] = ids[1] .. ' ' .. table.concat(ids, ' ', from, to)
            n = n + to - from + 1
            from = to + 1
            if n == EVENT_TASKS then
                events.add_event(w.base, w.kept, lists_of_verb.verb, n, table.concat(texts, '\n'))
                texts, n = {}, 0
            end
        end
    end
    if n > 0 then
        events.add_event(w.base, w.kept, lists_of_verb.verb, n, table.concat(texts, '\n'))
    end
end

-- Writes all events of the call. The flush calls this last.
function events.write_events(w)
    for _, lists_of_verb in ipairs(w.events) do
        local n = #lists_of_verb == 1 and #lists_of_verb[1] - 1
        if n and n > 0 and n <= EVENT_TASKS then -- Usually there is just one short list.
            events.add_event(w.base, w.kept, lists_of_verb.verb, n,
                             table.concat(lists_of_verb[1], ' '))
        else
            write_lists(w, lists_of_verb)
        end
    end
    w.events = nil
end

-- A task that repeats may use up the retries of one run, and still go on to its next run. Readers
-- would then see only that the task is QUEUED again, and miss the failure. So this function adds
-- an event with the failed `status` in that case. In any other case it does nothing.
function events.tell_failed(w, id, r, status, fn)
    if r.times_failed and r.earlier_failures == r.times_failed and status ~= 'STOPPED' then
        events.tell(w, id, {status = status, worker = r.worker, fence = r.fence}, fn)
    end
end

return events
