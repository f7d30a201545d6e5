/* SPDX-License-Identifier: MIT */
#include "steps_print.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "text/utf8.h"

enum {
    BAR_COLUMNS = 20,
    VALUE_BYTES = 60,  /* that are shown of a value */
    CHILDREN_SHOWN = 5 /* of a call */
};

/* A step, with its texts copied. */
struct line {
    char *name, *status, *value;
    int64_t attempts, start_ms, stop_ms;
    char **children;
    size_t n_shown, n_children;
};

struct lines {
    struct line *at;
    size_t n, room;
    bool is_whole;
    int64_t first_ms, last_ms; /* the ends of the time line */
    int64_t now_ms;            /* where open steps end; 0: the task has ended */
};

/* Returns the texts one behind the other, the second cut to `most` bytes. */
static char *text_join(const char *first, const char *second, size_t most)
{
    size_t len = strlen(second), kept = utf8_cut(second, len, most);
    size_t cap = strlen(first) + kept + sizeof("…");
    char *text = memory_new(cap, 1);
    snprintf(text, cap, "%s%.*s%s", first, (int)kept, second,
             kept < len ? "…" : "");
    return text;
}

/* What the step has given, or what it waits for. */
static char *value_describe(const struct stint_step *step, bool is_whole)
{
    char until[TIME_TEXT_LEN] = "";
    size_t most = is_whole ? SIZE_MAX : VALUE_BYTES;
    bool waits = !strcmp(step->status, "WAITING");
    if (step->until_ms)
        time_text_write(step->until_ms, until);
    if (step->error)
        return text_unwrap(
            text_join("", step->error, is_whole ? most : 4 * most));
    if (step->result)
        return text_join("", step->result, most);
    if (step->result_bytes) {
        char size[40];
        snprintf(size, sizeof size, "(%lld bytes)",
                 (long long)step->result_bytes);
        return text_join(size, "", 0);
    }
    if (step->locked)
        return text_join("", step->locked, SIZE_MAX);
    if (step->timed_out)
        return text_join("no signal came", "", 0);
    if (waits && !strcmp(step->kind, "signal"))
        return text_join(*until ? "for a signal, until " : "for a signal",
                         until, SIZE_MAX);
    return text_join(waits && *until ? "until " : "", waits ? until : "",
                     SIZE_MAX);
}

static int64_t line_end_ms(const struct lines *all, const struct line *l)
{
    int64_t end_ms = l->stop_ms ? l->stop_ms : all->now_ms;
    return end_ms > l->start_ms ? end_ms : l->start_ms;
}

static int line_add(const struct stint_step *step, void *arg)
{
    struct lines *all = arg;
    if (all->n == all->room) {
        all->room = all->room ? 2 * all->room : 16;
        all->at = memory_grow(all->at, all->room, sizeof *all->at);
    }
    struct line *l = &all->at[all->n++];
    *l = (struct line){.name = text_copy(step->name, strlen(step->name)),
                       .status = text_copy(step->status, strlen(step->status)),
                       .value = value_describe(step, all->is_whole),
                       .attempts = step->attempts,
                       .start_ms = step->start_time_ms,
                       .stop_ms = step->stop_time_ms,
                       .n_children = step->n_children};
    l->n_shown = all->is_whole || l->n_children < CHILDREN_SHOWN
                     ? l->n_children
                     : CHILDREN_SHOWN;
    l->children = memory_new(l->n_shown + 1, sizeof *l->children);
    for (size_t i = 0; i < l->n_shown; i++)
        l->children[i] = text_join("child ", step->children[i], SIZE_MAX);
    if (all->n == 1 || l->start_ms < all->first_ms)
        all->first_ms = l->start_ms;
    if (line_end_ms(all, l) > all->last_ms)
        all->last_ms = line_end_ms(all, l);
    return 0;
}

static void line_free(struct line *l)
{
    for (size_t i = 0; i < l->n_shown; i++)
        free(l->children[i]);
    free(l->children);
    free(l->name);
    free(l->status);
    free(l->value);
}

/* ---- The table ----------------------------------------------------------- */

static int column_of(const struct lines *all, int64_t ms)
{
    double span = (double)(all->last_ms - all->first_ms) + 1;
    return (int)((double)(ms - all->first_ms) / span * BAR_COLUMNS);
}

static void row_add(struct table *t, const struct lines *all,
                    const struct line *l)
{
    char bar[BAR_COLUMNS + 1] = "", text[TIME_TEXT_LEN];
    int64_t end_ms = line_end_ms(all, l);
    int first = column_of(all, l->start_ms), last = column_of(all, end_ms);
    for (int i = 0; i < BAR_COLUMNS; i++)
        bar[i] = i >= first && i <= last ? '#' : '.';
    table_add(t, l->name);
    table_add_word(t, l->status);
    table_add(t, time_text_write(l->start_ms, text));
    table_add_right(
        t,
        l->stop_ms || all->now_ms ? age_text(end_ms - l->start_ms, text) : "",
        PAINT_NONE);
    table_add_count(t, l->attempts, PAINT_NONE);
    table_add_cell(t, bar, paint_of(l->status));
    table_add_cell(t, l->value, PAINT_NONE);
}

/* A row that has only a value. */
static void note_add(struct table *t, const char *text)
{
    for (size_t i = 1; i < t->columns; i++)
        table_add_cell(t, "", PAINT_NONE);
    table_add_cell(t, text, PAINT_NONE);
}

static void lines_print(const struct common *common, const struct lines *all)
{
    static const char *const heads[] = {
        "STEP", "STATUS", "START", "TOOK", "ATTEMPTS", "TIME LINE", "VALUE"};
    struct table t = {.colour = colour_on(common)};
    table_heads(&t, heads, sizeof heads / sizeof *heads);
    for (const struct line *l = all->at; l < all->at + all->n; l++) {
        char more[64];
        row_add(&t, all, l);
        for (size_t i = 0; i < l->n_shown; i++)
            note_add(&t, l->children[i]);
        snprintf(more, sizeof more, "and %zu more, which --output shows",
                 l->n_children - l->n_shown);
        if (l->n_children > l->n_shown)
            note_add(&t, more);
    }
    putchar('\n');
    table_print(&t);
    table_free(&t);
}

int steps_print(stint *s, const struct common *common,
                const struct stint_status *t, bool is_whole,
                struct stint_err *err)
{
    struct lines all = {.is_whole = is_whole};
    if (!strcmp(t->status, "QUEUED") || !strcmp(t->status, "ASSIGNED") ||
        !strcmp(t->status, "RUNNING"))
        all.now_ms = (int64_t)time(NULL) * 1000;
    int rc = stint_task_steps(s, t->group_name, t->id, line_add, &all, err);
    if (rc == 0 && all.n > 0)
        lines_print(common, &all);
    for (size_t i = 0; i < all.n; i++)
        line_free(&all.at[i]);
    free(all.at);
    return rc;
}
