/* SPDX-License-Identifier: MIT */
/* The blocking and the asynchronous store of a cluster share this code. It
 * keeps the map and a store for each primary, and sends each call to the right
 * primary. */
#ifndef STINT_CORE_STORE_CLUSTER_H
#define STINT_CORE_STORE_CLUSTER_H

#include "redis/connection/store.h"
#include "redis/connection/store_net.h"
#include "redis/url/conf.h"
#include "slots.h"

struct cluster;

/* A primary, and our connection to it. */
struct cluster_node {
    struct cluster *cluster;
    struct conf_node at;
    struct store *store;       /* owned */
    struct cluster_node *next; /* in cluster.leaving */
    int is_up; /* It is connected. Only the asynchronous store sets this. */
    /* It has connected or failed once. Only the asynchronous store sets
     * this. */
    int is_tried;
    int is_silent;  /* the last call to it has failed */
    int is_leaving; /* It has left the map, and will be closed. */
};

/* What the blocking and the asynchronous store do differently. */
struct cluster_form {
    /* Opens a store for the node, or returns NULL after an error. It runs no
     * callback. */
    struct store *(*open_node)(struct cluster *c, struct cluster_node *n,
                               const struct conf *conf, struct stint_err *err);
    /* Asks for the map soon, because it seems to be out of date. */
    void (*refresh)(struct cluster *c);
    /* Looks at `failed` and `leaving` soon, but not inside this call. */
    void (*soon)(struct cluster *c);
};

struct cluster {
    struct store base;
    const struct cluster_form *form;
    /* The settings of the URL, with the password and the nodes to begin
     * with. */
    struct conf conf;
    struct slots slots;
    /* The nodes, with the same indexes as slots.nodes. One that is not opened
     * yet is NULL. */
    struct cluster_node *nodes[SLOTS_NODES_MAX];
    struct cluster_node *leaving;
    int hurries;                /* silent nodes are not asked */
    size_t outstanding;         /* calls that nodes have not answered */
    struct pending_list failed; /* calls that could not be sent to any node */
    /* Why there is no map, or why a node could not be opened. */
    struct stint_err why;
};

void cluster_init(struct cluster *c, const struct store_ops *ops,
                  const struct cluster_form *form, const struct conf *conf);
/* These implement store_ops. cluster_call routes a command by the key among its
 * arguments, and sends a command without a key to all primaries.
 * cluster_call_at routes it by the key that the caller passes. */
void cluster_call(struct store *base, int argc, const char *const *argv,
                  const size_t *argv_len, store_reply_fn fn, void *arg);
void cluster_call_at(struct store *base, const char *key, int argc,
                     const char *const *argv, const size_t *argv_len,
                     store_reply_fn fn, void *arg);
const struct slots *cluster_map(const struct store *base);

/* Sends CLUSTER SLOTS to an ordinary store. */
void cluster_ask(struct store *node, store_reply_fn fn, void *arg);
/* Replaces the map with the reply of the node at asked_host. Nodes that have
 * left the map go to `leaving`. After an error the old map stays. Errors:
 * INVALID (the server is no cluster), UNREACHABLE (it has no slots yet), and
 * those of slots_parse. */
int cluster_learn(struct cluster *c, const struct redisReply *reply,
                  const char *asked_host, struct stint_err *err);
/* Writes the k-th node to ask for the map. The nodes of the URL come first, and
 * then those of the map. After the last one, the order begins again. */
void cluster_candidate(const struct cluster *c, unsigned k,
                       struct conf_node *at);
int cluster_candidates(const struct cluster *c); /* how many */

/* Returns a node with its store, which it opens if need be. After NULL, c->why
 * says why it cannot. */
struct cluster_node *cluster_node_open(struct cluster *c, int index);
void cluster_node_leave(struct cluster *c, int index);
/* Closes nodes in `leaving`. Never call it in a callback of a node. */
void cluster_sweep(struct cluster *c);
/* Closes all nodes, which runs the callbacks of their calls. */
void cluster_close_nodes(struct cluster *c);
void cluster_free(struct cluster *c);

/* store_cluster_sync.c. The new store does not know the map yet: the first call
 * asks for it. Errors: NOMEM. */
struct store *cluster_sync_new(const struct conf *conf, int64_t timeout_ms,
                               struct stint_err *err);
int cluster_sync_connect(struct store *s, struct stint_err *err);
/* store_cluster_async.c. As store_async_open_at. */
struct store *cluster_async_open(const struct conf *conf,
                                 struct event_base *base, int64_t deadline_ms,
                                 const char *key, store_state_fn on_state,
                                 void *arg, struct stint_err *err);

#endif
