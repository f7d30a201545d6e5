/* SPDX-License-Identifier: MIT */
#include "broker_config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "err.h"
#include "http/http_limits.h"
#include "proxy.h"
#include "text/text_file.h"

#define REQUESTS_PER_S 200
#define REQUESTS_BURST 400

/* One key of the file. */
struct setting {
    const char *name;
    /* NULL: fine; else what it must be. */
    const char *(*take)(struct broker_config *s, const json_t *value, void *to);
    size_t to; /* offset in struct broker_config */
};

static const char *take_all(struct broker_config *s, const json_t *o,
                            const struct setting *rows, size_t n,
                            const char **name);

static const char *take_words(struct broker_config *s, const json_t *value,
                              void *to)
{
    struct config_words *words = to;
    (void)s;
    if (!json_is_array(value))
        return "must be an array of strings";
    for (size_t i = 0; i < json_array_size(value); i++) {
        const char *text = json_string_value(json_array_get(value, i));
        if (text == NULL || *text == '\0')
            return "must be an array of strings";
        if (words->n == CONFIG_WORDS_MAX)
            return "has over " HTTP_TEXT(CONFIG_WORDS_MAX) " strings";
        words->at[words->n++] = text;
    }
    return NULL;
}

/* The command line goes before the file. */
static const char *take_text(struct broker_config *s, const json_t *value,
                             void *to)
{
    const char **text = to;
    (void)s;
    if (!json_is_string(value) || *json_string_value(value) == '\0')
        return "must be a string";
    if (*text == NULL)
        *text = json_string_value(value);
    return NULL;
}

static const char *take_number(struct broker_config *s, const json_t *value,
                               void *to)
{
    (void)s;
    double x = json_number_value(value);
    if (!json_is_number(value) || !(x >= 0 && x <= 1e6))
        return "must be a number from 0 to 1000000";
    *(double *)to = x;
    return NULL;
}

static const char *take_json(struct broker_config *s, const json_t *value,
                             void *to)
{
    (void)s;
    *(const json_t **)to = value;
    return NULL;
}

#define AT(field) offsetof(struct broker_config, field)
#define N(rows)   (sizeof(rows) / sizeof(*(rows)))

static const struct setting tls_rows[] = {
    {"certificate", take_text, AT(certificate_path)},
    {"key", take_text, AT(key_path)},
};

static const struct setting limit_rows[] = {
    {"requests_per_s", take_number, AT(requests_per_s)},
    {"burst", take_number, AT(burst)},
};

static const char *take_tls(struct broker_config *s, const json_t *value,
                            void *to)
{
    const char *name;
    (void)to;
    return take_all(s, value, tls_rows, N(tls_rows), &name) != NULL
               ? "must be {\"certificate\": FILE, \"key\": FILE}"
               : NULL;
}

static const char *take_limits(struct broker_config *s, const json_t *value,
                               void *to)
{
    const char *name;
    (void)to;
    return take_all(s, value, limit_rows, N(limit_rows), &name) != NULL
               ? "must be {\"requests_per_s\": number, \"burst\": number}"
               : NULL;
}

static const struct setting rows[] = {
    {"listen", take_words, AT(listen)},
    {"allowed_hosts", take_words, AT(hosts)},
    {"users_file", take_text, AT(users_path)},
    {"token_file", take_text, AT(tokens_path)},
    {"base_path", take_text, AT(base_given)},
    {"allowed_origins", take_words, AT(origins)},
    {"trusted_proxies", take_words, AT(proxies)},
    {"proxy_user_header", take_text, AT(user_header)},
    {"proxy_groups_header", take_text, AT(groups_header)},
    {"proxy_roles", take_words, AT(proxy_roles)},
    {"tls", take_tls, 0},
    {"hide", take_words, AT(hide)},
    {"limits", take_limits, 0},
    {"webhooks", take_json, AT(webhooks)},
};

static const char *take_all(struct broker_config *s, const json_t *o,
                            const struct setting *table, size_t n,
                            const char **name)
{
    const json_t *value;
    *name = "it";
    if (!json_is_object(o))
        return "must be an object";
    json_object_foreach ((json_t *)(uintptr_t)o, *name, value) {
        size_t i = 0;
        while (i < n && strcmp(table[i].name, *name) != 0)
            i++;
        if (i == n)
            return "is no setting";
        const char *why = table[i].take(s, value, (char *)s + table[i].to);
        if (why != NULL)
            return why;
    }
    return NULL;
}

/* 0: they are too many. */
static int words_copy(struct config_words *to, struct broker_list from)
{
    for (size_t i = 0; i < from.n && to->n < CONFIG_WORDS_MAX; i++)
        to->at[to->n++] = from.at[i];
    return to->n == from.n;
}

