-- report: a worker tells how runs have ended. Each RUNNING task becomes COMPLETED, FAILED,
-- TIMEOUT, STOPPED or EXPIRED, or QUEUED again for its next run, retry or step. Each result
-- is judged by itself, and a result that is reported twice counts once.
--
-- begin generated: call (edit schema/verbs/, and run python3 tools/generate)
-- FLAGS: allow-oom
-- Arguments: <worker> [<id> <ticket> <ending> <outcome>]...
--   ARGV[3] worker   The name of the worker. The number of a new offer may follow after a blank.
--   ARGV[4] id       The id of a task.
--   ARGV[5] ticket   `FENCE TOKEN`, with which the worker proves that the run is its own. Both
--                    are in the record that the worker was given.
--   ARGV[6] ending   `STATUS[ MATCH][ !ADVICE][ ~LATE][ #DIGEST][ $LIMIT=COST]...[ &LIMIT][ +][
--                    @FUNCTION]`:
--                    - STATUS is COMPLETED, FAILED, TIMEOUT, STOPPED, or CONTINUED if the task
--                      has a next step.
--                    - MATCH is the next time that matches the task's cronline, in ms.
--                    - ADVICE says when to run the task again. After a failure it is MS until the
--                      retry, or `never`. It is `final` if the function of a workflow has given
--                      up, so that its undos are due. With COMPLETED it is `large` if the outcome
--                      is the reference to a large result. With STOPPED it may be `missed`, for a
--                      run of a cronline that was skipped as too late, or `skipped`, for a run of
--                      a schedule that had nothing to do. With CONTINUED it is MS until the next
--                      step, or `signalMS` to wait at most so long for a signal, `flow0` if a
--                      workflow pauses for what its steps wait for, `next0` if it goes on at
--                      once, `left0` if it does so because its worker shuts down, `patchINDEX` if
--                      its code lacks the patch whose marker is the step INDEX, or `over0` if it
--                      starts over. With `over0`, the state in the outcome is the JSON of the
--                      task's new payload.
--                    - LATE is how many ms after its recorded start the run really began.
--                    - DIGEST is a digest of the error, by which the circuit breaker tells errors
--                      apart.
--                    - COST is what the run has really cost at the rate of LIMIT, which is a NAME
--                      or NAME/KEY.
--                    - `&LIMIT` follows FAILED with an ADVICE of MS. It holds that limit of the
--                      task for so long. The run costs no attempt, up to 100 times in a row.
--                    - `+` follows COMPLETED if the run has stored sessions. It is `+told` after
--                      the verdict DELETED.
--                    - FUNCTION is the task's function. It may be left out.
--   ARGV[7] outcome  The result, error and output of the run as a JSON object. It may be empty.
--                    With CONTINUED, `LENGTH:` and a state of that many bytes come first. With
--                    `+`, `NAME LENGTH:` and a value of that many bytes come first for each
--                    session, and then `;`. An empty value deletes.
-- Reply: <now_us> [<verdict:OK|AGAIN|STALE|MISSING|DELETED>]... [MORE] [<unread>]
--   verdict  One word for each task. AGAIN means that the report was counted before, and STALE
--            that the run no longer belongs to the worker. MISSING means that Redis lacks pieces
--            of the large result, and has not counted the report. Nor has it with DELETED: a
--            stored session was deleted during the task, and the worker has to say so in the
--            output. A pruned task has no ticket left, so any report of it gets AGAIN, and
--            changes nothing. MORE behind them says that `messages` or `settle` has work to do.
--   unread   The ids of the workflows that have completed with signals that they have not read,
--            if there are any.
-- Refuses: INVALID
-- end generated: call
local keys = require 'base.keys'
local memo = require 'base.memo'
local clock_texts = require('base.numbers').clock_texts
local DAY = require('base.numbers').DAY
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local reads = require 'base.reads'
local records = require 'base.records'
local is_limit = require('base.texts').is_limit
local writer = require 'base.writer'
local moves = require 'task.moves'
local outcomes = require 'task.outcomes'
local phases = require 'task.phases'
local retention = require 'task.retention'
local recent = require 'task.recent'
local series = require 'task.series'
local simple = require 'task.simple'
local archive = require 'features.retention.archive'
local archive_rounds = require 'features.retention.archive_rounds'
local batches = require 'features.links.batches'
local breaker = require 'features.limits.breaker'
local costs = require 'features.limits.costs'
local events = require 'features.observing.events'
local hooks = require 'features.hooks'
local kept_ids = require 'features.retention.kept_ids'
local large = require 'features.values.large'
local limit_holds = require 'features.limits.limit_holds'
local limits = require 'features.limits.limits'
local measures = require 'features.observing.measures'
local offers = require 'features.fleet.offers'
local sessions = require 'features.limits.sessions'
local signals = require 'features.workflows.signals'
local slot_return = require 'features.limits.slot_return'
local steps = require 'features.workflows.steps'
local undo = require 'features.workflows.undo'
local unique = require 'features.limits.unique'
local workflows = require 'features.workflows.workflows'
local lone = require 'fast.lone'

