/* SPDX-License-Identifier: MIT */
#include "session.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RENEW_MS  60000 /* between two writes to Redis for a session */
#define CLAIM_LEN (SESSION_COOKIE_LEN - SECRET_TEXT - 1)

static int sign(char hex[static SECRET_TEXT + 1], const struct auth_row *user,
                const char *purpose, const char *claim)
{
    unsigned char mac[SECRET_BYTES];
    char text[SESSION_COOKIE_LEN];
    snprintf(text, sizeof(text), "%.10s %.*s", purpose, CLAIM_LEN, claim);
    if (HMAC(EVP_sha256(), user->secret, (int)strlen(user->secret),
             (const unsigned char *)text, strlen(text), mac, NULL) == NULL)
        return -1;
    for (size_t i = 0; i < sizeof(mac); i++)
        snprintf(hex + 2 * i, 3, "%02x", mac[i]);
    return 0;
}

/* A claim is RANDOM.END.USER, that of a brief session RANDOM-END.USER. */
static int session_sign(struct session *s, const struct auth_row *user,
                        const char *claim)
{
    char signature[SECRET_TEXT + 1];
    if (sign(signature, user, "cookie", claim) < 0 ||
        sign(s->csrf, user, "csrf", claim) < 0 ||
        sign(s->name, user, "name", claim) < 0)
        return -1;
    snprintf(s->cookie, sizeof(s->cookie), "%s.%.*s", signature, CLAIM_LEN,
             claim);
    s->is_brief = claim[SECRET_TEXT] == '-';
    return 0;
}

int session_make(struct session *s, const struct auth_row *user, int is_brief,
                 int64_t now_ms)
{
    char id[SECRET_TEXT + 1], claim[CLAIM_LEN + 1];
    if (secret_make(id) < 0)
        return -1;
    snprintf(claim, sizeof(claim), "%s%c%lld.%s", id, is_brief ? '-' : '.',
             (long long)now_ms +
                 (is_brief ? SESSION_BRIEF_MS : SESSION_TOTAL_MS),
             user->name);
    return session_sign(s, user, claim);
}

const struct auth_row *session_read(struct session *s, const struct auth *a,
                                    const char *cookie, int64_t now_ms)
{
    const size_t field = SECRET_TEXT + 1;
    struct session wanted;
    char *rest;
    if (strlen(cookie) < 2 * field ||
        strtoll(cookie + 2 * field, &rest, 10) <= now_ms || *rest != '.')
        return NULL;
    const struct auth_row *user = auth_user(a, rest + 1);
    if (user == NULL || session_sign(&wanted, user, cookie + field) < 0 ||
        !secret_is(cookie, wanted.cookie))
        return NULL;
    *s = wanted;
    return user;
}

int session_use(stint *redis, const struct session *s, struct stint_err *err)
{
    int64_t left_ms;
    if (stint_session(redis, s->name, &left_ms, err) < 0)
        return -1;
    if (left_ms > 0 && left_ms < SESSION_IDLE_MS - RENEW_MS) {
        /* People may still look at a Redis that takes no writes. */
        int ignored =
            stint_set_session(redis, s->name, SESSION_IDLE_MS, 0, NULL);
        (void)ignored;
    }
    return left_ms > 0;
}
