/* SPDX-License-Identifier: MIT */
/* Reads the stream of a task: lua/features/observing/streams.lua. The call that
 * finds no more entries also begins the watch, so no value falls between the
 * two. */
#include <errno.h>
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "status.h"
#include "task/seal.h"
#include "text/json_text.h"
#include "time/clock.h"
#include "watch.h"

#define FOLLOW_S_MAX 1e12 /* A longer timeout means no limit. */

enum { REPLY_NEXT = 1, REPLY_STATUS, REPLY_ENTRIES };
enum { GOES_ON = 2 }; /* beside the results of stint_follow */

struct following {
    struct watch watch;
    struct stint_following *at;
    int64_t until_ms; /* mono */
    int has_read;     /* The first call only reads. */
    stint_entry_fn fn;
    void *arg;
};

/* Returns a decrypted entry, or NULL after an error. */
static json_t *entry_read(const char *text, size_t len, struct stint_err *err)
{
    char why[KEYRING_WHY];
    json_t *o = json_read(text, len, 0, NULL);
    if (o != NULL ? !json_is_integer(json_object_get(o, "id"))
                  : errno != ENOMEM) {
        err_set(err, STINT_PROTOCOL, "the task's stream is damaged");
    } else if (o == NULL ||
               (seal_open(NULL, "", o, why) < 0 &&
                (errno == ENOMEM ||
                 json_object_set_new(o, "locked", json_string_nocheck(why))))) {
        err_set(err, STINT_NOMEM, "out of memory");
    } else {
        json_object_del(o, "sealed");
        return o;
    }
    json_decref(o);
    return NULL;
}

/* Returns what fn returns, as 0 or 1, or -1 after an error. */
static int entry_pass(struct following *f, const json_t *o,
                      struct stint_err *err)
{
    const json_t *given = json_object_get(o, "value");
    char *json = json_write(o, JSON_COMPACT);
    char *value = json_write(given, JSON_COMPACT | JSON_ENCODE_ANY);
    const struct stint_entry e = {
        .id = json_integer_value(json_object_get(o, "id")),
        .value = value,
        .is_restart = json_is_true(json_object_get(o, "restart")),
        .keep = json_integer_value(json_object_get(o, "keep")),
        .n_missed = json_integer_value(json_object_get(o, "missed")),
        .locked = json_string_value(json_object_get(o, "locked")),
        .step = json_string_value(json_object_get(o, "step")),
        .json = json};
    int rc;
    if (json == NULL || (given != NULL && value == NULL)) {
        rc = err_set(err, STINT_NOMEM, "out of memory");
    } else {
        f->at->after = e.id;
        rc = f->fn(&e, f->arg) != 0;
    }
    free(json);
    free(value);
    return rc;
}

static struct redisReply *page_call(struct following *f, struct stint_err *err)
{
    struct watch *w = &f->watch;
    struct args a;
    int is_watched =
        f->has_read && clock_mono_ms() < f->until_ms && watch_open(w);
    args_init(&a);
    args_add_str(&a, w->ids[0]);
    args_add_i64(&a, f->at->after);
    if (is_watched)
        args_add_str(&a, w->name);
    struct redisReply *r =
        client_call(w->s, is_watched ? SCRIPT_WATCH_STREAM : SCRIPT_READ_STREAM,
                    w->part, &a, err);
    args_close(&a);
    return r;
}

/* Passes one page on, and sleeps if no more has come. Returns GOES_ON, or what
 * stint_follow returns. */
static int page_follow(struct following *f, struct stint_err *err)
{
    size_t len;
    struct redisReply *r = page_call(f, err);
    int rc = r != NULL ? 0 : -1;
    for (size_t i = REPLY_ENTRIES; rc == 0 && i < r->elements; i++) {
        const char *text = reply_str(r, i, &len);
        json_t *entry = entry_read(text, len, err);
        rc = entry != NULL ? entry_pass(f, entry, err) : -1;
        json_decref(entry);
    }
    int64_t ms = 0;
    if (rc == 0) {
        const char *next = reply_str(r, REPLY_NEXT, &len);
        snprintf(f->at->status, sizeof(f->at->status), "%s",
                 reply_str(r, REPLY_STATUS, &len));
        rc = strcmp(next, "end") == 0 ? 0 : GOES_ON;
        if (strcmp(next, "wait") == 0) {
            /* Nothing happens in the in-memory Redis while we wait. */
            ms = f->watch.s->memory.server ? 0 : f->until_ms - clock_mono_ms();
            rc = ms > 0 ? rc : err_set(err, STINT_TIMEOUT, "it has not ended");
        }
    }
    client_reply_free(r);
    if (f->has_read)
        watch_sleep(&f->watch, ms < 0                ? 0
                               : ms < WATCH_RENEW_MS ? ms
                                                     : WATCH_RENEW_MS);
    f->has_read = 1;
    return rc;
}

int stint_follow(stint *s, const char *group, const char *id,
                 struct stint_following *at, double timeout_s,
                 stint_entry_fn fn, void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || at == NULL || fn == NULL)
        return err_null(err, "s, id, at, fn");
    struct following f = {.at = at, .fn = fn, .arg = arg};
    f.until_ms = timeout_s >= 0 && timeout_s < FOLLOW_S_MAX
                     ? clock_mono_ms() + (int64_t)(timeout_s * 1000)
                     : INT64_MAX;
    group_name named;
    task_ref_split(&group, &id, named);
    watch_init(&f.watch, s);
    f.watch.follows = 1;
    f.watch.ids[f.watch.n++] = id;
    int rc = status_find(s, group, id, f.watch.part, err) ? -1 : GOES_ON;
    while (rc == GOES_ON)
        rc = page_follow(&f, err);
    return rc;
}
