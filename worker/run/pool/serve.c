/* SPDX-License-Identifier: MIT */
/* Has one run at a time. During a run, the socket is read only when the handler
 * saves, or asks whether it is cancelled: once a millisecond at most. */
#include "serve.h"
#include "run/executor.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "run/frame.h"
#include "run/stint_run.h"
#include "text/time_text.h"
#include "text/utf8.h"
#include "time/clock.h"

struct server {
    struct stint_run pub; /* the run; first */
    int fd;
    const struct function *(*find)(const char *name, void *arg);
    void *find_arg;
    struct frames in;
    struct buf out;
    const char *run; /* the run's id in frames; NULL: there is none */
    int cancelled;
    int64_t n_saved; /* states of the run that Redis has */
    int64_t looked_ms;
    int at_end; /* no run will come */
};

/* One task of a call for many. */
struct served {
    struct stint_run pub; /* first */
    struct server *server;
    const char *run; /* its id in frames */
    int cancelled;
};

/* Exits, as the handler may have used all memory: a new process starts
 * afresh. */
[[noreturn]] static void memory_end(void)
{
    static const char text[] = "out of memory\n";
    ssize_t n = write(2, text, sizeof(text) - 1);
    _exit(n < 0 ? 2 : 1);
}

/* Sends the frame in s->out. */
static void out_send(struct server *s)
{
    for (size_t at = 0; at < s->out.len;) {
        ssize_t n =
            send(s->fd, s->out.data + at, s->out.len - at, MSG_NOSIGNAL);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            s->at_end = s->cancelled = 1;
            return;
        }
        at += (size_t)n;
    }
    frame_forget(&s->out);
}

static void frame_send(struct server *s, json_t *frame)
{
    if (frame_write(&s->out, frame) < 0)
        memory_end();
    out_send(s);
}

/* ---- Frames from the worker ---------------------------------------------- */

/* Reads once. The end of the socket means exit. */
static void socket_read(struct server *s, int flags)
{
    char data[FRAME_READ];
    ssize_t n = recv(s->fd, data, sizeof(data), flags);
    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    if (n <= 0)
        s->at_end = s->cancelled = 1;
    else if (frames_add(&s->in, data, (size_t)n) < 0)
        memory_end();
}

static const char *word_of(const json_t *o, const char *key)
{
    const char *s = json_string_value(json_object_get(o, key));
    return s != NULL ? s : "";
}

static void cancel_heed(struct server *s, const char *run)
{
    s->cancelled |= strcmp(run, s->run) == 0;
    for (size_t i = 0; i < s->pub.n_members; i++) {
        struct served *m = (struct served *)s->pub.members[i];
        m->cancelled |= strcmp(run, m->run) == 0;
    }
}

/* Obeys a frame that is no run. */
static void frame_heed(struct server *s, const json_t *frame)
{
    const char *type = word_of(frame, "type");
    if (strcmp(type, "exit") == 0)
        s->at_end = 1;
    else if (strcmp(type, "ping") == 0)
        frame_send(s, json_pack("{s:s, s:O*}", "type", "pong", "n",
                                json_object_get(frame, "n")));
    else if (strcmp(type, "cancel") == 0 && s->run != NULL)
        cancel_heed(s, word_of(frame, "run"));
    else if (strcmp(type, "saved") == 0 && s->run != NULL &&
             strcmp(word_of(frame, "run"), s->run) == 0)
        s->n_saved = json_integer_value(json_object_get(frame, "n"));
}

/* Obeys the frames that were read, up to the next run. Returns that; decref it.
 * NULL: there is none. */
static json_t *frames_heed(struct server *s)
{
    struct stint_err err = {STINT_OK, ""};
    const char *text;
    size_t len;
    int rc;
    while ((rc = frames_next(&s->in, &text, &len, &err)) > 0) {
        json_t *frame = json_loadb(text, len, JSON_ALLOW_NUL, NULL);
        if (frame == NULL)
            memory_end();
        if (strcmp(word_of(frame, "type"), "run") == 0)
            return frame;
        frame_heed(s, frame);
        json_decref(frame);
    }
    s->at_end |= rc < 0;
    return NULL;
}

/* ---- For the handler ----------------------------------------------------- */

static void run_listen(struct server *s, int flags)
{
    socket_read(s, flags);
    json_t *run = frames_heed(s);
    if (run != NULL) { /* a second run: no worker sends one */
        json_decref(run);
        s->at_end = s->cancelled = 1;
    }
}

