/* SPDX-License-Identifier: MIT */
/* Every limit of the program, with its reason. The scripts have the same limits
 * at the top of lua/base/bounds.lua. This file is not named limits.h, because
 * other headers include the system's file of that name.
 *
 * docs/reference/maximums.md is made of what stands below "Manual" here and in
 * broker/http/http_limits.h: tests/lint/limits.py --write. A comment there is
 * for users; the reason stands behind its colon, and is left out. */
#ifndef STINT_CORE_BOUNDS_H
#define STINT_CORE_BOUNDS_H

/* The formatter is off, because comments behind macros continue on the next
 * line. */
/* clang-format off */

/* ---- Manual: a task ------------------------------------------------------- */

#define WORD_BYTES_MAX      128           /* an id, or a name */
#define ARGS_BYTES_MAX      (PAYLOAD_BYTES_MAX - WORD_BYTES_MAX - 16) /*
                                             all arguments as JSON: Redis stays
                                             quick */
#define CONTEXT_BYTES_MAX   8192          /* the values that hooks add to a task
                                             when it is queued, as JSON */
#define JSON_DEPTH_MAX      64            /* levels of arrays and objects:
                                             walkers recurse */
#define CRON_TEXT_LEN       500           /* bytes of a cronline: all minutes,
                                             hours, days by name take 400 */
#define ASKED_RETRIES_MAX   20            /* without `retry_failed` */
#define TEN_YEARS_S         315576000.0   /* `timeout` and `sync_output` */
#define LONG_S              1e10          /* `period`, `retry_delay`,
                                             `retry_max_delay`, `result_ttl`,
                                             `failed_ttl`: in
                                             ms still far below 2^52 */
#define COUNT_MAX           1e15          /* `repeats`, `retry_failed`,
                                             `max_crashes` */
#define DEPENDS_MAX         1000          /* parents */
#define KEY_BYTES_MAX       512           /* a limit's key, a unique key */
#define TAGS_MAX            16            /* tags */
#define TASK_LIMITS_MAX     4             /* limits that it names */
#define COST_MAX            1000000000    /* at the rate of one of them */
#define TAG_LEN_MAX         64            /* bytes of a tag */

/* ---- Manual: a file of tasks ---------------------------------------------- */

#define ENTRY_BYTES_MAX     (8 * 1024 * 1024) /* one task: JSON may write a
                                             byte as six */
#define FAMILY_TASKS        1000000       /* tasks, if some depend on others in
                                             the file: all are held at once */
#define FAMILY_MIB          1024          /* MiB of the tasks of such a file */
#define CSV_COLUMNS_MAX     1000          /* columns */

/* ---- Manual: a run -------------------------------------------------------- */

#define LARGE_BYTES_MAX     (64 * 1024 * 1024) /* result, or the value of a
                                             step */
#define RESULT_BYTES_MAX    (256 * 1024)  /* such a value that a status shows,
                                             and the result of a broadcast: a
                                             larger one is stored in pieces */
#define TASK_LARGE_BYTES_MAX (128 * 1024 * 1024) /* all larger values of a task,
                                             and likewise those of its
                                             parents */
#define STATE_BYTES_MAX     (256 * 1024)  /* saved state */
#define SESSION_BYTES_MAX   (1024 * 1024) /* the value of a session */
#define SIGNAL_BYTES_MAX    (64 * 1024)   /* data of a signal */
#define VALUE_BYTES_MAX     (64 * 1024)   /* a value that it emits */
#define STREAM_BYTES_MAX    (8 * 1024 * 1024) /* the stream of a task, which then
                                             drops its oldest values */
#define STREAM_ENTRY_BYTES  100           /* what a value counts beyond its JSON */
#define OUTPUT_BYTES_MAX    (64 * 1024)   /* output: of more, the middle is left
                                             out */
#define ERROR_BYTES_MAX     1000          /* error message */
#define CAUSE_BYTES_MAX     (64 * 1024)   /* the copy of a child's error: of a
                                             larger one, the class and the
                                             message stay */
#define PROGRESS_BYTES_MAX  200           /* text of its progress */
#define PARENTS_BYTES_MAX   (16 * 1024 * 1024) /* other results of its parents:
                                             to write them holds a worker up for
                                             0.3 s */
#define FRAME_BYTES_MAX     (4 * 1024 * 1024) /* these results and the task
                                             together, in a child process */
#define SYNC_MS_MIN         100           /* `sync_output`, at least */

/* ---- Manual: a workflow --------------------------------------------------- */

#define JOURNAL_STEPS_MAX   10000         /* steps, of which a `map` takes one
                                             more for each 250 children: every
                                             run replays them */
#define STEP_NAME_BYTES_MAX 100           /* name of a step or a signal */
#define STEP_VALUE_BYTES_MAX (512 * 1024) /* what a step stores beside a
                                             large value, after encryption */
#define JOURNAL_BYTES_MAX   (16 * 1024 * 1024) /* what all steps store beside
                                             large values: every run loads
                                             it */
#define STEP_CACHE_BYTES_MAX (32 * 1024 * 1024) /* steps that a worker caches,
                                             of all its workflows: it reads
                                             the others from Redis again */
#define MAP_CHILDREN_MAX    50000         /* children of one `map` */
#define WARM_MAX            1000          /* workflows that one process keeps
                                             warm: it drops the oldest */

/* ---- Manual: a worker ----------------------------------------------------- */

#define CONFIG_BYTES_MAX    (16 * 1024 * 1024) /* configuration */
#define GROUPS_MAX          64            /* groups */
#define SERVED_MAX          1024          /* parts of these groups: each has its
                                             heartbeats */
