/* SPDX-License-Identifier: MIT */
/* What a worker knows. The code that uses it has three layers. Each calls the
 * ones below it, and never one above:
 *
 *     decide/   decides what is due, in worker_tick. The time is an argument.
 *     calls/    talks to Redis, with one function a call and one a reply.
 *     held/     keeps the held tasks, and has executors (run/) run them.
 *
 * This header is below all three. A reply or the end of a run only stores its
 * news here, and asks for a tick (worker_wake). The tick decides.
 *
 * A time that ends in _mono_ms is one of the monotonic clock. */
#ifndef STINT_WORKER_WORKER_H
#define STINT_WORKER_WORKER_H

#include <stdint.h>

#include "bounds.h"
#include "config/config.h"
#include "host_note.h"
#include "reaper.h"
#include "redis/script.h"
#include "run/executor.h"
#include "step_calls.h"
#include "stream.h"
#include "task/task.h"
#include "text/buf.h"
#include "text/log.h"
#include "time/zone.h"
#include "trouble.h"

#define WORKER_NAME_LEN STINT_NAME_LEN
/* How long Redis may need to notice that a wait has ended. */
#define UNBLOCK_MS    20
#define ASSIGNING_MAX 2 /* the most assigns of a group at once */
#define LIST_NAME_CAP 16
#define FOLLOW_MIN    100 /* free slots that justify a second assign */
/* What a task adds to share.used at the weight 1. Each weight up to 16 divides
 * it. */
#define SHARE_UNIT INT64_C(720720)

struct gathering;
struct worker;
struct worker_group;

/* ---- Held tasks: held/ --------------------------------------------------- */

enum held_state {
    /* It is prefetched or waits for a process, and Redis does not count it as
     * running. */
    HELD_ASSIGNED,
    /* It waits for the verb start, or for its state or its parents' results. */
    HELD_STARTING,
    HELD_RUNNING, /* An executor has it. */
    HELD_DONE,    /* It waits to be reported or released. */
    HELD_SENT,    /* Its report or release is under way. */
    HELD_N,
    /* Its run is over, but its function has not returned. It keeps its slot,
     * and is not counted in held_tasks.n. */
    HELD_OVERSTAYED = HELD_N,
    HELD_LISTS
};

#define TRACEPARENT_LEN 55 /* 00-(32 hex)-(16 hex)-(2 hex) */
#define STATUS_LEN      96

/* How far the worker is with loading the results of a task's parents
 * (calls/parent_results.c). Before that, `stage` serves for loading the task's
 * state (calls/state.c). */
struct held_parents {
    int64_t lacked_key; /* a key that a result needs and we lack, or 0 */
    enum { PARENTS_KNOWN, PARENTS_WANTED, PARENTS_ASKED } stage;
    int n_calls;  /* calls that wait for their replies */
    size_t given; /* bytes of results so far */
    /* For each parent with a large result, an object with its "part", "id",
     * "digest" and "bytes", and later its "text". It is owned, or NULL. */
    struct json_t *large;
    struct large_value *loading; /* the next of these; owned, or NULL */
    size_t withheld;             /* bytes that the last calls had no room for */
    /* A parent was not found, so the fleet was asked again for its groups and
     * parts. */
    int has_doubted;
    /* In how many groups of the fleet we have looked for parents that name no
     * group. With 0, we have looked only in the task's own. */
    int n_groups;
};

/* The saved state of a task, and its steps: held/step.c, calls/state.c. */
struct held_step {
    /* An object with "state" and "signal" for the run. It is owned, or NULL. */
    json_t *given;
    /* The last state, until Redis has it. The report waits for that. It is
     * owned, or NULL. */
    char *unsaved;
    int64_t n_saves; /* how many states this run has saved */
    int continues;   /* The run has ended as CONTINUED. */
    int is_saving;   /* A call of save_state is under way. */
    /* The calls for a workflow's steps, or NULL before the first. */
    struct step_caller *caller;
    /* The values that the run emits, or NULL before the first. */
    struct run_stream *stream;
    int64_t n_before_save; /* how many it had emitted before its last state */
};

