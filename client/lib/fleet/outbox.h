/* SPDX-License-Identifier: MIT */
/* What the program asks and tells the relays of an outbox. */
#ifndef STINT_LIB_OUTBOX_H
#define STINT_LIB_OUTBOX_H

#include <stint/client.h>

/* What the relay of one database has last reported. */
struct outbox_report {
    const char *group;
    int is_paused;
    int is_relayed;    /* A process looks after the database. */
    const char *keys;  /* the ids of the keys of its rows, with commas */
    const char *error; /* why rows cannot be sent, or "" */
};

typedef void (*outbox_report_fn)(const struct outbox_report *o, void *arg);

/* Calls fn for each database of the group, or of all groups if that is NULL.
 * Returns 0, or -1 and sets err. */
STINT_API STINT_CHECKED int stint_private_outboxes(stint *s, const char *group,
                                                   outbox_report_fn fn,
                                                   void *arg,
                                                   struct stint_err *err);

/* Calls the verb change_outbox for the group, or for each group with an outbox if
 * that is NULL. Returns 0, or -1 and sets err, also if it finds no outbox. */
STINT_API STINT_CHECKED int stint_private_change_outbox(stint *s,
                                                        const char *group,
                                                        const char *change,
                                                        struct stint_err *err);

#endif
