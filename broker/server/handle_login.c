/* SPDX-License-Identifier: MIT */
/* POST /login and /logout. A thread checks the password (see verify.h), and the
 * answer waits for it. The password of an unknown user is checked against
 * another user's hash, so that the time does not tell which users exist.
 * A broker that has made its own token takes that token instead. */
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle.h"
#include "http/answer.h"
#include "http_call.h"
#include "time/clock.h"

/* For unknown users while there is no hash of another one. */
#define NOBODY "$6$stint$stint"

static void login_cookie(struct http_call *c, const char *id, int64_t age_s)
{
    const struct access *a = &c->server->access;
    char text[600];
    snprintf(text, sizeof(text),
             "%s=%s; HttpOnly; SameSite=Strict; Path=%s/; Max-Age=%lld%s",
             a->gate.cookie, id, call_base_path(c), (long long)age_s,
             c->is_https ? "; Secure" : "");
    call_header(c, "Set-Cookie", text);
}

/* Counts a try by user and address. Returns 0 if it is one too many. A password
 * that was not wrong is taken back with `undo`. */
static int login_count(struct http_call *c, const char *name, int undo)
{
    struct rate *rates = c->server->access.rates;
    int64_t now_ms = clock_mono_ms();
    char pair[200];
    snprintf(pair, sizeof(pair), "%llx %.100s",
             (unsigned long long)rate_key(rates, c->address), name);
    const char *keys[] = {
        [RATE_PAIR] = pair, [RATE_ADDRESS] = c->address, [RATE_USER] = name};
    int i = undo ? ACCESS_RATES : RATE_PAIR;
    while (i < ACCESS_RATES && rate_take(&rates[i], keys[i], now_ms))
        i++;
    if (i == ACCESS_RATES && !undo)
        return 1;
    while (--i >= RATE_PAIR)
        rate_return(&rates[i], keys[i], now_ms);
    return 0;
}

/* Users may have been read again meanwhile. NULL: the hash that was checked is
 * not this user's. */
static const struct auth_row *login_user(struct http_call *c, const char *name)
{
    const struct auth_row *user = auth_user(&c->server->access.auth, name);
    return user != NULL && strcmp(user->secret, c->checked) == 0 ? user : NULL;
}

static int login_store(stint *s, void *arg, struct stint_err *err)
{
    struct http_call *c = arg;
    if (stint_set_session(s, c->session.name, SESSION_IDLE_MS, 1, err) == 0)
        return 0;
    const struct auth_row *user = login_user(c, c->user);
    if (user == NULL || (err->code != STINT_MISCONF &&
                         err->code != STINT_READONLY && err->code != STINT_OOM))
        return -1;
    return session_make(&c->session, user, 1, clock_wall_ms());
}

static void login_on_stored(int rc, const struct stint_err *err, void *arg)
{
    struct http_call *c = arg;
    if (rc < 0) {
        const char *word;
        int status = answer_status(err->code, &word);
        call_problem(c, status, word, err->text, NULL);
    } else {
        login_cookie(c, c->session.cookie, SESSION_TOTAL_MS / 1000);
        server_say(c->server, STINT_LOG_INFO, "login",
                   log_text("user", c->user),
                   log_text("role", role_name(c->role)),
                   log_text("address", c->address));
        call_json(c, 200,
                  json_pack("{s:s, s:s, s:s}", "user", c->user, "role",
                            role_name(c->role), "csrf", c->session.csrf));
    }
    call_resume(c);
}

/* Begins a session, whose answer waits for Redis. Returns -1 if it cannot. */
static int login_begin(struct http_call *c, const struct auth_row *user,
                       struct stint_err *err)
{
    c->role = user->role;
    snprintf(c->user, sizeof(c->user), "%s", user->name);
    if (c->server->is_stopping ||
        session_make(&c->session, user, 0, clock_wall_ms()) < 0)
        return err_set(err, STINT_BUSY, "no session could be made");
    return stint_async_call(c->server->async, login_store, login_on_stored, c,
                            NULL, err);
}

/* A token is too long to be guessed, so wrong ones are not counted. */
static int login_by_token(struct http_call *c, struct stint_err *err)
{
    const struct auth_row *user = c->server->access.auth.users;
    const char *token = json_string_value(json_object_get(c->body, "token"));
    if (token == NULL || !secret_is(token, user->secret)) {
        server_say(c->server, STINT_LOG_WARN, "login_refused",
                   log_text("address", c->address));
        call_problem(c, 401, "unauthorized", "the token is wrong", NULL);
        return 0;
    }
    snprintf(c->checked, sizeof(c->checked), "%s", user->secret);
    if (login_begin(c, user, err) < 0)
        return -1;
    call_wait(c);
    return 0;
}

static void login_on_verified(int fits, void *arg)
{
    struct http_call *c = arg;
    struct stint_err err = {0};
    const char *name = json_string_value(json_object_get(c->body, "user"));
    const struct auth_row *user = login_user(c, name);
    if (!fits || user == NULL) {
        server_say(c->server, STINT_LOG_WARN, "login_refused",
                   log_text("user", name), log_text("address", c->address));
        call_problem(c, 401, "unauthorized", "name or password is wrong", NULL);
        call_resume(c);
        return;
    }
    login_count(c, name, 1);
    if (login_begin(c, user, &err) < 0)
        login_on_stored(-1, &err, c);
}

int handle_login(stint *s, struct http_call *c, struct stint_err *err)
{
    struct access *a = &c->server->access;
    const char *name = json_string_value(json_object_get(c->body, "user"));
    const char *password =
        json_string_value(json_object_get(c->body, "password"));
    (void)s;
    if (a->config->login == LOGIN_OWN_TOKEN)
        return login_by_token(c, err);
    if (a->verify == NULL) {
        call_problem(c, 409, "state", "there are no users here", NULL);
    } else if (name == NULL || password == NULL ||
               strlen(password) > VERIFY_PASSWORD_LEN) {
        call_problem(c, 400, "invalid", "user and password must be strings",
                     NULL);
    } else if (!login_count(c, name, 0)) {
        server_say(c->server, STINT_LOG_WARN, "login_refused",
                   log_text("user", name), log_text("address", c->address),
                   log_text("text", "too many logins"));
        call_header(c, "Retry-After", "20");
        call_problem(c, 429, "too-many-requests",
                     "too many wrong passwords: wait 20 seconds", NULL);
    } else {
        const struct auth_row *user = auth_user(&a->auth, name);
        if (user == NULL && a->auth.n_users > 0)
            user = &a->auth.users[0];
        snprintf(c->checked, sizeof(c->checked), "%s",
                 user != NULL ? user->secret : NOBODY);
        if (verify_ask(a->verify, password, c->checked, login_on_verified, c) ==
            0) {
            call_wait(c);
        } else {
            login_count(c, name, 1);
            call_problem(c, 503, "busy", "too many log in at once", NULL);
        }
    }
    return 0;
}

int handle_logout(stint *s, struct http_call *c, struct stint_err *err)
{
    if (c->session.name[0] != '\0' && !c->session.is_brief &&
        stint_set_session(s, c->session.name, 0, 0, err) < 0)
        return -1;
    login_cookie(c, "", 0);
    call_bytes(c, 204, "", "", 0);
    return 0;
}
