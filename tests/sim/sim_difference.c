/* SPDX-License-Identifier: MIT */
#include "sim_difference.h"

#include <string.h>

static int str_is(const struct str *a, const struct str *b)
{
    return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* 1: each of the entries is in b, too, with the same value. */
static int dict_is(const struct dict *a, const struct dict *b,
                   int (*is)(const void *a, const void *b))
{
    uint32_t at = 0;
    if (a->n != b->n)
        return 0;
    for (struct dict_entry *e; (e = dict_next(a, &at)) != NULL;) {
        const struct dict_entry *o = dict_find(b, e->key->bytes, e->key->len);
        if (o == NULL || (e->value != o->value && !is(e->value, o->value)))
            return 0;
    }
    return 1;
}

static int value_is(const void *a, const void *b)
{
    return str_is(a, b);
}

static int node_is(const void *a, const void *b)
{
    const struct zset_node *x = a, *y = b;
    return x->score <= y->score && x->score >= y->score;
}

static int list_is(const struct list *a, const struct list *b)
{
    for (size_t i = 0; i < a->n && a->n == b->n; i++)
        if (!str_is(list_at(a, i), list_at(b, i)))
            return 0;
    return a->n == b->n;
}

static int object_is(const struct object *a, const struct object *b)
{
    if (a == b || a->kind != b->kind)
        return a == b;
    switch (a->kind) {
    case KIND_STRING: return str_is(a->as.string, b->as.string);
    case KIND_LIST:
    case KIND_STREAM: return list_is(&a->as.list, &b->as.list);
    case KIND_HASH: return dict_is(&a->as.hash, &b->as.hash, value_is);
    case KIND_SET: return dict_is(&a->as.set, &b->as.set, value_is);
    case KIND_ZSET:
        return dict_is(&a->as.zset.members, &b->as.zset.members, node_is);
    }
    return 0;
}

static const struct str *keys_missing(const struct keyspace *a,
                                      const struct keyspace *b)
{
    uint32_t at = 0;
    for (struct dict_entry *e; (e = dict_next(&a->keys, &at)) != NULL;) {
        const struct dict_entry *o =
            dict_find(&b->keys, e->key->bytes, e->key->len);
        if (o == NULL || !object_is(e->value, o->value))
            return e->key;
    }
    return NULL;
}

const struct str *keyspace_difference(const struct keyspace *a,
                                      const struct keyspace *b)
{
    const struct str *key = keys_missing(a, b);
    return key != NULL || a->keys.n == b->keys.n ? key : keys_missing(b, a);
}
