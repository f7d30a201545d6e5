/* SPDX-License-Identifier: MIT */
/* The words that follow a count. */
#ifndef STINT_CORE_PLURAL_H
#define STINT_CORE_PLURAL_H

#include <stdint.h>

static inline const char *plural(uint64_t n, const char *one, const char *many)
{
    return n == 1 ? one : many;
}

#endif
