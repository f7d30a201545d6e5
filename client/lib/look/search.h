/* SPDX-License-Identifier: MIT */
/* A search in the making; shared by what looks for tasks and what then does
 * something about them. */
#ifndef STINT_LIB_SEARCH_H
#define STINT_LIB_SEARCH_H

#include "handle/client.h"
#include "handle/missing.h"
#include "names/key_text.h"
#include "search_filter.h"

/* PART,KIND,SUB,AT,ID: see search.lua. SUB may be the name of a line. */
#define SEARCH_CURSOR_CAP (3 * STINT_NAME_LEN + LINE_STORED_CAP + 64)
/* How KIND,SUB, of a place among the ended tasks begins. */
#define SEARCH_ENDED "11,,"
/* In a reply: the first task's index, and the elements of a task. */
enum { SEARCH_FIRST = 3, SEARCH_ROW = 6 };

struct group_list {
    group_name *names;
    size_t n;
};

struct search {
    stint *s;
    struct stint_search_options o; /* as they are meant */
    struct search_filter f;
    stint_list_fn fn;
    void *arg;
    const struct task_state *st; /* the record of the task that fn hears of */
    const char *record;          /* its text */
    int64_t now_ms;              /* Redis's time when it read that */
    size_t n;                    /* were told of */
    uint64_t scanned;
    char cursor[SEARCH_CURSOR_CAP]; /* "": at the end */
    int stopped;                    /* enough, and cursor says where */
    /* For a change of all that fit: */
    const struct group_list *groups; /* instead of all groups, or NULL */
    const char *how; /* words behind the states in search.lua, or NULL */
    int (*is_marked)(const struct task_state *st, void *arg); /* then it fits */
    int is_exact;   /* a task has the id of the filter: only such tasks fit */
    int is_prefix;  /* none had it at first, so none is looked for */
    int is_listing; /* tasks are shown: with errors, ended ones merged */
};

/* Reads the options. Errors: INVALID. */
int search_open(struct search *q, stint *s,
                const struct stint_search_options *o, stint_list_fn fn,
                void *arg, struct stint_err *err);
/* One page. -1: err; a cursor is there all the same if only groups of a cluster
 * are missing. */
int search_page(struct search *q, struct stint_err *err);

/* ---- Between search.c and search_ended.c ---- */

/* Looks at up to `most` tasks of a part behind `rest`, and counts them as
 * scanned. The caller frees the reply. NULL: err. */
struct redisReply *search_call(struct search *q, const char *part,
                               const char *rest, uint64_t most,
                               struct stint_err *err);
/* Passes the task at element i to fn if it fits. Errors: NOMEM. */
int search_show(struct search *q, const char *part, const struct redisReply *r,
                size_t i, struct stint_err *err);
/* Returns 1, and ends the page at that place, if it has looked at enough. */
int search_is_spent(struct search *q, const char *part, const char *rest);
int search_is_ended(const char *place);
/* Fills the page with the groups' ended tasks behind `place` of `part`. */
int search_ended(struct search *q, group_name *groups, size_t n,
                 const char *part, const char *place, struct missing *missing,
                 struct stint_err *err);

#endif
