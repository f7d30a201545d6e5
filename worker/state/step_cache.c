/* SPDX-License-Identifier: MIT */
#include "step_cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "text/name_map.h"

/* ---- One journal --------------------------------------------------------- */

static size_t row_size(const struct step_row *row)
{
    return sizeof(*row) + row->head_len + row->value_len +
           strlen(row->children) + 3;
}

static size_t journal_size(const struct cached_journal *j)
{
    return sizeof(*j) + strlen(j->key) + strlen(j->version) + j->row_bytes +
           j->cap * sizeof(struct step_row *);
}

static void row_free(struct cached_journal *j, size_t index)
{
    if (j->rows[index] != NULL)
        j->row_bytes -= row_size(j->rows[index]);
    free(j->rows[index]);
}

void cached_journal_renew(struct cached_journal *j, size_t n,
                          const char *version)
{
    while (j->n > n)
        row_free(j, --j->n);
    free(j->version);
    j->version = *version != '\0' ? strdup(version) : NULL;
    check(j->version != NULL || *version == '\0');
}

struct cached_journal *cached_journal_of_child(const char *version)
{
    struct cached_journal *j = calloc(1, sizeof(*j) + 1);
    check(j != nullptr);
    j->is_of_child = true;
    cached_journal_renew(j, 0, version);
    return j;
}

/* Copies a text with its NUL to *at, and moves *at behind it. */
static const char *text_copy(char **at, const char *text, size_t len)
{
    const char *copy = memcpy(*at, text, len + 1);
    *at += len + 1;
    return copy;
}

void cached_journal_set(struct cached_journal *j, size_t index,
                        const struct step_row *row)
{
    struct step_row *copy = malloc(row_size(row));
    check(copy != NULL && array_reserve((void *)&j->rows, &j->cap, index + 1,
                                        sizeof(struct step_row *)) == 0);
    char *at = (char *)(copy + 1);
    *copy = *row;
    copy->head = text_copy(&at, row->head, row->head_len);
    copy->value = text_copy(&at, row->value, row->value_len);
    copy->children = text_copy(&at, row->children, strlen(row->children));
    while (j->n <= index)
        j->rows[j->n++] = NULL;
    row_free(j, index);
    j->rows[index] = copy;
    j->row_bytes += row_size(copy);
}

void cached_journal_free(struct cached_journal *j)
{
    cached_journal_renew(j, 0, "");
    free((void *)j->rows);
    free(j);
}

/* ---- The cache ----------------------------------------------------------- */

/* Returns the link to the journal with this key, or the end of its bucket. */
static struct cached_journal **link_find(struct step_cache *cache,
                                         const char *key)
{
    struct cached_journal **link =
        &cache->buckets[name_hash(key) % STEP_CACHE_BUCKETS];
    while (*link != NULL && strcmp((*link)->key, key) != 0)
        link = &(*link)->next;
    return link;
}

/* Returns the journal with this key, which has left the cache, or NULL. */
static struct cached_journal *journal_remove(struct step_cache *cache,
                                             const char *key)
{
    struct cached_journal **link = link_find(cache, key), *j = *link;
    if (j == NULL)
        return NULL;
    *link = j->next;
    *(j->older != NULL ? &j->older->newer : &cache->oldest) = j->newer;
    *(j->newer != NULL ? &j->newer->older : &cache->newest) = j->older;
    cache->bytes -= journal_size(j);
    return j;
}

static void journal_evict(struct step_cache *cache, const char *key)
{
    struct cached_journal *j = journal_remove(cache, key);
    if (j != NULL)
        cached_journal_free(j);
}

struct cached_journal *step_cache_take(struct step_cache *cache,
                                       const char *part, const char *id)
{
    size_t cap = strlen(part) + strlen(id) + 2;
    struct cached_journal *empty = calloc(1, sizeof(*empty) + cap);
    check(empty != NULL);
    snprintf(empty->key, cap, "%s/%s", part, id);
    struct cached_journal *j = journal_remove(cache, empty->key);
    if (j == NULL)
        return empty;
    free(empty);
    return j;
}

void step_cache_put(struct step_cache *cache, struct cached_journal *j)
{
    if (j->version == NULL || j->is_of_child) {
        cached_journal_free(j);
        return;
    }
    journal_evict(cache, j->key);
    j->next = j->newer = NULL;
    *link_find(cache, j->key) = j;
    j->older = cache->newest;
    *(j->older != NULL ? &j->older->newer : &cache->oldest) = j;
    cache->newest = j;
    cache->bytes += journal_size(j);
    while (cache->bytes > STEP_CACHE_BYTES_MAX)
        journal_evict(cache, cache->oldest->key);
}

void step_cache_close(struct step_cache *cache)
{
    while (cache->oldest != NULL)
        journal_evict(cache, cache->oldest->key);
}
