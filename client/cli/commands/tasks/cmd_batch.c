/* SPDX-License-Identifier: MIT */
/* stint batch: shows batches, follows one, or changes it as a whole. */
#include "cli.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "commands/record.h"
#include "text/last_line.h"

const char cmd_batch_usage[] =
    "usage: stint batch [NAME] [options]\n"
    "\n"
    "Shows the counts, the rate, the remaining time and the latest failures\n"
    "of a batch. Without NAME, it lists up to 100 batches.\n"
    "\n"
    "  --close           Let only running tasks add members. The batch then\n"
    "                    ends with its last task.\n"
    "  --stop            Stop its tasks, and let nobody add members.\n"
    "  --requeue         Queue its FAILED and TIMEOUT tasks again.\n"
    "  --delete          Stop the batch, and remove it with its tasks.\n"
    "  --follow          Show changes until it has ended. The exit status\n"
    "                    is 1 unless all its tasks are COMPLETED.\n"
    "\n"
    "stint queue-task --batch NAME adds a member, and --after-batch NAME\n"
    "queues a task that runs when the batch has ended.\n";

enum { FAILURES_SHOWN = 5, FAILURES_SCAN = 20000 };

struct showing {
    const struct common *common;
    const char *name, *action; /* NULL: all; none */
    int follows;
    struct table table;
    struct stint_batch last; /* that was shown; its texts are gone */
    char status[12];         /* of that */
};

static void row_add(struct table *t, const struct stint_batch *b)
{
    char rate[32], left[TIME_TEXT_LEN] = "-";
    snprintf(rate, sizeof rate, "%.*f/s", b->rate < 10 ? 2 : 0, b->rate);
    if (b->remaining_s > 0)
        age_text((int64_t)(b->remaining_s * 1000), left);
    table_add(t, b->name);
    table_add(t, b->status);
    table_add_count(t, b->total, PAINT_NONE);
    table_add_count(t, b->pending, PAINT_BUSY);
    table_add_count(t, b->completed, PAINT_GOOD);
    table_add_count(t, b->failed + b->timeout, PAINT_BAD);
    table_add_count(t, b->stopped + b->expired + b->deleted, PAINT_WARN);
    table_add_right(t, b->rate > 0 ? rate : "-", PAINT_NONE);
    table_add_right(t, left, PAINT_NONE);
}

static int batch_show(const struct stint_batch *b, void *arg)
{
    struct showing *g = arg;
    bool is_same = g->follows && !strcmp(g->status, b->status) &&
                   g->last.total == b->total && g->last.pending == b->pending;
    g->last = *b;
    snprintf(g->status, sizeof g->status, "%s", b->status);
    if (!is_same && g->common->json)
        json_print(batch_json(b));
    else if (!is_same)
        row_add(&g->table, b);
    return ferror(stdout);
}

static int failure_show(const struct stint_status *t, void *arg)
{
    char error[120];
    (void)arg;
    last_line(error, sizeof error, t->error);
    printf("%s %s: ", t->status, t->id);
    text_print(stdout, error);
    putchar('\n');
    return 0;
}

static int failures_show(stint *s, const char *name, struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char *cursor = NULL;
    o.batch = name;
    o.status = "FAILED,TIMEOUT";
    o.limit = FAILURES_SHOWN;
    o.scan = FAILURES_SCAN;
    int rc = stint_search(s, &o, failure_show, NULL, &cursor, NULL, err);
    if (cursor)
        printf("All failures: stint list --batch %s --status %s\n", name,
               o.status);
    free(cursor);
    return rc;
}

static int batches_show(stint *s, struct showing *g, struct stint_err *err)
{
    for (long ms = 50;; ms = ms < 450 ? 2 * ms : ms) {
        if (stint_batches(s, g->name, batch_show, g, err))
            return -1;
        if (!g->common->json)
            table_print(&g->table);
        if (!g->follows || g->last.ended_ms || fflush(stdout))
            break;
        nanosleep(&(struct timespec){.tv_nsec = ms * 1000000}, NULL);
    }
    if (g->name && !g->common->json && g->last.failed + g->last.timeout > 0)
        return failures_show(s, g->name, err);
    return 0;
}

static int batch_run(struct showing *g, bool is_delete)
{
    static const char *const heads[] = {"BATCH",   "STATUS",    "TOTAL",
                                        "PENDING", "COMPLETED", "FAILED",
                                        "OTHER",   "RATE",      "REMAINING"};
    struct stint_err err = {0};
    int status = EXIT_DONE;
    stint *s = common_open(g->common, &status);
    if (!s)
        return status;
    g->table.colour = colour_on(g->common);
    table_heads(&g->table, heads, sizeof heads / sizeof *heads);
    int rc = g->action ? stint_change_batch(s, g->name, g->action, &err) : 0;
    /* Another task has the unique key of a member. The others are requeued. */
    bool is_partial = rc && err.code == STINT_EXISTS;
    if (is_partial) {
        message("not all were requeued: %s", err.text);
        err = (struct stint_err){0};
        rc = 0;
    }
    /* Closing is a part of queueing. */
    if (!rc && g->action && strcmp(g->action, "close") != 0)
        record_change(s,
                      (struct record){g->action, "batches", .name = g->name});
    if (rc || (!is_delete && batches_show(s, g, &err)))
        status = error_print(&err);
    else if (is_delete && g->common->json)
        json_print(batch_deleted_json(g->name));
    else if (is_partial || (g->follows && g->last.completed < g->last.total))
        status = EXIT_FAILED;
    table_free(&g->table);
    stint_close(s);
    return status;
}

int cmd_batch_run(const struct command *c, int argc, char **argv)
{
    enum { CLOSE, STOP, REQUEUE, DELETE, ACTIONS };
    struct common common = {0};
    struct showing g = {.common = &common};
    int does[ACTIONS] = {0};
    const struct option_row rows[] = {{"close", OPTION_FLAG, &does[CLOSE]},
                                      {"stop", OPTION_FLAG, &does[STOP]},
                                      {"requeue", OPTION_FLAG, &does[REQUEUE]},
                                      {"delete", OPTION_FLAG, &does[DELETE]},
                                      {"follow", OPTION_FLAG, &g.follows}};
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    for (int i = 0; i < ACTIONS && status < 0; i++) {
        if (does[i] && (g.action || (i == DELETE && g.follows)))
            status = usage_fail(c, "--%s does not go with --%s", rows[i].name,
                                g.action ? g.action : "follow");
        g.action = does[i] ? rows[i].name : g.action;
    }
    g.name = common.words.n ? common.words.at[0] : NULL;
    if (status < 0 &&
        (common.words.n > 1 || (!g.name && (g.action || g.follows))))
        status = usage_fail(c, "name one batch");
    if (status < 0)
        status = batch_run(&g, does[DELETE]);
    words_free(&common.words);
    return status;
}
