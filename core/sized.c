/* SPDX-License-Identifier: MIT */
#include "sized.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

#include "err.h"

static size_t size_of(const void *sized)
{
    size_t size;
    memcpy(&size, sized, sizeof(size));
    return size;
}

/* Copies the members behind `size`, as far as both structs have them. */
static void fields_copy(void *to, const void *from)
{
    size_t n = size_of(from) < size_of(to) ? size_of(from) : size_of(to);
    check(n > sizeof(n));
    memcpy((char *)to + sizeof(n), (const char *)from + sizeof(n),
           n - sizeof(n));
}

int sized_check(const void *from, const char *name, struct stint_err *err)
{
    if (size_of(from) > sizeof(size_t))
        return 0;
    return err_set(err, STINT_INVALID,
                   "struct %s: its size is not set; begin "
                   "with its INIT macro",
                   name);
}

int sized_read(void *to, const void *from, const char *name,
               struct stint_err *err)
{
    if (from == NULL)
        return 0;
    if (sized_check(from, name, err))
        return -1;
    fields_copy(to, from);
    return 0;
}

int seconds_read(int64_t *ms, const char *name, double seconds, double usual,
                 struct stint_err *err)
{
    if (isnan(seconds))
        return err_set(err, STINT_INVALID, "%s is not a number", name);
    seconds = seconds > 0 ? seconds : usual;
    *ms = (int64_t)((seconds < SECONDS_MAX ? seconds : SECONDS_MAX) * 1000);
    return 0;
}

void sized_write(void *to, const void *from)
{
    if (to != NULL)
        fields_copy(to, from);
}
