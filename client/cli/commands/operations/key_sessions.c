/* SPDX-License-Identifier: MIT */
#include "key_sessions.h"

#include <inttypes.h>
#include <string.h>

struct walk {
    stint *s;
    const struct keyring *keys;
    json_t *locked; /* the sums of the values whose key is not in `keys` */
    int64_t n_sealed;
    struct stint_err err; /* why a value could not be encrypted */
};

static const char *text_of(const json_t *o, const char *name)
{
    return json_string_value(json_object_get(o, name));
}

static int64_t number_of(const json_t *o, const char *name)
{
    return json_integer_value(json_object_get(o, name));
}

void session_sum(json_t *key, void *sums)
{
    const char *limit = text_of(key, "session");
    char name[STINT_NAME_LEN + 1], both[2 * STINT_NAME_LEN + 8];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(limit, "/"), limit);
    snprintf(both, sizeof both, "%s in %s", name, text_of(key, "group_name"));
    json_t *sum = json_object_get(sums, both);
    if (!sum) {
        sum = json_new_object();
        json_put(sums, both, sum);
        json_put(sum, "session", json_of_text(name));
        json_put(sum, "group_name", json_of_text(text_of(key, "group_name")));
    }
    json_put(sum, "count", json_of_number(number_of(sum, "count") + 1));
    json_put(sum, "bytes",
             json_of_number(number_of(sum, "bytes") + number_of(key, "bytes")));
}

static bool is_locked(const struct walk *w, const json_t *key)
{
    int64_t id = number_of(key, "encryption_key");
    return id != 0 && !keyring_find(w->keys, id);
}

static void locked_note(json_t *key, void *arg)
{
    struct walk *w = arg;
    if (is_locked(w, key))
        session_sum(key, w->locked);
}

static void locked_print(const struct walk *w, bool json)
{
    static const char why[] = "encrypted with a key that STINT_KEY_FILE lacks";
    const char *name;
    json_t *sum;
    json_object_foreach (w->locked, name, sum) {
        json_put(sum, "locked", json_of_text(why));
        if (json)
            json_print(json_incref(sum));
        else
            printf("values of session %s: %" PRId64 " %s\n", name,
                   number_of(sum, "count"), why);
    }
}

int key_sessions_check(stint *s, const struct keyring *keys, bool json,
                       size_t *n_locked, struct stint_err *err)
{
    struct walk w = {.keys = keys, .locked = json_new_object()};
    int rc = stint_private_sessions(s, nullptr, nullptr, locked_note, &w, err);
    locked_print(&w, json);
    *n_locked += json_object_size(w.locked);
    json_decref(w.locked);
    return rc;
}

static void value_seal(json_t *key, void *arg)
{
    struct walk *w = arg;
    if (is_locked(w, key))
        session_sum(key, w->locked);
    else if (number_of(key, "encryption_key") != w->keys->at[0].id &&
             w->err.code == STINT_OK)
        w->n_sealed += !stint_private_seal_session(
            w->s, w->keys, text_of(key, "group_name"), text_of(key, "session"),
            &w->err);
}

int key_reencrypt_run(const struct common *common, const struct keyring *keys)
{
    int status = EXIT_DONE;
    struct stint_err err = {};
    struct walk w = {.s = common_open(common, &status), .keys = keys};
    if (!w.s)
        return status;
    w.locked = json_new_object();
    int rc =
        stint_private_sessions(w.s, nullptr, nullptr, value_seal, &w, &err);
    stint_close(w.s);
    locked_print(&w, common->json);
    printf(common->json ? "{\"encrypted\":%" PRId64 "}\n"
                        : "values of sessions encrypted anew: %" PRId64 "\n",
           w.n_sealed);
    status = rc || w.err.code             ? error_print(rc ? &err : &w.err)
             : json_object_size(w.locked) ? EXIT_FAILED
                                          : EXIT_DONE;
    json_decref(w.locked);
    return status;
}
