/* SPDX-License-Identifier: MIT */
/* The simulator: whole fleets in one process, on a clock that is a number,
 * driven by one seed. Workers are the product's own (worker_tick and all
 * below it); what is simulated is what lies around them:
 *
 *   sim_events.c    time, dice, the log of what happened
 *   sim_server.c    the memory server, or a real redis-server
 *   sim_bounds.c    rules for which a few tasks are many
 *   sim_redis.c     calls to it, with the simulated time
 *   sim_store.c     connections: latency, loss, late arrival (store.h)
 *   sim_executor.c  runs that only take time (executor.h); their ledger
 *   sim_worker.c    what loop.c does around a worker; crash, pause
 *   sim_draw.c      what tasks there are
 *   sim_actions.c   what clients do to them and to the fleet: a table
 *   act_*.c         each kind of it
 *   sim_client.c    clients: functions that call the library
 *   sim_check.c     what must hold after every call
 *   sim_probe.c     errors in the middle of a script
 *   sim_index.c     where each task has to stand
 *   sim_record.c    and of each record that changed
 *   sim_words.c     what the answers must say
 *   sim_judge.c     what must come of a report, worked out a second time
 *   sim_family.c    parents and children: who may run, who has to fail
 *   sim_inputs.c    what runs are told of their parents
 *   sim_batch.c     a batch: its counts, and when its callbacks go on
 *   sim_cast.c      broadcasts and their parts
 *   sim_collect.c   calls for many tasks
 *   sim_breaker.c   circuit breakers: held tasks lose no attempts
 *   sim_limits.c    limits by key: never more than they say
 *   sim_model.c     a plain model of limits and their order
 *   sim_progress.c  what can run ends, and nothing is left
 *   sim_fleet.c     commands for workers
 *   sim_starve.c    what is due starts
 *   sim_standing.c  a broken worker stands back
 *   sim_group.c     groups, their parts and pauses
 *   sim_removed.c   a change of many tasks misses none; what it removes does
 *                   not run
 *   sim_kinds.c     the kinds of QUEUED tasks
 *   sim_declare.c   tasks get other options
 *   sim_functions.c tasks inherit the options of their function
 *   sim_deploy.c    workers declare schedules: deployments and rollbacks
 *   sim_unique.c    of unique tasks there is one at a time
 *   sim_steps.c     runs get the last state, and each signal once
 *   flow.h          workflows, their steps and their children
 *   busy.h          fleets with more work than slots: whose turn it is
 *   sim_refuse.c    a Redis that refuses
 *   sim_rollback.c  and one that comes back with older data
 *   sim_faults.c    when which fault happens; the quiet end
 *   sim_shrink.c    a seed that failed, with less in it
 *   sim.c           seeds and options
 *
 * A seed's course is a pure function of the seed. What belongs to a feature has
 * dice of its own, so that without it the rest is planned as with it. */
#ifndef STINT_TESTS_SIM_H
#define STINT_TESTS_SIM_H

#include <hiredis/hiredis.h>
#include <stdint.h>

#include "config/config.h"
#include "decide/decide.h"
#include "flow.h"
#include "redis/connection/store.h"
#include "redis/script.h"
#include "sim_server.h"
#include "task/task.h"
#include "text/log.h"

#define SIM_TASKS_MAX    96
#define SIM_WORKERS_MAX  16
#define SIM_WORKERS_MOST 4 /* in all but idle fleets */
#define SIM_GROUPS       4 /* the last ones are parts of the first */
#define SIM_NAMED        2 /* that clients and workers name */
#define SIM_PARTS_MAX    3 /* of main */
#define SIM_PARENTS_MAX  3
#define SIM_COMMANDS_MAX 64
#define SIM_NOBODY       "nobody" /* how functions begin that no worker knows */
#define SIM_SECOND       "second" /* task_name of all lives but the first */
#define SIM_RECORD_MAX   1024
#define SIM_RING         48 /* events shown when a seed fails */
#define SIM_LINE_MAX     240
#define SIM_EPOCH_MS     1700000000000 /* Redis's clock when a seed begins */

extern const char *const sim_groups[SIM_GROUPS]; /* as Redis has them */
int sim_group_named(int group);                  /* of which it is a part */

/* What may go wrong; a seed draws some of them. */
#define SIM_FAULTS(X)                                                          \
    X(FAULT_LOST, "lost", "a request or a reply is lost")                      \
    X(FAULT_DELAY, "delay", "a connection is slow for seconds")                \
    X(FAULT_DROP, "drop", "a connection breaks")                               \
    X(FAULT_LATE, "late", "what a dead connection sent comes late")            \
    X(FAULT_GHOST, "ghost", "Redis blocks for a dead one, and wakes it")       \
    X(FAULT_CRASH, "crash", "a worker dies; another comes")                    \
    X(FAULT_PAUSE, "pause", "a worker is stopped for longer than its lease")   \
    X(FAULT_LEAVE, "leave", "a worker is asked to leave; another comes")       \
    X(FAULT_CLOCK, "clock", "Redis's clock jumps")                             \
    X(FAULT_REDIS, "redis", "Redis is away for a while")                       \
    X(FAULT_STALL, "stall", "Redis does not answer for a while")               \
    X(FAULT_FLUSH, "flush", "Redis loses the functions")                       \
    X(FAULT_REFUSE, "refuse", "Redis is read-only, full, busy, loading")       \
    X(FAULT_ROLLBACK, "rollback", "Redis restarts with older data")            \
    X(FAULT_FAILOVER, "failover", "a replica that lagged takes over")          \
    X(FAULT_ROLL, "roll", "a worker is replaced by one with other functions")  \
    X(FAULT_BROKEN, "broken", "one worker fails one function at once")

enum sim_fault_at {
#define SIM_FAULT_AT(name, word, text) name##_AT,
    SIM_FAULTS(SIM_FAULT_AT)
#undef SIM_FAULT_AT
        SIM_FAULTS_N
};
enum sim_fault {
#define SIM_FAULT_BIT(name, word, text) name = 1 << name##_AT,
    SIM_FAULTS(SIM_FAULT_BIT)
#undef SIM_FAULT_BIT
};

