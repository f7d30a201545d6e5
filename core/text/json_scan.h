/* SPDX-License-Identifier: MIT */
/* Checks JSON without building a tree, which for a large text would take seconds
 * and fifty times its size. */
#ifndef STINT_CORE_JSON_SCAN_H
#define STINT_CORE_JSON_SCAN_H

#include <stddef.h>

/* Returns 1 if the text is one JSON value of at most 1,000 levels. *fault then
 * says why json_read would refuse it, in the words of json_fault, or is NULL. It
 * does not notice a key that an object has twice. */
int json_scan(const char *text, size_t len, const char **fault);

#endif
