/* SPDX-License-Identifier: MIT */
/* Takes a request through all checks to its handler. A check that fails answers
 * the request, and nothing further runs. Handlers that need Redis run in a
 * fiber of stint_async_call, so that the loop goes on. The answer is sent when
 * the handler has returned. */
#include <errno.h>
#include <event2/buffer.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "admit.h"
#include "api/api.h"
#include "audit.h"
#include "change/change_named.h"
#include "cors.h"
#include "handle.h"
#include "http/answer.h"
#include "http/assets.h"
#include "http_call.h"
#include "routes.h"
#include "text/json_text.h"
#include "text/text_file.h"
#include "text/word_distance.h"
#include "time/clock.h"

/* ---- Running ------------------------------------------------------------- */

static int request_work(stint *s, void *arg, struct stint_err *err)
{
    struct http_call *c = arg;
    c->redis = s;
    stint_private_action_key(
        s, json_string_value(json_object_get(c->body, "key")));
    int rc = audit_wants(c) ? audit_run(s, c, err) : c->route->run(s, c, err);
    stint_private_action_key(s, NULL);
    c->redis = NULL;
    return rc;
}

/* Logs the request, unless its client has left. */
static void request_say(struct http_call *c, int status)
{
    char path[CALL_PATH_LEN + 1];
    if (c->req == NULL)
        return;
    call_path(c, path);
    server_say(c->server, STINT_LOG_DEBUG, "request",
               log_text("method", c->conn->parsed.method),
               log_text("path", path), log_n("status", status),
               log_n("ms", clock_mono_ms() - c->began_mono_ms),
               log_text("user", c->user));
}

static void request_finish(struct http_call *c)
{
    request_say(c, c->status);
    call_send(c);
    call_free(c);
}

static void request_run(struct http_call *c);

static void request_done(int rc, const struct stint_err *err, void *arg)
{
    struct http_call *c = arg;
    const char *word;
    c->running = NULL;
    if (rc < 0 && c->status == 0) {
        int status = answer_status(err->code, &word);
        call_problem(c, status, word, err->text, NULL);
        if (status == 500)
            server_say(c->server, STINT_LOG_ERROR, "call",
                       log_text("path", c->route->path),
                       log_text("error", err->text));
    } else if (c->status == 0) {
        call_problem(c, 500, "internal", "there was no answer", NULL);
    }
    shared_done(&c->server->shared, c, clock_mono_ms(), request_finish,
                request_run);
    request_finish(c);
}

void call_resume(struct http_call *c)
{
    request_done(0, NULL, c);
}

static void request_run(struct http_call *c)
{
    struct stint_err err = {0};
    if (c->route->flags & ROUTE_STREAM) {
        /* Log it now, because a stream lasts until one side closes it. */
        request_say(c, 200);
        stream_open(&c->server->streams, c);
        return;
    }
    if (c->route->flags & ROUTE_INLINE) {
        int rc = c->route->run(NULL, c, &err);
        if (!c->waits)
            request_done(rc, &err, c);
        return;
    }
    enum shared_way way = shared_ask(&c->server->shared, c, clock_mono_ms());
    if (way == SHARED_WAIT)
        return;
    if (way == SHARED_ANSWER) {
        request_finish(c);
        return;
    }
    if (stint_async_call(c->server->async, request_work, request_done, c,
                         &c->running, &err) < 0) {
        request_done(-1, &err, c);
        return;
    }
    if (c->route->flags & ROUTE_LONG)
        conn_watch(c->conn);
}

static int request_confirm(stint *s, void *arg, struct stint_err *err)
{
    struct http_call *c = arg;
    int is_live = session_use(s, &c->session, err);
    if (is_live == 0) {
        call_header(c, "WWW-Authenticate", "Bearer realm=\"stint\"");
        call_problem(c, 401, "unauthorized",
                     c->session.is_brief
                         ? "this session may only look: log in again"
                         : "the session has ended",
                     NULL);
    }
    /* The dashboard's page is served anyway, so that it can say that Redis is
     * away. */
    return is_live < 0 && c->route->run != handle_root ? -1 : 0;
}

