-- The names of all keys. docs/keys.md describes the keys that others may read.
--
-- A key is a base and one of these suffixes: base .. keys.STATE. The base is KEYS[1], either
-- {stint:GROUP} for a group or {stint} for the fleet. The braces keep all keys of a group in one
-- hash slot of a cluster. A name that ends in _OF needs a further word, as RUNNING_OF needs the
-- name of a worker. The comment on such a name begins with that word in capitals, such as WORKER.
-- lua/README.md defines words such as level, line and slot.
--
-- Tasks share a few hashes, because a hash for each task would double the memory and halve the
-- speed. Queues are sorted sets, because a stream cannot hold a task back until its start time,
-- and a list cannot find a task by its id. The suffixes are constants because a function for each
-- key would cost a call for each use.
local memo = require 'base.memo'

local keys = {}

keys.NONE = ':' -- this key never exists; has_key in base/protocol.lua explains its use

-- What is known about tasks
keys.TASK = ':task'                 -- hash: id -> the task's payload (base/payloads.lua)
keys.STATE = ':state'               -- hash: id -> state record (base/records.lua)
keys.RUN = ':run'                   -- hash: id -> the result or error of the task's last run
keys.RUN_OF = ':run:'               -- ID, list: the earlier runs of a task
keys.EXPIRY = ':expiry'             -- zset: id -> stop_time, of tasks that have not started
keys.STEP_OF = ':step:'             -- ID, hash: the state and the signals of a task
keys.JOURNAL_OF = ':journal:'       -- ID, hash: the steps of a workflow
                                    -- (features/workflows/journal.lua)
keys.CALLED_OF = ':called:'         -- ID@LIFE, zset: the tasks that a workflow has called
keys.STREAM_OF = ':stream:'         -- ID, hash: the values that it has emitted
                                    -- (features/observing/streams.lua)
keys.UNIQUE = ':unique'             -- hash: unique key -> the id of the task that has it
keys.RETRIES = ':retries'           -- zset: id -> due time, of QUEUED tasks whose last run failed
keys.FAILED = ':failed'             -- zset: id -> end, of failed tasks (task/failures.lua)
keys.SCHEDULES = ':schedules'       -- zset: the tasks that repeat
                                    -- (features/schedules/schedules.lua)
keys.TAGS = ':tags'                 -- zset: the tasks of each tag (features/observing/tags.lua)
keys.TAGGED = ':tagged'             -- hash: id -> the tags under which TAGS has the task

-- The sets of tasks. Each task is in exactly one of them (task/placement.lua). Each comment says
-- which tasks the set holds
keys.QUEUED = ':queued'             -- zset: QUEUED with priority 0
keys.QUEUED_OF = ':queued:'         -- LEVEL, zset: QUEUED with another priority, or parked
keys.HELD = ':held'                 -- zset: QUEUED and disabled
keys.WAITING = ':waiting'           -- zset: QUEUED until its parents have ended
keys.LINE_OF = ':line:'             -- LINE, zset: QUEUED with limits, and without slots
keys.SUSPECTS = ':suspects'         -- zset: QUEUED, and may have killed a worker
keys.BROADCAST = ':broadcast'       -- zset: QUEUED broadcasts
keys.CAST_OF = ':cast:'             -- WORKER, zset: QUEUED copies of broadcasts
keys.ASSIGNED_OF = ':assigned:'     -- WORKER, set: ASSIGNED
keys.RUNNING_OF = ':running:'       -- WORKER, set: RUNNING
keys.CASTING = ':casting'           -- zset: RUNNING broadcasts
keys.FIRED = ':fired'               -- string: TIME:ID of the last broadcast
keys.ABSENT = ':absent'             -- zset: lost worker -> the end of its lease
                                    -- (features/links/absences.lua)
keys.MISSED = ':missed'             -- hash: worker -> what FIRED was when its lease began
keys.FINISHED = ':finished'         -- zset: ended; the score says when to delete the task
keys.IDS = ':ids'                   -- zset: deleted tasks whose ids an older version has kept

