/* SPDX-License-Identifier: MIT */
/* OpenSSL stands between the socket and hiredis's two buffers. hiredis only
 * formats commands and parses replies here; it never touches the socket. */
#include "net_tls.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <hiredis/sds.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "err.h"
#include "store_net.h"
#include "tls_trust.h"

#define RECORD_BYTES 16384 /* the most that a record of TLS holds */

struct tls {
    SSL *ssl;
    BIO_METHOD *sender;
    struct tls_trust trust;
    int fd;
    unsigned long complaint; /* OpenSSL's first one; 0: none */
    int is_shaken;           /* the handshake is done, as we see it */
    int is_heard;            /* the server has answered, so it has taken us */
    int is_dry;              /* the last read found no whole record */
};

/* ---- Sending without SIGPIPE, which OpenSSL's own sockets raise ----------- */

static int sender_write(BIO *bio, const char *bytes, int len)
{
    const struct tls *t = BIO_get_data(bio);
    ssize_t n = send(t->fd, bytes, (size_t)len, MSG_NOSIGNAL);

    BIO_clear_retry_flags(bio);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        BIO_set_retry_write(bio);
    return (int)n;
}

static long sender_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static int sender_attach(struct tls *t)
{
    t->sender = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "stint");
    if (t->sender == NULL || BIO_meth_set_write(t->sender, sender_write) != 1 ||
        BIO_meth_set_ctrl(t->sender, sender_control) != 1)
        return -1;
    BIO *bio = BIO_new(t->sender);
    if (bio == NULL)
        return -1;
    BIO_set_data(bio, t);
    BIO_set_init(bio, 1);
    SSL_set0_wbio(t->ssl, bio);
    return 0;
}

/* ---- The handshake ------------------------------------------------------- */

struct tls *tls_start(redisContext *c, const struct conf *conf,
                      struct stint_err *err)
{
    struct tls *t = calloc(1, sizeof(*t));
    if (t == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    ERR_clear_error();
    t->fd = c->fd;
    t->trust.conf = conf;
    t->ssl = tls_trust_open(&t->trust, err);
    if (t->ssl == NULL || SSL_set_rfd(t->ssl, t->fd) != 1 || sender_attach(t)) {
        err_set(err, STINT_NOMEM, "out of memory"); /* unless it is set */
        ERR_clear_error();
        tls_free(t);
        return NULL;
    }
    /* Without renegotiation a write never waits for a read, nor the reverse. */
    SSL_set_options(t->ssl, SSL_OP_NO_RENEGOTIATION);
    SSL_set_mode(t->ssl, SSL_MODE_ENABLE_PARTIAL_WRITE |
                             SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_read_ahead(t->ssl, 1); /* one system call a record, not two */
    SSL_set_connect_state(t->ssl);
    return t;
}

/* Returns why a call of OpenSSL has failed. Its queue of errors is left empty,
 * as the application may use OpenSSL on this thread, too. */
static int tls_error(struct tls *t, int rc)
{
    int why = SSL_get_error(t->ssl, rc);

    if (t->complaint == 0)
        t->complaint = ERR_peek_error();
    ERR_clear_error();
    return why;
}

int tls_shake(struct tls *t, struct stint_err *err)
{
    ERR_clear_error();
    int rc = SSL_do_handshake(t->ssl);
    t->is_shaken = rc == 1;
    if (rc == 1)
        return TLS_DONE;
    int why = tls_error(t, rc);
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
        return why == SSL_ERROR_WANT_READ ? TLS_READ : TLS_WRITE;
    if (tls_trust_refusal(&t->trust, t->ssl, err))
        return -1;
    return err_set(err, STINT_UNREACHABLE, "no TLS with Redis at %.80s: %.70s",
                   t->trust.conf->shown,
                   tls_reason(t, "the connection was closed (does it "
                                 "speak TLS there?)"));
}

/* ---- Reading and writing ------------------------------------------------- */

static int context_fail(redisContext *c, int kind, const char *text)
{
    c->err = kind;
    snprintf(c->errstr, sizeof(c->errstr), "%s", text);
    return REDIS_ERR;
}

/* Judges a read or write that moved no byte. REDIS_OK: try again later. */
static int tls_stall(struct tls *t, redisContext *c, int rc)
{
    int saved = errno, why = tls_error(t, rc);

    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
        return REDIS_OK;
    return why == SSL_ERROR_SYSCALL && saved != 0
               ? context_fail(c, REDIS_ERR_IO, strerror(saved))
               : context_fail(c, REDIS_ERR_EOF, "Server closed the connection");
}

int tls_read(struct tls *t, redisContext *c)
{
    char bytes[RECORD_BYTES];

    if (c->err)
        return REDIS_ERR;
    ERR_clear_error();
    errno = 0;
    int n = SSL_read(t->ssl, bytes, sizeof(bytes));
    t->is_dry = n <= 0;
    if (n <= 0)
        return tls_stall(t, c, n);
    t->is_heard = 1;
    if (redisReaderFeed(c->reader, bytes, (size_t)n) != REDIS_OK)
        return context_fail(c, c->reader->err, c->reader->errstr);
    return REDIS_OK;
}

int tls_write(struct tls *t, redisContext *c, int *done)
{
    if (c->err)
        return REDIS_ERR;
    size_t len = sdslen(c->obuf), sent = 0;
    int n = 1;
    ERR_clear_error();
    errno = 0;
    while (n > 0 && sent < len) {
        size_t some = len - sent < RECORD_BYTES ? len - sent : RECORD_BYTES;
        n = SSL_write(t->ssl, c->obuf + sent, (int)some);
        sent += n > 0 ? (size_t)n : 0;
    }
    int rc = n > 0 ? REDIS_OK : tls_stall(t, c, n);
    /* A record that is sent in part stays in the buffer, and rightly counts as
     * not sent: the server cannot open it. */
    net_consume(c, sent);
    *done = sent == len;
    return rc;
}

int tls_has_more(const struct tls *t)
{
    return t != NULL && !t->is_dry && SSL_has_pending(t->ssl);
}

static int text_has(const char *text, const char *part)
{
    return text != NULL && strstr(text, part) != NULL;
}

/* With TLS 1.3 a server judges our certificate after our handshake is done, and
 * its alert may be lost with the connection. */
const char *tls_reason(const struct tls *t, const char *otherwise)
{
    if (t == NULL)
        return otherwise;
    const char *text =
        t->complaint != 0 ? ERR_reason_error_string(t->complaint) : NULL;
    if (text_has(text, "unexpected eof"))
        text = NULL;
    if (!t->is_heard && t->trust.is_asked)
        return "it wants a client certificate (tls_cert, tls_key)";
    if (!t->is_heard && t->is_shaken && SSL_get_certificate(t->ssl) != NULL &&
        text == NULL)
        return "it closed the connection: our TLS certificate was refused?";
    if (text_has(text, "wrong version number") ||
        text_has(text, "packet length"))
        return "it does not speak TLS there, or closed the connection";
    return text != NULL ? text : otherwise;
}

void tls_free(struct tls *t)
{
    if (t == NULL)
        return;
    SSL_free(t->ssl);
    BIO_meth_free(t->sender);
    free(t);
}
