/* SPDX-License-Identifier: MIT */
/* Turns the reply to a step's call into what the frame "stepped" says. */
#include "calls/calls.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "task/journal.h"
#include "task/seal.h"
#include "text/json_text.h"

/* A page of the journal ends after so many bytes: values grow when they are
 * decrypted, and the page must fit in a frame. */
#define PAGE_BYTES (FRAME_BYTES_MAX / 4)
/* What a frame has besides the answer. */
#define AROUND_BYTES 1024

struct answer {
    const struct keyring *keys;
    struct buf text;
    struct stint_err err;
    int64_t lacked_key;
    int takes_large;
};

static int name_add(struct buf *to, const char *name)
{
    for (size_t n; *name != '\0'; name += n) {
        int is_special = *name == '"' || *name == '\\';
        n = is_special + strcspn(name + is_special, "\"\\");
        if (buf_add(to, "\\", (size_t)is_special) < 0 ||
            buf_add(to, name, n) < 0)
            return -1;
    }
    return 0;
}

static int head_add(struct buf *to, const struct journal_head *head)
{
    return buf_add_str(to, "{\"name\":\"") || name_add(to, head->name) ||
           buf_printf(to,
                      "\",\"index\":%" PRId64 ",\"kind\":\"%s\",\"status\":"
                      "\"%s\",\"attempts\":%" PRId64 ",\"start\":%" PRId64
                      ",\"stop\":%" PRId64 ",\"until\":%" PRId64,
                      head->index, head->kind, head->status, head->attempts,
                      head->start_ms, head->stop_ms, head->until_ms);
}

/* Adds the members of an object that is written without blanks. */
static int members_add(struct buf *to, const char *json, size_t len)
{
    return len > 2 && (buf_add_str(to, ",") || buf_add(to, json + 1, len - 2));
}

/* Adds the members of the value. */
static int value_add(struct answer *a, const char *text, size_t len)
{
    if (len == 0)
        return 0;
    if (journal_value_is_plain(text, len))
        return members_add(&a->text, text, len);
    json_t *o = journal_value_read(a->keys, text, len, &a->lacked_key, &a->err);
    if (o == NULL)
        return -1;
    if (!a->takes_large && large_digest(o) != NULL) {
        json_decref(o);
        a->lacked_key = SEAL_REFERENCE_KEY;
        return err_set(&a->err, STINT_STATE,
                       "its value is large, and needs a newer package");
    }
    char *json = json_write(o, JSON_COMPACT);
    check(json != NULL);
    int rc = members_add(&a->text, json, strlen(json));
    free(json);
    json_decref(o);
    return rc;
}

static int children_add(struct buf *to, const char *at)
{
    const char *child;
    size_t len;
    int n = 0;
    while ((child = journal_child_next(&at, &len)) != NULL)
        if (buf_add_str(to, n++ == 0 ? ",\"children\":[\"" : "\",\"") < 0 ||
            buf_add(to, child, len) < 0)
            return -1;
    return n > 0 ? buf_add_str(to, "\"]") : 0;
}

/* Returns the step whose head is element `at` of the reply. */
static struct step_row row_read(const struct redisReply *reply, size_t at)
{
    struct step_row row;
    size_t len;
    row.head = reply_str(reply, at, &row.head_len);
    row.value = reply_str(reply, at + 1, &row.value_len);
    row.children = reply_str(reply, at + 2, &len);
    return row;
}

static int damage_note(struct answer *a)
{
    return err_set(&a->err, STINT_INVALID,
                   "a step of the journal is damaged: run stint fsck");
}

static int step_add(struct answer *a, const struct step_row *row)
{
    struct journal_head head;
    if (row == NULL || journal_head_read(&head, row->head, row->head_len) < 0)
        return damage_note(a);
    if (head_add(&a->text, &head) == 0 &&
        value_add(a, row->value, row->value_len) == 0 &&
        children_add(&a->text, row->children) == 0 &&
        buf_add_str(&a->text, "}") == 0)
        return 0;
    err_set(&a->err, STINT_TOO_BIG, "it does not fit in a frame");
    return err_wrap(&a->err, "%s", head.name);
}

/* Adds the member `key`, unless the word is empty or would need an escape. */
static int word_add(struct buf *to, const char *key, const char *word)
{
    for (const char *p = word; *p != '\0'; p++)
        if (!journal_child_is_valid(p, 1))
            return 0;
    return *word != '\0' ? buf_printf(to, ",\"%s\":\"%s\"", key, word) : 0;
}

