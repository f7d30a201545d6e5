/* SPDX-License-Identifier: MIT */
/* Inside of stint_doctor. Its looks check how Redis is set up. How Redis and the
 * fleet are doing, it takes from stint_troubles. */
#ifndef STINT_LIB_DOCTOR_H
#define STINT_LIB_DOCTOR_H

#include "handle/ask.h"
#include "handle/missing.h"

struct finding {
    enum stint_finding_state state; /* OK until said otherwise */
    char text[500];
    char advice[400]; /* "": none */
};

/* What the looks have in common. */
struct doctor {
    struct stint *s;
    const char *info;       /* INFO's text; "" where it is not allowed */
    int wanted;             /* level of durability, 0: any */
    int level;              /* that Redis is set up for, as far as seen */
    struct missing missing; /* looks that a silent primary spoils */
    struct stint_err *err;
    stint_finding_fn fn;
    void *arg;
    size_t n_faults;
};

/* One thing to look at. -1: the connection failed, d->err says how. */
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

/* doctor_version.c. What is known of a release, the worse the later. */
enum release_state {
    RELEASE_FIXED,   /* has all the fixes that we know of */
    RELEASE_UNKNOWN, /* newer than what we know, or no number */
    RELEASE_LEFT,    /* of a line that gets no more fixes */
    RELEASE_BEHIND   /* later releases of its line close holes */
};
enum release_state release_judge(int is_valkey, const char *version);
int look_version(struct doctor *d, struct finding *f);

/* Pass a finding to d->fn, and return 1 if it wants no more. The second one skips
 * a finding without a text. */
int doctor_tell(struct doctor *d, const struct stint_finding *f);
int doctor_tell_own(struct doctor *d, const char *name,
                    const struct finding *f);
/* Say what was found; the advice may be NULL. */
void finding_say(struct finding *f, enum stint_finding_state state,
                 const char *advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* As ask_setting; where it cannot be seen the finding says so. */
int doctor_setting(struct doctor *d, struct finding *f, const char *name,
                   char value[SETTING_CAP]);

#endif
