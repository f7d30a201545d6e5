/* SPDX-License-Identifier: MIT */
#include "info.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *info_find(const char *text, const char *name)
{
    size_t len = strlen(name);
    while (text != NULL && *text != '\0') {
        if (strncmp(text, name, len) == 0 && text[len] == ':')
            return text + len + 1;
        text = strchr(text, '\n');
        text = text != NULL ? text + 1 : NULL;
    }
    return NULL;
}

int64_t info_add(int64_t n, int64_t more)
{
    return more < 0 || more > INFO_COUNT_MAX - n ? INFO_COUNT_MAX : n + more;
}

int64_t info_count(const char *text, const char *name)
{
    int64_t n = 0;
    while ((text = info_find(text, name)) != NULL)
        n = info_add(n, strtoll(text, NULL, 10));
    return n;
}

int info_text(const char *text, const char *name, char *to, size_t cap)
{
    const char *at = info_find(text, name);
    snprintf(to, cap, "%.*s", at != NULL ? (int)strcspn(at, "\r\n") : 0,
             at != NULL ? at : "");
    return at != NULL;
}

static int info_is(const char *text, const char *name, const char *value)
{
    const char *at = info_find(text, name);
    return at != NULL && strncmp(at, value, strlen(value)) == 0;
}

/* `at` is the value of aof_enabled; the other lines follow it. */
static enum info_aof aof_of_primary(const char *at)
{
    if (*at == '0')
        return INFO_AOF_OFF;
    if (!info_is(at, "aof_rewrite_in_progress", "1") &&
        !info_is(at, "aof_rewrite_scheduled", "1"))
        return INFO_AOF_ON;
    return info_is(at, "aof_last_bgrewrite_status", "err") ? INFO_AOF_WAITING
                                                           : INFO_AOF_REWRITING;
}

enum info_aof info_aof(const char *text)
{
    const char *at = info_find(text, "aof_enabled");
    enum info_aof worst = at != NULL ? INFO_AOF_ON : INFO_AOF_UNTOLD;
    for (; at != NULL; at = info_find(at, "aof_enabled")) {
        enum info_aof state = aof_of_primary(at);
        worst = state > worst ? state : worst;
    }
    return worst;
}

int64_t info_evictable(const char *text)
{
    const char *policy = info_find(text, "maxmemory_policy");
    int64_t n = 0;
    if (policy == NULL || strncmp(policy, "volatile-", 9) != 0 ||
        info_count(text, "maxmemory") == 0)
        return 0;
    /* Each database has a line such as "db0:keys=9,expires=2,avg_ttl=0". */
    for (const char *at = text; (at = strstr(at, ",expires=")) != NULL; at++)
        n = info_add(n, strtoll(at + strlen(",expires="), NULL, 10));
    return n;
}
