/* SPDX-License-Identifier: MIT */
/* Limits of a group: how many tasks that name one may run, start and wait. */
#include <string.h>

#include "api.h"
#include "groups/limit_origin.h"
#include "task/limit_settings.h"
#include "task/public_json.h"
#include "text/json_build.h"

enum { LIMITS_SHOWN = 1000 };

static int limit_add(const struct stint_limit *t, void *arg)
{
    json_add(arg, limit_json(t));
    return json_array_size(arg) >= LIMITS_SHOWN;
}

static int limits_answer(stint *s, struct http_call *c, const char *limit,
                         const struct limit_origin *origin,
                         struct stint_err *err)
{
    json_t *o = json_new_object(), *limits = json_new_array();
    json_put(o, "limits", limits);
    if (stint_limits(s, call_segment(c, "group"), limit, limit_add, limits,
                     err)) {
        json_decref(o);
        return -1;
    }
    if (origin != NULL)
        json_put(
            o, "origin",
            json_pack("{s:b, s:b, s:b, s:b}", "declared", origin->is_declared,
                      "own_hold", origin->has_own_hold, "name_held",
                      origin->is_name_held, "session", origin->is_session));
    call_json(c, 200, o);
    return 0;
}

int api_limits(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *limit = call_query(c, "limit");
    struct limit_origin origin;
    int with_origin = 0;
    if (!query_flag(c, "origin", &with_origin))
        return 0;
    if (with_origin && limit == NULL)
        return input_refuse(c, "limit", "is required with origin"), 0;
    if (with_origin && stint_private_limit_origin(s, call_segment(c, "group"),
                                                  limit, &origin, err))
        return -1;
    return limits_answer(s, c, limit, with_origin ? &origin : NULL, err);
}

int api_limit_set(stint *s, struct http_call *c, struct stint_err *err)
{
    struct stint_limit_options o = STINT_LIMIT_OPTIONS_INIT;
    const json_t *body = call_body(c);
    const char *limit = NULL, *why;
    if (!member_text(c, body, "limit", &limit))
        return 0;
    const char *wrong = limit_settings_read(body, &o, &why);
    if (wrong != NULL)
        return input_refuse(c, wrong, "%s", why), 0;
    if (limit == NULL)
        return input_refuse(c, "limit", "is required"), 0;
    if (stint_set_limit(s, call_segment(c, "group"), limit, &o, err))
        return -1;
    return limits_answer(s, c, limit, NULL, err);
}

int api_limit_delete(stint *s, struct http_call *c, struct stint_err *err)
{
    const char *limit = call_query(c, "limit");
    if (limit == NULL)
        return input_refuse(c, "limit", "is required"), 0;
    if (stint_set_limit(s, call_segment(c, "group"), limit, NULL, err))
        return -1;
    return limits_answer(s, c, limit, NULL, err);
}

static int pause_answer(stint *s, struct http_call *c, bool pauses,
                        struct stint_err *err)
{
    const char *group = call_segment(c, "group"), *limit = NULL;
    if (!member_text(c, call_body(c), "limit", &limit))
        return 0;
    if (limit == NULL)
        return input_refuse(c, "limit", "is required"), 0;
    if (pauses ? stint_pause_limit(s, group, limit, err)
               : stint_resume_limit(s, group, limit, err))
        return -1;
    return limits_answer(s, c, limit, NULL, err);
}

int api_limit_pause(stint *s, struct http_call *c, struct stint_err *err)
{
    return pause_answer(s, c, true, err);
}

int api_limit_resume(stint *s, struct http_call *c, struct stint_err *err)
{
    return pause_answer(s, c, false, err);
}
