/* SPDX-License-Identifier: MIT */
/* The parts of stint_doctor. Its looks check how Redis is set up. It asks
 * stint_troubles how Redis and the fleet are doing. */
#ifndef STINT_LIB_DOCTOR_H
#define STINT_LIB_DOCTOR_H

#include "handle/ask.h"
#include "handle/missing.h"

struct finding {
    enum stint_finding_state state; /* OK until a look sets another */
    char text[500];
    char advice[400]; /* "" if there is none */
};

/* What the looks have in common. */
struct doctor {
    struct stint *s;
    const char *info; /* The text of INFO, or "" if our user may not call it. */
    int wanted;       /* the level of durability; 0 accepts any */
    /* The level that Redis is set up for, as far as the looks have seen. */
    int level;
    /* the looks that failed because a primary is silent */
    struct missing missing;
    struct stint_err *err;
    stint_finding_fn fn;
    void *arg;
    size_t n_faults;
};

/* One check. It returns -1 and sets d->err if the connection has failed. */
struct doctor_look {
    const char *name;
    int (*look)(struct doctor *d, struct finding *f);
};
/* doctor_server.c. It ends with a row of NULLs. */
extern const struct doctor_look doctor_server_looks[];

/* doctor_health.c. Returns 1 if d->fn wants no more, or -1 with d->err. */
int doctor_show_health(struct doctor *d);

/* doctor_keeping.c. The last three set and judge d->level, in this order. */
int look_policy(struct doctor *d, struct finding *f);
int look_disk_state(struct doctor *d, struct finding *f);
int look_disk(struct doctor *d, struct finding *f);
int look_replicas(struct doctor *d, struct finding *f);
int look_durability(struct doctor *d, struct finding *f);

/* doctor_version.c. What is known of a release of Redis, from the best to the
 * worst. */
enum release_state {
    RELEASE_FIXED,   /* It has all the fixes that we know of. */
    RELEASE_UNKNOWN, /* It is newer than what we know, or has no number. */
    RELEASE_LEFT,    /* Its series of releases gets no more fixes. */
    RELEASE_BEHIND   /* Later releases of its series fix security holes. */
};
enum release_state release_judge(int is_valkey, const char *version);
int look_version(struct doctor *d, struct finding *f);

/* These pass a finding to d->fn, and return 1 if that wants no more. The second
 * skips a finding without a text. */
int doctor_tell(struct doctor *d, const struct stint_finding *f);
int doctor_tell_own(struct doctor *d, const char *name,
                    const struct finding *f);
/* These fill in the finding. The advice may be NULL. */
void finding_say(struct finding *f, enum stint_finding_state state,
                 const char *advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Reads a setting as ask_setting does. If Redis does not show it, the finding
 * says so. */
int doctor_setting(struct doctor *d, struct finding *f, const char *name,
                   char value[SETTING_CAP]);

#endif
