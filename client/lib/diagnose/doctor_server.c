/* SPDX-License-Identifier: MIT */
/* Checks how Redis is set up. In a cluster, INFO has the lines of all
 * primaries, and a setting must be the same everywhere. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"

#define OK      STINT_FINDING_OK
#define WARNING STINT_FINDING_WARNING
#define FAULT   STINT_FINDING_FAULT
#define UNKNOWN STINT_FINDING_UNKNOWN

#define CLOCK_OFF_MS 2000 /* People compare times of both clocks. */

static int look_clock(struct doctor *d, struct finding *f)
{
    struct stint_server_usage u = STINT_SERVER_USAGE_INIT;
    struct stint_err why = {0};
    if (stint_server_usage(d->s, &u, &why)) {
        if (why.code != STINT_REDIS)
            return *d->err = why, -1;
        finding_say(f, STINT_FINDING_UNKNOWN,
                    "run it as a user who may INFO "
                    "and TIME",
                    "%.200s", why.text);
        return 0;
    }
    double off_ms = (double)u.time_off_us / 1000;
    if (off_ms > CLOCK_OFF_MS || off_ms < -CLOCK_OFF_MS)
        finding_say(f, WARNING,
                    "Redis's clock decides when tasks start: synchronize both "
                    "hosts by NTP",
                    "Redis's clock is %+.1f s off this host's", off_ms / 1000);
    else
        finding_say(f, OK, NULL,
                    "Redis's clock is %+.1f ms off this host's "
                    "(%.1f ms to reach it and back)",
                    off_ms, 2.0 * (double)u.time_error_us / 1000);
    return 0;
}

/* A numeric setting of Redis, and the values that are fine. */
struct limit_row {
    const char *setting;
    long least, most;
    const char *advice;
};
static const struct limit_row limit_rows[] = {
    {"timeout", 0, 0,
     "CONFIG SET timeout 0: idle workers are cut off, and "
     "come back each time"},
    {"tcp-keepalive", 1, 60,
     "CONFIG SET tcp-keepalive 60: Redis keeps the connections of dead clients "
     "open for a long time"},
    {"busy-reply-threshold", 1000, 60000,
     "CONFIG SET busy-reply-threshold "
     "5000"},
    {"hash-max-listpack-entries", 0, 128,
     "CONFIG SET "
     "hash-max-listpack-entries 32: small hashes are searched from end to "
     "end"},
};

static int look_limits(struct doctor *d, struct finding *f)
{
    char value[SETTING_CAP];
    for (size_t i = 0; i < sizeof(limit_rows) / sizeof(*limit_rows); i++) {
        const struct limit_row *row = &limit_rows[i];
        if (strcmp(row->setting, "tcp-keepalive") == 0 &&
            info_find(d->info, "tcp_port") != NULL &&
            info_count(d->info, "tcp_port") == 0)
            continue; /* Unix sockets need no keepalive. */
        int rc = doctor_setting(d, f, row->setting, value);
        if (rc < 0)
            return -1;
        long n = strtol(value, NULL, 10);
        if (rc == 0)
            return 0;
        if (n < row->least || n > row->most) {
            finding_say(f, WARNING, row->advice, "%s is %ld", row->setting, n);
            return 0;
        }
    }
    finding_say(f, OK, NULL,
                "timeout, tcp-keepalive, busy-reply-threshold and "
                "small hashes are fine");
    return 0;
}

/* ---- Who may come in ----------------------------------------------------- */

static int is_loopback(const char *bind)
{
    for (const char *at = bind; *at != '\0';) {
        at += strspn(at, " -");
        size_t len = strcspn(at, " ");
        if (len > 0 && strncmp(at, "127.", 4) != 0 &&
            !(len == 3 && strncmp(at, "::1", 3) == 0))
            return 0;
        at += len;
    }
    return *bind != '\0'; /* An empty one means all addresses. */
}

/* Looks in ACL LIST whether the user `default` lets anybody do anything. It
 * also tells whether that user lacks rights. */
static int default_is_open(struct doctor *d, int *is_narrow,
                           struct stint_err *why)
{
    size_t len;
    int is_open = 0;
    struct redisReply *r = ask_server(d->s, "ACL", "LIST", NULL, why);
    if (r == NULL)
        return -1;
    for (size_t i = 0; i < reply_n(r); i++) {
        const char *line = reply_str(r, i, &len);
        if (strncmp(line, "user default on ", 16) == 0 &&
            strstr(line, " nopass ") != NULL)
            is_open = 1;
        if (strncmp(line, "user default ", 13) == 0 &&
            (strstr(line, " ~* ") == NULL || strstr(line, " +@all") == NULL))
            *is_narrow = 1;
    }
    client_reply_free(r);
    return is_open;
}

