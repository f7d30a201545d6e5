/* SPDX-License-Identifier: MIT */
#include "pause.h"

#include <jansson.h>
#include <string.h>

#define PAUSE_MS     1000
#define PAUSE_MAX_MS 30000

static void pause_begin(struct pause *p, int64_t now_ms)
{
    int64_t length_ms = 2 * p->length_ms;
    if (length_ms == 0 || now_ms > p->until_ms + PAUSE_MAX_MS)
        length_ms = PAUSE_MS;
    p->length_ms = length_ms < PAUSE_MAX_MS ? length_ms : PAUSE_MAX_MS;
    p->until_ms = now_ms + p->length_ms;
    p->whys = json_object();
}

void pause_add(struct pause *p, const char *function, const char *why,
               int64_t now_ms)
{
    if (p->whys == NULL)
        pause_begin(p, now_ms);
    json_object_set_new(
        p->whys, function,
        json_stringn_nocheck(why, strnlen(why, TROUBLE_CAP - 1)));
}

const char *pause_why(const struct pause *p, const char *function)
{
    return json_string_value(json_object_get(p->whys, function));
}

int64_t pause_due_ms(const struct pause *p)
{
    return p->whys != NULL ? p->until_ms : INT64_MAX;
}

void pause_end(struct pause *p)
{
    json_decref(p->whys);
    p->whys = NULL;
}
