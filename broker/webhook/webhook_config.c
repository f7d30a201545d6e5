/* SPDX-License-Identifier: MIT */
#define _GNU_SOURCE /* asprintf */
#include "webhook_config.h"

#include <errno.h>
#include <event2/http.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "text/text_file.h"
#include "webhook_sign.h"

const char *const late_reasons[LATE_REASONS] = {"worker", "function", "breaker",
                                                "limit", "parent"};

static int fail(struct stint_err *err, const char *hook, const char *format,
                ...) __attribute__((format(printf, 3, 4)));

static int fail(struct stint_err *err, const char *hook, const char *format,
                ...)
{
    char text[STINT_ERROR_LEN / 2];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    err->code = STINT_INVALID;
    snprintf(err->text, sizeof(err->text), "webhook %.40s: %s", hook, text);
    return -1;
}

void webhook_config_close(struct webhook_config *c)
{
    free(c->host);
    free(c->path);
    free(c->host_header);
    json_decref(c->groups);
    json_decref(c->functions);
    json_decref(c->statuses);
    explicit_bzero(c, sizeof(*c));
}

static int name_read(struct webhook_config *c, const json_t *v)
{
    const char *s = json_string_value(v);
    size_t len = s != NULL ? strlen(s) : 0;
    if (len < 1 || len > WEBHOOK_NAME_MAX ||
        strspn(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                  "0123456789_.-") != len)
        return -1;
    memcpy(c->name, s, len + 1);
    return 0;
}

static int url_take(struct webhook_config *c, const struct evhttp_uri *u)
{
    const char *path = evhttp_uri_get_path(u), *query = evhttp_uri_get_query(u);
    const char *host = evhttp_uri_get_host(u);
    int port = evhttp_uri_get_port(u), len = (int)strlen(host);
    int is_v6 = host[0] == '[';
    c->port = port > 0 ? port : c->is_https ? 443 : 80;
    if (asprintf(&c->host, "%.*s", len - 2 * is_v6, host + is_v6) < 0 ||
        asprintf(&c->path, "%s%s%s", path != NULL && *path ? path : "/",
                 query != NULL ? "?" : "", query != NULL ? query : "") < 0 ||
        asprintf(&c->host_header, port > 0 ? "%s:%d" : "%s", host, port) < 0)
        return -1;
    return 0;
}

/* Reads the URL. It must be http or https, and have a host, but no user and no
 * fragment. */
static int url_read(struct webhook_config *c, const json_t *v,
                    struct stint_err *err)
{
    const char *text = json_string_value(v);
    struct evhttp_uri *u = text != NULL && strlen(text) <= WEBHOOK_URL_MAX
                               ? evhttp_uri_parse(text)
                               : NULL;
    const char *scheme = u != NULL ? evhttp_uri_get_scheme(u) : NULL;
    const char *host = u != NULL ? evhttp_uri_get_host(u) : NULL;
    int rc = 0;
    c->is_https = scheme != NULL && strcasecmp(scheme, "https") == 0;
    if (scheme == NULL || host == NULL || *host == '\0' ||
        (!c->is_https && strcasecmp(scheme, "http") != 0) ||
        evhttp_uri_get_userinfo(u) != NULL ||
        evhttp_uri_get_fragment(u) != NULL)
        rc = fail(err, c->name,
                  "url must be http://HOST[:PORT]/PATH, without "
                  "a user and a fragment");
    else if (c->is_https && !webhook_can_https())
        rc = fail(err, c->name,
                  "https needs a Stint that was built with "
                  "libevent_openssl");
    else if (url_take(c, u))
        rc = fail(err, c->name, "out of memory");
    if (u != NULL)
        evhttp_uri_free(u);
    return rc;
}

