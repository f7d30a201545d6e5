/* SPDX-License-Identifier: MIT */
/* Reads what follows the ? of a URL. What is not there may be in the
 * environment, so that one environment serves all programs of a host:
 *
 *   db                      the number of the database
 *   namespace               how all keys begin, unless the caller says so
 *   password_file           (STINT_PASSWORD_FILE) read at each connect, so a
 *                           password can be changed without a restart
 *   sentinel_user, sentinel_password, sentinel_password_file
 *   tls_ca                  (STINT_TLS_CA) a file, or a directory of hashes
 *   tls_cert, tls_key       (STINT_TLS_CERT, STINT_TLS_KEY) ours
 *   tls_name                (STINT_TLS_NAME) the name in the certificate
 *   tls_verify              (STINT_TLS_VERIFY) full, ca or none
 *   tls_fingerprint         (STINT_TLS_FINGERPRINT) of the server's certificate
 *   server_durability       (STINT_SERVER_DURABILITY) for a Redis without CONFIG
 *   eviction                "accept": a worker starts although Redis evicts
 *
 * The ssl_ parameters of other clients, which services print, are read too. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "conf.h"
#include "err.h"
#include "names/task_name.h"
#include "text/buf.h"
#include "text/text_file.h"

enum query_use { USE_ALWAYS, USE_SENTINEL, USE_TLS };

static const struct query {
    const char *name;
    const char *variable; /* of the environment, or NULL */
    size_t at, cap;       /* in struct conf */
    enum query_use use;
} queries[] = {
    {"namespace", NULL, offsetof(struct conf, name_space),
     sizeof(((struct conf *)0)->name_space), USE_ALWAYS},
#define QUERY(name, variable, use)                                             \
    {#name, variable, offsetof(struct conf, name),                             \
     sizeof(((struct conf *)0)->name), use}
    QUERY(password_file, "STINT_PASSWORD_FILE", USE_ALWAYS),
    QUERY(sentinel_user, NULL, USE_SENTINEL),
    QUERY(sentinel_password, NULL, USE_SENTINEL),
    QUERY(sentinel_password_file, NULL, USE_SENTINEL),
    QUERY(tls_ca, "STINT_TLS_CA", USE_TLS),
    QUERY(tls_cert, "STINT_TLS_CERT", USE_TLS),
    QUERY(tls_key, "STINT_TLS_KEY", USE_TLS),
    QUERY(tls_name, "STINT_TLS_NAME", USE_TLS),
    QUERY(tls_verify, "STINT_TLS_VERIFY", USE_TLS),
    QUERY(tls_fingerprint, "STINT_TLS_FINGERPRINT", USE_TLS),
    QUERY(server_durability, "STINT_SERVER_DURABILITY", USE_ALWAYS),
    QUERY(eviction, NULL, USE_ALWAYS),
#undef QUERY
};
#define N_QUERIES (sizeof(queries) / sizeof(queries[0]))

static const struct {
    const char *theirs, *ours;
} synonyms[] = {
    {"ssl_ca_certs", "tls_ca"},      {"ssl_ca_path", "tls_ca"},
    {"ssl_certfile", "tls_cert"},    {"ssl_keyfile", "tls_key"},
    {"ssl_cert_reqs", "tls_verify"}, {"ssl_check_hostname", "tls_verify"},
};

/* The ways to say how the server is verified; case does not matter. The first
 * rows are in the order of enum conf_verify. */
static const struct verify_word {
    const char *name, *value;
    enum conf_verify means;
} verify_words[] = {
    {"tls_verify", "full", CONF_VERIFY_FULL},
    {"tls_verify", "ca", CONF_VERIFY_CA},
    {"tls_verify", "none", CONF_VERIFY_NONE},
    {"ssl_cert_reqs", "none", CONF_VERIFY_NONE},
    {"ssl_cert_reqs", "CERT_NONE", CONF_VERIFY_NONE},
    {"ssl_cert_reqs", "optional", CONF_VERIFY_FULL},
    {"ssl_cert_reqs", "CERT_OPTIONAL", CONF_VERIFY_FULL},
    {"ssl_cert_reqs", "required", CONF_VERIFY_FULL},
    {"ssl_cert_reqs", "CERT_REQUIRED", CONF_VERIFY_FULL},
    {"ssl_check_hostname", "true", CONF_VERIFY_FULL},
    {"ssl_check_hostname", "false", CONF_VERIFY_CA},
};

