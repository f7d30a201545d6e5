/* SPDX-License-Identifier: MIT */
/* A resident is a process that stays and takes run after run. These functions
 * start it, exchange frames with it and read its output, until nothing of it is
 * left. Its owner (pool_entry.c, pool_run.c) knows what the frames mean. */
#ifndef STINT_WORKER_RESIDENT_H
#define STINT_WORKER_RESIDENT_H

#include <event2/event_struct.h>
#include <stdint.h>
#include <stint/stint.h>
#include <sys/resource.h>

#include "run/base/echo.h"
#include "run/capture.h"
#include "run/frame.h"
#include "run/process/children.h"

struct child_pool;
struct json_t;
struct log;
struct nursery;
struct resident;

/* What the residents of an executor share. */
struct resident_home {
    struct event_base *base;
    struct children *children;
    const struct log *log;
    struct echo *echo;                   /* may be NULL */
    int64_t grace_ms;                    /* for STINT_CHILD_OPTIONS */
    struct nursery *nursery;             /* starts those that have no argv */
    char worker[STINT_NAME_LEN * 2 + 1]; /* as in STINT_WORKER */
    char **env;                          /* see env_child; owned */
    const char *hash_seed;               /* see executor_options */
    uint64_t n_started;
    char scratch[FRAME_READ];
    /* A frame has come. Its type, object and text are borrowed. */
    void (*on_frame)(struct resident *r, const char *type, struct json_t *frame,
                     const char *json);
    /* This comes before on_frame. It returns 1 if it has taken the frame
     * unparsed. */
    int (*on_text)(struct resident *r, const char *json, size_t len);
    /* The process has closed its socket or broken the protocol, so no frame
     * will come, and none should be sent. This may be called twice. */
    void (*on_silent)(struct resident *r);
    /* The process has read all frames that had to wait. */
    void (*on_caught_up)(struct resident *r);
    /* Nothing is left of the process, or of what it has started. status, usage,
     * capture and fault say how it has ended. This may start the next one. */
    void (*on_gone)(struct resident *r);
};

struct resident {
    /* This must be the first member. Its pid is 0 once the process is
     * reaped. */
    struct kid kid;
    struct resident_home *home;
    const struct child_pool *how; /* borrowed */
    int is_up;                    /* from resident_start to on_gone */
    int is_template;              /* It is asked to preload. */
    /* STINT_CHILD_ID=…, which it and its children have in their
     * environments. */
    char entry[STINT_NAME_LEN * 2 + 48];
    /* How it has broken the protocol, or why it could not be started, or "". */
    char fault[200];
    int at_eof; /* It has closed its socket. */
    int unread; /* It did so before it had read all frames. */
    /* This and `usage` are set when it is reaped. It is -1 if there was no
     * process, or if somebody else has reaped it. */
    int status;
    struct rusage usage;
    /* Its output is kept in `capture`. Otherwise it goes to the log. */
    int listens;
    int may_clear;   /* as in struct capture */
    int has_capture; /* `capture` is in use. */
    struct capture capture;
    size_t frame_len;     /* the length of the text that on_frame gets */
    struct capture *also; /* A second capture that gets its output, or NULL. */
    int is_echoed;        /* Its output is copied to the worker's output. */
    /* How many of its runs must not be echoed. While it has any, nothing is. */
    int n_unechoed;
    /* Such a run has ended, and nothing is echoed until another run begins. */
    int is_hushed;
    struct echo_line lines[PIPE_ERR + 1];
    /* A search has found no process of it since its socket was last read. So no
     * run whose answer has been read has left one. */
    int is_childless;
    pid_t peer; /* The pid of an attached process if it is known, or 0. */
    /* The rest is private. */
    int fd; /* its socket, or -1 */
    int out_fd[PIPE_ERR + 1];
    struct event on_socket, on_nap_end, on_room, on_out[PIPE_ERR + 1];
    int has_events;
    struct frames frames;
    struct buf unsent;
    size_t unsent_at; /* So many of its bytes have been sent. */
    int is_behind;    /* The socket has had no room for `unsent`. */
};

/* Starts the process. `home` and `how` must be set. After -1, `fault` says why
 * it could not be started. */
int resident_start(struct resident *r);
/* Asks a template to fork, instead of resident_start. After -1, `fault` says
 * why. Otherwise resident_adopt must follow. */
int resident_ask(struct resident *r, struct resident *template);
/* Takes the process that the template has named. Returns -1 if pid is 0 or no
 * fork of the template. `fault` has `why` then. */
int resident_adopt(struct resident *r, const struct resident *template,
                   pid_t pid, const char *why);
/* Returns 1 if somebody else has started it. Then nothing here kills it, and
 * on_gone never comes. */
int resident_is_attached(const struct resident *r);
/* Returns 1 if it has ended. Frames that it has sent before may still come. */
int resident_has_ended(const struct resident *r);
/* These are for resident_start.c. The first begins to read from its
 * descriptors, and the second closes them. */
void resident_open(struct resident *r);
void resident_release(struct resident *r);
/* Captures its output from now on. */
void resident_listen(struct resident *r, int may_clear);
/* Returns the capture, which is empty if nothing has come. */
struct capture *resident_capture(struct resident *r);
/* Drops the capture, and logs later output. */
void resident_ignore(struct resident *r);
/* Reads no frames for a moment, so that they gather and the process's writes do
 * not wake the worker. */
void resident_nap(struct resident *r);
/* Reads what it has written so far, up to a limit. */
void resident_drain(struct resident *r);
/* Sends a copy of the frame, and keeps what the process does not read at once.
 * If that grows too large, it calls resident_break. */
void resident_send(struct resident *r, const struct buf *frame);
/* Does the same, but in one write with other frames of this turn of the event
 * loop. */
void resident_send_soon(struct resident *r, const struct buf *frame);
/* Lets frames in both directions have up to LARGE_FRAME_BYTES_MAX. */
void resident_allow_long_frames(struct resident *r);
/* Returns 1 if frames wait until it has read earlier ones. */
int resident_is_behind(const struct resident *r);
/* Kills it and its process group; on_gone follows. */
void resident_kill(struct resident *r);
/* Does the same because it has broken the protocol. It keeps the first
 * fault. */
void resident_break(struct resident *r, const char *why);
/* Call it at the worker's end. Returns 1 if the process is gone, and on_gone
 * does not come. With `must`, it kills the process and waits for it. */
int resident_close(struct resident *r, int must);

#endif
