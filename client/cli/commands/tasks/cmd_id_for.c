/* SPDX-License-Identifier: MIT */
/* stint id-for: an own id in the part of a key. Needs no Redis. */
#include "cli.h"

const char cmd_id_for_usage[] =
    "usage: stint id-for ID KEY [options]\n"
    "\n"
    "Prints ID with an ending that puts it into the part of KEY. In a group\n"
    "with parts, a task needs such an id if it has a limit with that key.\n"
    "The same ID and KEY always give the same id.\n";

static int id_show(const struct common *common)
{
    char id[STINT_ID_LEN + 1];
    struct stint_err err = {0};
    if (stint_id_for(id, common->words.at[0], common->words.at[1], &err))
        return error_print(&err);
    if (common->json) {
        json_t *o = json_new_object();
        json_put(o, "id", json_of_text(id));
        json_print(o);
    } else {
        puts(id);
    }
    return EXIT_DONE;
}

int cmd_id_for_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0 && common.words.n != 2)
        status = usage_fail(c, "id-for needs an id and a key");
    if (status < 0)
        status = id_show(&common);
    words_free(&common.words);
    return status;
}
