-- Behind server.lua: a worker with one slot for all groups, and its reaper. The host calls
-- the functions of tasks, and knows JSON, keys and time zones. tests/vectors/scenarios.json
-- keeps it in step with the worker in C.
local WORKER, LEASE_MS = 'testing', '3600000'
local MISSED_MS = 60000 -- as in worker/held/execute.c
local NO_DEADLINE_S = 315576000 -- STINT_NO_DEADLINE
local COLLECT_MAX, ENDED_MAX = 1000, '1000000'
local ENDED = {COMPLETED = true, FAILED = true, TIMEOUT = true, STOPPED = true, EXPIRED = true}
local held, n_tokens = {}, 0 -- runs by their names

local function call(verb, base, ...)
    return commands.FCALL('stint_' .. verb, '1', base, '1', '0', ...)
end

local function record_read(text)
    local r = {}
    r.ticket, r.next = string.match(text, '^%u+ (%d+ %S+) %S+ (%d+)')
    for name, value in string.gmatch(string.gsub(text, ' more=', ''), ' (%l+)=(%S+)') do
        r[name] = value
    end
    return r
end

-- ---- Ending a run --------------------------------------------------------------------------

-- Errors that differ only in numbers, ids and addresses are the same to a breaker.
local function digest_of(text)
    local words = {}
    for chunk in string.gmatch(text, '[%w_\128-\255.+@-]+') do
        for word in string.gmatch(string.find(chunk, '@') and '' or chunk, '[%w_\128-\255-]+') do
            if not string.find(word, '%d') and (#word < 8 or string.find(word, '[^%x-]')) then
                words[#words + 1] = word .. ' '
            end
        end
    end
    return string.sub(sha1hex(table.concat(words)), 1, 12)
end

local function report(run, status, advice, payload)
    local r, match = run.record, ''
    if r.cron then
        local after = r.missed == '1' and (r.planned or r.next)
            or r.dropped == r.next and r.next or math.max(clock, r.next)
        match = cron_next(run.json, digits(math.max(after, (r.begin or 0) - 1)))
    end
    call('report', run.base, WORKER, run.id, r.ticket,
         status .. (match ~= '' and ' ' or '') .. match .. advice .. ' @' .. run.fn, payload)
end

local function ms_of(seconds)
    return digits(math.floor(math.min(seconds, NO_DEADLINE_S) * 1000 + 0.5))
end

-- Fails the steps under way, as worker/held/step_end.c does. `value` is what they store.
local function fail_late_steps(run, value)
    for _, step in ipairs(run.open) do
        call('fail_step', run.base, run.id, run.record.ticket, step.name,
             digits(clock - step.began) .. ' unseen' .. step.detail, value)
    end
end

-- after: "retry" or "after" of the child's last frame, 'large' for a large result, or ''. signal:
-- 'signal', 'flow', 'over', '', or 'patch' with the index of a marker as `after`. With TIMEOUT, `state`
-- is the value for the steps that are late.
function commands.END(name, status, payload, why, after, signal, state, limit)
    local advice = ''
    if status == 'TIMEOUT' then
        fail_late_steps(held[name], state)
    end
    if after == 'large' then
        advice = ' !large'
    elseif status == 'CONTINUED' then
        advice = ' !' .. signal .. (signal == 'patch' and after
            or ms_of(tonumber(after) or signal == 'signal' and NO_DEADLINE_S or 0))
        payload = #state .. ':' .. state .. payload
    elseif (status == 'FAILED' or status == 'TIMEOUT') and after ~= '' then
        advice = ' !' .. ((after == 'never' or after == 'final') and after or ms_of(tonumber(after) or 0))
    end
    if status == 'FAILED' or status == 'TIMEOUT' then
        advice = advice .. ' #' .. digest_of(why)
    end
    for spent_at, cost in pairs(held[name].spent or {}) do
        advice = advice .. ' $' .. spent_at .. '=' .. digits(math.min(cost, 1e9))
    end
    if status == 'COMPLETED' and held[name].stores then
        advice, payload = advice .. ' +', held[name].stores .. ';' .. payload
    end
    report(held[name], status, advice .. (limit ~= '' and ' &' or '') .. limit, payload)
    held[name] = nil
end

-- ---- During a run --------------------------------------------------------------------------

-- Returns 1 if the run has no such limit.
function commands.SPEND(name, limit, cost)
    local run = held[name]
    local all = '+' .. (run.record.limits or '') .. '+'
    if not (string.find(all, '+' .. limit .. '+', 1, true) or string.find(all, '+' .. limit .. '/', 1, true)) then
        return 1
    end
    run.spent = run.spent or {}
    run.spent[limit] = (run.spent[limit] or 0) + cost
end

function commands.SAVE(name, state)
    local run = held[name]
    run.n_saves = run.n_saves + 1
    call('save_state', run.base, run.id, run.record.ticket, digits(run.n_saves), state)
end

-- Returns the value of a session as it is stored, or ''.
function commands.SESSION(name, session)
    local run = held[name]
    return call('load_session', run.base, run.id, run.record.ticket, session)[3] or ''
end

-- Keeps a value for the report. '' deletes.
function commands.STORE(name, session, value)
    held[name].stores = (held[name].stores or '') .. session .. ' ' .. #value .. ':' .. value
end

-- step: the step that emits the value, or ''. is_new: '1' if no replay emits it again.
function commands.EMIT(name, value, step, is_new)
    local run, origin = held[name], step ~= '' and '=' .. step or ''
    run.n_emitted = (run.n_emitted or 0) + 1
    if step == '' and is_new ~= '1' then
        run.n_outside = (run.n_outside or 0) + 1
        origin = digits(run.n_outside)
    end
    call('emit', run.base, run.id, run.record.ticket, digits(run.n_emitted), origin, value)
end

local STEP_VERBS = {complete = 'complete_step', fail = 'fail_step', sleep = 'sleep_step',
                    signal = 'await_signal', call = 'open_call', part = 'store_part',
                    join = 'await_children'}

local ENDS_WORK = {complete = true, fail = true, abandon = true}

-- Follows a frame "step" as worker/held/step_clock.c does. `ms` is the timeout of a step that
-- begins, or else that of the task. Returns when the run times out, and after how many ms.
function commands.TICK(name, op, step, detail, ms)
    local run = held[name]
    if run.due and clock >= run.due then
        return {run.due, run.ms}
    elseif op == 'begin' then
        run.open[#run.open + 1] = {name = step, detail = detail, began = clock, ms = ms + 0,
                                   due = clock + ms}
    end
    local last, has_later
    for i = #run.open, 1, -1 do
        if ENDS_WORK[op] and run.open[i].name == step then
            has_later = last and last.due >= run.open[i].due
            table.remove(run.open, i)
        elseif not last or run.open[i].due > last.due then
            last = run.open[i]
        end
    end
    run.freed = has_later and clock or run.freed or 0
    run.due = last and math.max(last.due, run.freed + last.ms) or clock + ms
    run.ms = last and last.ms or ms + 0
    return {run.due, run.ms}
end

-- op: 'take' or 'give'. Returns the verdict.
function commands.SLOTS(name, op, step, rules)
    local run = held[name]
    return call(op .. '_slots', run.base, run.id, run.record.ticket, step, rules)[2]
end

-- Takes the members of a frame "step", with the value as it is stored. Returns the verb's reply.
function commands.STEP(name, op, step, detail, ...)
    local run = held[name]
    if op == 'load' then
        return call('load_steps', run.base, run.id, run.record.ticket, detail)
    elseif op == 'complete' or op == 'fail' then -- The step's real duration does not count here.
        detail = string.gsub(detail, '^%d+', '0')
    end
    return call(STEP_VERBS[op], run.base, run.id, run.record.ticket, step, detail, ...)
end

function commands.PUT_PIECE(name, step, digest, k, n, size, piece)
    local run = held[name]
    call('put_piece', run.base, run.id, run.record.ticket, step, digest, k, n, size, '0', run.fn, piece)
end

-- parent: as for PARENT, which must have found it, or '' for the run's own task.
function commands.GET_PIECE(name, parent, step, digest, k)
    local owner = parent == '' and held[name] or held[name].parents[parent]
    return call('get_piece', owner.base, owner.id, step, digest, k)
end

function commands.PROGRESS(name, payload)
    local run = held[name]
    call('progress', run.base, WORKER, run.id, run.record.ticket, payload)
end

-- Another thread may have ended the run since the caller looked at it.
function commands.STOPPING(name)
    local run = held[name]
    return run ~= nil and commands.ZSCORE(run.base .. ':stops:' .. WORKER, run.id)
end

-- parent: ID or GROUP/ID. Returns its status, and what came of it; null: the run misses that.
function commands.PARENT(name, parent)
    local run = held[name]
    local group, id = string.match(parent, '^(.-)/?([^/]+)$')
    local wanted = string.match(run.base, group == '' and '^[^~}]+' or '^.-:') .. group
    for _, base in ipairs(bases) do
        local got = string.match(base, '^[^~}]+') == wanted
            and call('task_status', base, 'outcomes', id)
        if got and got[3] ~= '' then
            local status = string.match(got[2], '^%u+') or 'QUEUED'
            run.parents[parent] = {base = base, id = id}
            return {status, (got[3] == '+' and status == 'COMPLETED' or run.record.anyway
                or record_read(got[2]).discard) and got[5] or false}
        end
    end
    return {'GONE', run.record.anyway and '' or false}
end

-- ---- Finding runs --------------------------------------------------------------------------

-- Does the reaper's duties. Returns true if that has changed something.
local function reap(base)
    local n = call('expire', base, '100')[2] + call('settle', base, '100')[2]
        + call('prune', base, '100', ENDED_MAX)[2]
    for _, message in ipairs({unpack(call('messages', base, '100'), 2)}) do
        local kind, to, id, from, word = string.match(message, '^(%S+) (%S+) (%S+) (%S+) (%S+)$')
        call('deliver', string.match(base, '^.-:') .. to .. '}', kind, id, from, word)
        call('messages', base, '1', message)
        n = n + 1
    end
    return n > 0
end

-- Adds runs to `taken`. Returns when to ask again.
local function assign(taken, base, how, names)
    n_tokens = n_tokens + 1
    local reply = call('assign', base, WORKER, 't' .. n_tokens, how, '0', unpack(names))
    for i = 4, #reply, 3 do
        local r = record_read(reply[i + 1])
        local run = {base = base, id = reply[i], record = r, n_saves = 0, open = {}, parents = {}}
        run.fn, run.json = string.match(reply[i + 2], '^(%S+) (.*)$')
        if r.dropped == r.next then
            report(run, 'STOPPED', ' !missed', '{"error":"skipped, because it was stopped"}')
        elseif r.missed == '2' and not r.planned and clock - r.next > MISSED_MS then
            report(run, 'STOPPED', ' !missed', '{"error":"missed: it is over a minute late"}')
        else
            local name = n_tokens .. '.' .. i
            local step = (r.saved or r.woken) and call('load_state', base, run.id, r.ticket) or {}
            held[name] = run
            taken[#taken + 1] = {name, string.match(base, ':([^~}]+)'), run.id, reply[i + 1],
                                 run.fn, run.json, step[3] or '', step[4] or ''}
        end
    end
    return (reply[3] == '1' or reply[4]) and clock
        or reply[2] ~= '0' and math.max(clock + 1, reply[2]) or math.huge
end

-- Takes the markers that wake workers for tasks which a breaker holds. Returns the earliest.
local function markers_take(base)
    local due = math.huge
    for _, level in ipairs(commands.ZRANGE(base .. ':levels', 0, -1)) do
        local fn = string.match(level, ':.+$')
        local at = tonumber(fn and commands.ZPOPMIN(base .. ':wake' .. fn)[2])
        due = at and at > clock and math.min(due, math.ceil(at)) or due
    end
    return due
end

-- The names that `assign` wants for these functions and keys.
local function names_of(fns, seals)
    local names = {}
    for fn in string.gmatch(fns, '%S+') do
        names[#names + 1] = fn
        for seal in string.gmatch(seals, '%S+') do
            names[#names + 1] = fn .. '@' .. seal
        end
    end
    return names
end

-- Takes lists with blanks between: all functions, those that collect, and the keys. Returns
-- the runs of one call, each [name, group, id, record, function, JSON, state, signal]; and if
-- there are none, when something is due (null: never).
function commands.TAKE(fns, collecting, seals)
    local taken, names, due = {}, names_of(fns, seals), clock
    while due <= clock do
        due = math.huge
        for _, base in ipairs(bases) do
            call('heartbeat', base, WORKER, LEASE_MS, '0')
            due = reap(base) and clock or due
            markers_take(base)
            local has_part = commands.ZCOUNT(base .. ':cast:' .. WORKER, '0', digits(clock)) > 0
            due = math.min(due, assign(taken, base, has_part and '0 1' or '1 0', names),
                           has_part and clock or markers_take(base))
            local fn = taken[1] and taken[1][5]
            if fn and string.find(' ' .. collecting .. ' ', ' ' .. fn .. ' ', 1, true) then
                assign(taken, base, COLLECT_MAX - 1 .. ' ro', names_of(fn, seals))
            end
            if fn then
                return {taken, false}
            end
        end
    end
    return {taken, due < math.huge and due}
end

-- Renews the worker's lease on all groups, so that `why` finds it alive.
function commands.BEAT()
    for _, base in ipairs(bases) do
        call('heartbeat', base, WORKER, LEASE_MS, '0')
    end
end

-- Returns 1 if there is such a task, and it has not ended. group '': in any.
function commands.OPEN(group, id)
    if string.find(id, '/') then
        group, id = string.match(id, '^(.-)/(.*)$')
    end
    for _, base in ipairs(bases) do
        local got = (group == '' or string.match(base, ':([^~}]+)') == group)
            and call('task_status', base, 'there', id)
        if got and got[3] == '+' and not ENDED[string.match(got[2], '^%u*')] then
            return 1
        end
    end
end

return serve
