/* SPDX-License-Identifier: MIT */
/* stint releases: what each deployment has brought. */
#include <string.h>

#include "cli.h"

const char cmd_releases_usage[] =
    "usage: stint releases [options]\n"
    "\n"
    "Shows the releases that workers were given with --release, the newest\n"
    "first. For each one, it shows when its first worker started, how many\n"
    "live workers have it, and the errors that began in it. It also shows\n"
    "the last error of a worker that could not load its tasks.\n";

struct showing {
    bool is_json;
    json_t *errors; /* all that began in a release, as `stint errors --json` */
    struct table releases, details, load_errors;
};

static int error_keep(const struct stint_failure *f, void *arg)
{
    if (f->first_release != NULL)
        json_add(arg, failure_json(f));
    return 0;
}

static const char *text_of(const json_t *error, const char *name)
{
    return json_string_value(json_object_get(error, name));
}

static void detail_add(struct table *t, const json_t *error)
{
    static const char *const heads[] = {"BEGAN IN", "TASKS", "FUNCTION",
                                        "DIGEST", "ERROR"};
    if (t->columns == 0)
        table_heads(t, heads, sizeof heads / sizeof *heads);
    table_add(t, text_of(error, "first_release"));
    table_add_count(t, json_integer_value(json_object_get(error, "count")),
                    PAINT_BAD);
    table_add(t, text_of(error, "function"));
    table_add(t, text_of(error, "error_digest"));
    table_add(t, json_is_true(json_object_get(error, "locked"))
                     ? "(encrypted)"
                     : text_of(error, "error"));
}

static void load_error_add(struct table *t, const struct stint_release *r)
{
    static const char *const heads[] = {"COULD NOT LOAD", "LAST TIME", "ERROR"};
    char time[TIME_TEXT_LEN];
    if (t->columns == 0)
        table_heads(t, heads, sizeof heads / sizeof *heads);
    table_add(t, r->name);
    table_add(t, time_text_write(r->load_error_ms, time));
    table_add_cell(t, r->load_error, PAINT_BAD);
}

static int release_show(const struct stint_release *r, void *arg)
{
    struct showing *g = arg;
    char time[TIME_TEXT_LEN];
    json_t *own = json_new_array(), *error;
    size_t i;
    json_array_foreach (g->errors, i, error)
        if (strcmp(text_of(error, "first_release"), r->name) == 0)
            json_add(own, json_incref(error));
    if (g->is_json) {
        json_t *o = release_json(r);
        json_put(o, "new_errors", own);
        json_print(o);
        return ferror(stdout);
    }
    table_add(&g->releases, r->name);
    table_add(&g->releases, time_text_write(r->first_seen_ms, time));
    table_add_count(&g->releases, r->workers, PAINT_NONE);
    table_add_count(&g->releases, (int64_t)json_array_size(own), PAINT_BAD);
    json_array_foreach (own, i, error)
        detail_add(&g->details, error);
    json_decref(own);
    if (r->load_error != NULL)
        load_error_add(&g->load_errors, r);
    return 0;
}

static void tables_print(struct showing *g)
{
    if (g->releases.n == g->releases.columns)
        message("no worker has had a release: see stint worker --release");
    else
        table_print(&g->releases);
    if (g->load_errors.columns > 0) {
        putchar('\n');
        table_print(&g->load_errors);
    }
    if (g->details.columns > 0) {
        putchar('\n');
        table_print(&g->details);
    }
}

static int releases_show(const struct common *common)
{
    static const char *const heads[] = {"RELEASE", "FIRST SEEN", "WORKERS",
                                        "NEW ERRORS"};
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0}, errors_err = {0};
    struct stint_search_options all = STINT_SEARCH_OPTIONS_INIT;
    struct showing g = {.is_json = common->json, .errors = json_new_array()};
    int complete = 0;
    g.releases.colour = g.details.colour = g.load_errors.colour =
        colour_on(common);
    table_heads(&g.releases, heads, sizeof heads / sizeof *heads);
    all.scan = SIZE_MAX;
    int lacks_errors =
        stint_failures(s, &all, error_keep, g.errors, &complete, &errors_err);
    if (stint_releases(s, release_show, &g, &err))
        status = error_print(&err);
    else if (!common->json)
        tables_print(&g);
    if (status == EXIT_DONE && lacks_errors)
        status = error_print(&errors_err);
    else if (status == EXIT_DONE && !complete)
        message("there are more errors: see stint errors --function");
    table_free(&g.releases);
    table_free(&g.details);
    table_free(&g.load_errors);
    json_decref(g.errors);
    stint_close(s);
    return status;
}

int cmd_releases_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    if (status < 0)
        status = releases_show(&common);
    words_free(&common.words);
    return status;
}