/* A task that this worker holds, from the reply of assign until Redis has its
 * report. */
struct held {
    /* What executors see. It must be the first member, because they hand it
     * back. */
    struct run run;
    struct held *prev, *next; /* in the list of its state */
    enum held_state state;
    struct worker_group *group;
    struct config *config; /* the configuration under which it runs */
    const struct task_type *type;
    struct task_state record; /* as assigned, with the ticket */
    /* The id and what was queued, each ended by a NUL. It is owned. */
    char *text;
    size_t text_cap;
    const char *queued; /* points into `text` */
    char *json;         /* the task for programs; owned, or NULL */
    char *locked;       /* why it cannot be decrypted; owned, or NULL */
    /* A key that its arguments, state or signal need and we lack, or 0. */
    int64_t lacked_key;
    char traceparent[TRACEPARENT_LEN + 1];
    struct held_parents parents;
    struct { /* This is for a RUNNING task whose function collects. */
        struct gathering *in; /* NULL for any other task */
        int at;               /* its index there */
        int64_t mono_ms;      /* when it joined */
        int64_t n_news;       /* how much of the call's news is published */
    } gathered;
    struct held_step step;
    int is_cast;     /* It is a run of a broadcast. */
    int is_stopping; /* stop_task was called for it. */
    /* Redis has taken it from us, so it is freed when its run ends. */
    int is_lost;
    int is_released; /* It is released instead of reported when its run ends. */
    int is_killed;   /* Its executor was told to end it at once. */
    int follows_lost_run; /* It waits as held_follows_lost_run says. */
    int has_begun;        /* It has been RUNNING. */
    /* While its report waits for a function that overstays, this is the task in
     * HELD_OVERSTAYED that has the function. Otherwise it is NULL. */
    struct held *awaited;
    int has_told_wait; /* Redis has heard of that wait. */
    /* How often its output is published. With 0, that happens only at its
     * end. */
    int64_t live_ms;
    int64_t live_mono_ms; /* when that is due next */
    int64_t run_mono_ms;  /* when it began to be ASSIGNED, and then RUNNING */
    /* The rest is for a task in HELD_DONE. */
    int lacks_zone; /* It is released for a worker that has its time zone. */
    int is_missed;  /* The run of its schedule is left out. */
    /* The words for the verb report. If this is "", the task is released. */
    char status[STATUS_LEN];
    char *limits;      /* the record's field `limits`; owned, or NULL */
    char *limit_words; /* what follows the status about limits, or NULL */
    struct held_stores *stores; /* held/sessions.c; owned, or NULL */
    /* The ticket and the reason for the verb release, or "" without a
     * reason. */
    char release[64];
    char *payload; /* JSON for report; owned, or NULL */
    size_t payload_len;
    /* The result to which the payload refers. It is owned, or NULL. */
    struct large_value *large_result;
    /* The time of its next run is not known yet, so the report waits. */
    int is_undated;
    /* If this is not NULL, the report waits: see held/common_signal.c. It is
     * owned. */
    struct doubt *doubt;
};

struct held_list {
    struct held *first, *last;
    int n;
};

struct held_tasks {
    struct held_list in[HELD_LISTS]; /* by state */
    int n;                           /* in all states but OVERSTAYED */
    int n_lost;    /* runs that go on, although Redis has taken their tasks */
    int suspects;  /* tasks that may have killed a worker */
    int casts;     /* runs of broadcasts that we hold or have asked for */
    int slotless;  /* those of them that run as programs, and take no slot */
    int n_live;    /* RUNNING tasks whose output is published */
    int n_undated; /* DONE tasks with is_undated */
    int n_doubted; /* DONE tasks with a doubt */
    int n_unsaved; /* RUNNING and DONE tasks with a state to save */
    int64_t undated_mono_ms; /* when to try the undated tasks again */
    struct held *spare;      /* a list of memory for the next tasks */
    int n_spare;
    struct gathering *gatherings; /* an owned list */
    int n_gatherings;             /* Each of them takes a slot. */
    int n_uncalled;               /* those whose call has not begun */
    int n_gathered;               /* their tasks, which take no slots */
};

