/* SPDX-License-Identifier: MIT */
/* Arrays on the heap that grow. An empty one is NULL and has no room. */
#ifndef STINT_CORE_ARRAY_H
#define STINT_CORE_ARRAY_H

#include <stddef.h>

/* Makes room for n elements in all. *array may move, and *cap says how many
 * elements fit. -1: out of memory, and both are as they were. */
#define ARRAY_RESERVE(array, cap, n)                                           \
    array_reserve(array, cap, n, sizeof(**(array)))

/* `array` is the address of a pointer to elements of `size` bytes. */
[[nodiscard]] int array_reserve(void *array, size_t *cap, size_t n,
                                size_t size);

#endif
