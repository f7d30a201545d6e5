/* SPDX-License-Identifier: MIT */
/* Reads the keys by themselves, not through the scripts that wrote them; what
 * belongs together is judged by fsck besides. */
#include "dump.h"

#include <fnmatch.h>
#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <stint/stint.h>

#include "../declared_keys.h"
#include "rounds.h"
#include "spec.h"
#include "task/task.h"

#define GROUP "{stint:main}"
#define ASKED 250 /* ids at once */

static void dump_run(const struct history *h, const char *id, int status,
                     uint64_t fence, int64_t start_ms, int64_t stop_ms, int nth)
{
    history_add(h, HISTORY_FINAL_RUN, OUTCOME_NONE, id, fence, 0, status,
                start_ms * 1000, stop_ms * 1000, nth);
}

/* Earlier runs, oldest first: the list has the newest first. */
static int dump_runs(struct node *node, const struct history *h, const char *id)
{
    struct redisReply *r =
        node_command(node, "LRANGE " GROUP ":run:%s 0 -1", id);
    int n = 0;
    for (size_t i = r != NULL ? r->elements : 0; i-- > 0;) {
        char status[16];
        uint64_t fence;
        int64_t start_ms, stop_ms;
        if (sscanf(r->element[i]->str,
                   "%15s %" SCNu64 " %*s %" SCNd64 " %" SCNd64, status, &fence,
                   &start_ms, &stop_ms) == 4)
            dump_run(h, id, history_status(status, strlen(status)), fence,
                     start_ms, stop_ms, n++);
    }
    freeReplyObject(r);
    return n;
}

/* A mark for the n-th task of a client, or NULL: it is none of these. */
static unsigned char *dump_mark(struct dump *d, const char *id)
{
    int slot = id[0] == 'c' ? (int)strtol(id + 1, NULL, 10) : -1;
    int64_t n = slot >= 0 && slot < SLOTS_MAX ? spec_number(id, slot) : -1;
    return n >= 0 && n < d->most ? &d->seen[slot * d->most + n] : NULL;
}

static void dump_task(struct node *node, const struct history *h,
                      const char *id, const struct redisReply *record,
                      struct dump *d)
{
    struct task_state st;
    unsigned char *mark = dump_mark(d, id);
    if (mark != NULL)
        *mark = 1;
    const char *text = record->type == REDIS_REPLY_STRING ? record->str : NULL;
    if (task_state_decode(&st, text, text != NULL ? record->len : 0) < 0) {
        d->n_faults++;
        history_add(h, HISTORY_FINAL_FAULT, OUTCOME_NONE, id, 0, 0, 0, 0, 0, 0);
        return;
    }
    int status = history_status(st.status, strlen(st.status));
    const char *token = strchr(st.ticket, ' ');
    uint64_t hash = token != NULL && strcmp(token, " -") != 0
                        ? history_hash(token + 1, strlen(token + 1))
                        : 0;
    history_add(h, HISTORY_FINAL, OUTCOME_NONE, id, st.fence, hash, status,
                st.times_run, st.times_failed, st.lost);
    d->n_tasks++;
    d->by_status[status]++;
    int n = dump_runs(node, h, id);
    if (st.start_ms > 0 && status >= HS_COMPLETED)
        dump_run(h, id, status, st.fence, st.start_ms, st.stop_ms, n);
}

static int dump_some(struct node *node, const struct history *h,
                     const struct redisReply *ids, struct dump *d)
{
    for (size_t i = 0; i + 1 < ids->elements; i += 2) {
        const char *id = ids->element[i]->str;
        struct redisReply *r =
            node_command(node, "HGET " GROUP ":state %s", id);
        if (r == NULL || r->type == REDIS_REPLY_ERROR) {
            freeReplyObject(r);
            return -1;
        }
        dump_task(node, h, id, r, d);
        freeReplyObject(r);
    }
    return 0;
}

static int dump_tasks(struct node *node, const struct history *h,
                      struct dump *d)
{
    char cursor[32] = "0";
    do {
        struct redisReply *r =
            node_command(node, "HSCAN " GROUP ":task %s COUNT 500", cursor);
        if (r == NULL || r->type != REDIS_REPLY_ARRAY || r->elements != 2) {
            freeReplyObject(r);
            return -1;
        }
        snprintf(cursor, sizeof(cursor), "%s", r->element[0]->str);
        int rc = dump_some(node, h, r->element[1], d);
        freeReplyObject(r);
        if (rc < 0)
            return -1;
    } while (strcmp(cursor, "0") != 0);
    return 0;
}

/* Those that are not there, but whose ids are kept: they had ended. */
static int dump_pruned_some(stint *s, const struct history *h, struct dump *d,
                            char (*ids)[32], size_t n)
{
    const char *names[ASKED];
    unsigned char exists[ASKED] = {0};
    struct stint_err err = {0};
    for (size_t i = 0; i < n; i++)
        names[i] = ids[i];
    if (n > 0 && stint_ids_exist(s, "main", names, n, exists, &err)) {
        fprintf(stderr, "torture: %s\n", err.text);
        return -1;
    }
    for (size_t i = 0; i < n; i++)
        if (exists[i]) {
            history_add(h, HISTORY_FINAL, OUTCOME_NONE, ids[i], 0, 0, HS_NONE,
                        0, 0, 0);
            d->n_tasks++;
            d->by_status[HS_NONE]++;
        }
    return 0;
}

