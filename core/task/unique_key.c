/* SPDX-License-Identifier: MIT */
#include "unique_key.h"

#include <stdlib.h>
#include <string.h>

#include "text/json_text.h"
#include "text/sha1.h"

int unique_key_make(char key[static 41], const char *function, json_t *args,
                    json_t *vars)
{
    json_t *all = json_array();
    char *text = NULL;
    if (json_array_append_new(all, json_string(function)) == 0 &&
        json_array_append_new(all, args ? json_incref(args) : json_array()) ==
            0 &&
        json_array_append_new(all, vars ? json_incref(vars) : json_object()) ==
            0)
        text = json_write(all, JSON_COMPACT | JSON_SORT_KEYS);
    json_decref(all);
    if (text == NULL)
        return -1;
    sha1_hex(text, strlen(text), key);
    free(text);
    return 0;
}

static int is_whole_real(const json_t *v)
{
    const double most = 9007199254740992.0; /* 2^53 */
    double x = json_real_value(v);
    return json_is_real(v) && x > -most && x < most &&
           !((double)(json_int_t)x < x) && !((double)(json_int_t)x > x);
}

static int has_whole_real(json_t *v)
{
    const char *name;
    size_t i;
    json_t *one;
    json_array_foreach (v, i, one)
        if (has_whole_real(one))
            return 1;
    json_object_foreach (v, name, one)
        if (has_whole_real(one))
            return 1;
    return is_whole_real(v);
}

/* Returns a copy in which whole reals are integers, or NULL without memory. */
static json_t *wholes_copy(json_t *v)
{
    const char *name;
    size_t i;
    json_t *one;
    if (is_whole_real(v))
        return json_integer((json_int_t)json_real_value(v));
    int bad = 0;
    json_t *copy = json_is_array(v)    ? json_array()
                   : json_is_object(v) ? json_object()
                                       : json_incref(v);
    json_array_foreach (v, i, one)
        bad |= json_array_append_new(copy, wholes_copy(one));
    json_object_foreach (v, name, one)
        bad |= json_object_set_new(copy, name, wholes_copy(one));
    if (bad)
        json_decref(copy);
    return bad ? NULL : copy;
}

int unique_keys_make(char key[static 41], char former[static 41],
                     const char *function, json_t *args, json_t *vars)
{
    if (unique_key_make(former, function, args, vars))
        return -1;
    memcpy(key, former, 41);
    if (!has_whole_real(args) && !has_whole_real(vars))
        return 0;
    json_t *a = wholes_copy(args), *v = wholes_copy(vars);
    int bad = (args != NULL && a == NULL) || (vars != NULL && v == NULL) ||
              unique_key_make(key, function, a, v);
    json_decref(a);
    json_decref(v);
    return -bad;
}
