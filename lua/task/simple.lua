-- The first run of a *simple* task: one whose record has only simple fields (schema/record.toml),
-- and at its end perhaps limits, the size of a workflow's journal, or the flag of a saved state.
-- Most tasks are simple. Such a run changes the words at the head of the record, and its end adds
-- one count. So assign, start, save_state and report edit the text of the record, which costs a
-- fifth of decoding and encoding it. Any other run goes through task/moves.lua and the hooks.
--
-- The rule that must not break: both ways leave the same data. tests/system/source/test_fast_paths.sh
-- checks that.
local fields = require 'base.fields'
local memo = require 'base.memo'
local num = require('base.numbers').num
local whole = require('base.numbers').whole
local records = require 'base.records'
local parse_rules = require('task.rules').parse
local series = require 'task.series'

local byte, find, match, min, sub = string.byte, string.find, string.match, math.min, string.sub

local C = byte('c')

-- The count that the record gets when its run ends, for each status.
local COUNTED = {COMPLETED = ' run=1', FAILED = ' failed=1', TIMEOUT = ' failed=1', STOPPED = ''}

local SAVED = ' saved=1'

local simple = {}

-- Takes the pairs that many tasks share: those after the times, without a unique key. Returns them
-- as the fields of a decoded record, or nil unless they are simple and in their order. The field
-- n_before_count says how many bytes of the text stand before the count of runs, and may_save
-- whether SAVED would stand behind the text. The tasks of all callers share one result, in which
-- the caller is "x".
local rules_of
rules_of = memo.of(function(text)
    local shared = string.gsub(text, ' caller=%S+', ' caller=x')
    if shared ~= text then
        return rules_of(shared)
    end
    for key in string.gmatch(text, ' (%l+)=') do
        if not fields.SIMPLE[key] then
            return nil
        end
    end
    local rules = records.decode_pairs(text)
    if rules.start_time or rules.stop_time or rules.unique
        or records.encode_pairs(rules) ~= text then
        return nil
    end
    rules.times_run = '1'
    rules.n_before_count = find(records.encode_pairs(rules), COUNTED.COMPLETED, 1, true) - 1
    rules.times_run, rules.has_state = nil, '1'
    rules.may_save = records.encode_pairs(rules) == text .. SAVED
    rules.has_state = nil
    return rules
end)

local NO_RULES = rules_of('')

-- Reads the pairs of a record, which begin at text[from]. Returns a false value unless the task is
-- simple. Otherwise it returns:
--   1. the result of rules_of(), which must not be changed
--   2. the position of those rules in the text
--   3. true if the record has a start_time
--   4. its stop_time, and 5. its unique key, if it has them
--   6. the position of its limits, if it has any. The caller has to check the text from there on
local function read_pairs(text, from)
    local at, has_start_time, stop_time = from, false, nil
    while at <= #text do
        local key = sub(text, at, at + 6)
        if key == ' begin=' then
            has_start_time = true
        elseif key == ' expire' then
            stop_time = match(text, '^ expire=(%d+)', at)
            if not stop_time then
                return nil
            end
        elseif key ~= ' queued' or sub(text, at + 7, at + 7) ~= '=' then
            break
        end
        at = find(text, ' ', at + 1, true) or #text + 1
    end
    if at > #text then
        return NO_RULES, at, has_start_time, stop_time
    end
    local limits_at = find(text, ' limits=', at, true)
    if limits_at then
        return limits_at == at and NO_RULES or rules_of(sub(text, at, limits_at - 1)),
            at, has_start_time, stop_time, nil, limits_at
    end
    local key_at, last = find(text, ' unique=', at, true)
    if not key_at then
        return rules_of(sub(text, at)), at, has_start_time, stop_time
    end
    local after = find(text, ' ', last, true)
    local shared = key_at > at and sub(text, at, key_at - 1) or ''
    return rules_of(after and shared .. sub(text, after) or shared), at, has_start_time, stop_time,
        sub(text, last + 1, after and after - 1)
end

