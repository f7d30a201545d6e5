/* SPDX-License-Identifier: MIT */
/* The reaper does the work that is due by time. It calls the verbs wake,
 * expire, recover, rewind, prune, fire, settle and sample. It also delivers
 * messages between groups, and deletes ended tasks early when Redis is short of
 * memory.
 *
 * Every worker has a reaper, and a lease in Redis elects the one that works.
 * The election only saves work: each duty is an atomic, bounded script that
 * several reapers may call. */
#ifndef STINT_BROKER_REAPER_H
#define STINT_BROKER_REAPER_H

#include <stdint.h>

#include "redis/script.h"
#include "text/log.h"
#include "text/name_map.h"

struct reaper_group;
struct reaper_memory;

/* Redis's clock and ours, as they were seen at the same moment. */
struct reaper_clock {
    int64_t redis_us, mono_ms; /* the last time; 0 before the first */
    int64_t took_ms; /* how long the call for that reply took, if known */
    int64_t first_redis_ms, first_mono_ms; /* the first time */
};

struct reaper {
    struct script_caller *caller; /* borrowed */
    const struct log *log;        /* borrowed */
    const char *worker;           /* the name of its worker; borrowed */
    int64_t period_ms; /* the longest time between two looks at a group */
    int64_t lease_ms;  /* the longest lease, by which it judges clock jumps */
    /* The groups and their parts. The array and each element are owned. */
    struct reaper_group **groups;
    int n_groups, groups_cap;
    struct name_map by_name;    /* an index of `groups` */
    int turn;                   /* the group with which a tick begins */
    int64_t ticked_mono_ms;     /* when a tick last went through all groups */
    int64_t list_mono_ms;       /* when to ask the fleet for its groups */
    int64_t list_begun_mono_ms; /* when it last began to ask that */
    char list_at[64];           /* the cursor of the next page */
    int n_pages;                /* how many pages it has read */
    int listing;                /* A call for a page is under way. */
    int apart; /* Groups are at nodes with clocks of their own. */
    struct reaper_clock clock_of_all; /* the one clock, unless `apart` */
    /* After a jump of Redis's clock, it recovers no tasks until then. */
    int64_t hold_until_mono_ms;
    int64_t fleet_older_ms; /* as older_ms of a group, for the fleet */
    /* How far Redis's clock has gone back, until the fleet's leases are
     * corrected. Otherwise it is 0. */
    int64_t fleet_back_ms;
    int64_t fleet_mono_ms; /* That correction is tried no sooner than then. */
    /* A correction that has not begun by then is dropped. */
    int64_t back_until_mono_ms;
    int is_back;    /* Some correction is left to do. */
    int fleet_busy; /* The fleet's correction is under way. */
    /* The start of the second in which n_samples and n_steps count. */
    int64_t samples_mono_ms;
    int n_samples; /* samples in that second */
    int n_steps;   /* further steps of counting in that second */
    /* It is owned, or NULL if memory is not watched. */
    struct reaper_memory *memory;
    int64_t n_calls;        /* how many calls it has made */
    int64_t n_reaped;       /* tasks expired, recovered and pruned */
    int64_t (*clock)(void); /* returns monotonic ms, for replies */
    /* Asks for a tick soon, after a reply. It may be NULL. */
    void (*want_tick)(void *arg);
    void *want_arg;
};

void reaper_init(struct reaper *r, struct script_caller *caller,
                 const struct log *log, const char *worker, int64_t period_ms,
                 int64_t lease_ms, int64_t (*clock)(void));
/* Makes the reaper watch the memory of Redis, which needs INFO. */
void reaper_watch_memory(struct reaper *r);
/* Adds a group to look after: "main", or "main 8" if it has 8 parts. The reaper
 * may know the group already. */
void reaper_add_group(struct reaper *r, const char *text, size_t len);
/* Returns how many parts a group has, as far as the reaper knows. */
int reaper_parts_of(const struct reaper *r, const char *group);
/* Has the reaper read the groups and their parts again once its list is one
 * period old. */
void reaper_list_soon(struct reaper *r);
/* Returns the name of the i-th group or part, or NULL if there are not so
 * many. */
const char *reaper_group_name(const struct reaper *r, int i);
/* Does what is due, and returns the next deadline on the monotonic clock. */
int64_t reaper_tick(struct reaper *r, int64_t now_mono_ms);
/* Looks at a group at once, even if this reaper is not elected. Call it when a
 * lease has ended there. */
void reaper_look(struct reaper *r, const char *group);
/* Does the same for all its groups. */
void reaper_look_all(struct reaper *r);
/* Call it when Redis has been unresponsive until now. Other workers could not
 * renew their leases either, so the reaper gives them time to do so. */
void reaper_was_away(struct reaper *r, int64_t now_ms);
/* Call it with Redis's time from each reply about a group, so that a jump of
 * Redis's clock does not make all leases expire at once. */
void reaper_saw_clock(struct reaper *r, const char *group, int64_t redis_us,
                      int64_t now_mono_ms);
/* Reports a failed call to the group, or with NULL to any group. Other workers
 * may be cut off too, so no lease expires there until one lease period after
 * Redis answers again. */
void reaper_missed(struct reaper *r, const char *group);
/* Call it only when no call waits for its reply. */
void reaper_close(struct reaper *r);

#endif
