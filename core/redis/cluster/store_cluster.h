/* SPDX-License-Identifier: MIT */
/* What both stores of a cluster share: the map, a store for each primary, and
 * sending each call to the right one. */
#ifndef STINT_CORE_STORE_CLUSTER_H
#define STINT_CORE_STORE_CLUSTER_H

#include "redis/connection/store.h"
#include "redis/connection/store_net.h"
#include "redis/url/conf.h"
#include "slots.h"

struct cluster;

/* A primary and what connects us to it. */
struct cluster_node {
    struct cluster *cluster;
    struct conf_node at;
    struct store *store;       /* owned */
    struct cluster_node *next; /* in cluster.leaving */
    int is_up;                 /* async: connected */
    int is_tried;              /* async: connected or failed once */
    int is_silent;             /* the last call to it has failed */
    int is_leaving;            /* left the map, will be closed */
};

/* What the blocking and the asynchronous store do differently. */
struct cluster_form {
    /* Opens a store for the node, or returns NULL after an error. It runs no
     * callback. */
    struct store *(*open_node)(struct cluster *c, struct cluster_node *n,
                               const struct conf *conf, struct stint_err *err);
    /* Asks for the map soon, as it seems to be old. */
    void (*refresh)(struct cluster *c);
    /* Looks at `failed` and `leaving` soon, but not inside this call. */
    void (*soon)(struct cluster *c);
};

struct cluster {
    struct store base;
    const struct cluster_form *form;
    struct conf conf; /* the URL's: nodes to begin with, password */
    struct slots slots;
    /* They have the indexes of slots.nodes. One that is not opened yet is
     * NULL. */
    struct cluster_node *nodes[SLOTS_NODES_MAX];
    struct cluster_node *leaving;
    int hurries;                /* silent nodes are not asked */
    size_t outstanding;         /* calls that nodes have not answered */
    struct pending_list failed; /* that no node got */
    struct stint_err why;       /* why there is no map, or a node not opened */
};

void cluster_init(struct cluster *c, const struct store_ops *ops,
                  const struct cluster_form *form, const struct conf *conf);
/* For store_ops: go by the key among the arguments (without one, to all
 * primaries), or by another key. */
void cluster_call(struct store *base, int argc, const char *const *argv,
                  const size_t *argv_len, store_reply_fn fn, void *arg);
void cluster_call_at(struct store *base, const char *key, int argc,
                     const char *const *argv, const size_t *argv_len,
                     store_reply_fn fn, void *arg);
const struct slots *cluster_map(const struct store *base);

/* Sends CLUSTER SLOTS to an ordinary store. */
void cluster_ask(struct store *node, store_reply_fn fn, void *arg);
/* Makes the answer of the node at asked_host the map. Nodes that left it go to
 * `leaving`. Errors (the old map stays): INVALID (no cluster), UNREACHABLE (it
 * has no slots yet), those of slots_parse. */
int cluster_learn(struct cluster *c, const struct redisReply *reply,
                  const char *asked_host, struct stint_err *err);
/* Writes the k-th node to ask for the map: those of the URL, then those of the
 * map, then the first again. */
void cluster_candidate(const struct cluster *c, unsigned k,
                       struct conf_node *at);
int cluster_candidates(const struct cluster *c); /* how many */

/* Returns a node with its store, which it opens if need be. After NULL, c->why
 * says why it cannot. */
struct cluster_node *cluster_node_open(struct cluster *c, int index);
void cluster_node_leave(struct cluster *c, int index);
/* Closes nodes in `leaving`. Never call it in a callback of a node. */
void cluster_sweep(struct cluster *c);
/* Closes all nodes; callbacks run. */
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
