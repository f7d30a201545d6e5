/* SPDX-License-Identifier: MIT */
/* Calls the scripts in Redis. They are a function library, which Redis saves
 * and replicates as it does data. A server without functions runs the same
 * files by EVALSHA, and forgets them when it restarts. */
#ifndef STINT_CORE_SCRIPT_H
#define STINT_CORE_SCRIPT_H

#include <stddef.h>
#include <stdint.h>

#include "args.h"
#include "redis/connection/store.h"

#define SCRIPT_PROTOCOL "1"
/* The version of the library. Raise it with each release that changes lua/. A
 * newer library serves older callers, too. */
#define SCRIPT_LIBRARY 8

/* SCRIPT_VERB is VERB.lua. The build makes lua_scripts[] of this list. */
enum script_id {
    /* begin generated: verbs (schema/verbs/) */
    SCRIPT_ADD,
    SCRIPT_QUEUE,
    SCRIPT_QUEUE_CHILDREN,
    SCRIPT_RESULT,
    SCRIPT_PIECE,
    SCRIPT_SHOW_SESSION,
    SCRIPT_SHOW,
    SCRIPT_SHOW_LIMITS,
    SCRIPT_COUNTS,
    SCRIPT_FIND,
    SCRIPT_WORKERS,
    SCRIPT_EXPLAIN,
    SCRIPT_ACT,
    SCRIPT_QUEUE_TASK,
    SCRIPT_ASSIGN,
    SCRIPT_DECLARE_FUNCTIONS,
    SCRIPT_DECLARE_LIMITS,
    SCRIPT_LIMIT_HOME,
    SCRIPT_OFFER,
    SCRIPT_OFFER_MODULES,
    SCRIPT_CLOSE_OFFER,
    SCRIPT_STAND_BACK,
    SCRIPT_SET_STAND_BACK,
    SCRIPT_START,
    SCRIPT_PROGRESS,
    SCRIPT_SAVE_STATE,
    SCRIPT_LOAD_STATE,
    SCRIPT_REPORT,
    SCRIPT_RELEASE,
    SCRIPT_HEARTBEAT,
    SCRIPT_AWAITED,
    SCRIPT_COMPLETE_STEP,
    SCRIPT_FAIL_STEP,
    SCRIPT_SLEEP_STEP,
    SCRIPT_TAKE_SLOTS,
    SCRIPT_GIVE_SLOTS,
    SCRIPT_AWAIT_SIGNAL,
    SCRIPT_OPEN_CALL,
    SCRIPT_STORE_PART,
    SCRIPT_AWAIT_CHILDREN,
    SCRIPT_LOAD_STEPS,
    SCRIPT_FOLLOW,
    SCRIPT_READ_STREAM,
    SCRIPT_WATCH_STREAM,
    SCRIPT_EMIT,
    SCRIPT_PUT_PIECE,
    SCRIPT_GET_PIECE,
    SCRIPT_LARGE_VALUES,
    SCRIPT_QUEUE_CHILD_TASKS,
    SCRIPT_LOAD_SESSION,
    SCRIPT_SESSION,
    SCRIPT_SESSIONS,
    SCRIPT_DELETE_SESSION,
    SCRIPT_SEAL_SESSION,
    SCRIPT_STOP_TASK,
    SCRIPT_REQUEUE_TASK,
    SCRIPT_DELETE_TASK,
    SCRIPT_ENABLE_TASK,
    SCRIPT_DISABLE_TASK,
    SCRIPT_SET_PRIORITY,
    SCRIPT_RUN_NOW,
    SCRIPT_CHANGE_TASKS,
    SCRIPT_REQUEUE_TASKS,
    SCRIPT_EDIT_TASK,
    SCRIPT_SIGNAL_TASK,
    SCRIPT_WATCH,
    SCRIPT_STOP_RUN,
    SCRIPT_RESUME_TASK,
    SCRIPT_DECLARE,
    SCRIPT_SYNC_SCHEDULES,
    SCRIPT_RETIRE_SCHEDULE,
    SCRIPT_TASK_STATUS,
    SCRIPT_LIST,
    SCRIPT_FIND_TASKS,
    SCRIPT_WHY,
    SCRIPT_FAMILY,
    SCRIPT_WAITERS,
    SCRIPT_PATCH_WAITS,
    SCRIPT_STATS,
    SCRIPT_BACKLOG,
    SCRIPT_KINDS,
    SCRIPT_MEASURES,
    SCRIPT_HISTORY,
    SCRIPT_EVENTS,
    SCRIPT_UNDOS,
    SCRIPT_EVENT_FUNCTIONS,
    SCRIPT_PARAMETERS,
    SCRIPT_SCHEDULES,
    SCRIPT_PAUSE_GROUP,
    SCRIPT_RESUME_GROUP,
    SCRIPT_KEEP_EVENTS,
    SCRIPT_SET_RETENTION,
    SCRIPT_PARTS,
    SCRIPT_SET_PARTS,
    SCRIPT_SET_LIMIT,
    SCRIPT_LIMITS,
    SCRIPT_SET_BREAKER,
    SCRIPT_CLOSE_BREAKER,
    SCRIPT_BREAKERS,
    SCRIPT_JOIN_BATCH,
    SCRIPT_CHANGE_BATCH,
    SCRIPT_BATCHES,
    SCRIPT_RELAY_OUTBOX,
    SCRIPT_CHANGE_OUTBOX,
    SCRIPT_OUTBOXES,
    SCRIPT_ABSORBER,
    SCRIPT_SET_ARCHIVE,
    SCRIPT_UNARCHIVED,
    SCRIPT_ARCHIVED,
    SCRIPT_WAKE,
    SCRIPT_EXPIRE,
    SCRIPT_FIRE,
    SCRIPT_SETTLE,
    SCRIPT_RECOVER,
    SCRIPT_REWIND,
    SCRIPT_PRUNE,
    SCRIPT_TRIM,
    SCRIPT_SAMPLE,
    SCRIPT_MESSAGES,
    SCRIPT_DELIVER,
    SCRIPT_FLEET_HEARTBEAT,
    SCRIPT_FLEET_LIST,
    SCRIPT_FLEET_NOTICE,
    SCRIPT_FLEET_COMMAND,
    SCRIPT_FLEET_READER,
    SCRIPT_FLEET_SESSION,
    SCRIPT_FLEET_SET_SESSION,
    SCRIPT_FLEET_MEMORY,
    SCRIPT_FLEET_LIMIT_HOME,
    SCRIPT_FLEET_SEED,
    SCRIPT_FLEET_SET_MEMORY,
    SCRIPT_FLEET_AUDIT,
    SCRIPT_FLEET_ADD_AUDIT,
    SCRIPT_FLEET_OWNER,
    SCRIPT_FSCK,
    SCRIPT_REPAIR,
    SCRIPT_FSCK_KEYS,
    SCRIPT_REPAIR_KEYS,
    SCRIPT_REPAIR_PARENTS,
    SCRIPT_FSCK_BATCHES,
    SCRIPT_REPAIR_BATCH,
    SCRIPT_QUARANTINE,
    /* end generated: verbs */
    SCRIPT_N
};