/* What there is beyond ordinary tasks; a seed draws some of them. */
#define SIM_FEATURES(X)                                                        \
    X(FEATURE_PARENTS, "parents", "tasks that depend on others")               \
    X(FEATURE_CAST, "cast", "broadcasts")                                      \
    X(FEATURE_CRON, "cron", "cronlines, with time zones")                      \
    X(FEATURE_REQUEUE, "requeue", "ended tasks begin a new life")              \
    X(FEATURE_DISABLE, "disable", "tasks are disabled and enabled")            \
    X(FEATURE_DELETE, "delete", "tasks are deleted, and queued again")         \
    X(FEATURE_FLEET, "fleet", "commands for workers")                          \
    X(FEATURE_OUTPUT, "output", "output of runs that go on is published")      \
    X(FEATURE_CRASHES, "crashes", "max_crashes other than 3")                  \
    X(FEATURE_TWICE, "twice", "messages between groups and output come twice") \
    X(FEATURE_PREFER, "prefer", "tasks are run at once, or get a priority")    \
    X(FEATURE_SMALL, "small", "a step of the rules does very little")          \
    X(FEATURE_PAUSE, "pause", "groups are paused for a while")                 \
    X(FEATURE_PARTS, "parts", "main begins with one part, and gets others")    \
    X(FEATURE_NOBODY, "nobody", "many tasks are of functions nobody knows")    \
    X(FEATURE_BULK, "bulk", "all tasks that match are changed, page by page")  \
    X(FEATURE_SLOW, "slow", "runs wait until their process has started")       \
    X(FEATURE_ONWARD, "onward", "series say whether a failure ends them")      \
    X(FEATURE_LIMITS, "limits", "tasks name limits, which change")             \
    X(FEATURE_UNIQUE, "unique", "tasks have unique keys, and replace others")  \
    X(FEATURE_COLLECT, "collect", "functions get many tasks in one call")      \
    X(FEATURE_BREAKER, "breaker", "functions that fail are held")              \
    X(FEATURE_MISSED, "missed", "cronlines say what becomes of missed runs")   \
    X(FEATURE_STEPS, "steps", "runs save, continue later, wait for signals")   \
    X(FEATURE_BATCH, "batch", "tasks are members of a batch, or wait for it")  \
    X(FEATURE_SEAL, "seal",                                                    \
      "most tasks are encrypted; keys rotate, workers lack some")              \
    X(FEATURE_DECLARE, "declare", "tasks are declared anew, and edited")

enum sim_feature_at {
#define SIM_FEATURE_AT(name, word, text) name##_AT,
    SIM_FEATURES(SIM_FEATURE_AT)
#undef SIM_FEATURE_AT
        SIM_FEATURES_N
};
enum sim_feature {
#define SIM_FEATURE_BIT(name, word, text) name = 1 << name##_AT,
    SIM_FEATURES(SIM_FEATURE_BIT)
#undef SIM_FEATURE_BIT
};

/* Faults of the product that are known and not mended: what finds them is left
 * out, unless --find names it. Whoever mends one takes its row away, and what
 * asks for it. */
#define SIM_UNMENDED(X)                                                        \
    X(FIND_RERUN, "rerun",                                                     \
      "a task runs with what another life of its "                             \
      "parent has come to so far")

enum sim_find_at {
#define SIM_FIND_AT(name, word, text) name##_AT,
    SIM_UNMENDED(SIM_FIND_AT)
#undef SIM_FIND_AT
        SIM_FINDS_N
};
enum sim_find {
#define SIM_FIND_BIT(name, word, text) name = 1 << name##_AT,
    SIM_UNMENDED(SIM_FIND_BIT)
#undef SIM_FIND_BIT
};

struct busy;
struct learnt;
struct sim;
struct sim_again;
struct sim_client;
struct sim_conn;
struct sim_life;
struct sim_removal;
struct sim_store;
struct sim_task;

typedef void (*sim_event_fn)(struct sim *s, void *arg);

struct sim_event {
    int64_t at_ms;
    uint64_t order; /* of pushing: what is due together keeps its order */
    sim_event_fn fn;
    void *arg;
};

/* What a task is queued as. */
struct sim_kind {
    const char *function;              /* constant */
    struct stint_task_options options; /* without texts */
    char start[24], stop[24];          /* "": none */
    int64_t repeats;                   /* 0: without end */
    const char *cronline, *timezone;   /* constant; NULL: none */
    struct sim_task *parents[SIM_PARENTS_MAX];
    int n_parents;
    int anyway;
};

#define SIM_SIGNALS_MAX 3 /* that a task gets */

/* What Redis must have of a task's steps. States and data are numbers; 0:
 * none. */
struct sim_steps {
    int64_t state, data;
    int64_t signals[SIM_SIGNALS_MAX];
    int n_sent, n_heard;
    int awaits; /* a signal */
    const struct sim_run *saver;
    int64_t n_saves; /* of that run */
    struct flow_journal journal;
    struct flow_signals named;
};

#define SIM_BATCH_COUNTS 7

/* What a task is to the batch. */
struct sim_batched {
    int is_member;
    int at;                  /* the count that this life is in */
    int n[SIM_BATCH_COUNTS]; /* of all its lives */
    int waits;               /* it is a callback, and has not gone on */
    int is_lenient;          /* requeued: an old failure does not count */
    int saw_good, saw_bad;   /* since it was queued, the batch was over so */
};

/* How far a task has come with its limits. */
enum sim_stage {
    STAGE_AWAY, /* it has ended, is disabled or waits for other tasks */
    STAGE_WAITING,
    STAGE_PARKED,
    STAGE_READY, /* it has its slots */
    STAGE_RUNNING
};

/* What a task is to sim_model.c. */
struct sim_place {
    unsigned names; /* a bit for each of sim_limit_names */
    enum sim_stage stage;
    int64_t due_ms;
    int priority;     /* twice the priority, and 1 more if it is immediate */
    unsigned arrival; /* among those of the same ms; 0: nobody can tell */
    char pool[24];    /* the function in the name of its line, or "" */
    int keeps;        /* its place: it has begun before */
    int is_known;     /* its line has had it during the whole last call */
    int may_start;    /* it has its slots, or nothing keeps it from them */
};

