-- The shortcut of complete_step for a step that succeeds at its first try. A workflow waits for
-- each of its steps, so this edits the text of the record, and does without base/writer.lua.
--
-- new_step.complete either does the whole call, or returns nil and has changed nothing. It leaves
-- the same data as the general path: see tests/system/test_fast_paths.sh.
local bounds = require 'base.bounds'
local fields = require 'base.fields'
local keys = require 'base.keys'
local memo = require 'base.memo'
local num = require('base.numbers').num
local seal_of = require('base.payloads').seal_of
local callers = require 'features.callers'
local step_verbs = require 'features.step_verbs'

local find, format, gsub = string.find, string.format, string.gsub
local match, sub = string.match, string.sub

-- The keys that a record may have besides the simple ones (schema/record.toml).
local ALLOWED = {steps = true, bytes = true, life = true, named = true, kept = true, watch = true,
                 live = true, shown = true}

local new_step = {}

-- Takes the keys of a record, each with a blank before it. Returns nil if one of them needs the
-- general path. Otherwise it returns the set of those keys, in which `follower` is the text that
-- begins the first pair after the place of steps=.
local shape_of = memo.of(function(text)
    local shape, is_after = {}, false
    for key in string.gmatch(text, '%S+') do
        if not fields.SIMPLE[key] and not ALLOWED[key] then
            return nil
        end
        shape[key] = true
    end
    for _, key in ipairs(fields.KEYS) do
        if is_after and shape[key] then
            shape.follower = format(' %s=', key)
            break
        end
        is_after = is_after or key == 'steps'
    end
    return shape
end)

local is_name = memo.of(function(name)
    return step_verbs.is_name(name, 'step')
end)

-- Returns how many ms the step took, as text.
local read_detail = memo.of(function(detail)
    local ms = match(detail, '^(%d+) seen=%d+$') or match(detail, '^%d+$')
    return ms and #ms <= 15 and ms
end)

-- Splits the pairs of a record. Returns those before steps=, the values of steps= and bytes=, and
-- the pairs after them. Returns nil if the record has only one of the two.
local function around_counts(text, shape)
    if shape.steps then
        local at = find(text, ' steps=', 1, true)
        return sub(text, 1, at - 1), match(text, '^ steps=(%d+) bytes=(%d+)(.*)$', at)
    elseif not shape.bytes then
        local at = shape.follower and find(text, shape.follower, 1, true) or #text + 1
        return sub(text, 1, at - 1), '0', '0', sub(text, at)
    end
end

-- Reads the record of a task that is RUNNING with that ticket. Returns its seven words, its shape,
-- and what around_counts() returns. Returns nil if the task needs the general path.
local function read_running(text, ticket)
    local prefix = 'RUNNING ' .. ticket .. ' '
    if not text or find(text, prefix, 1, true) ~= 1 then
        return nil
    end
    local due, at = match(text, '^%S+ (%d+) %d+ %d+()', #prefix + 1)
    local rest = at and sub(text, at)
    local shape = rest and shape_of((gsub(rest, '=%S+', '')))
    -- Among several waiters, one may want to hear of every change (features/watch.lua).
    if not shape or shape.watch and not find(rest, ' watch=%d%d') then
        return nil
    end
    return sub(text, 1, at - 1), shape,
        around_counts(shape.begin and rest or ' begin=' .. due .. rest, shape)
end

-- Adds a COMPLETED step whose value is not encrypted. Returns the reply of complete_step.
function new_step.complete(base, argv, now, now_us)
    local id, name, value = argv[3], argv[5], argv[7]
    local ms = #argv == 7 and is_name(name) and read_detail(argv[6])
    if not ms or value == '' or #value > bounds.PAYLOAD_MAX / 2 or seal_of(value) then
        return nil
    end
    local states, key, field = base .. keys.STATE, base .. keys.JOURNAL_OF .. id, '=' .. name
    local head, shape, before, index, offset, after = read_running(
        redis.call('HGET', states, id), argv[4])
    local bytes = index and offset + #name + #value
    if not bytes or bytes > bounds.JOURNAL_MAX or index + 1 > bounds.STEPS_MAX then
        return nil
    end
    local found = redis.call('HMGET', key, field, index)
    if found[1] or found[2] then -- The step is known, or a leftover is in the way.
        return nil
    end
    local text = index .. ' step COMPLETED 1 ' .. num(math.max(now - ms, 0)) .. ' ' .. num(now)
        .. ' 0'
    redis.call('HSET', key, index, offset .. ' ' .. name, 'v' .. index, value, field, text)
    redis.call('HSET', states, id, head .. before .. ' steps=' .. num(index + 1) .. ' bytes='
               .. format('%d', bytes) .. after)
    return {format('%d', now_us), 'OK', text .. ' ' .. name, '', '',
            shape.life and callers.word(base, id, {life = match(after, ' life=(%S+)')}) or ''}
end

return new_step