static void request_on_confirmed(int rc, const struct stint_err *err, void *arg)
{
    struct http_call *c = arg;
    if (c->server->is_stopping)
        call_problem(c, 503, "busy", "the broker stops", NULL);
    if (c->status != 0 || c->req == NULL)
        request_finish(c);
    else if (rc < 0)
        request_done(rc, err, c);
    else
        request_run(c);
}

/* Runs the request, after Redis has confirmed its session if it has one. */
static void request_start(struct http_call *c)
{
    struct stint_err err = {0};
    int only_looks =
        strcmp(c->route->method, "GET") == 0 || c->route->run == handle_logout;
    if (c->session.name[0] == '\0' || c->route->flags & ROUTE_OPEN ||
        (c->session.is_brief && only_looks))
        request_run(c);
    else if (stint_async_call(c->server->async, request_confirm,
                              request_on_confirmed, c, NULL, &err) < 0)
        request_done(-1, &err, c);
}

/* Call it when the client has disconnected. evhttp frees the request, unless it
 * has detached the request from its connection. */
void server_on_gone(struct http_call *c, void *arg)
{
    (void)arg;
    struct evhttp_request *req = c->req;
    c->conn = NULL;
    c->req = NULL;
    if (req != NULL && evhttp_request_get_connection(req) == NULL)
        evhttp_request_free(req);
    if (c->stream != NULL)
        stream_gone(&c->server->streams, c);
    else if (c->running != NULL && c->route->flags & ROUTE_LONG &&
             !audit_wants(c))
        stint_async_cancel(c->running);
}

/* ---- Its body ------------------------------------------------------------ */

/* Compares a content type, and ignores parameters such as "; charset=utf-8". */
static int type_is(const char *header, const char *type)
{
    size_t len = strcspn(header, "; \t");
    return len == strlen(type) && strncasecmp(header, type, len) == 0;
}

static void body_refuse(struct http_call *c, const json_error_t *why)
{
    char fault[JSON_FAULT_LEN], detail[sizeof("the body ") + JSON_FAULT_LEN];
    json_fault_write(fault, why);
    snprintf(detail, sizeof(detail), "the body %s", fault);
    call_problem(c, 400, "invalid", detail, NULL);
}

static void request_parse(struct http_call *c, const char *text, size_t len)
{
    json_error_t why;
    /* Handlers have small stacks. */
    if (json_text_is_deeper(text, len, HTTP_JSON_DEPTH)) {
        call_problem(c, 400, "invalid",
                     "the body is nested deeper than " HTTP_TEXT(
                         HTTP_JSON_DEPTH) " levels",
                     NULL);
        return;
    }
    c->body = json_read(text, len, JSON_REJECT_DUPLICATES, &why);
    if (c->body == NULL && errno != ENOMEM)
        body_refuse(c, &why);
    else if (c->body != NULL && !json_is_object(c->body))
        call_problem(c, 400, "invalid", "the body must be an object", NULL);
}

/* Changes without a body need this Content-Type, too: a page of another origin
 * cannot send it without a preflight request. */
static void request_body(struct http_call *c)
{
    struct evbuffer *input = evhttp_request_get_input_buffer(c->req);
    int lines = c->route->flags & ROUTE_LINES;
    const char *type = lines ? "application/x-ndjson" : "application/json";
    if (strcmp(c->route->method, "POST") != 0 &&
        strcmp(c->route->method, "PUT") != 0 &&
        strcmp(c->route->method, "PATCH") != 0)
        return;
    if (!type_is(call_input(c, "Content-Type"), type)) {
        char text[80];
        snprintf(text, sizeof(text), "the Content-Type must be %s", type);
        call_problem(c, 415, "unsupported-media-type", text, NULL);
        return;
    }
    char head[4];
    ev_ssize_t n = evbuffer_copyout(input, head, sizeof(head));
    int mark = n > 0 ? text_file_mark(head, (size_t)n) : 0;
    if (mark < 0) {
        call_problem(c, 400, "invalid", "the body is UTF-16: send UTF-8", NULL);
        return;
    }
    /* A body that comes from a file may begin with a byte order mark. */
    evbuffer_drain(input, (size_t)mark);
    size_t len = evbuffer_get_length(input);
    if (lines) {
        c->lines = evbuffer_new();
        if (c->lines == NULL || evbuffer_add_buffer(c->lines, input) < 0)
            call_problem(c, 503, "busy", "out of memory", NULL);
    } else if (len == 0) {
        c->body = json_object();
    } else {
        const char *text = (const char *)evbuffer_pullup(input, -1);
        if (text != NULL)
            request_parse(c, text, len);
    }
    if (!lines && c->body == NULL && c->status == 0)
        call_problem(c, 503, "busy", "out of memory", NULL);
}

