/* SPDX-License-Identifier: MIT */
/* stint wait: until all tasks are in an end state. */
#include "input/lines.h"

#include <stdlib.h>
#include <string.h>

#include "cli.h"
#include "commands/archive_hint.h"

const char cmd_wait_usage[] =
    "usage: stint wait ID... [options]\n"
    "       stint wait - [options]\n"
    "\n"
    "Waits until the tasks have ended. The exit status is 0 only if all of\n"
    "them are COMPLETED. A task that is deleted meanwhile is GONE.\n"
    "\n"
    "  -                 Read the ids from stdin, one on each line.\n"
    "  --timeout S       Give up after S seconds. Default: never.\n"
    "  --group-name G    The group of the tasks. Default: look in all\n"
    "                    groups.\n"
    "\n"
    "On a terminal, it shows how many tasks have ended, and says why if\n"
    "nothing moves for a while. For a single task, it shows the progress\n"
    "that the task reports, or a percentage in its output (see queue-task\n"
    "--sync-output).\n";

/* ---- What there is to wait for --------------------------------------------- */

/* Reads ids from stdin, one a line. The list owns its copies. */
static int ids_read(struct words *ids)
{
    struct lines l;
    int status = EXIT_DONE;
    ssize_t len;
    lines_open(&l, "-");
    while (!status && (len = lines_next(&l)) > 0) {
        size_t skip = strspn(l.text, " \t");
        if ((size_t)len - skip > STINT_ID_LEN) {
            message("stdin: line %zu is no id: longer than %d bytes", l.number,
                    STINT_ID_LEN);
            status = EXIT_USAGE;
        } else
            words_add(ids, text_copy(l.text + skip, (size_t)len - skip));
    }
    if (!status && l.fault[0]) {
        message("stdin: line %zu: %s", l.number, l.fault);
        status = EXIT_FAILED;
    } else if (!status && !ids->n) {
        message("stdin has no ids: there is nothing to wait for");
        status = EXIT_FAILED;
    }
    lines_close(&l);
    return status;
}

/* ---- How far they are ------------------------------------------------------- */

enum {
    NAMED_MAX = 10, /* ids in a message */
    STILL_S = 3,    /* without a change for so long it shows why */
    ASK_S = 5       /* from one such question to the next */
};
#define LOOK_S 0.2 /* at the progress of a single task */

struct waited {
    stint *s;
    const char *group;
    const struct words *ids;
    char (*ends)[12]; /* how each has ended; "": not yet */
    size_t other;     /* otherwise than COMPLETED */
    struct progress bar;
    size_t done;
    double percent; /* of a single task; -1: it does not say */
    double moved_s, asked_s, looked_s; /* when that was */
};

static void wait_on_end(size_t i, const char *status, void *arg)
{
    struct waited *w = arg;
    snprintf(w->ends[i], sizeof w->ends[i], "%s", status);
    w->other += strcmp(status, "COMPLETED") != 0;
}

/* The last "NN%" or "NN.N %" of a text; -1: there is none. */
static double percent_last(const char *text)
{
    const char *sign = strrchr(text, '%');
    while (sign) {
        const char *end = sign;
        if (end > text && end[-1] == ' ')
            end--;
        const char *from = end;
        while (from > text && end - from < 8 && strchr("0123456789.", from[-1]))
            from--;
        char number[12];
        double percent;
        snprintf(number, sizeof number, "%.*s", (int)(end - from), from);
        if (number_parse(number, &percent) && percent <= 100)
            return percent;
        do
            sign = sign > text ? sign - 1 : NULL;
        while (sign && *sign != '%');
    }
    return -1;
}

/* Returns the progress that a task reports; -1: none. */
static double percent_ask(struct waited *w)
{
    struct stint_err ignored = {0}; /* the wait itself will tell */
    struct stint_status *t = stint_task_status(w->s, w->group, w->ids->at[0],
                                               STINT_WITH_OUTPUT, &ignored);
    double percent = t ? t->percent : -1;
    if (percent < 0 && t && t->output && !strcmp(t->status, "RUNNING"))
        percent = percent_last(t->output);
    stint_status_free(t);
    return percent;
}

/* Shows why the first of the remaining tasks does not run. */
static void reason_ask(struct waited *w)
{
    struct stint_err ignored = {0};
    struct stint_why why;
    char note[sizeof why.reason + STINT_ID_LEN + 4];
    size_t i = 0;
    while (w->ends[i][0])
        i++;
    if (stint_why(w->s, w->group, w->ids->at[i], &why, &ignored))
        return;
    snprintf(note, sizeof note, "%s%s%s", w->ids->n > 1 ? w->ids->at[i] : "",
             w->ids->n > 1 ? ": " : "", text_unwrap(why.reason));
    progress_note(&w->bar, note);
}

