/* SPDX-License-Identifier: MIT */
/* The public functions of <stint/worker.h>: options, C functions, running and
 * stopping. */
#define _GNU_SOURCE /* gethostname, pipe2 */
#include "stint_worker.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "err.h"
#include "sized.h"
#include "time/clock.h"
#include "time/heartbeat.h"

/* ---- Making one ---------------------------------------------------------- */

static int release_is_valid(const char *release)
{
    for (const char *p = release; *p != '\0'; p++)
        if (*p != '+' && !task_group_is_valid(p, 1))
            return 0;
    return strlen(release) <= STINT_RELEASE_LEN;
}

/* The name in Redis is NAME.RANDOM, or NAME.RANDOM+RELEASE. */
static void name_make(stint_worker *sw, const char *name, const char *release)
{
    static const char digits[] = "0123456789abcdefghjkmnpqrstvwxyz";
    unsigned char random[8] = {0};
    char tail[9];
    struct worker *w = &sw->w;
    if (gethostname(w->record.host, sizeof(w->record.host) - 1) < 0)
        snprintf(w->record.host, sizeof(w->record.host), "localhost");
    for (char *p = w->record.host; *p != '\0'; p++)
        if (!task_group_is_valid(p, 1))
            *p = '-';
    w->record.pid = getpid();
    if (name != NULL)
        snprintf(w->record.shown, sizeof(w->record.shown), "%.110s", name);
    else
        snprintf(w->record.shown, sizeof(w->record.shown), "%s.%" PRId64,
                 w->record.host, w->record.pid);
    if (getrandom(random, sizeof(random), 0) < 0)
        memcpy(random, &w->record.pid, sizeof(w->record.pid));
    for (int i = 0; i < 8; i++)
        tail[i] = digits[random[i] & 31];
    tail[8] = '\0';
    int room = 110 - (int)strlen(release) - (*release != '\0');
    snprintf(w->name, sizeof(w->name), "%.*s.%s%s%s", room, w->record.shown,
             tail, *release != '\0' ? "+" : "", release);
}

static int options_keep(stint_worker *sw, const struct stint_worker_options *o,
                        struct stint_err *err)
{
    size_t n = 0;
    while (o->groups != NULL && o->groups[n] != NULL)
        n++;
    int failed =
        (o->url != NULL && (sw->url = strdup(o->url)) == NULL) ||
        (o->name_space != NULL &&
         (sw->name_space = strdup(o->name_space)) == NULL) ||
        (o->config_path != NULL &&
         (sw->config_path = strdup(o->config_path)) == NULL) ||
        (o->tasks != NULL && (sw->tasks = strdup(o->tasks)) == NULL) ||
        (o->directory != NULL &&
         (sw->directory = strdup(o->directory)) == NULL) ||
        (o->watch != NULL && (sw->watch = strdup(o->watch)) == NULL) ||
        (n > 0 && (sw->groups = calloc(n + 1, sizeof(*sw->groups))) == NULL);
    for (size_t i = 0; i < n && !failed; i++)
        failed = (sw->groups[i] = strdup(o->groups[i])) == NULL;
    sw->concurrency = o->concurrency;
    return failed ? err_set(err, STINT_NOMEM, "out of memory") : 0;
}