/* A task, or a part of a broadcast, as it was queued and as Redis had it after
 * the last call. */
struct sim_task {
    char id[16];
    int named;                         /* the group it is queued to */
    int group;                         /* and the part of it where it lives */
    int n_lives;                       /* that were queued */
    const char *function;              /* constant */
    struct stint_task_options options; /* without texts */
    int64_t repeats;                   /* 0: without end */
    const char *cronline, *timezone;   /* constant; NULL: none */
    int exists; /* a queue_task that named it was carried out */
    int acked;  /* and the client knows */
    int pruned;
    int64_t changed_ms;        /* when its record did, by Redis's clock */
    int64_t starves_ms;        /* it could have begun then (mono); 0: not */
    int64_t slot_ms;           /* its field "slot" at the last look; 0: none */
    unsigned kept;             /* its field "keeps" at the last look */
    int is_to_stop;            /* stop_task said that it will be */
    int disabled;              /* the last word of disable or enable */
    int deleted;               /* and not queued again, */
    int is_coming;             /* but a client is about to */
    int is_reborn;             /* it was deleted once: fences begin anew */
    int is_requeued;           /* by requeue_task: due when it says */
    int is_early;              /* by run_now: the same */
    int64_t begin_ms;          /* start_time, by Redis's clock */
    int64_t expire_ms;         /* stop_time, 0: none */
    int is_late;               /* queued again behind it: it runs once */
    char text[SIM_RECORD_MAX]; /* its record, "": none yet */
    struct task_state rec;
    struct task_state before; /* its record before it changed */
    unsigned seen;            /* number of the call whose look found it */
    unsigned changed;         /* number of the call that changed its record */
    unsigned made;            /* number of the call that queued it */
    unsigned turn;           /* of those that were to run at once: when it came;
                                 0: it is none */
    int was_stopping;        /* its record before this call said so */
    int was_stopping_run;    /* and that only this run was to stop */
    int64_t n_run, n_failed; /* by the reports that were accepted */
    int64_t n_past;          /* of n_failed, by earlier runs of the series */
    int64_t n_lost, n_calm;  /* calm: those that it is not blamed for */
    int is_suspect;          /* taken as one that may kill its worker */
    uint64_t fence;          /* the highest ever seen */
    struct sim_run *last;    /* what that was */
    const struct sim_run *reported; /* the last run that was accepted */
    int64_t moved_ms;  /* declared during this run: the next; 0: as usual */
    int is_renewed;    /* replaced while a worker has it: it runs once more */
    int64_t redo_ms;   /* changed during this run, which must not end it: it
                           begins anew then; 0: it was not */
    uint64_t declared; /* a digest of its declaration; 0: none, or edited */
    int is_outdated;   /* it got other arguments during this run */
    struct {
        uint64_t declared;
        int64_t begin_ms, expire_ms;
        int is_to_stop;
    } prior;         /* with redo_ms: as the task was before the first change */
    int replacement; /* the number of the last one that named its own id */
    int is_missed, is_final; /* that is what its last report said */
    const char *judged;      /* status of the report accepted in this call,
                                 NULL: none */
    const char *ended;       /* constant, NULL: not yet */

    struct sim_steps steps;
    struct flow_task flow;
    struct flow_slots slots;
    struct sim_place place;

    /* Whom it depends on; bit i of the sets is parents[i]. */
    struct sim_task *parents[SIM_PARENTS_MAX];
    int n_parents;
    int anyway;
    int is_foreign; /* some parent is of the other group */
    unsigned met;   /* COMPLETED since, or when, it was queued */
    unsigned broke; /* ended otherwise, or deleted, since or when */
    struct {
        const char *status; /* constant; NULL: it has not ended */
        const struct sim_run
            *run;            /* whose result that is; NULL: there is none */
    } told[SIM_PARENTS_MAX]; /* what each ended as */
    unsigned vague;          /* began anew, and Redis may have linked it to
                                 either life: those of the other group */

    struct sim_batched batched;

    /* A part of a broadcast. */
    struct sim_task *of;        /* NULL: it is none */
    struct sim_task *next_part; /* of the seed, newest first */
    struct sim_life *caster;    /* the worker it is for */
    /* A broadcast: of the firing under way, and of all. */
    int n_parts, n_open, n_ran, n_bad, n_gone, n_absent;
    int64_t n_lines; /* of its history */
};

enum sim_fate {
    FATE_NONE,
    FATE_REPORTED,
    FATE_RECOVERED,
    FATE_RELEASED,
    FATE_GIVEN_BACK,
    FATE_OTHER,
    FATE_FORGOTTEN /* Redis went back */
};

/* One run, or one assignment that may become one: the ledger. */
struct sim_run {
    struct sim_run *next; /* of the seed, newest first */
    struct sim_task *task;
    uint64_t fence;
    char ticket[40];
    struct sim_life *life; /* who was given it */
    int64_t given_ms;      /* when; mono */
    enum sim_fate fate;    /* how Redis took the fence away */
    struct run *run;       /* while it runs: the worker's */
    struct sim_executor *executor;
    int64_t start_ms, end_ms; /* mono; 0: not yet */
    int has_cronline;         /* when the worker got the task; */
    int64_t missed;           /* and its rule then */
    int is_thread;
    enum run_outcome outcome;
    int signal;    /* that it died by; 0: by none */
    int is_final;  /* its function calls the error final */
    int is_broken; /* It fails by the fault of that name. */
    int has_result;
    struct run_again again; /* of RUN_CONTINUED */
    char state[24];         /* the last one that it made; "": none */
    struct flow_run flow;
    /* Of one task of a call: */
    struct sim_run *call;
    struct member *member; /* the worker's, during the call */
    int is_answered;
    int is_parted; /* it is to be released: its call has failed as a whole, or
                      it could not decrypt the results of its parents */
    int needs_inputs; /* it has parents, and is for a program */
};

struct sim_executor {
    struct executor base;
    struct sim_life *life;
    int is_thread;
    int n_live;
};

#define SIM_BREAKERS 3 /* functions */

