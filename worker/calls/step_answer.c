/* SPDX-License-Identifier: MIT */
/* Turns the reply to a step's call into what the frame "stepped" says. */
#include "calls/calls.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "task/journal.h"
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

static int head_read(struct answer *a, struct journal_head *head,
                     const struct redisReply *reply, size_t at)
{
    size_t len;
    const char *text = reply_str(reply, at, &len);
    if (journal_head_read(head, text, len) < 0)
        return err_set(&a->err, STINT_INVALID,
                       "a step of the journal is damaged: run stint fsck");
    return 0;
}

/* Adds the step whose head is element `at` of the reply. */
static int step_add(struct answer *a, const struct journal_head *head,
                    const struct redisReply *reply, size_t at)
{
    size_t value_len, len;
    const char *value = reply_str(reply, at + 1, &value_len);
    if (head_add(&a->text, head) == 0 && value_add(a, value, value_len) == 0 &&
        children_add(&a->text, reply_str(reply, at + 2, &len)) == 0 &&
        buf_add_str(&a->text, "}") == 0)
        return 0;
    err_set(&a->err, STINT_TOO_BIG, "it does not fit in a frame");
    return err_wrap(&a->err, "%s", head->name);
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
static int one_add(struct answer *a, const struct redisReply *reply)
{
    struct journal_head head;
    size_t len;
    return head_read(a, &head, reply, 2) ||
           buf_add_str(&a->text, "{\"step\":") ||
           step_add(a, &head, reply, 2) ||
           word_add(&a->text, "caller", reply_str(reply, 5, &len));
}

/* The reply is <now> OK <next> [<head> <value> <children>]... */
static int page_add(struct answer *a, const struct redisReply *reply)
{
    struct journal_head head;
    size_t len;
    check(buf_add_str(&a->text, "{\"steps\":[") == 0);
    for (size_t at = 3; at + 2 < reply_n(reply); at += 3) {
        if (head_read(a, &head, reply, at) < 0)
            return -1;
        if (a->text.len > PAGE_BYTES)
            return buf_printf(&a->text, "],\"next\":\"%" PRId64 "\"",
                              head.index);
        if (buf_add_str(&a->text, at > 3 ? "," : "") < 0 ||
            step_add(a, &head, reply, at) < 0)
            return -1;
    }
    return buf_add_str(&a->text, "]") ||
           word_add(&a->text, "next", reply_str(reply, 2, &len));
}

char *step_answer_write(const struct worker *w, struct held *h, enum step_op op,
                        const struct redisReply *reply)
{
    struct answer a = {.keys = &w->keys};
    buf_init(&a.text, FRAME_BYTES_MAX - AROUND_BYTES);
    if ((op == STEP_OP_LOAD ? page_add(&a, reply) : one_add(&a, reply)) == 0 &&
        buf_add_str(&a.text, "}") == 0)
        return buf_take(&a.text);
    buf_close(&a.text);
    check(a.err.code != STINT_NOMEM);
    err_set(&a.err, STINT_TOO_BIG, "the step does not fit in a frame");
    if (a.lacked_key != 0)
        h->lacked_key = a.lacked_key;
    return step_refusal_write(a.lacked_key != 0 ? "LOCKED" : "DAMAGED",
                              a.err.text);
}
