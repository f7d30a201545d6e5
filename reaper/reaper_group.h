/* SPDX-License-Identifier: MIT */
/* What the reaper knows of a group, or of a part of one. For reaper*.c only.
 * These files are one module, and share this header and reaper.h. */
#ifndef STINT_BROKER_REAPER_GROUP_H
#define STINT_BROKER_REAPER_GROUP_H

#include <stint/stint.h>

#include "reaper.h"

struct reaper_group {
    struct reaper *reaper;
    char name[STINT_NAME_LEN + 1]; /* of a part */
    int parts;             /* of its group, part 0 knows; 0: not heard */
    int most_parts;        /* that workers ever served; the same */
    int64_t named_mono_ms; /* part 0: when it was last heard of */
    int64_t look_mono_ms;  /* when to ask again */
    int busy;              /* calls outstanding */
    int looks_again;       /* when these and its duties are done */
    int stays;             /* for reaper_sweep */
    enum script_id doing;  /* of the outstanding one */
    int due;               /* duties still to do, a set of enum duty */
    int64_t fire_mono_ms;  /* no DUTY_FIRE before */
    int64_t older_ms; /* and so far before that: comes after it, as nobody can
                             tell whether it was followed already */
    int64_t back_ms;  /* Redis's clock went back so far; 0: it did not */
    int64_t rewind_at, rewind_stay; /* where rewind goes on */
    int64_t rewind_mono_ms;         /* and not before */
    struct reaper_clock clock;      /* if groups are apart */
    int missed;             /* a call failed, and none was answered since */
    int64_t hold_mono_ms;   /* no DUTY_RECOVER before */
    int64_t sample_mono_ms; /* no DUTY_SAMPLE before */
    int64_t idle_mono_ms;   /* nor before, if nothing has happened */
    int is_counting;        /* the last sample asked for another one soon */
    int script_losses;      /* the reaper's number at the last sample */
    int is_in_touch;        /* No call has failed since its last sample. */
    int has_old_scripts;    /* Redis has the scripts of an older program. */
    char heard[48];     /* what wake said of that, and when the last sample */
    char sampled[48];   /* was taken */
    int has_settings;   /* it is an open part of a group in parts */
    char settings[112]; /* as wake last told them */
    int64_t sweep;      /* the last sweep of a shard that has come here */
    int64_t sweep_rank; /* where that goes on; -1: it is done here */
    struct shard
        *trimming; /* for which a call of trim is outstanding, or NULL */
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

/* reaper_list.c. NULL: not looked after. */
struct reaper_group *reaper_find(const struct reaper *r, const char *name);
/* The same, and looks after it from now on. */
struct reaper_group *reaper_get(struct reaper *r, const char *name);
/* Notes that workers have served up to n parts of the group. Some may have been
 * lost in parts that are gone, so the reaper looks after these, too. */
void reaper_had_parts(struct reaper *r, struct reaper_group *first, int64_t n);
/* 1: its group has this part no more. */
int reaper_is_former(const struct reaper *r, const struct reaper_group *g);
/* Asks the fleet for its groups if that is due. Returns when it is due next. */
int64_t reaper_list(struct reaper *r, int64_t now_ms);

#endif
