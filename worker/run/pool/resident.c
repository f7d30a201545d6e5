/* SPDX-License-Identifier: MIT */
#include "resident.h"

#include <errno.h>
#include <event2/event.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "err.h"
#include "run/base/watch.h"
#include "run/executor.h"
#include "run/process/child.h"
#include "run/process/reap.h"
#include "text/log.h"
#include "text/utf8.h"

#define DRAIN_READS 32    /* the most reads of what is left at the end */
#define WRITE_BYTES 32768 /* the bytes of frames in one write */
#define NAP_US      400
#define SHOWN_BYTES 400 /* how much output between runs is logged */

/* ---- Output -------------------------------------------------------------- */

static void fd_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

void resident_listen(struct resident *r, int may_clear)
{
    resident_ignore(r);
    r->listens = 1;
    r->may_clear = may_clear;
}

void resident_ignore(struct resident *r)
{
    if (r->has_capture)
        capture_close(&r->capture);
    r->has_capture = r->listens = 0;
}

struct capture *resident_capture(struct resident *r)
{
    if (!r->has_capture)
        capture_init(&r->capture, r->may_clear);
    r->has_capture = 1;
    return &r->capture;
}

/* Output between runs belongs to no run. */
static void output_log(struct resident *r, const char *data, size_t len)
{
    struct buf text;
    buf_init(&text, SHOWN_BYTES * 3);
    if (utf8_clean(&text, data, len < SHOWN_BYTES ? len : SHOWN_BYTES) == 0) {
        while (text.len > 0 && strchr("\r\n ", text.data[text.len - 1]))
            text.data[--text.len] = '\0';
        if (text.len > 0)
            log_debug(r->home->log, log_event("child"),
                      log_n("pid", r->kid.pid), log_text("wrote", text.data));
    }
    buf_close(&text);
}

/* Reads once. Returns 0 if there is nothing more for now, or at the end. */
static int output_read(struct resident *r, int which)
{
    char *data = r->home->scratch;
    if (r->out_fd[which] < 0)
        return 0;
    ssize_t n = read(r->out_fd[which], data, FRAME_READ);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (n <= 0) {
        event_del(&r->on_out[which]);
        fd_close(&r->out_fd[which]);
        return 0;
    }
    if (r->is_echoed && r->n_unechoed == 0 && !r->is_hushed)
        echo_add(r->home->echo, &r->lines[which], data, (size_t)n);
    if (r->also != NULL)
        capture_add(r->also, which, data, (size_t)n);
    if (r->listens)
        capture_add(resident_capture(r), which, data, (size_t)n);
    else if (!r->is_echoed)
        output_log(r, data, (size_t)n);
    return n == FRAME_READ;
}

static void output_drain(struct resident *r, int which)
{
    for (int n = 0; n < DRAIN_READS && output_read(r, which); n++)
        continue;
}

void resident_drain(struct resident *r)
{
    output_drain(r, PIPE_OUT);
    output_drain(r, PIPE_ERR);
}

static void resident_on_out(evutil_socket_t fd, short what, void *arg)
{
    struct resident *r = arg;
    (void)what;
    output_read(r, fd == r->out_fd[PIPE_OUT] ? PIPE_OUT : PIPE_ERR);
}

/* ---- Frames from it ------------------------------------------------------ */

static void frames_take(struct resident *r)
{
    struct stint_err err = {STINT_OK, ""};
    const char *text, *type;
    size_t len;
    int rc = 0;
    while (r->fault[0] == '\0') {
        rc = frames_next(&r->frames, &text, &len, &err);
        if (rc > 0 && r->home->on_text(r, text, len))
            continue;
        struct json_t *frame =
            rc > 0 ? frame_parse(text, len, &type, &err) : NULL;
        if (frame == NULL)
            break;
        r->frame_len = len;
        r->home->on_frame(r, type, frame, text);
        json_decref(frame);
    }
    if (err.code != STINT_OK)
        resident_break(r, err.text);
    else if (r->frames.at > FRAME_BYTES_MAX) /* This frees a long frame. */
        check(frames_add(&r->frames, "", 0) == 0);
}

