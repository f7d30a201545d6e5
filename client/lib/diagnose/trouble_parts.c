/* SPDX-License-Identifier: MIT */
/* The trouble of a group whose parts lie unevenly on the shards of a cluster.
 * This look makes no call, because reading the groups has brought the map up to
 * date. */
#include <stdio.h>
#include <string.h>

#include "bounds.h"
#include "redis/cluster/slots.h"
#include "redis/part.h"
#include "trouble.h"

/* MOVES_CAP leaves room for the other words of the remedy. */
enum { MOVES_CAP = 800, ADDRESS_CAP = sizeof(struct conf_node) + 8 };

struct spread {
    const struct slots *map;
    int n_parts;
    int share; /* the most parts that a shard should have */
    unsigned slot[PARTS_MAX];
    unsigned owner[PARTS_MAX];
    int n_held[SLOTS_NODES_MAX];
};

/* Returns -1 if no primary has the slot of a part. */
static int spread_read(struct spread *p, const struct stint *s,
                       const char *group)
{
    for (int k = 0; k < p->n_parts; k++) {
        group_name part;
        part_name(part, group, k);
        p->slot[k] = script_slot_of(&s->caller, part);
        p->owner[k] = p->map->owner[p->slot[k]];
        if (p->owner[k] == SLOTS_NOBODY)
            return -1;
        p->n_held[p->owner[k]]++;
    }
    return 0;
}

static void address_write(char to[static ADDRESS_CAP], const struct spread *p,
                          int shard)
{
    const struct conf_node *node = &p->map->nodes[shard];
    snprintf(to, ADDRESS_CAP, "%s:%d", node->host, node->port);
}

/* Writes " HOST:PORT SLOT..." for each shard that should take parts, and changes
 * *p as if they had moved. If not all fit, the trouble stays and names the rest
 * next time. */
static void moves_write(char moves[static MOVES_CAP], struct spread *p)
{
    size_t len = 0;
    moves[0] = '\0';
    for (int to = 0; to < p->map->n_nodes; to++) {
        char address[1 + ADDRESS_CAP] = " ";
        address_write(address + 1, p, to);
        for (int k = 0; k < p->n_parts && p->n_held[to] < p->share; k++) {
            if (p->n_held[p->owner[k]] <= p->share)
                continue;
            if (len + strlen(address) + sizeof(" 16383") > MOVES_CAP)
                return;
            len += (size_t)snprintf(moves + len, MOVES_CAP - len, "%s %u",
                                    address, p->slot[k]);
            address[0] = '\0';
            p->n_held[p->owner[k]]--;
            p->owner[k] = (unsigned)to;
            p->n_held[to]++;
        }
    }
}

static void group_judge(struct trouble_look *l, const struct trouble_group *g,
                        const struct slots *map)
{
    char address[ADDRESS_CAP], share[16], moves[MOVES_CAP];
    struct spread p = {.map = map, .n_parts = (int)g->stats.parts};
    int fullest = 0;
    p.share = (p.n_parts + map->n_nodes - 1) / map->n_nodes;
    if (spread_read(&p, l->s, g->name))
        return;
    for (int i = 1; i < map->n_nodes; i++)
        if (p.n_held[i] > p.n_held[fullest])
            fullest = i;
    if (p.n_held[fullest] <= p.share)
        return;
    struct trouble_facts f = {TROUBLE_PARTS_UNEVEN, .group = g->name,
                              .name = address,      .detail = share,
                              .command = moves,     .n = p.n_held[fullest],
                              .of = p.n_parts};
    address_write(address, &p, fullest);
    snprintf(share, sizeof(share), "%d", p.share);
    moves_write(moves, &p);
    trouble_tell(l, &f);
}

int trouble_look_parts(struct trouble_look *l)
{
    for (size_t i = 0; i < l->n_groups; i++) {
        const struct slots *map = store_map(l->s->store);
        int64_t parts = l->groups[i].stats.parts;
        if (map != NULL && map->n_nodes > 1 && parts > 1 && parts <= PARTS_MAX)
            group_judge(l, &l->groups[i], map);
    }
    return 0;
}
