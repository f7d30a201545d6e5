/* SPDX-License-Identifier: MIT */
/* The functions that an executor takes no tasks of for a while, because a run
 * did not reach them. A pause lasts a second. One that soon follows another
 * lasts twice as long as that, up to 30 s. */
#ifndef STINT_WORKER_PAUSE_H
#define STINT_WORKER_PAUSE_H

#include <stdint.h>

#define TROUBLE_CAP 400

/* All zeros: there is no pause. */
struct pause {
    struct json_t *whys; /* an object, by function; or NULL */
    int64_t until_ms, length_ms;
};

/* Adds a function, and begins a pause if there is none. Copies the texts. */
void pause_add(struct pause *p, const char *function, const char *why,
               int64_t now_ms);
/* Returns why the function pauses, borrowed; or NULL. */
const char *pause_why(const struct pause *p, const char *function);
/* Returns when the pause ends; INT64_MAX: there is none. */
int64_t pause_due_ms(const struct pause *p);
void pause_end(struct pause *p);

#endif
