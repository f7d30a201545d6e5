/* SPDX-License-Identifier: MIT */
/* Follows a task as it changes. Prints its output as tail
 * -f does. If a run has cleared its output, or the middle was cut, it prints
 * all of it again. */
#define _GNU_SOURCE /* memmem */
#include "follow.h"

#include <stdlib.h>
#include <string.h>

#include "commands/archive_hint.h"
#include "output/terminal.h"
#include "time/clock.h"

enum {
    ANCHOR = 256 /* bytes that are enough to find the place again */
};

/* How much of a run was printed. */
struct printed {
    char *run_id;
    char *output; /* the latest of it */
    bool ended;
};

struct follow {
    struct printed *runs; /* those of the last look, newest first */
    size_t n;
    bool started;
    bool open_line; /* what was printed last does not end in a line feed */
    char *shown;    /* the last line of state, or object */
    bool is_terminal;
    bool json, outputs, is_found;
    unsigned flags;
    int status; /* to exit with; -1: it goes on */
    struct terminal terminal;
};

/* ---- Output -------------------------------------------------------------- */

/* As it is into a file or a pipe. */
static void output_write(struct follow *f, const char *text)
{
    if (!*text)
        return;
    f->open_line = text[strlen(text) - 1] != '\n';
    if (f->is_terminal) {
        terminal_add(&f->terminal, text);
        terminal_show(&f->terminal);
    } else
        fputs(text, stdout);
}

static void line_close(struct follow *f)
{
    if (f->is_terminal)
        terminal_end(&f->terminal);
    else if (f->open_line)
        putchar('\n');
    f->open_line = false;
}

/* Returns the part of `now` after `before`; NULL: it is another text. */
static const char *output_rest(const char *before, const char *now)
{
    size_t len = strlen(before), n = strlen(now);
    if (n >= len && !memcmp(before, now, len))
        return now + len;
    if (len < 4 * ANCHOR)
        return NULL;
    const char *end = before + len - ANCHOR;
    const char *at = memmem(now, n, end, ANCHOR);
    return at ? at + ANCHOR : NULL;
}

static void run_print(struct follow *f, const struct printed *before,
                      const char *output)
{
    const char *rest =
        before && before->output ? output_rest(before->output, output) : output;
    if (rest)
        output_write(f, rest);
    else {
        line_close(f);
        output_write(f, output);
    }
}

static const struct printed *run_find(const struct follow *f, const char *id)
{
    for (size_t i = 0; i < f->n; i++)
        if (!strcmp(f->runs[i].run_id, id))
            return &f->runs[i];
    return NULL;
}

static void printed_free(struct printed *runs, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        free(runs[i].run_id);
        free(runs[i].output);
    }
    free(runs);
}

/* Prints the oldest run first. Skips runs that had ended before the first look,
 * except the last one. */
static void outputs_print(struct follow *f, const struct stint_status *t)
{
    struct printed *runs = memory_new(t->n_runs, sizeof *runs);
    for (size_t i = t->n_runs; i-- > 0;) {
        const struct stint_run_status *r = &t->runs[i];
        const struct printed *before = run_find(f, r->run_id);
        const char *output = r->output ? r->output : "";
        bool ended = strcmp(r->status, "RUNNING") != 0;
        bool old = !f->started && i > 0 && ended;
        if (!old && !(before && before->ended))
            run_print(f, before, output);
        runs[i].run_id = text_copy(r->run_id, strlen(r->run_id));
        runs[i].output = text_copy(output, strlen(output));
        runs[i].ended = ended;
    }
    printed_free(f->runs, f->n);
    f->runs = runs;
    f->n = t->n_runs;
    f->started = true;
}

/* ---- States -------------------------------------------------------------- */

/* Prints the state if it has changed. A changed reason alone does not count,
 * because it changes all the time. */