static int options_read(stint_worker *sw, const struct stint_worker_options *o,
                        struct stint_err *err)
{
    struct worker *w = &sw->w;
    if (o->concurrency < 0 || o->concurrency > CONCURRENCY_MAX)
        return err_set(err, STINT_INVALID, "concurrency must be from 1 to %d",
                       CONCURRENCY_MAX);
    if (o->prefetch < 0 || o->prefetch > PREFETCH_MAX)
        return err_set(err, STINT_INVALID, "prefetch must be from 0 to %d",
                       PREFETCH_MAX);
    w->slots.prefetch = o->prefetch;
    if (o->name != NULL && (strlen(o->name) > 100 ||
                            !task_group_is_valid(o->name, strlen(o->name))))
        return err_set(err, STINT_INVALID,
                       "name must be 1 to 100 of A-Za-z0-9_.-");
    if (heartbeat_read(&w->times.heartbeat_ms, o->heartbeat_s, err))
        return -1;
    w->times.lease_ms = LEASE_MS(w->times.heartbeat_ms);
    if (seconds_read(&w->times.shutdown_ms, "shutdown_s", o->shutdown_s, 30,
                     err) ||
        seconds_read(&w->times.grace_ms, "grace_s", o->grace_s, 5, err))
        return -1;
    if (seconds_read(&sw->start_timeout_ms, "start_timeout_s",
                     o->start_timeout_s, 0, err))
        return -1;
    if (o->log_output < STINT_OUTPUT_OFF || o->log_output > STINT_OUTPUT_ALL)
        return err_set(err, STINT_INVALID, "log_output: no such one");
    w->log_output = o->log_output == STINT_OUTPUT_ALL  ? ECHO_ALL
                    : o->log_output == STINT_OUTPUT_ON ? ECHO_ON
                                                       : ECHO_OFF;
    if (o->directory != NULL && o->directory[0] != '/')
        return err_set(err, STINT_INVALID,
                       "directory must be an absolute path");
    w->drain.is_wanted = o->drain;
    w->drain.began_mono_ms = clock_mono_ms();
    if (o->max_empty_runs < 0)
        return err_set(err, STINT_INVALID, "max_empty_runs must be >= 0");
    w->empty.max = o->max_empty_runs;
    const char *release = o->release ? o->release : getenv("STINT_RELEASE");
    if (release != NULL && !release_is_valid(release))
        return err_set(err, STINT_INVALID,
                       "release must be 1 to %d of A-Za-z0-9_.+-",
                       STINT_RELEASE_LEN);
    name_make(sw, o->name, release != NULL ? release : "");
    if (options_keep(sw, o, err) < 0 || directory_enter(sw, err) < 0 ||
        task_keys_load(&w->keys, err) < 0)
        return -1;
    w->config = sw->config = config_build(sw, err);
    return w->config != NULL ? groups_make(w, err) : -1;
}

stint_worker *stint_worker_new(const struct stint_worker_options *options,
                               struct stint_err *err)
{
    ERR_OWN(err);
    struct stint_worker_options o = STINT_WORKER_OPTIONS_INIT;
    if (sized_read(&o, options, "stint_worker_options", err))
        return NULL;
    stint_worker *sw = calloc(1, sizeof(*sw));
    if (sw == NULL) {
        err_set(err, STINT_NOMEM, "out of memory");
        return NULL;
    }
    sw->hello_fd = sw->old_directory_fd = -1;
    sw->news_fd = -1;
    sw->stop_fd[0] = sw->stop_fd[1] = sw->guard_fd = -1;
    sw->guard = -1;
    sw->log_limit.clock = clock_mono_ms;
    sw->log = (struct log){o.log, o.log_arg, &sw->log_limit};
    sw->w.log_runs = o.log_runs;
    sw->w.log_records = o.log_records;
    sw->announces = o.announce;
    sw->w.log = &sw->log;
    if (options_read(sw, &o, err) == 0) {
        if (pipe2(sw->stop_fd, O_CLOEXEC | O_NONBLOCK) == 0)
            return sw;
        err_errno(err, "pipe");
    }
    stint_worker_free(sw);
    return NULL;
}

static void registered_free(struct registered *r)
{
    if (r == NULL)
        return;
    free(r->name);
    free((char *)(uintptr_t)r->o.settings);
    free(r);
}

/* Keeps the function for later configurations. */
static int registered_keep(stint_worker *sw, const char *name,
                           stint_handler_fn fn, void *arg,
                           const struct stint_function_options *o)
{
    struct registered *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return -1;
    r->fn = fn;
    r->arg = arg;
    r->o = *o;
    const char *settings = r->o.settings;
    r->o.settings = settings != NULL ? strdup(settings) : NULL;
    r->name = strdup(name);
    if (r->name == NULL || (settings != NULL && r->o.settings == NULL)) {
        registered_free(r);
        return -1;
    }
    r->next = sw->registered;
    sw->registered = r;
    return 0;
}

int stint_worker_register(stint_worker *sw, const char *name,
                          stint_handler_fn fn, void *arg,
                          const struct stint_function_options *o,
                          struct stint_err *err)
{
    ERR_OWN(err);
    if (sw == NULL || name == NULL)
        return err_null(err, "w, name");
    if (sw->base != NULL)
        return err_set(err, STINT_STATE, "the worker runs already");
    struct stint_function_options full = STINT_FUNCTION_OPTIONS_INIT;
    if (sized_read(&full, o, "stint_function_options", err))
        return -1;
    if (registered_keep(sw, name, fn, arg, &full) < 0)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (config_add_function(sw->config, name, fn, arg, &full, err) == 0)
        return 0;
    struct registered *refused = sw->registered;
    sw->registered = refused->next;
    registered_free(refused);
    return -1;
}

