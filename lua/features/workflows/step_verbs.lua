-- What the verbs that store a step have in common (verbs/workflows/). Each of them is a table:
--   name   the name of the verb
--   kind   the kind of a step that it adds
--   ends   true if it may also end a call
--   read   a function that takes the argument `detail` and the time. It returns what the argument
--          means, or nil if it is malformed
--   apply  a function that changes the step, and may return an error reply
--   revisits  may be nil. A function of `c` that returns a true value if apply() is to be called
--          although the step has ended
--
-- apply() gets `c`, the state of one call:
--   w, id, r, now, now_us
--   name, detail, value  the arguments. `detail` is what read() has returned
--   seen                 the N of a detail that ends with " seen=N", or nil. When the step began,
--                        the function had seen no failure of a step with the index N or higher
--   children             the list of the arguments `child`
--   step                 the stored step with that name, or nil
--   call_index           for a part, apply() sets the index of its call
local bounds = require 'base.bounds'
local keys = require 'base.keys'
local num = require('base.numbers').num
local writer = require 'base.writer'
local moves = require 'task.moves'
local series = require 'task.series'
local callers = require 'features.workflows.callers'
local hooks = require 'features.hooks'
local journal = require 'features.workflows.journal'
local large = require 'features.values.large'
local lost_steps = require 'features.workflows.lost_steps'
local open_calls = require 'features.workflows.open_calls'
local signals = require 'features.workflows.signals'
local steps = require 'features.workflows.steps'
local streams = require 'features.observing.streams'

local find, match = string.find, string.match

local NAME_MAX, REF_MAX = 128, 261 -- bytes of a step's whole name, and of PART/ID
local FIRST_CHILD = 8
-- Beyond bounds.JOURNAL_MAX, the journal keeps so many bytes for all that cannot become a large value. A
-- value of up to SHORT_BYTES is hardly longer than its reference would be.
local RESERVE_BYTES, SHORT_BYTES = 4194304, 256

local step_verbs = {}

-- The function read() of a verb that ignores its detail.
function step_verbs.no_detail()
    return true
end

-- Called for a new step. If it began after the open failures, it may undo their work. Then their
-- round ends, so that a requeue keeps them.
local function follow_failures(r, seen)
    if r.open_failure and seen and seen <= tonumber(r.open_failure) then
        return
    elseif r.open_failure then
        r.kept_failure, r.open_failure, r.round = r.open_failure, nil, num((r.round or 0) + 1)
    end
    r.failed_step = r.retry_at and r.failed_step or nil
end

-- Returns the step of the call, which is added to the journal if it is new.
function step_verbs.step_of(c, kind, start)
    if not c.step then
        c.step = journal.add(c.w, c.id, c.r, c.name, kind, c.leftover)
        c.step.start = math.max(start, 0)
        if kind ~= 'part' and (c.r.failed_step or c.r.open_failure) then
            follow_failures(c.r, c.seen)
        end
    end
    return c.step
end

-- Ends the step of the call with `status` and `value`. That is progress for the task.
function step_verbs.finish(c, status, value)
    local step, r = c.step, c.r
    step.status, step.extra = status, nil
    journal.set_stop(c.w, c.id, step, c.now)
    if step.kind == 'step' then
        step.deadline = 0
    end
    if status == 'FAILED' then
        step.extra = string.format('%s.%s', r.requeues or '0', r.round or '0')
        r.open_failure = num(math.min(step.index + 0, tonumber(r.open_failure or step.index)))
    end
    journal.set_value(c.w, c.id, c.r, step, value)
    journal.save(c.w, c.id, step)
    local call = step.kind == 'call' and open_calls.close(c.w, c.id, r, step.index)
    if call and call.state == open_calls.SIGNALLED and status == 'FAILED' then
        -- A signal that has stopped no child stays for a later wait.
        signals.take(c.w, c.id, r, {name = call.signal, deadline = 0})
    end
    series.note_progress(c.r)
    r.runs_unshared = nil
end

-- Returns a true value if a step of that kind may have this name, which includes its count.
function step_verbs.is_name(name, kind)
    local chosen, rest = match(name, '^([^#]*)(.*)$')
    if kind == 'part' then
        rest = match(rest, '^(.*)#%a%w*$')
    elseif kind == 'step' then
        rest = match(rest, '^(.*)#undo$') or rest
    end
    return signals.is_name(chosen) and #name <= NAME_MAX
        and (rest == '' or rest and find(rest, '^#%d+$'))
end

local function check_arguments(c, verb)
    if not step_verbs.is_name(c.name, verb.kind) then
        return redis.error_reply('INVALID the name of a step must be 1 to 100 bytes without # '
            .. 'and control characters')
    elseif c.detail == nil then
        return redis.error_reply('INVALID the time of the step is malformed or out of range')
    elseif #c.value > bounds.PAYLOAD_MAX / 2 then
        return redis.error_reply('TOOBIG a step can store at most '
            .. num(bounds.PAYLOAD_MAX / 2) .. ' bytes')
    elseif #c.children > bounds.STEP then
        return redis.error_reply('TOOBIG a step can name at most ' .. num(bounds.STEP)
            .. ' children')
    end
    for _, ref in ipairs(c.children) do
        if #ref > REF_MAX or not find(ref, '^[%w_.~-]+/[%w_.:-]+$') then
            return redis.error_reply('INVALID each child must be GROUP/ID')
        end
    end