/* The time zone that the worker has last found missing: held/zones.c. */
struct missing_zone {
    char name[ZONE_NAME_LEN + 1];
    /* When to look for it again, or 0 if no zone is missing. */
    int64_t look_mono_ms;
    /* Until then, the worker takes no task that is parked for its zone. With 0,
     * it takes them. */
    int64_t avoid_mono_ms;
};

/* ---- Groups: calls/groups.c ---------------------------------------------- */

enum group_stay {
    GROUP_SERVED,
    GROUP_LEAVING, /* The configuration has dropped it, and its runs finish. */
    /* Redis knows that we have left it. A reload may bring it back. */
    GROUP_GONE
};

/* A group, or a part of one. */
struct worker_group {
    char name[STINT_NAME_LEN + 1]; /* the name of the part, for Redis */
    /* The name of the group, for people and programs. */
    char shown[STINT_NAME_LEN + 1];
    struct worker *worker;
    struct worker_group *head; /* part 0 of the group */
    /* These matter if each group needs connections of its own: calls/wakeups.c. */
    int is_unwaited; /* It gets none, so only heartbeats tell of its tasks. */
    int first_wait; /* the index of its two connections; 0 for the first group */
    enum group_stay stay;
    int64_t leave_mono_ms; /* when it began to be GROUP_LEAVING */

    /* These are about due tasks. Redis wakes one of the waiting workers by a
     * marker, which says when the next task is due. The worker that has taken
     * the marker must pass it on. */
    int is_hungry;           /* There may be due tasks. */
    int has_marker;          /* We have taken the marker. */
    int has_function_marker; /* We have taken a marker of parked tasks. */
    int has_passed_on;       /* We leave, and have passed the marker on. */
    int has_others;          /* The last heartbeat has seen other workers. */
    int has_idle;            /* One of them runs nothing. */
    /* We have missed no broadcast up to this time of Redis, in ms. */
    int64_t cast_ms;
    int has_casts; /* Runs of broadcasts wait for us. */
    int has_more;  /* The last assign was full, and has left tasks. */
    /* A task that we had prefetched has gone back: see assigned_lose. */
    int lost_prefetched;
    /* When the last assign's tasks were due, or INT64_MAX if it left none. */
    int64_t due_mono_ms;
    /* Redis relies on us to call assign at this time: base/markers.lua. */
    struct {
        int64_t redis_ms; /* 0 if there is no alarm */
        int64_t mono_ms;
        int is_shared; /* We have asked again for a second worker to get it. */
    } alarm;
    struct {
        int n; /* how many tasks it asks for */
        int64_t sent_mono_ms;
        int may_be_suspect;    /* It may bring a suspect. */
        int casts;             /* How many runs of broadcasts it may bring. */
        struct config *config; /* the one whose functions it names */
        struct gathering *gathering; /* the one that it is to fill, or NULL */
    } asks[ASSIGNING_MAX];           /* the assigns under way, oldest first */
    int assigning;                   /* how many of these there are */
    int sending; /* offers, starts, reports and releases under way */
    struct {
        int weight; /* how often the configuration names the group */
        /* See decide/share.c. Only those of part 0 count for these three. */
        int64_t used, planned;
        int64_t turn; /* groups.n_turns when the group last brought tasks */
        int64_t part_turn;   /* the same for this part */
        int slots, prefetch; /* how many tasks this part is to ask for now */
    } share;

    /* An offer keeps a slot for the next task that is queued: calls/offer.c. */
    struct {
        enum { OFFER_NONE, OFFER_OPEN, OFFER_CLOSING } stage;
        int64_t number;  /* that of the last offer */
        int64_t mono_ms; /* when it began or ended */
        /* Redis knows the functions of our present configuration. */
        int has_functions;
        int n_naming; /* calls under way that name them */
        /* The list in which Redis last put them (base/lists.lua), or "". */
        char list[LIST_NAME_CAP];
        int has_modules; /* It knows their modules, too. */
        int had_modules; /* We have ever named one. */
        int is_denied;   /* Our Redis user may not offer. */
    } offer;

    /* The options of our functions: calls/functions.c. */
    struct {
        int are_sent; /* for our present configuration and lease */
        int n_calls;  /* under way */
    } functions;

