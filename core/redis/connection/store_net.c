/* SPDX-License-Identifier: MIT */
/* The code that both stores share. The list of calls is a ring that doubles in
 * size. The handshake is a table of steps, so that the blocking store can go
 * through it in a loop, and the asynchronous one reply by reply. */
#include "store_net.h"

#include <errno.h>
#include <fcntl.h>
#include <hiredis/hiredis.h>
#include <hiredis/sds.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>

#include "err.h"
#include "net_tls.h"
#include "time/clock.h"

int64_t store_until(const struct store *s, int64_t timeout_ms)
{
    int64_t until = clock_mono_ms() + timeout_ms;
    return s->until_ms != 0 && s->until_ms < until ? s->until_ms : until;
}

int pending_reserve(struct pending_list *q, size_t n)
{
    size_t cap = q->cap ? q->cap : 64;

    if (n <= q->cap)
        return 0;
    while (cap < n)
        cap *= 2;
    struct pending *at = malloc(cap * sizeof(*at));
    if (!at)
        return -1;
    for (size_t i = 0; i < q->n; i++)
        at[i] = *pending_peek(q, i);
    free(q->at);
    q->at = at;
    q->cap = cap;
    q->head = 0;
    return 0;
}

void pending_push(struct pending_list *q, const struct pending *c)
{
    check(q->n < q->cap);
    q->n++;
    *pending_peek(q, q->n - 1) = *c;
}

struct pending *pending_peek(struct pending_list *q, size_t i)
{
    return &q->at[(q->head + i) & (q->cap - 1)];
}

struct pending pending_pop(struct pending_list *q)
{
    check(q->n > 0);
    struct pending c = q->at[q->head];
    q->head = (q->head + 1) & (q->cap - 1);
    q->n--;
    return c;
}

void pending_tell_failed(struct pending_list *q, const struct stint_err *why)
{
    struct pending call = pending_pop(q);
    struct stint_err err = {0};

    err_set(&err, call.failed, "%s",
            why->code ? why->text : stint_code_text(call.failed));
    call.fn(NULL, &err, call.arg);
}

void pending_close(struct pending_list *q)
{
    free(q->at);
    memset(q, 0, sizeof(*q));
}

void pending_lacks_memory(store_reply_fn fn, void *arg)
{
    struct stint_err err = {0};

    err_set(&err, STINT_NOMEM, "out of memory");
    fn(NULL, &err, arg);
}

static void option_set(int fd, int level, int name, int value)
{
    setsockopt(fd, level, name, &value, sizeof(value));
}

void net_tune(int fd, int is_tcp)
{
    fcntl(fd, F_SETFD, FD_CLOEXEC);
    if (!is_tcp)
        return;
    option_set(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    option_set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    option_set(fd, IPPROTO_TCP, TCP_KEEPIDLE, 15);
    option_set(fd, IPPROTO_TCP, TCP_KEEPINTVL, 5);
    option_set(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
    option_set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, 20000);
}

int net_is_cut(const struct redisContext *c)
{
    return c->err == REDIS_ERR_IO || c->err == REDIS_ERR_EOF;
}

size_t net_unsent(int fd)
{
    int n = 0;

    return ioctl(fd, TIOCOUTQ, &n) == 0 && n > 0 ? (size_t)n : 0;
}

int net_is_dead(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};

    /* No call is under way, so anything readable is the end of the connection,
     * or Redis's last message before it. */
    return poll(&p, 1, 0) > 0;
}

static void sigpipe_set(sigset_t *set)
{
    sigemptyset(set);
    sigaddset(set, SIGPIPE);
}

void net_sigpipe_hold(struct net_sigpipe *p)
{
    sigset_t set;

    sigpending(&set);
    p->pending = sigismember(&set, SIGPIPE);
    sigpipe_set(&set);
    pthread_sigmask(SIG_BLOCK, &set, &p->old);
}

