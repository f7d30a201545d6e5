/* SPDX-License-Identifier: MIT */
/* stint workers: the fleet. */
#include "cli.h"

#include <inttypes.h>
#include <string.h>

#include "bounds.h"

const char cmd_workers_usage[] =
    "usage: stint workers [options]\n"
    "\n"
    "Shows every worker as of its last heartbeat. LOAD is the load average\n"
    "of its host over a minute. SKEW is its host's clock minus Redis's.\n"
    "VERSION is that of Stint, and RELEASE that of your code. If a live\n"
    "worker cannot do all of its work, PROBLEM says why. --json adds its\n"
    "functions, its longest runs and its counts.\n";

static const char *load_text(double load, char text[TIME_TEXT_LEN])
{
    snprintf(text, TIME_TEXT_LEN, "%.2f", load);
    return text;
}

static int row_json(const struct stint_worker_status *w, void *arg)
{
    (void)arg;
    json_print(worker_json(w));
    return ferror(stdout);
}

static void troubles_add(struct table *t, const struct stint_worker_status *w)
{
    char text[TROUBLES_MAX * (TROUBLE_BYTES_MAX + 2)] = "-";
    size_t len = 0;
    int64_t n = strcmp(w->status, "DEAD") != 0 ? w->n_troubles : 0;
    for (int64_t i = 0; i < n && len < sizeof text; i++)
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s",
                                i > 0 ? "; " : "", w->troubles[i]);
    table_add_cell(t, text, n > 0 ? PAINT_BAD : PAINT_NONE);
}

static int row_add(const struct stint_worker_status *w, void *arg)
{
    struct table *t = arg;
    char text[TIME_TEXT_LEN];
    table_add(t, w->name);
    bool is_loading = w->is_loading && !strcmp(w->status, "ACTIVE");
    table_add_word(t, is_loading ? "LOADING" : w->status);
    table_add_count(t, w->running, PAINT_BUSY);
    table_add_count(t, w->concurrency, PAINT_NONE);
    table_add_right(t, w->load >= 0 ? load_text(w->load, text) : NULL,
                    PAINT_NONE);
    snprintf(text, sizeof text, "%+" PRId64 " ms", w->skew_ms);
    table_add_right(t, text, PAINT_NONE);
    table_add(t, w->groups);
    table_add(t, w->host);
    table_add_count(t, w->pid, PAINT_NONE);
    table_add(t, w->version);
    table_add(t, stint_release_of(w->name));
    table_add(t, w->started_ms ? time_text_write(w->started_ms, text) : NULL);
    table_add_right(t, age_text(w->heartbeat_age_ms, text), PAINT_NONE);
    troubles_add(t, w);
    return 0;
}

static int workers_show(const struct common *common)
{
    static const char *const heads[] = {
        "NAME",    "STATUS",  "RUNNING",   "OF",      "LOAD",
        "SKEW",    "GROUPS",  "HOST",      "PID",     "VERSION",
        "RELEASE", "STARTED", "HEARTBEAT", "PROBLEM",
    };
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct table t = {.colour = colour_on(common)};
    table_heads(&t, heads, sizeof heads / sizeof *heads);
    if (stint_workers(s, common->json ? row_json : row_add, &t, &err))
        status = ferror(stdout) ? EXIT_FAILED : error_print(&err);
    else if (!common->json)
        table_print(&t);
    table_free(&t);
    stint_close(s);
    return status;
}

int cmd_workers_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0)
        status = workers_show(&common);
    words_free(&common.words);
    return status;
}
