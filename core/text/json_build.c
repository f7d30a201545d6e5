/* SPDX-License-Identifier: MIT */
#include "json_build.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "json_text.h"
#include "time_text.h"
#include "utf8.h"

static json_t *made(json_t *v)
{
    if (v)
        return v;
    fputs("stint: out of memory\n", stderr);
    exit(EXIT_FAILURE); /* a command says so; a broker is started again */
}

json_t *json_new_object(void)
{
    return made(json_object());
}

json_t *json_new_array(void)
{
    return made(json_array());
}

void json_put(json_t *object, const char *key, json_t *v)
{
    if (json_object_set_new(object, key, v))
        made(NULL);
}

void json_add(json_t *array, json_t *v)
{
    if (json_array_append_new(array, v))
        made(NULL);
}

/* Three bytes for each that is no UTF-8. */
static json_t *text_mended(const char *text)
{
    char *to = malloc(3 * strlen(text) + 1);
    if (!to)
        return made(NULL);
    size_t used = 0;
    for (const char *p = text; *p;) {
        size_t n = utf8_len(p);
        memcpy(to + used, n ? p : "\xef\xbf\xbd", n ? n : 3);
        used += n ? n : 3;
        p += n ? n : 1;
    }
    json_t *v = made(json_stringn(to, used));
    free(to);
    return v;
}

json_t *json_of_text(const char *text)
{
    if (!text)
        return json_null();
    json_t *v = json_string(text);
    return v ? v : text_mended(text);
}

json_t *json_of_number(int64_t n)
{
    return made(json_integer(n));
}

json_t *json_of_known(int64_t n)
{
    return n < 0 ? json_null() : json_of_number(n);
}

json_t *json_of_real(double d)
{
    json_t *v = json_real(d);
    return v ? v : json_null(); /* JSON knows no infinity */
}

json_t *json_of_value(const char *json)
{
    json_t *v = json ? json_read(json, strlen(json),
                                 JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL)
                     : NULL;
    return v ? v : json_of_text(json);
}

json_t *json_of_time(int64_t ms)
{
    char text[TIME_TEXT_LEN];
    return json_of_text(ms ? time_text_write(ms, text) : NULL);
}

json_t *json_of_seconds(int64_t ms)
{
    return ms % 1000 ? json_of_real((double)ms / 1000)
                     : json_of_number(ms / 1000);
}
