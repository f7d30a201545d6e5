-- The bounds that several modules share. Redis serves no other client while a script
-- runs, so a call does a bounded amount of work and leaves the rest to the next call.
local bounds = {}

-- The largest task, in bytes.
bounds.PAYLOAD_MAX = 1048576

-- A payload of more bytes than this is *large*. A call has to count the bytes of the large
-- payloads that it reads. Small payloads it may read without counting.
bounds.LARGE = 2048

-- A verb that only reads stops after this many bytes, and tells its caller where to continue.
-- Redis needs 1.6 ms to pass a MiB through a script.
bounds.ROOM = 262144

-- How many entries of a set one call handles, unless the module has a bound of its own.
bounds.STEP = 250

-- How many workers a broadcast can reach. Each of them gets a copy of the task.
bounds.COPIES_MAX = 1000

-- How many copies of broadcasts a worker takes in one call.
bounds.COPIES_STEP = 50

-- How many steps a workflow can have, and how many bytes they can store together.
bounds.STEPS_MAX, bounds.JOURNAL_MAX = 10000, 16777216

-- How often in a row a task without retry_failed is retried because its runs ask for that.
bounds.ASKED_RETRIES_MAX = 20

return bounds
