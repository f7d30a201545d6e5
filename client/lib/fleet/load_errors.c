/* SPDX-License-Identifier: MIT */
#include "load_errors.h"

#include <jansson.h>

#include "text/json_text.h"

enum { FIRST_ROW = 4, ROW = 3 };

int load_errors_each(struct stint *s, load_error_fn fn, void *arg,
                     struct stint_err *err)
{
    size_t len;
    struct redisReply *r = client_fleet(s, "unloaded", "", err);
    if (r == NULL)
        return -1;
    for (size_t i = FIRST_ROW; i + ROW <= reply_n(r); i += ROW) {
        const char *text = reply_str(r, i + 2, &len);
        json_t *record = json_read(text, len, 0, NULL);
        const struct load_error e = {
            .release = stint_release_of(reply_str(r, i, &len)),
            .shown = json_string_value(json_object_get(record, "name")),
            .text = json_string_value(json_object_get(record, "load_error")),
            .groups = json_object_get(record, "groups"),
            .at_ms = reply_i64(r, i + 1),
            .is_deserted = json_is_true(json_object_get(record, "deserted"))};
        if (e.text != NULL)
            fn(&e, arg);
        json_decref(record);
    }
    client_reply_free(r);
    return 0;
}
