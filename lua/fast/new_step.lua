-- The shortcut of complete_step for a step that succeeds at its first try, and for the only open
-- call. A workflow waits for each of its steps, so this edits the text of the record, and does
-- without base/writer.lua.
--
-- new_step.complete either does the whole call, or returns nil and has changed nothing. It leaves
-- the same data as the general path: see tests/system/source/test_fast_paths.sh.
local bounds = require 'base.bounds'
local fields = require 'base.fields'
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local seal_of = require('base.payloads').seal_of
local callers = require 'features.workflows.callers'
local read_ticket = require('features.workflows.lost_steps').read_ticket
local step_verbs = require 'features.workflows.step_verbs'

local find, format = string.find, string.format
local match, sub = string.match, string.sub

-- The keys that a record may have besides the simple ones (schema/record.toml).
local ALLOWED = {life = true, named = true, kept = true, watch = true, live = true, shown = true,
                 took = true}

local FIRST, NONE = {'limited', '1'}, {} -- what the first step adds to the journal

local new_step = {}

local follows_steps = memo.of(function(wanted)
    for _, key in ipairs(fields.KEYS) do
        if key == 'steps' or key == wanted then
            return key == 'steps'
        end
    end
end)

-- Takes the pairs of a record but begin=, steps= and bytes=. Many tasks have the same. Returns nil
-- if one of them needs the general path. Otherwise it returns `before` and `after`, the pairs
-- around the position of steps=, and the value of life=.
local shape_of = memo.of(function(text)
    local position, life = nil, nil
    for at, key, value in string.gmatch(text, '() ([^ =]*)=?(%S*)') do
        -- Among several waiters, one may want to hear of every change
        -- (features/observing/watch.lua).
        if not fields.SIMPLE[key] and not ALLOWED[key]
            or key == 'watch' and not find(value, '^%d%d') then
            return nil
        end
        position, life = position or follows_steps(key) and at, key == 'life' and value or life
    end
    position = position or #text + 1
    return {before = sub(text, 1, position - 1), after = sub(text, position), life = life}
end)

local is_name = memo.of(function(name)
    return step_verbs.is_name(name, 'step')
end)

-- Returns how many ms the step took, as text.
local read_detail = memo.of(function(detail)
    local ms = match(detail, '^(%d+) seen=%d+$') or match(detail, '^%d+$')
    return ms and #ms <= 15 and ms
end)

-- Reads the record of a task that is RUNNING with that ticket. Returns its text up to the value of
-- begin=, its shape, and the values of steps= and bytes=. The shape is a false value if the task
-- needs the general path.
local function read_running(text, ticket)
    local prefix = 'RUNNING ' .. ticket .. ' '
    if not text or find(text, prefix, 1, true) ~= 1 then
        return nil
    end
    local _, begin = find(text, ' begin=', #prefix, true)
    if not begin then
        local due, at = match(text, '^%S+ (%d+) %d+ %d+()', #prefix + 1)
        return at and sub(text, 1, at - 1) .. ' begin=' .. due, at and shape_of(sub(text, at)),
            '0', '0'
    end
    local at = find(text, ' ', begin, true) or #text + 1
    local position = find(text, ' steps=', at, true)
    if not position then
        return sub(text, 1, at - 1), shape_of(sub(text, at)), '0', '0'
    end
    local index, offset, after = match(text, '^(%d+) bytes=(%d+)(.*)', position + 7)
    return sub(text, 1, at - 1), index and shape_of(sub(text, at, position - 1) .. after), index, offset
end

-- Completes a WAITING call, if it is the only open one and has neither a deadline nor a signal.
-- `text` is its field =NAME, and `last` the index of a step that has ended in this ms, or 0. Returns
-- the call's new text, its index, and the length of its old value.
local function end_call(key, name, text, value, now, last)
    local index, start = match(text, '^(%d+) call WAITING 1 (%d+) 0 0$')
    local found = index and start + 0 <= now and index + 0 >= last
        and redis.call('HMGET', key, 'calls', index, 'v' .. index)
    if not found or found[1] ~= index .. ' o 0 \n' or match(found[2] or '', ' (.*)') ~= name then
        return nil
    end
    text = format('%s call COMPLETED 1 %s %d 0', index, start, now)
    redis.call('HSET', key, 'v' .. index, value, '=' .. name, text, 'last', format('%d %s', now, index))
    redis.call('HDEL', key, 'calls')
    return text, index, #(found[3] or '')
end

-- Completes a new step or a call, with a value that is not encrypted. Returns the reply of complete_step.
function new_step.complete(base, argv, now, now_us)
    local id, name, value = argv[3], argv[5], argv[7]
    local ms = #argv == 7 and is_name(name) and read_detail(argv[6])
    if not ms or value == '' or #value > bounds.PAYLOAD_MAX / 2 or seal_of(value) then
        return nil
    end
    local states, key, field = base .. keys.STATE, base .. keys.JOURNAL_OF .. id, '=' .. name
    local ticket, n_confirmed = read_ticket(argv[4])
    local head, shape, index, offset = read_running(redis.call('HGET', states, id), ticket)
    local bytes = shape and offset + #name + #value
    if not bytes or bytes > bounds.JOURNAL_MAX or index + 1 > bounds.STEPS_MAX or index + 0 < n_confirmed then
        return nil
    end
    local found = redis.call('HMGET', key, field, index, 'last')
    local stop, last = match(found[3] or '', '^(%d+) (%d+)')
    -- A leftover may be in the way, or the last stop may lie ahead (journal.set_stop).
    if found[2] or stop and stop + 0 > now then
        return nil
    end
    local text, call, n_old
    if not found[1] then
        text = index .. ' step COMPLETED 1 ' .. num(math.max(now - ms, 0)) .. ' ' .. num(now) .. ' 0'
        redis.call('HSET', key, index, offset .. ' ' .. name, 'v' .. index, value, field, text,
                   'last', num(now) .. ' ' .. index, unpack(index == '0' and FIRST or NONE))
        index = num(index + 1)
    elseif shape.life then
        text, call, n_old = end_call(key, name, found[1], value, now, stop and stop + 0 == now and last + 0 or 0)
    end
    if not text then
        return nil
    end
    local before, after = shape.before, shape.after
    redis.call('HSET', states, id, head .. before .. ' steps=' .. index .. ' bytes='
               .. format('%d', call and offset - n_old + #value or bytes) .. after)
    return {format('%d', now_us), 'OK', text .. ' ' .. name, '', '',
            shape.life and callers.word(base, id, shape, call) or ''}
end

return new_step
