/* SPDX-License-Identifier: MIT */
/* A process that stays and takes run after run: starts it, exchanges frames
 * with it, reads its output, until nothing of it is left. Its owner
 * (pool_place.c, pool_run.c) knows what the frames mean. */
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
    struct echo *echo;                   /* NULL: none */
    int64_t grace_ms;                    /* for STINT_CHILD_OPTIONS */
    struct nursery *nursery;             /* starts those without argv */
    char worker[STINT_NAME_LEN * 2 + 1]; /* as in STINT_WORKER */
    char **env;                          /* see env_child; owned */
    uint64_t n_started;
    char scratch[FRAME_READ];
    /* A frame came: its type, object and text, all borrowed. */
    void (*on_frame)(struct resident *r, const char *type, struct json_t *frame,
                     const char *json);
    /* Comes before on_frame. Returns 1 if it has taken the frame unparsed. */
    int (*on_text)(struct resident *r, const char *json, size_t len);
    /* No frame will come, and none should be sent: it has closed its socket, or
     * broke the protocol. May come twice. */
    void (*on_silent)(struct resident *r);
    /* It has caught up with the frames that it was sent. */
    void (*on_caught_up)(struct resident *r);
    /* Nothing is left of it, or of what it started. status, usage, capture and
     * fault say how it ended. May start the next one. */
    void (*on_gone)(struct resident *r);
};

struct resident {
    struct kid kid; /* first; its pid is 0 after it was reaped */
    struct resident_home *home;
    const struct child_pool *how;        /* borrowed */
    int is_up;                           /* from resident_start to on_gone */
    int is_template;                     /* it is asked to preload */
    char entry[STINT_NAME_LEN * 2 + 48]; /* STINT_CHILD_ID=…, in its
                                environment and in those of its children */
    char fault[200]; /* how it broke the protocol, or why it could not
                                be started; "": nothing known */
    int at_eof;      /* it has closed its socket */
    int unread;      /* it did so before it had read all it was sent */
    int status;      /* once reaped, as the next; -1: not known: there
                                was no process, or somebody else reaped it */
    struct rusage usage;
    int listens;     /* what it writes is kept in capture; else it goes
                                to the log */
    int has_capture; /* something was */
    struct capture capture;
    size_t frame_len;     /* of the text that on_frame is given */
    struct capture *also; /* gets what it writes, too; NULL: nothing does */
    int is_echoed;        /* what it writes goes to the worker's output */
    int n_unechoed;       /* but not while it has runs that must stay out */
    int is_hushed;        /* nor from the end of one until another run begins */
    struct echo_line lines[PIPE_ERR + 1];
    pid_t peer; /* an attached process; 0: none, or not known */
    /* -- its own -- */
    int fd; /* -1: closed, or there is none */
    int out_fd[PIPE_ERR + 1];
    struct event on_socket, on_nap_end, on_room, on_out[PIPE_ERR + 1];
    int has_events;
    struct frames frames;
    struct buf unsent;
    int is_behind; /* the socket has had no room for them */
};

/* home and how must be set. -1: fault says why it could not be started. */
int resident_start(struct resident *r);
/* Instead of resident_start: asks a template to fork. -1: as there. Otherwise
 * resident_adopt must follow. */
int resident_ask(struct resident *r, struct resident *template);
/* Takes the process that the template has named. -1: it is none of the
 * template's, or pid is 0; fault says so, or has `why`. */
int resident_adopt(struct resident *r, const struct resident *template,
                   pid_t pid, const char *why);
/* Was it started by somebody else? Then nothing here kills it, and on_gone
 * never comes. */
int resident_is_attached(const struct resident *r);
/* Has it ended? Frames that it sent before may still come. */
int resident_has_ended(const struct resident *r);
/* For resident_start.c: reads from its descriptors from now on; and closes
 * them. */
void resident_open(struct resident *r);
void resident_release(struct resident *r);
/* Captures its output from now on. */
void resident_listen(struct resident *r);
/* The capture, which is empty if nothing came. */
struct capture *resident_capture(struct resident *r);
/* Drops the capture, and logs later output. */
void resident_ignore(struct resident *r);
/* Reads no frames for a moment, so that they gather, and writing them wakes
 * nobody. */
void resident_nap(struct resident *r);
/* Reads what it has written so far, up to a limit. */
void resident_drain(struct resident *r);
/* Sends a frame, copied. Keeps what the process does not read at once; if that
 * gets too much, breaks it. */
void resident_send(struct resident *r, const struct buf *frame);
/* The same, but together with other frames of this turn of the event loop. */
void resident_send_soon(struct resident *r, const struct buf *frame);
/* Do frames wait until it has read earlier ones? */
int resident_is_behind(const struct resident *r);
/* Kills it and its process group; on_gone follows. */
void resident_kill(struct resident *r);
/* The same, because it broke the protocol: keeps the first fault. */
void resident_break(struct resident *r, const char *why);
/* At the worker's end. Returns 1 if it is gone; on_gone does not come. must:
 * kills it and waits. */
int resident_close(struct resident *r, int must);

#endif
