/* SPDX-License-Identifier: MIT */
#include "json_flat.h"

#include <stddef.h>

#define DIGITS_MAX 18 /* fit 64 bits */

/* Both return what is behind the value, or NULL. */
static const char *text_skip(const char *at)
{
    do
        at++;
    while (*at >= ' ' && *at <= '~' && *at != '"' && *at != '\\');
    return *at == '"' ? at + 1 : NULL;
}

static const char *integer_skip(const char *at)
{
    if (*at == '0')
        return at + 1;
    at += *at == '-';
    const char *first = at;
    while (*at >= '0' && *at <= '9')
        at++;
    return at > first && at - first <= DIGITS_MAX && *first != '0' ? at : NULL;
}

int json_is_flat(const char *text)
{
    const char *at = text;
    if (*at != '[')
        return 0;
    do
        at = at[1] == '"' ? text_skip(at + 1) : integer_skip(at + 1);
    while (at != NULL && *at == ',');
    return at != NULL && at[0] == ']' && at[1] == '\0';
}
