/* SPDX-License-Identifier: MIT */
/* Decrypts the tasks that a worker takes, and encrypts what it writes of their
 * runs. Executors see plain text only. A task whose run needs a key that the
 * worker lacks is released, and loses no attempt. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "task/seal.h"
#include "text/buf.h"
#include "text/json_text.h"

#define HEAD "{\"sealed\":" /* how encrypted JSON begins */

char *sealed_names(const struct worker *w, const struct task_type *types,
                   int n_types)
{
    struct buf b;
    buf_init(&b, SIZE_MAX / 2);
    for (size_t k = 0; k < w->keys.n; k++)
        for (int f = 0; f < n_types; f++)
            check(buf_printf(&b, "%s@%" PRId64, types[f].name,
                             w->keys.at[k].id) >= 0 &&
                  buf_add(&b, "", 1) == 0);
    return buf_take(&b);
}

/* Replaces what was queued. The id and the function stay in front of it. */
static void held_set_json(struct held *h, const char *json)
{
    size_t queued_at = (size_t)(h->queued - h->text);
    size_t json_at = (size_t)(h->run.json - h->text);
    h->run.json_len = strlen(json);
    h->text_cap = json_at + h->run.json_len + 1;
    h->text = realloc(h->text, h->text_cap);
    check(h->text != NULL);
    h->run.id = h->text;
    h->queued = h->text + queued_at;
    h->run.json = memcpy(h->text + json_at, json, h->run.json_len + 1);
}

void held_lock(const struct worker *w, struct held *h, const char *why)
{
    log_error(w->log, log_event("decrypt"), log_text("id", h->run.id),
              log_text("error", why));
    free(h->locked);
    h->locked = strdup(why);
    check(h->locked != NULL);
}

void held_unseal(const struct worker *w, struct held *h)
{
    char why[KEYRING_WHY] = "the task is not JSON";
    /* Not by the record alone: that may have been lost, and made anew. */
    if (h->record.seal == 0 && strncmp(h->run.json, HEAD, strlen(HEAD)) != 0)
        return;
    h->run.is_secret = 1;
    json_t *task = json_read(h->run.json, h->run.json_len, 0, NULL);
    h->lacked_key = seal_lacked_key(&w->keys, task);
    if (h->lacked_key != 0) {
        /* held_run releases it */
    } else if (task != NULL &&
               seal_open(&w->keys, h->type->name, task, why) == 0) {
        check(json_object_set_new(task, "encrypted", json_true()) == 0);
        char *json = json_write(task, JSON_COMPACT);
        check(json != NULL);
        held_set_json(h, json);
        free(json);
    } else {
        check(errno != ENOMEM);
        held_lock(w, h, why);
    }
    json_decref(task);
}

int held_lacks_key(const struct worker *w, struct held *h, const char *text)
{
    if (h->lacked_key == 0 && strncmp(text, HEAD, strlen(HEAD)) == 0) {
        json_t *o = json_read(text, strlen(text), 0, NULL);
        h->lacked_key = seal_lacked_key(&w->keys, o);
        json_decref(o);
    }
    return h->lacked_key != 0;
}

/* A run that does not read the results of its parents needs no key for them. */
void held_await_key(const struct worker *w, struct held *h,
                    const struct run_result *r)
{
    const char *missing = json_string_value(h->run.parents);
    int64_t key = h->lacked_key;
    if (r->outcome != RUN_FAILED)
        return;
    if (key == 0 && missing != NULL && r->error != NULL &&
        strstr(r->error, missing) != NULL)
        key = h->parents.lacked_key;
    if (key == 0)
        return;
    log_warn(w->log, log_event("release"), log_text("id", h->run.id),
             log_text("function", h->run.function), log_n("key", key),
             log_text("text", "it waits for a worker that has this key"));
    snprintf(h->release, sizeof(h->release), "%s @%" PRId64, h->record.ticket,
             key);
    h->is_released = 1;
}

char *held_seal(const struct worker *w, const struct held *h, char *json)
{
    if (w->keys.n == 0 || json == NULL || h->locked != NULL)
        return json;
    json_t *o = seal_make(&w->keys, "", h->run.id, json);
    char *sealed = o != NULL ? json_write(o, JSON_COMPACT) : NULL;
    check(sealed != NULL);
    json_decref(o);
    free(json);
    return sealed;
}