local find, match, sub = string.find, string.match, string.sub

local PRUNE_MAX = 50 -- how many old tasks a call deletes; the verb prune does the rest

-- Returns the table `c`, which holds what the functions below share during one call.
local function new_call(base, worker, argv, now, now_us)
    local w, ids, k = hooks.writer(base, 'report'), {}, keys.of(base)
    local time, now_text = clock_texts(now_us)
    for i = 1, #argv / 4 do
        ids[i] = argv[4 * i]
    end
    return {
        w = w, worker = worker, argv = argv, now = now, now_text = now_text, ids = ids,
        records = reads.fetch(k.STATE, ids), -- as text
        reply = {time},
        seen = {},    -- the ids whose results this call has counted
        results = {}, -- the results that this call has parsed, by their text
        late = {},    -- LATE, for each of those texts that has it
        uncounted = {}, -- result -> how many simple tasks count_simple() has yet to count
        -- The turn (base/turns.lua) of the next task that is queued again. It rises with each
        -- such task, so that the tasks keep the order in which they were reported.
        turn = now_us % 1000,
        states = writer.list(w, 'HSET', k.STATE),
        running = writer.list(w, 'SREM', base .. keys.RUNNING_OF .. worker),
        finished = writer.list(w, 'ZADD', k.FINISHED),
    }
end

local function is_advice(advice, status)
    return advice == '' or advice == '!never' or advice == '!final'
        or status == 'STOPPED' and (advice == '!missed' or advice == '!skipped')
        or status == 'COMPLETED' and advice == '!large'
        or #advice <= 13 and match(advice, '^!%d+$')
end

-- Takes the words $LIMIT=COST and &LIMIT from the end of `head`. Returns the rest, a table from
-- each limit to its cost or nil, and the limit that is to be held. A malformed word stays in the
-- rest.
local function take_limit_words(head)
    local rest, held = match(head, '^(.-) &(%S+)$')
    head, held = held and is_limit(held) and rest or head, held
    local spent
    for _ = 1, limits.NAMES_MAX do
        local before, name, cost = match(head, '^(.*) %$([^%s=]+)=(%d+)$')
        if not name or cost + 0 > costs.MAX then
            break
        end
        head, spent = before, spent or {}
        spent[name] = cost + 0
    end
    return head, spent, held
end

-- Splits an `ending` without LATE into its words. `head` is the status with MATCH and ADVICE.
local words_of = memo.of(function(text)
    local head, fn = match(text, '^(.-) ?@([%w_.:/-]+)$')
    local plain, stores = match(head or text, '^(COMPLETED.-) (%+%l*)$')
    local spent, held
    head = plain or head or text
    if find(head, '[$&]') then
        head, spent, held = take_limit_words(head)
    end
    local rest, digest = match(head, '^(.-) #(%x+)$')
    head = fn and digest and #digest <= 40 and rest or head
    local status, next_match, advice = match(head, '^(%u+) ?(%d*) ?(!?%w*)$')
    return {head = head, status = status, next_match = tonumber(next_match), advice = advice,
            digest = digest, fn = fn, spent = spent, held = held, stores = stores}
end)