enum conf_verify conf_verifies(const struct conf *c)
{
    return strcmp(c->tls_verify, "none") == 0 ? CONF_VERIFY_NONE
           : strcmp(c->tls_verify, "ca") == 0 ? CONF_VERIFY_CA
                                              : CONF_VERIFY_FULL;
}

/* Of several such parameters the weakest holds, as it does in redis-py. */
static int verify_read(struct conf *c, const char *name, const char *value,
                       size_t len, struct stint_err *err)
{
    for (size_t i = 0; i < sizeof(verify_words) / sizeof(*verify_words); i++) {
        const struct verify_word *w = &verify_words[i];
        if (strcmp(w->name, name) != 0 || strlen(w->value) != len ||
            strncasecmp(w->value, value, len) != 0)
            continue;
        if (w->means >= conf_verifies(c))
            snprintf(c->tls_verify, sizeof(c->tls_verify), "%s",
                     verify_words[w->means].value);
        return 0;
    }
    return err_set(err, STINT_INVALID, "%s must be %s", name,
                   strcmp(name, "tls_verify") == 0      ? "full, ca or none"
                   : strcmp(name, "ssl_cert_reqs") == 0 ? "required or none"
                                                        : "true or false");
}

/* Drops the colons and lowers the case. -1: it is no list of fingerprints. */
static int fingerprints_tidy(char *text)
{
    size_t n_digits = 0, n_pins = 1;
    char *to = text;

    for (const char *at = text; *at != '\0'; at++) {
        if (*at == ',' && n_digits == CONF_FINGERPRINT_LEN) {
            n_digits = 0;
            n_pins++;
            *to++ = ',';
        } else if (isxdigit((unsigned char)*at)) {
            n_digits++;
            *to++ = (char)tolower((unsigned char)*at);
        } else if (*at != ':') {
            return -1;
        }
    }
    *to = '\0';
    return n_digits == CONF_FINGERPRINT_LEN && n_pins <= CONF_FINGERPRINTS_MAX
               ? 0
               : -1;
}

static char *query_field(struct conf *c, const struct query *q)
{
    return (char *)c + q->at;
}

static int query_is_of_use(const struct conf *c, const struct query *q)
{
    return q->use == USE_ALWAYS || (q->use == USE_TLS && c->tls) ||
           (q->use == USE_SENTINEL && c->n_sentinels > 0);
}

static int query_is(const char *at, size_t len, const char *name)
{
    return strlen(name) == len && memcmp(at, name, len) == 0;
}

/* Returns the row of a parameter, or NULL. *name: what the URL calls it. */
static const struct query *query_find(const char *at, size_t len,
                                      const char **name)
{
    const char *ours = NULL;

    for (size_t i = 0; i < sizeof(synonyms) / sizeof(*synonyms); i++)
        if (query_is(at, len, synonyms[i].theirs)) {
            *name = synonyms[i].theirs;
            ours = synonyms[i].ours;
        }
    for (size_t i = 0; i < N_QUERIES; i++)
        if (ours ? strcmp(ours, queries[i].name) == 0
                 : query_is(at, len, queries[i].name)) {
            *name = ours ? *name : queries[i].name;
            return &queries[i];
        }
    return NULL;
}