struct sim_breaker {
    int is_open, is_steady; /* after the last call; that did not switch it */
    int64_t since_ms, until_ms; /* it may hold tasks, by Redis's clock */
    int has_spare;    /* a trial, for one that ended with a final error */
    int64_t trial_ms; /* the last one; 0: none */
};

#define SIM_LIMITS 4 /* names, see sim_limits.c */

/* What one limit of a group has come to. */
struct sim_limit {
    char set[96];     /* what held at the last look */
    int n_slots;      /* tasks and steps that had a slot then */
    int n_running;    /* those of them that ran */
    int64_t promised; /* the costs of the others */
    int n_steps;      /* of n_running */
    int n_doubled;   /* promises that may take a slot beside their workflow's */
    int64_t held_ms; /* when its hold ends, by Redis's clock */
    int64_t settled_ms; /* since when it is set so (mono) */
    struct {
        int64_t at_ms, cost;
        int64_t paid_ms; /* if it has cost more than the rate */
    } starts[64];
    unsigned n_starts;
};

#define SIM_WEIGHT_MAX 3
#define SIM_COST_MAX   3
#define SIM_LINES      (3 << SIM_LIMITS)

/* The tasks that name the same limits, since the first of them waits. */
struct sim_line {
    unsigned char n_passed[SIM_LINES]; /* starts of each other line meanwhile */
};

/* One incarnation of a worker. Kept to the end of the seed, so that events
 * may find it dead. */
#define SIM_SETS 4 /* of schedules, numbered from 1; 0 stands for none */

/* What a worker is to sim_deploy.c. */
struct sim_declarer {
    uint64_t dice;
    int code;         /* the set that its code has */
    int declared;     /* the last one that Redis has got from it */
    int holds;        /* that was applied, and has been in force since */
    int64_t lease_ms; /* its end in the fleet, by Redis's clock */
};

struct sim_deployed {
    int rank[SIM_SETS + 1]; /* a newer set has a higher one; 0: not seen */
    int n_seen, in_force;
};

#define SIM_FUNCTIONS_MAX 4 /* of one worker */

/* What a function of a live worker is to sim_standing.c. */
struct sim_standing {
    int64_t until_ms[SIM_GROUPS]; /* Each part lets it stand back until then. */
    int was_allowed;              /* One has ever done so. */
    /* The runs that the fault has failed beside a sound worker, and since when. */
    int n_victims;
    int64_t victims_ms;
};

struct sim_life {
    struct sim_life *next; /* of the seed */
    struct sim *sim;
    int slot;
    int dead;      /* crashed, or left */
    int knows_all; /* functions */
    struct config config;
    struct log log;
    struct worker worker;
    struct script_caller caller, waker, signals;
    struct sim_store *store, *wait_store, *signal_store;
    struct sim_executor programs, threads;
    int64_t tick_ms;         /* when the next tick is due */
    int64_t idle_ms;         /* it holds nothing since then; 0: it does */
    int64_t free_ms;         /* it has a free slot since then; 0: it has not */
    int spins;               /* ticks in a row that asked for another now */
    int64_t paused_until_ms; /* stopped (SIGSTOP) until then */
    int64_t excuse_ms;       /* its faults explain what comes until then */
    int64_t lease_ms[SIM_GROUPS];           /* its end, by Redis's clock */
    int rests[SIM_GROUPS];                  /* as its last heartbeat said */
    int says_disabled;                      /* its record in the fleet does */
    const char *commands[SIM_COMMANDS_MAX]; /* constant, in order */
    int n_commands, n_obeyed;
    struct sim_declarer deploy;
};

struct sim_moment;
struct sim_waiter;
struct sim_probed;

struct sim {
    uint64_t seed;
    uint64_t random;
    int faults;             /* set of enum sim_fault */
    const char *fault_list; /* asked for, NULL: drawn by the seed */
    uint64_t probe_dice;
    int probe_fails;           /* what is not mended ends the seed */
    int probes;                /* per mille of the calls */
    struct sim_probed *probed; /* of each script; of all seeds; borrowed */
    int finds;                 /* set of enum sim_find */
    const char *find_list;     /* asked for, NULL: none */
    int is_large;              /* many tasks, workers and heartbeats */
    int has_flows;             /* most tasks are workflows */
    int has_step_limits;       /* their steps have limits */
    int has_functions;         /* a function has options */
    int has_deployments;       /* workers declare schedules */
    struct busy *busy;         /* owned; NULL without --busy */
    int features;              /* set of enum sim_feature */
    const char *feature_list;  /* asked for, NULL: drawn by the seed */
    uint64_t dice[SIM_FEATURES_N];
    int is_traced;
    int shrinks;          /* a failure begins the program again */
    int is_quiet;         /* no lines are made: seeds pass, or run again */
    int fsck_every;       /* look with fsck after each nth change */
    int64_t now_ms;       /* mono */
    int64_t redis_off_ms; /* Redis's clock - mono */
    uint64_t order;
    struct sim_event *heap; /* owned */
    size_t n_heap, heap_cap;
    uint64_t digest; /* of all lines below */
    uint64_t n_lines;
    char ring[SIM_RING][SIM_LINE_MAX];

    struct sim_server *server; /* borrowed */
    int64_t leader_until_ms;   /* end of {stint}:leader, by Redis's clock */
    int64_t down_until_ms;     /* Redis is away */
    int64_t stall_until_ms;    /* Redis is slow */
    struct sim_waiter *waiters;
    struct sim_conn *conns;
    struct sim_store *stores;
    int latency_ms_max;
    int refusal; /* until then: which, see sim_refuse.c */
    int64_t refuse_until_ms;
    struct sim_moment *moments[4]; /* owned, oldest first: sim_rollback.c */
    int n_moments;
    int64_t back_at_ms; /* when it went back to one last; 0: never */
    int64_t back_ms;    /* by so much its clock has gone back */

