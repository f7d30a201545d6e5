/* SPDX-License-Identifier: MIT */
/* Finds things by their names, however many there are. */
#ifndef STINT_CORE_NAME_MAP_H
#define STINT_CORE_NAME_MAP_H

#include <stddef.h>

struct name_slot {
    const char *name; /* borrowed; NULL: free */
    void *value;
};

/* All zero is an empty one. */
struct name_map {
    struct name_slot *slots; /* owned; by hash, then the next free one */
    size_t cap;              /* a power of two */
    size_t n;
};

void *name_map_get(const struct name_map *m, const char *name); /* or NULL */
/* A name that is not there yet. It has to stay where it is, as the value does
 * (not NULL). -1: out of memory. */
int name_map_put(struct name_map *m, const char *name, void *value);
void name_map_close(struct name_map *m);

/* For tables in which a name may stand more than once. */
size_t name_hash(const char *name);

#endif
