/* SPDX-License-Identifier: MIT */
#include "sized.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

#include <stint/stint.h>

#include "err.h"

/* The options that the first release took as all zeros, with the size that they
 * had then. No caller's struct is smaller. */
#define FIRST(name, last)                                                      \
    {#name, offsetof(struct name, last) + sizeof(((struct name *)0)->last)}
static const struct {
    const char *name;
    size_t size;
} first[] = {
    FIRST(stint_options, spool_max_bytes),
    FIRST(stint_list_options, limit),
    FIRST(stint_search_options, cursor),
    FIRST(stint_command_options, limit),
    FIRST(stint_repair_options, arg),
    FIRST(stint_events_options, ended),
    FIRST(stint_worker_options, announce),
    FIRST(stint_function_options, settings),
};

static int is_all_zeros(const unsigned char *from, const char *name)
{
    size_t size = 0, at = 0;
    for (size_t i = 0; i < sizeof(first) / sizeof(*first); i++)
        if (strcmp(first[i].name, name) == 0)
            size = first[i].size;
    while (at < size && from[at] == 0)
        at++;
    return size > 0 && at == size;
}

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
    if (from == NULL || (size_of(from) == 0 && is_all_zeros(from, name)))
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
