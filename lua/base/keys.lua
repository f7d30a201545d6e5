-- The names of all keys. schema/keys.toml declares them, and says what each one holds.
--
-- A key is a base and one of these suffixes: base .. keys.STATE. The base is KEYS[1], either
-- {stint:GROUP} for a group or {stint} for the fleet. The braces keep all keys of a group in one
-- hash slot of a cluster. A name that ends in _OF needs a further word, as RUNNING_OF needs the
-- name of a worker. lua/README.md defines words such as level, line and slot.
--
-- Tasks share a few hashes, because a hash for each task would double the memory and halve the
-- speed. Queues are sorted sets, because a stream cannot hold a task back until its start time,
-- and a list cannot find a task by its id. The suffixes are constants because a function for each
-- key would cost a call for each use.
local memo = require 'base.memo'

local keys = {}

keys.NONE = ':' -- this key never exists; has_key in base/protocol.lua explains its use

-- begin generated: names
keys.QUEUED = ':queued'
keys.QUEUED_OF = ':queued:' -- LEVEL
keys.HELD = ':held'
keys.WAITING = ':waiting'
keys.LINE_OF = ':line:' -- LIMITS
keys.SUSPECTS = ':suspects'
keys.BROADCAST = ':broadcast'
keys.CAST_OF = ':cast:' -- WORKER
keys.ASSIGNED_OF = ':assigned:' -- WORKER
keys.RUNNING_OF = ':running:' -- WORKER
keys.CASTING = ':casting'
keys.FINISHED = ':finished'
keys.TASK = ':task'
keys.STATE = ':state'
keys.RUN = ':run'
keys.RUN_OF = ':run:' -- ID
keys.STEP_OF = ':step:' -- ID
keys.JOURNAL_OF = ':journal:' -- ID
keys.TAKEN_OF = ':taken:' -- ID
keys.DELETED_OF = ':deleted:' -- ID
keys.STREAM_OF = ':stream:' -- ID
keys.RESULT_OF = ':result:' -- ID
keys.VALUES_OF = ':values:' -- ID
keys.PIECE_OF = ':piece:' -- ID@NAME:N
keys.DROPPED = ':dropped'
keys.LARGE_BYTES = ':large_bytes'
keys.FOOTPRINTS = ':footprints'
keys.HEAVY = ':heavy'
keys.CALLED_OF = ':called:' -- ID@LIFE
keys.PARENTS_OF = ':parents:' -- ID
keys.CHILDREN_OF = ':children:' -- ID
keys.WATCHERS_OF = ':watchers:' -- ID
keys.ABSORBED_OF = ':absorbed:' -- ID
keys.PENDING = ':pending'
keys.REMOVED_OF = ':removed:' -- ID
keys.EXPIRY = ':expiry'
keys.RETRIES = ':retries'
keys.PATCH_WAITS = ':patchwaits'
keys.FAILED = ':failed'
keys.OWING = ':owing'
keys.LACKING = ':lacking'
keys.UNDOERS = ':undoers'
keys.UNARCHIVED = ':unarchived'
keys.ENDED_ROUNDS = ':rounds'
keys.SCHEDULES = ':schedules'
keys.TAGS = ':tags'
keys.TAGGED = ':tagged'
keys.UNIQUE = ':unique'
keys.THROTTLED = ':throttled'
keys.LEVELS = ':levels'
keys.IDS = ':ids'
keys.KEPT_OF = ':kept:' -- HOUR:BUCKET
keys.SETTINGS = ':settings'
keys.PARAMETERS = ':parameters'
keys.PARAMETER_HISTORY = ':parameter_history'
keys.FUNCTIONS = ':functions'
keys.PARTS = ':parts'
keys.CHANGED = ':changed'
keys.ENDED = ':ended'
keys.MEASURES = ':measures'
keys.ARCHIVER = ':archiver'
keys.EVENTS = ':events'
keys.HISTORY_OF = ':history:' -- PERIOD
keys.LARGE = ':large'
keys.WRITTEN = ':written'
keys.QUARANTINE = ':quarantine'
keys.QUARANTINE_OF = ':quarantine:' -- NAME:TIME
keys.INBOX_OF = ':inbox:' -- NAME
keys.ACTION_OF = ':action:' -- TOKEN
keys.TODO_OF = ':todo:' -- TOKEN:LIST
keys.HOLD_OF = ':hold:' -- MARK
keys.WORKERS = ':workers'
keys.RESTING = ':resting'
keys.WAKE = ':wake'
keys.WAKE_OF = ':wake:' -- FUNCTION
keys.ALARMS = ':alarms'
keys.QUEUES_NEXT = ':queues_next'
keys.SIGNAL_OF = ':signal:' -- WORKER
keys.STOPS_OF = ':stops:' -- WORKER
keys.IDLE = ':idle'
keys.OFFERS = ':offers'
keys.FAILING = ':failing'
keys.LISTS = ':lists'
keys.LIST_OF = ':list:' -- LIST
keys.DECLARERS = ':declarers'
keys.EDITIONS = ':editions'
keys.EDITION_OF = ':edition:' -- EDITION
keys.SEEN = ':seen'
keys.MODULES = ':modules'
keys.LINEUPS = ':lineups'
keys.NAMESAKES = ':namesakes'
keys.PINNED = ':pinned'
keys.FIRED = ':fired'
keys.ABSENT = ':absent'
keys.MISSED = ':missed'
keys.ENDINGS = ':endings'
keys.ENDING_OF = ':ending:' -- ENTRY
keys.MESSAGES = ':messages'
keys.BATCH_OF = ':batch:' -- NAME
keys.AFTER_OF = ':after:' -- NAME
keys.BATCHES = ':batches'
keys.BATCHED = ':batched'
keys.LIMITS = ':limits'
keys.SESSION_VALUES = ':session_values'
keys.SESSION_HEADS = ':session_heads'
keys.SESSION_ENDS = ':session_ends'
keys.DECLARED_LIMITS = ':declared_limits'
keys.KNOWN = ':known'
keys.UNKNOWN = ':unknown'
keys.UNSET = ':unset'
keys.LINES = ':lines'
keys.LEAVERS = ':leavers'
keys.READY = ':ready'
keys.TIMERS = ':timers'
keys.GATES = ':gates'
keys.SLOTS_OF = ':slots:' -- LIMIT
keys.NAMING_OF = ':naming:' -- LIMIT
keys.SPENT_OF = ':spent:' -- LIMIT
keys.STARTS_OF = ':starts:' -- LIMIT
keys.HOLDS = ':holds'
keys.HOMES = ':homes'
keys.NEEDED = ':needed'
keys.PEERS_OF = ':peers:' -- LIMIT
keys.TURNS_OF = ':turns:' -- LIMIT
keys.CLAIMS_OF = ':claims:' -- LIMIT
keys.TOTALS = ':totals'
keys.BREAKERS = ':breakers'
keys.FAILURES = ':failures'
keys.FORMAT = ':format'
keys.SEED = ':seed'
keys.LEASES = ':leases'
keys.HOSTS = ':hosts'
keys.GROUPS = ':groups'
keys.NOTICES = ':notices'
keys.LEADER = ':leader'
keys.COMMAND = ':command'
keys.COMMANDS_OF = ':commands:' -- WORKER
keys.READERS = ':readers'
keys.LIMIT_HOMES = ':claimed'
keys.OWNERS = ':owners'
keys.DECLARES_OF = ':declares:' -- WORKER
keys.DECLARERS_OF = ':declarers:' -- OWNER
keys.SESSIONS = ':sessions'
keys.UNLOADED = ':unloaded'
keys.RELEASES = ':releases'
keys.MEMORY = ':memory'
keys.AUDIT = ':audit'
keys.DECLARED = ':audit:declared'
-- end generated: names

-- Returns a table with the full names of the keys of `base`: keys.of(base).STATE is
-- base .. keys.STATE. Joining nine names costs as much as a command.
keys.of = memo.of(function(base)
    return setmetatable({}, {__index = function(full, name)
        full[name] = base .. keys[name]
        return full[name]
    end})
end)

return keys
