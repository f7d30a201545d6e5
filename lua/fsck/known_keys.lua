-- The keys that fsck knows, with their types. A new key in base/keys.lua needs an entry here, or
-- fsck reports the key as unknown.
local keys = require 'base.keys'

local known_keys = {}

-- The keys of a group that have a fixed name. fsck/scan.lua walks through the first N_WALKED keys.
-- Clients name those keys by number, so their order must not change. The first N_HASHES keys are
-- hashes whose fields are ids of tasks.
known_keys.GROUP = {
    {keys.TASK, 'hash'}, {keys.STATE, 'hash'}, {keys.RUN, 'hash'},
    {keys.EXPIRY, 'zset'}, {keys.FINISHED, 'zset'}, {keys.QUEUED, 'zset'},
    {keys.HELD, 'zset'}, {keys.IDS, 'zset'}, {keys.WAITING, 'zset'},
    {keys.BROADCAST, 'zset'}, {keys.CASTING, 'zset'}, {keys.SUSPECTS, 'zset'},

    {keys.LEVELS, 'zset'}, {keys.WORKERS, 'zset'}, {keys.RESTING, 'zset'},
    {keys.IDLE, 'zset'}, {keys.OFFERS, 'hash'}, {keys.ALARMS, 'zset'}, {keys.LISTS, 'zset'},
    {keys.MODULES, 'hash'}, {keys.LINEUPS, 'hash'}, {keys.NAMESAKES, 'hash'}, {keys.PINNED, 'zset'},
    {keys.ENDINGS, 'zset'}, {keys.MESSAGES, 'zset'}, {keys.WAKE, 'zset'},
    {keys.ENDED, 'hash'}, {keys.LARGE, 'string'}, {keys.WRITTEN, 'string'},
    {keys.PARTS, 'string'}, {keys.QUARANTINE, 'hash'}, {keys.EVENTS, 'stream'},
    {keys.SETTINGS, 'hash'}, {keys.MEASURES, 'hash'}, {keys.PARAMETERS, 'hash'},
    {keys.FUNCTIONS, 'hash'}, {keys.BREAKERS, 'hash'}, {keys.FAILURES, 'zset'},
    {keys.BATCHES, 'zset'}, {keys.BATCHED, 'hash'},
    {keys.CHANGED, 'string'}, {keys.LIMITS, 'hash'}, {keys.LINES, 'zset'},
    {keys.READY, 'zset'}, {keys.TIMERS, 'zset'}, {keys.HOLDS, 'zset'}, {keys.LEAVERS, 'hash'},
    {keys.DECLARED_LIMITS, 'hash'},
    {keys.KNOWN, 'hash'}, {keys.UNKNOWN, 'zset'}, {keys.FIRED, 'string'},
    {keys.ABSENT, 'zset'}, {keys.MISSED, 'hash'},
    {keys.UNSET, 'zset'}, {keys.UNIQUE, 'hash'},
    {keys.SCHEDULES, 'zset'}, {keys.TAGS, 'zset'}, {keys.TAGGED, 'hash'},
    {keys.TOTALS, 'hash'}, {keys.RETRIES, 'zset'}, {keys.FAILED, 'zset'},
}
known_keys.N_WALKED, known_keys.N_HASHES = 12, 3

-- The keys of a group that have the form :KIND:WORD, by their kind. `has_ids` says that the
-- members are ids of tasks.
known_keys.KINDS = {
    queued = {type = 'zset', has_ids = true}, cast = {type = 'zset', has_ids = true},
    assigned = {type = 'set', has_ids = true}, running = {type = 'set', has_ids = true},
    stops = {type = 'zset', has_ids = true}, line = {type = 'zset', has_ids = true},
    slots = {type = 'zset', has_ids = true}, naming = {type = 'zset', has_ids = true},
    turns = {type = 'zset'}, claims = {type = 'zset'}, starts = {type = 'zset'},
    spent = {type = 'string'}, peers = {type = 'set'},
    parents = {type = 'set'}, children = {type = 'zset'}, ending = {type = 'zset'},
    run = {type = 'list'}, step = {type = 'hash'}, batch = {type = 'hash'},
    journal = {type = 'hash'}, called = {type = 'zset'}, after = {type = 'zset'},
    stream = {type = 'hash'},
    inbox = {type = 'zset'}, watchers = {type = 'zset'},
    signal = {type = 'zset'}, wake = {type = 'zset'}, list = {type = 'zset'},
    history = {type = 'list'}, kept = {type = 'zset'}, absorbed = {type = 'string'},
    action = {type = 'hash'}, todo = {type = 'zset'}, hold = {type = 'string'},
}

-- The keys of the fleet that have a fixed name.
known_keys.FLEET = {
    {keys.SESSIONS, 'zset'}, {keys.AUDIT, 'zset'}, {keys.DECLARED, 'zset'},
    {keys.RELEASES, 'zset'}, {keys.HOSTS, 'zset'},
    {keys.WORKERS, 'hash'}, {keys.LEASES, 'zset'}, {keys.GROUPS, 'zset'}, {keys.UNLOADED, 'hash'},
    {keys.PARTS, 'hash'}, {keys.COMMAND, 'string'}, {keys.LEADER, 'string'},
    {keys.FORMAT, 'string'}, {keys.READERS, 'hash'}, {keys.QUARANTINE, 'hash'},
    {keys.OWNERS, 'hash'}, {keys.MEMORY, 'hash'},
}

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
