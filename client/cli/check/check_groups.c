/* SPDX-License-Identifier: MIT */
#include "check_groups.h"

#include <jansson.h>

/* Adds the names in a JSON list. A group that is there keeps its value. */
static void names_add(json_t *groups, const json_t *names, bool is_served)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (name != NULL && json_object_get(groups, name) == NULL)
            json_put(groups, name, json_boolean(is_served));
    }
}

/* The first list that names groups counts, as it does for a worker. */
static void served_add(json_t *groups, const json_t *source)
{
    if (json_object_size(groups) == 0)
        names_add(groups, json_object_get(source, "groups"), true);
}

static void usual_add(const struct check *c, json_t *groups,
                      const json_t *django, const json_t *config)
{
    served_add(groups, django);
    served_add(groups, config);
    for (size_t i = 0; i < c->n_children; i++)
        served_add(groups, c->children[i].hello);
    if (json_object_get(groups, "main") == NULL)
        json_put(groups, "main", json_boolean(json_object_size(groups) == 0));
    for (size_t i = 0; i < c->n_children; i++)
        names_add(groups, json_object_get(c->children[i].hello, "named_groups"),
                  false);
}

void check_groups_choose(struct check *c, const struct words *given,
                         const json_t *django, const json_t *config)
{
    struct words names = {0};
    words_split(given, &names);
    usual_add(c, names.n == 0 ? c->groups : c->left_out, django, config);
    for (size_t i = 0; i < names.n; i++) {
        json_put(c->groups, names.at[i], json_true());
        json_object_del(c->left_out, names.at[i]);
    }
    words_free_copies(&names);
}

/* A stint_stats_fn. */
static int known_add(const struct stint_stats *t, void *arg)
{
    json_array_append_new(arg, json_of_text(t->group));
    return 0;
}

int check_groups_find_others(const struct check *c, json_t *others,
                             struct stint_err *err)
{
    int rc = stint_stats(c->s, NULL, known_add, others, err);
    for (size_t i = 0; i < json_array_size(others); i++)
        if (json_object_get(c->groups,
                            json_string_value(json_array_get(others, i)))) {
            json_array_clear(others);
            return 0; /* It does not matter if another group is away. */
        }
    return rc != 0 ? -1 : 0;
}
