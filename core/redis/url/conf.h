/* SPDX-License-Identifier: MIT */
/* Where Redis is: a parsed URL.
 *   redis://[user:password@]host[:port][/db]
 *   unix://[user:password@]/path[?db=N]
 *   redis+cluster://[user:password@]host[:port],host[:port]...
 *     some nodes of a cluster, which name the others
 *   redis+sentinel://[user:password@]host[:port],.../NAME[/db]
 *     sentinels (26379), which know where the primary NAME is
 * and rediss://, rediss+cluster://, rediss+sentinel:// by TLS. "valkey" may
 * stand for "redis". A query may
 * follow: ?name=value&name=value, see conf_query.c. User, password and values
 * are percent-decoded. */
#ifndef STINT_CORE_CONF_H
#define STINT_CORE_CONF_H

#include <stint/stint.h>

struct buf;

#define CONF_NODES_MAX    16  /* that a URL names: one that answers is enough */
#define CONF_PATH_CAP     256 /* of files it names */
#define CONF_PASSWORD_CAP 8192   /* services use long tokens as passwords */
#define CONF_FINGERPRINT_LEN  64 /* SHA-256 in hex */
#define CONF_FINGERPRINTS_MAX 8

struct conf_node {
    char host[256];
    int port;
};

struct conf {
    char host[256]; /* "" for a unix socket; of a cluster the first */
    int port;       /* 6379 */
    char path[108]; /* of the unix socket, "" for TCP */
    char user[128]; /* "": none */
    char password[CONF_PASSWORD_CAP]; /* "": none */
    int db;                           /* 0 */
    char shown[400]; /* the URL with the password as ***, for messages;
                           of a long list of nodes only the beginning */
    int n_nodes;     /* of a cluster; 0: this is none */
    int is_node;     /* a node of a cluster, primary or replica */
    int n_sentinels; /* 0: the address is known without them */
    struct conf_node nodes[CONF_NODES_MAX]; /* or the sentinels */

    char password_file[CONF_PATH_CAP]; /* "": none; read at each connect */
    char master[128];                  /* what the sentinels call it */
    char sentinel_user[128];           /* what they want to hear themselves */
    char sentinel_password[CONF_PASSWORD_CAP];
    char sentinel_password_file[CONF_PATH_CAP];
    int of_primary; /* sentinels said that it is the primary */

    int tls;                      /* all of it goes through TLS */
    char tls_ca[CONF_PATH_CAP];   /* file or directory; "": the system's */
    char tls_cert[CONF_PATH_CAP]; /* ours, for those who ask; "": none */
    char tls_key[CONF_PATH_CAP];
    char tls_name[256]; /* in the server's certificate; "": host */
    char tls_verify[8]; /* "full" or "", "ca", "none" */
    /* Pinned certificates in lower-case hex, with commas between them. As they
     * are given, they may also have a colon after each byte. */
    char tls_fingerprint[CONF_FINGERPRINTS_MAX * CONF_FINGERPRINT_LEN * 3 / 2];

    char
        server_durability[8]; /* "0" to "3", as the operator states it, or "" */

    char eviction[8]; /* "accept": a worker starts under allkeys-*; or "" */

    char name_space[STINT_NAME_LEN + 1]; /* "": the URL says none */
};

/* What the URL does not say is taken from the environment: see conf_query.c.
 * Errors: INVALID, with what is wrong. */
int conf_parse_url(struct conf *c, const char *url, struct stint_err *err);

/* What tls_verify says; a later one is weaker. */
enum conf_verify { CONF_VERIFY_FULL, CONF_VERIFY_CA, CONF_VERIFY_NONE };
enum conf_verify conf_verifies(const struct conf *c);

/* Returns how long to wait for a server that may be skipped, if a plain one gets
 * ms. TLS adds round trips and computing, and its servers are often far away. */
static inline int64_t conf_patience_ms(const struct conf *c, int64_t ms)
{
    return c->tls ? 3 * ms : ms;
}

/* How to reach one node of the cluster `c`, or the primary that its sentinels
 * named: its user and password, the node's address. *to is a single Redis. */
void conf_of_node(struct conf *to, const struct conf *c,
                  const struct conf_node *node);

/* How to reach one of its sentinels. */
void conf_of_sentinel(struct conf *to, const struct conf *c,
                      const struct conf_node *node);

/* The password, as it is now: of the URL, or the first line of the file. out:
 * "" if there is none. Errors: AUTH: the file cannot be read, or is too long;
 * the text says which. */
int conf_password(const struct conf *c, char out[static CONF_PASSWORD_CAP],
                  struct stint_err *err);

/* Reads what follows the `?` of a URL (all of "?a=b&c=d", or ""). with_db: db=
 * is allowed. */
int conf_read_query(struct conf *c, const char *at, int with_db,
                    struct stint_err *err);
/* %-decodes len bytes. INVALID names the part (`what`). */
int conf_decode(const char *at, size_t len, char *out, size_t cap,
                const char *what, struct stint_err *err);
int conf_number(const char *at, size_t len, int min, int max, int *value,
                const char *what, struct stint_err *err);

/* conf_resolve.c. Parses the URL. url NULL or "": takes what conf_inherit was
 * given, else STINT_URL, else the embedded Redis, which must exist.
 * Errors besides: AUTH, inside a run, which must be given access; INVALID,
 * without an embedded Redis, and in a service, whose tasks no other service
 * would see there. */
int conf_resolve(struct conf *c, const char *url, struct stint_err *err);
/* Creates the embedded Redis if conf_resolve would look for it. Only a worker
 * and a broker may call this. */
int conf_provide(const char *url, struct stint_err *err);

/* Makes conf_resolve find c on the calling thread, for C functions that a
 * worker runs. NULL: nothing. Borrowed until the thread ends. */
void conf_inherit(const struct conf *c);
/* Is the caller a task that a worker runs? */
int conf_is_of_run(void);

/* How the keys begin: `given`, else the namespace of the URL, else "stint". */
const char *conf_name_space(const struct conf *c, const char *given);

/* Adds the URL that conf_parse_url reads the same from, whatever the
 * environment says there; but without passwords, which files are to have. -1:
 * out of memory, or of the buffer. */
int conf_write_url(const struct conf *c, struct buf *b);
/* Its part behind the ?. That lacks what has its default value, and what only a
 * worker reads, because other clients of Redis refuse such parameters.
 * separator: '?', or '&' if something stands there. */
int conf_write_query(const struct conf *c, char separator, struct buf *b);
int conf_write_text(const char *text, struct buf *b); /* %-encoded */

#endif
