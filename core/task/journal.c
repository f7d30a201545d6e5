/* SPDX-License-Identifier: MIT */
#include "journal.h"

#include <errno.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "seal.h"
#include "text/json_plain.h"
#include "text/json_text.h"
#include "text/utf8.h"

#define DIGITS_MAX 18 /* so many always fit into 64 bits */

/* A frame has these beside the members of the value. */
static const char *const reserved[] = {"index",    "name",  "kind", "status",
                                       "attempts", "start", "stop", "until",
                                       "children", "sealed"};
#define N_RESERVED (sizeof(reserved) / sizeof(*reserved))

/* ---- The head ------------------------------------------------------------ */

int journal_name_is_valid(const char *name, size_t len)
{
    size_t n;
    for (size_t at = 0; at < len; at += n) {
        n = utf8_size(name + at, len - at);
        if (n == 0 || n > len - at || (unsigned char)name[at] < ' ' ||
            name[at] == '\x7f')
            return 0;
    }
    return len > 0 && len <= STINT_STEP_NAME_LEN;
}

/* These two take a word and the blank behind it. */
static int number_take(const char **at, const char *end, int64_t *n)
{
    const char *p = *at;
    for (*n = 0; p < end && p - *at < DIGITS_MAX && *p >= '0' && *p <= '9'; p++)
        *n = *n * 10 + (*p - '0');
    if (p == *at || p == end || *p != ' ')
        return -1;
    *at = p + 1;
    return 0;
}

static int word_take(const char **at, const char *end, char *word, size_t cap)
{
    const char *p = *at;
    size_t len = 0;
    for (; p < end && len + 1 < cap && (*p | 32) >= 'a' && (*p | 32) <= 'z';
         p++)
        word[len++] = *p;
    word[len] = '\0';
    if (len == 0 || p == end || *p != ' ')
        return -1;
    *at = p + 1;
    return 0;
}

int journal_head_read(struct journal_head *head, const char *text, size_t len)
{
    const char *at = text, *end = text + len;
    if (number_take(&at, end, &head->index) ||
        word_take(&at, end, head->kind, sizeof(head->kind)) ||
        word_take(&at, end, head->status, sizeof(head->status)) ||
        number_take(&at, end, &head->attempts) ||
        number_take(&at, end, &head->start_ms) ||
        number_take(&at, end, &head->stop_ms) ||
        number_take(&at, end, &head->until_ms) ||
        !journal_name_is_valid(at, (size_t)(end - at)))
        return -1;
    memcpy(head->name, at, (size_t)(end - at));
    head->name[end - at] = '\0';
    return 0;
}

/* ---- The value ----------------------------------------------------------- */

static json_t *object_read(const char *json, size_t len, struct stint_err *err)
{
    json_error_t why;
    json_t *v =
        json_read(json, len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &why);
    if (json_is_object(v))
        return v;
    if (v == NULL && errno == ENOMEM)
        err_set(err, STINT_NOMEM, "out of memory");
    else
        err_set(err, STINT_INVALID, "the value of the step %s",
                v == NULL ? json_fault(&why) : "is not a JSON object");
    json_decref(v);
    return NULL;
}

int journal_value_check(const char *json, size_t len, struct stint_err *err)
{
    struct json_members plain;
    json_t *parsed = NULL;
    size_t i = 0;
    if (len > STEP_VALUE_BYTES_MAX)
        return err_set(err, STINT_TOO_BIG,
                       "the value of the step is larger than %d bytes",
                       STEP_VALUE_BYTES_MAX);
    if (!json_plain_object(json, len, &plain) &&
        (parsed = object_read(json, len, err)) == NULL)
        return -1;
    while (i < N_RESERVED &&
           (parsed != NULL ? json_object_get(parsed, reserved[i]) == NULL
                           : json_member_find(&plain, reserved[i]) == NULL))
        i++;
    json_decref(parsed);
    if (i < N_RESERVED)
        return err_set(err, STINT_INVALID,
                       "the value of a step may not have the member \"%s\"",
                       reserved[i]);
    return 0;
}

static int value_open(const struct keyring *k, json_t *o, int64_t *lacked_key,
                      struct stint_err *err)
{
    char why[KEYRING_WHY];
    *lacked_key = k != NULL ? seal_lacked_key(k, o) : 0;
    if (seal_open(k, "", o, why) < 0)
        return err_set(err, errno == ENOMEM ? STINT_NOMEM : STINT_INVALID,
                       "the value of the step is %s", why);
    json_t *signal = json_object_get(o, "signal");
    if (signal != NULL && json_object_set(o, "result", signal) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    json_object_del(o, "signal");
    for (size_t i = 0; i < N_RESERVED; i++)
        json_object_del(o, reserved[i]);
    return 0;
}

json_t *journal_value_read(const struct keyring *k, const char *text,
                           size_t len, int64_t *lacked_key,
                           struct stint_err *err)
{
    json_t *o =
        len > 0 ? object_read(text, len, err) : object_read("{}", 2, err);
    *lacked_key = 0;
    if (o != NULL && value_open(k, o, lacked_key, err) < 0) {
        json_decref(o);
        return NULL;
    }
    return o;
}

int journal_value_is_plain(const char *text, size_t len)
{
    struct json_members plain;
    if (!json_plain_object(text, len, &plain))
        return 0;
    for (size_t i = 0; i < N_RESERVED; i++)
        if (json_member_find(&plain, reserved[i]) != NULL)
            return 0;
    return json_member_find(&plain, "signal") == NULL;
}

/* ---- The children -------------------------------------------------------- */

int journal_child_is_valid(const char *child, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (child[i] <= ' ' || child[i] > '~' || child[i] == '"' ||
            child[i] == '\\')
            return 0;
    return len > 0 && len <= STINT_NAME_LEN + 1 + STINT_ID_LEN;
}

const char *journal_child_next(const char **at, size_t *len)
{
    while (**at != '\0') {
        const char *child = *at;
        *len = strcspn(child, " ");
        *at += *len + (child[*len] == ' ');
        if (journal_child_is_valid(child, *len))
            return child;
    }
    return NULL;
}
