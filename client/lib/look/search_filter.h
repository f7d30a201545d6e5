/* SPDX-License-Identifier: MIT */
/* Checks and prepares what a search looks for, and decides whether a task fits.
 * It does no I/O. */
#ifndef STINT_LIB_SEARCH_FILTER_H
#define STINT_LIB_SEARCH_FILTER_H

#include <stdint.h>
#include <stint/stint.h>

#include "bounds.h"
#include "task/task.h"

struct search_filter {
    /* The wanted statuses, with blanks between them. "" means all. */
    char states[100];
    /* The wanted kinds as search.lua takes them, such as " +due +later". ""
     * means all. */
    char kinds[80];
    /* This and the following texts are borrowed from the options. "" fits every
     * task. */
    const char *function;
    const char *id; /* the beginning of the id */
    const char *tag, *batch;
    const char *limit;
    const char *waits_for; /* a word of search_waits.h */
    const char *digest;    /* the digest of the error */
    int whole_errors;      /* Redis must send errors of any size. */
    /* These texts are in lower case. "" fits every task. */
    char name[SEARCH_TEXT_MAX + 1], error[SEARCH_TEXT_MAX + 1];
    char text[SEARCH_TEXT_MAX + 1];
    /* -1 means no bound. The next two say whether they are relative to Redis's
     * clock. */
    int64_t from_ms, until_ms;
    int from_is_relative, until_is_relative;
    int scheduled, workflows;
};

/* Returns the constant for the status that n bytes of a text name, in any case,
 * or NULL with *err if there is none. */
const char *search_state(const char *text, size_t n, struct stint_err *err);

/* Checks the options, and fills the filter. Errors: INVALID. */
int search_filter_read(struct search_filter *f,
                       const struct stint_search_options *o,
                       struct stint_err *err);
/* Returns the name of an option that is "", or NULL. A search ignores such an
 * option; a change must refuse it. */
const char *search_filter_empty(const struct stint_search_options *o);
/* The first returns 1 if the filter has relative times, and the second makes
 * them absolute. */
int search_filter_is_relative(const struct search_filter *f);
void search_filter_settle(struct search_filter *f, int64_t now_ms);

/* Returns 1 if the task fits, 0 if not, and -1 without memory. t should have
 * the error of its last run, if that is known. */
int search_fits(const struct search_filter *f, const struct stint_status *t,
                const struct task_state *st, int64_t now_ms);

/* Keeps only the wanted statuses that are also among `words`, which have blanks
 * between them. Returns 0 if none is left. */
int search_filter_narrow(struct search_filter *f, const char *words);

/* Keeps only the statuses FAILED and TIMEOUT, and asks for whole errors.
 * Errors: INVALID, if the filter wants neither status. */
int search_filter_failures(struct search_filter *f, struct stint_err *err);

#endif
