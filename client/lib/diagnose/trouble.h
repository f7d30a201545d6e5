/* SPDX-License-Identifier: MIT */
/* The parts of stint_troubles. trouble_table.c has the words for each code, and
 * the other files trouble_*.c decide which troubles there are. Nothing else in
 * Stint judges the health of a fleet. */
#ifndef STINT_LIB_TROUBLE_H
#define STINT_LIB_TROUBLE_H

#include "handle/ask.h"
#include "names/key_text.h"

struct json_t;

/* In the order of the table. */
enum trouble_code {
    TROUBLE_SHARD_AWAY,
    TROUBLE_REDIS_REPLICA,
    TROUBLE_REDIS_LOADING,
    TROUBLE_REPLICAS_MISSING,
    TROUBLE_DISK_FAILING,
    TROUBLE_DISK_UNWRITTEN,
    TROUBLE_SAVE_FAILED,
    TROUBLE_EVICTION_ON,
    TROUBLE_MEMORY_FULL,
    TROUBLE_MEMORY_HIGH,
    TROUBLE_RETENTION_SHORTENED,
    TROUBLE_CONNECTIONS_HIGH,
    TROUBLE_DATA_LOST,
    TROUBLE_PARTS_UNEVEN,
    TROUBLE_LOAD_FAILING,
    TROUBLE_NO_WORKERS,
    TROUBLE_WORKER_IMPAIRED,
    TROUBLE_WORKER_STANDS_BACK,
    TROUBLE_WORKER_DEAD,
    TROUBLE_APPLICATION_ENDED,
    TROUBLE_RUNS_LOST,
    TROUBLE_WORKER_CLOCK,
    TROUBLE_RESULTS_WAITING,
    TROUBLE_GROUP_UNSERVED,
    TROUBLE_GROUP_PAUSED,
    TROUBLE_GROUP_STUCK,
    TROUBLE_FUNCTION_UNSERVED,
    TROUBLE_WORKERS_BEHIND,
    TROUBLE_BREAKER_OPEN,
    TROUBLE_LIMIT_CLOGGED,
    TROUBLE_LIMIT_PAUSED,
    TROUBLE_LIMIT_HELD,
    TROUBLE_PARENTS_LATE,
    TROUBLE_LIMIT_STRAY,
    TROUBLE_LIMIT_ELSEWHERE,
    TROUBLE_LIMIT_DOUBLED,
    TROUBLE_RUNS_FAILING,
    TROUBLE_TASKS_RETRYING,
    TROUBLE_FAILED_KEPT,
    TROUBLE_FAILED_PILING_UP,
    TROUBLE_ARCHIVE_BEHIND,
    TROUBLE_RELEASE_FAILING,
    TROUBLE_SCHEDULE_FAILING,
    TROUBLE_SCHEDULE_LATE,
    TROUBLE_SCHEDULE_OVERDUE,
    TROUBLE_SCHEDULE_MISSING,
    TROUBLE_OWNER_EMPTIED,
    TROUBLE_CRONLINE_UNUSED,
    TROUBLE_OUTBOX_REFUSED,
    TROUBLE_OUTBOX_STOPPED,
    TROUBLE_OUTBOX_UNRELAYED,
    TROUBLE_CELERY_UNMOVED,
    TROUBLE_WORKFLOW_STRANDED,
    TROUBLE_UNDOS_OWED,
    TROUBLE_UNDO_ELSEWHERE,
    TROUBLE_PATCH_MISSING,
    TROUBLE_UNCHECKED,
    TROUBLE_CODES
};

/* `text` and `remedy` are templates: see trouble_write. */
struct trouble_row {
    const char *code;
    int is_fault;
    const char *check, *summary, *text, *remedy;
};
extern const struct trouble_row trouble_table[TROUBLE_CODES];

/* Other templates, for a case that those of the table's row do not fit. Where
 * one is NULL, the row's template applies. */
struct trouble_words {
    const char *text, *remedy;
};
extern const struct trouble_words trouble_memory_stuck, trouble_beat_unserved,
    trouble_errors_gone, trouble_flood_of_workflows, trouble_function_busy,
    trouble_behind_limits, trouble_limit_paused, trouble_limit_held,
    trouble_memory_of_failed, trouble_runs_retried, trouble_function_left,
    trouble_behind_left;

/* The statuses of the tasks that may count as failed. */
#define TROUBLE_FAILED_STATUSES "FAILED,TIMEOUT,EXPIRED"

/* The facts of one trouble. Texts are borrowed, and NULL or "" if unknown. */
struct trouble_facts {
    enum trouble_code code;
    const char *shard, *group, *subject, *name, *detail, *error;
    const char *command; /* a remedy that applies only sometimes */
    int64_t n, of;       /* n is a part of `of` */
    int64_t time_ms;
    double value;
    const struct stint_schedule *schedule;
    const struct trouble_words *words; /* or NULL */
    int is_fading;
    /* The tasks that it is about, if any member is set. trouble_tell adds the
     * group. */
    struct stint_search_options filter;
    const char *action; /* as in struct stint_trouble */
};