/* begin generated: positions (schema/verbs/) */
/* The positions in the reply of stats. */
enum {
    STATS_REPLY_QUEUED = 1,
    STATS_REPLY_PARKED = 2,
    STATS_REPLY_DISABLED = 3,
    STATS_REPLY_ASSIGNED = 4,
    STATS_REPLY_RUNNING = 5,
    STATS_REPLY_DUE = 6,
    STATS_REPLY_COMPLETED = 7,
    STATS_REPLY_FAILED = 8,
    STATS_REPLY_TIMEOUT = 9,
    STATS_REPLY_STOPPED = 10,
    STATS_REPLY_EXPIRED = 11,
    STATS_REPLY_RETAINED = 12,
    STATS_REPLY_OLDEST_DUE = 13,
    STATS_REPLY_WORKERS = 14,
    STATS_REPLY_NEXT_DUE = 15,
    STATS_REPLY_WAITING = 16,
    STATS_REPLY_BROADCASTS = 17,
    STATS_REPLY_PAUSED = 18,
    STATS_REPLY_EVENTS = 19,
    STATS_REPLY_PARTS = 20,
    STATS_REPLY_COUNTED = 21,
    STATS_REPLY_BREAKERS = 22,
    STATS_REPLY_FAILED_RUNS = 23,
    STATS_REPLY_DUE_HELD = 24,
    STATS_REPLY_IDLE = 25,
    STATS_REPLY_BEHIND = 26,
    STATS_REPLY_BEHIND_WAIT = 27,
    STATS_REPLY_OUTBOX_WAIT = 28,
    STATS_REPLY_OUTBOX_REFUSED = 29,
    STATS_REPLY_RELAY_DUE = 30,
    STATS_REPLY_RELAY_TAKEN = 31,
    STATS_REPLY_UNARCHIVED = 32,
    STATS_REPLY_ARCHIVE_LAG = 33,
};

/* The positions in the reply of undos. */
enum {
    UNDOS_REPLY_OWING = 1,
    UNDOS_REPLY_IDS = 2,
    UNDOS_REPLY_LACKING = 3,
    UNDOS_REPLY_LACKED = 4,
    UNDOS_REPLY_WORKFLOW = 5,
    UNDOS_REPLY_FUNCTION = 6,
    UNDOS_REPLY_LIMIT = 7,
    UNDOS_REPLY_HOMES = 8,
};

/* The positions in the reply of wake. */
enum {
    WAKE_REPLY_EXPIRE = 1,
    WAKE_REPLY_RECOVER = 2,
    WAKE_REPLY_PRUNE = 3,
    WAKE_REPLY_FIRE = 4,
    WAKE_REPLY_RETAINED = 5,
    WAKE_REPLY_MESSAGES = 6,
    WAKE_REPLY_ENDINGS = 7,
    WAKE_REPLY_ACTIVITY = 8,
    WAKE_REPLY_PARTS = 9,
    WAKE_REPLY_SETTINGS = 10,
};