/* Looks whether only this host can connect. It returns 0 if others can, or if
 * *f says that this is not known. INFO's tcp_port is the tls-port if there is
 * no other. Each primary of a cluster may be bound to an address of its own. */
static int door_is_near(struct doctor *d, struct finding *f,
                        char bind[SETTING_CAP])
{
    struct stint_err why = {0};
    if (info_find(d->info, "tcp_port") != NULL &&
        info_count(d->info, "tcp_port") == 0)
        return 1;
    int rc = ask_setting(d->s, "bind", bind, &why);
    if (rc < 0)
        return *d->err = why, -1;
    if (rc == 0 && ask_differs(&why))
        snprintf(bind, SETTING_CAP, "its primaries");
    else if (rc == 0)
        return doctor_setting(d, f, "bind", bind);
    return is_loopback(bind);
}

/* Looks whether the only port asks each client for a certificate. */
static int door_asks(struct doctor *d)
{
    char port[SETTING_CAP], asks[SETTING_CAP];
    struct stint_err why = {0};
    return ask_setting(d->s, "port", port, &why) > 0 &&
           strcmp(port, "0") == 0 &&
           ask_setting(d->s, "tls-auth-clients", asks, &why) > 0 &&
           strcmp(asks, "yes") == 0;
}

static int look_door(struct doctor *d, struct finding *f)
{
    char bind[SETTING_CAP];
    struct stint_err why = {0};
    int is_narrow = 0;
    int is_open = default_is_open(d, &is_narrow, &why);
    if (is_open < 0 && why.code != STINT_REDIS)
        return *d->err = why, -1;
    int is_near = is_open > 0 ? door_is_near(d, f, bind) : 0;
    if (is_near < 0)
        return -1;
    if (is_open < 0)
        finding_say(f, UNKNOWN, "run it as a user who may ACL LIST", "%.200s",
                    why.text);
    else if (!is_open && is_narrow && info_count(d->info, "aof_enabled") > 0)
        finding_say(f, FAULT,
                    "give it ~* +@all in the aclfile, as deploy/users does; "
                    "it may stay off",
                    "a restart may lose tasks: user default lacks the rights "
                    "to replay the append-only file");
    else if (!is_open)
        finding_say(f, OK, NULL, "user default needs a password or is off");
    else if (is_near)
        finding_say(f, OK,
                    "deploy/users.acl has users with no more rights "
                    "than clients and workers need",
                    "no password, but reached from this host only");
    else if (f->text[0] == '\0' && door_asks(d))
        finding_say(f, OK,
                    "deploy/users.acl has users with no more rights "
                    "than clients and workers need",
                    "no password, but TLS asks each client for a certificate");
    else if (f->text[0] == '\0')
        finding_say(f, FAULT,
                    "give user default a password or turn it off "
                    "(deploy/users.acl), and bind to what workers need",
                    "everybody who reaches %.100s may do everything", bind);
    return 0;
}

static int look_tls(struct doctor *d, struct finding *f)
{
    enum conf_verify verifies = d->s->learnt->url.verifies;
    if (verifies == CONF_VERIFY_NONE)
        finding_say(f, WARNING,
                    "give tls_ca or tls_fingerprint in the URL instead",
                    "the server's certificate is not verified: anybody on the "
                    "way can pose as Redis and get the password and the tasks");
    else if (verifies == CONF_VERIFY_CA)
        finding_say(f, WARNING,
                    "give tls_name or tls_fingerprint in the URL instead",
                    "the name in the server's certificate is not verified: any "
                    "certificate of the same authority passes");
    return 0;
}

static int look_debug(struct doctor *d, struct finding *f)
{
    char value[SETTING_CAP];
    struct stint_err why = {0};
    int rc = ask_setting(d->s, "enable-debug-command", value, &why);
    if (rc < 0)
        return *d->err = why, -1;
    /* Redis before 7.0 has no such setting. */
    if (rc == 1 && strcmp(value, "no") != 0)
        finding_say(f, WARNING, "enable-debug-command no, in redis.conf",
                    "DEBUG is allowed (%.20s)", value);
    return 0;
}

const struct doctor_look doctor_server_looks[] = {
    {"server", look_version},    {"eviction", look_policy},
    {"persistence", look_disk},  {"disk", look_disk_state},
    {"replicas", look_replicas}, {"durability", look_durability},
    {"settings", look_limits},   {"access", look_door},
    {"tls", look_tls},           {"debug", look_debug},
    {"clock", look_clock},       {NULL, NULL},
};