-- Reads the pairs from " limits=" at text[at] to the end. Returns r.limits, r.costs, and the
-- position of the pair that follows them.
local function read_limits(text, at)
    local after = find(text, ' ', at + 1, true)
    local names = sub(text, at + #' limits=', after and after - 1 or -1)
    if after and byte(text, after + 1) == C then
        local costs, after_costs = match(text, '^ costs=(%S+)()', after)
        return names, costs, after_costs or after
    end
    return names, nil, after or #text + 1
end

local pairs_in_order = memo.of(function(rules)
    return records.encode_pairs(records.decode_pairs(' ' .. rules))
end)

-- Returns the pairs for the record of a new task that has these rules, which must be valid, and is
-- queued at `now_text` for the time `due`. All are text. Returns nil unless the task waits in the
-- main queue. A task with limits may have a `turn`.
function simple.first_pairs(rules, due, now_text, turn)
    local parsed = parse_rules(rules)
    if parsed.is_ordinary and not parsed.start_time and not parsed.priority then
        local text = turn and pairs_in_order(rules .. ' turn=' .. turn) or parsed.text
        return due == now_text and ' begin=' .. due .. text
            or ' begin=' .. due .. ' queued=' .. now_text .. text
    end
end

-- Reads a QUEUED task. `text` is its record. A task without one needs its `score`, and the `batch`
-- that its payload names. Returns a false value unless the task is simple and no worker has had it.
-- Otherwise it returns the task's rules, and as text its due time, its pairs and its stop_time.
-- A task with limits must be in a line. Then the name of that line and r.costs follow, and the
-- pairs lack r.line_priority.
function simple.read_queued(text, score, batch)
    if not text then
        local tail = batch and ' batch=' .. batch or ''
        return rules_of(tail), whole(score), tail
    end
    local due, from = match(text, '^QUEUED 0 %- %- (%d+) 0 0()')
    if not due then
        return nil
    end
    local rules, _, _, stop_time, _, limits_at = read_pairs(text, from)
    if not limits_at then
        return rules, due, sub(text, from), stop_time
    end
    local line, costs, cut = read_limits(text, limits_at)
    if cut <= #text then
        local priority = match(text, '^ rank=(%S+)$', cut)
        line = priority and line .. '^' .. priority
    end
    return line and rules, due, line and sub(text, from, cut - 1), stop_time, line, costs
end

-- Takes the record of an ASSIGNED task, whose due time is at text[from]. Returns nil unless the task
-- is simple, has no limits, and may start at `now`, as text `start`. Otherwise it returns the new
-- record, the task's rules, its due time and its stop_time.
function simple.started(text, from, now, start)
    local due, after_head = match(text, '^(%d+) 0 0()', from)
    if not due or due + 0 > now then
        return nil
    end
    local rules, _, _, stop_time, _, limits_at = read_pairs(text, after_head)
    if not rules or limits_at or stop_time and stop_time + 0 < now then
        return nil
    end
    return 'RUNNING' .. sub(text, #'ASSIGNED ', after_head - #'0 0' - 1) .. start
        .. sub(text, after_head - #' 0'), rules, due, stop_time
end

-- Takes the record of a task whose run saves its first state. `seal` is the key of that state, if
-- it is encrypted. Returns the new record, or a false value unless the task is simple.
function simple.saved(text, seal)
    local from = match(text, '^RUNNING %d+ %S+ %S+ %d+ %d+ 0()')
    local rules, _, _, _, unique_key, limits_at = read_pairs(text, from or #text + 1)
    return from and rules and rules.may_save and not unique_key and not limits_at
        and (rules.seal or not seal) and text .. SAVED
end

-- Takes the record of a RUNNING task whose run has ended with `status` at `now`, as text `stop`.
-- `from` is the position of the due time in the record. Returns nil unless the task is simple and
-- ends with that status. Otherwise it returns the new record, the task's rules, when the run began,
-- the task's unique key and limits, and whether it has a saved state. The caller deletes that state,
-- and adds the field `counted` for a member of a batch. The run may have begun `late` ms late.
function simple.ended(text, from, status, now, stop, late)
    local after_due, start, after_head = match(text, '^%d+() (%d+) 0()', from)
    if not start or status ~= 'COMPLETED' and after_head <= #text then
        return nil -- The rules may ask for a retry.
    end
    local journal_at = after_head <= #text and find(text, ' steps=', after_head, true)
    local journal = journal_at and match(text, '^ steps=%d+ bytes=%d+$', journal_at)
    local has_state = not journal and after_head <= #text and sub(text, -#SAVED) == SAVED
    text = (journal or has_state) and sub(text, 1, -#(journal or SAVED) - 1) or text
    local rules, at, has_start_time, _, unique_key, limits_at = read_pairs(text, after_head)
    local line, _, cut
    if limits_at then
        line, _, cut = read_limits(text, limits_at)
    end
    if not rules or limits_at and (find(text, ' slot=', cut, true) ~= cut
                                   or find(text, ' ', cut + 1, true))
        or journal and rules.discard_results then
        return nil
    end
    local head = sub(text, #'RUNNING ', has_start_time and from - 1 or after_due - 1)
    -- With a start_time, the record says when a next run would be due: see judge_success.
    local due = has_start_time and num(min(start + 0, now) + series.PERIOD) or ''
    start = late and num(series.real_start(start + 0, late, now)) or start
    at = at + rules.n_before_count
    return status .. head .. due .. ' ' .. start .. ' ' .. stop .. sub(text, after_head, at - 1)
        .. COUNTED[status] .. sub(text, at, cut and cut - 1 or -1) .. (journal or ''),
        rules, start, unique_key, line, has_state
end

return simple
