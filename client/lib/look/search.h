/* SPDX-License-Identifier: MIT */
/* Carries the procedures that go through the tasks of groups: the search of
 * lua/finding/search.lua, and what it shares with actions. */
#ifndef STINT_LIB_SEARCH_H
#define STINT_LIB_SEARCH_H

#include "handle/missing.h"
#include "handle/procedure.h"
#include "names/key_text.h"
#include "search_filter.h"
#include "status.h"

/* A position of the search. It may hold the name of a line. */
#define SEARCH_CURSOR_CAP (3 * STINT_NAME_LEN + LINE_STORED_CAP + 64)

struct group_list {
    group_name *names;
    size_t n;
};

/* A procedure that goes on without the groups of a cluster that are away. */
struct tour {
    struct procedure p;
    struct missing missing;
};

/* Begins the request with the parts of `groups`, or if that is NULL with those of
 * the filter's groups, and adds the filter. The caller has set t->p.s, and calls
 * tour_close in any case. */
int tour_open(struct tour *t, const struct stint_search_options *filter,
              const struct group_list *groups, struct stint_err *err);
/* Works like procedure_step. */
const struct redisReply *tour_step(struct tour *t, struct stint_err *err);
/* Returns rc, or -1 and err if groups were missing. */
int tour_close(struct tour *t, int rc, struct stint_err *err);

/* Decodes a row of candidates.words() in Lua. Returns -1 without memory. The
 * caller clears the box in any case. */
int search_row_read(struct status_box *b, struct task_state *st,
                    const struct redisReply *row);

struct search {
    stint *s;
    struct stint_search_options o;
    stint_list_fn fn;
    void *arg;
    /* The caller may set these options of the verb find_tasks. */
    int errors, failed, failing, retries;
    const struct task_state *st; /* the record of the task that fn hears of */
    size_t n;                    /* how many tasks fn has heard of */
    uint64_t scanned;
    char cursor[SEARCH_CURSOR_CAP]; /* "" at the end */
};

/* Reads the options. Errors: INVALID. */
int search_open(struct search *q, stint *s,
                const struct stint_search_options *o, stint_list_fn fn,
                void *arg, struct stint_err *err);
/* Passes one page to fn. If only groups of a cluster are missing, it fails and
 * sets the cursor all the same. */
int search_page(struct search *q, struct stint_err *err);

#endif
