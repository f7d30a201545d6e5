/* SPDX-License-Identifier: MIT */
/* The values of sessions. Each is called "result", so that --hide finds it. */
#include <stdio.h>

#include "api.h"
#include "groups/sessions.h"
#include "text/json_build.h"

static void key_add(json_t *key, void *all)
{
    json_add(all, json_incref(key));
}

int api_sessions(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *given = call_query(c, "cursor");
    char cursor[SESSION_CURSOR_CAP];
    snprintf(cursor, sizeof(cursor), "%s", given != nullptr ? given : "");
    json_t *o = json_new_object(), *all = json_new_array();
    json_put(o, "sessions", all);
    if (stint_private_sessions_page(s, call_segment(c, "group"),
                                    call_query(c, "name"), cursor, key_add, all,
                                    err)) {
        json_decref(o);
        return -1;
    }
    json_put(o, "cursor", json_of_text(*cursor != '\0' ? cursor : nullptr));
    call_json(c, 200, o);
    return 0;
}

int api_session(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *limit = call_query(c, "limit");
    if (limit == nullptr)
        return input_refuse(c, "limit", "is required"), 0;
    json_t *o = stint_private_session(s, call_segment(c, "group"), limit, err);
    if (o == nullptr)
        return -1;
    call_json(c, 200, o);
    return 0;
}

int api_session_delete(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *group = call_segment(c, "group");
    const char *limit = call_query(c, "limit");
    if (limit == nullptr)
        return input_refuse(c, "limit", "is required"), 0;
    /* A misspelt name or group must not look like a deletion. */
    json_t *was = stint_private_session(s, group, limit, err);
    int had = was ? stint_private_delete_session(s, group, limit, err) : -1;
    json_decref(was);
    if (had < 0)
        return -1;
    json_t *o = json_new_object();
    json_put(o, "deleted", json_boolean(had));
    call_json(c, 200, o);
    return 0;
}
