/* SPDX-License-Identifier: MIT */
#include "array.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int array_reserve(void *array, size_t *cap, size_t n, size_t size)
{
    if (n <= *cap)
        return 0;
    if (n > SIZE_MAX / 2 / size)
        return -1;
    void *at;
    memcpy(&at, array, sizeof(at)); /* its type is not void * */
    at = realloc(at, 2 * n * size);
    if (at == NULL)
        return -1;
    memcpy(array, &at, sizeof(at));
    *cap = 2 * n;
    return 0;
}
