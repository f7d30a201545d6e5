-- A task gets another definition, from queue_task with the
-- rule declare=START or from edit_task. It keeps its id, runs, counts, state and children.
--
-- Fields of the record: from, till, off: start_time, stop_time and disabled as they were
-- last declared. Only a change of these applies them again: "+1h" means another time at
-- each deployment, and an operator may have disabled the task. moved: when the run behind
-- the current one is due, as the worker knows only the old cronline. edited: a mark of
-- the last change. redo: the task was changed during its run. If that run ends the task,
-- however it does so, the task begins anew at this time. Only a later stop_task prevents it.
-- meaning: the client's digest of the declared JSON, which is the same with every key.
-- prior: of a task with `redo`, the declaration that its run began with, as
-- FINGERPRINT,BEGIN,EXPIRE. outdated: the task got other arguments during its run, so the
-- state of that run is dropped when the run ends.

declared.EDITABLE = {'repeats', 'period', 'drift', 'retry', 'delay', 'backoff', 'cap',
                     'level', 'cron', 'missed', 'onward', 'expire'}
declared.OTHERS = {'ttl', 'discard', 'crashes'}

-- The last 4 KiB of a task's JSON without the objects in it, which may have any members.
-- Clients write the options behind the arguments. It reads backwards, as the text is cut.
function declared.options(task)
    local gsub = string.gsub
    local text = string.reverse((gsub(sub(task, -4096, -2), '\\[\\"]', '')))
    text = gsub(text, '%b""', function(quoted) return (gsub(quoted, '[{}]', '')) end)
    return string.reverse(match(gsub(text, '%b}{', ''), '^[^}]*'))
end

-- Cronline and time zone. If they are not found, any change of the task may be theirs.
function declared.cronline(r, task)
    if not r.cron then
        return nil
    end
    local options = string.gsub(declared.options(task), '\\/', '/')
    local line = match(options, '"cronline"%s*:%s*(%b"")')
    return line and line .. (match(options, '"timezone"%s*:%s*(%b"")') or '"UTC"') or task
end

function declared.differs(r, new, names)
    for _, name in ipairs(names) do
        if r[name] ~= new[name] then
            return true
        end
    end
    return false
end

function declared.copy(r, new, names)
    for _, name in ipairs(names) do
        r[name] = new[name]
    end
end

-- When the next run is due by the new times; nil: as it would be. A retry or a step
-- that waits keeps its time.
function declared.next_due(r, task, new, now)
    if new.is_restarted then
        return new.next
    elseif r.status ~= 'RUNNING' and (r.awaits or r.failed ~= r.past or r.lost or r.away) then
        return nil
    elseif declared.cronline(r, task) ~= declared.cronline(new, new.task) then
        return tonumber(r.begin) > now and new.next or tonumber(new.match or now)
    elseif r.status == 'QUEUED' and r.start > 0 and not r.cron
        and declared.differs(r, new, {'period', 'drift'}) then
        return next_run({start = r.start, begin = r.begin, period = new.period,
                         drift = new.drift}, now)
    end
end

