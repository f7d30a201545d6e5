-- The stream of a task: the values that its runs emit, for clients that follow it.
--
-- The stream is a sequence of *entries*, whose ids count from 1 to r.emitted. An entry is stored as
-- the JSON that followers get. It has its id, and one of these:
--   "value" or "sealed"  a value, perhaps with the "step" that has emitted it
--   "restart"            work that has emitted values runs again. They are those of the "step", or
--                        else all those after the id "keep"
--   "missed"             so many values were dropped here
--
-- A task reaches a *checkpoint* when it stores a step or a state, or when its run is CONTINUED. What
-- it has emitted until then stays valid, and is left out when a replay emits it again. What it
-- emits afterwards is void if the run ends in another way and the task runs again.
--
-- The hash :stream:ID has these fields:
--   1, 2...  the entries. The oldest are deleted when the stream exceeds BYTES_MAX. See also cut()
--   head     the numbers of HEAD, with blanks between them
--   =NAME    the fence of the run in which that step has emitted, until the step completes
--   >NAME    the id of its first value in that run, for as long
--
-- For a requeue from a step, the journal of a workflow has these fields:
--   marks    how many *marks* there are
--   @1...    the marks, "INDEX KEPT N_KEPT": the checkpoint at which the step with that index has
--            ended. Both numbers rise, so a mark replaces those of later steps that have ended sooner
--   >NAME    as above, for a step that has completed
--
-- The rule that must not break: an id is never used twice, so r.emitted only grows.
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local reads = require 'base.reads'
local ENDED = require('base.records').ENDED
local writer = require 'base.writer'
local put = require('base.writer').put

local format = string.format

local streams = {}

local BYTES_MAX = 8388608 -- as STREAM_BYTES_MAX in core/bounds.h
local ENTRY_BYTES = 100   -- Each entry counts as this many bytes more.
local CUT_MAX = 1000      -- how many entries cut() deletes at once
local DISCARD_MS = '60000' -- With discard_results, followers have this long after the task's end.

local HEAD = {
    'first',      -- the id of the oldest entry
    'bytes',      -- what all entries count as
    'fence',      -- the run that has emitted last
    'n_heard',    -- the number of that run's last value, by which a repeated call is known
    'n_outside',  -- how many valid values were emitted outside of steps
    'generation', -- r.generation, when these were counted
    'n_kept',     -- n_outside at the last checkpoint
    'kept',       -- the id of the last entry at that time
    'marked',     -- the same at the last checkpoint or restart of the task
    'restarted',  -- the last run before a restart that has kept nothing
    'cut',        -- what the last requeue from a step has kept
}

function streams.key(base, id)
    return base .. keys.STREAM_OF .. id
end

-- Returns the task's stream as a table with `key`, `last` and the fields of HEAD. If its hash is
-- gone, the stream has no entries. Returns nil if the key has the wrong type.
function streams.open(base, id, r)
    local key, last = streams.key(base, id), tonumber(r.emitted or 0)
    local text = r.emitted and redis.pcall('HGET', key, 'head')
    if type(text) == 'table' then
        return nil
    end
    local s = {key = key, last = last, first = last + 1, bytes = 0, fence = last > 0 and 1 or 0,
               n_heard = 0, n_outside = 0, generation = tonumber(r.generation or 0), n_kept = 0,
               kept = 0, marked = 0, restarted = 0, cut = 0, journal = base .. keys.JOURNAL_OF .. id}
    local i = 0
    for number in string.gmatch(text or '', '%d+') do
        i = i + 1
        s[HEAD[i] or 'unknown'] = number + 0
    end
    s.stored = last -- The entries beyond this id are still in the writer.
    return s
end

-- ---- Writing ----------------------------------------------------------------------

-- Adds an entry. `members` is its JSON after the id, with the closing brace.
local function add(w, s, members)
    s.last = s.last + 1
    local entry = table.concat({'{"id":', num(s.last), ',', members})
    s.bytes = s.bytes + #entry + ENTRY_BYTES
    put(w, 'HSET', s.key, num(s.last), entry)
end

local function drop_oldest(w, s)
    s.bytes = s.bytes - redis.call('HSTRLEN', s.key, num(s.first)) - ENTRY_BYTES
    put(w, 'HDEL', s.key, num(s.first))
    s.first = s.first + 1
end

-- Deletes the oldest entries until the stream fits, and writes the head. The caller saves `r`.
function streams.save(w, r, s)
    while s.bytes > BYTES_MAX and s.first <= s.stored do
        drop_oldest(w, s)
    end
    local words = {}
    for i, name in ipairs(HEAD) do
        words[i] = num(s[name])
    end
    put(w, 'HSET', s.key, 'head', table.concat(words, ' '))
    r.emitted = num(s.last)