#define FUNCTIONS_MAX       2048          /* functions */
#define FUNCTION_NAMES_MAX  2304          /* functions x (encryption keys + 1):
                                             it asks Redis for each
                                             function alone and with each key */
#define CONCURRENCY_MAX     1000          /* `concurrency` */
#define PREFETCH_MAX        1000          /* `prefetch` */
#define KEYRING_MAX         8             /* keys in `STINT_KEY_FILE` */
#define COLLECT_TASKS_MAX   1000          /* tasks in a call with `collect` */
#define COLLECT_BYTES_MAX   (3 * 1024 * 1024) /* these tasks together: they fit
                                             in a frame */
#define COLLECT_WAIT_S      60            /* `wait` of `collect`: it takes a
                                             slot */
#define TROUBLES_MAX        8             /* problems that it shows at once */
#define STANDINGS_MAX       16 /* functions from which it says that it stands back */
#define TROUBLE_BYTES_MAX   240           /* message of a problem */
#define ECHO_LINE_BYTES_MAX (1024 * 1024) /* a line that it copies to its
                                             output: a longer one is split */
#define ECHO_BYTES_MAX      (16 * 1024 * 1024) /* such lines that wait for
                                             their reader: more are dropped */
#define MODULE_BYTES_MAX    200           /* the module that a child names for
                                             a function */

/* ---- Manual: groups ------------------------------------------------------- */

#define PARTS_MAX           256           /* parts of a group */
#define PARTED_LIMITS_MAX 50 /* names of limits in a group with parts */
#define SEARCH_TEXT_MAX     200           /* bytes of a string to search for:
                                             Redis looks, too */
#define OWNED_SCHEDULES_MAX 1000          /* schedules of one owner */
#define EVENTS_MAX          10000         /* events that one call shows */
#define RETAINED_MAX        1000000       /* failed tasks that a group keeps,
                                             and as many other finished ones */

/* ---- Within --------------------------------------------------------------- */

/* From this share of RETAINED_MAX on, failed tasks are a trouble. */
#define FAILED_WARN_PERCENT 80
#define PAYLOAD_BYTES_MAX   (1024 * 1024) /* a task with all that it has */
/* A larger payload is compressed before it is sealed. */
#define SEAL_PLAIN_BYTES    2048
/* The most that a payload may decompress to. No task or run has that much. */
#define SEAL_BYTES_MAX      (4 * 1024 * 1024)
/* A frame of a child that takes large values: it may have those of all parents. */
#define LARGE_FRAME_BYTES_MAX (136 * 1024 * 1024)
#define PARTS_SUFFIX_MAX    4             /* "~255" behind a group's name */
#define STEP_CHILDREN_MAX   250           /* children that one step names */
#define HELD_MAX            5000 /* all tasks that a worker holds */
#define RUN_FILES           5             /* open files of a program that runs:
                                             four pipes and a pidfd */
/* open files that are kept for connections and the like */
#define FILES_KEPT          64
/* How many runs of broadcasts a worker may have beyond its slots, if it has
 * enough open files. */
#define CASTS_LEAST         16
/* The tasks in one call of a script. Their 250 * 4 values stay within the 1,000
 * of Lua's unpack. */
#define CHUNK_TASKS_MAX     250
/* The arguments of one call, unless a single task is larger. Redis takes 7 ms
 * for each MiB. */
#define CHUNK_BYTES_MAX     (512 * 1024)
/* The parents of the tasks in one call, unless a single task has more. Redis
 * takes 8 us for each. */
#define CHUNK_PARENTS_MAX   500
/* The limits and batches that the tasks in one call name. Each name counts as
 * this fraction of CHUNK_BYTES_MAX. */
#define CHUNK_NAMES_MAX     40
/* The tasks in one call that have a unique key or parents. Each counts as this
 * fraction of CHUNK_BYTES_MAX. */
#define CHUNK_TIED_MAX      100
#define CYCLE_NODES_MAX     10000         /* tasks and batches that a client asks
                                             about when it looks for a cycle */
/* How often progress is published if the task has no sync_output. */
#define PROGRESS_MS         1000
/* If a reply takes longer, the call fails with UNKNOWN. */
#define CALL_DEADLINE_MS    5000
/* The size of a reply of Redis. Ours are far smaller, so this only guards
 * against a broken server. */
#define REPLY_BYTES_MAX     (64 * 1024 * 1024)
/* The elements of a reply, counted over all its levels. */
#define REPLY_ELEMENTS_MAX  1000000
/* The names of a function's parameters, with their commas and a NUL. */
#define PARAMETERS_CAP      201
/* The same for all names that these parameters have ever had. */
#define PARAMETER_HISTORY_CAP 2048
/* The calls that one stint_async has under way at once. */
#define ASYNC_CALLS_MAX     2000
/* The stack of each such call. Pages that are not touched take no memory. */
#define FIBER_STACK_BYTES   (512 * 1024)
#define FIBERS_KEPT_MAX     64            /* stacks kept for later calls */
/* A lease outlives one lost heartbeat. The next heartbeat of any other worker
 * notices that it has ended, so a dead worker's tasks are back within three
 * heartbeats. */
#define LEASE_MS(hb_ms)     ((hb_ms) * 19 / 10)
/* The tasks that one step of the reaper moves. At 30 us each, that takes Redis
 * 5 ms. */
#define REAP_TASKS_MAX      150

/* With more groups, a broker reads only the counts of those that are idle. */
#define GROUPS_MANY 100

#endif