-- Parses `text`, the worker's result for task i, and returns it as a table. All tasks with the
-- same text share that table, so it also serves as their tally, in which
-- features/observing/measures.lua counts and times the runs. The table's field is_ruled says that
-- the result needs special treatment. Then even a simple task must go through end_run.
local function read_result(w, text, i)
    local words = words_of(text)
    local status, fn = words.status, words.fn
    local step = status == 'CONTINUED' and steps.read_result(words.head, fn, workflows.ENDINGS)
    if step then
        step.spent = words.spent
        return step
    elseif not measures.ENDS[status or ''] or #(fn or '') > 128
        or not is_advice(words.advice, status)
        or words.held and (status ~= 'FAILED' or not find(words.advice, '^!%d')) then
        error({err = 'INVALID report: not a status: ' .. num(i)})
    end
    local result = measures.new_tally(w, measures.ENDS[status], fn or '')
    result.status, result.next_match, result.advice = status, words.next_match, words.advice
    result.digest = words.digest
    if words.advice == '!final' then
        result.advice, result.gives_up = '!never', true
    end
    result.has_failed = status == 'FAILED' or status == 'TIMEOUT'
    result.is_watched = result.has_failed and breaker.is_set(w)
    result.spent, result.held, result.stores = words.spent, words.held, words.stores
    result.is_large = words.advice == '!large' or nil
    result.has_values = result.is_large or result.stores
    result.is_ruled = result.is_watched or result.spent or result.has_values
        or find(words.advice, '^!%d')
    return result
end

-- Returns the result for an `ending` that is new to the call. Endings that differ only in LATE share
-- their result, and so their tally.
local function add_result(c, ending, i)
    local text, head, late, rest = ending, match(ending, '^([%w !]*) ~(%d+)(.*)$')
    if late and (rest == '' or find(rest, '^ [#$&+@]')) then
        text, c.late[ending] = head .. rest, late + 0
    end
    local result = c.results[text] or read_result(c.w, text, i)
    c.results[text], c.results[ending] = result, result
    return result
end

-- Queues the task for its next run or its retry.
local function run_again(c, id, r, result, outcome, due)
    local w = c.w
    if not r.leaves_no_history then
        moves.add_to_history(w, id, r, result.status, c.now, outcome)
    end
    events.tell_failed(w, id, r, result.status, result.fn ~= measures.OTHER and result.fn or nil)
    if r.retry_at and result.has_failed and series.failures(r) == 1 then
        measures.tally_harmless(w, result)
    else
        measures.tally_requeued(w, r, result.fn, result.status)
    end
    r.stop = c.now
    if r.limits and (not r.times_failed or r.earlier_failures == r.times_failed) then
        -- The next run is not a retry but a new run of the series. So the task loses its place at
        -- its limits, and waits like a new task.
        slot_return.free_slots(w, id, r)
    end
    moves.requeue(w, id, r, due, nil, c.turn)
    c.turn = math.min(c.turn + 1, 999)
end

-- Queues a workflow whose run has timed out or crashed in a step that has ended. The failure is the
-- step's, so it costs the task no attempt.
local function replay(c, id, r, result, outcome)
    measures.tally(result, r.start, c.now)
    moves.add_to_history(c.w, id, r, result.status, c.now, outcome)
    events.tell_failed(c.w, id, r, result.status, result.fn ~= measures.OTHER and result.fn or nil)
    measures.tally_harmless(c.w, result)
    r.stop = c.now
    moves.requeue(c.w, id, r, (workflows.go_on(c.w, id, r, result, c.now)), nil, c.turn)
end

-- Holds the limit that a failed run has named. Returns true if that costs the task no attempt, and
-- it is queued again. It returns to the front of its line, where it waits for the hold.
local function hold_limit(c, id, r, result, outcome)
    local w, ms, n_held = c.w, tonumber(sub(result.advice, 2)), tonumber(r.times_held or 0)
    local is_own = not r.step_has_held and limit_holds.by_run(w, r, result.held, ms, c.now)
    if n_held >= limit_holds.FREE_MAX or r.stopping or r.renew_at or r.copy_of or r.must_replay then
        return false
    end
    measures.tally(result, r.start, c.now)
    measures.tally_harmless(w, result)
    moves.add_to_history(w, id, r, result.status, c.now, outcome)
    r.times_held, r.has_held, r.trial, r.stop = num(n_held + 1), true, nil, c.now
    -- A step that has held its own limit asks for it again, and waits for the hold then.
    moves.requeue(w, id, r, r.step_has_held and r.retry_at and workflows.pause(w, id, r, result, c.now)
                  or is_own and math.min(r.next, c.now) or c.now + ms)
    return true
end

-- Returns the result and the outcome that count for a workflow whose last undo has run. The result
-- is nil if the task has ended.
local function after_undos(c, id, r, result)
    local status, outcome = undo.complete(c.w, id, r)
    if status == 'EXPIRED' then
        moves.finish(c.w, id, r, status, c.now, outcome)
        return nil
    end
    local own = measures.new_tally(c.w, measures.ENDS[status], result.fn)
    own.status, own.next_match, own.has_failed = status, result.next_match, status ~= 'STOPPED'
    own.advice = '!never'
    return own, outcome
