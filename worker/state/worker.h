/* SPDX-License-Identifier: MIT */
/* What a worker knows. The code that uses it has three layers; each calls the
 * ones below it, and never one above:
 *
 *     decide/   decides what is due: worker_tick. The time is an argument.
 *     calls/    talks to Redis: one function a call, and one for its reply.
 *     held/     the tasks in hand: has executors (run/) run them.
 *
 * This header is below all three. A reply or the end of a run only stores what
 * it says here and asks for a tick (worker_wake); the tick decides. */
#ifndef STINT_WORKER_WORKER_H
#define STINT_WORKER_WORKER_H

#include <stdint.h>

#include "bounds.h"
#include "config/config.h"
#include "reaper.h"
#include "redis/script.h"
#include "run/executor.h"
#include "step_calls.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/log.h"
#include "time/zone.h"
#include "trouble.h"

#define WORKER_NAME_LEN STINT_NAME_LEN
#define UNBLOCK_MS      20  /* until Redis knows that we stopped waiting */
#define ASSIGNING_MAX   2   /* assigns of a group under way at once */
#define FOLLOW_MIN      100 /* free slots for a second assign under way */

struct gathering;
struct worker;
struct worker_group;

/* ---- Tasks in hand: held/ ------------------------------------------------ */

enum held_state {
    HELD_ASSIGNED, /* prefetched: Redis does not count it as running yet */
    HELD_STARTING, /* start, or the results of its parents, are under way */
    HELD_RUNNING,  /* an executor has it */
    HELD_DONE,     /* waits to be reported or released: the outbox */
    HELD_SENT,     /* its report or release is under way */
    HELD_N,
    /* Reported, but its C function does not return. It keeps its slot, and is
     * not counted in held_tasks.n. */
    HELD_OVERSTAYED = HELD_N,
    HELD_LISTS
};

#define TRACEPARENT_LEN 55 /* 00-(32 hex)-(16 hex)-(2 hex) */
#define STATUS_LEN      96

/* The results of the tasks that a task depends on: calls/parent_results.c.
 * Before them, its state goes through the same stages: calls/state.c. */
struct held_parents {
    int64_t lacked_key; /* of a result; 0: none */
    enum { PARENTS_KNOWN, PARENTS_WANTED, PARENTS_ASKED } stage;
    int n_calls;     /* outstanding */
    size_t given;    /* bytes of results so far */
    size_t withheld; /* bytes that the last calls had no room for */
    int has_doubted; /* a parent was not found, so the fleet was asked again
                         which groups and parts there are */
    int n_groups;    /* parents named without a group were looked for in so many
                         groups of the fleet; 0: in the task's own only */
};

/* The state of a task: held/step.c, calls/state.c. */
struct held_step {
    json_t *given;   /* "state" and "signal" for the run; owned, or NULL */
    char *unsaved;   /* the last state, until Redis has it: the report waits;
                      owned, or NULL */
    int64_t n_saves; /* by this run */
    int continues;   /* the run is CONTINUED */
    int is_saving;   /* a call is under way */
    struct step_caller *caller; /* of a workflow's steps; NULL: none so far */
};

/* A task in this worker's hands, from the reply of assign until Redis has its
 * report. */
