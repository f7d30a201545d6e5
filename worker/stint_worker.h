/* SPDX-License-Identifier: MIT */
/* A worker on an event base. Its files, each of which calls only those below:
 *
 *     supervisor.c     runs stint_worker in a child process, again and again
 *     stint_worker.c   the public functions
 *     loop.c           the timer, the word to stop, the end
 *     testing.c        instead of loop.c: driven by a test
 *     reload.c         another configuration for a running worker
 *     executors.c, connections.c, config_build.c, announce.c, discover.c,
 *     sources.c, other_redis.c
 *     decide/          worker_tick and the layers below, see worker.h */
#ifndef STINT_WORKER_STINT_WORKER_H
#define STINT_WORKER_STINT_WORKER_H

#include <sys/types.h>

#include "decide/decide.h"
#include "redis/connection/store.h"
#include "redis/url/conf.h"
#include "run/sandbox/grant.h"
#include "state/worker.h"

struct children;
struct event;

/* A C function that stint_worker_register named: part of each configuration. */
struct registered {
    struct registered *next;
    char *name;
    stint_handler_fn fn;
    void *arg;
    struct stint_function_options o; /* settings: owned */
};

/* What is written to stop_fd, a byte each. WORD_STOPS(n): the supervisor was
 * asked to stop n times in all, at most WORD_STOPS_MAX. */
#define WORD_STOP      'x'
#define WORD_RELOAD    'r'
#define WORD_STOPS(n)  ('0' + (n))
#define WORD_STOPS_MAX 9

/* The connection behind one of w.wakeups. */
struct wait_connection {
    struct wait_connection *next;
    struct worker_wait *wait; /* borrowed */
    struct store *store;      /* NULL while there is no connection for calls */
    struct script_caller caller;
};

struct stint_worker {
    struct worker w;
    struct log log;
    struct log_limit log_limit;

    /* Options, as given: owned, or NULL. */
    char *url;
    char *name_space;
    char *config_path;
    char *tasks;
    char *watch;
    char **groups;   /* NULL: the file's */
    int concurrency; /* 0: the file's */
    char *directory;
    int64_t start_timeout_ms;      /* 0: none */
    struct registered *registered; /* a list, the last first */

    /* Configurations: reload.c */
    struct config *config;     /* owned; new runs go by it */
    struct config *next;       /* owned; it waits for the functions of "*" */
    struct stint_err unloaded; /* why the first one never got them */
    int old_directory_fd; /* to go back to if `next` is refused; -1: none */
    struct config *older; /* owned, a list: some runs still go by these */
    struct config *first; /* the one that C functions in processes were forked
                               with; it stays */
    int64_t files_open;   /* open files at the start; 0: not counted yet */

    /* Watched files: sources.c */
    int64_t sources_mono_ms; /* the next look; 0: there was none */
    uint64_t sources_sum;

    /* What the service manager is told: announce.c */
    int announces;
    int is_ready, says_stopping;
    int64_t status_mono_ms, watchdog_ms, watchdog_mono_ms;
    int news_fd; /* to the supervisor, who passes it on; -1: tell it directly.
                     Owned */

    /* Words: loop.c */
    int stop_fd[2];    /* stint_worker_stop writes, the loop reads */
    int stops_heard;   /* words from anybody */
    int stops_told;    /* the supervisor's count */
    int stops_counted; /* how many of them w.stop.n_asked has */
    int hello_fd;      /* the supervisor reads names of groups there; -1 */

    /* Connections: connections.c */
    struct conf conf;    /* with the namespace */
    struct store *store; /* for calls */
    struct script_caller caller;
    struct wait_connection *waits; /* owned, a list */
    struct event *again;           /* pending: load the functions again */
    enum stint_code told;          /* why they could not be loaded, as logged */
    int has_warned;                /* of Redis's settings */

    /* Executors: executors.c */
    int64_t keys_mono_ms;      /* when to read the key file again */
    struct grant access;       /* of runs to Redis */
    struct children *children; /* NULL: none */
    struct echo *echo;
    int guard_fd;
    pid_t guard;