/* The reply is <now> OK <head> <value> <children> <caller>. */
static int one_add(struct answer *a, const struct redisReply *reply,
                   const char *reference)
{
    struct step_row row = row_read(reply, 2);
    size_t len;
    if (reference != NULL && row.value_len == 0) {
        row.value = reference;
        row.value_len = strlen(reference);
    }
    return buf_add_str(&a->text, "{\"step\":") || step_add(a, &row) ||
           word_add(&a->text, "caller", reply_str(reply, 5, &len));
}

/* The reply is <now> OK <next> [<head> <value> <children>]... <cached>
 * <version>. An older library leaves out the last two: nothing is cached. */
static int page_keep(struct answer *a, struct cached_journal *j,
                     const struct redisReply *reply)
{
    size_t len, end = reply_n(reply) / 3 * 3;
    cached_journal_renew(j, (size_t)reply_i64(reply, end),
                         reply_str(reply, end + 1, &len));
    for (size_t at = 3; at < end; at += 3) {
        struct step_row row = row_read(reply, at);
        size_t index = strtoul(row.head, NULL, 10);
        if (index >= JOURNAL_STEPS_MAX) {
            cached_journal_renew(j, 0, "");
            return damage_note(a);
        }
        cached_journal_set(j, index, &row);
    }
    return 0;
}

/* Adds the steps from the index `from` on, up to the one at which Redis's page
 * ends. `next` is empty if that page is the last. */
static int page_add(struct answer *a, const struct cached_journal *j,
                    size_t from, const char *next)
{
    size_t end = *next != '\0' ? strtoul(next, NULL, 10) : j->n;
    check(buf_add_str(&a->text, "{\"steps\":[") == 0);
    for (size_t i = from, n = 0; i < end; i++) {
        if (j->is_of_child && (i >= j->n || j->rows[i] == nullptr))
            continue;
        /* A child's version stands for the whole page. */
        if (a->text.len > PAGE_BYTES && !j->is_of_child)
            return buf_printf(&a->text, "],\"next\":\"%zu\"", i);
        if (buf_add_str(&a->text, n++ > 0 ? "," : "") < 0 ||
            step_add(a, i < j->n ? j->rows[i] : NULL) < 0)
            return -1;
    }
    return buf_add_str(&a->text, "]") || word_add(&a->text, "next", next);
}

static int version_add(struct answer *a, const struct cached_journal *j,
                       const struct redisReply *reply)
{
    const char *version = j->version != nullptr ? j->version : "";
    return buf_printf(&a->text, ",\"cached\":%" PRId64 ",\"version\":\"%.*s\"",
                      reply_i64(reply, reply_n(reply) / 3 * 3),
                      (int)strspn(version, "0123456789abcdef "), version);
}

static struct answer answer_begin(const struct worker *w, const struct held *h)
{
    struct answer a = {.keys = &w->keys, .takes_large = h->run.takes_large};
    buf_init(&a.text, FRAME_BYTES_MAX - AROUND_BYTES);
    return a;
}

/* Returns the text of the answer, or a refusal if writing it has failed. */
static char *answer_end(struct answer *a, struct held *h, int has_failed)
{
    if (!has_failed && buf_add_str(&a->text, "}") == 0)
        return buf_take(&a->text);
    buf_close(&a->text);
    check(a->err.code != STINT_NOMEM);
    err_set(&a->err, STINT_TOO_BIG, "the step does not fit in a frame");
    if (a->lacked_key != 0)
        h->lacked_key = a->lacked_key;
    return step_refusal_write(a->lacked_key != 0 ? "LOCKED" : "DAMAGED",
                              a->err.text);
}

char *step_answer_write(const struct worker *w, struct held *h,
                        const struct redisReply *reply, const char *reference)
{
    struct answer a = answer_begin(w, h);
    return answer_end(&a, h, one_add(&a, reply, reference));
}

char *session_answer_write(const struct worker *w, struct held *h,
                           const struct redisReply *reply)
{
    struct answer a = answer_begin(w, h);
    size_t len;
    const char *value = reply_str(reply, 2, &len);
    return answer_end(&a, h,
                      buf_add_str(&a.text, "{\"loaded\":true") ||
                          value_add(&a, value, len));
}

char *step_page_write(const struct worker *w, struct held *h,
                      struct cached_journal *j, const struct step_ask *ask,
                      const struct redisReply *reply)
{
    struct answer a = answer_begin(w, h);
    size_t len;
    return answer_end(
        &a, h,
        page_keep(&a, j, reply) ||
            page_add(&a, j, strtoul(ask->detail, NULL, 10),
                     reply_str(reply, 2, &len)) ||
            (ask->children != nullptr && version_add(&a, j, reply)));
}
