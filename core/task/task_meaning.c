/* SPDX-License-Identifier: MIT */
/* What a stored task means, whatever its bytes: to compare it, and to make its
 * unique key. */
#include <errno.h>
#include <string.h>

#include "err.h"
#include "keyed_digest.h"
#include "seal.h"
#include "task.h"
#include "unique_key.h"

/* As json_equal, but 1 equals 1.0: JavaScript writes both as 1. The depth is
 * bounded by that of the parser. */
static int values_are_equal(json_t *a,
                            json_t *b) /* NOLINT(misc-no-recursion) */
{
    const char *name;
    size_t i;
    json_t *v;
    if (json_is_number(a) && json_is_number(b) &&
        json_typeof(a) != json_typeof(b))
        return json_number_value(a) == json_number_value(b);
    if (json_is_array(a) && json_is_array(b)) {
        json_array_foreach (a, i, v)
            if (!values_are_equal(v, json_array_get(b, i)))
                return 0;
        return json_array_size(a) == json_array_size(b);
    }
    if (json_is_object(a) && json_is_object(b)) {
        json_object_foreach (a, name, v)
            if (!values_are_equal(v, json_object_get(b, name)))
                return 0;
        return json_object_size(a) == json_object_size(b);
    }
    return json_equal(a, b);
}

/* NULL: it cannot be read, or decrypted; errno is ENOMEM or 0. The rules compare
 * the limits, in whatever order. */
static json_t *meaning_read(const char *text, size_t len)
{
    char why[KEYRING_WHY];
    json_t *o = task_text_load(text, len);
    const char *function = json_string_value(json_object_get(o, "function"));
    if (o != NULL && seal_open(NULL, function, o, why)) {
        int error = errno;
        json_decref(o);
        errno = error;
        return NULL;
    }
    json_object_del(o, "traceparent");
    json_object_del(o, "limits");
    return o;
}

int task_means_same(const char *a, size_t a_len, const char *b, size_t b_len)
{
    if (a_len == b_len && memcmp(a, b, a_len) == 0)
        return 1;
    json_t *one = meaning_read(a, a_len);
    json_t *other = one != NULL ? meaning_read(b, b_len) : NULL;
    int rc = other != NULL     ? values_are_equal(one, other)
             : errno == ENOMEM ? -1
                               : 0;
    json_decref(one);
    json_decref(other);
    return rc;
}

/* The key as a client without encryption makes it. -1: out of memory. */
static int key_make(char key[static 41], const char *text)
{
    json_t *o = meaning_read(text, strlen(text));
    int rc = o == NULL
                 ? -1
                 : unique_key_make(
                       key, json_string_value(json_object_get(o, "function")),
                       json_object_get(o, "args"), json_object_get(o, "vars"));
    json_decref(o);
    return rc;
}

int unique_key_follow(char key[static 41], const char *old, const char *before,
                      const char *after, struct stint_err *err)
{
    char made[41];
    struct keyring keys;
    if (strcspn(old, " ") != sizeof(made) - 1)
        return 0;
    if (task_keys_load(&keys, err))
        return -1;
    int bad = key_make(made, before) || key_make(key, after);
    if (!bad && keys.n > 0 && strncmp(old, made, sizeof(made) - 1) != 0)
        bad = keyed_digest(&keys, made) || keyed_digest(&keys, key);
    keyring_close(&keys);
    if (bad)
        return err_set(err, STINT_NOMEM, "out of memory");
    return strncmp(old, made, sizeof(made) - 1) == 0;
}
