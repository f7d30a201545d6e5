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

/* A C function that stint_worker_register has named. Every configuration gets
 * it. */
struct registered {
    struct registered *next;
    char *name;
    stint_handler_fn fn;
    void *arg;
    struct stint_function_options o; /* Its `settings` are owned. */
};

/* The bytes that may be written to stop_fd. WORD_STOPS(n) says that the
 * supervisor was asked to stop n times in all, at most WORD_STOPS_MAX. */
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

    /* The options as they were given. Each text is owned, or NULL. */
    char *url;
    char *name_space;
    char *config_path;
    char *tasks;
    char *watch;
    char **groups;   /* NULL means those of the file. */
    int concurrency; /* 0 means that of the file. */
    char *directory;
    int64_t start_timeout_ms;      /* 0 means no limit. */
    struct registered *registered; /* a list, the newest first */

    /* Configurations: reload.c */
    struct config *config; /* New runs use this one. It is owned. */
    /* This one waits until a child has named the functions of "*". It is
     * owned. */
    struct config *next;
    /* Why the first configuration never got those functions. */
    struct stint_err unloaded;
    /* The directory to go back to if `next` is refused, or -1. */
    int old_directory_fd;
    /* The list of replaced ones that runs still use. They are owned. */
    struct config *older;
    /* The one with which the processes for C functions were forked. It is never
     * replaced. */
    struct config *first;
    /* How many files were open at the start, or 0 before they are counted. */
    int64_t files_open;

    /* "PYTHONHASHSEED=N", or empty until Redis has told it: connections.c */
    char hash_seed[32];

    /* Watched files: sources.c */
    int64_t sources_mono_ms; /* when to look next; 0 before the first look */
    uint64_t sources_sum;

    /* What the service manager is told: announce.c */
    int announces;
    int is_ready, says_stopping;
    int64_t status_mono_ms, watchdog_ms, watchdog_mono_ms;
    /* The socket to the supervisor, which passes the news on. It is owned. With
     * -1, the worker tells the service manager directly. */
    int news_fd;

    /* Requests to stop or to reload: loop.c */
    /* stint_worker_stop writes to this pipe, and the loop reads it. */
    int stop_fd[2];
    int stops_heard;   /* how many WORD_STOP have come */
    int stops_told;    /* the last n of WORD_STOPS(n) */
    int stops_counted; /* how many of these requests w.stop.n_asked includes */
    /* The supervisor reads the names of groups from here. It is -1 without
     * one. */
    int hello_fd;

    /* Connections: connections.c */
    struct conf conf;    /* with the namespace */
    struct store *store; /* for calls */
    struct script_caller caller;
    struct wait_connection *waits; /* owned, a list */
    struct {                       /* see calls/slow_link.c */
        struct store *store;       /* NULL unless it is needed */
        struct script_caller caller;
        int is_connected;
    } spare;
    /* This timer loads the Lua library again after a failure. */
    struct event *again;
    enum stint_code told; /* The last such failure that the log has shown. */
    int has_library;      /* Redis has had the library since the start. */
    int was_refused;      /* At the start, Redis could not be used yet. */
    int has_warned;       /* The log has warned of Redis's settings. */

    /* Executors: executors.c */
    int64_t keys_mono_ms;      /* when to read the key file again */
    struct grant access;       /* the access of runs to Redis */
    struct children *children; /* may be NULL */
    struct echo *echo;
    int guard_fd;
    pid_t guard;

    /* The loop, from loop_open to its end: loop.c */
    struct event_base *base; /* borrowed */
    struct event *timer, *stop, *end;
    stint_worker_end_fn on_end;
    void *end_arg;
    int has_run; /* A worker can run only once. */
    /* A function has never returned, so what it uses is never freed. */
    int is_stuck;
    struct bed *bed; /* The test that drives the worker (testing.c), or NULL. */
    void (*leave_bed)(stint_worker *sw); /* set together with bed */
};

/* loop.c. Connects, makes the executors and adds the worker's events to
 * sw->base. When the worker has ended and all is closed, it calls sw->on_end.
 * After an error, nothing is left open. */
int loop_open(stint_worker *sw, struct stint_err *err);

/* connections.c. Reads URL and options into sw->conf, and tries to connect
 * once. */
int connections_check(stint_worker *sw, struct stint_err *err);
int connections_open(stint_worker *sw, struct stint_err *err);
void connections_close(stint_worker *sw);

/* executors.c. Makes the executors of sw->config, and the watchers of their
 * processes. Close the watchers last. */
int executors_open(stint_worker *sw, struct stint_err *err);
void executors_close(stint_worker *sw);
void watchers_close(stint_worker *sw);
/* Returns 1 if the worker serves a process that it has not started. */
int executors_are_attached(const stint_worker *sw);
/* Tells the child processes to exit, at the worker's end. Returns 1 when none
 * is left to wait for. */
int executors_dismiss(stint_worker *sw);
/* Makes the configuration's executor of that kind. Returns NULL after an
 * error. */
struct executor *executor_make(stint_worker *sw, struct config *c,
                               enum executor_kind kind, struct stint_err *err);
/* Gives a configuration's functions the access to Redis that they may have. If
 * that fails and they can do without, it only warns. */
int executors_grant(stint_worker *sw, struct config *c, struct stint_err *err);
/* files.c. Makes sure that there are enough open files for the slots of c, and
 * sets c->casts by what is left. It only warns if the limit is too low: a worker
 * that never fills its slots can do with that. */
void files_reserve(stint_worker *sw, struct config *c);

/* config_build.c. Builds the configuration from the file, the options and the
 * registered functions. Free it with config_free. Returns NULL after an
 * error. */
struct config *config_build(const stint_worker *sw, struct stint_err *err);

/* discover.c. Adds to c the functions that a child of "*" has named. Returns 1
 * if there are new ones, 0 if there are none, and -1 if a child did not start
 * or its list is wrong. */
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
/* Frees the old configurations that no run uses any more. */
void reload_settle(stint_worker *sw);
/* At the worker's end, the first closes the executors of old configurations,
 * and the second frees all configurations. */
void reload_close(stint_worker *sw);
void reload_free(stint_worker *sw);

/* announce.c. The tick returns the next deadline. */
void announce_begin(stint_worker *sw);
void announce_ready(stint_worker *sw);
/* Says why the worker is not ready. */
void announce_fault(stint_worker *sw, const struct stint_err *err);
void announce_reload(stint_worker *sw, int is_over);
int64_t announce_tick(stint_worker *sw, int64_t now_ms);

/* ---- For the supervisor: stint_worker.c ---------------------------------- */

/* Writes one of the WORD_ bytes, unless fd is -1. It is async-signal-safe. */
void word_write(int fd, char word);
const char *worker_name_of(const stint_worker *sw);
/* Returns the name of the i-th group, or NULL if there are not so many. */
const char *worker_group_of(const stint_worker *sw, int i);
/* Has the worker write a line "G NAME" to fd for each group that it serves
 * later. */
void worker_hello_to(stint_worker *sw, int fd);
/* Has the worker read the WORD_ bytes from this pipe, which it takes. */
void worker_words_from(stint_worker *sw, const int fds[2]);
/* Has the worker send its news for the service manager to this socket, which it
 * takes. */
void worker_news_to(stint_worker *sw, int fd);

#endif