    /* The lease, which heartbeats renew. */
    int has_lease;
    /* We have had a lease, so if Redis has none now, we have lost it. */
    int had_lease;
    int is_beating;           /* A heartbeat is under way. */
    int is_renewing;          /* One is, on the spare connection. */
    int64_t renewing_mono_ms; /* when that one was sent */
    int is_nudged;  /* Redis has news for us, so a heartbeat is due at once. */
    int is_parting; /* The heartbeat under way is the last. */
    int must_list;  /* The next heartbeat lists what we hold. */
    int is_listing; /* The heartbeat under way has such a list. */
    int n_lists;    /* how many in a row have had one */
    int64_t heard_us; /* Redis's time in the last reply, or 0 */
    /* When we sent the last heartbeat that renewed the lease. */
    int64_t leased_mono_ms;
    int64_t sent_mono_ms; /* When we sent the heartbeat that is under way. */
    /* A call has failed, so we call this group no sooner than then. */
    int64_t pause_mono_ms;
    /* Redis's clock minus ours, or 0 if that is not known. It is too small by
     * the time that the reply took. */
    int64_t redis_off_us;

    struct {             /* what --drain has counted */
        int is_asked;    /* A call of stats is under way. */
        int64_t left;    /* tasks that may run, or -1 if unknown */
        int64_t waiting; /* tasks that depend on others */
        int64_t ended;   /* how many have ended, ever */
        int64_t unknown; /* tasks of functions that no worker knows */
    } count;
    int has_unset_limits; /* The last heartbeat has said so. */
};

struct served_groups {
    struct worker_group *at; /* An owned array, whose elements never move. */
    int n;                   /* at most SERVED_MAX */
    int report_turn;         /* the group that reports first */
    int cast_turn;           /* the group that asks for broadcasts first */
    int64_t n_turns;         /* how many assigns have brought tasks */
    int64_t used;            /* No group's share.used is below this. */
};

/* ---- Redis: calls/ ------------------------------------------------------- */

struct worker_redis {
    struct script_caller *caller; /* borrowed */
    int is_connected;
    int is_cluster; /* Groups may live at different primaries. */
    int sending;    /* reports and releases under way */
    int publishing; /* calls with live output under way */
    /* We ask for parents or states no sooner than then. */
    int64_t parents_mono_ms;
    struct script_meter meter;
};

/* What the worker does about a slow link to Redis: calls/slow_link.c. */
struct slow_link {
    /* The most tasks that may be on their way to us, or 0 for any number. */
    int most;
    int64_t spare_mono_ms; /* until when the spare connection stays, or 0 */
    int64_t again_mono_ms; /* After an error, it rests until then. */
    int64_t fleet_mono_ms; /* when it may next carry a heartbeat to the fleet */
};

/* A connection that blocks until Redis has a marker or a signal for the worker.
 * It serves as many groups as one command can name. */
struct worker_wait {
    struct worker *worker;
    struct script_caller *caller; /* borrowed */
    int for_work;  /* It waits for markers, or with 0 for signals. */
    int for_fleet; /* It also waits for the fleet's signals. */
    int first, n; /* The indexes of its groups. n may be 0, and -1 means all. */
    int is_connected;
    int is_waiting;  /* BZPOPMIN is under way. */
    int no_suspects; /* It does not wait for suspects. */
    int no_parked;   /* It does not wait for parked tasks: see held/zones.c. */
    int is_dropped;  /* We have ended the call ourselves. */
    int turn;        /* which of its groups the next call names first */
    int64_t sent_mono_ms; /* when the call was sent */
    int64_t block_ms;     /* how long the call may block */
    /* After an error, it waits again no sooner than then. */
    int64_t again_mono_ms;
    /* After a hand-over, it waits again no sooner than then, unless we
     * offer. */
    int64_t rest_mono_ms;
    /* When the connection was lost, or 0 if that is not known. */
    int64_t away_mono_ms;
    /* The rest is for calls/unwoken.c. */
    int n_failed;         /* how many calls in a row have failed */
    struct stint_err why; /* the error of those calls */
    /* When a heartbeat found news that should have woken the call under way, or
     * 0. */
    int64_t missed_mono_ms;
};

