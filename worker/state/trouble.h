/* SPDX-License-Identifier: MIT */
/* Troubles: what keeps a live worker from doing all of its work. Each one is
 * logged and goes into the worker's record, where `why`, `doctor`, the
 * dashboard and the metrics find it. */
#ifndef STINT_WORKER_TROUBLE_H
#define STINT_WORKER_TROUBLE_H

#include "bounds.h"

#define TROUBLE_KEY_CAP 48

struct worker;

struct troubles {
    struct trouble {
        char key[TROUBLE_KEY_CAP];
        char text[TROUBLE_BYTES_MAX + 1];
    } at[TROUBLES_MAX]; /* the oldest first */
    int n;
};

/* Sets the trouble that `key` names. The text is a clause without a full stop,
 * such as "it cannot be woken: ...", and is cut if it is too long. A new text
 * is logged as a warning and published at once; the same text again does
 * nothing. A trouble beyond TROUBLES_MAX is only logged. */
void trouble_set(struct worker *w, const char *key, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Notes why the worker cannot load its tasks. Redis keeps that when the worker
 * has left. */
void trouble_set_load_error(struct worker *w, const char *text);
/* Notes in the same place which tasks were running when the application ended. */
void trouble_note_desertion(struct worker *w);
/* Ends the trouble, if the worker has it. */
void trouble_clear(struct worker *w, const char *key);

#endif
