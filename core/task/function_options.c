/* SPDX-License-Identifier: MIT */
#include "function_options.h"

#include <string.h>

#include "err.h"
#include "names/key_text.h"
#include "task.h"
#include "task_encode.h"

bool function_option_is_known(const char *name)
{
    const struct field *d = task_field_find(name);
    return d != NULL && d->is_inherited;
}

int function_options_add(json_t **options, const json_t *settings,
                         struct stint_err *err)
{
    struct task_fields f;
    struct stint_errors errors;
    const char *name;
    json_t *v, *all = json_pack("{s:s}", "function", "f");
    int bad = all == NULL || (*options && json_object_update(all, *options));
    json_object_foreach ((json_t *)(uintptr_t)settings, name, v)
        if (!bad && function_option_is_known(name))
            bad = json_object_set(all, name, v);
    errors.n = 0;
    if (bad || task_fields_read(&f, all, &errors) || errors.n > 0) {
        json_decref(all);
        return errors.n > 0 ? err_set(err, STINT_INVALID, "%s: %s",
                                      errors.at[0].field, errors.at[0].text)
                            : err_set(err, STINT_NOMEM, "out of memory");
    }
    json_decref(*options);
    *options = all;
    return 0;
}

char *function_options_rules(json_t *options)
{
    char text[RULES_CAP], key[KEY_STORED_CAP];
    struct rules r = {text, 0, sizeof(text)};
    struct stint_errors errors;
    struct task_fields f;
    *text = *key = '\0';
    errors.n = 0;
    if (options == NULL)
        return strdup("");
    if (task_fields_read(&f, options, &errors))
        return NULL;
    if (f.unique != NULL && *f.unique != '\0')
        key_unique_encode(key, f.unique);
    f.unique = f.unique != NULL || f.unique_for_ms > 0 ? key : NULL;
    /* The period is only the delay of a retry that names none. */
    if (f.retry_delay_ms >= 0)
        f.is_named[task_field_find("period") - option_table] = false;
    rules_add_options(&r, &f);
    return strdup(text);
}
