/* SPDX-License-Identifier: MIT */
/* A parsed URL as text again. */
#include <string.h>

#include "conf.h"
#include "text/buf.h"

int conf_write_text(const char *text, struct buf *b)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "abcdefghijklmnopqrstuvwxyz0123456789-._~/";

    while (*text) {
        size_t n = strspn(text, plain);
        if (n > 0 && buf_add(b, text, n) < 0)
            return -1;
        text += n;
        if (*text == '\0')
            break;
        if (buf_printf(b, "%%%02X", (unsigned char)*text++) < 0)
            return -1;
    }
    return 0;
}

static int node_write(const struct conf_node *node, struct buf *b)
{
    int is_v6 = strchr(node->host, ':') != NULL;

    if (is_v6)
        return buf_printf(b, "[%s]:%d", node->host, node->port);
    return conf_write_text(node->host, b) < 0 ||
                   buf_printf(b, ":%d", node->port) < 0
               ? -1
               : 0;
}

static int nodes_write(const struct conf *c, int n, struct buf *b)
{
    for (int i = 0; i < n; i++)
        if ((i > 0 && buf_add(b, ",", 1) < 0) ||
            node_write(&c->nodes[i], b) < 0)
            return -1;
    return 0;
}

static int address_write(const struct conf *c, struct buf *b)
{
    struct conf_node one = {.port = c->port};

    if (*c->path)
        return conf_write_text(c->path, b);
    if (c->n_nodes > 0)
        return nodes_write(c, c->n_nodes, b);
    if (c->n_sentinels > 0)
        return nodes_write(c, c->n_sentinels, b) < 0 ||
                       buf_add(b, "/", 1) < 0 ||
                       conf_write_text(c->master, b) < 0 ||
                       buf_printf(b, "/%d", c->db) < 0
                   ? -1
                   : 0;
    memcpy(one.host, c->host, sizeof(one.host));
    return node_write(&one, b) < 0 || buf_printf(b, "/%d", c->db) < 0 ? -1 : 0;
}

int conf_write_url(const struct conf *c, struct buf *b)
{
    int with_db = *c->path && c->db > 0;

    if (buf_printf(b, "%s%s%s://", *c->path ? "unix" : "redis",
                   c->tls ? "s" : "",
                   c->n_nodes > 0       ? "+cluster"
                   : c->n_sentinels > 0 ? "+sentinel"
                                        : "") < 0)
        return -1;
    if (*c->user && (conf_write_text(c->user, b) < 0 || buf_add(b, "@", 1) < 0))
        return -1;
    if (address_write(c, b) < 0 ||
        (with_db && buf_printf(b, "?db=%d", c->db) < 0))
        return -1;
    return conf_write_query(c, with_db ? '&' : '?', b);
}
