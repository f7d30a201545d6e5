/* SPDX-License-Identifier: MIT */
/* stint spool: what waits in a directory for Redis. */
#include "cli.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "time/clock.h"

const char cmd_spool_usage[] =
    "usage: stint spool status|replay [options]\n"
    "\n"
    "A spool stores the tasks that queue-task --spool has queued while\n"
    "Redis was away.\n"
    "\n"
    "  status            Count the tasks that wait there.\n"
    "  replay            Send them to Redis, in order and with their ids.\n"
    "                    The next queue-task with this spool does that too.\n"
    "  --spool DIR       The directory of the spool. Default: $STINT_SPOOL.\n"
    "  --force           Also replay tasks that may have been sent over 50\n"
    "                    minutes ago, and that Redis does not know. They\n"
    "                    might run twice.\n"
    "\n"
    "Tasks that Redis refuses go to the file `refused` in the spool, with a\n"
    "JSON object on each line.\n";

static void count_field(const char *key, uint64_t n)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, n);
    field_print(key, text);
}

static void status_text(const struct stint_spool_status *st)
{
    char age[TIME_TEXT_LEN];
    count_field("tasks", st->n_tasks);
    count_field("calls", st->n_calls);
    count_field("unsure", st->n_unsure);
    count_field("bytes", st->bytes);
    field_print("oldest", st->oldest_ms
                              ? age_text(clock_wall_ms() - st->oldest_ms, age)
                              : "-");
    count_field("refused", st->n_refused);
    if (st->damaged_bytes)
        count_field("damaged", st->damaged_bytes);
}

static void status_json_print(const struct stint_spool_status *st)
{
    json_t *o = json_new_object();
    json_put(o, "tasks", json_of_number((int64_t)st->n_tasks));
    json_put(o, "calls", json_of_number((int64_t)st->n_calls));
    json_put(o, "unsure", json_of_number((int64_t)st->n_unsure));
    json_put(o, "bytes", json_of_number((int64_t)st->bytes));
    json_put(o, "oldest", json_of_time(st->oldest_ms));
    json_put(o, "refused", json_of_number((int64_t)st->n_refused));
    json_put(o, "damaged_bytes", json_of_number((int64_t)st->damaged_bytes));
    json_print(o);
}

static int spool_status(const struct common *common)
{
    struct stint_spool_status st = STINT_SPOOL_STATUS_INIT;
    struct stint_err err = {0};
    if (stint_spool_status(common->spool, &st, &err))
        return error_print(&err);
    if (common->json)
        status_json_print(&st);
    else
        status_text(&st);
    return EXIT_DONE;
}

static int spool_replay(const struct common *common, int force)
{
    struct stint_spool_status st = STINT_SPOOL_STATUS_INIT;
    struct stint_err err = {0};
    struct progress progress;
    uint64_t queued = 0, refused = 0;
    int status = EXIT_DONE;
    if (stint_spool_status(common->spool, &st, &err)) /* it makes none */
        return error_print(&err);
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    progress_start(&progress, st.n_tasks);
    if (stint_spool_replay(s, force ? STINT_SPOOL_FORCE : 0, progress_update,
                           &progress, &queued, &refused, &err))
        status = EXIT_FAILED;
    progress_end(&progress);
    if (common->json) {
        json_t *o = json_new_object();
        json_put(o, "queued", json_of_number((int64_t)queued));
        json_put(o, "refused", json_of_number((int64_t)refused));
        json_print(o);
    } else {
        printf("%" PRIu64 " queued, %" PRIu64 " refused\n", queued, refused);
    }
    if (status)
        status = error_print(&err);
    else if (refused) {
        message("what was refused is in %s/refused", common->spool);
        status = EXIT_FAILED;
    }
    stint_close(s);
    return status;
}

int cmd_spool_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int force = 0;
    const struct option_row rows[] = {
        {"spool", OPTION_TEXT, &common.spool},
        {"force", OPTION_FLAG, &force},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status >= 0) {
        words_free(&common.words);
        return status;
    }
    common_spool(&common);
    const char *verb = common.words.n == 1 ? common.words.at[0] : "";
    if (strcmp(verb, "status") && strcmp(verb, "replay"))
        status = usage_fail(c, "say status or replay");
    else if (!common.spool)
        status = usage_fail(c, "which spool? --spool DIR or STINT_SPOOL");
    else if (force && strcmp(verb, "replay"))
        status = usage_fail(c, "--force is for replay");
    else
        status = strcmp(verb, "status") ? spool_replay(&common, force)
                                        : spool_status(&common);
    words_free(&common.words);
    return status;
}