function declared.store_task(w, id, r, task)
    r.seal = steps.seal_of(task, #function_of(task) + 2)
        or (r.saved or r.sent) and r.seal or nil
    put(w, 'HSET', w.base .. ':task', id, task)
    if #task > LARGE then
        put(w, 'SET', w.base .. ':large', '1')
    end
end

function declared.take_over(w, id, r, new)
    if new.expire ~= r.expire then
        r.late = nil
    end
    declared.copy(r, new, declared.EDITABLE)
    r.begin = new.is_restarted and new.begin or r.begin
    r.limits, r.disabled, r.meaning = new.limits, new.disabled, new.meaning
    declared.store_task(w, id, r, new.task)
    if r.expire then
        wake(w, tonumber(r.expire) + 1)
    end
end

-- QUEUED, ASSIGNED -> QUEUED. new: a record with the new rules, and also: task; next, its
-- first run; match, the first of its cronline from now on; is_restarted, by a start_time;
-- has_other_work: the function, args or vars differ, so the task begins at its first step.
function declared.change_waiting(w, id, r, task, new, now)
    local usual = new.has_other_work and r.awaits and math.min(r.next, now) or r.next
    if new.has_other_work then
        steps.restart(w, id, r)
    end
    local due, name = declared.next_due(r, task, new, now) or usual, asked_as(r, task)
    local turn = r.status == 'QUEUED' and turn_in(place(w.base, r, task), id)
    leave(w, id, r, task)
    if r.limits and (r.limits ~= new.limits or (r.slot or r.keeps) and due ~= r.next) then
        limits.free_slots(w, id, r)
    end
    declared.take_over(w, id, r, new)
    if r.status == 'ASSIGNED' then -- its worker finds out when it starts it
        r.token = '-'
    end
    if due ~= r.next then
        r.parked, r.planned, r.renew = nil, nil, r.renew and num(due)
    elseif r.zoned or name ~= asked_as(r, new.task) then
        r.parked = nil
    end
    r.zoned = nil -- it may have another zone
    requeue(w, id, r, due, new.task, turn)
end

-- If the run is the last one, the task begins anew behind it, even instead of a retry.
-- A declaration that equals the one with which the run began takes all that back.
function declared.change_running(w, id, r, task, new, now)
    local due = declared.next_due(r, task, new, now)
    local fingerprint, begin, expire = match(r.prior or '', '^(%x+),(%d+),(%d*)$')
    local is_undone = fingerprint and fingerprint == declared.fingerprint(new, new.task)
    if is_undone then
        new.is_restarted, new.begin, new.expire = true, begin, expire ~= '' and expire or nil
    end
    declared.take_over(w, id, r, new)
    if is_undone then
        r.redo, r.renew, r.moved, r.prior, r.outdated = nil, nil, nil, nil, nil
    else
        local is_last = r.repeats ~= '0' and (r.run or 0) + 1 >= tonumber(r.repeats or 1)
        r.redo = num(declared.first_due(new))
        r.renew = is_last and r.redo or nil
        r.moved = due and num(due) or r.moved
        r.outdated = new.has_other_work and '1' or r.outdated
    end
    save(w, id, r)
    tell(w, id, r, function_of(new.task))
end

-- For finish: the run of a task with `redo` would end it as `status`.
function declared.begin_anew(w, id, r, status, now, payload)
    if not r.is_in_history and not r.cast then
        history(w, id, r, status, now, payload)
    end
    forgive(r)
    r.run, r.renew = r.repeats == '0' and r.run or nil, r.redo
    requeue(w, id, r, now)
end

-- A new life makes up for no match since an old start_time.
function declared.first_due(new)
    return math.max(new.next, not new.is_restarted and new.match or 0)
end

-- Returns a refusal, or nil.
function declared.change_ended(w, id, r, new, now, now_us)
    local ended = r.status
    reopen(w, id, r)
    steps.drop(w, id, r)
    declared.take_over(w, id, r, new)
    r.run, r.late = r.repeats == '0' and r.run or nil, nil
    requeue(w, id, r, declared.first_due(new), new.task)
    return r.kids and end_life(w, id, ended, now, now_us)
end

-- ---- For queue_task -----------------------------------------------------------

-- Returns the rules without those that only a declaration has, and the record that they ask
-- for. If they are no valid declaration, it returns them as they are.
function declared.read_rules(text, stop)
    local from = match(' ' .. text, ' declare=([-+]?%d+)')
    if not from or #from > 17 or #stop > 17 or #(match(text, 'meaning=(%S*)') or '') > 40 then
        return text
    end
    local new = decode('QUEUED 0 - - 0 0 0 ' .. text)
    new.from, new.till, new.off = from, find(stop, '^[-+]') and stop, new.disabled
    new.same = match(text, 'same=(%d+)')
    new.has_other_work = find(text, 'anew=1', 1, true) ~= nil
    for _, rule in ipairs({'declare=[-+]?%d+ ?', 'match=%d+ ?', 'same=%d+ ?', 'anew=1 ?',
                           'meaning=%x+ ?'}) do
        text = string.gsub(text, rule, '')
    end
    return text, new
end

function declared.note(r, new)
    r.from, r.till, r.off, r.meaning = new.from, new.till, new.off, new.meaning
end

declared.HASHED_MAX = 65536 -- to hash a longer task would take too long

-- A declaration as one text. content: a digest of its JSON.
function declared.describe(r, content)
    local rules = {content, r.from or '', r.off or '', r.limits or '', r.cast or ''}
    for _, names in ipairs({declared.EDITABLE, declared.OTHERS}) do
        for _, name in ipairs(names) do
            rules[#rules + 1] = name == 'expire' and r.till or r[name] or ''
        end
    end
    return table.concat(rules, ' ')
end

-- Equal only for equal declarations. A false value if the task is too long to tell.
function declared.fingerprint(r, task)
    local content = r.meaning or #task <= declared.HASHED_MAX and redis.sha1hex(task)
    return content and sub(redis.sha1hex(declared.describe(r, content)), 1, 16)
end

-- What prune keeps of a declared task, so that the same declaration is known. That of a
-- large task is never known: to read it whole would take too long.
function declared.digest(r, task)
    if #task > declared.HASHED_MAX then
        return digest_of(task)
    end
    return digest_of(declared.describe(r, redis.sha1hex(task)))
end

function declared.has_start(r, new, now)
    if r.from then
        return r.from == new.from
    end
    return new.from == r.begin or new.from == '+0' and tonumber(r.begin) <= now
end

-- The option that keeps the task from being changed, and why; or nil.
function declared.obstacle(r, new)
    if r.status == 'BROKEN' then
        return 'id', 'has a broken record: run stint fsck --repair'
    elseif r.parents or r.wait or r.unique or r.batch then
        return 'id', 'is of a task with parents, a batch or a unique key'
    elseif r.cast ~= new.cast then
        return 'broadcast', 'cannot change: delete the task first'
    elseif r.status == 'RUNNING' and r.limits ~= new.limits then
        return 'limits', 'cannot change while the task runs'
    end
end

-- The task means the same. If another key encrypts it, it is stored with that key, so that
-- the old key may be deleted. A record without the digest of its meaning gets it.
function declared.keep(base, id, r, task, new, now)
    local json = #function_of(task) + 2
    local has_other_key = steps.seal_of(task, json) ~= steps.seal_of(new.task, json)
    new.meaning = new.meaning or r.meaning
    if not has_other_key and new.meaning == r.meaning then
        return
    end
    local w = writer(base, 'queue_task')
    r.meaning = new.meaning
    if has_other_key and r.status == 'QUEUED' then
        declared.change_waiting(w, id, r, task, new, now)
    else
        if has_other_key then
            declared.store_task(w, id, r, new.task)
        end
        save(w, id, r)
    end
    flush(w, now)
end

-- The id is there, with `task`. Returns the reply of queue_task.
function declared.replace(base, id, task, new, now, now_us)
    local r = read_record(base, id, task)
    local field, why = declared.obstacle(r, new)
    if field then
        return {num(now_us), '0', 'STATE', field, why}
    end
    r.begin = r.begin or num(r.next)
    new.is_restarted = not declared.has_start(r, new, now)
    if new.till and new.till == r.till then
        new.expire = r.expire
    end
    if new.off == r.off then
        new.disabled = r.disabled
    end
    local is_same_json = (task == new.task or new.same == (r.edited or '0'))
        or new.meaning and new.meaning == r.meaning
    new.has_other_work = new.has_other_work and not is_same_json
    if is_same_json and not new.is_restarted
        and r.limits == new.limits and r.off == new.off
        and not declared.differs(r, new, declared.EDITABLE)
        and not declared.differs(r, new, declared.OTHERS) then
        declared.keep(base, id, r, task, new, now)
        return {num(now_us), '0', 'KEPT', 'id', id}
    end
    local w = writer(base, 'queue_task')
    if r.status == 'RUNNING' and not r.redo then
        local fingerprint = declared.fingerprint(r, task)
        r.prior = fingerprint and format('%s,%s,%s', fingerprint, r.begin, r.expire or '')
    end
    declared.note(r, new)
    declared.copy(r, new, declared.OTHERS)
    r.edited = num(now_us)
    if ENDED[r.status] then
        local refusal = declared.change_ended(w, id, r, new, now, now_us)
        if refusal then
            return refusal
        end
    elseif r.status == 'RUNNING' then
        declared.change_running(w, id, r, task, new, now)
    else
        declared.change_waiting(w, id, r, task, new, now)
    end
    flush(w, now)
    return {num(now_us), '0', 'REPLACED', 'id', id}
end
