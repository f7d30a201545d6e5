/* SPDX-License-Identifier: MIT */
/* The reaper does what is due by time: wake, expire, recover, rewind, prune,
 * fire, settle and sample, it delivers messages between groups, and it makes
 * ended tasks give way when Redis is short of memory. It runs inside every worker, and a lease in Redis elects the one that works. The
 * election only saves work: each duty is an atomic, bounded script that several
 * may call. */
#ifndef STINT_BROKER_REAPER_H
#define STINT_BROKER_REAPER_H

#include <stdint.h>

#include "redis/script.h"
#include "text/log.h"
#include "text/name_map.h"

struct reaper_group;
struct reaper_memory;

/* A clock of Redis's against ours. */
struct reaper_clock {
    int64_t redis_us, mono_ms;             /* last seen together; 0: never */
    int64_t first_redis_ms, first_mono_ms; /* the same, at first */
};

struct reaper {
    struct script_caller *caller; /* borrowed */
    const struct log *log;        /* borrowed */
    const char *worker;           /* in which it runs, borrowed */
    int64_t period_ms;            /* look at each group at least so often */
    int64_t lease_ms;             /* the longest lease, for the clock guard */
    struct reaper_group **groups; /* owned, and each of them; parts, too */
    int n_groups, groups_cap;
    struct name_map by_name;    /* of the same */
    int turn;                   /* with whom a tick begins */
    int64_t ticked_mono_ms;     /* the last time all were looked through */
    int64_t list_mono_ms;       /* when to ask the fleet for its groups */
    int64_t list_begun_mono_ms; /* the last time */
    char list_at[64];           /* the page to come */
    int n_pages;                /* so far */
    int listing;                /* that is under way */
    int apart;                  /* groups are at nodes with clocks of their
                                     own */
    struct reaper_clock clock_of_all; /* unless they are apart */
    int64_t hold_until_mono_ms;   /* Redis's clock jumped: no recover before */
    int64_t fleet_older_ms;       /* as older_ms of a group */
    int64_t fleet_back_ms;        /* it went back so far: the fleet's leases
                                     are to be mended; 0: it did not */
    int64_t fleet_mono_ms;        /* and not before */
    int64_t back_until_mono_ms;   /* or not at all any more */
    int is_back;                  /* some of that is left to do */
    int fleet_busy;               /* that is under way */
    int64_t samples_mono_ms;      /* since then there were */
    int n_samples;                /* so many samples */
    int n_steps;                  /* and so many further steps of counting */
    int script_losses;            /* how often Redis lacked sample's script */
    struct reaper_memory *memory; /* owned; NULL: memory is not watched */
    int64_t n_calls;              /* it has made */
    int64_t n_reaped;             /* tasks expired, recovered and pruned */
    int64_t (*clock)(void);       /* mono ms, for replies */
    void (*want_tick)(void *arg); /* after replies: tick soon; or NULL */
    void *want_arg;
};

void reaper_init(struct reaper *r, struct script_caller *caller,
                 const struct log *log, const char *worker, int64_t period_ms,
                 int64_t lease_ms, int64_t (*clock)(void));
/* Makes the reaper watch the memory of Redis, which needs INFO. */
void reaper_watch_memory(struct reaper *r);
/* Adds a group to look after: "main", or "main 8" if it has 8 parts. It may be
 * known already. */
void reaper_add_group(struct reaper *r, const char *text, size_t len);
/* Returns how many parts a group has, as far as the reaper knows. */
int reaper_parts_of(const struct reaper *r, const char *group);
/* Has the groups and their parts read again when they are one period old. */
void reaper_list_soon(struct reaper *r);
/* Returns the name of the i-th group or part; NULL: there are not so many. */
const char *reaper_group_name(const struct reaper *r, int i);
/* Does what is due; returns the next deadline (mono ms). */
int64_t reaper_tick(struct reaper *r, int64_t now_mono_ms);
/* Looks at a group at once, elected or not. Call it when a lease ended
 * there. */
void reaper_look(struct reaper *r, const char *group);
/* At all that it looks after. */
void reaper_look_all(struct reaper *r);
/* Call it when Redis stood still until now. Other workers could not renew their
 * leases either, so they get the time to do so. */
void reaper_was_away(struct reaper *r, int64_t now_ms);
/* Call it with Redis's time from each reply about a group. After a jump of
 * Redis's clock not all leases may expire at once. */
void reaper_saw_clock(struct reaper *r, const char *group, int64_t redis_us,
                      int64_t now_mono_ms);
/* Reports a failed call to the group (NULL: to any). Other workers may be cut
 * off too, so no lease expires there until one lease period after Redis answers
 * again. */
void reaper_missed(struct reaper *r, const char *group);
/* Only when no call is outstanding. */
void reaper_close(struct reaper *r);

#endif