struct held {
    struct run run; /* what executors see; first, as they hand it back */
    struct held *prev, *next; /* in the list of its state */
    enum held_state state;
    struct worker_group *group;
    struct config *config; /* the one that it runs by */
    const struct task_type *type;
    struct task_state record; /* as assigned, with the ticket */
    char *text;               /* id, NUL, what was queued, NUL; owned */
    size_t text_cap;
    const char *queued; /* in text */
    char *json;         /* the task for programs; owned, or NULL */
    char *locked;       /* why it cannot be decrypted; owned, or NULL */
    int64_t lacked_key; /* of its arguments, state or signal; 0: none */
    char traceparent[TRACEPARENT_LEN + 1];
    struct held_parents parents;
    struct {                  /* RUNNING, of a function that collects */
        struct gathering *in; /* NULL: it is not */
        int at;               /* its index there */
        int64_t mono_ms;      /* when it joined */
        int64_t n_news;       /* of the call, as last published */
    } gathered;
    struct held_step step;
    int is_cast;          /* a run of a broadcast */
    int is_stopping;      /* stop_task was called for it */
    int is_lost;          /* not ours any more: free it when its run ends */
    int is_released;      /* the worker leaves: release it when its run ends */
    int is_killed;        /* and it was told to end at once */
    int64_t live_ms;      /* publish its output so often; 0: at its end */
    int64_t live_mono_ms; /* when next */
    /* HELD_DONE: */
    int lacks_zone;          /* it is released for a worker that has its zone */
    int is_missed;           /* its cron run is too late, and is left out */
    char status[STATUS_LEN]; /* the words for report; "": release it */
    char release[64];        /* ticket and reason for release; "": no reason */
    char *payload;           /* JSON for report; owned, or NULL */
    size_t payload_len;
    int is_undated;      /* its next run has no date yet: the report waits */
    struct doubt *doubt; /* the report waits, see held/common_signal.c; owned,
                             or NULL */
};

struct held_list {
    struct held *first, *last;
    int n;
};

struct held_tasks {
    struct held_list in[HELD_LISTS]; /* by state */
    int n;                           /* in all states but OVERSTAYED */
    int suspects;  /* that were lost with a worker, and may end this one */
    int casts;     /* runs of broadcasts, in hand or asked for */
    int slotless;  /* of these, running programs: they take no slot */
    int n_live;    /* RUNNING ones whose output is published */
    int n_undated; /* DONE ones without a date */
    int n_doubted; /* DONE ones with a doubt */
    int n_unsaved; /* RUNNING and DONE ones with a state to save */
    int64_t undated_mono_ms; /* when to look for dates again */
    struct held *spare;      /* kept for the next tasks; by next */
    int n_spare;
    struct gathering *gatherings; /* owned, a list */
    int n_gatherings;             /* each takes a slot */
    int n_uncalled;               /* of these, whose call has not begun */
    int n_gathered;               /* their tasks, which take none */
};

/* The time zone that the worker has last found missing: held/zones.c. */
struct missing_zone {
    char name[ZONE_NAME_LEN + 1];
    int64_t look_mono_ms;  /* when to look for it again; 0: none is missing */
    int64_t avoid_mono_ms; /* until then it takes no task that is parked for its
                              zone; 0: it takes them */
};

/* ---- Groups: calls/groups.c ---------------------------------------------- */

enum group_stay {
    GROUP_SERVED,
    GROUP_LEAVING, /* the configuration dropped it: its runs are finished */
    GROUP_GONE     /* Redis knows that we left it; it may come back */
};

/* A group, or a part of one. */
struct worker_group {
    char name[STINT_NAME_LEN + 1];  /* the part's, for Redis */
    char shown[STINT_NAME_LEN + 1]; /* the group's, for people and programs */
    struct worker *worker;
    struct worker_group *head; /* part 0 of the group */
    enum group_stay stay;
    int64_t leave_mono_ms; /* LEAVING since */

    /* Due tasks. Of the workers that wait, Redis wakes one by a marker, which
     * says when the next task is due. Who took it must pass it on. */
    int is_hungry;           /* there may be due tasks */
    int has_marker;          /* we took the marker */
    int has_function_marker; /* that of tasks which were set aside */
    int has_passed_on;       /* LEAVING: and gave it back */
    int has_casts;           /* runs of broadcasts wait for us */
    int has_more;            /* the last assign was full, and there is more */
    int64_t due_mono_ms;     /* when the next task is due; INT64_MAX: unknown */
    struct {
        int n;                       /* tasks it asked for */
        int may_be_suspect;          /* it may bring a suspect */
        int casts;                   /* runs of broadcasts it may bring */
        struct config *config;       /* with its functions */
        struct gathering *gathering; /* that it is to fill, or NULL */
    } asks[ASSIGNING_MAX];           /* assigns under way, the oldest first */
    int assigning;                   /* how many of them */
    int sending; /* offers, starts, reports and releases under way */
    struct {
        int weight;  /* how often the configuration names the group */
        int credit;  /* see decide/share.c; as the next two, of part 0 */
        int n_parts; /* that want slots */
        int turn;    /* the part that is next */
        int slots;   /* to be filled from this part now */
    } share;