/* Writes a template, and cuts it to fit. {shard}, {group}, {subject}, {name},
 * {detail}, {command}, {n}, {of} and {time} stand for the facts, and {word} for
 * the name in a command. {filter} stands for the options of a command that name
 * the filter, and is unknown without an action. A part between [ and ]
 * is left out if one of its facts is unknown or 0. <ONE|MANY> stands for ONE if
 * the last {n} or {of} before it is 1, and otherwise for MANY. */
void trouble_write(char *to, size_t cap, const char *template,
                   const struct trouble_facts *f);

struct trouble_group {
    group_name name;
    struct stint_stats stats; /* without its `group` */
    int has_room;       /* One of its active workers could start a task. */
    double youngest_ms; /* when the last of its loaded workers started, or 0 */
    /* The code of the trouble that leaves it without workers, or NULL. */
    const char *cause;
};

/* One call of stint_troubles. */
struct trouble_look {
    struct stint *s;
    struct stint_trouble_options o;
    stint_trouble_fn fn;
    void *arg;
    struct stint_err *err;
    int64_t now_ms;               /* Redis's time, or 0 before it is read */
    struct trouble_group *groups; /* owned, and sorted by name */
    size_t n_groups, groups_cap;
    size_t n_active, n_resting; /* live workers that take tasks, and others */
    /* The code of the trouble that leaves the fleet without workers, or NULL. */
    const char *cause;
    char release[STINT_RELEASE_LEN + 1]; /* A release that is new, or "". */
    int64_t release_ms;                  /* when it was first seen */
    int64_t n_scanned; /* tasks that the looks for errors may have read */
    /* The uptime of the primary that has started last, or 0 if that is not
     * known. */
    int64_t uptime_ms;
    size_t n_awaited; /* workers that may be about to connect again */
    /* The paused or held limit that this group's limit_clogged has named, or "". */
    char closed[LIMIT_TEXT_CAP];
    size_t n_told[TROUBLE_CODES];
    int is_partial; /* A primary of a cluster is away. */
    int is_stopped; /* fn wants no more troubles. */
    int lacks_memory;
};

/* Passes all troubles to l->fn. Set s, o, fn, arg and err first, and zero the
 * rest. Afterwards the caller may read the counts, and must free l->groups. */
int troubles_find(struct trouble_look *l);
/* Passes one trouble to l->fn. */
void trouble_tell(struct trouble_look *l, const struct trouble_facts *f);
/* Does the same for workers_behind, and adds the remedy for the tasks of
 * facts.filter, which names a function or the key of a limit. */
void trouble_tell_flood(struct trouble_look *l, struct trouble_facts facts);
/* Returns 1 if the facts.n tasks of the limit facts.name are many, and will wait
 * for long at the pace of the last minute. */
int trouble_is_swamped(struct trouble_look *l,
                       const struct trouble_facts *facts);
/* Returns 1 if l->fn has got a trouble that belongs to this check of doctor. */
int trouble_has_told(const struct trouble_look *l, const char *check);
/* Finds the troubles of the primaries in the text of INFO, and passes them to
 * l->fn. */
void trouble_judge_info(struct trouble_look *l, const char *info);
/* Returns NULL if there is no such group. */
struct trouble_group *trouble_group_find(const struct trouble_look *l,
                                         const char *name, size_t len);
/* Sets l->now_ms. */
int trouble_read_clock(struct trouble_look *l);

/* Each of these passes the troubles of one topic to l->fn. It returns -1 with
 * l->err if Redis has not answered or has refused. */
int trouble_look_shards(struct trouble_look *l);
int trouble_look_retention(struct trouble_look *l);
int trouble_look_parts(struct trouble_look *l);
int trouble_look_workers(struct trouble_look *l);
/* Returns 1 if the name is like that of a group for Celery's beat_schedule
 * (client/python/stint/celery/_names.py). */
int trouble_is_beat_group(const char *name);
/* trouble_standing.c. Adds the worker's problems of standing back to `found`, an
 * object. Returns -1 without memory. */
int trouble_note_standings(struct json_t *found,
                           const struct stint_worker_status *w);
/* Passes one trouble to l->fn for each function in `found`. */
void trouble_tell_standings(struct trouble_look *l, struct json_t *found);
int trouble_look_strays(struct trouble_look *l);
int trouble_look_releases(struct trouble_look *l);
int trouble_look_notices(struct trouble_look *l);
int trouble_look_declared(struct trouble_look *l);
int trouble_look_cronlines(struct trouble_look *l);
int trouble_look_waits(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_patches(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_pauses(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_runs(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_failed(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_retries(struct trouble_look *l, const struct trouble_group *g);
int trouble_look_schedules(struct trouble_look *l,
                           const struct trouble_group *g);
int trouble_look_workflows(struct trouble_look *l,
                           const struct trouble_group *g);
int trouble_look_undos(struct trouble_look *l, const struct trouble_group *g);
/* If `to` is empty and an undo waits for its function, writes a sentence about
 * that. */
void trouble_name_lacked_undo(struct trouble_look *l,
                              const struct trouble_group *g, char *to,
                              size_t cap);

#endif
