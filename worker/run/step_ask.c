/* SPDX-License-Identifier: MIT */
/* This works on the text of the frame. So a plain frame is never parsed, and a
 * value is stored as the child wrote it. */
#include "step_ask.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "frame.h"
#include "result.h"
#include "step_rules.h"
#include "task/journal.h"
#include "text/buf.h"
#include "text/json_plain.h"
#include "text/json_text.h"
#include "text/utf8.h"

#define N_DIGITS_MAX 16  /* as many as 2^53 has */
#define SINCE_LEN    400 /* as VERSION_MAX in cached_steps.lua */

static const char *const ops[STEP_OP_N] = {
    [STEP_OP_COMPLETE] = "complete", [STEP_OP_FAIL] = "fail",
    [STEP_OP_SLEEP] = "sleep",       [STEP_OP_SIGNAL] = "signal",
    [STEP_OP_CALL] = "call",         [STEP_OP_PART] = "part",
    [STEP_OP_JOIN] = "join",         [STEP_OP_LOAD] = "load",
    [STEP_OP_BEGIN] = "begin",       [STEP_OP_BEGIN_CALL] = "begin_call",
    [STEP_OP_TAKE] = "take",         [STEP_OP_GIVE] = "give",
    [STEP_OP_ABANDON] = "abandon",   [STEP_OP_VALUE] = "value",
    [STEP_OP_SESSION] = "session"};

enum {
    N,
    OP,
    NAME,
    DETAIL,
    TIMEOUT_MS,
    BRIEF,
    VALUE,
    CHILDREN,
    LARGE,
    N_MEMBERS
};

static const char *const keys[N_MEMBERS] = {"n",      "op",         "name",
                                            "detail", "timeout_ms", "brief",
                                            "value",  "children",   "large"};

/* Returns -1 if the member is absent, or no whole number. */
static int64_t whole_read(struct frame_text member)
{
    int64_t n = 0;
    const char *text = member.text;
    if (text == NULL || member.len > N_DIGITS_MAX)
        return -1;
    for (size_t i = 0; i < member.len; i++) {
        if (text[i] < '0' || text[i] > '9')
            return -1;
        n = n * 10 + (text[i] - '0');
    }
    return n;
}

/* Copies a string of the frame; an absent one is empty. Returns -1 if it is
 * something else, or too long. */
static int string_read(struct frame_text member, char *to, size_t cap)
{
    size_t len = member.len;
    const char *text = member.text;
    json_t *parsed = NULL;
    *to = '\0';
    if (text == NULL)
        return 0;
    if (*text != '"')
        return -1;
    if (memchr(text, '\\', len) != NULL) {
        parsed = json_loadb(text, len, JSON_DECODE_ANY, NULL);
        text = json_string_value(parsed);
        len = json_string_length(parsed);
    } else {
        text++;
        len -= 2;
    }
    int fits = text != NULL && len < cap;
    if (fits) {
        memcpy(to, text, len);
        to[len] = '\0';
    }
    json_decref(parsed);
    return fits ? 0 : -1;
}

static int op_read(struct step_ask *ask, struct frame_text member)
{
    char op[16];
    if (string_read(member, op, sizeof(op)) < 0)
        return -1;
    for (ask->op = 0; ask->op < STEP_OP_PROGRESS; ask->op++)
        if (strcmp(op, ops[ask->op]) == 0)
            return 0;
    return -1;
}

static int children_join(struct buf *to, const json_t *list)
{
    const json_t *child;
    size_t i;
    if (!json_is_array(list) || json_array_size(list) > STEP_CHILDREN_MAX)
        return -1;
    json_array_foreach (list, i, child) {
        const char *text = json_string_value(child);
        if (!journal_child_is_valid(text, json_string_length(child)))
            return -1;
        check(buf_printf(to, "%s%s", i > 0 ? " " : "", text) == 0);
    }
    return 0;
}

static int children_read(struct step_ask *ask, struct frame_text member,
                         struct stint_err *err)
{
    struct buf all;
    if (member.text == NULL)
        return 0;
    json_t *list = json_loadb(member.text, member.len, 0, NULL);
    buf_init(&all, FRAME_BYTES_MAX);
    int rc = children_join(&all, list);
    json_decref(list);
    if (rc == 0)
        ask->children = buf_take(&all);
    else
        err_set(err, STINT_INVALID,
                "step: children must be a list of at most %d strings GROUP/ID",
                STEP_CHILDREN_MAX);
    buf_close(&all);
    return rc;
}

static int rules_read(struct step_ask *ask, const char *json,
                      struct stint_err *err)
{
    ask->is_brief = 0;
    ask->value = NULL;
    ask->value_len = 0;
    ask->children = step_rules_read(json, ask->op == STEP_OP_TAKE, err);
    return ask->children != NULL ? 0 : -1;
}

/* Takes the result out of ask->value. */
static int large_read(struct step_ask *ask, struct stint_err *err)
{
    struct frame_text result = {0};
    if (ask->value != NULL && *ask->value == '{' &&
        (ask->op == STEP_OP_COMPLETE || ask->op == STEP_OP_PART))
        result.text = frame_value(ask->value, "result", &result.len);
    if (result.text == NULL)
        return err_set(err, STINT_INVALID,
                       "step: large needs complete or part, and a result");
    const char *why = result_fault(result.text, result.len);
    if (why != NULL)
        return err_set(
            err, result.len > LARGE_BYTES_MAX ? STINT_TOO_BIG : STINT_INVALID,
            "the value of the step %s", why);
    ask->large = result.text;
    ask->large_len = result.len;
    ask->value = ask->rest = frame_without(ask->value, ask->value_len, result);
    check(ask->rest != NULL);
    ask->value_len = strlen(ask->rest);
    return 0;
}

