/* SPDX-License-Identifier: MIT */
/* stint library: shows and loads the functions in Redis. For servers where
 * other users may not load them. */
#include "cli.h"

#include <string.h>

const char cmd_library_usage[] =
    "usage: stint library status|load [options]\n"
    "\n"
    "The library is Stint's functions in Redis.\n"
    "\n"
    "  status            Show which version Redis has. The exit status is 1\n"
    "                    if it is missing, or older than this program.\n"
    "  load              Load it if it is missing or older. A newer one\n"
    "                    stays.\n"
    "\n"
    "Every command and worker loads the library by itself, if its user of\n"
    "Redis may. If yours may not, run stint library load as stint-deploy at\n"
    "each upgrade, before you start the new programs.\n";

struct showing {
    bool json;
    json_t *rows; /* json */
    int behind;
};

static const char *state_word(enum stint_library_state state)
{
    switch (state) {
    case STINT_LIBRARY_MISSING: return "missing";
    case STINT_LIBRARY_OLDER: return "older";
    case STINT_LIBRARY_SAME: return "same";
    case STINT_LIBRARY_OTHER: return "other";
    case STINT_LIBRARY_NEWER: return "newer";
    }
    return "?";
}

static void row_print(const struct stint_library *row)
{
    cell_print(row->at, 0);
    switch (row->state) {
    case STINT_LIBRARY_MISSING:
        printf(": no library; this program has version %d", row->needed);
        break;
    case STINT_LIBRARY_OLDER:
        printf(": version %ld, older than this program's %d", row->version,
               row->needed);
        break;
    case STINT_LIBRARY_SAME:
        printf(": version %ld, that of this program", row->version);
        break;
    case STINT_LIBRARY_OTHER:
        printf(": version %ld, another build than this program's",
               row->version);
        break;
    case STINT_LIBRARY_NEWER:
        printf(": version %ld, newer than this program's %d", row->version,
               row->needed);
        break;
    }
    puts(row->loaded ? " (just loaded)" : "");
}

static void row_show(const struct stint_library *row, void *arg)
{
    struct showing *s = arg;
    s->behind |= row->state == STINT_LIBRARY_MISSING ||
                 row->state == STINT_LIBRARY_OLDER;
    if (!s->json) {
        row_print(row);
        return;
    }
    json_t *o = json_new_object();
    json_put(o, "at", json_of_text(row->at));
    json_put(o, "state", json_of_text(state_word(row->state)));
    json_put(o, "version", json_of_number(row->version));
    json_put(o, "sha1", json_of_text(row->sha1[0] ? row->sha1 : NULL));
    json_put(o, "needed", json_of_number(row->needed));
    json_put(o, "needed_sha1", json_of_text(row->needed_sha1));
    json_put(o, "loaded", json_boolean(row->loaded));
    json_add(s->rows, o);
}

static int library_show(const struct common *common, bool load)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    struct showing s = {.json = common->json};
    o.url = common->url;
    o.name_space = common->name_space;
    if (s.json)
        s.rows = json_new_array();
    int rc = load ? stint_library_load(&o, row_show, &s, &err)
                  : stint_library_status(&o, row_show, &s, &err);
    if (s.json)
        json_print(s.rows);
    if (rc)
        return error_print(&err);
    return s.behind ? EXIT_FAILED : EXIT_DONE;
}

int cmd_library_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0) {
        const char *verb = common.words.n == 1 ? common.words.at[0] : "";
        if (!strcmp(verb, "status") || !strcmp(verb, "load"))
            status = library_show(&common, !strcmp(verb, "load"));
        else
            status = usage_fail(c, "library needs one word: status or load");
    }
    words_free(&common.words);
    return status;
}