static int serve_is_cancelled(struct stint_run *pub)
{
    struct server *s = (struct server *)pub;
    int64_t now_ms = clock_mono_ms();
    if (s->cancelled || now_ms == s->looked_ms)
        return s->cancelled;
    s->looked_ms = now_ms;
    run_listen(s, MSG_DONTWAIT);
    return s->cancelled;
}

static void serve_progress(struct stint_run *pub, double percent,
                           const char *text)
{
    struct server *s = (struct server *)pub;
    json_t *frame = json_pack("{s:s, s:s, s:s}", "type", "progress", "run",
                              s->run, "text", text);
    if (percent >= 0)
        json_object_set_new(frame, "percent", json_real(percent));
    frame_send(s, frame);
}

/* Prints it: in a frame it would lose its place among what the function
 * prints. */
static void serve_log(struct stint_run *pub, const char *text, size_t len)
{
    (void)pub;
    fwrite(text, 1, len, stdout);
    fflush(stdout);
}

/* A state is checked: if it cannot be parsed now, there is no memory. */
static json_t *state_json(const char *state)
{
    json_t *v = state != NULL ? json_loads(state, JSON_DECODE_ANY, NULL) : NULL;
    if (state != NULL && v == NULL)
        memory_end();
    return v;
}

static int serve_save(struct stint_run *pub, const char *state)
{
    struct server *s = (struct server *)pub;
    frame_send(s, json_pack("{s:s, s:s, s:o}", "type", "save", "run", s->run,
                            "state", state_json(state)));
    while (s->n_saved < pub->n_saves && !s->cancelled)
        run_listen(s, 0);
    return s->n_saved < pub->n_saves ? -1 : 0;
}

static void serve_emit(struct stint_run *pub, const char *value)
{
    struct server *s = (struct server *)pub;
    frame_send(s, json_pack("{s:s, s:s, s:o}", "type", "emit", "run", s->run,
                            "value", state_json(value)));
}

static const struct stint_run_ops serve_ops = {
    serve_is_cancelled, serve_progress, serve_log, NULL,
    serve_save,         serve_emit};

/* ---- A run --------------------------------------------------------------- */

static int64_t scheduled_ms_of(const json_t *task)
{
    const char *text =
        json_string_value(json_object_get(task, "scheduled_time"));
    int64_t ms = 0;
    int is_relative = 0;
    return text != NULL && time_text_read(text, &ms, &is_relative) == 0 ? ms
                                                                        : 0;
}

static void run_show(struct stint_run *pub, const json_t *frame)
{
    json_t *task = json_object_get(frame, "task");
    pub->task = json_incref(task);
    pub->id = word_of(task, "id");
    pub->function = word_of(task, "function");
    pub->fence = (uint64_t)json_integer_value(json_object_get(task, "fence"));
    pub->attempt = (int)json_integer_value(json_object_get(task, "attempt"));
    pub->scheduled_ms = scheduled_ms_of(task);
    pub->deadline_wall_ms =
        json_integer_value(json_object_get(frame, "deadline"));
    pub->end_mono_ms =
        clock_mono_ms() +
        (int64_t)(1000 * json_number_value(json_object_get(frame, "timeout")));
}

static json_t *retry_json(const struct run_result *r)
{
    if (r->retry == RETRY_NEVER)
        return json_string("never");
    return r->retry == RETRY_AFTER ? json_real((double)r->retry_ms / 1000)
                                   : NULL;
}

/* The result is JSON (result_fault), and may be large, so it is copied. */
static void done_send(struct server *s, const char *run,
                      const struct run_result *r)
{
    struct buf *out = &s->out;
    if (frame_write(out, json_pack("{s:s, s:s}", "type", "done", "run", run)))
        memory_end();
    if (r->result != NULL) {
        out->len--; /* the closing brace */
        if (buf_add_str(out, ",\"result\":") ||
            buf_add(out, r->result, r->result_len) || buf_add_str(out, "}") ||
            frame_end(out))
            memory_end();
    }
    out_send(s);
}

static void again_send(struct server *s, const struct run_again *again)
{
    frame_send(
        s, json_pack("{s:s, s:s, s:f, s:b, s:o*}", "type", "again", "run",
                     s->run, "after", (double)again->after_ms / 1000, "signal",
                     again->for_signal, "state", state_json(again->state)));
}

