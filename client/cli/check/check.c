/* SPDX-License-Identifier: MIT */
#include "check.h"

#include <jansson.h>
#include <string.h>

bool check_ignores(const struct check *c, const char *function, const char *ref)
{
    for (size_t i = 0; i < c->ignored.n; i++) {
        const char *word = c->ignored.at[i];
        if (strcmp(word, function) == 0 || strcmp(word, ref) == 0 ||
            strcmp(word, strchr(ref, '/') + 1) == 0)
            return true;
    }
    return false;
}

struct check_child *check_child_of(struct check *c, const char *function)
{
    const json_t *index = json_object_get(c->functions, function);
    return json_is_integer(index) ? &c->children[json_integer_value(index)]
                                  : NULL;
}
