/* SPDX-License-Identifier: MIT */
/* Answers of ROUTE_SHARED, which are the same for everybody and cost Redis
 * much. One lookup serves all who ask for the same path and query meanwhile,
 * and if many ask, there is at most one a second. Each request is authorised
 * before. An answer from an earlier lookup has the header Age.
 *
 * A change through this broker is visible at once: answers from before it are
 * not used after it.
 *
 * An answer of ROUTE_COSTLY serves SHARED_COST times as long as its lookup took,
 * which bounds its share of Redis's time.
 *
 * With "Cache-Control: max-stale=N" a request accepts a search of the last N
 * seconds, whatever has changed since. A page passes the time since it was opened
 * or made a change. All such searches together are repeated at SHARED_TASKS_PER_S.
 * Each has a part of that rate by the square root of its cost, which makes the
 * sum of their ages smallest. */
#ifndef STINT_BROKER_SHARED_H
#define STINT_BROKER_SHARED_H

#include <stddef.h>
#include <stdint.h>

struct http_call;

enum {
    SHARED_SLOTS = 512,    /* paths that are remembered, */
    SHARED_PATH_MAX = 400, /* of so many bytes at most; longer are not shared */
    SHARED_BYTES_MAX = 4194304, /* of an answer that is given out again */
    SHARED_HELD_MAX = 33554432, /* of all, without their gzip forms */
    SHARED_BURST = 10,    /* looks of a path in a row, and then one a second */
    SHARED_AGE_MS = 1000, /* what is given out again is not older */
    SHARED_COST = 30,
    SHARED_TASKS_PER_S = 4000,
    SHARED_STALE_MS_MAX = 120000, /* goes before that rate */
    SHARED_FORGET_MS = 5000       /* an answer unused for so long is freed */
};

/* An answer. The responses that are being sent hold references to it. */
struct shared_bytes {
    size_t n_refs, len;
    struct shared_bytes *packed; /* its gzip form, once that was wanted */
    char bytes[];
};

struct shared_slot {
    char path[SHARED_PATH_MAX + 1]; /* "": free */
    int is_open; /* in the format of OpenMetrics, where that counts */
    int64_t used_ms;
    double looks;                /* that are left of the burst */
    int64_t looks_ms;            /* when that was counted */
    struct http_call *looking;   /* the call that looks; NULL: none */
    struct http_call *waiting;   /* those who get its answer; a list */
    uint64_t changes;            /* how many there had been when it began, */
    int64_t began_ms;            /* and when that was */
    struct shared_bytes *answer; /* NULL: none; owned, as the next is: */
    uint64_t answer_changes;
    int64_t answer_ms; /* since when it may have been out of date */
    int64_t kept_ms;   /* until when a costly answer serves */
    int64_t weight;    /* the square root of the answer's cost */
    int is_watched;    /* it was asked for with max-stale */
    char type[80];
};

struct shared {
    struct shared_slot slots[SHARED_SLOTS];
    size_t n_slots;   /* that were ever used */
    size_t held;      /* bytes of their answers */
    int64_t weight;   /* of those that are watched */
    uint64_t changes; /* by administrators and pages, until now */
};

/* All of these on the loop's thread; now_ms is monotonic. */

enum shared_way {
    SHARED_RUN,   /* run the handler, and call shared_done after it */
    SHARED_WAIT,  /* it is answered when another is: nothing to do */
    SHARED_ANSWER /* it has its answer: send it */
};
enum shared_way shared_ask(struct shared *s, struct http_call *c,
                           int64_t now_ms);
/* Call it after every handler. Notes a change, or gives the answer of c to all
 * who wait for the same and calls `finish` for each. Calls `again` for those who
 * came after a change that the answer may lack. */
void shared_done(struct shared *s, struct http_call *c, int64_t now_ms,
                 void (*finish)(struct http_call *c),
                 void (*again)(struct http_call *c));
/* Call it now and then: frees answers that nobody asks for. */
void shared_tick(struct shared *s, int64_t now_ms);
void shared_close(struct shared *s);

#endif
