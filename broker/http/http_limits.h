/* SPDX-License-Identifier: MIT */
/* Every limit of the HTTP face, with its reason. What stands below "Manual" goes
 * into docs/reference/maximums.md, see core/bounds.h. */
#ifndef STINT_BROKER_HTTP_LIMITS_H
#define STINT_BROKER_HTTP_LIMITS_H

/* Comments behind macros go on in the next line. */
/* clang-format off */

/* ---- Manual: the broker --------------------------------------------------- */

#define HTTP_BODY_MAX     1048576  /* bytes of a JSON body: else 413 */
#define HTTP_LINES_MAX    16777216 /* bytes of a body of lines: else 413;
                                      evhttp hands over whole bodies only */
#define BULK_LINES_MAX    100000   /* lines of such a body: their answers are
                                      held in memory */
#define HTTP_HEAD_MAX     32768    /* bytes of a request's headers: else 431 */
#define HTTP_TARGET_MAX   4000     /* bytes of path and query: else 414 */
#define HTTP_JSON_DEPTH   65       /* levels of arrays and objects in a body:
                                      `args` in it may have 64 */
#define SETTINGS_BYTES_MAX 1048576 /* configuration */
#define AUTH_FILE_MAX     1048576  /* bytes of a file of users or tokens */
#define AUTH_ROWS_MAX     1000     /* users; tokens */
#define HTTP_CONNS_MAX    2048     /* connections: else 503 */
#define HTTP_LONG_MAX     1000     /* requests that wait for a task */
#define HTTP_STREAMS_MAX  1000     /* requests that follow events */
#define HTTP_CALLS_MAX    500      /* other requests at once: else 503; a fiber
                                      each */

/* ---- Within --------------------------------------------------------------- */

#define HTTP_SEGMENTS_MAX 8        /* of a path; ours have at most five */
#define HTTP_PAIRS_MAX    32       /* of a query */
#define HTTP_HELD_MAX     67108864 /* bytes of requests, all connections */
#define HTTP_NEXT_MAX     65536    /* bytes sent before the answer was read */
#define HTTP_CONNS_SPARE  64       /* connections beyond, which get a 503 */
#define HTTP_STREAM_BYTES_MAX 1048576 /* not yet read by the client */
#define HTTP_LISTENS_MAX  16

#define HTTP_FIRST_MS     10000   /* from the connection to a request */
#define HTTP_IDLE_MS      620000  /* between two requests; longer than a load
                                     balancer waits, so that it closes first */
#define HTTP_REQUEST_MS   10000   /* to send a head, however it trickles */
#define HTTP_BYTES_PER_MS 256     /* and so many bytes of a body at least */
#define HTTP_WRITE_MS     60000   /* to read an answer */
#define HTTP_LINGER_MS    1000    /* to read why it was refused */
#define HTTP_STOP_MS      5000    /* for answers, when the broker stops */
#define HTTP_TICK_MS      250     /* how often all that is looked after */
#define HTTP_CALL_S       5       /* a call with its retries, see stint_options */

/* One of them within a message. */
#define HTTP_TEXT_(x) #x
#define HTTP_TEXT(x)  HTTP_TEXT_(x)

#endif
