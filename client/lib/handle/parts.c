/* SPDX-License-Identifier: MIT */
#include "parts.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bounds.h"
#include "err.h"
#include "redis/part.h"
#include "task/task.h"
#include "time/clock.h"

#define COUNTED_MS 10000 /* what is known of parts of before */

static struct group_known *row_find(const struct stint *s, const char *group)
{
    return name_map_get(&s->learnt->by_name, group);
}

struct group_known *parts_row(struct stint *s, const char *group)
{
    struct learnt *l = s->learnt;
    struct group_known *row = row_find(s, group);
    if (row != NULL || ARRAY_RESERVE(&l->known, &l->known_cap, l->n_known + 1))
        return row;
    row = calloc(1, sizeof(*row));
    if (row == NULL)
        return NULL;
    row->parts = 1;
    snprintf(row->name, sizeof(row->name), "%s", group);
    if (name_map_put(&l->by_name, row->name, row)) {
        free(row);
        return NULL;
    }
    l->known[l->n_known++] = row;
    return row;
}

int parts_of(const struct stint *s, const char *group)
{
    const struct group_known *row = row_find(s, group);
    return row != NULL ? row->parts : 1;
}

int parts_learn(struct stint *s, const char *group, int n, int sure)
{
    if (n < 1 || n > PARTS_MAX)
        return 0;
    struct group_known *row = parts_row(s, group);
    if (row == NULL)
        return -1;
    int news = row->parts != n && (sure || !row->sure);
    row->sure |= sure;
    if (sure)
        row->heard_ms = clock_mono_ms();
    if (news) {
        row->parts = n;
        row->registered = 0;
    }
    return news;
}

int parts_learn_counted(struct stint *s, const char *group,
                        const struct redisReply *r)
{
    struct group_known *row = parts_row(s, group);
    int most = (int)reply_i64(r, STATS_REPLY_PARTS);
    if (row == NULL)
        return parts_of(s, group);
    row->counted = most <= PARTS_MAX ? most : PARTS_MAX;
    row->counted_ms = clock_mono_ms();
    return row->counted > row->parts ? row->counted : row->parts;
}

int parts_counted(struct stint *s, const char *group, struct stint_err *err)
{
    const struct group_known *row = row_find(s, group);
    struct args none;
    if (row != NULL && row->counted_ms != 0 &&
        clock_mono_ms() - row->counted_ms < COUNTED_MS)
        return row->counted > row->parts ? row->counted : row->parts;
    args_init(&none);
    struct redisReply *r = client_call(s, SCRIPT_STATS, group, &none, err);
    if (r == NULL)
        return -1;
    int n = parts_learn_counted(s, group, r);
    client_reply_free(r);
    return n;
}

/* Who may not ask the group, as one that only looks, has the fleet's copy. */
static int parts_from_fleet(struct stint *s, const char *group,
                            struct stint_err *err)
{
    int before = parts_of(s, group);
    size_t n;
    *err = (struct stint_err){0};
    group_name *names = client_groups(s, &n, err);
    free(names);
    return names == NULL ? -1 : parts_of(s, group) != before;
}

int parts_refresh(struct stint *s, const char *group, struct stint_err *err)
{
    struct args a;
    args_init(&a);
    struct redisReply *r = client_call(s, SCRIPT_PARTS, group, &a, err);
    args_close(&a);
    if (r == NULL)
        return err->code == STINT_AUTH ? parts_from_fleet(s, group, err) : -1;
    int news = parts_learn(s, group, (int)reply_i64(r, 1), 1);
    client_reply_free(r);
    return news < 0 ? err_set(err, STINT_NOMEM, "out of memory") : news;
}

int parts_look_again(struct stint *s, const char *group, struct stint_err *err)
{
    struct stint_err why = {0};
    int news = 0;
    if (err->code != STINT_NOT_FOUND ||
        (group != NULL && !task_group_is_valid(group, strlen(group))))
        return 0;
    for (size_t i = 0; i < s->learnt->n_known; i++)
        if (group == NULL && s->learnt->known[i]->parts > 1)
            news |= parts_refresh(s, s->learnt->known[i]->name, &why) > 0;
    if (group != NULL)
        news = parts_refresh(s, group, &why) > 0;
    if (!news || why.code != STINT_OK)
        return 0;
    *err = (struct stint_err){0};
    return 1;
}