struct wakeups {
    struct worker_wait *at; /* An owned array, whose elements never move. */
    int n;
    int is_apart;         /* Each group has connections of its own. */
    int64_t poll_mono_ms; /* When calls/unwoken.c polls for tasks next. */
};

/* The fleet, as far as this worker knows: calls/fleet_heartbeat.c. */
struct worker_fleet {
    int is_known;   /* It has answered, so we know all parts of our groups. */
    int is_leader;  /* Our reaper is elected. */
    int is_beating; /* A heartbeat to it is under way. */
    int64_t due_mono_ms;    /* when the next heartbeat is due */
    int64_t last_command;   /* the number of the last one that we obeyed */
    int64_t heard_redis_ms; /* Redis's clock in its last answer */
    /* Redis's time when we noticed that it had lost our record, or 0. */
    int64_t data_lost_ms;
    int must_declare; /* Our processes have to declare their schedules again. */
    struct host_note note;
    int64_t sent_mono_ms; /* when the last heartbeat was sent */
    int64_t skew_ms;      /* how far our clock is ahead of Redis's, at least */
};

/* A search for workers that have our function names in other modules:
 * calls/namesakes.c. */
struct namesakes {
    int64_t due_mono_ms; /* when to read the next page */
    int is_asking;
    int has_found;
    /* This search has seen other code in a module of ours. */
    int has_other_code;
    /* Since when each search has seen other code, or 0 if the last has not. */
    int64_t other_wall_ms;
    char cursor[64]; /* for fleet_list; "" at the first page */
    /* The number and size of the records that it has read. */
    int64_t n_workers, bytes;
};

/* What people see of a worker: calls/record.c. */
struct worker_record {
    char shown[STINT_NAME_LEN + 1]; /* its name without the incarnation */
    char host[65];
    int64_t pid;
    int64_t started_wall_ms;
    int64_t n_runs, n_failed;
    int64_t reconnects, leases_lost;
    /* Why the worker ends without having loaded its tasks, or "". */
    char load_error[TROUBLE_BYTES_MAX + 1];
    int64_t run_lost_ms;  /* when a run was last taken away, by Redis's clock */
    double (*load)(void); /* Returns the host's load. It may be NULL. */
    int64_t (*rss_kb)(void); /* Returns our memory. It may be NULL. */
};

/* ---- Decisions: decide/ -------------------------------------------------- */

/* decide/drain.c */
struct drain {
    int is_wanted;         /* The worker ends when nothing is left to do. */
    int64_t began_mono_ms; /* when the worker has started */
    enum { DRAIN_RESTS, DRAIN_COUNTS, DRAIN_LOOKS } stage;
    int64_t next_mono_ms; /* when DRAIN_RESTS ends */
    /* Since when the looks have found nothing, or 0 if the last one has found
     * something. */
    int64_t quiet_mono_ms;
    int64_t ended; /* how many tasks had ended by then */
    int is_denied; /* Our Redis user may not call awaited. */
    /* The rest is for DRAIN_LOOKS, which finds out what the waiting tasks of
     * our groups wait for. */
    int is_asking;  /* A call is under way. */
    int group;      /* the group that is asked */
    int64_t at;     /* the task of that group with which the call begins */
    json_t *refs;   /* The awaited tasks, as an owned list of GROUP/ID. */
    json_t *seen;   /* an object that has the same texts as keys */
    size_t n_asked; /* how many of `refs` we have asked about */
    int has_moving; /* One of the awaited tasks may still end. */
};

/* How many tasks to take. */
struct worker_slots {
    int prefetch;           /* tasks to hold beside those that run */
    int64_t called_mono_ms; /* when the last tick could call Redis */
    /* In the testing mode, tasks wait until the test runs the worker. */
    int never_offers;
    int follow_min; /* FOLLOW_MIN, or fewer in the simulator */
    /* How many tasks to take beyond the slots, while runs end quickly. */
    int ahead;
    int gathers_long; /* See decide/pace.c. */
    int long_ahead;   /* the tasks of two long lulls */
    /* ASSIGNED tasks wait until they can begin at once. Tasks taken ahead would
     * overtake them, so none are. */
    int is_held_back;
    /* Prefetched tasks have gone back, and no quick run has ended since. */
    int are_slow;
    int64_t rate_mono_ms; /* when n_ended began to count */
    int n_ended;
    int n_brief; /* those of n_ended that took under half of WAIT_MS */
};