    struct sim_life *lives;                    /* all that were, newest first */
    struct sim_life *workers[SIM_WORKERS_MAX]; /* NULL: none at present */
    struct sim_standing standings[SIM_WORKERS_MAX][SIM_FUNCTIONS_MAX];
    int n_workers;
    int groups; /* bits: those of the named that are in use */
    int64_t heartbeat_ms;
    int is_paused[SIM_NAMED];  /* a client was told so, and nobody resumes */
    int n_resuming[SIM_NAMED]; /* who is about to */
    unsigned n_resumes[SIM_NAMED]; /* that were begun */
    int64_t
        paused_ms[SIM_GROUPS]; /* each part, by Redis's clock; 0: it is not */
    struct sim_breaker breakers[SIM_GROUPS][SIM_BREAKERS];
    int64_t resumed_ms[SIM_GROUPS];
    struct sim_removal *removals; /* of many tasks, under way */
    int ends_quietly;             /* faults are over */
    int is_leaving;               /* and all were asked to leave */
    int is_batch_closed;
    int is_rotated;   /* clients encrypt with the other key */
    int is_news_late; /* a parent ended then: nobody may tell */
    struct sim_limit limits[SIM_GROUPS][SIM_LIMITS];
    struct sim_line lines[SIM_GROUPS][SIM_LINES];
    int64_t begin_ms;
    int64_t end_ms;       /* when the faults are over */
    int64_t late_ms;      /* when a call of a dead connection last came */
    int64_t postponed_ms; /* a bulk change held up a task until then */
    int64_t acted_ms;  /* of the last call of such a change, by Redis's clock */
    int64_t tidy_ms;   /* since then all tasks are stopped; 0: not yet */
    int64_t excuse_ms; /* faults of Redis explain all until then */

    struct sim_store *client_store;
    struct learnt *learnt;      /* by clients; owned */
    struct sim_client *clients; /* all that were, newest first */
    int n_clients;              /* that are not over */
    struct sim_again *agains;   /* messages to come once more */
    int from_dead;              /* the call is from a dead connection */
    struct sim_task tasks[SIM_TASKS_MAX];
    int n_tasks;
    struct sim_kind kinds[SIM_TASKS_MAX][2]; /* their first life, and others */
    struct flow_plan flows;
    struct sim_deployed deployed;
    struct sim_task *parts;     /* all that were, newest first */
    int n_ended[SIM_GROUPS][5]; /* COMPLETED FAILED TIMEOUT STOPPED EXPIRED */
    struct sim_run *runs;
    unsigned n_calls, n_changes, n_turns, n_arrivals;
    int n_runs, n_recovered;
    int spins_max;
};