void net_sigpipe_release(const struct net_sigpipe *p)
{
    const struct timespec zero = {0, 0};
    int saved = errno;
    sigset_t set;

    sigpipe_set(&set);
    if (!p->pending)
        while (sigtimedwait(&set, NULL, &zero) < 0 && errno == EINTR)
            ;
    pthread_sigmask(SIG_SETMASK, &p->old, NULL);
    errno = saved;
}

#define SEND_BYTES_MAX 16384 /* hiredis sends larger buffers itself. */
#define KEEP_BYTES_MAX 65536 /* a larger buffer is freed when it is empty */

void net_consume(redisContext *c, size_t n)
{
    size_t left = sdslen(c->obuf) - n;
    sds fresh =
        left == 0 && sdsalloc(c->obuf) > KEEP_BYTES_MAX ? sdsempty() : NULL;

    if (fresh != NULL) {
        sdsfree(c->obuf);
        c->obuf = fresh;
    } else if (n > 0) {
        memmove(c->obuf, c->obuf + n, left + 1);
        sdssetlen(c->obuf, left);
    }
}

int net_read(redisContext *c, struct tls *tls)
{
    return tls != NULL ? tls_read(tls, c) : redisBufferRead(c);
}

int net_write(redisContext *c, struct tls *tls, int *done)
{
    if (tls != NULL)
        return tls_write(tls, c, done);
    /* This takes one system call instead of five. hiredis handles all other
     * cases, including errors. */
    if (c->err == 0 && c->obuf != NULL && sdslen(c->obuf) <= SEND_BYTES_MAX) {
        ssize_t n =
            send(c->fd, c->obuf, sdslen(c->obuf), MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n > 0) {
            net_consume(c, (size_t)n);
            *done = sdslen(c->obuf) == 0;
            return REDIS_OK;
        }
    }
    struct net_sigpipe hold;
    net_sigpipe_hold(&hold);
    int rc = redisBufferWrite(c, done);
    net_sigpipe_release(&hold);
    return rc;
}

static void hello_auth(const struct conf *conf, struct hello_words *w)
{
    w->argv[w->argc++] = "AUTH";
    if (*conf->user)
        w->argv[w->argc++] = conf->user;
    w->argv[w->argc++] = w->password;
}

int hello_argv(const struct conf *conf, enum hello step, struct hello_words *w,
               struct stint_err *err)
{
    w->argc = 0;
    switch (step) {
    case HELLO_AUTH:
        if (conf_password(conf, w->password, err) < 0)
            return -1;
        if (*w->password)
            hello_auth(conf, w);
        break;
    case HELLO_SELECT:
        snprintf(w->db, sizeof(w->db), "%d", conf->db);
        w->argv[0] = "SELECT";
        w->argv[1] = w->db;
        w->argc = conf->db ? 2 : 0;
        break;
    case HELLO_NAME:
        w->argv[0] = "CLIENT";
        w->argv[1] = "SETNAME";
        w->argv[2] = "stint";
        w->argc = 3;
        break;
    case HELLO_PING:
        w->argv[0] = "HELLO"; /* It changes nothing, and returns the role. */
        w->argc = 1;
        break;
    case HELLO_N: break;
    }
    return 0;
}

static int reply_starts(const struct redisReply *r, const char *word)
{
    size_t n = strlen(word), at = err_script_prefix(r->str, r->len);
    return r->len - at >= n && !memcmp(r->str + at, word, n);
}

/* Refuses a replica. It lags behind, so a task might seem to go backwards, and
 * it refuses writes. A node of a cluster needs no check, because it redirects
 * calls to its primary. But a sentinel may be out of date, and an old primary
 * may not know that it was replaced. */
