/* SPDX-License-Identifier: MIT */
/* stint embedded: the private Redis of this user. */
#include "cli.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

const char cmd_embedded_usage[] =
    "usage: stint embedded status|url|start|stop [options]\n"
    "\n"
    "The embedded Redis is the private one that a worker or a broker starts\n"
    "if you name no URL. Other commands use it, but never create it.\n"
    "\n"
    "  status            Show whether it runs, and where. The exit status\n"
    "                    is 1 if it does not.\n"
    "  url               Print its URL, for the STINT_URL of another\n"
    "                    program.\n"
    "  start             Start it unless it runs, and print its URL.\n"
    "  stop              Stop it, after its data is on the disk. Only a\n"
    "                    worker, a broker or `start` starts it again.\n";

static int embedded_status(bool json, bool only_url)
{
    struct stint_embedded_status st = {0};
    struct stint_err err = {0};
    if (stint_embedded_status(&st, &err))
        return error_print(&err);
    if (only_url && !json) {
        if (st.running)
            puts(st.url);
        else
            message("the embedded Redis does not run; `stint embedded start` "
                    "starts it");
    } else if (json) {
        json_t *o = json_new_object();
        json_put(o, "running", json_boolean(st.running));
        json_put(o, "pid", st.pid ? json_of_number(st.pid) : json_null());
        json_put(o, "dir", json_of_text(st.dir));
        json_put(o, "url", json_of_text(st.url));
        json_print(o);
    } else {
        char pid[24] = "";
        if (st.pid)
            snprintf(pid, sizeof pid, "%" PRId64, st.pid);
        field_print("running", st.running ? "yes" : "no");
        field_print("pid", pid);
        field_print("dir", st.dir);
        field_print("url", st.url);
    }
    return st.running ? EXIT_DONE : EXIT_FAILED;
}

static int embedded_start(bool json)
{
    struct stint_err err = {0};
    unsetenv("STINT_URL");
    /* Opening it loads the Lua library, which redis-cli needs. */
    stint *s = stint_embedded_start(&err) ? NULL : stint_open(NULL, &err);
    if (!s)
        return error_print(&err);
    stint_close(s);
    return embedded_status(json, true);
}

static int embedded_stop(bool json)
{
    struct stint_err err = {0};
    if (stint_embedded_stop(&err))
        return error_print(&err);
    if (json)
        puts("{\"running\":false}");
    return EXIT_DONE;
}

int cmd_embedded_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    int status = options_parse(c, NULL, 0, &common, argc, argv);
    if (status < 0) {
        const char *verb = common.words.n == 1 ? common.words.at[0] : "";
        if (!strcmp(verb, "status"))
            status = embedded_status(common.json, false);
        else if (!strcmp(verb, "url"))
            status = embedded_status(common.json, true);
        else if (!strcmp(verb, "start"))
            status = embedded_start(common.json);
        else if (!strcmp(verb, "stop"))
            status = embedded_stop(common.json);
        else
            status = usage_fail(
                c, "embedded needs one word: status, url, start or stop");
    }
    words_free(&common.words);
    return status;
}
