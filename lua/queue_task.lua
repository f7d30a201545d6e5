-- queue_task: - -> QUEUED. Any number of tasks, all or none of them. A lone task
-- is RUNNING at once if a worker has offered a slot: prelude_lone.lua.
-- FLAGS:
-- ARGV[3] 1: a repeated call; a task that is there with equal content is fine.
-- Behind a blank: over how many parts the caller believes the group is spread
-- (absent: 1). Behind that the tickets of join_batch, if rules name batches:
-- batch=NAME, of which the task is a member; behind=NAME, for which it waits
-- ARGV[4...] six a task: id, function, start (ms, or +n/-n from now), stop
-- (the same, or ''), rules ('key=value ...', see the prelude; after=GROUP/ID or
-- after=ID: a parent, which is there or comes earlier in this call; limit=NAME or
-- limit=NAME/KEY, up to three; unique=KEY), and the rest of the task as a JSON
-- object, alone or as it is kept: behind the function and a blank
-- watch=NAME, the only rule of the only task: as the verb watch; or else NAME is woken
-- at once, and calls that
-- declare=START_TIME, a rule of the only task: a task of that id is KEPT if it is the same,
-- else REPLACED (prelude_declared.lua). With a cronline, match= is its first from now on.
-- same=EDITED: the caller has read the task when its record had that `edited` (or 0), and
-- its JSON means the same, whatever the bytes. meaning=HEX: a digest of what its JSON means.
-- anew=1: its function, args or vars differ from the stored ones, so its state is dropped
-- Returns now_us, then for each refused task: index (from 0), code, field, text.
-- If none is refused: index, KEPT or REPLACED, 'id' and the id of the task that has
-- the key, for each one that was not queued for its unique key
-- Refuses: PARTS and the number there is; 0: it is being changed
local base = KEYS[1]
local now, now_us = enter(ARGV)
local waiter = #ARGV == 9 and #ARGV[8] <= 26 and match(ARGV[8], '^watch=(%d%d+)$')
if waiter then
    ARGV[8] = ''
end
local lone = #ARGV == 9 and queue_lone(base, ARGV, now, now_us, waiter)
if lone then
    return lone
end
local again, believed, tickets = string.match(ARGV[3] or '', '^([01]) ?(%d*)(.*)$')
again = again == '1'
-- One command for a plain task: it also does what enter() would with the base.
local there = has_key(base, ':parts') and redis.call('GET', base .. ':parts')
    or '1'
if there ~= (believed ~= '' and believed or '1') then
    return redis.error_reply('PARTS ' .. string.match(there, '^%d+'))