-- The group
keys.PARAMETERS = ':parameters'     -- hash: function -> the names of its positional parameters
keys.FUNCTIONS = ':functions'       -- hash: function -> its options (features/fleet/functions.lua)
keys.LEVELS = ':levels'             -- zset: each LEVEL that has a set QUEUED_OF, by priority
keys.SETTINGS = ':settings'         -- hash: the pause, retention, events and breakers
keys.PARTS = ':parts'               -- string: how many parts the group has; a hash in the fleet
keys.ENDED = ':ended'               -- hash: end state -> how many tasks have reached it
keys.LARGE = ':large'               -- string: exists once the group has had a large task
keys.WRITTEN = ':written'           -- string: clients write it before they wait for replicas
keys.CHANGED = ':changed'           -- string: the caller that last changed the number of parts
keys.ABSORBED_OF = ':absorbed:'     -- ID, string: the task that does the work of an outbox's row
keys.KEPT_OF = ':kept:'             -- HOUR:BUCKET, zset: the ids of deleted tasks
keys.EVENTS = ':events'             -- stream: what happened to tasks
keys.MEASURES = ':measures'         -- hash: how long tasks waited and ran
keys.HISTORY_OF = ':history:'       -- PERIOD, list: samples for the charts
                                    -- (features/observing/samples.lua)
keys.QUARANTINE = ':quarantine'     -- hash: what repairs have set aside
keys.QUARANTINE_OF = ':quarantine:' -- NAME:TIME: a whole key that a repair has set aside

-- Workers
keys.WORKERS = ':workers'           -- zset: worker -> the end of its lease; a hash in the fleet
keys.RESTING = ':resting'           -- zset: like WORKERS, for workers that take no new tasks
keys.WAKE = ':wake'                 -- zset: the marker that wakes an idle worker (base/markers.lua)
keys.WAKE_OF = ':wake:'             -- FUNCTION, zset: the marker for that function's parked tasks
keys.ALARMS = ':alarms'             -- zset: worker -> when it will call assign by itself
keys.SIGNAL_OF = ':signal:'         -- WORKER, zset: wakes one worker
keys.STOPS_OF = ':stops:'           -- WORKER, zset: the tasks that the worker has to stop
keys.IDLE = ':idle'                 -- zset: the workers that offer to run a task at once
keys.OFFERS = ':offers'             -- hash: worker -> the functions that it offers to run, or their list
keys.LISTS = ':lists'               -- zset: a list of many functions -> how many workers use it
keys.LIST_OF = ':list:'             -- LIST, zset: its functions (base/lists.lua)
keys.MODULES = ':modules'           -- hash: worker -> the digest of its lineup
keys.LINEUPS = ':lineups'           -- hash: digest -> the module of each function
keys.NAMESAKES = ':namesakes'       -- hash: the functions that different modules offer
keys.PINNED = ':pinned'             -- zset: the names under which tasks are parked for a module

-- Clients that wait for tasks
keys.INBOX_OF = ':inbox:'           -- NAME, zset: the key on which one client blocks
keys.WATCHERS_OF = ':watchers:'     -- ID, zset: the clients that wait for a task

-- Dependencies and batches
keys.PARENTS_OF = ':parents:'       -- ID, set: the parents that a task still waits for
keys.CHILDREN_OF = ':children:'     -- ID, zset: the tasks that depend on a task
keys.ENDINGS = ':endings'           -- zset: ended tasks whose children have not all been told
keys.ENDING_OF = ':ending:'         -- ENTRY, zset: the children of one entry of ENDINGS
keys.MESSAGES = ':messages'         -- zset: messages to other groups and parts
keys.BATCH_OF = ':batch:'           -- NAME, hash: a batch, in the group main
keys.AFTER_OF = ':after:'           -- NAME, zset: the tasks that have waited for a batch
keys.BATCHES = ':batches'           -- zset: batch -> when the verb prune next checks the batch
keys.BATCHED = ':batched'           -- hash: batch -> the counts of its members in this part

-- Actions on many tasks. These keys expire, and TOKEN names one action
keys.ACTION_OF = ':action:'         -- TOKEN, hash: the selected tasks (acting/selection.lua)
keys.TODO_OF = ':todo:'             -- TOKEN:LIST, zset: those that wait for their turn
keys.HOLD_OF = ':hold:'             -- MARK, string: the end of a lease (features/ending/dooms.lua)

