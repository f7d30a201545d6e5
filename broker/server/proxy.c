/* SPDX-License-Identifier: MIT */
#include "proxy.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth/auth.h"

/* Maps IPv4 into IPv6. Returns the bits of the address; 0: it is none. */
static int address_parse(const char *text, size_t len, struct in6_addr *to)
{
    char copy[PROXY_ADDRESS_LEN + 1] = "";
    memset(to, 0, sizeof(*to));
    if (len >= sizeof(copy))
        return 0;
    memcpy(copy, text, len);
    to->s6_addr[10] = to->s6_addr[11] = 0xff;
    if (inet_pton(AF_INET, copy, to->s6_addr + 12) == 1)
        return 32;
    return inet_pton(AF_INET6, copy, to) == 1 ? 128 : 0;
}

/* Returns how many of the 128 bits count; -1: it is no network. */
static int network_parse(const char *text, struct in6_addr *to)
{
    size_t len = strcspn(text, "/");
    int width = address_parse(text, len, to);
    char *end;
    if (width == 0)
        return -1;
    if (text[len] == '\0')
        return 128;
    long bits = strtol(text + len + 1, &end, 10);
    if (end == text + len + 1 || *end != '\0' || bits < 0 || bits > width)
        return -1;
    return 128 - width + (int)bits;
}

int proxy_is_network(const char *text)
{
    struct in6_addr network;
    return network_parse(text, &network) >= 0;
}

int proxy_is_trusted(const struct config_words *networks, const char *address)
{
    struct in6_addr at, network;
    if (!address_parse(address, strlen(address), &at))
        return 0;
    for (size_t i = 0; i < networks->n; i++) {
        int bits = network_parse(networks->at[i], &network), same = 0;
        while (same < bits &&
               !((at.s6_addr[same / 8] ^ network.s6_addr[same / 8]) &
                 (0x80 >> same % 8)))
            same++;
        if (same == bits)
            return 1;
    }
    return 0;
}

void proxy_client(const struct config_words *networks, const char *forwarded,
                  char address[static PROXY_ADDRESS_LEN + 1])
{
    const char *end = forwarded + strlen(forwarded);
    while (proxy_is_trusted(networks, address)) {
        struct in6_addr at;
        while (end > forwarded && strchr(", \t", end[-1]) != NULL)
            end--;
        while (end > forwarded && strchr(", \t", end[-1]) == NULL)
            end--;
        /* Some proxies add a port: [::1]:80, 127.0.0.1:80. */
        const char *hop = end + (*end == '[');
        size_t len = strcspn(hop, "], \t");
        if (!address_parse(hop, len, &at))
            len = strcspn(hop, ":");
        if (!address_parse(hop, len, &at))
            return;
        snprintf(address, PROXY_ADDRESS_LEN + 1, "%.*s", (int)len, hop);
        if (end == forwarded)
            return;
    }
}

int proxy_is_rule(const char *text)
{
    const char *role = strrchr(text, '=');
    return role != NULL && role > text + (*text == '@') &&
           role_find(role + 1) != ROLE_NONE;
}

static int list_has(const char *list, const char *word, size_t len)
{
    for (; *list != '\0'; list += strcspn(list, ",")) {
        list += strspn(list, ", \t");
        if (strncmp(list, word, len) == 0 &&
            strcspn(list, ",") == len + strspn(list + len, " \t"))
            return 1;
    }
    return 0;
}

enum role proxy_role(const struct config_words *rules, const char *user,
                     const char *groups)
{
    enum role highest = ROLE_NONE;
    for (size_t i = 0; i < rules->n; i++) {
        const char *rule = rules->at[i];
        size_t len = (size_t)(strrchr(rule, '=') - rule);
        enum role role = role_find(rule + len + 1);
        int fits = *rule == '@'
                       ? list_has(groups, rule + 1, len - 1)
                       : list_has("*", rule, len) || list_has(user, rule, len);
        if (fits && role > highest)
            highest = role;
    }
    return highest;
}