    struct { /* a slot for the next task that is queued: calls/offer.c */
        enum { OFFER_NONE, OFFER_OPEN, OFFER_CLOSING } stage;
        int64_t number;    /* of the last one */
        int64_t mono_ms;   /* when it began, or ended */
        int has_functions; /* Redis knows those of our configuration */
        int was_named;     /* it was told those of some configuration */
        int is_denied;     /* our Redis user may not offer */
    } offer;

    /* The lease, which heartbeats renew. */
    int has_lease;
    int had_lease;          /* so a missing one was lost */
    int is_beating;         /* a heartbeat is under way */
    int is_nudged;          /* send one now: somebody has news for us */
    int is_parting;         /* the one under way is the last */
    int must_list;          /* the next one lists what we hold */
    int is_listing;         /* the one under way does */
    int n_lists;            /* so many in a row did */
    int64_t heard_us;       /* Redis's clock in the last reply; 0: none */
    int64_t leased_mono_ms; /* when the last one that renewed it was sent */
    int64_t sent_mono_ms;   /* when the one under way was sent */
    int64_t pause_mono_ms;  /* a call failed: no heartbeat before, and so
                                nothing else */
    int64_t redis_off_us;   /* Redis's clock - ours, a little less by the way
                                of the reply; 0: unknown */

    struct {             /* for drain */
        int is_asked;    /* stats are under way */
        int64_t left;    /* tasks that may run; -1: unknown */
        int64_t waiting; /* tasks that depend on others */
        int64_t ended;   /* how many have ended, ever */
        int64_t unknown; /* tasks of functions that no worker knows */
    } count;
};

struct served_groups {
    struct worker_group *at; /* owned; they never move */
    int n;                   /* at most SERVED_MAX */
    int report_turn;         /* who reports first */
    int cast_turn;           /* who asks for broadcasts first */
};

/* ---- Redis: calls/ ------------------------------------------------------- */

struct worker_redis {
    struct script_caller *caller; /* borrowed */
    int is_connected;
    int is_cluster;          /* groups may live at different primaries */
    int sending;             /* reports and releases under way */
    int publishing;          /* calls with live output under way */
    int64_t parents_mono_ms; /* no call for parents or states before */
    struct script_meter meter;
};

/* A connection that blocks for groups that one command can name. */
struct worker_wait {
    struct worker *worker;
    struct script_caller *caller; /* borrowed */
    int for_work;                 /* 1: for markers, 0: for signals */
    int for_fleet;                /* 1: for the fleet's signals, too */
    int first, n;                 /* the groups; n may be 0, or -1: all */
    int is_connected;
    int is_waiting;        /* BZPOPMIN is under way */
    int no_suspects;       /* it does not wait for suspects */
    int no_parked;         /* nor for parked tasks: held/zones.c */
    int is_dropped;        /* we have ended it ourselves */
    int64_t sent_mono_ms;  /* when it was sent */
    int64_t block_ms;      /* and for how long it may block */
    int64_t again_mono_ms; /* after an error: not before */
    int64_t rest_mono_ms;  /* after a hand-over: not before, unless we offer */
    int64_t away_mono_ms;  /* since when it is not connected; 0: unknown */
    /* calls/unwoken.c */
    int n_failed;           /* calls in a row */
    struct stint_err why;   /* they failed */
    int64_t missed_mono_ms; /* a heartbeat found something for the call under
                               way; 0: none has */
};

struct wakeups {
    struct worker_wait *at; /* owned; they never move */
    int n;
    int is_apart;         /* each group has connections of its own */
    int64_t poll_mono_ms; /* calls/unwoken.c: the next look for tasks */
};

