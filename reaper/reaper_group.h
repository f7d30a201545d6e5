/* SPDX-License-Identifier: MIT */
/* What the reaper knows of a group, or of a part of one. Only the files of the
 * reaper use this header. They are one module. */
#ifndef STINT_BROKER_REAPER_GROUP_H
#define STINT_BROKER_REAPER_GROUP_H

#include <stint/stint.h>

#include "reaper.h"

struct reaper_group {
    struct reaper *reaper;
    char name[STINT_NAME_LEN + 1]; /* the name of the part */
    /* How many parts the group has, or 0 if that is not known. Only part 0 has
     * this and the next two. */
    int parts;
    int most_parts;        /* the most that workers have ever served */
    int64_t named_mono_ms; /* when the group was last heard of */
    int64_t look_mono_ms;  /* when to ask again */
    int busy;              /* how many calls wait for their replies */
    /* It asks again when these calls and its duties are done. */
    int looks_again;
    int stays;            /* for reaper_sweep */
    enum script_id doing; /* the verb of the call under way */
    int due;              /* duties still to do, a set of enum duty */
    int unfinished;       /* duties that go on in the next round */
    int64_t fire_mono_ms; /* DUTY_FIRE waits until then. */
    /* How far the clock had gone back in an earlier jump. It is corrected after
     * back_ms, because nobody can tell whether that was done already. */
    int64_t older_ms;
    int64_t back_ms; /* how far Redis's clock has gone back, or 0 */
    int64_t rewind_at, rewind_stay; /* the cursor of the verb rewind */
    int64_t rewind_mono_ms;         /* The verb rewind waits until then. */
    struct reaper_clock clock;      /* used if the groups are `apart` */
    int missed;           /* A call has failed, and none was answered since. */
    int64_t hold_mono_ms; /* DUTY_RECOVER waits until then. */
    int64_t sample_mono_ms; /* DUTY_SAMPLE waits until then. */
    int64_t idle_mono_ms;   /* In an idle group, it also waits until then. */
    int is_counting;        /* The last sample asked for another one soon. */
    int is_in_touch;        /* No call has failed since its last sample. */
    char heard[48];         /* what wake last said of the group's activity */
    char sampled[48];       /* what it had said at the last sample */
    int has_settings;       /* It is an open part of a group in parts. */
    char settings[112];     /* as the verb wake last returned them */
    int64_t crowd_mono_ms;  /* when to count its failed tasks again */
    int64_t warn_mono_ms;   /* when the log may warn of them again */
    int64_t sweep;          /* the last sweep of a shard that has come here */
    /* Where that sweep goes on, or -1 if it is done here. */
    int64_t sweep_rank;
    struct shard *trimming; /* the shard for which trim is under way, or NULL */
};

/* reaper.c. Call it when a duty is over: it begins the next one that is due. */
void reaper_go_on(struct reaper_group *g);

/* reaper_settings.c. Notes the part's settings from a reply of wake. Returns 1 if
 * they differ from those that part 0 last had. */
int reaper_hear_settings(struct reaper_group *g, const struct redisReply *wake);
/* Gives the part the present settings of part 0. */
void reaper_copy_settings(struct reaper_group *g);

/* reaper_memory.c. Does what is due about memory, and returns the next deadline. */
int64_t reaper_memory_tick(struct reaper *r, int64_t now_ms);
void reaper_memory_close(struct reaper *r);

/* reaper_failed.c. Returns 1 if prune has to look at a part that keeps `n` tasks
 * of a kind, and may keep `most`. */
int reaper_is_crowded(struct reaper_group *g, int64_t n, int64_t most,
                      int64_t now_ms);
/* Takes the count of failed tasks from a reply of prune, or 0 if it has none. */
void reaper_warn_of_failed(struct reaper_group *g, int64_t n, int64_t now_ms);

/* reaper_list.c. Returns the group, or NULL if the reaper does not look after
 * it. */
struct reaper_group *reaper_find(const struct reaper *r, const char *name);
/* Returns the group, and looks after it from now on. */
struct reaper_group *reaper_get(struct reaper *r, const char *name);
/* Notes that workers have served up to n parts of the group. Workers may have
 * been lost in parts that do not exist any more, so the reaper looks after
 * those parts, too. */
void reaper_had_parts(struct reaper *r, struct reaper_group *first, int64_t n);
/* Returns 1 if its group does not have this part any more. */
int reaper_is_former(const struct reaper *r, const struct reaper_group *g);
/* Asks the fleet for its groups if that is due. Returns when it is due next. */
int64_t reaper_list(struct reaper *r, int64_t now_ms);

#endif
