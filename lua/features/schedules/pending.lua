-- Keeps a declaration that would restart a schedule's round, until that round has ended. A *round* is
-- one run of the schedule with all its steps and pauses. The hash :pending has the declaration as an
-- encoded record, a line feed and the payload. r.pending has its fingerprint.
local keys = require 'base.keys'
local records = require 'base.records'
local put = require('base.writer').put
local declared = require 'features.schedules.declared'

local pending = {}

function pending.is_in_round(r)
    return r.status == 'RUNNING'
        or (r.step_count or r.has_state or r.awaits or r.continued_since) and not records.ENDED[r.status]
end

-- Returns what store() needs of the declaration `new` (features/schedules/declared.lua). Call it before
-- the declaration is compared with the task, which changes it.
function pending.describe(new)
    local fingerprint = declared.fingerprint(new, new.task)
    return {fingerprint = fingerprint or '-', is_comparable = fingerprint, head = records.encode(new)}
end

function pending.store(w, id, r, described, task)
    r.pending = described.fingerprint
    put(w, 'HSET', w.base .. keys.PENDING, id, string.format('%s\n%s', described.head, task))
end

function pending.drop(w, id, r)
    if r.pending then
        r.pending = nil
        put(w, 'HDEL', w.base .. keys.PENDING, id)
    end
end

-- Returns the declaration that waits, or nil.
function pending.read(base, id)
    local head, task = string.match(redis.call('HGET', base .. keys.PENDING, id) or '', '^([^\n]*)\n(.*)$')
    local new = head and records.decode(head)
    if new then
        new.task, new.has_other_work, new.owner, new.arrives_from = task, true, nil, nil
    end
    return new
end

-- Notes a schedule whose round ends in this call. features/hooks.lua then applies its declaration.
function pending.on_save(w, id, r)
    if not pending.is_in_round(r) then
        w.ended_rounds = w.ended_rounds or {}
        w.ended_rounds[id] = true
    end
end

return pending