/* The positions in the reply of prune. */
enum {
    PRUNE_REPLY_HANDLED = 1,
    PRUNE_REPLY_MORE = 2,
    PRUNE_REPLY_FAILED = 3,
};

/* The positions in the reply of trim. */
enum {
    TRIM_REPLY_DELETED = 1,
    TRIM_REPLY_NEXT = 2,
    TRIM_REPLY_FREED = 3,
    TRIM_REPLY_NEWEST = 4,
    TRIM_REPLY_COMPLETED_BYTES = 5,
    TRIM_REPLY_COMPLETED_OLDEST = 6,
    TRIM_REPLY_FAILED_BYTES = 7,
    TRIM_REPLY_FAILED_OLDEST = 8,
    TRIM_REPLY_ASKED = 9,
    TRIM_REPLY_EXPIRING = 10,
    TRIM_REPLY_OWED = 11,
};

/* The positions in the reply of sample. */
enum {
    SAMPLE_REPLY_WRITTEN = 1,
    SAMPLE_REPLY_MORE = 2,
    SAMPLE_REPLY_OWING = 3,
};
/* end generated: positions */

/* Gets either a reply, which is an array with at least one element, or NULL and
 * an error. Every call can be repeated safely. After NOSCRIPT, call again: the
 * scripts were missing, and are being loaded. */
typedef void (*script_done_fn)(const struct redisReply *reply,
                               const struct stint_err *err, void *arg);

/* Counts calls, and the time until each was answered or failed. */
struct script_meter {
    int64_t (*clock_us)(void);
    int64_t calls, us;
    int64_t last_us; /* the time of the last call that has ended */
};

struct script_caller {
    struct store *store; /* borrowed */
    int no_functions;    /* The server has no FUNCTION, so calls use EVALSHA. */
    /* With EVALSHA, the scripts that must be sent before their next call. */
    unsigned char lacks[SCRIPT_N];
    char base[STINT_NAME_LEN + 8]; /* the namespace, for keys of the fleet */
    /* It is borrowed. With NULL, calls are not counted. */
    struct script_meter *meter;
};

void script_caller_init(struct script_caller *c, struct store *store,
                        const char *name_space);

/* Loads the scripts into Redis if it has none, or older ones. Call this first
 * after each connect. In a cluster, it loads the node with the group's keys, or
 * with NULL that of the fleet. */
void script_load(struct script_caller *c, const char *group, script_done_fn fn,
                 void *arg);

/* Sets the error for a Redis that is too full to load the library. Returns -1.
 */
int script_err_full(struct stint_err *err);

/* Returns the text of a script for SCRIPT LOAD, which the caller frees. Returns
 * NULL without memory. */
char *script_text(enum script_id id);

/* Calls a script on the keys of a group, or with NULL on those of the fleet. It
 * puts the protocol and the time before `args`. */
void script_call(struct script_caller *c, enum script_id id, const char *group,
                 const struct args *args, script_done_fn fn, void *arg);
/* As script_call, but the script takes now_ms for the time. With 0, it reads
 * Redis's clock. */
void script_call_at(struct script_caller *c, enum script_id id,
                    const char *group, int64_t now_ms, const struct args *args,
                    script_done_fn fn, void *arg);

/* Sends another command; the first argument is its name. */
void script_command(struct script_caller *c, const struct args *args,
                    store_reply_fn fn, void *arg);

/* Returns the hash slot of the group's keys. */
unsigned script_slot_of(const struct script_caller *c, const char *group);
/* Writes HOST:PORT of the primary that has the group's keys, or "-" if this is no
 * cluster. Returns -1 if the map of the cluster names no primary for them. */
int script_shard_of(const struct script_caller *c, const char *group,
                    char *name, size_t cap);
/* Asks that primary for a section of INFO. */
void script_ask_info(struct script_caller *c, const char *group,
                     const char *section, store_reply_fn fn, void *arg);

/* Writes the key of the marker for a function, or with NULL for the group.
 * Returns its length. */
int script_wake_key(const struct script_caller *c, char *key, size_t cap,
                    const char *group, const char *function);
/* Writes the key that makes a worker send a heartbeat at once: to the group, or
 * with NULL to the fleet. Returns its length. */
int script_signal_key(const struct script_caller *c, char *key, size_t cap,
                      const char *group, const char *worker);
/* Writes a key that holds no data of ours. It serves to make a write in the
 * hash slot of the group. Returns the key's length. */
int script_written_key(const struct script_caller *c, char *key, size_t cap,
                       const char *group);

/* Returns 1 if Redis says that it has no such command. Redis 6 and several
 * services have no FUNCTION and no FCALL. */
int reply_lacks_command(const struct redisReply *r);

/* These read the elements of a reply. For one that is out of range or of
 * another type, they return "", 0 or NULL. */
size_t reply_n(const struct redisReply *r);
const char *reply_str(const struct redisReply *r, size_t i, size_t *len);
int64_t reply_i64(const struct redisReply *r, size_t i);
const struct redisReply *reply_at(const struct redisReply *r, size_t i);

#endif