static int value_read(struct step_ask *ask, struct frame_text value,
                      struct frame_text large, struct stint_err *err)
{
    ask->value = value.text;
    ask->value_len = value.len;
    if (large.text != NULL && *large.text == 't' && large_read(ask, err) < 0)
        return -1;
    return ask->value != NULL
               ? journal_value_check(ask->value, ask->value_len, err)
               : 0;
}

/* Redis needs the function of an undo, but cannot read an encrypted value. */
static void undo_function_copy(struct step_ask *ask)
{
    const char *suffix = strrchr(ask->name, '#');
    if (ask->op != STEP_OP_PART || ask->value == nullptr ||
        *ask->detail != '\0' || suffix == nullptr ||
        strcmp(suffix, "#owed") != 0)
        return;
    char name[STINT_NAME_LEN + 1];
    struct frame_text member = {};
    member.text = frame_value(ask->value, "function", &member.len);
    if (string_read(member, name, sizeof(name)) == 0 && *name != '\0')
        snprintf(ask->detail, sizeof(ask->detail), "function=%s", name);
}

static int since_read(struct step_ask *ask, const char *json,
                      struct stint_err *err)
{
    char since[SINCE_LEN + 1];
    struct frame_text member = {};
    member.text = frame_value(json, "since", &member.len);
    ask->value = nullptr;
    ask->value_len = 0;
    ask->is_brief = 0;
    if (string_read(member, since, sizeof(since)) < 0)
        return err_set(err, STINT_INVALID,
                       "step: since must be the version of an earlier load");
    if (member.text != nullptr)
        check((ask->children = strdup(since)) != nullptr);
    return 0;
}

void step_ask_close(struct step_ask *ask)
{
    free(ask->rest);
    free(ask->children);
}

/* Finds the members that a step may have. */
static void members_find(struct frame_text all[N_MEMBERS], const char *json,
                         const struct json_members *plain)
{
    if (plain == NULL)
        frame_values(json, N_MEMBERS, keys, all);
    for (int i = 0; plain != NULL && i < N_MEMBERS; i++) {
        const struct json_member *m = json_member_find(plain, keys[i]);
        all[i] = m != NULL ? (struct frame_text){m->value, m->value_len}
                           : (struct frame_text){NULL, 0};
    }
}

int step_ask_read(struct step_ask *ask, const char *json,
                  const struct json_members *plain, struct stint_err *err)
{
    struct frame_text all[N_MEMBERS];
    members_find(all, json, plain);
    ask->children = ask->rest = NULL;
    ask->large = NULL;
    ask->large_len = 0;
    ask->is_doubted = 0;
    ask->n = whole_read(all[N]);
    if (ask->n < 0)
        return err_set(err, STINT_INVALID, "a step without a whole number n");
    if (op_read(ask, all[OP]) < 0)
        return err_set(err, STINT_INVALID,
                       "step: op must be complete, fail, sleep, signal, call, "
                       "part, join, take, give, "
                       "load, value, session, begin, begin_call or abandon");
    if (string_read(all[NAME], ask->name, sizeof(ask->name)) < 0 ||
        (ask->op != STEP_OP_LOAD &&
         !journal_name_is_valid(ask->name, strlen(ask->name))))
        return err_set(err, STINT_INVALID,
                       "step: name must be a string of 1 to %d bytes without "
                       "control characters",
                       STINT_STEP_NAME_LEN);
    if (string_read(all[DETAIL], ask->detail, sizeof(ask->detail)) < 0)
        return err_set(err, STINT_INVALID,
                       "step: detail must be a string of at most %d bytes",
                       STEP_DETAIL_LEN);
    ask->timeout_ms = 0;
    if (ask->op == STEP_OP_BEGIN && all[TIMEOUT_MS].text != NULL &&
        (ask->timeout_ms = whole_read(all[TIMEOUT_MS])) <= 0)
        return err_set(err, STINT_INVALID,
                       "step: timeout_ms must be a whole number above 0");
    if (ask->op == STEP_OP_TAKE || ask->op == STEP_OP_GIVE)
        return rules_read(ask, json, err);
    if (ask->op == STEP_OP_LOAD)
        return since_read(ask, json, err);
    const char *brief = all[BRIEF].text;
    ask->is_brief =
        ask->op == STEP_OP_COMPLETE && brief != NULL && *brief == 't';
    if (value_read(ask, all[VALUE], all[LARGE], err) == 0 &&
        children_read(ask, all[CHILDREN], err) == 0) {
        undo_function_copy(ask);
        return 0;
    }
    step_ask_close(ask);
    return -1;
}

char *step_refusal_write(const char *code, const char *text)
{
    struct buf clean; /* the text of an error may end within a character */
    buf_init(&clean, FRAME_BYTES_MAX);
    check(buf_add(&clean, "", 0) == 0 &&
          utf8_clean(&clean, text, strlen(text)) == 0);
    json_t *o = json_pack("{s:s, s:s}", "error", clean.data, "code", code);
    char *answer = o != NULL ? json_write(o, JSON_COMPACT) : NULL;
    check(answer != NULL);
    json_decref(o);
    buf_close(&clean);
    return answer;
}

char *step_error_write(const struct stint_err *err)
{
    const char *code = err->code == STINT_INVALID   ? "INVALID"
                       : err->code == STINT_TOO_BIG ? "TOOBIG"
                       : err->code == STINT_AUTH    ? "AUTH"
                                                    : "REDIS";
    return step_refusal_write(code, err->text);
}
