/* SPDX-License-Identifier: MIT */
/* GET /healthz, and GET /api/v1: version, user, role and CSRF token. */
#include "handle.h"

#include "admit.h"
#include "http_call.h"
#include "text/json_build.h"
#include "text/time_text.h"
#include "time/clock.h"

int handle_healthz(stint *s, struct http_call *c, struct stint_err *err)
{
    static const char text[] = "ok\n";
    (void)s, (void)err;
    call_bytes(c, 200, "text/plain; charset=utf-8", text, sizeof(text) - 1);
    return 0;
}

int handle_root(stint *s, struct http_call *c, struct stint_err *err)
{
    static const char *const searches[] = {"text", "error"};
    char now[TIME_TEXT_LEN];
    (void)s, (void)err;
    json_t *barred = json_array();
    for (size_t i = 0; i < sizeof(searches) / sizeof(*searches); i++)
        if (admit_bars_filter(c, searches[i]))
            json_array_append_new(barred, json_string(searches[i]));
    json_t *about = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:o}", "name", "stint", "version",
        stint_version(), "namespace", call_namespace(c), "user", call_user(c),
        "role", role_name(call_role(c)), "csrf", call_csrf(c), "now",
        time_text_write(clock_wall_ms(), now), "barred_filters", barred);
    if (hide_touches_results(&c->server->hide))
        json_put(about, "hides_results", json_true());
    call_json(c, 200, about);
    return 0;
}