/* Reads the secret. A line end at the end of the file is not part of it. */
static int secret_read(struct webhook_config *c, const json_t *v,
                       struct stint_err *err)
{
    const char *path = json_string_value(v);
    struct stat st;
    char why[TEXT_FILE_WHY];
    size_t len = 0;
    if (path == NULL)
        return fail(err, c->name, "secret_file must be the name of a file");
    if (!webhook_can_sign())
        return fail(err, c->name,
                    "secret_file needs a Stint that was built "
                    "with libcrypto");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return fail(err, c->name, "secret_file: %s", strerror(errno));
    int is_open = fstat(fd, &st) != 0 || (st.st_mode & 0007) != 0;
    char *text = text_file_load(fd, 4 * WEBHOOK_SECRET_MAX, &len, why);
    close(fd);
    if (text == NULL)
        return fail(err, c->name, "secret_file %s", why);
    size_t n = text_file_trim(text, len);
    int rc = 0;
    if (is_open)
        rc = fail(err, c->name, "secret_file is open to others: chmod o= it");
    else if (n < 16 || n > WEBHOOK_SECRET_MAX)
        rc = fail(err, c->name, "the secret must be 16 to %d bytes",
                  WEBHOOK_SECRET_MAX);
    if (rc == 0) {
        memcpy(c->secret, text, n);
        c->secret_len = n;
    }
    explicit_bzero(text, len);
    free(text);
    return rc;
}

static int list_read(json_t **to, const json_t *v)
{
    size_t i;
    const json_t *word;
    if (!json_is_array(v) || json_array_size(v) < 1 ||
        json_array_size(v) > WEBHOOK_NAMES_MAX)
        return -1;
    json_array_foreach (v, i, word)
        if (!json_is_string(word))
            return -1;
    *to = json_incref((json_t *)v);
    return 0;
}

static int statuses_check(const struct webhook_config *c, struct stint_err *err)
{
    static const char *const ends[] = {
        "COMPLETED", "FAILED",       "TIMEOUT",       "STOPPED",
        "EXPIRED",   "BREAKER_OPEN", "BREAKER_CLOSED"};
    size_t i;
    const json_t *word;
    json_array_foreach (c->statuses, i, word) {
        int known = 0;
        for (size_t k = 0; k < sizeof(ends) / sizeof(ends[0]); k++)
            known |= strcmp(json_string_value(word), ends[k]) == 0;
        if (!known)
            return fail(err, c->name, "statuses: %.20s is no end state",
                        json_string_value(word));
    }
    return 0;
}

static int reasons_read(struct webhook_config *c, const json_t *list,
                        struct stint_err *err)
{
    size_t n = 0, i;
    const json_t *word;
    c->alerts.wait_for = 0;
    json_array_foreach (list, i, word)
        for (unsigned k = 0; k < LATE_REASONS && json_is_string(word); k++)
            if (strcmp(json_string_value(word), late_reasons[k]) == 0) {
                c->alerts.wait_for |= 1U << k;
                n++;
            }
    if (n > 0 && n == json_array_size(list))
        return 0;
    return fail(err, c->name,
                "alerts: wait_for must be a list of worker, function, breaker, "
                "limit and parent");
}

static int alert_key_read(struct webhook_config *c, const char *key,
                          const json_t *v, struct stint_err *err)
{
    const struct {
        const char *key;
        double *to, least, most;
    } numbers[] = {
        {"failure_rate", &c->alerts.failure_rate, 0.0001, 1},
        {"window_s", &c->alerts.window_s, 30, 3600},
        {"min_failures", &c->alerts.min_failures, 1, 100000},
        {"wait_s", &c->alerts.wait_s, 1, 604800},
        {"every_s", &c->alerts.every_s, 1, 3600},
    };
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
        if (strcmp(key, numbers[i].key) != 0)
            continue;
        double n = json_number_value(v);
        if (n < numbers[i].least || n > numbers[i].most)
            return fail(err, c->name, "alerts: %s must be from %g to %g", key,
                        numbers[i].least, numbers[i].most);
        *numbers[i].to = n;
        return 0;
    }
    if (strcmp(key, "wait_for") == 0)
        return reasons_read(c, v, err);
    int *flag = strcmp(key, "new_error") == 0   ? &c->alerts.new_error
                : strcmp(key, "schedules") == 0 ? &c->alerts.schedules
                : strcmp(key, "troubles") == 0  ? &c->alerts.troubles
                                                : NULL;
    if (flag == NULL)
        return fail(err, c->name, "alerts: there is no such key: %.40s", key);
    if (!json_is_boolean(v))
        return fail(err, c->name, "alerts: %s must be true or false", key);
    *flag = json_is_true(v);
    return 0;
}