/* sim_events.c */
/* A seed begins: what the product asks the system for follows from it. */
void sim_set_clock(int64_t now_ms, uint64_t seed);
int64_t sim_clock(void);
int64_t sim_clock_us(void); /* the time of the seed under way, mono ms */
void sim_push(struct sim *s, int64_t at_ms, sim_event_fn fn, void *arg);
/* Runs the next event; 0: there is none. */
int sim_step(struct sim *s);
uint64_t sim_random(struct sim *s, uint64_t below);
int sim_chance(struct sim *s, int per_mille);
int64_t sim_between(struct sim *s, int64_t least, int64_t most);
int64_t sim_redis_ms(const struct sim *s);
/* The dice of a feature; NULL: the seed has it not. */
uint64_t *sim_dice(struct sim *s, enum sim_feature_at feature);
uint64_t dice_random(uint64_t *dice, uint64_t below);
int dice_chance(uint64_t *dice, int per_mille);
int64_t dice_between(uint64_t *dice, int64_t least, int64_t most);
void sim_trace(struct sim *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Says what does not hold, and ends the program. */
[[noreturn]] void sim_fail(struct sim *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_redis.c */
void sim_redis_begin(struct sim *s); /* empties it for a seed */
void sim_redis_flush_functions(struct sim *s);
/* Carries out a call, lets the checks look, serves those who wait. The caller
 * frees the reply. */
redisReply *sim_redis_call(struct sim *s, const char *who, int argc,
                           const char *const *argv, const size_t *len);
/* BZPOPMIN: a reply, or NULL and then fn hears of it when something comes or
 * its time is over (a nil reply). */
typedef void (*sim_popped_fn)(struct sim *s, void *arg, redisReply *reply);
redisReply *sim_redis_wait(struct sim *s, int argc, const char *const *argv,
                           const size_t *len, sim_popped_fn fn, void *arg);
void sim_redis_forget(struct sim *s, const void *arg); /* who waits no more */
void sim_redis_forget_all(struct sim *s);
redisReply *sim_redis_ask(const struct sim *s, const char *format, ...);
void sim_redis_free(const struct sim *s, redisReply *reply);
void sim_redis_fsck(struct sim *s, const char *base, const char *after);
void sim_redis_end(struct sim *s);

/* sim_store.c */
struct sim_store *sim_store_new(struct sim *s, struct sim_life *owner,
                                const char *name, int64_t deadline_ms,
                                store_state_fn on_state, void *arg);
struct store *sim_store_base(struct sim_store *st);
void sim_store_drop(struct sim_store *st, int64_t again_ms);
void sim_store_drop_all(struct sim *s);
/* 1: something of a dead connection, or a slow one, may arrive yet. */
int sim_store_is_late(const struct sim *s);
/* What is outstanding fails now; what was sent may still arrive. */
void sim_store_close(struct sim_store *st);
void sim_store_end(struct sim *s); /* frees all of the seed */

/* sim_executor.c */
void sim_executor_init(struct sim_executor *e, struct sim_life *life,
                       int is_thread);
void sim_executor_kill(struct sim_life *life); /* all its runs, at once */
/* The signal by which it is asked to leave reaches some of its runs, too. */
void sim_executor_strike(struct sim_life *life);
struct sim_run *sim_run_find(struct sim *s, const char *id, const char *ticket);
struct sim_run *sim_run_note(struct sim *s, struct sim_task *t,
                             struct sim_life *life);
void sim_run_end(struct sim *s);
/* The event by which the run `arg` ends with its outcome. */
void sim_run_finish(struct sim *s, void *arg);
/* Checks that the run of a task may begin, and notes that it has. */
struct sim_run *sim_run_begin(struct sim_executor *e, struct run *run);
/* sim_collect.c. begin returns the call; note_end gives its tasks their ends. */
void sim_collect_configure(struct sim_life *life);
struct sim_run *sim_collect_begin(struct sim_executor *e, struct collection *c);
void sim_collect_note_end(struct sim *s, const struct sim_run *call);

/* sim_worker.c */
void sim_worker_start(struct sim *s, int slot);
void sim_worker_crash(struct sim_life *life);
void sim_worker_leave(struct sim_life *life);
void sim_worker_pause(struct sim_life *life, int64_t for_ms);
struct sim_life *sim_worker_find(struct sim *s, const char *name);
/* 1: the owner is stopped, and the event comes again when it goes on. */
int sim_worker_defers(struct sim_life *life, sim_event_fn fn, void *arg);
void sim_worker_end(struct sim *s); /* frees all of the seed */

/* sim_draw.c */
/* Works like stint_task_new, but leaves the options unset that have their
 * default. */
stint_task *sim_task_new(struct sim *s,
                         const struct stint_task_options *options,
                         struct stint_errors *errors, struct stint_err *err);
void sim_draw_plan(struct sim *s);
/* What it is queued as next. */
const struct sim_kind *sim_task_kind(const struct sim *s,
                                     const struct sim_task *t);
void sim_task_become(struct sim_task *t, const struct sim_kind *k);

/* sim_client.c */
void sim_client_begin(struct sim *s);
void sim_client_end(struct sim *s);

/* sim_actions.c: a task has ended: somebody may have waited for that. */
void sim_actions_ended(struct sim *s, struct sim_task *t);

/* act_command.c: some time from now on it takes tasks again. */
void sim_client_resume(struct sim *s, struct sim_life *life, uint64_t dice);

/* sim_check.c */
/* A part: that of the last firing. */
struct sim_task *sim_task_find(struct sim *s, const char *id);
/* Does Redis have the task, and more of it than its id? */
int sim_task_is_there(const struct sim *s, const struct sim_task *t);
/* A call of the rules: verb and arguments behind protocol and time. */
struct sim_call_view {
    const char *who;
    const char *verb;
    int group;       /* -1: the fleet */
    const char *key; /* KEYS[1] */
    int argc;
    const char *const *argv; /* argv[0] is ARGV[3] */
    const redisReply *reply;
    int may_doom; /* It is a call of an action on many tasks. */
};

/* ---- sim_bulk.c ---- */
#define SIM_DOOM_MS 5000 /* as in features/ending/dooms.lua */
/* The memory of a view that sim_bulk_show has rewritten. */
struct sim_bulk {
    const char *argv[5];
    char reset[160];
    redisReply reply, *words[2];
};
/* Lets the call change at most one task. argv and len begin where c->argv does. */
void sim_bulk_limit(const struct sim_call_view *c, const char **argv,
                    size_t *len);
void sim_bulk_show(struct sim *s, struct sim_call_view *c, struct sim_bulk *b);
/* Has the action with that mark a lease on the task's part? */
int sim_is_doomed(struct sim *s, const struct sim_task *t, int64_t mark);
/* May the task's line still wait because the task was doomed? */
int sim_may_be_doomed(const struct sim *s, const struct sim_task *t);

/* Returns 1 if anything changed. */
int sim_check_call(struct sim *s, const struct sim_call_view *c,
                   const struct sim_look *look);
void sim_check_run_start(struct sim *s, struct sim_run *r,
                         struct sim_life *life);
int sim_check_is_settled(const struct sim *s, const struct sim_task *t);
void sim_check_end(struct sim *s);
void sim_check_empty(struct sim *s, const char *pattern);

/* sim_record.c */
void sim_record_check(struct sim *s, const struct sim_call_view *c,
                      struct sim_task *t, const char *text, size_t len);
/* The fence is not live any more: who took it, and why. */
void sim_check_fate(struct sim *s, const struct sim_call_view *c,
                    struct sim_task *t, const struct task_state *before);
void sim_check_counters(struct sim *s, const struct sim_call_view *c,
                        const struct sim_task *t);
/* How often it was lost since its last success, as its record says. */
int64_t sim_times_lost(const struct sim_task *t);
/* What becomes of it then, if it was not to be stopped. */
const char *sim_lost_status(const struct sim_task *t);
/* It may not begin any more. */
int sim_is_too_late(const struct sim_task *t, int64_t now_ms);
int sim_is_held(const struct task_state *st);
/* A new fence is higher than all before. */
void sim_check_fence(struct sim *s, const struct sim_task *t);

/* sim_probe.c; of the memory server only. Before a call is carried out: what if
 * an error were raised in the middle of it? Leaves all as it was. */
void sim_probe(struct sim *s, const struct sim_call_view *c, int argc,
               const char *const *argv, const size_t *len);
struct sim_probed {
    unsigned n, n_wrote, n_left; /* errors; behind a write; not mended by a
                                    repeat of the call and the reaper */
};

/* sim_refuse.c. kind: -1: drawn. */
void sim_refuse_begin(struct sim *s, int kind, int64_t for_ms);
#define SIM_READONLY 0
/* The error instead of carrying it out; NULL: it is carried out. */
const char *sim_refuse(const struct sim *s, const char *command,
                       const char *function);

/* sim_rollback.c; of the memory server only. Keeps what there is now. */
void sim_rollback_note(struct sim *s);
void sim_rollback(struct sim *s, int to_newest);
void sim_rollback_end(struct sim *s);

/* sim_shrink.c: begins the program again, to shrink the seed that failed. */
[[noreturn]] void sim_shrink_begin(const struct sim *s);
/* Runs the seed with these; ends the process with 1 if it fails. */
typedef void (*sim_try_fn)(void *arg, int faults, int features);
/* Leaves out what a failure does not need. */
void sim_shrink(sim_try_fn fn, void *arg, int *faults, int *features);

/* sim_index.c; of the memory server only */
#define INDEX_FAULT_CAP 300
/* What does not agree; "": all does. */
void sim_index_find(struct sim *s, const char *base,
                    const struct sim_look *look,
                    char fault[static INDEX_FAULT_CAP]);
void sim_index_check(struct sim *s, const struct sim_call_view *c,
                     const struct sim_look *look);

void sim_index_end(struct sim *s, int group, const char *base);

/* sim_words.c */
void sim_words_check(struct sim *s, const struct sim_call_view *c);
/* Of calls that change one task, by its id. */
void sim_words_change(struct sim *s, const struct sim_call_view *c);
/* A stop has queued a workflow that had failed, so that it runs its undos. */
void sim_words_undoes(struct sim *s, struct sim_task *t);

/* sim_judge.c: a report that was accepted, against the record after it. A part
 * that has ended has no record: it must not be due again. */
/* A run that has failed for good does not end it. */
int sim_goes_on(const struct sim_task *t);
/* It ends only by being stopped, or may. */
int sim_is_endless(const struct sim_task *t);
void sim_judge_report(struct sim *s, struct sim_task *t,
                      const struct task_state *before, const char *status,
                      int is_gone);

/* sim_family.c */
void sim_family_queued(struct sim *s, struct sim_task *t);
void sim_family_ended(struct sim *s, const struct sim_task *t,
                      const char *status);
/* A task begins another life. */
void sim_family_again(struct sim *s, const struct sim_task *t);
int sim_family_is_ready(const struct sim_task *t);
/* After the records were read. */
void sim_family_look(struct sim *s, const struct sim_call_view *c);
/* Those whose end it waits for may never end. */
int sim_family_is_settled(const struct sim *s, const struct sim_task *t);
void sim_family_end(struct sim *s);

/* sim_inputs.c: a run begins. parents: the worker's, see executor.h. */
void sim_inputs_check(struct sim *s, const struct sim_run *r,
                      const struct json_t *parents);

/* sim_batch.c. dice NULL: the seed has no batch. */
void sim_batch_draw(uint64_t *dice, struct sim_kind *k);
void sim_batch_queued(struct sim_task *t, const char *rules);
void sim_batch_look(struct sim *s);
/* It is open, or has members that have not ended. */
int sim_batch_stands(const struct sim *s);

/* sim_cast.c */
struct sim_task *sim_cast_part(struct sim *s, const struct sim_call_view *c,
                               const char *id, const struct task_state *rec);
/* A part that is not there any more has ended. */
void sim_cast_gone(struct sim *s, const struct sim_call_view *c,
                   struct sim_task *part);
void sim_cast_look(struct sim *s, const struct sim_call_view *c);
void sim_cast_end(struct sim *s);

/* sim_standing.c */
void sim_standing_start(struct sim_life *life);
int sim_is_broken(const struct sim_life *life, const char *function);
void sim_standing_note_end(struct sim_life *life, const struct run *run,
                           enum run_outcome outcome);
void sim_standing_look(struct sim *s, const struct sim_call_view *c);
/* Returns 1 if the rule lets the worker leave that function's tasks in the part. */
int sim_stands_back(const struct sim_life *life, const char *function,
                    int group);
int sim_has_stood_back(const struct sim_life *life);
/* Call it for each run of the function. A victim fails by the fault, although a
 * sound worker is there. This checks that few of them follow each other. */
void sim_standing_count_victim(struct sim_life *life, int is_victim);

/* sim_starve.c */
void sim_starve_begin(struct sim *s);

/* sim_removed.c: all tasks of a group (-1: of any) that fit are to be changed.
 * is_done: so the client was told. */
struct sim_removal *sim_removal_begin(struct sim *s, int named,
                                      const struct stint_act_options *o);
/* Its client sends that command. */
void sim_removal_sends(struct sim_removal *r, int argc,
                       const char *const *argv);
/* Redis has run a call of the change with that token. It has changed t, if any. */
void sim_removal_hears(struct sim *s, int64_t token, const struct sim_task *t);
void sim_removal_look(struct sim *s); /* after the records were read */
void sim_removal_end(struct sim *s, struct sim_removal *r, int is_done);
void sim_removal_taken(struct sim *s, const struct sim_task *t);

/* sim_retention.c */
int sim_counts_as_failed(const struct task_state *rec, const char *text);
/* Checks that the ended task may go in this call. */
void sim_retention_check(struct sim *s, const struct sim_call_view *c,
                         const struct sim_task *gone);
/* Checks that nothing needs the task that has gone. */
void sim_retention_check_needs(struct sim *s, const struct sim_task *gone,
                               int is_by_user);

/* sim_kinds.c. A task that is not QUEUED has the kind "". */
const char *sim_kind_of(const struct sim *s, const struct sim_task *t);
void sim_kinds_check(struct sim *s, const struct sim_call_view *c);

/* sim_declare.c. Follows edits and declarations; 1: it was a declaration. */
int sim_declare_call(struct sim *s, const struct sim_call_view *c);
/* Calls sim_check_call. It shows a step of a declaration as the call of queue_task
 * that the step makes, with the verdict in place of the header. */
int sim_declare_check(struct sim *s, const struct sim_call_view *c,
                      const struct sim_look *look);
/* Does the seed declare and replace tasks by their ids? Then it deletes none. */
int sim_declares(const struct sim *s);
/* Does this course stop single runs, and synchronize its declarations? */
int sim_tends_schedules(const struct sim *s);
/* The record has changed; before the counters are checked. */
void sim_declare_changed(struct sim *s, struct sim_task *t);
/* sim_check.c. A time as queue_task takes it, by Redis's clock. */
int64_t sim_check_time(const struct sim *s, const char *text);

/* sim_unique.c. Does the answer of queue_task say that tasks were not queued? */
int sim_unique_is_answer(const struct sim_call_view *c);
/* Is that so of this one, which was to be of kind k? Another one may have become
 * that. */
int sim_unique_is_duplicate(struct sim *s, const struct sim_call_view *c,
                            int index, struct sim_task *t,
                            const struct sim_kind *k, int64_t begin_ms,
                            int64_t expire_ms);
/* The task is there, and the call names its id. */
void sim_unique_again(struct sim *s, const struct sim_call_view *c, int index,
                      struct sim_task *t, int64_t begin_ms, int64_t expire_ms);
void sim_unique_look(struct sim *s);

/* sim_steps.c. A run begins, and takes so long. */
void sim_steps_start(struct sim *s, struct sim_run *r, int64_t length_ms);
void sim_steps_call(struct sim *s, const struct sim_call_view *c);
/* Is the call that of a signal with a name? */
int sim_steps_is_named(const struct sim_call_view *c);
/* Returns the number in a JSON object with one member, which may be encrypted. */
int64_t sim_steps_value(const char *json);
/* A report is accepted. Returns when a task that is CONTINUED is due. */
int64_t sim_steps_continued(struct sim *s, struct sim_task *t);
/* Its next run gets no state. */
void sim_steps_restart(struct sim_task *t);
/* A schedule drops its unread signals. */
void sim_steps_end_round(struct sim_task *t);
/* Its record has changed. */
void sim_steps_changed(struct sim *s, struct sim_task *t);

/* sim_group.c */
void sim_group_call(struct sim *s, const struct sim_call_view *c);
void sim_group_taken(struct sim *s, const struct sim_task *t);
void sim_group_queued(struct sim *s, const struct sim_task *t,
                      const char *words);
/* Returns 1 if all parts have the same settings. */
int sim_group_is_alike(struct sim *s);
void sim_group_end(struct sim *s);

/* sim_breaker.c */
void sim_breaker_on_end(struct sim *s, void *arg);
/* Reads the breakers after a call, before its records are checked. */
void sim_breaker_look(struct sim *s, const struct sim_call_view *c);
/* Checks a new record, while t->text is still the old one. */
void sim_breaker_record(struct sim *s, const struct sim_task *t,
                        const char *text);
/* May a breaker keep the task waiting? */
int sim_breaker_holds(const struct sim *s, const struct sim_task *t);
/* Does the failure that was just reported cost no attempt? */
int sim_breaker_spares(const struct sim *s, const struct sim_task *t);

/* Decides how a run that begins is to fail, if the seed has breakers. */
void sim_breaker_start(struct sim *s, struct sim_run *r);

/* sim_model.c. After sim_limits.c has read what is set. */
void sim_model_look(struct sim *s, const struct sim_call_view *c);

/* sim_progress.c */
void sim_progress_begin(struct sim *s);
/* Do limits and breakers stay to the end? Then it may take so much longer. */
int sim_progress_keeps_rules(const struct sim *s);
int64_t sim_progress_extra_ms(const struct sim *s);
/* All tasks have settled. Has the rest stopped; returns 1 when nothing is left. */
int sim_progress_is_tidy(struct sim *s);

/* sim_limits.c */
/* A limit whose key has the separators of a record, as a user and Redis write it. */
#define SIM_KEY_GIVEN  "one/b +!ü"
#define SIM_KEY_STORED "one/b%20%2B%21%C3%BC"
extern const char *const sim_limit_names[SIM_LIMITS];
/* A bit for each that the task names; 0: it does not live in this group. */
unsigned sim_limits_named(const struct sim_task *t, int group);
/* The same, with the limits that are promised to a step of its run. */
unsigned sim_limits_claimed(const struct sim_task *t, int group);
/* The number behind a name such as "rate="; 0: there is none. */
int64_t sim_limits_value(const char *text, const char *name);
/* Do limits change all the time in this course, under many tasks? */
int sim_limits_are_restless(const struct sim *s);
/* What a task may name: a JSON array; constant. */
const char *sim_limits_draw(const struct sim *s, uint64_t *dice);
/* Do the tasks of this course compete for two narrow limits? */
int sim_limits_are_crowded(const struct sim *s);
/* After the records were read. */
void sim_limits_look(struct sim *s, const struct sim_call_view *c);
/* Returns 1 if a limit may send the task back that has its slots. */
int sim_limits_may_stop(const struct sim *s, const struct sim_task *t);
/* Gives a new task a cost at the limit "fast", which follows from its id. */
void sim_limits_add_cost(stint_task *task);
/* Returns 1 if a task that cost more than the rate may still delay it. */
int sim_limits_have_debt(const struct sim *s, const struct sim_limit *l);
/* Returns what the task costs at the rate of sim_limit_names[limit]. */
int64_t sim_limits_cost(const struct sim_task *t, int limit);
/* Returns the costs of the starts within the limit's period. */
int64_t sim_limits_spent(const struct sim *s, const struct sim_limit *l);
/* Returns 1 if the task has only moved between its line and its slots. */
int sim_limits_is_gate(const struct sim_task *t);

/* sim_functions.c */
void sim_functions_configure(struct sim *s, struct task_type *type);
void sim_functions_draw(struct sim *s, uint64_t *dice, struct sim_kind *k);
/* Changes the options of a call so that its task gets `retries`, and the limits
 * that `o` names. */
void sim_functions_inherit(struct sim *s, struct stint_task_options *o,
                           int64_t retries);

/* sim_deploy.c */
void sim_deploy_start(struct sim_life *life, int incarnation);
/* The worker has been told to declare its schedules. */
void sim_deploy_declare(struct sim_life *life);
void sim_deploy_check(struct sim *s, const struct sim_call_view *c);
/* Is the newest set of the live workers in force? */
int sim_deploy_is_settled(const struct sim *s);

/* sim_fleet.c */
void sim_fleet_check(struct sim *s, const struct sim_call_view *c);
void sim_fleet_obeyed(struct sim_life *life, const char *verb);
int sim_fleet_is_settled(const struct sim *s);

/* sim_faults.c */
/* What goes wrong from now on for so long, and what follows from it, is due to a
 * fault: of one worker, or (life NULL) of Redis. */
void sim_excuse(struct sim *s, struct sim_life *life, int64_t for_ms);
void sim_faults_plan(struct sim *s);
/* Another worker comes into the slot, if it is empty then. */
void sim_faults_return(struct sim *s, int slot, int64_t at_ms);

/* ---- sim_seal.c ---------------------------------------------------------- */

/* Gives clients the keys, if the seed has any; not to build a plain task t. Returns
 * the args for t, or NULL. */
const char *sim_seal_client(const struct sim *s, const struct sim_task *t);
void sim_seal_worker(struct sim_life *life);
/* Does the worker know the task's function, and have its key? */
int sim_seal_may_run(const struct sim_life *life, const struct sim_task *t);
void sim_seal_start(struct sim *s, const struct sim_run *r,
                    const struct run *run);
/* The text of the error if the run reads results that its worker cannot decrypt;
 * else NULL. */
const char *sim_seal_locked(const struct json_t *parents);
void sim_seal_call(struct sim *s, const struct sim_call_view *c);

#endif
