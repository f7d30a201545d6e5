-- The keys that fsck knows, from schema/keys.toml, which explains the members.
local keys = require 'base.keys'

local known_keys = {}

-- GROUP and FLEET list the keys that have a fixed name, each with its type if it has only one.
-- KINDS and FLEET_KINDS have the keys of the form :KIND:WORD. A key that expires has no `owner` here.
-- begin generated: keys
known_keys.GROUP = {
    {keys.QUEUED, 'zset'},
    {keys.HELD, 'zset'},
    {keys.WAITING, 'zset'},
    {keys.SUSPECTS, 'zset'},
    {keys.BROADCAST, 'zset'},
    {keys.CASTING, 'zset'},
    {keys.FINISHED, 'zset'},
    {keys.TASK, 'hash'},
    {keys.STATE, 'hash'},
    {keys.RUN, 'hash'},
    {keys.DROPPED, 'zset'},
    {keys.LARGE_BYTES, 'zset'},
    {keys.PENDING, 'hash'},
    {keys.EXPIRY, 'zset'},
    {keys.RETRIES, 'zset'},
    {keys.FAILED, 'zset'},
    {keys.UNARCHIVED, 'zset'},
    {keys.SCHEDULES, 'zset'},
    {keys.TAGS, 'zset'},
    {keys.TAGGED, 'hash'},
    {keys.UNIQUE, 'hash'},
    {keys.LEVELS, 'zset'},
    {keys.IDS, 'zset'},
    {keys.SETTINGS, 'hash'},
    {keys.PARAMETERS, 'hash'},
    {keys.PARAMETER_HISTORY, 'hash'},
    {keys.FUNCTIONS, 'hash'},
    {keys.PARTS, 'string'},
    {keys.CHANGED, 'string'},
    {keys.ENDED, 'hash'},
    {keys.MEASURES, 'hash'},
    {keys.ARCHIVER, 'string'},
    {keys.EVENTS, 'stream'},
    {keys.LARGE, 'string'},
    {keys.WRITTEN, 'string'},
    {keys.QUARANTINE, 'hash'},
    {keys.WORKERS, 'zset'},
    {keys.RESTING, 'zset'},
    {keys.WAKE, 'zset'},
    {keys.ALARMS, 'zset'},
    {keys.IDLE, 'zset'},
    {keys.OFFERS, 'hash'},
    {keys.LISTS, 'zset'},
    {keys.DECLARERS, 'hash'},
    {keys.EDITIONS, 'zset'},
    {keys.SEEN, 'hash'},
    {keys.MODULES, 'hash'},
    {keys.LINEUPS, 'hash'},
    {keys.NAMESAKES, 'hash'},
    {keys.PINNED, 'zset'},
    {keys.FIRED, 'string'},
    {keys.ABSENT, 'zset'},
    {keys.MISSED, 'hash'},
    {keys.ENDINGS, 'zset'},
    {keys.MESSAGES, 'zset'},
    {keys.BATCHES, 'zset'},
    {keys.BATCHED, 'hash'},
    {keys.LIMITS, 'hash'},
    {keys.DECLARED_LIMITS, 'hash'},
    {keys.KNOWN, 'hash'},
    {keys.UNKNOWN, 'zset'},
    {keys.UNSET, 'zset'},
    {keys.LINES, 'zset'},
    {keys.LEAVERS, 'hash'},
    {keys.READY, 'zset'},
    {keys.TIMERS, 'zset'},
    {keys.GATES},
    {keys.HOLDS, 'zset'},
    {keys.HOMES, 'hash'},
    {keys.NEEDED, 'set'},
    {keys.TOTALS, 'hash'},
    {keys.BREAKERS, 'hash'},
    {keys.FAILURES, 'zset'},
}
known_keys.KINDS = {
    queued = {type = 'zset', has_ids = true},
    line = {type = 'zset', has_ids = true},
    cast = {type = 'zset', has_ids = true, owner = 'worker'},
    assigned = {type = 'set', has_ids = true, owner = 'worker'},
    running = {type = 'set', has_ids = true, owner = 'worker'},
    run = {type = 'list', is_precious = true, owner = 'task'},
    step = {type = 'hash', is_precious = true, owner = 'task', only_with = {'has_state', 'signals_sent', 'named_sent'}},
    journal = {type = 'hash', is_precious = true, owner = 'task', only_with = {'step_count'}},
    taken = {type = 'hash', owner = 'task', only_with = {'has_taken'}},
    stream = {type = 'hash', owner = 'task', only_with = {'emitted'}},
    result = {type = 'hash', owner = 'task', only_with = {'result_bytes'}},
    values = {type = 'hash', owner = 'task', only_with = {'values_bytes'}},
    piece = {type = 'string'},
    called = {type = 'zset', owner = 'task', only_with = {'life'}},
    parents = {type = 'set', owner = 'task', only_with = {'open_parents'}},
    children = {type = 'zset', owner = 'task', only_with = {'has_children'}},
    watchers = {type = 'zset'},
    absorbed = {type = 'string'},
    removed = {type = 'string'},
    kept = {type = 'zset'},
    history = {type = 'list'},
    quarantine = {},
    inbox = {type = 'zset'},
    action = {type = 'hash'},
    todo = {type = 'zset'},
    hold = {type = 'string'},
    wake = {type = 'zset'},
    signal = {type = 'zset', owner = 'worker'},
    stops = {type = 'zset', has_ids = true, owner = 'worker'},
    list = {type = 'zset'},
    edition = {type = 'hash'},
    ending = {type = 'zset'},
    batch = {type = 'hash'},
    after = {type = 'zset'},
    slots = {type = 'zset', has_ids = true},
    naming = {type = 'zset', has_ids = true},
    spent = {type = 'string'},
    starts = {type = 'zset'},
    peers = {type = 'set'},
    turns = {type = 'zset'},
    claims = {type = 'zset'},
}
known_keys.FLEET = {
    {keys.FORMAT, 'string'},
    {keys.SEED, 'string'},
    {keys.WORKERS, 'hash'},
    {keys.LEASES, 'zset'},
    {keys.HOSTS, 'zset'},
    {keys.GROUPS, 'zset'},
    {keys.PARTS, 'hash'},
    {keys.NOTICES, 'hash'},
    {keys.LEADER, 'string'},
    {keys.COMMAND, 'string'},
    {keys.READERS, 'hash'},
    {keys.LIMIT_HOMES, 'hash'},
    {keys.OWNERS, 'hash'},
    {keys.SESSIONS, 'zset'},
    {keys.UNLOADED, 'hash'},
    {keys.RELEASES, 'zset'},
    {keys.MEMORY, 'hash'},
    {keys.AUDIT, 'zset'},
    {keys.DECLARED, 'zset'},
    {keys.QUARANTINE, 'hash'},
}
known_keys.FLEET_KINDS = {
    commands = {type = 'zset', owner = 'worker'},
    signal = {type = 'zset', owner = 'worker'},
    declares = {type = 'hash'},
    declarers = {type = 'zset'},
    quarantine = {},
}
-- end generated: keys

-- The first places of the walk of fsck/scan.lua. Clients name them by number, so their order must
-- not change. The first N_HASHES are hashes whose fields are ids of tasks.
known_keys.WALKED = {keys.TASK, keys.STATE, keys.RUN, keys.EXPIRY, keys.FINISHED, keys.QUEUED,
                     keys.HELD, keys.IDS, keys.WAITING, keys.BROADCAST, keys.CASTING, keys.SUSPECTS}
known_keys.N_HASHES = 3

-- Returns true if the list GROUP or FLEET has this name.
function known_keys.has(list, name)
    for _, known in ipairs(list) do
        if known[1] == name then
            return true
        end
    end
    return false
end

return known_keys