end

-- Returns true if a requeue has made the workflow forget the completed step, but has kept values of
-- it, because it ran beside an earlier step.
local function has_survived_cut(s, name)
    local first = s.cut > 0 and tonumber(redis.pcall('HGET', s.journal, '>' .. name))
    return first and first <= s.cut
end

-- Returns the member "step" for a value of that step. The first value of a step that has emitted in
-- an earlier run gets a restart before it.
local function enter_step(w, s, name)
    s.steps = s.steps or {}
    if not s.steps[name] then
        local member = format('"step":"%s",', (string.gsub(name, '["\\]', '\\%0')))
        local was = s.stored > 0 and tonumber(redis.call('HGET', s.key, '=' .. name)) or 0
        if was ~= s.fence then
            if was > s.restarted or was == 0 and has_survived_cut(s, name) then
                add(w, s, format('%s"restart":true}', member))
            end
            put(w, 'HSET', s.key, '=' .. name, num(s.fence))
            put(w, 'HSET', s.key, '>' .. name, num(s.last + 1))
        end
        s.steps[name] = member
    end
    return s.steps[name]
end

-- Adds the n-th value of the run that the record `r` names, unless the stream has it. `object` is
-- the value as a JSON object. `origin` is explained at the verb emit.
function streams.add_value(w, r, s, n, origin, object)
    if s.fence ~= r.fence + 0 then
        s.fence, s.n_heard = r.fence + 0, 0
    end
    if n <= s.n_heard then
        return
    elseif n > s.n_heard + 1 then
        add(w, s, format('"missed":%s}', num(n - s.n_heard - 1)))
    end
    s.n_heard = n
    local step, n_outside = string.match(origin, '^=(.+)'), tonumber(origin)
    if n_outside and n_outside <= s.n_outside then
        return
    end
    s.n_outside = n_outside or s.n_outside
    add(w, s, table.concat({step and enter_step(w, s, step) or '', string.sub(object, 2)}))
end

-- ---- The life of a task that has r.emitted ----------------------------------------

local function checkpoint(s)
    s.kept, s.marked, s.n_kept = s.last, s.last, s.n_outside
end

-- Returns how many marks are of steps before `index`, and KEPT and N_KEPT of the last of these.
local function marks_before(s, index)
    local key, low, kept, n_kept = s.journal, 0, 0, 0
    local high = tonumber(redis.call('HGET', key, 'marks') or 0)
    local at = high -- Usually all are.
    while low < high do
        local of, its_kept, its_n = string.match(redis.call('HGET', key, '@' .. num(at)) or '',
                                                 '^(%d+) (%d+) (%d+)$')
        if of and of + 0 < index then
            low, kept, n_kept = at, its_kept + 0, its_n + 0
        else
            high = at - 1
        end
        at = math.ceil((low + high) / 2)
    end
    return low, kept, n_kept
end

-- Notes the checkpoint at which a step has ended.
local function add_mark(w, s, step)
    local n, kept = marks_before(s, step.index + 0)
    if kept < s.kept then
        n = n + 1
        put(w, 'HSET', s.journal, '@' .. num(n), format('%s %d %d', step.index, s.kept, s.n_kept))
    end
    put(w, 'HSET', s.journal, 'marks', num(n))
end

-- Called when the task stores a state, or a step of its journal.
function streams.on_store(w, id, r, step)
    local s = streams.open(w.base, id, r)
    if s and s.kept < s.last then
        checkpoint(s)
        streams.save(w, r, s)
    end
    local status = s and step and step.status
    -- A wait has no values of its own, so one that ends after later steps needs no mark.
    if (status == 'COMPLETED' or status == 'FAILED')
        and (step.kind == 'step' or step.index + 1 == r.step_count + 0) then
        add_mark(w, s, step)
    end
    local first = status == 'COMPLETED' and redis.call('HGET', s.key, format('>%s', step.name))
    if first then
        put(w, 'HSET', s.journal, format('>%s', step.name), first)
    end
    if status == 'COMPLETED' then
        put(w, 'HDEL', s.key, format('=%s', step.name), format('>%s', step.name))
    end
end

-- Returns true if the task's checkpoints are gone: it has lost steps, or has done its work before.
local function begins_anew(r, s)
    return s.generation ~= tonumber(r.generation or 0)
        or not (r.step_count or r.has_state) and (ENDED[r.status] or r.planned == false)
end