static int query_take(struct conf *c, const struct query *q, const char *name,
                      const char *value, size_t len, struct stint_err *err)
{
    char *place = query_field(c, q);

    if (!query_is_of_use(c, q))
        return err_set(err, STINT_INVALID,
                       "%s is of no use in this URL (it is for %s)", name,
                       q->use == USE_TLS ? "rediss://" : "redis+sentinel://");
    if (len > 0 && place == c->tls_verify)
        return verify_read(c, name, value, len, err);
    if (len == 0 || *place != '\0')
        return err_set(err, STINT_INVALID, "the URL has %s %s", name,
                       len == 0 ? "without a value" : "twice");
    return conf_decode(value, len, place, q->cap, name, err);
}

#define NAME_SHOWN_MAX 40
#define NAME_CHARS                                                             \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* One name=value. */
static int query_read(struct conf *c, const char *at, size_t len, int with_db,
                      struct stint_err *err)
{
    const char *equals = memchr(at, '=', len);
    size_t name_len = equals != NULL ? (size_t)(equals - at) : len;
    const char *value = equals != NULL ? equals + 1 : at + len;
    size_t value_len = (size_t)(at + len - value);

    if (with_db && query_is(at, name_len, "db"))
        return conf_number(value, value_len, 0, 999999, &c->db, "db", err);
    const char *name = NULL;
    const struct query *q = query_find(at, name_len, &name);
    if (q != NULL)
        return query_take(c, q, name, value, value_len, err);
    const char *known = with_db ? "?db=NUMBER is known, and others: " : "";
    /* What does not look like a parameter may be the rest of a password. */
    if (equals != NULL && name_len > 0 && name_len <= NAME_SHOWN_MAX &&
        strspn(at, NAME_CHARS) == name_len)
        return err_set(
            err, STINT_INVALID,
            "the URL has the unknown parameter %.*s (%ssee stint(1))",
            (int)name_len, at, known);
    return err_set(err, STINT_INVALID,
                   "the URL ends with something unknown (%ssee stint(1))",
                   known);
}

static int query_from_environment(struct conf *c, struct stint_err *err)
{
    for (size_t i = 0; i < N_QUERIES; i++) {
        const struct query *q = &queries[i];
        const char *text = q->variable ? getenv(q->variable) : NULL;
        if (text == NULL || *text == '\0' || *query_field(c, q) != '\0' ||
            !query_is_of_use(c, q))
            continue;
        if (query_field(c, q) == c->password_file && *c->password != '\0')
            continue; /* the URL says more */
        if (query_field(c, q) == c->tls_verify) {
            if (verify_read(c, q->name, text, strlen(text), err) < 0)
                return -1;
            continue;
        }
        if (strlen(text) >= q->cap)
            return err_set(err, STINT_INVALID, "%s is too long", q->variable);
        memcpy(query_field(c, q), text, strlen(text) + 1);
    }
    return 0;
}

static int query_check(struct conf *c, struct stint_err *err)
{
    if (*c->password && *c->password_file)
        return err_set(err, STINT_INVALID,
                       "the URL has a password and a password_file");
    if (*c->user && !*c->password && !*c->password_file)
        return err_set(err, STINT_INVALID,
                       "the URL has a user without a "
                       "password (a password alone is written :PASSWORD@)");
    if (*c->sentinel_password && *c->sentinel_password_file)
        return err_set(err, STINT_INVALID,
                       "the URL has a sentinel_password "
                       "and a sentinel_password_file");
    if (*c->sentinel_user && !*c->sentinel_password &&
        !*c->sentinel_password_file)
        return err_set(err, STINT_INVALID,
                       "the URL has a sentinel_user without a password");
    if (*c->name_space &&
        !task_group_is_valid(c->name_space, strlen(c->name_space)))
        return err_set(err, STINT_INVALID,
                       "the namespace of the URL must be 1 "
                       "to %d of A-Za-z0-9_.-",
                       STINT_NAME_LEN);
    if (!*c->tls_cert != !*c->tls_key)
        return err_set(err, STINT_INVALID,
                       "a certificate and its key come "
                       "together: tls_%s is missing",
                       *c->tls_cert ? "key" : "cert");
    if (*c->tls_fingerprint && fingerprints_tidy(c->tls_fingerprint) < 0)
        return err_set(
            err, STINT_INVALID,
            "tls_fingerprint must be the 64 hex digits of a SHA-256, "
            "or up to %d of these with commas between them",
            CONF_FINGERPRINTS_MAX);
    if (*c->server_durability && (strlen(c->server_durability) != 1 ||
                                  !strchr("0123", *c->server_durability)))
        return err_set(err, STINT_INVALID,
                       "server_durability must be 0, 1, 2 or 3");
    if (*c->eviction && strcmp(c->eviction, "accept") != 0)
        return err_set(err, STINT_INVALID, "eviction must be accept");
    return 0;
}

