/* SPDX-License-Identifier: MIT */
/* Returns an own id in the part of a key. This needs no Redis. */
#include "api.h"
#include "api_json.h"

int api_id_for(stint *s, struct http_call *c, struct stint_err *err)
{
    (void)s;
    char made[STINT_ID_LEN + 1];
    const char *id = call_query(c, "id"), *key = call_query(c, "key");
    if (id == NULL || key == NULL) {
        input_refuse(c, id == NULL ? "id" : "key", "is required");
        return 0;
    }
    if (stint_id_for(made, id, key, err))
        return -1;
    json_t *answer = json_new_object();
    json_put(answer, "id", json_of_text(made));
    call_json(c, 200, answer);
    return 0;
}
