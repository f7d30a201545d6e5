/* SPDX-License-Identifier: MIT */
/* A handle, and how it calls the rules in Redis: it waits for each answer, and
 * repeats a call until one came or the time is up. open.c opens handles,
 * parts.h has what they know of groups. */
#ifndef STINT_LIB_CLIENT_H
#define STINT_LIB_CLIENT_H

#include <stdint.h>
#include <stint/stint.h>

#include "redis/args.h"
#include "redis/connection/store.h"
#include "redis/memory_link.h"
#include "redis/script.h"
#include "redis/url/conf.h"
#include "text/name_map.h"

struct redisReply;
struct group_known;
struct spool;
struct watch;

typedef char group_name[STINT_NAME_LEN + 1];

/* What the URL says about the server. */
struct url_facts {
    int states_level, level;   /* server_durability; level is 0 without it */
    enum conf_verify verifies; /* FULL also without TLS, and with a pin */
};
struct url_facts url_facts_of(const struct conf *c);

/* What a handle has learnt of Redis. The calls of a stint_async share one:
 * while one waits, others change it. */
struct learnt {
    struct url_facts url;
    char audit_as[16];          /* see stint_options */
    struct group_known **known; /* see parts.h; a row stays where it is */
    size_t n_known, known_cap;
    struct name_map by_name;  /* of the same rows */
    int64_t missing_until_ms; /* mono: see missing.c */
    int64_t home_until_ms;    /* mono: see batch_join.c */
    int64_t n_times;          /* TIMEs asked for by stint_server_usage */
    int64_t away_until_ms; /* mono; only with a spool. Redis was away just now:
                              until then calls are tried once */
    int may_not_watch;     /* Redis has refused it to this user */
    group_name away;       /* ""; else only this group of a cluster was away */
};
void learnt_set_audit(struct learnt *l, const char *audit_as);
void learnt_close(struct learnt *l);

struct stint {
    struct store *store;
    struct script_caller caller;
    int64_t timeout_ms;
    int64_t until_ms;        /* mono: the end of several calls together; 0: each
                              has timeout_ms */
    int tries;               /* of the last call */
    int is_run;              /* a running task has opened it */
    const char *action_key;  /* borrowed: see stint_private_action_key */
    struct learnt *learnt;   /* borrowed */
    struct learnt own;       /* what learnt points to, unless it is shared */
    struct spool *spool;     /* borrowed; NULL: none */
    struct spool *own_spool; /* what spool points to, unless it is shared */
    struct memory_link memory; /* of "memory:"; all zero: a real Redis */
    /* Of a store that must not block: names the watch, and lets its wake-up end
     * client_sleep; w NULL: no longer. -1: it cannot. NULL: the store blocks. */
    int (*listen)(struct stint *s, struct watch *w);
};

/* The answer of one call in flight; zeroed before use. */
struct client_answer {
    struct redisReply *reply; /* a copy, owned */
    struct stint_err err;
};
/* A script_done_fn: keeps the answer in arg. */
void client_keep(const struct redisReply *reply, const struct stint_err *err,
                 void *arg);
void client_reply_free(struct redisReply *reply); /* NULL is fine */

/* May a call that failed so succeed if it is made again? */
int client_may_retry(enum stint_code code);
void client_sleep(struct stint *s, int64_t ms);
/* Sleeps before the next try, after `tries`. -1: until_ms has come. */
int client_pause(struct stint *s, int tries, int64_t until_ms);

/* From until_ms on no call is tried again. A call that begins shortly before it
 * still has a second for its answer. 0: no limit. */
void client_limit(struct stint *s, int64_t until_ms);
/* One call with its retries. NULL and err, or a reply that the caller frees
 * with client_reply_free. */
struct redisReply *client_call(struct stint *s, enum script_id id,
                               const char *group, const struct args *args,
                               struct stint_err *err);

/* Calls fleet_list (see fleet_list.lua) for a page of the "groups" or
 * "workers"; "none": only what comes before these. */
enum { FLEET_AT = 64 };
struct redisReply *client_fleet(struct stint *s, const char *what,
                                const char *cursor, struct stint_err *err);
/* Sets cursor to the next page. 0: that was the last one. */
int client_fleet_next(const struct redisReply *r, char cursor[static FLEET_AT]);

/* Redis's clock; -1: err. */
int64_t client_redis_now_ms(struct stint *s, struct stint_err *err);

#endif