end

local function check_step(c, verb)
    local is, kind = c.step and c.step.kind, verb.kind
    if c.r.copy_of then
        return redis.error_reply('INVALID a broadcast cannot have steps')
    elseif (c.r.ending ~= nil) ~= (find(c.name, '#undo$') ~= nil) then
        return redis.error_reply('INVALID a workflow has the steps NAME#undo only while it undoes, '
            .. 'and then no others')
    elseif is and is ~= kind and not (is == 'call' and verb.ends) then
        return redis.error_reply('INVALID this name is stored as a ' .. is .. ', and cannot be '
            .. 'used for a ' .. kind)
    end
end

-- Returns a true value if the run can send the value of the call again as a large one. That takes a result,
-- which a call does not have if its parts hold the results.
local function may_become_large(c, verb)
    if #c.value <= SHORT_BYTES or large.digest_in(c.value) then
        return false
    elseif verb.name == 'complete_step' then
        return c.step.kind == 'step' or not journal.find(c.w.base, c.id, c.r, string.format('%s#results0', c.name))
    end
    return verb.kind == 'part' and find(c.name, '#results%d+$')
end

local function check_size(c, verb)
    local r = c.r
    if r.ending then -- Each undo has reserved room for its step.
        return nil
    elseif r.step_count + (r.undos or 0) > bounds.STEPS_MAX then
        return redis.error_reply('TOOBIG a workflow can have at most ' .. num(bounds.STEPS_MAX)
            .. ' steps, so a plain requeue fails again. Let a long loop call start_over')
    end
    local bytes, most = tonumber(r.journal_bytes), bounds.JOURNAL_MAX
    most = bytes > most and not may_become_large(c, verb) and most + RESERVE_BYTES or most
    if bytes > most then
        return redis.error_reply('TOOBIG the steps of a workflow can store at most ' .. num(most)
            .. ' bytes beside their large values, so a plain requeue fails again. Let a long loop call '
            .. 'start_over')
    end
end

-- Called when the step has got the value of the call. Returns the reply MISSING if that is a reference
-- to pieces that Redis has lost.
local function follow_value(base, c)
    local digest = large.digest_in(c.value)
    if digest and not large.is_whole(base, c.id, c.name, digest) then
        return {num(c.now_us), 'MISSING'}
    elseif not digest and c.r.values_bytes then
        large.drop_step(c.w, c.id, c.r, c.name)
    end
end

-- Applies the verb, and writes. Returns the reply if it refuses, and otherwise nil.
local function change(base, c, verb)
    local w, r = hooks.writer(base, verb.name), c.r
    c.w = w
    local refusal = verb.apply(c) or check_size(c, verb)
        or c.value ~= '' and c.step and c.step.value == c.value and follow_value(base, c)
    if refusal then
        return refusal
    end
    -- Clients take r.next for a missing start_time, and make the keys of steps from it.
    r.start_time = r.start_time or num(r.next)
    if r.renew_at then -- It may have been declared before its first step was stored.
        steps.outlast_declaration(r)
    end
    if r.emitted then
        streams.on_store(w, c.id, r, c.step)
    end
    moves.save(w, c.id, r)
    -- The call has read these two keys, so their types are right.
    w.checked[base .. keys.STATE], w.checked[journal.key(base, c.id)] = true, true
    writer.flush(w, c.now)
end

-- Runs a verb, and returns its reply.
function step_verbs.run(verb, base, argv, now, now_us)
    local detail, seen = match(argv[6] or '', '^(.*) seen=(%d+)$')
    local c = {id = argv[3], name = argv[5] or '', detail = verb.read(detail or argv[6] or '', now),
               seen = seen and seen + 0, value = argv[7] or '', now = now, now_us = now_us,
               children = {unpack(argv, FIRST_CHILD, math.min(#argv, FIRST_CHILD + bounds.STEP))}}
    local refusal = check_arguments(c, verb)
    if refusal then
        return refusal
    end
    local ticket, n_confirmed = lost_steps.read_ticket(argv[4])
    local child = verb.kind == 'part' and c.children[#c.children]
    c.r = steps.held_with(base, c.id, ticket)
    if not c.r or lost_steps.has_lost(base, c.r, n_confirmed, child, now) then
        return {num(now_us), 'STALE'}
    end
    if not (c.r.ending and verb.kind == 'part') then -- See verbs/workflows/store_part.lua.
        c.step, c.leftover = journal.find(base, c.id, c.r, c.name)
    end
    local has_ended = c.step and journal.ENDED[c.step.status] and c.step.kind ~= 'part'
        and not (verb.revisits and verb.revisits(c))
    refusal = check_step(c, verb) or not has_ended and change(base, c, verb)
    local step = c.step
    -- A task that was replaced during this run is about to lose its undos.
    local leaves = c.r.undos and (c.r.stopping or c.r.renew_at or c.r.has_outdated_state)
    return refusal or {num(now_us), 'OK', journal.head(step),
                       step.value ~= c.value and step.value or '', step.children or '',
                       callers.word(base, c.id, c.r, c.call_index or step.kind == 'call' and step.index),
                       leaves and 'LEAVE' or nil}
end

return step_verbs