/* Returns what follows the base path, or NULL if the target is not below it.
 * Health probes need not use the base path. */
static const char *below_base(const struct server *s, const char *uri)
{
    size_t len = strlen(s->config.base_path);
    if (len == 0 || strcmp(uri, "/healthz") == 0 || strcmp(uri, "/readyz") == 0)
        return uri;
    return strncmp(uri, s->config.base_path, len) == 0 && uri[len] == '/'
               ? uri + len
               : NULL;
}

size_t server_body_max(const struct head *h, void *arg)
{
    struct target t;
    char text[HTTP_TARGET_MAX + 1], allow[64];
    memcpy(text, h->target, h->target_len);
    text[h->target_len] = '\0';
    const char *rest = below_base(arg, text);
    const struct route *r = rest != NULL && target_parse(&t, rest) == 0
                                ? route_find(h->method, &t, allow)
                                : NULL;
    return r != NULL && r->flags & ROUTE_LINES ? HTTP_LINES_MAX : HTTP_BODY_MAX;
}

/* ---- The dashboard's files ----------------------------------------------- */

static const struct asset *asset_find(const struct target *t)
{
    for (size_t i = 0; i < assets_n; i++)
        if (target_fits(t, assets[i].path) ||
            (t->n_segments == 0 && strcmp(assets[i].path, "/index.html") == 0))
            return &assets[i];
    return NULL;
}

static void request_asset(struct http_call *c, const struct asset *a)
{
    /* The ETag is weak, because it is the same with gzip and without. */
    char weak[100];
    snprintf(weak, sizeof(weak), "W/%s", a->etag);
    call_header(c, "ETag", weak);
    call_header(c, "Cache-Control", "no-cache");
    if (strstr(call_input(c, "If-None-Match"), a->etag) != NULL)
        call_bytes(c, 304, "", "", 0);
    else
        call_bytes(c, 200, a->type, (const char *)a->bytes, a->len);
}

/* ---- The checks, in their order. One that fails answers the request. ---- */

/* Answers a request outside the base path. The base path itself is redirected,
 * because the dashboard's relative addresses need a slash behind it. */
static void request_outside(struct http_call *c)
{
    char path[CALL_PATH_LEN + 1], home[CONFIG_BASE_LEN + 2];
    call_path(c, path);
    if (strcmp(path, call_base_path(c)) != 0) {
        call_problem(c, 404, "not-found", "this path is not below --base-path",
                     NULL);
        return;
    }
    snprintf(home, sizeof(home), "%s/", c->server->config.base_path);
    call_header(c, "Location", home);
    call_bytes(c, 308, "", "", 0);
}

static void request_target(struct http_call *c)
{
    const char *rest = below_base(c->server, conn_target(c->req));
    if (rest == NULL) {
        request_outside(c);
        return;
    }
    int status = target_parse(&c->target, rest);
    if (status != 0)
        call_problem(
            c, status, answer_word(status),
            status == 414
                ? "the path has over " HTTP_TEXT(
                      HTTP_SEGMENTS_MAX) " parts, or its query "
                                         "over " HTTP_TEXT(HTTP_PAIRS_MAX)
                : "the path is broken",
            NULL);
}

/* Refuses a repeated parameter, because a handler would read only its first
 * value. */
static void request_query(struct http_call *c)
{
    const char *name = target_repeated(&c->target);
    if (name != NULL)
        call_problem(c, 400, "invalid",
                     "a parameter is repeated; write several states as "
                     "status=FAILED,TIMEOUT",
                     json_pack("{ss}", name, "may be given only once"));
    else if (c->target.id_group != NULL &&
             strcmp(c->target.id_group,
                    target_query(&c->target, "group_name")) != 0)
        call_problem(c, 400, "invalid", "the id names another group",
                     json_pack("{ss}", "group_name",
                               "differs from the group in the id"));
}

