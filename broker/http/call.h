/* SPDX-License-Identifier: MIT */
/* How a handler reads a request and answers it.
 *
 * A handler runs in a fiber of stint_async_call. It may wait for Redis through
 * `s`, and for nothing else. It answers exactly once, with call_json,
 * call_bytes or call_problem, and returns 0. Or it returns -1 and err, and the
 * answer is the problem that fits err's code. Limits, authentication, roles and
 * CSRF are checked before. */
#ifndef STINT_BROKER_CALL_H
#define STINT_BROKER_CALL_H

#include <stddef.h>
#include <stdint.h>

#include <jansson.h>
#include <stint/stint.h>

/* What a user may do. Each role includes those before it. */
enum role { ROLE_NONE, ROLE_METRICS, ROLE_READ, ROLE_QUEUE, ROLE_ADMIN };

struct http_call;
typedef int (*handler_fn)(stint *s, struct http_call *c, struct stint_err *err);

enum route_flags {
    ROUTE_BODY = 1,    /* takes application/json: call_body */
    ROUTE_LINES = 2,   /* takes application/x-ndjson: call_line */
    ROUTE_LONG = 4,    /* may wait long: counted apart, ends with its client */
    ROUTE_OPEN = 8,    /* answered without authentication (healthz, readyz) */
    ROUTE_STREAM = 16, /* server-sent events: not by a handler, see stream.h */
    ROUTE_INLINE = 32, /* runs on the loop: `s` is NULL, it must not wait */
    ROUTE_COSTLY = 1024, /* with ROUTE_SHARED: its answers are kept longer */
    ROUTE_SHARED =
        64 /* the same for everybody: see shared_answers.h. It must not look
                         at who asks, nor set headers */
};

/* One row for each method and path. {name} in a path is one segment,
 * decoded. */
struct route {
    const char *method; /* GET POST PUT PATCH DELETE */
    const char *path;   /* "/api/v1/tasks/{id}/stop" */
    enum role role;
    unsigned flags;
    handler_fn run;
};

/* ---- The request: strings are borrowed until the answer ------------------- */

/* Returns the segment {name} of the path; never NULL if the route has it. */
const char *call_segment(const struct http_call *c, const char *name);
/* ?name=value, decoded; NULL: not given. The first, if it is given twice. */
const char *call_query(const struct http_call *c, const char *name);
/* The name of the i-th of the query; NULL: there are no more. */
const char *call_query_name(const struct http_call *c, size_t i);
/* A number of the query: *n is `otherwise` when it is not given. -1, err
 * INVALID: not a number, or not within least and most. */
int call_query_count(const struct http_call *c, const char *name, int64_t least,
                     int64_t most, int64_t otherwise, int64_t *n,
                     struct stint_err *err);
/* Returns the JSON object of the body, {} for an empty one. NULL only without
 * ROUTE_BODY. */
json_t *call_body(const struct http_call *c);
/* ROUTE_LINES: the next line, without its end, and its length; NULL: no more.
 * Empty lines are left out. */
const char *call_line(struct http_call *c, size_t *len);
/* The Accept header, "" when there is none. */
const char *call_accept(const struct http_call *c);
enum role call_role(const struct http_call *c);
const char *role_name(enum role role);               /* "read"; "" for none */
const char *call_user(const struct http_call *c);    /* "" : nobody */
const char *call_address(const struct http_call *c); /* of the client */
const char *call_csrf(const struct http_call *c); /* of the session; "": none */
const char *call_namespace(const struct http_call *c);
const char *call_base_path(const struct http_call *c); /* "/stint", or "" */
/* Returns what the broker has gathered of each function: metrics/trends.h. */
struct trends *call_trends(const struct http_call *c);
/* Returns whether --hide names this field. */
bool call_hides(const struct http_call *c, const char *field);
/* Hides what --hide names: see hide.h. call_json does so by itself. In a handler
 * it may wait for Redis. */
void call_hide(const struct http_call *c, json_t *answer);

/* ---- The answer ----------------------------------------------------------- */

/* Takes the reference. */
void call_json(struct http_call *c, int status, json_t *answer);
/* Copied. */
void call_bytes(struct http_call *c, int status, const char *type,
                const char *bytes, size_t len);
/* RFC 9457. `type` is a word, the same in all versions ("not-found"); `detail`
 * is a sentence; `errors` (may be NULL, the reference is taken) an object with
 * a sentence for each wrong field. */
void call_problem(struct http_call *c, int status, const char *type,
                  const char *detail, json_t *errors);
/* ROUTE_SHARED: Redis has looked at so many more tasks for this answer. */
void call_cost(struct http_call *c, int64_t n_tasks);
/* Returns the object for settings_bulk_note, or NULL if the audit log does not
 * record the call. */
json_t *call_bulk_changes(const struct http_call *c);
/* A header of the answer; before it. */
void call_header(struct http_call *c, const char *name, const char *value);

#endif