static int alert_config_read(struct webhook_config *c, const json_t *object,
                             struct stint_err *err)
{
    const char *key;
    json_t *v;
    c->has_alerts = 1;
    c->alerts = (struct alert_config){.schedules = -1,
                                      .troubles = -1,
                                      .window_s = 300,
                                      .min_failures = 5,
                                      .every_s = 10,
                                      .wait_for = (1U << LATE_PARENT) - 1};
    json_object_foreach ((json_t *)object, key, v)
        if (alert_key_read(c, key, v, err))
            return -1;
    if (c->alerts.troubles == 1 || c->alerts.schedules == 1 ||
        c->alerts.new_error || c->alerts.failure_rate > 0 ||
        c->alerts.wait_s > 0)
        return 0;
    return fail(err, c->name,
                "alerts must be an object with troubles, schedules, new_error, "
                "failure_rate or wait_s");
}

static int key_read(struct webhook_config *c, const char *key, const json_t *v,
                    struct stint_err *err)
{
    json_t **to = strcmp(key, "groups") == 0      ? &c->groups
                  : strcmp(key, "functions") == 0 ? &c->functions
                  : strcmp(key, "statuses") == 0  ? &c->statuses
                                                  : NULL;
    if (strcmp(key, "name") == 0)
        return 0; /* It has been read already. */
    if (strcmp(key, "url") == 0)
        return url_read(c, v, err);
    if (strcmp(key, "secret_file") == 0)
        return secret_read(c, v, err);
    if (strcmp(key, "alerts") == 0)
        return alert_config_read(c, v, err);
    if (to != NULL)
        return list_read(to, v) ? fail(err, c->name,
                                       "%s must be an array of 1 "
                                       "to %d names",
                                       key, WEBHOOK_NAMES_MAX)
                                : 0;
    if (strcmp(key, "timeout_s") != 0)
        return fail(err, c->name, "there is no such key: %.40s", key);
    c->timeout_s = json_number_value(v);
    return c->timeout_s >= 0.1 && c->timeout_s <= 60
               ? 0
               : fail(err, c->name, "timeout_s must be from 0.1 to 60");
}

int webhook_config_read(struct webhook_config *c, const json_t *object,
                        size_t number, struct stint_err *err)
{
    const char *key;
    json_t *v;
    *c = (struct webhook_config){.timeout_s = 10};
    snprintf(c->name, sizeof(c->name), "%zu", number + 1);
    if (!json_is_object(object))
        return fail(err, c->name, "must be an object");
    if (name_read(c, json_object_get(object, "name")))
        return fail(err, c->name, "name must be 1 to %d of A-Za-z0-9_.-",
                    WEBHOOK_NAME_MAX);
    json_object_foreach ((json_t *)object, key, v)
        if (key_read(c, key, v, err))
            return -1;
    if (c->host == NULL)
        return fail(err, c->name, "url is missing");
    if (c->has_alerts && c->statuses != NULL)
        return fail(err, c->name, "alerts and statuses need a hook each");
    return statuses_check(c, err);
}

int webhook_list_has(const json_t *list, const char *word)
{
    size_t i;
    const json_t *v;
    json_array_foreach (list, i, v)
        if (strcmp(json_string_value(v), word) == 0)
            return 1;
    return list == NULL;
}

int webhook_config_fits(const struct webhook_config *c,
                        const struct stint_event *e)
{
    return webhook_list_has(c->groups, e->group_name) &&
           webhook_list_has(c->functions, e->function) &&
           webhook_list_has(c->statuses, e->status);
}
