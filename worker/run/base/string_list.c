/* SPDX-License-Identifier: MIT */
#include "string_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

size_t string_list_count(char *const *list)
{
    size_t n = 0;
    while (list != NULL && list[n] != NULL)
        n++;
    return n;
}

void string_list_free(char **list)
{
    for (size_t i = 0; list != NULL && list[i] != NULL; i++)
        free(list[i]);
    free(list);
}

static char *three_join(const char *a, const char *b, const char *c)
{
    size_t len = strlen(a) + strlen(b) + strlen(c) + 1;
    char *s = malloc(len);
    if (s != NULL)
        snprintf(s, len, "%s%s%s", a, b, c);
    return s;
}

char *string_join(const char *a, const char *b)
{
    return three_join(a, b, "");
}

char *string_entry(const char *name, const char *value)
{
    return three_join(name, "=", value);
}