    /* The loop, from loop_open to its end: loop.c */
    struct event_base *base; /* borrowed */
    struct event *timer, *stop, *end;
    stint_worker_end_fn on_end;
    void *end_arg;
    int has_run;  /* it can run once only */
    int is_stuck; /* a function never returned: what it uses is never freed */
    struct bed *bed; /* testing.c; NULL: no test drives it */
    void (*leave_bed)(stint_worker *sw); /* set together with bed */
};

/* loop.c. Connects, makes the executors and adds the worker's events to
 * sw->base. Calls sw->on_end at its end, when all is closed. On an error
 * nothing is left. */
int loop_open(stint_worker *sw, struct stint_err *err);

/* connections.c. Reads URL and options into sw->conf, and tries to connect
 * once. */
int connections_check(stint_worker *sw, struct stint_err *err);
int connections_open(stint_worker *sw, struct stint_err *err);
void connections_close(stint_worker *sw);

/* executors.c. Makes the executors of sw->config, and what watches over their
 * processes, which is closed last. */
int executors_open(stint_worker *sw, struct stint_err *err);
void executors_close(stint_worker *sw);
void watchers_close(stint_worker *sw);
/* Does it serve a process that it has not started? */
int executors_are_attached(const stint_worker *sw);
/* At the end: tells children to exit. Returns 1 when none is left to wait
 * for. */
int executors_dismiss(stint_worker *sw);
/* What runs a configuration's tasks of that kind. NULL: err is set. */
struct executor *executor_make(stint_worker *sw, struct config *c,
                               enum executor_kind kind, struct stint_err *err);
/* Gives a configuration's functions access to Redis, where they may have it.
 * Only warns where they can do without. */
int executors_grant(stint_worker *sw, struct config *c, struct stint_err *err);
/* files.c. Makes sure that there are enough open files for the slots of c, and
 * sets c->casts by what is left. It only warns if the limit is too low: a worker
 * that never fills its slots can do with that. */
void files_reserve(stint_worker *sw, struct config *c);

/* config_build.c. The configuration by options, file and registered functions.
 * Free it by config_free. NULL: err is set. */
struct config *config_build(const stint_worker *sw, struct stint_err *err);

/* discover.c. Adds the functions that a child of "*" has named to c. 1: there
 * are new ones. 0: no news. -1: a child did not start, or its list is wrong. */
int discover_read(stint_worker *sw, struct config *c, struct stint_err *err);
/* other_redis.c. Warns if the application queues into another Redis than the
 * worker serves. child_url is from a child's hello, and may be NULL. */
void other_redis_warn(const stint_worker *sw, const char *child_url);
/* sources.c. Looks at the watched files, if that is due. */
int sources_have_changed(stint_worker *sw, int64_t now_ms);

/* reload.c. Changes to sw->directory, if there is one. Errors: INVALID. */
int directory_enter(const stint_worker *sw, struct stint_err *err);
/* Reads the configuration file again. If it cannot be used, the old
 * configuration stays, and the log says why. */
void reload_now(stint_worker *sw);
/* Follows watched files and the functions of "*". Returns the next deadline. */
int64_t reload_tick(stint_worker *sw, int64_t now_ms);
/* Frees configurations that nothing runs by any more. */
void reload_settle(stint_worker *sw);
/* At the end: closes the executors of old configurations; then frees all. */
void reload_close(stint_worker *sw);
void reload_free(stint_worker *sw);

/* announce.c. The tick returns the next deadline. */
void announce_begin(stint_worker *sw);
void announce_ready(stint_worker *sw);
void announce_reload(stint_worker *sw, int is_over);
int64_t announce_tick(stint_worker *sw, int64_t now_ms);

/* ---- For the supervisor: stint_worker.c ---------------------------------- */

/* Writes a word; async-signal-safe. fd -1: does nothing. */
void word_write(int fd, char word);
const char *worker_name_of(const stint_worker *sw);
/* By index; NULL: no more. */
const char *worker_group_of(const stint_worker *sw, int i);
/* A line "G NAME" for each group that comes later is written there. */
void worker_hello_to(stint_worker *sw, int fd);
/* Words come through this pipe. Takes it. */
void worker_words_from(stint_worker *sw, const int fds[2]);
/* News for the service manager go there. Takes the socket. */
void worker_news_to(stint_worker *sw, int fd);

#endif
