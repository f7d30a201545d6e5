/* SPDX-License-Identifier: MIT */
/* URLs of Redis. No password is ever shown. */
#include "fuzz.h"

#include "redis/url/conf.h"

/* Returns 1 if both have a password, and differ in nothing else but in what they
 * show. */
static int only_password_differs(const struct conf *c, const struct conf *other)
{
    struct conf same;
    memcpy(&same, other, sizeof(same));
    memcpy(same.password, c->password, sizeof(same.password));
    memcpy(same.shown, c->shown, sizeof(same.shown));
    return other->password[0] != '\0' &&
           strcmp(other->password, c->password) != 0 &&
           memcmp(&same, c, sizeof(same)) == 0;
}

/* What is shown does not depend on the password. This changes each byte of the
 * URL that may begin or end the password, and each first digit of an escape. */
static void password_check(const struct conf *c, char *url)
{
    const char first = c->password[0];
    const char last = c->password[strlen(c->password) - 1];
    for (char *at = url; *at != '\0'; at++) {
        const char was = *at;
        struct stint_err err = {0};
        struct conf other;
        if (was != first && was != last && (at == url || at[-1] != '%'))
            continue;
        *at = was == '6' ? '7' : '6';
        if (conf_parse_url(&other, url, &err) == 0 &&
            only_password_differs(c, &other))
            must(strcmp(other.shown, c->shown) == 0);
        *at = was;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct stint_err err = {0};
    struct conf c;
    char *url = text_of(data, size);
    if (conf_parse_url(&c, url, &err)) {
        must(err.code == STINT_INVALID && err.text[0] != '\0');
    } else {
        must(c.n_nodes >= 0 && c.n_nodes <= CONF_NODES_MAX);
        must((c.host[0] != '\0') != (c.path[0] != '\0'));
        must(c.db >= 0);
        must(c.path[0] != '\0' || (c.port > 0 && c.port < 65536));
        must(memchr(c.shown, '\0', sizeof(c.shown)) != NULL);
        for (int i = 0; i < c.n_nodes; i++) {
            struct conf one;
            conf_of_node(&one, &c, &c.nodes[i]);
            must(one.n_nodes == 0 && one.host[0] != '\0');
        }
        if (c.password[0] != '\0')
            password_check(&c, url);
    }
    free(url);
    return 0;
}