static int config_file(struct broker_config *s, const char *path,
                       struct stint_err *err)
{
    json_error_t why;
    const char *name = NULL;
    struct config_words listen = s->listen;
    char reason[TEXT_FILE_WHY];
    size_t len;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(err, STINT_INVALID, "%.80s: %s", path, strerror(errno));
    char *text = text_file_load(fd, SETTINGS_BYTES_MAX, &len, reason);
    close(fd);
    if (text == NULL)
        return err_set(err, STINT_INVALID, "%.80s: %s", path, reason);
    s->root = json_loadb(text, len, JSON_REJECT_DUPLICATES, &why);
    free(text);
    if (s->root == NULL) {
        char line[16];
        snprintf(line, sizeof(line), "%d", why.line);
        return err_set(err, STINT_INVALID, "%.80s: line %s: %.80s", path, line,
                       why.text);
    }
    const char *wrong = take_all(s, s->root, rows, N(rows), &name);
    if (wrong != NULL)
        return err_set(err, STINT_INVALID, "%.80s: %.40s %s", path, name,
                       wrong);
    if (listen.n > 0)
        s->listen = listen;
    return 0;
}

#define PLAIN                                                                  \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

static int is_made_of(const char *text, const char *bytes)
{
    return *text != '\0' && text[strspn(text, bytes)] == '\0';
}

static int is_origin(const char *text)
{
    return (strncmp(text, "http://", 7) == 0 ||
            strncmp(text, "https://", 8) == 0) &&
           is_made_of(strchr(text, '/') + 2, PLAIN ":[]");
}

static int config_lists(const struct broker_config *s, struct stint_err *err)
{
    const struct {
        const char *option;
        const struct config_words *words;
        int (*is_valid)(const char *text);
        const char *form;
    } lists[] = {
        {"allow-origin", &s->origins, is_origin, "like https://HOST[:PORT]"},
        {"trusted-proxy", &s->proxies, proxy_is_network, "ADDRESS[/BITS]"},
        {"proxy-role", &s->proxy_roles, proxy_is_rule,
         "USER, @GROUP or *, then =read, =queue or =admin"},
    };
    for (size_t i = 0; i < N(lists); i++)
        for (size_t k = 0; k < lists[i].words->n; k++)
            if (!lists[i].is_valid(lists[i].words->at[k]))
                return err_set(err, STINT_INVALID, "--%s: %.80s: must be %s",
                               lists[i].option, lists[i].words->at[k],
                               lists[i].form);
    return 0;
}

static int config_proxy(const struct broker_config *s, struct stint_err *err)
{
    const char *headers[] = {s->user_header, s->groups_header};
    for (size_t i = 0; i < N(headers); i++)
        if (headers[i] != NULL && !is_made_of(headers[i], PLAIN))
            return err_set(err, STINT_INVALID, "no name of a header: %.80s",
                           headers[i]);
    if ((s->user_header || s->groups_header || s->proxy_roles.n) &&
        !(s->user_header && s->proxies.n && s->proxy_roles.n))
        return err_set(err, STINT_INVALID,
                       "users of a proxy need %s, %s and %s", "--trusted-proxy",
                       "--proxy-user-header", "--proxy-role");
    return 0;
}

static int config_base(struct broker_config *s, struct stint_err *err)
{
    const char *path = s->base_given != NULL ? s->base_given : "/";
    size_t len = strlen(path);
    if (*path != '/' || len > CONFIG_BASE_LEN ||
        !is_made_of(path, PLAIN "/~") || strstr(path, "//") ||
        strstr(path, "/."))
        return err_set(
            err, STINT_INVALID,
            "--base-path: %.80s: must be like %s, in at most %s bytes", path,
            "/stint", HTTP_TEXT(CONFIG_BASE_LEN));
    memcpy(s->base_path, path, len - (path[len - 1] == '/'));
    return 0;
}

static int config_login(struct broker_config *s, int no_login,
                        struct stint_err *err)
{
    int has_users = s->users_path || s->tokens_path || s->user_header;
    if (no_login && has_users)
        return err_set(err, STINT_INVALID,
                       "--no-login does not go with users or tokens");
    s->login = no_login    ? LOGIN_NONE
               : has_users ? LOGIN_USERS
                           : LOGIN_OWN_TOKEN;
    return 0;
}

int broker_config_read(struct broker_config *s, const struct broker_options *o,
                       struct stint_err *err)
{
    *s = (struct broker_config){.users_path = o->users_path,
                                .tokens_path = o->tokens_path,
                                .certificate_path = o->certificate_path,
                                .key_path = o->key_path,
                                .base_given = o->base_path,
                                .user_header = o->user_header,
                                .groups_header = o->groups_header,
                                .requests_per_s = REQUESTS_PER_S,
                                .burst = REQUESTS_BURST};
    if (!words_copy(&s->listen, o->listen) ||
        !words_copy(&s->hosts, o->hosts) || !words_copy(&s->hide, o->hide) ||
        !words_copy(&s->origins, o->origins) ||
        !words_copy(&s->proxies, o->proxies) ||
        !words_copy(&s->proxy_roles, o->proxy_roles))
        return err_set(err, STINT_INVALID,
                       "an option stands there more than " HTTP_TEXT(
                           CONFIG_WORDS_MAX) " times");
    if (o->config_path != NULL && config_file(s, o->config_path, err) < 0)
        return -1;
    if ((s->certificate_path == NULL) != (s->key_path == NULL))
        return err_set(err, STINT_INVALID,
                       "TLS takes a certificate and a "
                       "key");
    return config_lists(s, err) < 0 || config_proxy(s, err) < 0 ||
                   config_login(s, o->no_login, err) < 0
               ? -1
               : config_base(s, err);
}

void broker_config_close(struct broker_config *s)
{
    json_decref(s->root);
    s->root = NULL;
}