-- Limits and circuit breakers
keys.LIMITS = ':limits'             -- hash: limit -> its values
keys.LINES = ':lines'               -- zset: the name of each LINE that has a set LINE_OF
keys.LEAVERS = ':leavers'           -- hash: line of a function -> "LIMIT TAG"
keys.READY = ':ready'               -- zset: the lines and limits that get the next turns
keys.TIMERS = ':timers'             -- zset: limit or line -> when to look at it
keys.GATES = ':gates'               -- string: keeps the scripts of 0.3 out (task/line_fence.lua)
keys.SLOTS_OF = ':slots:'           -- LIMIT, zset: the tasks that have a slot
keys.NAMING_OF = ':naming:'         -- LIMIT, zset: its waiting tasks outside of :line:LIMIT
keys.SPENT_OF = ':spent:'           -- LIMIT, string: the costs in the period of its rate
keys.STARTS_OF = ':starts:'         -- LIMIT, zset: the same, as versions up to 0.3 have stored it
keys.HOLDS = ':holds'               -- zset: limit -> when its hold ends
keys.PEERS_OF = ':peers:'           -- LIMIT, set: the lines that share its weight
keys.TURNS_OF = ':turns:'           -- LIMIT, zset: the lines that wait at the limit
keys.CLAIMS_OF = ':claims:'         -- LIMIT, zset: the lines for which the limit keeps room free
keys.DECLARED_LIMITS = ':declared_limits' -- hash: limit -> the settings that workers have declared
keys.KNOWN = ':known'               -- hash: the names of the limits that were ever set
keys.UNKNOWN = ':unknown'           -- zset: limits that tasks name and nobody has set
keys.UNSET = ':unset'               -- zset: the same up to version 0.3. These restrict nothing
keys.TOTALS = ':totals'             -- hash: the tasks of all keys of limits, added up
keys.BREAKERS = ':breakers'         -- hash: function -> the state of its breaker
keys.FAILURES = ':failures'         -- zset: recent failures, which may open a breaker

-- The fleet only
keys.FORMAT = ':format'             -- string: the version of the data
keys.LEASES = ':leases'             -- zset: worker -> the end of its lease
keys.HOSTS = ':hosts'               -- zset: host -> the end of the last lease of a worker there
keys.GROUPS = ':groups'             -- zset: group -> when a worker or client last registered it
keys.LEADER = ':leader'             -- string: the process that does the reaper's duties
keys.COMMAND = ':command'           -- string: the number of the last command to workers
keys.COMMANDS_OF = ':commands:'     -- WORKER, zset: commands that the worker has not confirmed
keys.READERS = ':readers'           -- hash: how far each webhook has read the events
keys.OWNERS = ':owners'             -- hash: which schedules each owner has, and where
keys.DECLARES_OF = ':declares:'     -- WORKER, hash: the sets of schedules that the worker declares
keys.DECLARERS_OF = ':declarers:'   -- OWNER, zset: the workers that declare the set in force
keys.SESSIONS = ':sessions'         -- zset: logins
keys.UNLOADED = ':unloaded'         -- hash: the last workers that could not load their tasks
keys.RELEASES = ':releases'         -- zset: release -> when its first worker started
keys.MEMORY = ':memory'             -- hash: when ended tasks give way, and where memory is short
keys.AUDIT = ':audit'               -- zset: changes by administrators
keys.DECLARED = ':audit:declared'   -- zset: the same for what applications do often

-- Returns a table with the full names of the most used keys of `base`: keys.of(base).STATE is
-- base .. keys.STATE. Joining nine names costs as much as a command.
keys.of = memo.of(function(base)
    local full = {}
    for _, name in ipairs({'NONE', 'TASK', 'STATE', 'RUN', 'EXPIRY', 'QUEUED', 'SUSPECTS',
                           'BROADCAST', 'FINISHED', 'LEVELS', 'SETTINGS', 'PARTS', 'ENDED', 'LARGE',
                           'WORKERS', 'WAKE', 'IDLE', 'OFFERS', 'GATES', 'BREAKERS', 'LINES',
                           'READY', 'TIMERS', 'NAMESAKES'}) do
        local key = keys[name]
        full[name] = base .. key
    end
    return full
end)

return keys