/* The fleet, as far as this worker knows: calls/fleet_heartbeat.c. */
struct worker_fleet {
    int is_known;         /* it has answered: we know all parts of our groups */
    int is_leader;        /* our reaper looks after all groups */
    int is_beating;       /* its heartbeat is under way */
    int64_t due_mono_ms;  /* the next one */
    int64_t last_command; /* number of the last one that we obeyed */
    int64_t heard_redis_ms; /* Redis's clock in its last answer */
    int64_t data_lost_ms;   /* the same when it had forgotten us; 0: never */
    int must_declare;       /* our processes have to declare again */
};

/* A look for workers with our function names in other modules:
 * calls/namesakes.c. */
struct namesakes {
    int64_t due_mono_ms; /* the next page */
    int is_asking;
    int has_found;
    int has_other_code;    /* this look has seen it in a module of ours */
    int64_t other_wall_ms; /* all looks have since then; 0: the last has not */
    char cursor[64];       /* of fleet_list; "": the first page */
    int64_t n_workers, bytes; /* of their records, so far */
};

/* What people see of a worker: calls/record.c. */
struct worker_record {
    char shown[STINT_NAME_LEN + 1]; /* its name without the incarnation */
    char host[65];
    int64_t pid;
    int64_t started_wall_ms;
    int64_t n_runs, n_failed;
    int64_t reconnects, leases_lost;
    int64_t run_lost_ms;  /* when a run was last taken away, by Redis's clock */
    double (*load)(void); /* of the host; NULL: unknown */
    int64_t (*rss_kb)(void); /* our memory; NULL: unknown */
};

/* ---- Decisions: decide/ -------------------------------------------------- */

/* decide/drain.c */
struct drain {
    int is_wanted; /* end when nothing is left to do */
    enum { DRAIN_RESTS, DRAIN_COUNTS, DRAIN_LOOKS } stage;
    int64_t next_mono_ms;  /* RESTS: until then */
    int64_t quiet_mono_ms; /* looks have found nothing since; 0: the last one
                               did */
    int64_t ended;         /* so many tasks had ended then */
    int is_denied;         /* our Redis user may not call awaited */
    /* LOOKS: for whom do the waiting tasks of our groups wait? */
    int is_asking;  /* a call is under way */
    int group;      /* the group that is asked */
    int64_t at;     /* and from which task on */
    json_t *refs;   /* a list of GROUP/ID that are waited for; owned */
    json_t *seen;   /* the same, as keys */
    size_t n_asked; /* of refs */
    int has_moving; /* one of them may end */
};

/* How many tasks to take. */
struct worker_slots {
    int prefetch;           /* tasks to hold beside those that run */
    int64_t called_mono_ms; /* when the last tick could call Redis */
    int never_offers;       /* in the testing mode tasks wait until it runs */
    int follow_min;         /* FOLLOW_MIN, or fewer in the simulator */
    int ahead;              /* tasks to take beyond the slots, where C functions
                              take microseconds */
    int64_t rate_mono_ms;   /* since when n_ended counts */
    int n_ended;
};

/* What executors can start, where that is less than the free slots:
 * decide/rooms.c. */
struct worker_rooms {
    int is_tight; /* 0: every function can fill the slots; the rest is unused */
    int widest;   /* the most room of a function; ROOM_DOWN: all are down */
    int narrowest; /* the least room above 0; 0: none has room */
    int n_full;    /* functions with no room, but not down */
    int n_down;
    int least;     /* the next assign names functions with so much room */
    int n_wide;    /* assigns in a row that left out functions with room */
    int took_wide; /* the last task was of a function with the most room */
    int64_t look;
    int64_t rest_mono_ms; /* no wait for work before */
};

/* max_empty_runs: end after so many looks that found nothing. */
struct worker_empty {
    int max; /* 0: never */
    int n;
    int64_t mono_ms; /* the next look */
    int64_t n_runs;  /* record.n_runs at the last one */
};

