/* SPDX-License-Identifier: MIT */
/* The rules with small bounds: what one step does, reads or keeps is so little
 * that a few tasks are too many for it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "redis/lua_scripts.h"
#include "sim_server.h"

static const struct {
    const char *is, *small; /* as they stand in lua/ */
} bounds[] = {
    {"bounds.STEP = 250", "bounds.STEP = 2"},
    {"local CHILDREN_STEP = 150\n", "local CHILDREN_STEP = 2\n"},
    {"local LEVELS_READ = 64\n", "local LEVELS_READ = 2\n"},
    {"local LEVELS_STEP = 500\n", "local LEVELS_STEP = 2\n"},
    {"local SETS_COUNTED = 1000", "local SETS_COUNTED = 3"},
    {"local EVENT_TASKS = 250\n", "local EVENT_TASKS = 2\n"},
    {"local EXPIRE_STEP = 50\n", "local EXPIRE_STEP = 2\n"},
    {"assignment.BYTES_MAX = 524288", "assignment.BYTES_MAX = 150"},
    {"bounds.LARGE = 2048", "bounds.LARGE = 50"},
    {"local SCAN_STEP = 100\n", "local SCAN_STEP = 2\n"}, /* of search */
    {"local PROBES = 100\n", "local PROBES = 3\n"},
    {"bounds.ROOM = 262144", "bounds.ROOM = 300"},
    {"local KEPT_STEP = 100\n", "local KEPT_STEP = 2\n"},
    {"local LOOKS_MAX = 100\n", "local LOOKS_MAX = 3\n"},
    {"local TOUCHES_STEP = 100\n", "local TOUCHES_STEP = 2\n"},
    {"local TIMERS_STEP = 30\n", "local TIMERS_STEP = 2\n"},
    {"local LINES_STEP = 25\n", "local LINES_STEP = 2\n"},
    {"local SOUGHT_MS = 90000", "local SOUGHT_MS = 3000"},
    {"PAUSE_MAX = 1000, 60000\n", "PAUSE_MAX = 1000, 2000\n"},
    {"SPARED_FAILING = 1440, 30, 3", "SPARED_FAILING = 4, 2, 1"},
};

/* All that stand in the text; returns how many. */
static int bound_make_small(char *text, const char *is, const char *small)
{
    size_t is_len = strlen(is), len = strlen(small);
    int n = 0;
    for (char *at = text; (at = strstr(at, is)) != NULL; n++) {
        memcpy(at, small, len);
        memmove(at + len, at + is_len, strlen(at + is_len) + 1);
    }
    return n;
}

const char *sim_bounds_library(size_t *len)
{
    static char *text;
    if (text == NULL) {
        text = strdup(lua_library);
        check(text != NULL);
        for (size_t i = 0; i < sizeof(bounds) / sizeof(*bounds); i++)
            if (bound_make_small(text, bounds[i].is, bounds[i].small) == 0) {
                fprintf(stderr, "sim_bounds.c: the rules have no \"%s\"\n",
                        bounds[i].is);
                exit(1);
            }
    }
    *len = strlen(text);
    return text;
}
