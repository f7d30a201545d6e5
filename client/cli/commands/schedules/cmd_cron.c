/* SPDX-License-Identifier: MIT */
/* stint cron next: when an expression is due. Needs no Redis. */
#include "cli.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { COUNT_DEFAULT = 5, COUNT_MAX = 1000 };

const char cmd_cron_usage[] =
    "usage: stint cron next \"EXPRESSION\" [options]\n"
    "\n"
    "Prints the next times of a cron expression, in local time with its\n"
    "offset.\n"
    "\n"
    "  --timezone Z      An IANA time zone, such as Europe/Rome. Default:\n"
    "                    UTC.\n"
    "  --from T          Begin after this time. Write now, +45s, -60s, +2h,\n"
    "                    a date such as 2027-03-04 09:30, or seconds since\n"
    "                    the epoch. Default: now.\n"
    "  --count N         Print N times, from 1 to 1000. Default: 5.\n"
    "\n"
    "The fields are minute (0-59), hour (0-23), day of month (1-31, or L\n"
    "for the last), month (1-12, jan-dec) and day of week (0-7, sun-sat; 0\n"
    "and 7 are Sunday). A field is *, or a list of numbers, ranges a-b, and\n"
    "steps */n, a-b/n or a/n. If neither day field begins with *, a day has\n"
    "to match only one of them. @hourly, @daily, @weekly, @monthly and\n"
    "@yearly work too.\n"
    "\n"
    "A local time that the clocks skip is due right after the gap. One that\n"
    "comes twice is due only the first time, unless the hour is * or */n.\n";

struct cron_next {
    struct stint_cron_options o;
    int64_t count;
    bool json;
};

static bool zone_is_utc(const char *zone)
{
    return !zone || !strcmp(zone, "UTC") || !strcmp(zone, "Etc/UTC");
}

static const char *local_text(const struct stint_cron_time *t, bool utc,
                              char text[TIME_TEXT_LEN])
{
    time_text_write_local(t->ms, t->offset_s, text);
    if (utc) /* not +00:00 */
        snprintf(text + 19, 2, "Z");
    return text;
}

static void times_json(const struct cron_next *next,
                       const struct stint_cron_time *times, size_t n)
{
    json_t *o = json_new_object();
    char text[TIME_TEXT_LEN];
    bool utc = zone_is_utc(next->o.time_zone);
    json_put(o, "expression", json_of_text(next->o.expression));
    json_put(o, "timezone",
             json_of_text(next->o.time_zone ? next->o.time_zone : "UTC"));
    json_t *utc_times = json_new_array(), *local_times = json_new_array();
    for (size_t i = 0; i < n; i++) {
        json_add(utc_times, json_of_time(times[i].ms));
        json_add(local_times, json_of_text(local_text(&times[i], utc, text)));
    }
    json_put(o, "times", utc_times);
    json_put(o, "local_times", local_times);
    json_print(o);
}

static int next_show(const struct cron_next *next)
{
    size_t n = (size_t)next->count;
    struct stint_cron_time *times = memory_new(n, sizeof *times);
    struct stint_err err = {0};
    int status = EXIT_DONE;
    if (stint_cron_next(&next->o, times, n, &err)) {
        status = error_print(&err);
    } else if (next->json) {
        times_json(next, times, n);
    } else {
        char text[TIME_TEXT_LEN];
        bool utc = zone_is_utc(next->o.time_zone);
        for (size_t i = 0; i < n; i++)
            puts(local_text(&times[i], utc, text));
    }
    free(times);
    return status;
}

/* -1: fine; otherwise the exit status. */
static int next_check(const struct command *c, struct cron_next *next,
                      const struct words *words)
{
    if (words->n == 0 || strcmp(words->at[0], "next") != 0)
        return usage_fail(c, "cron needs the word next and an expression");
    if (words->n == 1)
        return usage_fail(c, "cron next needs an expression");
    if (words->n > 2)
        return usage_fail(c,
                          "unexpected word %s: the expression is one word, "
                          "in quotes",
                          words->at[2]);
    if (next->count < 1 || next->count > COUNT_MAX)
        return usage_fail(c, "--count: must be from 1 to %d, not %" PRId64,
                          COUNT_MAX, next->count);
    next->o.expression = words->at[1];
    return -1;
}

int cmd_cron_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct cron_next next = {.o = STINT_CRON_OPTIONS_INIT,
                             .count = COUNT_DEFAULT};
    const struct option_row rows[] = {
        {"from", OPTION_TIME, &next.o.from},
        {"count", OPTION_COUNT, &next.count},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0)
        status = next_check(c, &next, &common.words);
    next.json = common.json;
    next.o.time_zone = common.timezone;
    if (status < 0)
        status = next_show(&next);
    words_free(&common.words);
    return status;
}
