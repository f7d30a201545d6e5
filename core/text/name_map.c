/* SPDX-License-Identifier: MIT */
#include "name_map.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

size_t name_hash(const char *name)
{
    uint64_t h = UINT64_C(14695981039346656037); /* FNV-1a */
    for (; *name != '\0'; name++)
        h = (h ^ (unsigned char)*name) * UINT64_C(1099511628211);
    return (size_t)(h ^ h >> 32);
}

/* Where the name is, or may be put. */
static struct name_slot *slot_of(const struct name_map *m, const char *name)
{
    size_t at = name_hash(name);
    for (;; at++) {
        struct name_slot *slot = &m->slots[at & (m->cap - 1)];
        if (slot->name == NULL || strcmp(slot->name, name) == 0)
            return slot;
    }
}

void *name_map_get(const struct name_map *m, const char *name)
{
    return m->n > 0 ? slot_of(m, name)->value : NULL;
}

static int map_grow(struct name_map *m)
{
    struct name_map more = {.cap = m->cap > 0 ? 2 * m->cap : 16, .n = m->n};
    more.slots = calloc(more.cap, sizeof(*more.slots));
    if (more.slots == NULL)
        return -1;
    for (size_t i = 0; i < m->cap; i++)
        if (m->slots[i].name != NULL)
            *slot_of(&more, m->slots[i].name) = m->slots[i];
    free(m->slots);
    *m = more;
    return 0;
}

int name_map_put(struct name_map *m, const char *name, void *value)
{
    if (4 * (m->n + 1) > 3 * m->cap && map_grow(m))
        return -1;
    *slot_of(m, name) = (struct name_slot){name, value};
    m->n++;
    return 0;
}

void name_map_close(struct name_map *m)
{
    free(m->slots);
    *m = (struct name_map){0};
}
