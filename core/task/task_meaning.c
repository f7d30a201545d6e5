/* SPDX-License-Identifier: MIT */
/* Reads what a stored task means, regardless of how its bytes are spelt or
 * encrypted. That serves to compare the task, and to make its unique key. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "keyed_digest.h"
#include "seal.h"
#include "task.h"
#include "unique_key.h"

enum { MEANING_DIGITS = 20 };

#define SEALED "{\"sealed\":" /* how encrypted JSON begins */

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

/* Returns the decrypted task, or NULL if it cannot be read or decrypted. errno
 * is then ENOMEM or 0. */
static json_t *plain_read(const char *text, size_t len)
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
    return o;
}

/* Does the same, but leaves out what is no part of the meaning. The limits are
 * left out because the rules compare them, in any order. */
static json_t *meaning_read(const char *text, size_t len)
{
    json_t *o = plain_read(text, len);
    json_object_del(o, "traceparent");
    json_object_del(o, "limits");
    return o;
}

/* Makes the digest as a unique key is made, with the whole task as the only
 * argument. It takes the function out of `meaning`. */
static int meaning_digest(char digest[static 41], json_t *meaning,
                          const char *function, struct stint_err *err)
{
    struct keyring keys;
    if (task_keys_load(&keys, err))
        return -1;
    json_object_del(meaning, "function");
    json_t *args = json_pack("[O]", meaning);
    int bad = args == NULL || unique_key_make(digest, function, args, NULL) ||
              (keys.n > 0 && keyed_digest(&keys, digest));
    json_decref(args);
    keyring_close(&keys);
    digest[MEANING_DIGITS] = '\0';
    return bad ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int member_is_equal(json_t *a, json_t *b, const char *name)
{
    json_t *one = json_object_get(a, name), *other = json_object_get(b, name);
    return one == other || values_are_equal(one, other);
}

int task_compare(struct task_comparison *c, const struct stint_task *t,
                 const char *stored, size_t len, struct stint_err *err)
{
    json_t *own = meaning_read(t->text, t->text_len);
    *c = (struct task_comparison){0};
    if (own == NULL)
        /* Its encryption key has gone since, so Redis compares the bytes. */
        return errno == ENOMEM ? err_set(err, STINT_NOMEM, "out of memory") : 0;
    json_t *other = stored != NULL ? meaning_read(stored, len) : NULL;
    int is_short_of_memory = stored != NULL && other == NULL && errno == ENOMEM;
    c->is_same = other != NULL && values_are_equal(own, other);
    c->has_other_work = !member_is_equal(own, other, "function") ||
                        !member_is_equal(own, other, "args") ||
                        !member_is_equal(own, other, "vars");
    int rc = is_short_of_memory
                 ? err_set(err, STINT_NOMEM, "out of memory")
                 : meaning_digest(c->meaning, own, t->function, err);
    json_decref(own);
    json_decref(other);
    return rc;
}

int task_adopt_stored(struct stint_task *t, const char *stored, size_t len,
                      struct stint_err *err)
{
    size_t name_len;
    const char *json = task_text_split(stored, len, &name_len);
    if (json == NULL || strncmp(json, SEALED, strlen(SEALED)) != 0 ||
        strcmp(stored, t->text) == 0)
        return 0;
    json_t *own = plain_read(t->text, t->text_len);
    json_t *other = own != NULL ? plain_read(stored, len) : NULL;
    int is_short_of_memory = other == NULL && errno == ENOMEM;
    int is_same = other != NULL && json_equal(own, other);
    json_decref(own);
    json_decref(other);
    char *copy = is_same ? strndup(stored, len) : NULL;
    if (is_short_of_memory || (is_same && copy == NULL))
        return err_set(err, STINT_NOMEM, "out of memory");
    if (!is_same)
        return 0;
    free(t->text);
    t->text = copy;
    t->text_len = len;
    return 1;
}

/* Makes the unique key as a client without encryption does. Returns -1 without
 * memory. */
static int key_make(char key[static 41], char former[static 41],
                    const char *text)
{
    json_t *o = meaning_read(text, strlen(text));
    int rc = o == NULL
                 ? -1
                 : unique_keys_make(
                       key, former,
                       json_string_value(json_object_get(o, "function")),
                       json_object_get(o, "args"), json_object_get(o, "vars"));
    json_decref(o);
    return rc;
}

static int is_either(const char *old, const char *a, const char *b)
{
    return strncmp(old, a, strlen(a)) == 0 || strncmp(old, b, strlen(b)) == 0;
}

int unique_key_follow(char key[static 41], const char *old, const char *before,
                      const char *after, struct stint_err *err)
{
    char made[41], former[41], unused[41];
    struct keyring keys;
    if (strcspn(old, " ") != sizeof(made) - 1)
        return 0;
    if (task_keys_load(&keys, err))
        return -1;
    int bad = key_make(made, former, before) || key_make(key, unused, after);
    if (!bad && keys.n > 0 && !is_either(old, made, former))
        bad = keyed_digest(&keys, made) || keyed_digest(&keys, former) ||
              keyed_digest(&keys, key);
    keyring_close(&keys);
    if (bad)
        return err_set(err, STINT_NOMEM, "out of memory");
    return is_either(old, made, former);
}