-- Tells followers which values the next run will emit again. `r` still has its earlier status.
function streams.on_requeue(w, id, r)
    local s = streams.open(w.base, id, r)
    if not s then
        return
    elseif r.discard_results and ENDED[r.status] then -- The hash is about to expire.
        put(w, 'UNLINK', s.key)
        s.first, s.bytes = s.last + 1, 0
    end
    if r.is_continued or r.has_paused then
        checkpoint(s)
    elseif r.step_count and s.generation ~= tonumber(r.generation or 0) then -- It repeats from a step.
        local n, kept, n_kept = marks_before(s, r.step_count + 0)
        put(w, 'HSET', s.journal, 'marks', num(n))
        s.kept, s.marked, s.cut, s.n_kept = kept, kept, kept, n_kept
    elseif begins_anew(r, s) and s.fence > s.restarted then
        s.kept, s.marked, s.n_kept = 0, 0, 0
    end
    if s.last > s.marked then
        add(w, s, format('"restart":true,"keep":%s}', num(s.kept)))
        s.marked, s.restarted = s.last, s.kept == 0 and s.fence or s.restarted
    end
    s.n_kept = (r.step_count or r.wanted_by) and s.n_kept or 0 -- Only a workflow replays.
    s.n_outside, s.generation = s.n_kept, tonumber(r.generation or 0)
    streams.save(w, r, s)
end

function streams.after_end(w, id, r)
    if r.discard_results then
        redis.call('PEXPIRE', streams.key(w.base, id), DISCARD_MS)
    end
end

function streams.drop(w, id)
    put(w, 'UNLINK', streams.key(w.base, id))
end

-- ---- A shortage of memory -----------------------------------------------------------

-- Returns how many of the oldest entries a failed task can lose. If it waits for a retry, its values
-- must all be void, and the restart that says so stays.
local function n_to_cut(r, s)
    local n = s and s.last - s.first + 1 or 0
    if n == 0 or ENDED[r.status] then
        return n
    end
    return s.kept == 0 and s.marked == s.last and n - 1 or 0
end

-- Returns about how many bytes cut() would free in the end.
function streams.size_of_cut(base, id, r)
    local s = streams.open(base, id, r)
    return n_to_cut(r, s) > 0 and s.bytes or 0
end

-- Deletes the oldest of those entries, for which followers then get "missed". Returns how many it
-- has deleted, about how many bytes that frees, and true if it is done.
function streams.cut(w, id, r)
    local s = streams.open(w.base, id, r)
    local n = n_to_cut(r, s)
    if n <= 0 then
        return 0, 0, true
    end
    local before = s.bytes
    for _ = 1, math.min(n, CUT_MAX) do
        drop_oldest(w, s)
    end
    s.bytes = s.first > s.last and 0 or math.max(s.bytes, 0)
    streams.save(w, r, s)
    return math.min(n, CUT_MAX), before - s.bytes, n <= CUT_MAX
end

-- Returns how many entries the task's stream has, and their bytes.
function streams.content(base, id, r)
    local s = streams.open(base, id, r)
    local n = s and s.last - s.first + 1 or 0
    return n, n > 0 and math.max(s.bytes - n * ENTRY_BYTES, 0) or 0
end

-- ---- Reading ----------------------------------------------------------------------

local function missed(id, n)
    return format('{"id":%s,"missed":%s}', num(id), num(n))
end

-- Appends some of the entries after the id `after` to `reply`. Returns true if more follow.
local function read(s, after, reply)
    if after > s.last then -- The follower knows an earlier task with this id, or Redis has lost data.
        reply[#reply + 1], after = '{"id":0,"restart":true,"keep":0}', 0
    end
    if after < s.first - 1 then
        reply[#reply + 1], after = missed(s.first - 1, s.first - 1 - after), s.first - 1
    end
    local fields = {}
    for i = 1, math.min(s.last - after, bounds.STEP) do
        fields[i] = num(after + i)
    end
    local n = #fields > 1 and s.bytes > bounds.ROOM and reads.fitting(s.key, fields, 1, bounds.ROOM)
        or #fields
    for i, entry in ipairs(reads.fetch(s.key, {unpack(fields, 1, n)})) do
        reply[#reply + 1] = entry or missed(after + i, 1)
    end
    return after + n < s.last
end

-- Returns the reply of read_stream, and the task's record unless that reply is an error.
function streams.page(base, id, after, now_us)
    if #after > 15 or not string.find(after, '^%d+$') then
        return redis.error_reply('INVALID after: must be the id of an entry, or 0')
    elseif redis.call('HSTRLEN', base .. keys.TASK, id) <= 1 then
        return redis.error_reply('NOTFOUND the group has no task with this id')
    end
    local r = reads.read_record(base, id)
    local s = streams.open(base, id, r) or writer.check_type(streams.key(base, id), 'hash')
    local reply = {num(now_us), 'call', r.status}
    if not read(s, after + 0, reply) then
        reply[2] = ENDED[r.status] and 'end' or 'wait'
    end
    return reply, r
end

return streams