/* Of a pruned task Redis does not keep the name: each that a client may have
 * queued is asked for. */
static int dump_pruned(stint *s, const struct history *h, struct dump *d)
{
    char ids[ASKED][32];
    size_t n = 0;
    for (int64_t i = 0; i < SLOTS_MAX * d->most; i++) {
        if (d->seen[i] || atomic_load(&d->control->queued[i / d->most]) == 0)
            continue;
        spec_id(ids[n++], (int)(i / d->most), i % d->most);
        if (n == ASKED && dump_pruned_some(s, h, d, ids, n))
            return -1;
        n %= ASKED;
    }
    if (dump_pruned_some(s, h, d, ids, n))
        return -1;
    for (int i = 0; i < atomic_load(&d->control->n_confirming); i++) {
        struct stint_err err = {0};
        snprintf(ids[0], sizeof(ids[0]), "f%d", i);
        stint_status_free(stint_task_status(s, "main", ids[0], 0, &err));
        if (err.code == STINT_NOT_FOUND && dump_pruned_some(s, h, d, ids, 1))
            return -1;
    }
    return 0;
}

static int key_expires(struct node *node, const char *key)
{
    struct redisReply *r = node_command(node, "PTTL %s", key);
    int expires =
        r != NULL && r->type == REDIS_REPLY_INTEGER && r->integer != -1;
    freeReplyObject(r);
    return expires;
}

/* Returns 1 if the key may be there when all has ended and everybody has left.
 * fsck checks that what a task owns has its task. */
static int key_may_stay(struct node *node, const char *key)
{
    const struct declared_key *declared = declared_key(key);
    if (declared == NULL)
        return 0;
    if (fnmatch("{stint}:*", key, 0) == 0) /* It remembers killed workers. */
        return 1;
    if (declared->lifetime == KEY_EXPIRES)
        return key_expires(node, key);
    return declared->lifetime != KEY_LIVE &&
           (fnmatch(GROUP ":*", key, 0) == 0 ||
            fnmatch("{stint:" ROUNDS_GROUP "}:*", key, 0) == 0);
}

static int dump_keys(struct node *node, struct dump *d)
{
    char cursor[32] = "0";
    do {
        struct redisReply *r = node_command(node, "SCAN %s COUNT 1000", cursor);
        if (r == NULL || r->type != REDIS_REPLY_ARRAY || r->elements != 2) {
            freeReplyObject(r);
            return -1;
        }
        snprintf(cursor, sizeof(cursor), "%s", r->element[0]->str);
        for (size_t i = 0; i < r->element[1]->elements; i++) {
            const char *key = r->element[1]->element[i]->str;
            if (key_may_stay(node, key))
                continue;
            if (d->n_strange++ < 10)
                fprintf(stderr, "torture: a key without an owner: %s\n", key);
        }
        freeReplyObject(r);
    } while (strcmp(cursor, "0") != 0);
    return 0;
}

struct fsck_sink {
    const struct history *h;
    struct dump *d;
};

static void dump_on_fault(const char *group, const char *fault, void *arg)
{
    struct fsck_sink *sink = arg;
    if (sink->d->n_faults++ < 20)
        fprintf(stderr, "torture: fsck: %s: %s\n", group, fault);
    history_add(sink->h, HISTORY_FINAL_FAULT, OUTCOME_NONE, NULL, 0, 0, 0, 0, 0,
                0);
}

/* What the library says. */
static int dump_asked(struct node *node, const struct history *h,
                      struct dump *d)
{
    struct stint_options o = STINT_OPTIONS_INIT;
    struct stint_err err = {0};
    struct fsck_sink sink = {h, d};
    char url[400];
    uint64_t checked, faults;
    snprintf(url, sizeof(url), "unix://%s/redis.sock", node->dir);
    o.url = url;
    stint *s = stint_open(&o, &err);
    int rc = s != NULL
                 ? stint_fsck(s, dump_on_fault, &sink, &checked, &faults, &err)
                 : -1;
    if (rc < 0)
        fprintf(stderr, "torture: fsck: %s\n", err.text);
    else
        rc = dump_pruned(s, h, d);
    stint_close(s);
    return rc;
}

int dump_all(struct node *node, const struct history *h,
             struct control *control, int64_t most, struct dump *d)
{
    int64_t memory = 0;
    *d = (struct dump){.control = control,
                       .most = most,
                       .seen = calloc(SLOTS_MAX, (size_t)most)};
    int rc = d->seen == NULL || dump_tasks(node, h, d) < 0 ||
             dump_keys(node, d) < 0 || dump_asked(node, h, d) < 0;
    free(d->seen);
    d->seen = NULL;
    if (rc) {
        fprintf(stderr, "torture: Redis could not be read\n");
        return -1;
    }
    struct redisReply *r = node_command(node, "INFO memory");
    const char *p =
        r != NULL && r->str != NULL ? strstr(r->str, "used_memory:") : NULL;
    if (p != NULL)
        memory = strtoll(p + 12, NULL, 10);
    freeReplyObject(r);
    history_add(h, HISTORY_FINAL_KEYS, OUTCOME_NONE, NULL, 0, 0, d->n_strange,
                memory, 0, 0);
    return 0;
}
