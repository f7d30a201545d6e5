/* SPDX-License-Identifier: MIT */
#include "cors.h"

#include <strings.h>

#include "http_call.h"

void cors_check(struct http_call *c)
{
    const struct config_words *origins = &c->server->config.origins;
    const char *origin = call_input(c, "Origin");
    if (origins->n > 0)
        call_header(c, "Vary", "Origin");
    for (size_t i = 0; i < origins->n; i++)
        c->is_named_origin |= strcasecmp(origins->at[i], origin) == 0;
    if (!c->is_named_origin)
        return;
    call_header(c, "Access-Control-Allow-Origin", origin);
    call_header(c, "Access-Control-Expose-Headers",
                "Age, Location, Retry-After, Stint-Warning");
    if (evhttp_request_get_command(c->req) != EVHTTP_REQ_OPTIONS ||
        *call_input(c, "Access-Control-Request-Method") == '\0')
        return;
    call_header(c, "Access-Control-Allow-Methods",
                "GET, POST, PUT, PATCH, DELETE");
    call_header(c, "Access-Control-Allow-Headers",
                "Authorization, Content-Type, Last-Event-ID, Cache-Control");
    call_header(c, "Access-Control-Max-Age", "600");
    call_bytes(c, 204, "", "", 0);
}