static void answer_send(struct server *s, const char *run,
                        const struct run_result *r)
{
    const char *limit;
    json_t *cost;
    json_object_foreach (r->spent, limit, cost)
        frame_send(s, json_pack("{s:s, s:s, s:s, s:O}", "type", "spend", "run",
                                run, "limit", limit, "cost", cost));
    if (r->outcome == RUN_COMPLETED)
        done_send(s, run, r);
    else if (r->outcome == RUN_CONTINUED)
        again_send(s, &r->again);
    else
        frame_send(s, json_pack("{s:s, s:s, s:s, s:o*, s:s*}", "type", "failed",
                                "run", run, "error", r->error, "retry",
                                retry_json(r), "limit", r->held_limit));
}

/* ---- The tasks of a call ------------------------------------------------- */

static int served_is_cancelled(struct stint_run *pub)
{
    struct served *m = (struct served *)pub;
    return serve_is_cancelled(&m->server->pub) || m->cancelled;
}

static void served_progress(struct stint_run *pub, double percent,
                            const char *text)
{
    serve_progress(&((struct served *)pub)->server->pub, percent, text);
}

static void served_log(struct stint_run *pub, const char *text, size_t len)
{
    struct served *m = (struct served *)pub;
    struct buf clean;
    buf_init(&clean, OUTPUT_BYTES_MAX);
    if (utf8_clean(&clean, text, len) < 0)
        memory_end();
    frame_send(m->server, json_pack("{s:s, s:s, s:s}", "type", "output", "run",
                                    m->run, "text", clean.data));
    buf_close(&clean);
}

static void served_on_answer(struct stint_run *pub, const struct run_result *r)
{
    struct served *m = (struct served *)pub;
    answer_send(m->server, m->run, r);
}

static void members_show(struct server *s, const json_t *runs)
{
    static const struct stint_run_ops ops = {.is_cancelled =
                                                 served_is_cancelled,
                                             .progress = served_progress,
                                             .log = served_log};
    s->pub.n_members = json_array_size(runs);
    if (s->pub.n_members == 0)
        return;
    s->pub.members = calloc(s->pub.n_members, sizeof(struct stint_run *));
    for (size_t i = 0; i < s->pub.n_members; i++) {
        struct served *m = calloc(1, sizeof(*m));
        if (m == NULL || s->pub.members == NULL)
            memory_end();
        m->server = s;
        m->run = word_of(json_array_get(runs, i), "run");
        m->pub.ops = &ops;
        m->pub.on_answer = served_on_answer;
        run_show(&m->pub, json_array_get(runs, i));
        s->pub.members[i] = &m->pub;
    }
}

static void members_free(struct server *s)
{
    for (size_t i = 0; i < s->pub.n_members; i++) {
        stint_run_clear(s->pub.members[i]);
        free(s->pub.members[i]);
    }
    free(s->pub.members);
}

/* ---- Serving ------------------------------------------------------------- */

static void serve_run(struct server *s, const json_t *frame)
{
    struct run_result r = {0};
    s->run = word_of(frame, "run");
    s->cancelled = 0;
    s->n_saved = 0;
    run_show(&s->pub, frame);
    members_show(s, json_object_get(frame, "runs"));
    const struct function *f = s->find(s->pub.function, s->find_arg);
    int status = 1;
    if (f != NULL)
        status = stint_run_call(&s->pub, f);
    else
        stint_run_set_error(&s->pub, "there is no such function");
    fflush(stdout);
    fflush(stderr);
    stint_run_judge(&s->pub, status, &r);
    answer_send(s, s->run, &r);
    members_free(s);
    stint_run_clear(&s->pub);
    s->run = NULL;
}

int serve(int fd, const struct function *(*find)(const char *name, void *arg),
          void *find_arg)
{
    struct server s = {.pub = {.ops = &serve_ops},
                       .fd = fd,
                       .find = find,
                       .find_arg = find_arg};
    frames_init(&s.in);
    buf_init(&s.out, FRAME_HEAD + LARGE_FRAME_BYTES_MAX);
    frame_send(&s, json_pack("{s:s, s:i, s:b, s:b, s:s}", "type", "hello",
                             "protocol", 1, "collect", 1, "large", 1, "name",
                             "C functions"));
    while (!s.at_end) {
        json_t *run = frames_heed(&s);
        if (run != NULL)
            serve_run(&s, run);
        else if (!s.at_end)
            socket_read(&s, 0);
        json_decref(run);
    }
    frames_close(&s.in);
    buf_close(&s.out);
    return 0;
}