/* What the executors can start, if that is less than the free slots:
 * decide/rooms.c. */
struct worker_rooms {
    /* If this is 0, every function can fill the slots, and the rest is
     * unused. */
    int is_tight;
    /* The most room that a function has, which may be ROOM_BACK or ROOM_DOWN. */
    int widest;
    int narrowest; /* The least room above 0, or 0 if no function has room. */
    int n_full;    /* functions that have no room, but are not down */
    int n_down;
    int n_starting; /* functions whose processes are all still loading */
    int is_growing; /* A process is on its way, and has not taken long. */
    int ready; /* The least `ready` of all functions, also if is_tight is 0. */
    /* The next assign names the functions with at least this room. */
    int least;
    /* How many assigns in a row have left out functions with room. */
    int n_wide;
    /* The last assign has brought a task of a function with the most room. */
    int took_wide;
    int64_t look;
    int64_t rest_mono_ms; /* the latest rest_mono_ms of a function */
};

/* For max_empty_runs: the worker ends after `max` looks that have found
 * nothing. */
struct worker_empty {
    int max; /* 0 means never. */
    int n;
    int64_t mono_ms; /* when to look next */
    int64_t n_runs;  /* record.n_runs at the last look */
    int was_loading; /* A child was loading at the last tick. */
};

enum worker_phase {
    WORKER_ACTIVE,
    WORKER_TERMINATING, /* It takes no new tasks. */
    WORKER_LEAVING,     /* Its last heartbeats are under way. */
    WORKER_GONE
};

/* decide/stop.c */
struct worker_stop {
    /* How often it was asked to stop. From 2 on, it stops at once. */
    int n_asked;
    enum worker_phase phase;
    int64_t mono_ms; /* when it was first asked */
    int is_patient;  /* Its runs may take as long as they need. */
    /* The longest grace period of the runs that it has cancelled. */
    int64_t grace_ms;
    int is_deserted;   /* The application that it serves is gone. */
    int has_passed_on; /* It has passed its markers on. */
    /* It ends because functions that do not return have all its slots. */
    int is_spent;
    /* It ends because its groups have more than SERVED_MAX parts. */
    int is_overloaded;
};

/* ---- The worker ---------------------------------------------------------- */

struct worker_times {
    int64_t heartbeat_ms;
    int64_t lease_ms;
    int64_t shutdown_ms; /* from the request to stop to the cancel of runs */
    int64_t grace_ms;    /* from a cancel to the kill */
};

struct worker_clock {
    int64_t (*mono_ms)(void);
    int64_t (*mono_us)(void); /* the same clock */
    int64_t (*wall_ms)(void); /* since the epoch; for people only */
    /* As in worker_group, but from the last reply of any group. */
    int64_t redis_off_us;
};

/* What drives the worker: an event loop (loop.c), a test (testing.c) or the
 * simulator. */
struct worker_driver {
    void (*want_tick)(void *arg); /* see worker_wake */
    /* Gives the wait a script_caller. This is NULL if each wait has one
     * already. */
    int (*open_wait)(struct worker_wait *wait, void *arg,
                     struct stint_err *err);
    /* Opens or closes the spare connection. Returns its caller if it is ready,
     * and otherwise NULL. This is NULL if the driver has no such connection. */
    struct script_caller *(*spare)(int is_wanted, void *arg);
    /* See guard_signalled_ms. This is NULL if the driver has no guard. */
    int64_t (*signalled_ms)(void *arg);
    void *arg;
};

