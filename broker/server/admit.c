/* SPDX-License-Identifier: MIT */
#include "admit.h"

#include <event2/keyvalq_struct.h>
#include <stdio.h>
#include <strings.h>

#include "http/answer.h"
#include "http_call.h"
#include "time/clock.h"

/* Joins all headers of that name by commas. "": there are none, `name` is NULL,
 * or the sender is no trusted proxy. */
static const char *proxy_header(const struct http_call *c, const char *name,
                                char text[static HTTP_HEAD_MAX])
{
    const struct evkeyval *h =
        evhttp_request_get_input_headers(c->req)->tqh_first;
    text[0] = '\0';
    if (!c->is_proxied || name == NULL)
        return text;
    for (size_t n = 0; h != NULL && n < HTTP_HEAD_MAX; h = h->next.tqe_next)
        if (strcasecmp(h->key, name) == 0)
            n += (size_t)snprintf(text + n, HTTP_HEAD_MAX - n, "%s%s",
                                  n > 0 ? "," : "", h->value);
    return text;
}

void admit_client(struct http_call *c)
{
    const struct config_words *proxies = &c->server->config.proxies;
    char text[HTTP_HEAD_MAX];
    char *address = NULL;
    ev_uint16_t port = 0;
    evhttp_connection_get_peer(evhttp_request_get_connection(c->req), &address,
                               &port);
    snprintf(c->address, sizeof(c->address), "%s",
             address != NULL ? address : "");
    c->is_proxied = proxy_is_trusted(proxies, c->address);
    proxy_client(proxies, proxy_header(c, "X-Forwarded-For", text), c->address);
    c->is_https =
        c->server->access.tls != NULL ||
        strcasecmp(proxy_header(c, "X-Forwarded-Proto", text), "https") == 0;
}

/* A proxy or a program on this host limits its clients itself. */
void admit_rate(struct http_call *c)
{
    struct access *a = &c->server->access;
    const char *address = c->address;
    if (rate_is_loopback(address) ||
        rate_take(&a->rates[RATE_REQUESTS], address, clock_mono_ms()))
        return;
    call_header(c, "Retry-After", "1");
    call_problem(c, 429, "too-many-requests", "slow down", NULL);
}

/* The answer may point into `user`. */
static void gate_ask(const struct http_call *c, int is_open,
                     char user[static HTTP_HEAD_MAX],
                     struct gate_answer *answer)
{
    struct access *a = &c->server->access;
    char groups[HTTP_HEAD_MAX];
    proxy_header(c, a->config->user_header, user);
    proxy_header(c, a->config->groups_header, groups);
    const struct gate_request r = {
        .method = c->conn->parsed.method,
        .host = call_input(c, "Host"),
        .origin = call_input(c, "Origin"),
        .fetch_site = call_input(c, "Sec-Fetch-Site"),
        .authorization = call_input(c, "Authorization"),
        .cookie = call_input(c, "Cookie"),
        .csrf = call_input(c, "Stint-CSRF"),
        .is_open = is_open,
        .role = c->route != NULL ? c->route->role : ROLE_NONE,
        .is_named_origin = c->is_named_origin,
        .proxy_user = user[0] != '\0' ? user : NULL,
        .proxy_role = proxy_role(&a->config->proxy_roles, user, groups),
        .now_ms = clock_wall_ms()};
    gate_check(&a->gate, &r, answer);
}

int admit_still(const struct http_call *c)
{
    struct gate_answer answer;
    char user[HTTP_HEAD_MAX];
    gate_ask(c, 0, user, &answer);
    return answer.status == 0;
}

void admit_gate(struct http_call *c, int is_open)
{
    struct gate_answer answer;
    char user[HTTP_HEAD_MAX];
    gate_ask(c, is_open, user, &answer);
    c->role = answer.role;
    snprintf(c->user, sizeof(c->user), "%s", answer.user);
    c->session = answer.session;
    if (answer.status == 0)
        return;
    if (answer.status == 401)
        call_header(c, "WWW-Authenticate", "Bearer realm=\"stint\"");
    char path[CALL_PATH_LEN + 1];
    call_path(c, path);
    server_say(c->server, STINT_LOG_INFO, "refused",
               log_n("status", answer.status), log_text("address", c->address),
               log_text("method", c->conn->parsed.method),
               log_text("path", path), log_text("user", answer.user),
               log_text("text", answer.detail));
    /* By this error, the dashboard knows which form to show. */
    bool wants_own =
        answer.status == 401 && c->server->config.login == LOGIN_OWN_TOKEN;
    call_problem(c, answer.status, answer_word(answer.status), answer.detail,
                 wants_own ? json_pack("{ss}", "token",
                                       "must be the token in the file that "
                                       "the broker's log names")
                           : NULL);
}

int admit_bars_filter(const struct http_call *c, const char *name)
{
    return c->role != ROLE_ADMIN && hide_is_searched_by(&c->server->hide, name);
}

void admit_filters(struct http_call *c)
{
    const char *name;
    for (size_t i = 0; (name = call_query_name(c, i)) != NULL; i++)
        if (admit_bars_filter(c, name))
            call_problem(c, 403, "forbidden",
                         "the broker hides values: only the role admin may "
                         "search in them",
                         json_pack("{ss}", name, "needs the role admin"));
}
