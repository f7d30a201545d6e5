/* SPDX-License-Identifier: MIT */
/* Does this release of Redis or Valkey have holes that a later one closes?
 * Only what the tables name is called fine. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"

/* The last releases with security fixes, by their line, as of 26 October 2026.
 * A line that is older than the last row and has none gets no more fixes from
 * its makers. */
struct release {
    int major, minor, patch;
};
static const struct release redis_fixed[] = {{6, 2, 24}, {7, 2, 17}, {7, 4, 12},
                                             {8, 2, 11}, {8, 4, 8},  {8, 6, 8},
                                             {8, 8, 4},  {8, 10, 3}};
static const struct release valkey_fixed[] = {
    {7, 2, 15}, {8, 0, 12}, {8, 1, 11}, {9, 0, 7}, {9, 1, 3}};

enum release_state release_judge(int is_valkey, const char *version)
{
    const struct release *fixed = is_valkey ? valkey_fixed : redis_fixed;
    size_t n = is_valkey ? sizeof(valkey_fixed) / sizeof(*valkey_fixed)
                         : sizeof(redis_fixed) / sizeof(*redis_fixed);
    struct release v;
    if (sscanf(version, "%d.%d.%d", &v.major, &v.minor, &v.patch) != 3)
        return RELEASE_UNKNOWN;
    for (size_t i = 0; i < n; i++)
        if (v.major == fixed[i].major && v.minor == fixed[i].minor)
            return v.patch < fixed[i].patch ? RELEASE_BEHIND : RELEASE_FIXED;
    const struct release *last = &fixed[n - 1];
    return v.major > last->major ||
                   (v.major == last->major && v.minor > last->minor)
               ? RELEASE_UNKNOWN
               : RELEASE_LEFT;
}

/* Of all primaries the version that is worst off. 0: none is told. */
static int version_worst(const char *info, int is_valkey, char text[32],
                         enum release_state *worst)
{
    const char *name = is_valkey ? "valkey_version" : "redis_version";
    int n = 0;
    for (const char *at = info; (at = info_find(at, name)) != NULL; n++) {
        char one[32];
        snprintf(one, sizeof(one), "%.*s", (int)strcspn(at, "\r\n"), at);
        enum release_state state = release_judge(is_valkey, one);
        if (n > 0 && state <= *worst)
            continue;
        *worst = state;
        memcpy(text, one, sizeof(one));
    }
    return n > 0;
}

int look_version(struct doctor *d, struct finding *f)
{
    char text[32];
    enum release_state state = RELEASE_FIXED;
    int is_valkey = version_worst(d->info, 1, text, &state);
    const char *name = is_valkey ? "Valkey" : "Redis";
    if (d->s->memory.server != NULL)
        finding_say(f, STINT_FINDING_WARNING, "use it in tests only",
                    "memory: ends with this process");
    else if (!is_valkey && !version_worst(d->info, 0, text, &state))
        finding_say(f, STINT_FINDING_UNKNOWN, "run it as a user who may INFO",
                    "Redis does not tell its version");
    else if (state == RELEASE_BEHIND)
        finding_say(f, STINT_FINDING_WARNING,
                    "update it: there are later "
                    "releases of this line with security fixes. A package of a "
                    "distribution may have them under its old number",
                    "%s %s has known holes", name, text);
    else if (!is_valkey && strtol(text, NULL, 10) < 7 &&
             state != RELEASE_UNKNOWN)
        finding_say(f, STINT_FINDING_WARNING,
                    "7.0 or later keeps the rules "
                    "through restarts and failovers, and names them in ACLs",
                    "%s %s has no functions: the rules go by EVALSHA", name,
                    text);
    else if (state == RELEASE_LEFT)
        finding_say(f, STINT_FINDING_UNKNOWN,
                    "this line has security fixes "
                    "from distributions only: keep the package up to date",
                    "%s %s may have security holes", name, text);
    else if (state == RELEASE_UNKNOWN)
        finding_say(f, STINT_FINDING_UNKNOWN,
                    "the server is newer than this Stint: look for security "
                    "fixes in its release notes",
                    "%s %s may have security holes", name, text);
    else
        finding_say(f, STINT_FINDING_OK, NULL, "%s %s", name, text);
    return 0;
}