void parts_route(const struct stint *s, const char *group, const char *id,
                 group_name base)
{
    part_name(base, group, part_of_id(id, parts_of(s, group)));
}

/* ---- The groups of the fleet --------------------------------------------- */

#define REGISTER_AGAIN_MS 10000

int client_register(struct stint *s, const char *group, struct stint_err *err)
{
    struct args a;
    char text[STINT_NAME_LEN + 16];
    struct group_known *row = parts_row(s, group);
    if (row == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    int64_t now_ms = clock_mono_ms();
    if (row->registered && (now_ms - row->registered_ms < REGISTER_AGAIN_MS ||
                            store_is_cluster(s->store)))
        return 0;
    int parts = row->parts;
    args_init(&a);
    args_add_str(&a, ""); /* no worker */
    args_add_str(&a, "{}");
    args_add_str(&a, "0");
    if (parts > 1) /* should the fleet's copy have been lost */
        snprintf(text, sizeof(text), "%s %d", group, parts);
    else
        snprintf(text, sizeof(text), "%s", group);
    args_add_str(&a, text);
    struct redisReply *r =
        client_call(s, SCRIPT_FLEET_HEARTBEAT, NULL, &a, err);
    args_close(&a);
    if (r == NULL)
        return -1;
    client_reply_free(r);
    row->registered = row->parts == parts;
    row->registered_ms = now_ms;
    return 0;
}

/* Groups, each once. */
struct groups {
    group_name *names; /* owned */
    size_t n, cap;
    struct name_map seen;
};

/* -1: out of memory. */
static int groups_add(struct stint *s, struct groups *g, const char *text,
                      size_t len)
{
    group_name name;
    int parts = part_read(text, len, name);
    if (parts == 0)
        return 0;
    if (parts_learn(s, name, parts, 0) < 0)
        return -1;
    struct group_known *row = parts_row(s, name); /* its name stays */
    if (name_map_get(&g->seen, name) != NULL)
        return 0;
    if (ARRAY_RESERVE(&g->names, &g->cap, g->n + 1))
        return -1;
    memcpy(g->names[g->n++], name, sizeof(name));
    return name_map_put(&g->seen, row->name, row);
}

static int groups_read(struct stint *s, struct groups *g, struct stint_err *err)
{
    char cursor[FLEET_AT] = "";
    int more;
    do {
        struct redisReply *r = client_fleet(s, "groups", cursor, err);
        if (r == NULL)
            return -1;
        int failed = 0;
        size_t len, n = (size_t)reply_i64(r, 3);
        for (size_t i = 0; !failed && i < n && 4 + i < reply_n(r); i++) {
            const char *text = reply_str(r, 4 + i, &len);
            failed = groups_add(s, g, text, len);
        }
        more = client_fleet_next(r, cursor);
        client_reply_free(r);
        if (failed)
            return err_set(err, STINT_NOMEM, "out of memory");
    } while (more);
    return 0;
}

group_name *client_groups(struct stint *s, size_t *n, struct stint_err *err)
{
    struct groups g = {.names = calloc(16, sizeof(*g.names)), .cap = 16};
    int rc = g.names == NULL ? err_set(err, STINT_NOMEM, "out of memory")
                             : groups_read(s, &g, err);
    name_map_close(&g.seen);
    *n = g.n;
    if (rc == 0)
        return g.names;
    free(g.names);
    if (store_is_cluster(s->store) &&
        (err->code == STINT_UNREACHABLE || err->code == STINT_UNKNOWN))
        err_wrap(err,
                 "the shard with the list of groups is missing (name a group)");
    return NULL;
}

group_name *client_groups_wanted(struct stint *s, const char *group, size_t *n,
                                 struct stint_err *err)
{
    if (group == NULL)
        return client_groups(s, n, err);
    if (!task_group_is_valid(group, strlen(group))) {
        err_set(err, STINT_INVALID, "%.100s is not a name of a group", group);
        return NULL;
    }
    if (parts_refresh(s, group, err) < 0)
        return NULL;
    group_name *one = calloc(1, sizeof(*one));
    if (one == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    snprintf(*one, sizeof(*one), "%s", group);
    *n = 1;
    return one;
}