/* A stint_progress_fn, called each time the wait has looked. */
static void wait_on_progress(size_t done, size_t total, void *arg)
{
    struct waited *w = arg;
    double now = progress_now_s(), percent = -1;
    if (total == 1 && !done) {
        if (now - w->looked_s < LOOK_S)
            return;
        w->looked_s = now;
        percent = percent_ask(w);
    }
    if (done > w->done || percent < w->percent || percent > w->percent) {
        w->done = done;
        w->percent = percent;
        w->moved_s = now;
        progress_note(&w->bar, "");
    } else if (done < total && now - w->moved_s >= STILL_S &&
               now - w->asked_s >= ASK_S) {
        w->asked_s = now;
        reason_ask(w);
    }
    if (percent >= 0)
        progress_percent(&w->bar, percent);
    else
        progress_update(done, total, &w->bar);
}

/* ---- How it ended ----------------------------------------------------------- */

static void wait_json(const struct waited *w)
{
    json_t *o = json_new_object();
    json_put(o, "completed", json_of_number((int64_t)(w->ids->n - w->other)));
    json_put(o, "other", json_of_number((int64_t)w->other));
    json_t *others = json_new_array();
    for (size_t i = 0; i < w->ids->n; i++)
        if (strcmp(w->ends[i], "COMPLETED") != 0) {
            json_t *other = json_new_object();
            json_put(other, "id", json_of_text(w->ids->at[i]));
            json_put(other, "status", json_of_text(w->ends[i]));
            json_add(others, other);
        }
    json_put(o, "others", others);
    json_print(o);
}

/* "2 of 3 ended otherwise than COMPLETED: a FAILED, b GONE" */
static int wait_end(const struct waited *w, bool json)
{
    char names[NAMED_MAX * (STINT_ID_LEN + 16)];
    size_t named = 0, len = 0;
    if (json)
        wait_json(w);
    if (!w->other)
        return EXIT_DONE;
    for (size_t i = 0; i < w->ids->n && named < NAMED_MAX; i++)
        if (strcmp(w->ends[i], "COMPLETED") != 0)
            len += (size_t)snprintf(names + len, sizeof names - len,
                                    "%s%.*s %s", named++ ? ", " : "",
                                    STINT_ID_LEN, w->ids->at[i], w->ends[i]);
    message("%zu of %zu tasks are not COMPLETED: %s%s", w->other, w->ids->n,
            names, named < w->other ? " …" : "");
    return EXIT_FAILED;
}

static int wait_for(const struct common *common, const struct words *ids,
                    const char *group, double timeout_s)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct waited w = {.s = s, .group = group, .ids = ids, .percent = -1};
    w.ends = memory_new(ids->n, sizeof *w.ends);
    w.moved_s = progress_now_s();
    progress_start(&w.bar, 0);
    int rc = stint_wait_each(s, group, ids->at, ids->n, timeout_s, wait_on_end,
                             w.bar.on ? wait_on_progress : NULL, &w, &err);
    progress_end(&w.bar);
    if (!rc)
        status = wait_end(&w, common->json);
    else {
        status = error_print(&err);
        if (err.code == STINT_NOT_FOUND)
            archive_hint(s, group, ids->n == 1 ? ids->at[0] : NULL);
        if (err.code == STINT_TIMEOUT && timeout_s >= 0)
            status = EXIT_FAILED;
    }
    free(w.ends);
    stint_close(s);
    return status;
}

int cmd_wait_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    double timeout_s = -1;
    const struct option_row rows[] = {
        {"group-name", OPTION_TEXT, &group},
        {"timeout", OPTION_NUMBER, &timeout_s},
    };
    struct words read = {0};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    struct words *ids = &common.words;
    if (status < 0 && !ids->n)
        status = usage_fail(c, "wait needs an ID");
    if (status < 0 && ids->n == 1 && !strcmp(ids->at[0], "-")) {
        ids = &read;
        int failed = ids_read(ids);
        if (failed)
            status = failed;
    }
    if (status < 0)
        status = wait_for(&common, ids, group, timeout_s);
    for (size_t i = 0; i < read.n; i++)
        free((void *)(uintptr_t)read.at[i]);
    words_free(&read);
    words_free(&common.words);
    return status;
}
