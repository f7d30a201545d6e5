/* SPDX-License-Identifier: MIT */
#include "step_value.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "seal.h"
#include "text/json_text.h"

static const struct {
    const char *member, *name;
    size_t bytes_max;
} kinds[] = {[STEP_STATE] = {"state", "the state", STATE_BYTES_MAX},
             [STEP_SIGNAL] = {"signal", "the signal's data", SIGNAL_BYTES_MAX},
             [STEP_EMITTED] = {"value", "the value", VALUE_BYTES_MAX}};

static json_t *value_read(enum step_value kind, const char *json, size_t len,
                          struct stint_err *err)
{
    json_error_t why;
    json_t *v =
        json_read(json, len, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &why);
    if (v == NULL && errno == ENOMEM)
        err_set(err, STINT_NOMEM, "out of memory");
    else if (v == NULL)
        err_set(err, STINT_INVALID, "%s %s", kinds[kind].name,
                json_fault(&why));
    return v;
}

int step_value_check(enum step_value kind, const char *json, size_t len,
                     struct stint_err *err)
{
    if (len > kinds[kind].bytes_max)
        return err_set(err, STINT_TOO_BIG, "%s is larger than %zu bytes",
                       kinds[kind].name, kinds[kind].bytes_max);
    json_t *v = value_read(kind, json, len, err);
    if (v == NULL)
        return -1;
    int is_deep = json_is_deeper(v, JSON_DEPTH_MAX), is_null = json_is_null(v);
    json_decref(v);
    if (is_null && kind == STEP_SIGNAL)
        return err_set(err, STINT_INVALID,
                       "the signal's data must not be null, which tells a run "
                       "that no signal came");
    if (is_deep)
        return err_set(err, STINT_INVALID, "%s is nested deeper than %d",
                       kinds[kind].name, JSON_DEPTH_MAX);
    return 0;
}

char *step_value_encode(const struct keyring *k, enum step_value kind,
                        const char *id, const char *json, size_t len)
{
    size_t cap = sizeof("{\"\":}") + strlen(kinds[kind].member) + len;
    char *text = malloc(cap);
    if (text == NULL)
        return NULL;
    snprintf(text, cap, "{\"%s\":%.*s}", kinds[kind].member, (int)len, json);
    if (k->n == 0)
        return text;
    json_t *sealed = seal_make(k, "", id, text);
    free(text);
    text = sealed != NULL ? json_write(sealed, JSON_COMPACT) : NULL;
    json_decref(sealed);
    return text;
}

char *step_value_of_step(const char *state, size_t len, const char *step,
                         size_t step_len)
{
    size_t cap = len + sizeof(",\"saver\":") + step_len;
    char *text = malloc(cap);
    if (text != NULL)
        snprintf(text, cap, "%.*s,\"saver\":%.*s", (int)len, state,
                 (int)step_len, step);
    return text;
}

/* Returns -1 if memory has run out. */
static int member_copy(json_t *to, const json_t *from, const char *member)
{
    json_t *value = json_object_get(from, member);
    return value != NULL ? json_object_set(to, member, value) : 0;
}

int step_value_decode(const struct keyring *k, enum step_value kind,
                      const char *text, json_t *to, struct stint_err *err)
{
    const char *member = kinds[kind].member, *name = kinds[kind].name;
    char why[KEYRING_WHY];
    int rc = 0;
    json_t *o = value_read(kind, text, strlen(text), err);
    if (o == NULL)
        return -1;
    if (seal_open(k, "", o, why) < 0)
        rc = err_set(err, errno == ENOMEM ? STINT_NOMEM : STINT_INVALID,
                     "%s: %s", name, why);
    else if (json_object_get(o, member) == NULL)
        rc = err_set(err, STINT_INVALID, "%s has no member \"%s\"", name,
                     member);
    else if (member_copy(to, o, member) < 0 || member_copy(to, o, "saver") < 0)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    json_decref(o);
    return rc;
}
