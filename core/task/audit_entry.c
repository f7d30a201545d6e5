/* SPDX-License-Identifier: MIT */
#include "audit_entry.h"

#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "public_json.h"

enum { ENTRY_MAX = 2048, VALUE_MAX = 200 }; /* bytes of JSON */

/* The login name survives sudo. A service or a container has none. */
static json_t *user_json(void)
{
    char text[4096];
    struct passwd room, *user = NULL;
    json_t *name = NULL;
    if (getlogin_r(text, sizeof(text)) == 0)
        name = json_string(text);
    else if (getpwuid_r(getuid(), &room, text, sizeof(text), &user) == 0 &&
             user)
        name = json_string(user->pw_name);
    return name != NULL ? name : json_sprintf("uid %ld", (long)getuid());
}

json_t *audit_entry_new(const char *method, const char *action,
                        const char *path, const char *group)
{
    char id[17], host[256] = "";
    uint64_t chance;
    if (getrandom(&chance, sizeof(chance), 0) != sizeof(chance) ||
        gethostname(host, sizeof(host) - 1))
        return NULL;
    snprintf(id, sizeof(id), "%016" PRIx64, chance);
    return json_pack("{s:s, s:o, s:s, s:s, s:s, s:{s:s, s:s*}, s:i, s:n, s:b}",
                     "id", id, "user", user_json(), "address", host, "method",
                     method, "path", path, "details", "action", action,
                     "group_name",
                     group != NULL && strcmp(group, "main") != 0 ? group : NULL,
                     "status", 200, "tasks", "continues", 0);
}

/* A thing that is created or deleted shows only the settings that say
 * something. */
static bool says_nothing(const json_t *v)
{
    return v == NULL || json_is_null(v) || json_is_false(v) ||
           (json_is_number(v) && json_number_value(v) == 0) ||
           (json_is_array(v) && json_array_size(v) == 0) ||
           (json_is_object(v) && json_object_size(v) == 0);
}

static json_t *value_shown(json_t *v, bool is_hidden)
{
    if (v == NULL)
        return json_null();
    if (is_hidden)
        return json_string(JSON_HIDDEN);
    return json_dumpb(v, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY) > VALUE_MAX
               ? json_string("(too long)")
               : json_incref(v);
}

void audit_entry_put_changes(json_t *entry, json_t *old, json_t *now,
                             bool (*hides)(const void *arg, const char *name),
                             const void *arg)
{
    const char *name;
    json_t *any;
    if (old == NULL || now == NULL ||
        json_object_set_new(entry, "changes", json_object()))
        return;
    json_t *shown = json_object_get(entry, "changes"), *names = json_object();
    json_object_update(names, now);
    json_object_update(names, old);
    json_object_foreach (names, name, any) {
        json_t *a = json_object_get(old, name), *b = json_object_get(now, name);
        if (a && b ? json_equal(a, b) : says_nothing(any))
            continue;
        const char *own = strchr(name, '/') ? strrchr(name, '/') + 1 : name;
        bool is_hidden = !strcmp(own, "args") || !strcmp(own, "vars") ||
                         (hides != NULL && hides(arg, own));
        json_object_set_new(shown, name,
                            json_pack("{s:o, s:o}", "old",
                                      value_shown(a, is_hidden), "new",
                                      value_shown(b, is_hidden)));
        if (json_dumpb(entry, NULL, 0, JSON_COMPACT) > ENTRY_MAX)
            json_object_del(shown, name);
    }
    if (json_object_size(shown) == 0)
        json_object_del(entry, "changes");
    json_decref(names);
}