struct worker {
    /* Its name with the incarnation, as in STINT_WORKER. */
    char name[WORKER_NAME_LEN + 1];
    struct config *config;     /* New runs use it. It is borrowed. */
    const struct log *log;     /* borrowed */
    int log_runs;              /* It logs the start and end of each run. */
    int is_attached;           /* It works within an application. */
    int log_records;           /* as in struct stint_worker_options */
    enum echo_mode log_output; /* for functions that set none */
    int has_loaded;         /* The code of one of its functions has loaded. */
    int is_disabled;        /* It takes no new tasks. */
    int64_t reload_mono_ms; /* when SIGHUP last came, or 0 */
    int64_t signalled_mono_ms; /* the same for a signal to all processes */
    struct keyring keys;       /* of STINT_KEY_FILE, as last read */
    struct worker_driver driver;
    struct worker_clock clock;
    struct worker_times times;
    struct worker_redis redis;
    struct slow_link link;
    struct wakeups wakeups;
    struct served_groups groups;
    struct worker_fleet fleet;
    struct namesakes namesakes;
    struct reaper reaper;
    struct worker_record record;
    struct troubles troubles;
    struct held_tasks held;
    struct step_calls steps;
    struct streams streams;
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

/* Returns 1 if the worker takes no new tasks. Broadcasts leave it out then. */
int worker_rests(const struct worker *w);
/* Returns ACTIVE, DISABLED, TERMINATING or KILLED. */
const char *worker_status(const struct worker *w);
/* Returns how many slots its runs take. */
int worker_used_slots(const struct worker *w);
/* Returns how many functions go on after the grace period of their runs. */
int worker_overstays(const struct worker *w);
/* Returns how many slots its offers keep. */
int worker_offered_slots(const struct worker *w);
/* Returns how many slots the offers and assigns under way may fill. */
int worker_asked_slots(const struct worker *w);
/* Returns how many tasks it may take beyond its slots. */
int worker_ahead(const struct worker *w);
/* Returns 1 if runs end so fast that it takes many tasks ahead. It prefetches
 * none then, because each of those would need the verb `start`, too. */
int worker_is_quick(const struct worker *w);
/* Returns how many ASSIGNED tasks it has beyond those that it prefetches. */
int worker_surplus(const struct worker *w);
/* These return how many tasks, and how many runs of broadcasts, it may ask
 * for. */
int worker_free_slots(const struct worker *w);
int worker_free_casts(const struct worker *w);
/* Returns 1 if the last assign of some group has left due tasks. */
int worker_has_backlog(const struct worker *w);
/* Returns what n tasks of the part add to its group's share.used. */
int64_t group_share_cost(const struct worker_group *g, int n);
/* Returns our estimate of Redis's clock, in ms since the epoch. */
int64_t worker_redis_ms(const struct worker *w);
/* Returns when, by our monotonic clock, the group's Redis reaches that time. It
 * rounds up, because a call that comes too early has to be repeated. */
int64_t worker_group_mono_ms(const struct worker_group *g, int64_t redis_ms);

/* Returns the name of the list in which Redis has our functions, or NULL. */
static inline const char *group_list(const struct worker_group *g)
{
    return g->offer.has_functions && g->offer.n_naming == 0 && *g->offer.list
               ? g->offer.list
               : NULL;
}

/* Returns true if the part has not allowed us to stand back from the function. */
static inline bool group_refuses(const struct worker_group *g,
                                 const struct standing *s)
{
    size_t at = (size_t)(g - g->worker->groups.at);
    return s->refusing[at / 8] >> at % 8 & 1;
}

/* Returns the room that the function has for the tasks of this part. */
static inline int type_room(const struct task_type *t,
                            const struct worker_group *g)
{
    return t->back_room < t->room && !group_refuses(g, &t->standing)
               ? t->back_room
               : t->room;
}

/* Notes that a call to the part leaves the function out. If only standing back
 * takes its room there, standing_limit_room notices when it has some again. */
static inline void type_omit(struct task_type *t, const struct worker_group *g)
{
    t->is_omitted |= t->room <= 0 || type_room(t, g) > 0;
}

/* Returns 1 if Redis has the options of our functions, so that we may take
 * tasks. */
static inline int group_knows_functions(const struct worker_group *g)
{
    return g->functions.are_sent && g->functions.n_calls == 0;
}

#endif
