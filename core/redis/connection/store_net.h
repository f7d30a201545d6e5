/* SPDX-License-Identifier: MIT */
/* What all stores share: options of sockets, the handshake, and the list of
 * commands whose reply has not come. */
#ifndef STINT_CORE_STORE_NET_H
#define STINT_CORE_STORE_NET_H

#include <signal.h>
#include <stddef.h>
#include <stdint.h>

#include "redis/url/conf.h"
#include "store.h"

/* A command whose reply has not come, and a first-in first-out list of them. */
struct pending {
    store_reply_fn fn;
    void *arg;
    int64_t sent_ms;        /* when it was made */
    uint64_t begin;         /* where it begins in the bytes to be sent */
    enum stint_code failed; /* OK: a reply may still come */
};
struct pending_list {
    struct pending *at;
    size_t n, cap, head;
};
/* Makes room for n in all. -1: out of memory. */
int pending_reserve(struct pending_list *q, size_t n);
/* There must be room. */
void pending_push(struct pending_list *q, const struct pending *c);
struct pending pending_pop(struct pending_list *q); /* n must not be 0 */
/* Takes the first call, which has failed, and tells its caller. The text is that
 * of `why`, if it holds an error. */
void pending_tell_failed(struct pending_list *q, const struct stint_err *why);
struct pending *pending_peek(struct pending_list *q, size_t i);
void pending_close(struct pending_list *q);
/* Tells fn at once that there was no memory to note a command. */
void pending_lacks_memory(store_reply_fn fn, void *arg);
/* Returns timeout_ms from now, or s->until_ms if that is earlier. */
int64_t store_until(const struct store *s, int64_t timeout_ms);

/* CLOEXEC; for TCP also NODELAY, keepalive and USER_TIMEOUT. */
void net_tune(int fd, int is_tcp);
/* Did the server or the network end the connection? If not, memory or the
 * protocol was the fault, and hiredis's buffers may be gone. */
struct redisContext;
int net_is_cut(const struct redisContext *c);
/* Returns how many bytes the server has not taken from the kernel yet. While
 * they become fewer a call is not late: the link is slow, not dead. */
size_t net_unsent(int fd);
/* 1: the server has closed this idle connection. */
int net_is_dead(int fd);
/* Put these around a write, so that a lost Redis does not end a program by
 * SIGPIPE. */
struct net_sigpipe {
    sigset_t old;
    int pending;
};
void net_sigpipe_hold(struct net_sigpipe *p);
void net_sigpipe_release(const struct net_sigpipe *p);
/* As redisBufferRead and redisBufferWrite, without SIGPIPE. tls may be NULL. */
struct tls;
int net_read(struct redisContext *c, struct tls *tls);
int net_write(struct redisContext *c, struct tls *tls, int *done);
/* Drops n bytes that were sent from the front of hiredis's buffer. */
void net_consume(struct redisContext *c, size_t n);

/* The commands of the handshake. */
enum hello { HELLO_AUTH, HELLO_SELECT, HELLO_NAME, HELLO_PING, HELLO_N };
struct hello_words {
    const char *argv[3];
    int argc; /* 0: this step is not needed */
    char db[16];
    char password[CONF_PASSWORD_CAP];
};
/* Fills *w. The password is read from its file now. -1: *err, AUTH. */
int hello_argv(const struct conf *conf, enum hello step, struct hello_words *w,
               struct stint_err *err);
/* Reads the reply to a step. 0: go on. -1: *err. LOADING, BUSY and READONLY
 * (also: it is a replica) may pass soon, AUTH and others do not. */
int hello_check(const struct conf *conf, enum hello step,
                const struct redisReply *reply, struct stint_err *err);

/* Is the connection of no use after this reply? READONLY, LOADING, MASTERDOWN,
 * NOAUTH, UNBLOCKED (it has become a replica). */
int reply_is_fatal(const struct redisReply *reply);
/* The same, with sentinels also NOREPLICAS: an old primary that is cut off
 * learns late that there is a new one. */
int reply_sends_away(const struct conf *conf, const struct redisReply *reply);

#endif