/* Answers a request whose path has no route. It names the route whose last word
 * is nearest, among those that fit the rest of the path. */
static void request_unknown(struct http_call *c)
{
    struct target t = c->target;
    size_t n = t.n_segments;
    struct word_nearest near = {.word = n > 0 ? t.segment[n - 1] : ""};
    char detail[sizeof near.best + 64];
    for (size_t i = 0; n > 0 && route_at(i) != NULL; i++) {
        t.segment[n - 1] = strrchr(route_at(i)->path, '/') + 1;
        if (target_fits(&t, route_at(i)->path))
            word_offer(&near, t.segment[n - 1], sizeof near.best);
    }
    snprintf(detail, sizeof detail, "there is nothing here%s%s",
             word_hint(&near), near.best);
    call_problem(c, 404, "not-found", detail, NULL);
}

/* Answers a request whose path has no route, or none with this method. */
static void request_miss(struct http_call *c, const char *allow)
{
    if (allow[0] == '\0') {
        request_unknown(c);
        return;
    }
    call_header(c, "Allow", allow);
    if (strcmp(c->conn->parsed.method, "OPTIONS") == 0)
        call_bytes(c, 204, "", "", 0);
    else
        call_problem(c, 405, "method-not-allowed",
                     "this path has other methods", NULL);
}

/* Everybody may load the dashboard's files, which hold no data. For everything
 * else a client must authenticate first, even to learn that a path does not
 * exist. */
static void request_route(struct http_call *c)
{
    char allow[64];
    const char *method = c->conn->parsed.method;
    const struct route *r = route_find(method, &c->target, allow);
    const struct asset *a =
        r == NULL && allow[0] == '\0' ? asset_find(&c->target) : NULL;
    c->route = r;
    if (r != NULL)
        c->server->n_long += (r->flags & ROUTE_LONG) != 0;
    admit_gate(c, r != NULL ? (r->flags & ROUTE_OPEN) != 0 : a != NULL);
    if (c->status != 0 || r != NULL)
        return;
    if (a == NULL)
        request_miss(c, allow);
    else if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)
        request_asset(c, a);
    else
        request_miss(c, "GET, HEAD, OPTIONS");
}

static void request_arguments(struct http_call *c)
{
    const struct route_arguments *a = route_arguments_of(c->route);
    if (a != NULL)
        request_allows(c, a->query, a->body);
}

static void request_limits(struct http_call *c)
{
    const struct server *s = c->server;
    if (s->is_stopping)
        call_problem(c, 503, "busy", "the broker stops", NULL);
    else if (s->n_calls - (size_t)s->streams.n - s->n_long > HTTP_CALLS_MAX &&
             !(c->route->flags & ROUTE_INLINE))
        call_problem(
            c, 503, "busy",
            "over " HTTP_TEXT(HTTP_CALLS_MAX) " requests are under way", NULL);
    else if (c->route->flags & ROUTE_LONG && s->n_long > HTTP_LONG_MAX)
        call_problem(c, 503, "busy",
                     "over " HTTP_TEXT(HTTP_LONG_MAX) " requests wait", NULL);
}

void server_on_request(struct evhttp_request *req, void *arg)
{
    static void (*const checks[])(struct http_call *c) = {
        admit_client,      cors_check,    admit_rate,     request_target,
        request_query,     request_route, request_limits, request_body,
        request_arguments, admit_filters, request_start};
    struct server *s = arg;
    struct conn *conn = conn_of(&s->conns, req);
    const char *detail = "";
    int status = conn != NULL ? conn_begin(conn, req, &detail) : 0;
    struct http_call *c = conn != NULL ? call_new(s, conn, req) : NULL;
    if (c == NULL) {
        evhttp_send_error(req, 503, NULL);
        return;
    }
    conn->call = c;
    if (status != 0) {
        c->must_close = 1;
        call_problem(c, status, answer_word(status), detail, NULL);
        request_finish(c);
        return;
    }
    for (size_t i = 0; i < sizeof(checks) / sizeof(*checks); i++) {
        checks[i](c);
        if (checks[i] == request_start)
            return; /* The call may have been freed. */
        if (c->status != 0)
            break;
    }
    request_finish(c);
}