static void state_print(struct follow *f, const struct stint_status *t,
                        unsigned flags, bool json)
{
    char text[4 * STINT_NAME_LEN];
    snprintf(text, sizeof text, "%s %s %lld %lld %lld %s", t->status, t->worker,
             (long long)t->last_run_time_ms, (long long)t->times_run,
             (long long)t->times_failed,
             strcmp(t->status, "RUNNING") ? "" : t->reason);
    if (f->shown && !strcmp(f->shown, text))
        return;
    free(f->shown);
    f->shown = text_copy(text, strlen(text));
    if (json) {
        json_print(task_json(t, &(struct task_json){.flags = flags}));
        return;
    }
    char at[TIME_TEXT_LEN];
    cell_print(time_text_write(clock_wall_ms(), at), 0);
    fputs("  ", stdout);
    bool more = *t->worker || *t->reason;
    cell_print(t->status, more ? 9 : 0);
    if (*t->worker) {
        fputs("  on ", stdout);
        cell_print(t->worker, 0);
    }
    if (*t->reason) {
        fputs("  ", stdout);
        cell_print(t->reason, 0);
    }
    putchar('\n');
}

/* -------------------------------------------------------------------------- */

static bool status_is_end(const char *status)
{
    return strcmp(status, "QUEUED") && strcmp(status, "ASSIGNED") &&
           strcmp(status, "RUNNING");
}

static int follow_end(struct follow *f, const struct stint_status *t,
                      bool outputs)
{
    bool completed = !strcmp(t->status, "COMPLETED");
    line_close(f);
    fflush(stdout);
    if (outputs && t->locked)
        message("%s: %s", t->id, t->locked);
    if (outputs && !completed)
        message("%s: %s%s%s", t->id, t->status, *t->reason ? ": " : "",
                t->reason);
    return completed ? EXIT_DONE : EXIT_FAILED;
}

static int follow_on_status(const struct stint_status *t, void *arg)
{
    struct follow *f = arg;
    f->is_found = true;
    if (f->outputs)
        outputs_print(f, t);
    else
        state_print(f, t, f->flags, f->json);
    if (status_is_end(t->status))
        f->status = follow_end(f, t, f->outputs);
    if (fflush(stdout) || ferror(stdout))
        f->status = EXIT_FAILED;
    return f->status >= 0;
}

int follow_task(stint *s, const struct common *common, const char *group,
                const char *id, unsigned flags)
{
    struct stint_err err = {0};
    struct follow f = {.json = common->json, .flags = flags, .status = -1};
    f.is_terminal = terminal_of_stdout(&f.terminal, common);
    f.outputs = (flags & STINT_WITH_OUTPUT) && !f.json;
    unsigned wanted = f.outputs ? STINT_WITH_OUTPUT | STINT_WITH_RUNS : flags;
    if (stint_follow_task(s, group, id, wanted, follow_on_status, &f, &err)) {
        if (err.code == STINT_NOT_FOUND)
            message("%s: %s", id, f.is_found ? "is gone" : "no such task");
        if (err.code == STINT_NOT_FOUND && !f.is_found)
            archive_hint(s, group, id);
        line_close(&f);
        f.status =
            err.code == STINT_NOT_FOUND ? EXIT_FAILED : error_print(&err);
    }
    printed_free(f.runs, f.n);
    free(f.shown);
    return f.status;
}

int follow_result(stint *s, const struct common *common, const char *group,
                  const char *id)
{
    struct stint_err err = {0};
    struct stint_status *t = NULL;
    struct follow f = {0};
    if (!stint_wait(s, group, &id, 1, -1, NULL, NULL, NULL, &err))
        t = stint_task_status(s, group, id, STINT_WITH_OUTPUT, &err);
    if (!t && err.code == STINT_NOT_FOUND) {
        message("%s: is gone", id);
        return EXIT_FAILED;
    }
    if (!t) {
        message("the task is queued: stint wait %s", id);
        return error_print(&err);
    }
    int status = EXIT_DONE;
    f.is_terminal = terminal_of_stdout(&f.terminal, common);
    if (common->json)
        json_print(
            task_json(t, &(struct task_json){.flags = STINT_WITH_OUTPUT}));
    else if (t->result_bytes)
        status = result_print(s, t);
    else if (t->result && strcmp(t->result, "null") != 0)
        output_write(&f, t->result);
    else if (t->output)
        output_write(&f, t->output);
    if (status == EXIT_DONE)
        status = follow_end(&f, t, !common->json);
    stint_status_free(t);
    return status;
}
