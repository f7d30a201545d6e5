/* SPDX-License-Identifier: MIT */
#include "unused.h"

#include <string.h>

#include "text/word_distance.h"

enum { FUNCTIONS_NOTED = 1000, FUNCTIONS_SHOWN = 10 };

/* ---- Groups ------------------------------------------------------------- */

struct nearest {
    struct word_nearest names;
    int64_t n_own;
    bool is_used;
};

static bool is_used(const struct stint_stats *t, int64_t n_own)
{
    int64_t n = t->queued + t->unknown + t->disabled + t->assigned +
                t->running + t->waiting + t->broadcasts + t->completed +
                t->failed + t->timeout + t->stopped + t->expired;
    return t->workers > 0 || t->parts > 1 || n > n_own;
}

static int own_look(const struct stint_stats *t, void *arg)
{
    struct nearest *n = arg;
    n->is_used = is_used(t, n->n_own);
    return 0;
}

static int other_look(const struct stint_stats *t, void *arg)
{
    struct nearest *n = arg;
    if (strcmp(n->names.word, t->group) != 0 && is_used(t, 0))
        word_offer(&n->names, t->group, strlen(t->group));
    return 0;
}

void unused_group_warn(stint *s, const char *group, int64_t n_own)
{
    struct nearest n = {{.word = group}, n_own, false};
    if (!strcmp(group, "main") || stint_stats(s, group, own_look, &n, NULL) ||
        n.is_used)
        return;
    word_offer(&n.names, "main", strlen("main"));
    if (stint_stats(s, NULL, other_look, &n, NULL) || n.names.best[0] == '\0')
        message("warning: nobody has used the group %s before", group);
    else
        message("warning: nobody has used the group %s before; the nearest "
                "one is %s",
                group, n.names.best);
}

/* ---- Functions ---------------------------------------------------------- */

/* The key is "GROUP FUNCTION", and the value the first line that names it. */
void function_note(json_t *functions, const char *group, const char *function,
                   size_t line)
{
    char key[2 * STINT_NAME_LEN + 2];
    snprintf(key, sizeof key, "%s %s", group, function);
    if (json_object_size(functions) < FUNCTIONS_NOTED &&
        !json_object_get(functions, key))
        json_object_set_new(functions, key, json_integer((json_int_t)line));
}

static bool list_has(const char *list, const char *name, size_t len)
{
    while (*list) {
        size_t n = strcspn(list, ",");
        if (n == len && !memcmp(list, name, n))
            return true;
        list += n + (list[n] == ',');
    }
    return false;
}

static int known_forget(const struct stint_worker_status *w, void *arg)
{
    json_t *functions = arg, *line;
    const char *key;
    void *next;
    if (!strcmp(w->status, "DEAD"))
        return 0;
    json_object_foreach_safe (functions, next, key, line) {
        size_t n = strcspn(key, " ");
        if (list_has(w->groups, key, n) &&
            list_has(w->functions, key + n + 1, strlen(key + n + 1)))
            json_object_del(functions, key);
    }
    return 0;
}

void unknown_functions_warn(stint *s, json_t *functions, const char *file)
{
    const char *key;
    json_t *line;
    size_t shown = 0;
    if (!json_object_size(functions) ||
        stint_workers(s, known_forget, functions, NULL))
        return;
    json_object_foreach (functions, key, line) {
        int n = (int)strcspn(key, " ");
        if (shown++ < FUNCTIONS_SHOWN)
            message("%s:%" JSON_INTEGER_FORMAT ": warning: no live worker of "
                    "the group %.*s knows the function %s",
                    file, json_integer_value(line), n, key, key + n + 1);
    }
    if (shown > FUNCTIONS_SHOWN)
        message("%s: warning: the same holds for %zu more functions", file,
                shown - FUNCTIONS_SHOWN);
}