static void socket_end(struct resident *r)
{
    r->at_eof = 1;
    event_del(&r->on_socket);
    r->home->on_silent(r);
}

/* Reads once. Returns 0 if there is nothing more for now, or at the end. */
static int socket_read(struct resident *r)
{
    if (r->at_eof || r->fault[0] != '\0')
        return 0;
    ssize_t n = recv(r->fd, r->home->scratch, FRAME_READ, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (n <= 0) {
        r->unread |= n < 0 && errno == ECONNRESET;
        socket_end(r);
        return 0;
    }
    r->is_childless = 0;
    check(frames_add(&r->frames, r->home->scratch, (size_t)n) == 0);
    frames_take(r);
    return 1;
}

static void resident_on_socket(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    socket_read(arg);
}

void resident_nap(struct resident *r)
{
    const struct timeval nap = {0, NAP_US};
    if (r->has_events && !evtimer_pending(&r->on_nap_end, NULL) &&
        evtimer_add(&r->on_nap_end, &nap) == 0)
        event_del(&r->on_socket);
}

static void resident_on_nap_end(evutil_socket_t fd, short what, void *arg)
{
    struct resident *r = arg;
    (void)fd, (void)what;
    if (!r->at_eof && r->fault[0] == '\0')
        watch_add(&r->on_socket);
}

/* ---- Frames to it -------------------------------------------------------- */

/* Returns how many bytes were sent. After an error it returns len, because the
 * reader will notice that the socket has ended. */
static size_t socket_write(struct resident *r, const char *data, size_t len)
{
    ssize_t n = send(r->fd, data, len, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n >= 0)
        return (size_t)n;
    if (errno == EAGAIN || errno == EINTR)
        return 0;
    r->unread = 1;
    return len;
}

/* Returns 1 if everything has been sent. */
static int unsent_write(struct resident *r)
{
    if (r->unsent.len == 0)
        return 1;
    r->unsent_at += socket_write(r, r->unsent.data + r->unsent_at,
                                 r->unsent.len - r->unsent_at);
    /* Moving the rest of a long frame after each write would take seconds. */
    if (r->unsent_at >= r->unsent.len / 2) {
        r->unsent.len -= r->unsent_at;
        memmove(r->unsent.data, r->unsent.data + r->unsent_at, r->unsent.len);
        r->unsent_at = 0;
    }
    if (r->unsent.len == 0 && r->unsent.cap > 2 * WRITE_BYTES)
        buf_close(&r->unsent);
    /* Add it each time, because libevent does not add an event while it is
     * active. */
    if (r->unsent.len > 0)
        watch_add(&r->on_room);
    r->is_behind |= r->unsent.len > 0;
    return r->unsent.len == 0;
}

static void resident_on_room(evutil_socket_t fd, short what, void *arg)
{
    struct resident *r = arg;
    (void)fd, (void)what;
    if (!unsent_write(r) || !r->is_behind)
        return;
    r->is_behind = 0;
    event_del(&r->on_room);
    r->home->on_caught_up(r);
}

void resident_allow_long_frames(struct resident *r)
{
    r->frames.most = LARGE_FRAME_BYTES_MAX;
    r->unsent.max = SIZE_MAX / 2; /* Its runs bound what is sent to it. */
}

int resident_is_behind(const struct resident *r)
{
    return r->is_behind;
}

/* Adds a frame to `unsent`, and writes at once if at least `most` bytes
 * wait. */
static void unsent_add(struct resident *r, const struct buf *frame, size_t most)
{
    if (r->fd < 0)
        return;
    if (buf_add(&r->unsent, frame->data, frame->len) < 0)
        resident_break(r, "it does not read its frames");
    else if (!r->is_behind && r->unsent.len >= most)
        (void)unsent_write(r);
    else if (!r->is_behind && r->unsent.len == frame->len)
        event_active(&r->on_room, EV_WRITE, 0);
}

void resident_send(struct resident *r, const struct buf *frame)
{
    unsent_add(r, frame, 0);
}

void resident_send_soon(struct resident *r, const struct buf *frame)
{
    unsent_add(r, frame, WRITE_BYTES);
}

/* ---- The end ------------------------------------------------------------- */

int resident_is_attached(const struct resident *r)
{
    return r->how->attach_fd > 0;
}

int resident_has_ended(const struct resident *r)
{
    return resident_is_attached(r) ? r->at_eof : r->kid.pid == 0;
}

void resident_kill(struct resident *r)
{
    children_kill(r->home->children, &r->kid);
}

void resident_break(struct resident *r, const char *why)
{
    if (r->fault[0] == '\0')
        snprintf(r->fault, sizeof(r->fault), "%s", why);
    if (r->has_events)
        event_del(&r->on_socket); /* no more frames */
    resident_kill(r);
    r->home->on_silent(r);
}

static void resident_on_exit(struct kid *kid)
{
    struct resident *r = (struct resident *)kid;
    r->status = reap(kid->pid, kid->pid_fd, &r->usage);
    kid->pid = 0; /* Another process may get this pid from now on. */
    for (int n = 0; n < DRAIN_READS && socket_read(r); n++)
        continue;
    resident_drain(r);
    if (r->fault[0] == '\0' && kid->was_oom)
        snprintf(r->fault, sizeof(r->fault),
                 "killed by the memory limit of "
                 "its cgroup");
    if (r->fault[0] == '\0' && frames_left(&r->frames) > 0)
        snprintf(r->fault, sizeof(r->fault), "it ended within a frame");
    if (r->has_capture)
        capture_end(&r->capture);
}

void resident_release(struct resident *r)
{
    if (r->has_events) {
        event_del(&r->on_socket);
        event_del(&r->on_nap_end);
        event_del(&r->on_room);
        for (int i = 0; i <= PIPE_ERR; i++)
            if (r->out_fd[i] >= 0)
                event_del(&r->on_out[i]);
    }
    r->has_events = 0;
    fd_close(&r->fd);
    for (int i = 0; i <= PIPE_ERR; i++)
        fd_close(&r->out_fd[i]);
    for (int i = 0; i <= PIPE_ERR; i++)
        /* For a held line, the resident's owner decides. */
        if (!r->lines[i].is_held)
            echo_end(r->home->echo, &r->lines[i]);
    frames_close(&r->frames);
    buf_close(&r->unsent);
    r->is_behind = 0;
}

static void resident_on_gone(struct kid *kid)
{
    struct resident *r = (struct resident *)kid;
    resident_release(r);
    r->is_up = 0;
    r->home->on_gone(r);
}

int resident_close(struct resident *r, int must)
{
    if (!r->is_up)
        return 1;
    resident_drain(r);
    if (r->kid.pid > 0 && !must && !reap_is_due(r->kid.pid))
        return 0;
    if (!resident_is_attached(r))
        children_finish(r->home->children, &r->kid);
    echo_release(r->home->echo, &r->lines[PIPE_ERR]);
    resident_release(r);
    r->is_up = 0;
    return 1;
}

/* ---- The start ----------------------------------------------------------- */

void resident_open(struct resident *r)
{
    struct event_base *base = r->home->base;
    r->kid.on_exit = resident_on_exit;
    r->kid.on_gone = resident_on_gone;
    event_assign(&r->on_socket, base, r->fd, EV_READ | EV_PERSIST,
                 resident_on_socket, r);
    evtimer_assign(&r->on_nap_end, base, resident_on_nap_end, r);
    event_assign(&r->on_room, base, r->fd, EV_WRITE | EV_PERSIST,
                 resident_on_room, r);
    for (int i = 0; i <= PIPE_ERR && r->out_fd[i] >= 0; i++) {
        event_assign(&r->on_out[i], base, r->out_fd[i], EV_READ | EV_PERSIST,
                     resident_on_out, r);
        watch_add(&r->on_out[i]);
    }
    watch_add(&r->on_socket);
    r->has_events = r->is_up = 1;
    r->is_hushed = 0;
    resident_listen(r, 0);
    if (!resident_is_attached(r))
        children_add(r->home->children, &r->kid);
}