int conf_read_query(struct conf *c, const char *at, int with_db,
                    struct stint_err *err)
{
    if (*at != '\0' && *at != '?')
        return err_set(err, STINT_INVALID,
                       "the URL ends with something "
                       "unknown");
    if (*at == '?' && at[1] == '\0')
        return err_set(err, STINT_INVALID, "nothing follows the ? of the URL");
    while (*at != '\0') {
        at++; /* ? or & */
        size_t len = strcspn(at, "&");
        if (query_read(c, at, len, with_db, err) < 0)
            return -1;
        at += len;
    }
    if (query_from_environment(c, err) < 0)
        return -1;
    return query_check(c, err);
}

static int query_is_needed(const struct conf *c, const char *text)
{
    if (text == c->name_space)
        return strcmp(text, "stint") != 0;
    /* The environment may have a weaker one, which the URL overrides. */
    if (text == c->tls_verify)
        return conf_verifies(c) != CONF_VERIFY_FULL ||
               getenv("STINT_TLS_VERIFY") != NULL;
    return text != c->sentinel_password && text != c->eviction;
}

int conf_write_query(const struct conf *c, char separator, struct buf *b)
{
    for (size_t i = 0; i < N_QUERIES; i++) {
        const struct query *q = &queries[i];
        const char *text = (const char *)c + q->at;
        if (*text == '\0' || !query_is_needed(c, text))
            continue;
        if (buf_printf(b, "%c%s=", separator, q->name) < 0 ||
            conf_write_text(text, b) < 0)
            return -1;
        separator = '&';
    }
    return 0;
}

/* ---- The password -------------------------------------------------------- */

/* As much of the file as a password may have, or its first line. */
static int password_read(int fd, char *out, size_t *n, char *why)
{
    struct text_file f = {.fd = fd};
    ssize_t got = 1;
    *n = 0;
    while (got > 0 && *n < CONF_PASSWORD_CAP && memchr(out, '\n', *n) == NULL) {
        got = text_file_read(&f, out + *n, CONF_PASSWORD_CAP - *n, why);
        *n += got > 0 ? (size_t)got : 0;
    }
    return got < 0 ? -1 : 0;
}

int conf_password(const struct conf *c, char out[static CONF_PASSWORD_CAP],
                  struct stint_err *err)
{
    if (*c->password_file == '\0') {
        snprintf(out, CONF_PASSWORD_CAP, "%s", c->password);
        return 0;
    }
    /* A pipe that nobody writes to must not stop the loop. */
    int fd = open(c->password_file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    size_t n = 0;
    char why[TEXT_FILE_WHY];
    snprintf(why, sizeof(why), "%s", fd < 0 ? strerror(errno) : "");
    int rc = fd >= 0 ? password_read(fd, out, &n, why) : -1;
    if (fd >= 0)
        close(fd);
    if (rc < 0)
        return err_set(err, STINT_AUTH, "the password file %.100s: %s",
                       c->password_file, why);
    size_t len = 0;
    while (len < n && out[len] != '\n' && out[len] != '\r' && out[len] != '\0')
        len++;
    if (len == 0 || len == CONF_PASSWORD_CAP)
        return err_set(err, STINT_AUTH,
                       "the first line of the password file "
                       "%.100s is %s",
                       c->password_file, len == 0 ? "empty" : "too long");
    out[len] = '\0';
    return 0;
}