static int hello_check_role(const struct conf *conf,
                            const struct redisReply *reply,
                            struct stint_err *err)
{
    for (size_t i = 0; i + 1 < reply->elements && !conf->is_node; i += 2) {
        const struct redisReply *name = reply->element[i];
        const struct redisReply *role = reply->element[i + 1];
        if (name->type != REDIS_REPLY_STRING || name->len != 4 ||
            memcmp(name->str, "role", 4) != 0)
            continue;
        if (role->type != REDIS_REPLY_STRING || role->len != 7 ||
            memcmp(role->str, "replica", 7) != 0)
            break;
        if (conf->of_primary)
            return err_set(err, STINT_READONLY,
                           "Redis at %.100s is not the "
                           "primary any more",
                           conf->shown);
        return err_set(err, STINT_READONLY,
                       "Redis at %.100s is a replica: the "
                       "URL has to name its primary",
                       conf->shown);
    }
    return 0;
}

static const char *const step_names[HELLO_N] = {"AUTH", "SELECT",
                                                "CLIENT SETNAME", "HELLO"};

/* Sets an error that names the user and the command that Redis has refused. */
static int hello_refused(const struct conf *conf, enum hello step,
                         const char *why, struct stint_err *err)
{
    return err_set(err, STINT_AUTH,
                   "Redis at %.60s refused the user or "
                   "password of \"%.40s\" (%s): %.60s",
                   conf->shown, *conf->user ? conf->user : "default",
                   step_names[step], why);
}

/* Reports protected mode, in which Redis refuses clients from other hosts
 * before their first command. The first sentence of its reply gives the
 * reason. */
static int hello_denied(const struct conf *conf, const struct redisReply *reply,
                        struct stint_err *err)
{
    const char *why = reply->str + sizeof("DENIED");
    return err_set(err, STINT_AUTH, "Redis at %.60s: %.*s", conf->shown,
                   (int)strcspn(why, "."), why);
}

int hello_check(const struct conf *conf, enum hello step,
                const struct redisReply *reply, struct stint_err *err)
{
    struct stint_err why = {0};

    if (reply->type != REDIS_REPLY_ERROR)
        return step == HELLO_PING ? hello_check_role(conf, reply, err) : 0;
    if (step == HELLO_PING && reply_starts(reply, "ERR unknown command"))
        /* Before version 6, Redis has no HELLO. A replica will say READONLY
         * later. */
        return 0;
    if (reply_starts(reply, "DENIED "))
        return hello_denied(conf, reply, err);
    err_from_reply(&why, reply->str, reply->len);
    if (step != HELLO_AUTH && reply_starts(reply, "MISCONF"))
        /* If its disk fails, Redis refuses PING and all writes, but can still
         * be read. */
        return 0;
    if (reply_starts(reply, "ERR max number of clients"))
        return err_set(err, STINT_UNREACHABLE,
                       "cannot reach Redis at %.100s: "
                       "max number of clients reached (maxclients)",
                       conf->shown);
    if (why.code == STINT_LOADING || why.code == STINT_READONLY ||
        why.code == STINT_BUSY)
        return err_set(err, why.code, "Redis at %.100s is not ready: %.80s",
                       conf->shown, why.text);
    if (step == HELLO_AUTH || why.code == STINT_AUTH) {
        if (step == HELLO_NAME && !reply_starts(reply, "NOAUTH"))
            return 0;
        return hello_refused(conf, step, why.text, err);
    }
    if (step == HELLO_NAME)
        return 0; /* The connection works without a name. */
    return err_set(err, why.code, "Redis at %.100s: %.80s", conf->shown,
                   why.text);
}

int reply_is_fatal(const struct redisReply *r)
{
    return r->type == REDIS_REPLY_ERROR &&
           (reply_starts(r, "READONLY") || reply_starts(r, "LOADING") ||
            reply_starts(r, "MASTERDOWN") || reply_starts(r, "NOAUTH") ||
            reply_starts(r, "UNBLOCKED"));
}

int reply_sends_away(const struct conf *conf, const struct redisReply *r)
{
    return reply_is_fatal(r) ||
           (conf->n_sentinels > 0 && r->type == REDIS_REPLY_ERROR &&
            reply_starts(r, "NOREPLICAS"));
}