end

-- Ends one run, whatever rules its task has. The run may have begun `late` ms late.
local function end_run(c, id, r, result, outcome, late)
    local w, now = c.w, c.now
    if r.ending and undo.sends_back(w, id, r, now) then
        return
    elseif r.ending and result.status == 'COMPLETED' then
        late, result, outcome = nil, after_undos(c, id, r, result)
        if not result then
            return
        end
    end
    local status = result.status
    if result.digest and result.has_failed then
        outcomes.cut_alike(w, id, r, result.digest, outcome)
    end
    if r.result_bytes and status == 'COMPLETED' and (not result.is_large or r.discard_results) then
        large.drop_result(w, id, r) -- An earlier run has left it.
    end
    if result.spent and r.limits then
        limit_holds.correct_costs(w, r, result.spent, now)
    end
    if result.held and hold_limit(c, id, r, result, outcome) then
        return
    elseif (result.is_watched or r.trial) and breaker.note_run(w, id, r, result, now, outcome) then
        return -- The breaker has queued the task again.
    elseif result.awaits then
        steps.continue(w, id, r, result, outcome, now, c.turn)
        return
    elseif r.must_replay and result.has_failed and not r.stopping and not r.renew_at then
        replay(c, id, r, result, outcome)
        return
    end
    if result.gives_up and not r.retry_at then
        r.gives_up = true -- a note for features/workflows/undo.lua
    end
    if (r.stopping or r.gives_up) and r.undos and phases.of(r) == 'working' then
        undo.begin(w, id, r, r.stopping and 'STOPPED' or status, now, status ~= 'COMPLETED' and outcome)
        return
    end
    if result.has_failed and recent.is_schedule(r) then
        recent.note_error(r, result.digest, now)
    end
    local ended, due = series.judge(r, status, now, result.next_match, result.advice)
    if r.ended_round then
        archive_rounds.add(w, id, r, now, outcome)
    end
    if late then
        r.start = series.real_start(r.start, late, now)
    end
    measures.tally(result, r.start, now)
    if status == 'COMPLETED' then
        if r.stores and ended ~= 'STOPPED' then
            sessions.commit(w, r.stores, now)
        end
        if r.named_kept or r.step_count and steps.unheard(r) > 0 then
            c.unread = c.unread or {}
            c.unread[#c.unread + 1] = id
        end
    end
    local is_over = status == 'COMPLETED' or not ended and r.earlier_failures == r.times_failed
    if is_over and (r.has_state or r.woken or r.step_count) then
        -- This run of the series is over, so the next one begins at the first step, without the
        -- saved state.
        workflows.end_run(w, id, r, status, ended)
    end
    if is_over and (r.named_kept or r.signals_sent) and ended ~= 'COMPLETED'
        and recent.is_schedule(r) then
        signals.drop_unread(w, id, r)
    end
    if not ended then
        if r.retry_at and (r.waits_at or r.wanted) and result.has_failed and not r.has_outdated_state then
            due = workflows.pause(w, id, r, result, now)
        end
        run_again(c, id, r, result, outcome, due)
        return
    elseif ended ~= status and status == 'COMPLETED' then
        -- The run has succeeded, but the task ends as STOPPED or EXPIRED. So the run's outcome
        -- goes into the history, and does not become the outcome of the task.
        moves.add_to_history(w, id, r, status, now, outcome)
        outcome = ''
    end
    moves.finish(w, id, r, ended, now, outcome, result.next_match)
end

-- Counts the simple tasks in c.uncounted, which have these rules, and whose runs began at `start`.
local function count_simple(c, rules, start)
    local w, uncounted = c.w, c.uncounted
    for result, n in next, uncounted do
        uncounted[result] = nil
        measures.tally(result, start, c.now, n)
        w.counts[result.status] = (w.counts[result.status] or 0) + n
        if rules.batch then
            batches.move(w, rules.batch, 'pending', result.status, n)
        end
    end
end

-- Does what end_run() does, for the simple tasks (task/simple.lua) from the index `from` on that
-- run with the ticket c.ticket. Stops at the first task that needs any other treatment, and returns
-- its index.
local function end_simple(c, from)
    local w, argv, texts, seen, reply = c.w, c.argv, c.records, c.seen, c.reply
    local states, running, finished, ticket = c.states, c.running, c.finished, c.ticket
    local i, n_states, n_running, n_finished = from, #states, #running, #finished
    local text, word, result, status, record, rules, start, unique_key, line, event
    local kept_until, has_children, drops_key, failed, unarchived, has_state, late
    -- Neighbours often have the same record or the same result, and then share the work on it.
    -- From the index `first` on, the tasks have the same result, rules and start.
    local uncounted = c.uncounted
    local first, first_result, first_rules, first_start = from, nil, nil, nil
    for at = 4 * from, #argv - 3, 4 do
        local id, outcome = argv[at], argv[at + 3]
        if argv[at + 1] ~= ticket or seen[id] then
            break
        elseif texts[i] ~= text or argv[at + 2] ~= word then
            word = argv[at + 2]
            result = c.results[word] or add_result(c, word, i)
            if result.is_ruled then
                break
            elseif texts[i] ~= text or result.status ~= status or c.late[word] ~= late then
                text, status, late = texts[i], result.status, c.late[word]
                if not text or find(text, c.prefix, 1, true) ~= 1 then
                    break
                end
                record, rules, start, unique_key, line, has_state =
                    simple.ended(text, #c.prefix + 1, status, c.now, c.now_text, late)
                if not record then
                    break
                end
                local counts = rules.batch and batches.move(w, rules.batch, nil, status, 0)
                record = counts and record .. ' counted=' .. counts.stamp or record
            end
            if rules.result_ttl and result.fn == measures.OTHER then
                break -- The event may have to name the function: see events.tell.
            elseif result ~= first_result or rules ~= first_rules or start ~= first_start then
                if i > first then
                    uncounted[first_result] = (uncounted[first_result] or 0) + i - first
                end
                if rules ~= first_rules or start ~= first_start then
                    count_simple(c, first_rules, first_start)
                    kept_until = num(c.now + (rules.result_ttl or DAY))
                    unarchived = w.archives ~= false and archive.is_on(w)
                        and writer.list(w, 'ZADD', w.base .. keys.UNARCHIVED)
                    has_children, drops_key = rules.has_children, not rules.unique_for
                end
                first, first_result, first_rules, first_start = i, result, rules, start
                failed = result.has_failed and writer.list(w, 'ZADD', w.base .. keys.FAILED)
            end
            event = w.events ~= false and events.id_list(w, status, c.worker, match(ticket, '^%d+'),
                                                         result.fn ~= measures.OTHER and result.fn)
        end
        seen[id], reply[i + 1], running[n_running + 1] = true, 'OK', id
        states[n_states + 1], states[n_states + 2] = id, record
        finished[n_finished + 1], finished[n_finished + 2] = kept_until, id
        i, n_states, n_running, n_finished = i + 1, n_states + 2, n_running + 1, n_finished + 2
        if outcome ~= '' and not rules.discard_results then
            c.outcomes = c.outcomes or writer.list(w, 'HSET', w.base .. keys.RUN)
            local n = #c.outcomes
            c.outcomes[n + 1], c.outcomes[n + 2] = id, outcome
        end
        if failed then
            failed[#failed + 1], failed[#failed + 2] = c.now_text, id
        end
        if unarchived then
            unarchived[#unarchived + 1], unarchived[#unarchived + 2] = c.now_text, id
        end
        if event then
            event[#event + 1] = id
        end
        if unique_key and drops_key then
            local dropped = c.unique or {keys = {}, ids = {}, n = 0}
            local n = dropped.n + 1
            c.unique, dropped.n, dropped.keys[n], dropped.ids[n] = dropped, n, unique_key, id
        end
        if has_state then
            writer.put(w, 'UNLINK', steps.key(w.base, id))
        end
        if line then
            slot_return.give_back(w, id, line)
        end
        if has_children then -- The flush tells them.
            w.ended[#w.ended + 1], w.must_settle = {id, status}, true
        end
    end
    if i > first then
        uncounted[first_result] = (uncounted[first_result] or 0) + i - first
        count_simple(c, first_rules, first_start)
    end
    return i
end

-- Checks the large result of task i, and what it has stored in sessions. Returns the result and the outcome
-- that count, and the record with the note r.stores. Returns nil if the worker has to report again.
local function check_values(c, i, result, report)
    local r, outcome, fault, is_deleted = records.decode(c.records[i]), report, nil, nil
    if result.stores then
        r.stores, outcome = sessions.read_stores(report)
        fault, is_deleted = sessions.check_stores(c.w, r, r.stores)
    end
    if fault then
        local own = measures.new_tally(c.w, measures.ENDS.FAILED, result.fn)
        own.status, own.advice, own.has_failed = 'FAILED', '!never', true
        own.next_match, own.spent = result.next_match, result.spent
        return own, string.format('{"error":"%s"}', fault), r
    elseif is_deleted and result.stores ~= '+told' then
        c.reply[i + 1] = 'DELETED'
    elseif result.is_large and not large.is_whole(c.w.base, c.ids[i], large.RESULT, large.digest_in(outcome)) then
        c.reply[i + 1] = 'MISSING'
    else
        return result, outcome, r
    end
end

-- Returns AGAIN or STALE for task i, which is not RUNNING with the reported ticket.
local function word_for_old_ticket(c, i)
    local base, id = c.w.base, c.ids[i]
    if not c.records[i] then -- The task may have ended, and been deleted since.
        return kept_ids.find_kept(base, kept_ids.hours_of(base, c.now), id) and 'AGAIN' or 'STALE'
    end
    local r = records.decode(c.records[i])
    local is_over = c.seen[id] or r.status ~= 'RUNNING' and r.status ~= 'ASSIGNED'
    return r.fence .. ' ' .. r.token == c.ticket and is_over and 'AGAIN' or 'STALE'
end

-- Handles the result of task i, and perhaps those of the tasks after it in the call. Returns the
-- index of the last task that it has handled.
local function report_from(c, i)
    local id, ticket, word, outcome = unpack(c.argv, 4 * i, 4 * i + 3)
    local result, text, r = c.results[word] or add_result(c, word, i), c.records[i], nil
    if ticket ~= c.ticket then -- One call of assign gives many tasks the same ticket.
        c.ticket, c.prefix = ticket, 'RUNNING ' .. ticket .. ' ' .. c.worker .. ' '
    end
    if not text or c.seen[id] or find(text, c.prefix, 1, true) ~= 1 then
        c.reply[i + 1] = word_for_old_ticket(c, i)
        return i
    elseif result.has_values then
        result, outcome, r = check_values(c, i, result, outcome)
        if not result then
            return i
        end
    end
    if offers.was_handed(ticket) then
        -- queue_task has handed this task straight to the worker, and has not counted its start
        -- in the measures. Count it now, with a wait of 0 ms.
        measures.tally(measures.new_tally(c.w, 'q', result.fn), c.now, c.now)
    end
    -- These two kinds are common and never simple, so they skip the attempt.
    local after = (result.is_ruled or find(text, ' watch=', 1, true)) and i or end_simple(c, i)
    if after > i then
        return after - 1
    end
    c.seen[id], c.reply[i + 1], c.running[#c.running + 1] = true, 'OK', id
    end_run(c, id, r or records.decode(text), result, outcome, c.late[word])
    return i
end

-- Deletes about as many old tasks as the call reports, so that ended tasks do not pile up.
local function prune_some(c)
    local most = math.min(math.max(#c.ids, lone.PRUNE_EVERY), PRUNE_MAX)
    local old = redis.call('ZRANGEBYSCORE', c.w.base .. keys.FINISHED, retention.BORDER,
                           c.now_text, 'LIMIT', '0', num(most))
    if #old > 0 then
        kept_ids.prune_ids(c.w, old, c.now)
    end
end

local function report_all(base, worker, argv, now, now_us)
    local c, i = new_call(base, worker, argv, now, now_us), 1
    while c.ids[i] do
        i = report_from(c, i) + 1
    end
    if c.unique then
        unique.drop_keys(c.w, c.unique.keys, c.unique.ids)
    end
    prune_some(c)
    -- The call has read these two keys, so the flush need not check their types.
    c.states.is_ours, c.finished.is_ours = c.ids[1] ~= nil, true
    writer.flush(c.w, now)
    if c.w.posted or c.w.must_settle and redis.call('EXISTS', base .. keys.ENDINGS) == 1 then
        c.reply[#c.reply + 1] = 'MORE'
    end
    c.reply[#c.reply + 1] = c.unread
    return c.reply
end

return function(KEYS, ARGV)
    local base = KEYS[1]
    local now, now_us = protocol.enter(ARGV)
    local blank = find(ARGV[3], ' ', 1, true) or #ARGV[3] + 1
    local worker, offer = sub(ARGV[3], 1, blank - 1), sub(ARGV[3], blank + 1)
    local reply = #ARGV == 7 and lone.report(base, worker, ARGV, now, now_us)
        or report_all(base, worker, ARGV, now, now_us)
    if offer ~= '' then
        offers.open(base, worker, offer)
    end
    return reply
end