end
local n, queued_key = (#ARGV - 3) / 6, base .. ':queued'
local ids, tasks, bad, seen = {}, {}, {num(now_us)}, {}
local own = own_group(base)
-- Of each task of the call: its parents, its rules without these, and whether it is
-- a parent of a later one.
local parents, plain, kids = {}, {}, {}
local keys -- of unique ones
local wanted -- the record that a declaration asks for
local members -- the batch of each task that has one
-- A task may have a thousand parents, and many tasks the same ones. So what is
-- known of a parent is kept once, by its name: ref, GROUP/ID; id, if it is of our
-- group; then also its record (not decoded), its status, and what its children
-- are known by.
local known, ask = {}, {}
local times, functions = {}, {} -- checked before: most are like the one before
local named = {} -- how many start at a time that is not now

local lines, to_wait = {}, {} -- limits of each task; tasks of this call, by limit
local last_limited, last_line, last_plain -- rules, and what was read of them

local PARENTS_MAX = 1000
local LIMITS_LEN = 150 -- together: what workers read of a record is bounded
local NONE = {}
local ID = '^[0-9a-zA-Z_.:-]+$' -- ranges are quicker than %w
local OPEN, CLOSE = byte('{', 1), byte('}', 1)

local function refuse(i, code, field, text)
    bad[#bad + 1] = num(i - 1)
    bad[#bad + 1] = code
    bad[#bad + 1] = field
    bad[#bad + 1] = text
end

-- The time in ms as text, or false.
local function when(text)
    local time = times[text]
    if time == nil then
        time = read_time(text, now) or false
        times[text] = time
    end
    return time
end

-- What the task is kept with, or false: it is no name of a function.
local function mark_of(fn)
    local mark = functions[fn]
    if mark == nil then
        mark = #fn > 0 and #fn <= 128 and not find(fn, '[^%w_.:/-]')
            and fn .. ' '
        functions[fn] = mark
    end
    return mark
end

-- after=GROUP/ID or after=ID: the parent, or false: that is not an id.
local function parent_of(name)
    local p = known[name]
    if p then
        return p
    end
    local ref, group, id = name, match(name, '^([0-9a-zA-Z_.~-]+)/([0-9a-zA-Z_.:-]+)$')
    if not group and find(name, '^[%w_.:-]+$') then
        ref, group, id = own .. '/' .. name, own, name
    end
    if not id or #group > 128 or #id > 128 then
        return false
    elseif ref ~= name then
        known[name] = parent_of(ref)
        return known[name]
    end
    p = {ref = ref, id = group == own and id, is_fresh = false, child = 0}
    known[ref], ask[#ask + 1] = p, p.id and p or nil
    return p
end

-- One of our group is earlier in this call or has to be asked for; of another: the
-- caller has asked, and a message will tell that group.
local function add_parent(i, name)
    local p, named = parent_of(name), parents[i]
    if not named then
        named = {}
        parents[i] = named
    end
    if not p then
        refuse(i, 'INVALID', 'depends_on', 'is not an id: ' .. name)
    elseif named[PARENTS_MAX] then
        refuse(i, 'INVALID', 'depends_on', 'names too many tasks')
    else
        named[#named + 1] = p
        local earlier = p.id and seen[p.id]
        if earlier and earlier < i then
            kids[earlier] = '1'
        end
    end
end

local last_batched, last_rest, last_batch, last_behind -- rules, and what they say

-- A batch that the task waits for is a parent, which a message will tell.
local function read_batches(i)
    if plain[i] ~= last_batched then
        last_batched = plain[i]
        last_rest, last_batch, last_behind = batches.read_rules(plain[i])
    end
    members = members or {}
    plain[i], members[i] = last_rest, last_batch
    if last_behind and last_behind == last_batch then
        refuse(i, 'INVALID', 'after_batch', 'must not be the batch of the task')
    elseif last_behind then
        parents[i] = parents[i] or {}
        parents[i].n_tasks = #parents[i]
        table.insert(parents[i], {ref = format('%s/@%s', batches.HOME, last_behind)})
        if #parents[i] > PARENTS_MAX then
            refuse(i, 'INVALID', 'depends_on', 'names too many tasks')
        end
    end
end

-- The limits that the rules of a task name, sorted, with + between.
local function read_limits(i)
    local names, named = {}, {}
    for name in string.gmatch(plain[i], 'limit=(%S+)') do
        if not limits.is_name(name) then
            refuse(i, 'INVALID', 'limits', 'are not NAME or NAME/KEY, of up to 128 '
                   .. 'of A-Za-z0-9_.-')
            return
        elseif not named[name] then
            names[#names + 1], named[name] = name, true
        end
    end
    if #names > 3 then
        refuse(i, 'INVALID', 'limits', 'are more than three')
    elseif there ~= '1' then
        refuse(i, 'INVALID', 'limits', 'need a group in one part')
    elseif find(plain[i], 'cast=', 1, true) then
        refuse(i, 'INVALID', 'limits', 'do not go with broadcast')
    end
    table.sort(names)
    local line = table.concat(names, '+')
    if #line > LIMITS_LEN then
        refuse(i, 'INVALID', 'limits', 'are over ' .. num(LIMITS_LEN)
               .. ' bytes together')
    end
    return line
end

-- A limit may say how many tasks may wait for it.
local function check_waiting(w, i)
    for _, name in ipairs(limits.names(lines[i])) do
        local l, count = limits.of(w, name), to_wait[name]
        if l.waiting and not count then
            count = {}
            count.waiting, count.free = limits.count_backlog(w, name)
            to_wait[name] = count
        end
        if count and count.free > 0 and tonumber(when(ARGV[6 * i]) or 0) <= now then
            count.free = count.free - 1
        elseif count and count.waiting < l.waiting then
            count.waiting = count.waiting + 1
        elseif count then
            refuse(i, 'STATE', 'limits', num(l.waiting) .. ' tasks wait for '
                   .. name .. ' already')
        end
    end
end

-- Most tasks differ from the one before only in id and JSON. Accepts such tasks behind
-- the valid task `from`, and returns the last index. What it doubts gets the full check.
local function check_alike(from)
    local fn, start, stop, rules = unpack(ARGV, 6 * from - 1, 6 * from + 2)
    local opening = fn .. ' {'
    for i = from + 1, n do
        local at = 6 * i - 2
        local id, task = ARGV[at], ARGV[at + 5]
        if ARGV[at + 1] ~= fn or ARGV[at + 2] ~= start or ARGV[at + 3] ~= stop
            or ARGV[at + 4] ~= rules or seen[id] or #id > 120 or not find(id, ID)
            or #task > LARGE or find(task, opening, 1, true) ~= 1
            or byte(task, -1) ~= CLOSE then
            return i - 1
        end
        ids[i], tasks[i], seen[id] = id, task, i
        if rules ~= '' then
            plain[i] = rules
        end
    end
    return n
end

local last_alike = {} -- by the index of a task that others are like
local n_checked = 0
while n_checked + 1 <= n do
    local i = n_checked + 1
    local at = 4 + (i - 1) * 6
    local id, fn, rest = ARGV[at], ARGV[at + 1], ARGV[at + 5]
    ids[i] = id
    local mark = mark_of(fn)
    -- A long text is not put together here: Lua would hash it once more.
    local json = mark and find(rest, mark, 1, true) == 1 and #mark + 1 or 1
    tasks[i] = json > 1 and rest or fn .. ' ' .. rest
    if #id > 128 or not find(id, ID) then
        refuse(i, 'INVALID', 'id', 'must be 1 to 128 of A-Za-z0-9_.:-')
    elseif seen[id] then
        refuse(i, 'EXISTS', 'id', 'is named twice')
    end
    seen[id] = seen[id] or i
    if not mark then
        refuse(i, 'INVALID', 'function', 'must be 1 to 128 of A-Za-z0-9_.:/-')
    end
    if byte(rest, json) ~= OPEN or byte(rest, -1) ~= CLOSE
        or #rest > PAYLOAD_MAX then
        refuse(i, 'INVALID', 'args', 'must be a JSON object up to 1 MiB')
    end
    local start = ARGV[at + 2]
    if start ~= '+0' then
        named[start] = (named[start] or 0) + 1
    end
    if not when(start) then
        refuse(i, 'INVALID', 'start_time', 'is not a time')
    end
    if ARGV[at + 3] ~= '' and not when(ARGV[at + 3]) then
        refuse(i, 'INVALID', 'stop_time', 'is not a time')
    end
    if ARGV[at + 4] ~= '' then
        plain[i] = ARGV[at + 4]
        -- First, as a key may look like another rule.
        if find(plain[i], 'unique=', 1, true) then
            local field, why
            keys = keys or {}
            keys[i], plain[i], field, why = unique.ask_key(base, plain[i], there)
            if why then
                refuse(i, 'INVALID', field, why)
            end
        end
        if find(plain[i], 'after=', 1, true) then
            for name in string.gmatch(plain[i], 'after=(%S+)') do
                add_parent(i, name)
            end
            plain[i] = string.gsub(plain[i], 'after=%S+ ?', '')
        end
        if find(plain[i], 'batch=', 1, true) or find(plain[i], 'behind=', 1, true) then
            read_batches(i)
        end
        if find(plain[i], 'limit=', 1, true) then
            if plain[i] ~= last_limited then -- most name what the one before does
                local n_bad = #bad
                last_line = read_limits(i)
                last_limited = #bad == n_bad and plain[i]
                last_plain = string.gsub(plain[i], 'limit=%S+ ?', '')
            end
            plain[i], lines[i] = last_plain, last_line
        end
        if n == 1 and find(plain[1], 'declare=', 1, true) then
            plain[1], wanted = declared.read_rules(plain[1], ARGV[7])
            if keys or members or parents[1] then
                refuse(1, 'INVALID', 'id', 'is declared: no parents, batch or unique key')
            end
        end
        for rule in string.gmatch(plain[i], '%S+') do
            local key, value = string.match(rule, '^(%l+)=(-?%d[%d.]*)$')
            if not RULES_ASKED[key or ''] or not tonumber(value) then
                refuse(i, 'INVALID', 'rules', 'are not rules=number')
                break
            elseif key == 'cast' and #id > 120 then
                refuse(i, 'INVALID', 'id',
                       'must be up to 120 characters with broadcast')
            end
        end
    end
    n_checked = i
    if #bad == 1 and json > 1 and ARGV[at + 7] == fn and ARGV[at + 8] == start
        and (plain[i] or '') == ARGV[at + 4] then
        n_checked = check_alike(i)
        last_alike[i] = n_checked
        named[start] = named[start] and named[start] + n_checked - i
    end
end
if n < 1 or n ~= math.floor(n) then
    error({err = 'INVALID queue_task takes six arguments a task'})
end

local kept, hours = read_settings(base, now) -- events; ids of pruned tasks

-- One plain task for later: there is nothing to collect.
if n == 1 and #bad == 1 and not (again or waiter) and ARGV[7] == '' and ARGV[8] == ''
    and #tasks[1] <= LARGE then
    local due = when(ARGV[6])
    demand(base .. ':wake', 'zset')
    if next_turn(queued_key, due, ids[1]) == 0 -- otherwise it takes a record
        and (#hours == 0 or not find_kept(base, hours, ids[1]))
        and redis.call('HSETNX', base .. ':task', ids[1], tasks[1]) == 1 then
        redis.call('ZADD', queued_key, due, ids[1])
        redis.call('ZADD', base .. ':wake', 'LT', due, 'w')
        if kept > 0 then
            add_event(base, kept, 'queue_task', 1,
                      'QUEUED - 0 ' .. ARGV[5] .. ' ' .. ids[1])
        end
        return bad
    end
end

local old = fetch(base .. ':task', ids)
if wanted and #bad > 1 then
    return bad
elseif wanted then
    wanted.task, wanted.limits, wanted.expire = tasks[1], lines[1], when(ARGV[7]) or nil
    wanted.next, wanted.begin = tonumber(when(ARGV[6])), wanted.begin or when(ARGV[6])
    if old[1] and old[1] ~= '-' then
        return declared.replace(base, ids[1], old[1], wanted, now, now_us)
    end
    local ending, digest = find_kept(base, hours, ids[1])
    if ending and digest == declared.digest(wanted, tasks[1]) then -- it has run, and is pruned
        return {bad[1], '0', 'KEPT', 'id', ids[1]}
    end
end
for i = 1, #hours > 0 and not wanted and n or 0 do
    local ending, digest = nil, nil
    if not old[i] then
        ending, digest = find_kept(base, hours, ids[i])
    end
    if ending then -- pruned: was it this one?
        old[i] = digest == digest_of(tasks[i]) and tasks[i] or '-'
    end
end
for i = 1, n do
    if old[i] and not (again and (old[i] == tasks[i] or keys and keys[i]
                                  and unique.was_queued_as(base, ids[i], tasks[i]))) then
        if keys and keys[i] and unique.is_duplicate(base, ids[i], keys[i], plain[i], again, now) then
            old[i] = false
        else
            refuse(i, 'EXISTS', 'id', 'is there already in this group')
        end
    end
end

local asked = keys and {keys = keys, ids = ids, tasks = tasks, plain = plain,
                        parents = parents, kids = kids, old = old, lines = lines,
                        batches = members or NONE, known = known, own = own,
                        argv = ARGV, was = {}, told = {}, origins = {}}
if asked then
    unique.find_holders(base, now, asked, refuse)
end

local has_batches = #ask > 0 and redis.call('EXISTS', base .. ':batched') == 1
local names, task_key, may_lack_parent = {}, base .. ':task', false
for k = 1, #ask do
    names[k] = ask[k].id
end
for k, record in ipairs(fetch(base .. ':state', names)) do
    local p = ask[k]
    -- A task without a record is QUEUED. Redis would take long to print its score.
    if not record and (not seen[p.id] or old[seen[p.id]])
        and redis.call('HSTRLEN', task_key, p.id) > 1 then
        p.is_fresh = true
    else
        record = record or kept_record(base, hours, p.id)
        if record then
            p.record, p.status = record, match(record, '^%u+')
        else
            may_lack_parent = true
        end
    end
end
for i = 1, may_lack_parent and n or 0 do
    for _, p in ipairs(not old[i] and parents[i] or NONE) do
        if not p.is_fresh and not p.record and p.id and (seen[p.id] or i) >= i then
            refuse(i, 'NOTFOUND', 'depends_on',
                   seen[p.id] == i and 'names the task itself'
                   or 'there is no task ' .. shown(p.ref))
        end
    end
end
local w = writer(base, 'queue_task')
for i = 1, next(lines) and n or 0 do
    local was = asked and asked.was[i] -- what replaces it adds no task to its line
    if lines[i] and not old[i] and not (was and was.limits == lines[i]) then
        check_waiting(w, i)
    end
end
local last_member, obstacle
for i = 1, members and n or 0 do
    if members[i] and not old[i] then
        if members[i] ~= last_member then
            last_member, obstacle = members[i], batches.obstacle(w, tickets, members[i])
        end
        if obstacle then
            refuse(i, 'STATE', 'batch', obstacle)
        elseif not (asked and asked.was[i]) then
            batches.move(w, members[i], nil, 'pending', 1)
        end
    end
end
if #bad > 1 then
    return bad
end

-- Written last: whoever asks again after an error before that queues it again,
-- where a task that stands nowhere would be taken for one that is queued.
local task = {cmd = 'HSET', key = base .. ':task', pass = RECORDS}
local queued = list(w, 'ZADD', queued_key)
local has_large
local first -- when the earliest is due
local start, row -- of the plain task before
local ids_told, fn_told -- of the event of those before
local linked = {} -- parents of our group that get children
local states = list(w, 'HSET', base .. ':state')

local rows = {} -- of tasks that start at the same time, by set and start

local alone = {turn = 0} -- the row of who has none

-- The row of a task: its turn, its score, and the record that this takes. To ask who is
-- there costs half as much as a task: of many tasks, one that alone has its ms is not
-- asked for, but for seconds.
local function row_of(start, key, id, r)
    local due = when(start)
    if r and limits.line_of(r) then
        return {turn = limits.next_turn(w, id, r, due, now)}
    elseif n > 1 and named[start] == 1 and sub(due, -3) ~= '000' then
        alone.id, alone.score = id, due
        return alone
    end
    local row = rows[key .. start]
    if row then
        row.turn = turn_after(row.turn, row.id, id)
    else
        row = {turn = next_turn(key, due, id)}
        rows[key .. start] = row
    end
    row.id, row.score = id, score_of(due, row.turn)
    row.record = row.turn > 0 and 'QUEUED 0 - - ' .. due .. ' 0 0'
    return row
end

local function add_child(p, score, child)
    if p.links then
        p.links[#p.links + 1] = score
        p.links[#p.links + 1] = child
        return
    end
    p.links = {score, child}
    linked[#linked + 1] = p
    local due = p.is_fresh and redis.call('ZSCORE', queued_key, p.id)
    local record = p.record or due and (
        has_batches and encode(fresh(due, small_task(base, p.id)))
        or 'QUEUED 0 - - ' .. whole(due) .. ' 0 0')
    if record and not p.kids and not find(record, ' kids=1', 1, true) then
        local at = #states
        states[at + 1], states[at + 2] = p.id, record .. ' kids=1'
    end
end

-- The parent that failed the task already; otherwise r.wait is set.
local function wait_for(i, r)
    local open, failed = {}, nil
    r.parents = parents[i].n_tasks ~= 0 and num(parents[i].n_tasks or #parents[i]) or nil
    for _, p in ipairs(parents[i]) do
        if ENDED[p.status] then
            if p.status ~= 'COMPLETED' and not r.anyway then
                failed = p
            end
        elseif p.child ~= i then -- it may be named twice
            p.child = i
            open[#open + 1] = p
        end
    end
    -- Unless it is pruned, it notes the child as told, for a requeue with dependents.
    if failed and (failed.links or not failed.record
                   or redis.call('HSTRLEN', base .. ':task', failed.id) > 1) then
        add_child(failed, '1', own .. '/' .. ids[i])
    end
    if failed or #open == 0 then
        return failed and fate(failed.ref, failed.status)
    end
    -- Later than that of those before it, which may be its parents.
    r.wait, r.born, r.many = num(#open), num(now_us + i - 1), #open > LINKS_MAX and '1' or nil
    local waits = list(w, 'SADD', base .. ':parents:' .. ids[i])
    local score, child = untold(r.born), own .. '/' .. ids[i]
    for k = 1, #open do
        waits[k] = open[k].ref
    end
    if r.many then
        link_later(w, now, ids[i], waits, '@' .. r.born)
        return
    end
    for _, p in ipairs(open) do
        if p.id then
            add_child(p, score, child)
        else
            link(w, now, ids[i], r, p.ref)
        end
    end
end

-- Parents of our group know their children before anything else is written. To ask
-- first what each key is would take as long again: one that is not ours undoes
-- those before it.
local function link_all()
    local prefix = base .. ':children:'
    demand_all(w)
    for k, p in ipairs(linked) do
        local key = prefix .. p.id
        for i = 1, #p.links, 1000 do
            local done = redis.pcall('ZADD', key, unpack(
                p.links, i, math.min(i + 999, #p.links)))
            if type(done) == 'table' then
                for j = 1, k - 1 do
                    for at = 2, #linked[j].links, 2 do
                        redis.call('ZREM', prefix .. linked[j].id,
                                   linked[j].links[at])
                    end
                end
                demand(key, 'zset')
                error(done)
            end
        end
    end
end

-- Queues the tasks behind `from`, up to `to`, like that one, as long as they can share
-- its turn. Returns the last index.
local function queue_alike(from, to, its_row, set, record, event)
    local n_task, n_set, n_states, score = #task, #set, #states, its_row.score
    for i = from + 1, to do
        local id = ids[i]
        if old[i] or kids[i] or not IN_BYTES or id < its_row.id then
            return i - 1
        end
        its_row.id = id
        task[n_task + 1], task[n_task + 2] = id, tasks[i]
        set[n_set + 1], set[n_set + 2] = score, id
        n_task, n_set = n_task + 2, n_set + 2
        if record then
            states[n_states + 1], states[n_states + 2] = id, record
            n_states = n_states + 2
        end
        if event then
            event[#event + 1] = id
        end
    end
    return to
end

local n_queued, alike_to = 0, 0
while n_queued < n do
    local i = n_queued + 1
    local at = 4 + (i - 1) * 6
    n_queued, alike_to = i, last_alike[i] or alike_to
    if not old[i] then
        local rules = ARGV[at + 4]
        local name = members and members[i]
        if name and #rules == #'batch=' + #name and #tasks[i] <= LARGE
            and batch_of(tasks[i]) == name then
            rules = '' -- its JSON says it
        end
        task[#task + 1] = ids[i]
        task[#task + 1] = tasks[i]
        has_large = has_large or #tasks[i] > LARGE
        if rules == '' and ARGV[at + 3] == '' and not kids[i] then
            if ARGV[at + 2] == start and IN_BYTES and row.id < ids[i] then
                row.id = ids[i]
            else
                start = ARGV[at + 2]
                row = row_of(start, queued_key, ids[i])
                first = math.min(first or 2 ^ 52, when(start))
            end
            queued[#queued + 1] = row.score
            queued[#queued + 1] = ids[i]
            if row.record then
                states[#states + 1] = ids[i]
                states[#states + 1] = name and format('%s batch=%s', row.record, name)
                    or row.record
            end
            if ARGV[at + 1] ~= fn_told then
                fn_told = ARGV[at + 1]
                ids_told = told(w, 'QUEUED', '-', '0', fn_told)
            end
            if ids_told then
                ids_told[#ids_told + 1] = ids[i]
            end
            if alike_to > i then
                n_queued = queue_alike(i, alike_to, row, queued, row.record, ids_told)
            end
        else
            local r = decode('QUEUED 0 - - 0 0 0 ' .. (plain[i] or ''))
            r.begin = r.begin or when(ARGV[at + 2])
            r.kids, r.limits = kids[i], lines[i]
            r.batch = name
            if wanted then
                declared.note(r, wanted)
                retention.free_id(w, hours, ids[i])
            end
            if keys and keys[i] then
                unique.take_key(w, asked, i, r, now)
            end
            local failed = parents[i] and wait_for(i, r)
            if ARGV[at + 3] ~= '' then
                r.expire = when(ARGV[at + 3])
                wake(w, tonumber(r.expire) + 1)
            end
            if r.unique and (r.hold or not failed) then
                put(w, 'HSET', base .. ':unique', r.unique, ids[i])
            end
            if r.renew then
                unique.renew(w, ids[i], r, when(ARGV[at + 2]), ARGV[at + 1])
            elseif failed then
                r.next = tonumber(when(ARGV[at + 2]))
                if kids[i] then
                    known[own .. '/' .. ids[i]].status = 'FAILED'
                end
                finish(w, ids[i], r, 'FAILED', now,
                       '{"error":"it depends on ' .. failed .. '"}')
            else
                local key = shelf(base, r, tasks[i])
                r.is_new = true
                local its_row = row_of(ARGV[at + 2], key, ids[i], r)
                r.turn = r.limits and its_row.turn > 0 and num(its_row.turn) or nil
                requeue(w, ids[i], r, tonumber(when(ARGV[at + 2])), tasks[i], its_row.turn)
                if alike_to > i and r.was_simple and not r.expire and not r.kids then
                    n_queued = queue_alike(i, alike_to, its_row, list(w, 'ZADD', key),
                        states[#states], told(w, 'QUEUED', '-', '0', ARGV[at + 1]))
                end
            end
        end
    end
end
if has_large then -- assign counts bytes from now on
    put(w, 'SET', base .. ':large', '1')
end
if first then
    wake(w, first)
end
w.order[#w.order + 1] = task
if #linked > 0 then
    link_all()
end
flush(w, now)
if waiter then
    watch.post(base, waiter, ids[1])
end
for i = 1, asked and #asked.told or 0 do
    bad[i + 1] = asked.told[i]
end
return bad
