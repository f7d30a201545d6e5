/* SPDX-License-Identifier: MIT */
/* Others share the descriptor, so it stays blocking. Each write follows a poll
 * instead, and is no longer than a pipe or socket then takes without waiting. */
#define _GNU_SOURCE /* memrchr */
#include "echo.h"

#include <errno.h>
#include <event2/event.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "quiet_write.h"
#include "text/log.h"
#include "time/clock.h"

#define STALL_MS 100  /* that a full buffer may hold the worker up at a time */
#define END_MS   5000 /* for the rest, at the worker's end */

struct echo {
    int fd;
    const struct log *log;
    int logs_own;
    struct event *room;
    struct buf lines;
    size_t at;         /* the first byte that is not written */
    int64_t n_dropped; /* lines; > 0: dropping until the buffer is empty */
    int64_t n_told;    /* of these, how many the log has */
};

/* ---- Writing ------------------------------------------------------------- */

static void dropped_tell(struct echo *e)
{
    if (e->n_dropped > e->n_told)
        log_warn(e->log, log_event("output"),
                 log_n("dropped", e->n_dropped - e->n_told),
                 log_text("text", "the standard output is not read in time"));
    e->n_told = e->n_dropped;
}

/* Writes one piece, if the reader is ready by until_ms. Returns 1 if it did. A
 * piece ends with a line, as the log may go to the same pipe. */
static int piece_write(struct echo *e, int64_t until_ms)
{
    struct pollfd p = {.fd = e->fd, .events = POLLOUT};
    int64_t wait_ms = until_ms > 0 ? until_ms - clock_mono_ms() : 0;
    if (wait_ms < 0 || poll(&p, 1, (int)wait_ms) <= 0)
        return 0;
    const char *from = e->lines.data + e->at;
    size_t left = e->lines.len - e->at, len = left < PIPE_BUF ? left : PIPE_BUF;
    const char *end = memrchr(from, '\n', len);
    ssize_t n = quiet_write(e->fd, from, end ? (size_t)(end - from) + 1 : len);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    e->at += n > 0 ? (size_t)n : left; /* it is closed, or its disk is full */
    return 1;
}

/* until_ms 0: writes only what needs no waiting. */
static void lines_write(struct echo *e, int64_t until_ms)
{
    while (e->at < e->lines.len && piece_write(e, until_ms))
        continue;
    if (e->at < e->lines.len) {
        event_add(e->room, NULL);
        return;
    }
    if (e->lines.cap > ECHO_LINE_BYTES_MAX)
        buf_close(&e->lines);
    buf_clear(&e->lines);
    e->at = 0;
    dropped_tell(e);
    e->n_dropped = e->n_told = 0;
}

static void on_room(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    lines_write(arg, 0);
}

/* Returns whether there is room for len more bytes. */
static int room_make(struct echo *e, size_t len)
{
    if (e->n_dropped > 0)
        return 0;
    if (e->lines.len + len <= e->lines.max)
        return 1;
    lines_write(e, clock_mono_ms() + STALL_MS);
    if (e->at > 0) {
        e->lines.len -= e->at;
        memmove(e->lines.data, e->lines.data + e->at, e->lines.len);
        e->at = 0;
    }
    return e->lines.len + len <= e->lines.max;
}

/* Takes whole lines. */
static void lines_keep(struct echo *e, const char *data, size_t len)
{
    if (room_make(e, len) && buf_add(&e->lines, data, len) == 0) {
        lines_write(e, 0);
        return;
    }
    for (size_t i = 0; i < len; i++)
        e->n_dropped += data[i] == '\n';
    if (e->n_told == 0)
        dropped_tell(e);
    lines_write(e, 0);
}

/* Takes whole lines, and picks out those that Stint's packages have written. */
static void lines_add(struct echo *e, char *data, size_t len)
{
    static const char own[] = "stint: ";
    char *kept = data, *end = data + len;
    for (char *at = data, *next; e->logs_own && at < end; at = next) {
        next = (char *)memchr(at, '\n', (size_t)(end - at)) + 1;
        if (strncmp(at, own, strlen(own)) != 0)
            continue;
        if (at > kept)
            lines_keep(e, kept, (size_t)(at - kept));
        kept = next;
        next[-1] = '\0';
        log_warn(e->log, log_event("message"),
                 log_long("text", at + strlen(own)));
    }
    if (end > kept)
        lines_keep(e, kept, (size_t)(end - kept));
}

/* ---- Lines --------------------------------------------------------------- */

/* Passes on its whole lines. Only its last `fresh` bytes can have a line's
 * end. */
static void line_pass(struct echo *e, struct buf *text, size_t fresh)
{
    const char *end =
        fresh > 0 ? memrchr(text->data + text->len - fresh, '\n', fresh) : NULL;
    if (end == NULL)
        return;
    size_t n = (size_t)(end - text->data) + 1;
    lines_add(e, text->data, n);
    text->len -= n;
    memmove(text->data, end + 1, text->len);
}

void echo_release(struct echo *e, struct echo_line *line)
{
    if (e != NULL && line->is_held)
        line_pass(e, &line->text, line->text.len);
    line->is_held = 0;
}

/* Ends the line where it is. */
static void line_break(struct echo *e, struct buf *text)
{
    if (text->len > 0 && buf_add(text, "\n", 1) == 0)
        lines_add(e, text->data, text->len);
    buf_clear(text);
}

void echo_add(struct echo *e, struct echo_line *line, const char *data,
              size_t len)
{
    struct buf *text = &line->text;
    if (text->max == 0)
        buf_init(text, ECHO_LINE_BYTES_MAX + 1);
    while (e != NULL && len > 0) {
        if (text->len == ECHO_LINE_BYTES_MAX)
            echo_release(e, line);
        if (text->len == ECHO_LINE_BYTES_MAX)
            line_break(e, text);
        size_t room = ECHO_LINE_BYTES_MAX - text->len;
        size_t n = len < room ? len : room;
        if (buf_add(text, data, n) < 0)
            return; /* out of memory */
        if (!line->is_held)
            line_pass(e, text, n);
        data += n;
        len -= n;
    }
}

void echo_end(struct echo *e, struct echo_line *line)
{
    echo_release(e, line);
    if (e != NULL)
        line_break(e, &line->text);
    echo_drop(line);
}

void echo_drop(struct echo_line *line)
{
    buf_close(&line->text);
    line->is_held = 0;
}

/* ---- Start and end ------------------------------------------------------- */

struct echo *echo_new(struct event_base *base, int fd, const struct log *log,
                      int logs_own)
{
    struct echo *e = calloc(1, sizeof(*e));
    if (e == NULL)
        return NULL;
    e->fd = fd;
    e->log = log;
    e->logs_own = logs_own;
    buf_init(&e->lines, ECHO_BYTES_MAX);
    e->room = event_new(base, fd, EV_WRITE, on_room, e);
    if (e->room != NULL)
        return e;
    free(e);
    return NULL;
}

void echo_free(struct echo *e)
{
    if (e == NULL)
        return;
    lines_write(e, clock_mono_ms() + END_MS);
    for (size_t i = e->at; i < e->lines.len; i++)
        e->n_dropped += e->lines.data[i] == '\n';
    dropped_tell(e);
    event_free(e->room);
    buf_close(&e->lines);
    free(e);
}
