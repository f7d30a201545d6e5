/* SPDX-License-Identifier: MIT */
/* Reads what a stored task means, regardless of how its bytes are spelt or
 * encrypted. That serves to compare the task, and to make its unique key. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "keyed_digest.h"
#include "names/key_text.h"
#include "redis/part.h"
#include "seal.h"
#include "task.h"
#include "unique_key.h"

enum { MEANING_DIGITS = 20 };

#define SEALED "{\"sealed\":" /* how encrypted JSON begins */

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

/* The digests are made as unique keys are. For the meaning, the whole task is the
 * only argument. */
int task_digests_make(struct task_digests *d, const char *text, size_t len,
                      struct stint_err *err)
{
    char function[STINT_NAME_LEN + 1], unused[41];
    struct keyring keys;
    *d = (struct task_digests){0};
    if (len == 0)
        return 0;
    json_t *o = meaning_read(text, len);
    if (o == NULL)
        return errno == ENOMEM ? err_set(err, STINT_NOMEM, "out of memory") : 0;
    if (task_keys_load(&keys, err)) {
        json_decref(o);
        return -1;
    }
    snprintf(function, sizeof(function), "%.*s", (int)strcspn(text, " "), text);
    json_object_del(o, "function");
    json_t *whole = json_pack("[O]", o);
    int bad =
        whole == NULL ||
        unique_keys_make(d->meaning, unused, function, whole, NULL) ||
        unique_keys_make(d->work, unused, function, json_object_get(o, "args"),
                         json_object_get(o, "vars")) ||
        (keys.n > 0 &&
         (keyed_digest(&keys, d->meaning) || keyed_digest(&keys, d->work)));
    json_decref(whole);
    json_decref(o);
    keyring_close(&keys);
    d->meaning[MEANING_DIGITS] = d->work[MEANING_DIGITS] = '\0';
    return bad ? err_set(err, STINT_NOMEM, "out of memory") : 0;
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
    if (old[strcspn(old, " @")] == '@') /* after the task's customer */
        old += strcspn(old, "@") + 1;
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

static int default_key_make(char key[static 41], const char *text,
                            struct stint_err *err)
{
    char unused[41];
    struct keyring keys;
    if (task_keys_load(&keys, err))
        return -1;
    int bad = key_make(key, unused, text) || keyed_digest(&keys, key);
    keyring_close(&keys);
    return bad ? err_set(err, STINT_SYSTEM,
                         "unique: the task's arguments cannot be read")
               : 0;
}

int task_inherit_unique(struct stint_task *t, const char *rules, int parts,
                        struct stint_err *err)
{
    char key[KEY_STORED_CAP];
    const char *named = rules + strcspn(rules, "=");
    named += *named == '=';
    size_t len = strcspn(named, " ");
    snprintf(key, sizeof(key), "%.*s", (int)len, named);
    if (len == 0 && default_key_make(key, t->text, err))
        return -1;
    size_t cap = strlen(t->rules) + strlen(key) + strlen(rules) + 10;
    char *all = malloc(cap);
    if (all == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    snprintf(all, cap, "%s%sunique=%s%s", t->rules, *t->rules ? " " : "", key,
             named + len);
    free(t->rules);
    t->rules = all;
    if (t->has_made_id && parts > 1)
        part_id_join(t->id, key);
    return 0;
}
