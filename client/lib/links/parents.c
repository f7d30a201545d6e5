/* SPDX-License-Identifier: MIT */
#include "parents.h"

#include <hiredis/hiredis.h>
#include <stdio.h>
#include <string.h>

#include "bounds.h"
#include "handle/parts.h"

#define DELIVER_MAX 1000 /* rounds; the reaper does the rest */

/* ---- Where parents live ------------------------------------------------- */

void parents_locate(const struct stint *s, char *ref, size_t cap)
{
    char id[STINT_ID_LEN + 1];
    group_name group, base;
    size_t len = strcspn(ref, "/");
    if (ref[len] == '\0' || len > STINT_NAME_LEN)
        return;
    snprintf(group, sizeof(group), "%.*s", (int)len, ref);
    snprintf(id, sizeof(id), "%s", ref + len + 1);
    parts_route(s, group, id, base);
    snprintf(ref, cap, "%s/%s", base, id);
}

int parents_are_far(const struct stint *s, const stint_task *t)
{
    group_name own;
    parts_route(s, t->group, t->id, own);
    size_t own_len = strlen(own);
    const char *at = t->depends;
    char ref[TASK_REF_CAP];
    for (size_t n = 1; task_parent_next(&at, ref); n++) {
        parents_locate(s, ref, sizeof(ref));
        if (strncmp(ref, own, own_len) != 0 || ref[own_len] != '/' ||
            n > CHUNK_TASKS_MAX)
            return 1;
    }
    return 0;
}

/* ---- Messages ------------------------------------------------------------ */

/* Splits a message "KIND GROUP ID FROM WORD" into its words. Returns -1 if the
 * text is no message. */
static int message_split(const char *text, char words[5][TASK_REF_CAP])
{
    for (int i = 0; i < 5; i++) {
        size_t len = strcspn(text, " ");
        if (len == 0 || len >= TASK_REF_CAP)
            return -1;
        memcpy(words[i], text, len);
        words[i][len] = '\0';
        text += len + (text[len] == ' ');
    }
    return 0;
}

/* A Redis that was away may be back with older data. A receipt for a message
 * that it has forgotten would leave the child waiting for ever. So no receipt is
 * sent after an interruption: the message is delivered again. */
struct courier {
    struct stint *s;
    int n_breaks; /* calls whose first try failed */
};

static struct redisReply *courier_call(struct courier *c, enum script_id id,
                                       const char *group, const struct args *a)
{
    struct stint_err why = {0};
    struct redisReply *r = client_call(c->s, id, group, a, &why);
    c->n_breaks += r == NULL || c->s->tries > 1;
    return r;
}

/* Returns the next messages of a group, or NULL. Unless `delivered` is NULL,
 * Redis first forgets the messages in it, and the call is tried only once. */
static struct redisReply *courier_fetch(struct courier *c, const char *group,
                                        const struct redisReply *delivered)
{
    struct client_answer answer = {0};
    struct args a;
    size_t len;
    args_init(&a);
    args_add_i64(&a, 100);
    if (delivered == NULL) {
        answer.reply = courier_call(c, SCRIPT_MESSAGES, group, &a);
    } else {
        for (size_t i = 1; i < reply_n(delivered); i++) {
            const char *text = reply_str(delivered, i, &len);
            args_add(&a, text, len);
        }
        script_call(&c->s->caller, SCRIPT_MESSAGES, group, &a, client_keep,
                    &answer);
        c->s->store->ops->wait(c->s->store);
        c->n_breaks += answer.reply == NULL;
    }
    args_close(&a);
    return answer.reply;
}

static int deliver(struct courier *c, const char *group, int answers);

/* Delivers one message. With `answers`, it also delivers the answer that the
 * message may cause. Returns -1 if a call has failed. */
static int message_deliver(struct courier *c, const char *text, int answers)
{
    char words[5][TASK_REF_CAP];
    if (message_split(text, words))
        return 0; /* Nobody could read it, so it may be dropped. */
    struct args a;
    args_init(&a);
    args_add_str(&a, words[0]);
    args_add_str(&a, words[2]);
    args_add_str(&a, words[3]);
    args_add_str(&a, words[4]);
    struct redisReply *r = courier_call(c, SCRIPT_DELIVER, words[1], &a);
    int rc = r != NULL ? 0 : -1;
    args_close(&a);
    client_reply_free(r);
    /* The answer to a link may be that the parent has ended already, and a
     * deletion waits for the answer to its question. After an
     * interruption any answer is delivered: Redis may have lost the name of that
     * group, and then no reaper looks there. */
    int is_question = strcmp(words[0], "link") == 0 ||
                      strcmp(words[0], "needed") == 0 ||
                      strcmp(words[0], "wanted") == 0;
    if (rc == 0 && answers && (is_question || c->n_breaks > 0))
        return deliver(c, words[1], 0);
    return rc;
}

/* Returns -1 if a call has failed. */
static int deliver(struct courier *c, const char *group, int answers)
{
    struct redisReply *r = courier_fetch(c, group, NULL);
    for (int round = 0; round < DELIVER_MAX && reply_n(r) > 1; round++) {
        struct redisReply *next = NULL;
        int n_breaks = c->n_breaks, rc = 0;
        size_t len;
        for (size_t i = 1; i < reply_n(r) && rc == 0; i++)
            rc = message_deliver(c, reply_str(r, i, &len), answers);
        if (rc == 0 && c->n_breaks == n_breaks)
            next = courier_fetch(c, group, r);
        if (rc == 0 && next == NULL)
            next = courier_fetch(c, group, NULL);
        client_reply_free(r);
        r = next;
    }
    int rc = r != NULL ? 0 : -1;
    client_reply_free(r);
    return rc;
}

void parents_deliver(struct stint *s, const char *group)
{
    struct courier c = {.s = s};
    (void)deliver(&c, group, 1); /* a reaper does the rest */
}
