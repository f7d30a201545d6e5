/* SPDX-License-Identifier: MIT */
/* The journals of the workflows that have run here, so that a replay reads only
 * the steps that are new. Steps are kept as Redis gives them, and so stay
 * encrypted. The worker never judges whether they still count: each load sends
 * their version to Redis (lua/features/workflows/cached_steps.lua). No I/O. */
#ifndef STINT_WORKER_STEP_CACHE_H
#define STINT_WORKER_STEP_CACHE_H

#include <stddef.h>

#define STEP_CACHE_BUCKETS 2048

/* The three texts of a step. Each is followed by a NUL. */
struct step_row {
    const char *head, *value, *children;
    size_t head_len, value_len;
};

struct cached_journal {
    struct cached_journal *next;          /* in its bucket */
    struct cached_journal *older, *newer; /* by their last use */
    /* By index. The array and the rows are owned. NULL: it was not read. */
    struct step_row **rows;
    size_t n, cap;
    size_t row_bytes;
    char *version; /* owned, or NULL */
    /* A child has the steps of this version, and the rows are only those that
     * it lacks. */
    bool is_of_child;
    char key[]; /* PART/ID */
};

/* All zero is an empty one. */
struct step_cache {
    struct cached_journal *buckets[STEP_CACHE_BUCKETS];
    struct cached_journal *oldest, *newest;
    size_t bytes;
};

/* Takes the journal of a task out of the cache, or returns an empty one. So
 * nothing evicts it while a load relies on it. Put it back, or free it. */
struct cached_journal *step_cache_take(struct step_cache *cache,
                                       const char *part, const char *id);
/* Takes over the journal, and frees it unless it has a version and all its rows.
 * Evicts the oldest ones beyond STEP_CACHE_BYTES_MAX. */
void step_cache_put(struct step_cache *cache, struct cached_journal *j);
void step_cache_close(struct step_cache *cache);

/* Returns a journal without rows, for a child that has this version. */
struct cached_journal *cached_journal_of_child(const char *version);
/* Frees all but the first n steps, and sets the version, which may be empty. */
void cached_journal_renew(struct cached_journal *j, size_t n,
                          const char *version);
/* Stores a copy of the row. The index must be below JOURNAL_STEPS_MAX. */
void cached_journal_set(struct cached_journal *j, size_t index,
                        const struct step_row *row);
void cached_journal_free(struct cached_journal *j);

#endif
