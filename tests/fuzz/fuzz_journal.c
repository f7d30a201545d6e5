/* SPDX-License-Identifier: MIT */
/* The steps of a workflow, both ways. The first line is a child's frame "step".
 * The next three are the head, the value and the children of a step as Redis
 * gives it. Whatever these are, the worker's answer is a JSON object. */
#include <hiredis/hiredis.h>
#include <jansson.h>

#include "fuzz.h"

#include "calls/calls.h"
#include "run/frame.h"
#include "task/journal.h"
#include "text/json_plain.h"
#include "text/json_text.h"

static void answer_look(char *answer)
{
    json_t *o = json_loads(answer, JSON_REJECT_DUPLICATES, NULL);
    must(json_is_object(o) && json_object_size(o) > 0);
    json_decref(o);
    free(answer);
}

/* A value that the worker takes can be read again. */
static void value_look(const struct step_ask *ask)
{
    static const struct keyring none;
    struct stint_err err = {0};
    int64_t key;
    json_t *o =
        journal_value_read(&none, ask->value, ask->value_len, &key, &err);
    must(o != NULL);
    json_decref(o);
}

/* A plain frame reads the same from its members as from its text. */
static void plain_look(const char *text, int rc, const struct step_ask *ask)
{
    struct stint_err err = {0};
    struct json_members plain;
    struct step_ask same;
    if (!json_plain_object(text, strlen(text), &plain))
        return;
    must(step_ask_read(&same, text, &plain, &err) == rc && same.n == ask->n);
    must(rc < 0 ||
         (same.op == ask->op && same.timeout_ms == ask->timeout_ms &&
          same.value == ask->value && same.value_len == ask->value_len &&
          strcmp(same.name, ask->name) == 0 &&
          strcmp(same.detail, ask->detail) == 0));
    free(same.children);
}

static void frame_look(const char *text)
{
    struct stint_err err = {0};
    struct step_ask ask;
    const char *type;
    json_t *frame = frame_parse(text, strlen(text), &type, &err);
    if (frame == NULL)
        return;
    json_decref(frame);
    int rc = step_ask_read(&ask, text, NULL, &err);
    plain_look(text, rc, &ask);
    if (rc < 0) {
        answer_look(step_error_write(&err));
        return;
    }
    must(ask.n >= 0 && ask.op < STEP_OP_N);
    value_look(&ask);
    free(ask.children);
}

/* The worker passes a plain value on without reading it. */
static void stored_look(const char *text)
{
    static const struct keyring none;
    struct stint_err err = {0};
    int64_t key;
    if (!journal_value_is_plain(text, strlen(text)))
        return;
    json_t *o = journal_value_read(&none, text, strlen(text), &key, &err);
    must(o != NULL);
    char *again = json_write(o, JSON_COMPACT);
    must(again != NULL && strcmp(again, text) == 0);
    free(again);
    json_decref(o);
}

static void reply_look(enum step_op op, char *const *texts, size_t n)
{
    static struct worker w;
    struct held h = {0};
    redisReply all[6], *at[6];
    for (size_t i = 0; i < n; i++) {
        all[i] = (redisReply){.type = REDIS_REPLY_STRING,
                              .str = texts[i],
                              .len = strlen(texts[i])};
        at[i] = &all[i];
    }
    const redisReply reply = {
        .type = REDIS_REPLY_ARRAY, .elements = n, .element = at};
    struct cached_journal *j = step_cache_take(&w.steps.cache, "main", "a");
    const struct step_ask ask = {.detail = "0", .children = (char[]){""}};
    answer_look(op == STEP_OP_LOAD ? step_page_write(&w, &h, j, &ask, &reply)
                                   : step_answer_write(&w, &h, &reply, NULL));
    cached_journal_free(j);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *frame = line_of(&data, &size), *head = line_of(&data, &size);
    char *value = line_of(&data, &size), *children = line_of(&data, &size);
    char *word = text_of(data, size);
    frame_look(frame);
    stored_look(value);
    reply_look(STEP_OP_COMPLETE,
               (char *[]){word, word, head, value, children, word}, 6);
    reply_look(STEP_OP_LOAD,
               (char *[]){word, word, word, head, value, children}, 6);
    reply_look(STEP_OP_LOAD,
               (char *[]){word, word, (char[]){""}, head, value, children}, 6);
    free(frame);
    free(head);
    free(value);
    free(children);
    free(word);
    return 0;
}
