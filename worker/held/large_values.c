/* SPDX-License-Identifier: MIT */
/* Keeps the large results and step values of runs until Redis has them, and
 * writes the references that stand for them. calls/pieces.c sends the pieces. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "held/held.h"
#include "task/keyed_digest.h"
#include "text/json_text.h"
#include "text/sha1.h"

struct large_value *large_value_new(const struct worker *w, const char *text,
                                    size_t len)
{
    struct large_value *v = calloc(1, sizeof(*v));
    check(v != NULL);
    buf_init(&v->text, LARGE_BYTES_MAX);
    if (text == NULL)
        return v;
    check(buf_add(&v->text, text, len) == 0);
    /* With encryption, readers of Redis must not be able to guess the value. */
    sha1_hex(text, len, v->digest);
    check(keyed_digest(&w->keys, v->digest) == 0);
    for (size_t at = 0; at < len; v->n_pieces++)
        at += piece_len(&w->keys, text + at, len - at);
    return v;
}

void large_value_free(struct large_value *v)
{
    if (v == NULL)
        return;
    buf_close(&v->text);
    free(v->output);
    free(v);
}

void held_forget_large(struct held *h)
{
    large_value_free(h->large_result);
    large_value_free(h->parents.loading);
    json_decref(h->parents.large);
    h->large_result = h->parents.loading = NULL;
    h->parents.large = NULL;
}

char *held_refer(const struct worker *w, const struct held *h,
                 const struct large_value *v, struct json_t *rest)
{
    json_object_del(rest, "result");
    check(json_object_set_new(rest, "large_result",
                              json_pack("{s:I, s:s}", "bytes",
                                        (json_int_t)v->text.len, "digest",
                                        v->digest)) == 0);
    char *json = held_seal(w, h, json_write(rest, JSON_COMPACT));
    char *reference = json ? large_reference_write(v->digest, json) : NULL;
    check(reference != NULL);
    free(json);
    json_decref(rest);
    return reference;
}

void held_keep_result(struct worker *w, struct held *h,
                      const struct run_result *r)
{
    struct large_value *v = large_value_new(w, r->result, r->result_len);
    json_t *rest = json_object();
    if (r->output_len > 0) {
        check((v->output = strndup(r->output, r->output_len)) != NULL);
        json_object_set_new(rest, "output", json_string(v->output));
    }
    h->large_result = v;
    h->payload = held_refer(w, h, v, rest);
    h->payload_len = strlen(h->payload);
    held_add_result_call(w, h);
}

void held_refuse_result(struct worker *w, struct held *h,
                        const struct stint_err *why)
{
    struct large_value *v = h->large_result;
    struct run_result r = {
        .outcome = RUN_FAILED,
        .error = why->text,
        .retry = why->code == STINT_TOO_BIG ? RETRY_NEVER : RETRY_AS_ASKED,
        .output = v->output,
        .output_len = v->output != NULL ? strlen(v->output) : 0};
    char *spent = h->limit_words;
    h->limit_words = NULL;
    h->large_result = NULL;
    w->held.n_undated -= h->is_undated;
    free(h->payload);
    held_set_outcome(w, h, &r);
    h->limit_words = spent;
    held_note_end(w, h, &r);
    large_value_free(v);
}

char *held_add_parents(const struct held *h, char *task)
{
    struct buf all;
    const char *name, *comma = "";
    json_t *parent;
    buf_init(&all, SIZE_MAX / 2);
    check(buf_add(&all, task, strlen(task) - 1) == 0 &&
          buf_add_str(&all, ",\"parents\":{") == 0);
    free(task);
    json_object_foreach (h->run.parents, name, parent) {
        const json_t *text =
            json_object_get(json_object_get(h->parents.large, name), "text");
        json_t *member = json_pack("{s:O}", name, parent);
        char *json = member != NULL ? json_write(member, JSON_COMPACT) : NULL;
        check(json != NULL && buf_add_str(&all, comma) == 0 &&
              buf_add(&all, json + 1, strlen(json) - 3) == 0);
        if (text != NULL)
            check(buf_add_str(&all, ",\"result\":") == 0 &&
                  buf_add_str(&all, json_string_value(text)) == 0);
        check(buf_add_str(&all, "}") == 0);
        free(json);
        json_decref(member);
        comma = ",";
    }
    check(buf_add_str(&all, "}}") == 0);
    return buf_take(&all);
}
