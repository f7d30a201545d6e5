/* SPDX-License-Identifier: MIT */
/* NULL-terminated lists of allocated strings: arguments, environments. */
#ifndef STINT_WORKER_STRING_LIST_H
#define STINT_WORKER_STRING_LIST_H

#include <stddef.h>

/* NULL is an empty list. */
size_t string_list_count(char *const *list);
void string_list_free(char **list);

/* New strings: a and b in one, and "NAME=value". Free them. NULL: out of
 * memory. */
char *string_join(const char *a, const char *b);
char *string_entry(const char *name, const char *value);

#endif