enum worker_phase {
    WORKER_ACTIVE,
    WORKER_TERMINATING, /* takes nothing new */
    WORKER_LEAVING,     /* its last heartbeats are under way */
    WORKER_GONE
};

/* decide/stop.c */
struct worker_stop {
    int n_asked; /* how often stop was asked for; 2: at once */
    enum worker_phase phase;
    int64_t mono_ms;   /* when the first came */
    int is_patient;    /* its runs may take as long as they need */
    int64_t grace_ms;  /* the longest of the runs that it has cancelled */
    int is_deserted;   /* the application that it serves is gone */
    int has_passed_on; /* our markers went to others */
    int is_spent;      /* it ends as all slots are lost to functions that do
                           not return */
    int is_overloaded; /* it ends as its groups have over SERVED_MAX parts */
};

/* ---- The worker ---------------------------------------------------------- */

struct worker_times {
    int64_t heartbeat_ms;
    int64_t lease_ms;
    int64_t shutdown_ms; /* for runs, from stop to their cancel */
    int64_t grace_ms;    /* from a cancel to the kill */
};

struct worker_clock {
    int64_t (*mono_ms)(void);
    int64_t (*mono_us)(void); /* the same clock */
    int64_t (*wall_ms)(void); /* since the epoch; for people only */
    int64_t redis_off_us;     /* as in worker_group, of whoever answered last */
};

/* Who drives the worker: an event loop (loop.c), a test (testing.c), the
 * simulator. */
struct worker_driver {
    void (*want_tick)(void *arg); /* see worker_wake */
    /* Gives the wait a caller. NULL: it has one. */
    int (*open_wait)(struct worker_wait *wait, void *arg,
                     struct stint_err *err);
    /* Did our other processes get SIGTERM or SIGINT? NULL: unknown. */
    int (*is_signalled)(void *arg);
    void *arg;
};

struct worker {
    char name[WORKER_NAME_LEN + 1]; /* with the incarnation: STINT_WORKER */
    struct config *config;          /* borrowed; new runs go by it */
    const struct log *log;          /* borrowed */
    int log_runs;                   /* log the start and the end of each */
    enum echo_mode log_output;      /* of functions that do not say */
    int is_disabled;                /* it takes nothing new */
    int64_t reload_mono_ms;         /* when SIGHUP last came; 0: never */
    struct keyring keys;            /* of STINT_KEY_FILE, as last read */
    struct worker_driver driver;
    struct worker_clock clock;
    struct worker_times times;
    struct worker_redis redis;
    struct wakeups wakeups;
    struct served_groups groups;
    struct worker_fleet fleet;
    struct namesakes namesakes;
    struct reaper reaper;
    struct worker_record record;
    struct troubles troubles;
    struct held_tasks held;
    struct step_calls steps;
    struct missing_zone missing_zone;
    struct worker_slots slots;
    struct worker_rooms rooms;
    struct worker_empty empty;
    struct drain drain;
    struct worker_stop stop;
};

/* Asks for a tick soon. */
static inline void worker_wake(const struct worker *w)
{
    w->driver.want_tick(w->driver.arg);
}

/* Does it take nothing new? Then broadcasts leave it out. */
int worker_rests(const struct worker *w);
/* ACTIVE, DISABLED, TERMINATING or KILLED. */
const char *worker_status(const struct worker *w);
/* Slots that runs have, and keep for now. */
int worker_used_slots(const struct worker *w);
/* Slots that offers keep. */
int worker_offered_slots(const struct worker *w);
/* Slots that offers and assigns under way may fill. */
int worker_asked_slots(const struct worker *w);
/* How many tasks, and how many runs of broadcasts, may be asked for. */
int worker_free_slots(const struct worker *w);
int worker_free_casts(const struct worker *w);
/* Redis's clock, as far as we know it: ms since the epoch. */
int64_t worker_redis_ms(const struct worker *w);
/* When the group's Redis reaches that time, by our clock. Rounded up: who asks
 * too early asks twice. */
int64_t worker_group_mono_ms(const struct worker_group *g, int64_t redis_ms);

#endif