void word_write(int fd, char word)
{
    int saved = errno;
    ssize_t n;
    do {
        n = write(fd, &word, 1);
    } while (n < 0 && errno == EINTR);
    (void)n; /* if the pipe is full, the loop will wake up anyway */
    errno = saved;
}

void stint_worker_stop(stint_worker *sw)
{
    if (sw != NULL)
        word_write(sw->stop_fd[1], WORD_STOP);
}

void stint_worker_reload(stint_worker *sw)
{
    if (sw != NULL)
        word_write(sw->stop_fd[1], WORD_RELOAD);
}

void worker_hello_to(stint_worker *sw, int fd)
{
    sw->hello_fd = fd;
}

void worker_words_from(stint_worker *sw, const int fds[2])
{
    for (int i = 0; i < 2; i++) {
        close(sw->stop_fd[i]);
        sw->stop_fd[i] = fds[i];
    }
}

void worker_news_to(stint_worker *sw, int fd)
{
    sw->news_fd = fd;
}

const char *worker_name_of(const stint_worker *sw)
{
    return sw->w.name;
}

const char *worker_group_of(const stint_worker *sw, int i)
{
    return i < sw->w.groups.n ? sw->w.groups.at[i].name : NULL;
}

void stint_worker_free(stint_worker *sw)
{
    if (sw == NULL)
        return;
    if (sw->bed != NULL)
        sw->leave_bed(sw);
    if (sw->news_fd >= 0)
        close(sw->news_fd);
    for (int i = 0; i < 2; i++)
        if (sw->stop_fd[i] >= 0)
            close(sw->stop_fd[i]);
    if (!sw->is_stuck) /* its code may be a module's */
        reload_free(sw);
    while (sw->registered != NULL) {
        struct registered *r = sw->registered;
        sw->registered = r->next;
        registered_free(r);
    }
    for (char **g = sw->groups; g != NULL && *g != NULL; g++)
        free(*g);
    free(sw->groups);
    free(sw->config_path);
    free(sw->tasks);
    free(sw->watch);
    free(sw->directory);
    free(sw->w.groups.at);
    awaited_close(&sw->w.drain);
    keyring_close(&sw->w.keys);
    free(sw->url);
    free(sw->name_space);
    free(sw);
}

/* ---- Running ------------------------------------------------------------- */

int stint_worker_start(stint_worker *sw, struct event_base *base,
                       stint_worker_end_fn on_end, void *arg,
                       struct stint_err *err)
{
    ERR_OWN(err);
    if (sw == NULL || base == NULL)
        return err_null(err, "w, base");
    if (sw->bed != NULL)
        return err_set(err, STINT_STATE, "the worker is driven by a test");
    if (sw->base != NULL || sw->has_run)
        return err_set(err, STINT_STATE, "%s",
                       sw->has_run ? "the worker has run: make a new one"
                                   : "the worker runs already");
    sw->base = base;
    sw->on_end = on_end;
    sw->end_arg = arg;
    return loop_open(sw, err);
}

/* epoll waits whole milliseconds, rounded up, unless told to use a timer. */
static struct event_base *base_new(void)
{
    struct event_config *config = event_config_new();
    struct event_base *base = NULL;
    if (config != NULL &&
        event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER) == 0)
        base = event_base_new_with_config(config);
    if (config != NULL)
        event_config_free(config);
    return base;
}

/* How the worker ended, for stint_worker_run. */
struct ending {
    struct event_base *base;
    int rc;
    struct stint_err *err;
};

static void on_end(int rc, const struct stint_err *err, void *arg)
{
    struct ending *ending = arg;
    ending->rc = rc;
    if (rc < 0)
        err_set(ending->err, err->code, "%s", err->text);
    event_base_loopbreak(ending->base);
}

int stint_worker_run(stint_worker *sw, struct stint_err *err)
{
    ERR_OWN(err);
    if (sw == NULL)
        return err_null(err, "w");
    struct ending ending = {base_new(), -1, err};
    if (ending.base == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    if (stint_worker_start(sw, ending.base, on_end, &ending, err) == 0)
        event_base_dispatch(ending.base);
    if (!sw->is_stuck) /* a function that goes on may still use it */
        event_base_free(ending.base);
    return ending.rc;
}
