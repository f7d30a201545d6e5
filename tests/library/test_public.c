/* SPDX-License-Identifier: MIT */
/* What holds for all functions of the library. A pointer that is NULL is refused
 * or allowed, and never ends the process. A struct without its size is refused.
 * An error is set by what fails and by nothing else, and no function looks
 * at an older one. */
#include <dirent.h>
#include <event2/event.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <stint/stint.h>
#include <stint/testing.h>

#include "../test.h"
#include "server.h"

static struct server server;
static stint *s, *spooled;
static stint_async *async;
static stint_worker *worker, *idle;
static stint_supervisor *supervisor;
static struct event_base *base;
static stint_task *task;
static stint_task *one[1]; /* of these tasks */
static struct stint_err err;

/* ---- What is passed where nothing is missing ------------------------------ */

static struct stint_options opened = STINT_OPTIONS_INIT;
static struct stint_task_options queued = STINT_TASK_OPTIONS_INIT;
static stint_task *named; /* with an id of its own */
static struct stint_list_options listed = STINT_LIST_OPTIONS_INIT;
static struct stint_search_options searched = STINT_SEARCH_OPTIONS_INIT;
static const struct stint_search_options everything = {
    .size = sizeof(everything), .from = "0"};
static struct stint_act_options changed = STINT_ACT_OPTIONS_INIT;
static struct stint_acted acted = STINT_ACTED_INIT;
static struct stint_command_options told = STINT_COMMAND_OPTIONS_INIT;
static struct stint_trouble_options troubled = STINT_TROUBLE_OPTIONS_INIT;
static struct stint_limit_options limited = STINT_LIMIT_OPTIONS_INIT;
static struct stint_repair_options repair = STINT_REPAIR_OPTIONS_INIT;
static struct stint_repaired repaired = STINT_REPAIRED_INIT;
static struct stint_events_options events = STINT_EVENTS_OPTIONS_INIT;
static struct stint_server_usage usage = STINT_SERVER_USAGE_INIT;
static struct stint_memory memory_set = STINT_MEMORY_INIT;
static struct stint_spool_status spool = STINT_SPOOL_STATUS_INIT;
static struct stint_cron_options cron = STINT_CRON_OPTIONS_INIT;
static struct stint_worker_options works = STINT_WORKER_OPTIONS_INIT;
static struct stint_duties_options duties = STINT_DUTIES_OPTIONS_INIT;
static struct stint_function_options function = STINT_FUNCTION_OPTIONS_INIT;
static struct stint_sync_options synced = STINT_SYNC_OPTIONS_INIT;
static const char yearly[] =
    "{\"id\":\"y\",\"function\":\"f\",\"cronline\":\"@yearly\"}";
static stint_task *wanted[1]; /* of that schedule */
static struct stint_errors errors;
static struct stint_why why;
static struct stint_cron_time times[1];
static struct stint_embedded_status embedded;
static const char *ids[1] = {"there"};
static char spool_dir[100], id[STINT_ID_LEN + 1], cursor[STINT_CURSOR_LEN + 1];
static char notes[STINT_NOTES_LEN + 1];
static char *page; /* a cursor that a call made */
static size_t n;
static uint64_t many, more;
static int64_t step_ms;
static int level;
static unsigned char exist[1];
static stint_call *call;

static int is_curious;     /* callbacks look at a task by the handle, too */
static size_t n_callbacks; /* that have */

static void on_requeued(const struct stint_requeued *t, void *arg)
{
    (void)t, (void)arg;
}

static int on_changed(const char *which, int is_stopping,
                      const struct stint_err *refusal, void *arg)
{
    (void)which, (void)is_stopping, (void)refusal, (void)arg;
    return 0;
}

static int look(void)
{
    static const char *const there[] = {"there"};
    struct stint_err mine = {0};
    if (!is_curious)
        return 0;
    struct stint_status *t = stint_task_status(s, NULL, "there", 0, &mine);
    if (t == NULL)
        fail_msg("in a callback: %s", mine.text);
    stint_status_free(t);
    assert_int_equal(stint_wait(s, "g", there, 1, 0, NULL, NULL, NULL, &mine),
                     -1);
    assert_int_equal(mine.code, STINT_TIMEOUT);
    n_callbacks++;
    return 0;
}

static int on_audit(const char *entry, int64_t at_us, void *arg)
{
    (void)entry, (void)at_us, (void)arg;
    return look();
}

static void on_result(size_t i, const char *status, const char *result,
                      const char *error, void *arg)
{
    (void)i, (void)status, (void)result, (void)error, (void)arg;
}

static void on_kind(const char *kind, int64_t tasks, void *arg)
{
    (void)kind, (void)tasks, (void)arg;
    look();
}

#define SHOWS(name, type)                                                      \
    static int name(const struct type *t, void *arg)                           \
    {                                                                          \
        (void)t, (void)arg;                                                    \
        return look();                                                         \
    }
SHOWS(on_status, stint_status)
SHOWS(on_event, stint_event)
SHOWS(on_node, stint_graph_node)
SHOWS(on_worker, stint_worker_status)
SHOWS(on_stats, stint_stats)
SHOWS(on_finding, stint_finding)
SHOWS(on_measure, stint_measure)
SHOWS(on_point, stint_point)
SHOWS(on_breaker, stint_breaker)
SHOWS(on_counts, stint_counts)
SHOWS(on_late, stint_late)
SHOWS(on_release, stint_release)
SHOWS(on_trouble, stint_trouble)
SHOWS(on_step, stint_step)
SHOWS(on_entry, stint_entry)
SHOWS(on_rate, stint_rate)
SHOWS(on_batch, stint_batch)
SHOWS(on_limit, stint_limit)
SHOWS(on_shard_memory, stint_shard_memory)
SHOWS(on_stray_limit, stint_stray_limit)
SHOWS(on_failures, stint_failure)
SHOWS(on_schedule, stint_schedule)

static struct stint_following following;

static const struct stint_status without_result = {.id = "there"};

static int on_piece(const char *text, size_t len, void *arg)
{
    (void)text, (void)len, (void)arg;
    return 0;
}

static int on_first(const struct stint_status *t, void *arg)
{
    (void)t, (void)arg;
    return 1;
}

static int on_count(const struct stint_status *t, void *arg)
{
    (void)t;
    ++*(size_t *)arg;
    return 0;
}

static int on_part(int part, int parts, const struct stint_stats *t, void *arg)
{
    (void)part, (void)parts, (void)t, (void)arg;
    return look();
}

static int on_aside(const char *group, const char *name, const char *what,
                    void *arg)
{
    (void)group, (void)name, (void)what, (void)arg;
    return 0;
}

static void on_library(const struct stint_library *row, void *arg)
{
    (void)row, (void)arg;
}

static int no_work(stint *t, void *arg, struct stint_err *e)
{
    (void)t, (void)arg, (void)e;
    return 0;
}

static int run_ok(stint_run *run, void *arg)
{
    (void)run, (void)arg;
    return 0;
}

/* What a call made goes again. -1: it failed. */
static int closed(stint *t)
{
    stint_close(t);
    return t == NULL ? -1 : 0;
}

static int async_closed(stint_async *a)
{
    stint_async_close(a);
    return a == NULL ? -1 : 0;
}

static int task_freed(stint_task *t)
{
    stint_task_free(t);
    return t == NULL ? -1 : 0;
}

static int status_freed(struct stint_status *t)
{
    stint_status_free(t);
    return t == NULL ? -1 : 0;
}

static int worker_freed(stint_worker *w)
{
    stint_worker_free(w);
    return w == NULL ? -1 : 0;
}

static int supervisor_freed(stint_supervisor *t)
{
    stint_supervisor_free(t);
    return t == NULL ? -1 : 0;
}

static int duties_stopped(stint_duties *d)
{
    stint_duties_resign(d, NULL, NULL);
    stint_duties_stop(d);
    return d == NULL ? -1 : 0;
}

/* ---- A pointer is missing --------------------------------------------------- */

static int turn; /* of the pointers of a call, this one is NULL; -1: none */
static int seen; /* pointers of this call so far */
static enum { NONE, MUST, MAY } missing;

static int is_missing(int kind)
{
    if (seen++ != turn)
        return 0;
    missing = kind;
    return 1;
}

#define N(x) (is_missing(MUST) ? NULL : (x)) /* NULL is refused */
#define O(x) (is_missing(MAY) ? NULL : (x))  /* may be NULL, by the headers */
#define E    O(&err)

/* A row a function, with each of its pointers; below 0: it failed. */
#define CALLS(X)                                                               \
    X(stint_act, stint_act(N(s), N(&changed), O(&acted), N(&page), E))         \
    X(stint_async_call,                                                        \
      stint_async_call(N(async), N(no_work), O(NULL), O(NULL), O(&call), E))   \
    X(stint_async_cancel, (stint_async_cancel(O(NULL)), 0))                    \
    X(stint_async_close, (stint_async_close(O(NULL)), 0))                      \
    X(stint_async_delete_task,                                                 \
      stint_async_delete_task(N(async), O("g"), N("x"), O(NULL), NULL,         \
                              O(&call), E))                                    \
    X(stint_async_disable_task,                                                \
      stint_async_disable_task(N(async), O("g"), N("x"), O(NULL), NULL,        \
                               O(&call), E))                                   \
    X(stint_async_enable_task,                                                 \
      stint_async_enable_task(N(async), O("g"), N("x"), O(NULL), NULL,         \
                              O(&call), E))                                    \
    X(stint_async_open,                                                        \
      async_closed(stint_async_open(O(&opened), N(base), E)))                  \
    X(stint_async_pending, -(stint_async_pending(O(async)) > 100))             \
    X(stint_async_queue_task,                                                  \
      stint_async_queue_task(N(async), N(&queued), O(&errors), O(NULL), NULL,  \
                             O(&call), E))                                     \
    X(stint_async_queue_tasks,                                                 \
      stint_async_queue_tasks(N(async), N(one), 1, O(NULL), NULL, O(&call),    \
                              E))                                              \
    X(stint_async_requeue_task,                                                \
      stint_async_requeue_task(N(async), O("g"), N("x"), 0, O(NULL), NULL,     \
                               O(&call), E))                                   \
    X(stint_async_stop_task,                                                   \
      stint_async_stop_task(N(async), O("g"), N("x"), O(NULL), NULL, O(&call), \
                            E))                                                \
    X(stint_async_task_status,                                                 \
      stint_async_task_status(N(async), O("g"), N("x"), 0, O(NULL), NULL,      \
                              O(&call), E))                                    \
    X(stint_async_wait, stint_async_wait(N(async), O("g"), N(ids), 1, 0,       \
                                         O(NULL), NULL, O(&call), E))          \
    X(stint_batches, stint_batches(N(s), O("b"), N(on_batch), O(NULL), E))     \
    X(stint_change_batch, stint_change_batch(N(s), N("b"), N("close"), E))     \
    X(stint_close, (stint_close(O(NULL)), 0))                                  \
    X(stint_code_text, -(stint_code_text(STINT_OK) == NULL))                   \
    X(stint_command, stint_command(N(s), N("resume"), O(&told), O(on_worker),  \
                                   O(NULL), O(&n), E))                         \
    X(stint_cron_next, stint_cron_next(N(&cron), N(times), 1, E))              \
    X(stint_delete_task, stint_delete_task(N(s), O("g"), N("x"), E))           \
    X(stint_disable_task, stint_disable_task(N(s), O("g"), N("there"), E))     \
    X(stint_doctor,                                                            \
      stint_doctor(N(s), 0, N(on_finding), O(NULL), O(&level), N(&n), E))      \
    X(stint_duties_resign, (stint_duties_resign(O(NULL), NULL, NULL), 0))      \
    X(stint_duties_start,                                                      \
      duties_stopped(stint_duties_start(O(&duties), N(base), E)))              \
    X(stint_duties_stop, (stint_duties_stop(O(NULL)), 0))                      \
    X(stint_embedded_start, stint_embedded_start(E))                           \
    X(stint_embedded_status, stint_embedded_status(N(&embedded), E))           \
    X(stint_embedded_stop, stint_embedded_stop(E))                             \
    X(stint_edit_task,                                                         \
      stint_edit_task(N(s), O("g"), N("there"), N("{}"), O(&errors), E))       \
    X(stint_enable_task, stint_enable_task(N(s), O("g"), N("there"), E))       \
    X(stint_set_session, stint_set_session(N(s), N("s"), 1, 1, E))             \
    X(stint_session, stint_session(N(s), N("s"), O(&step_ms), E))              \
    X(stint_add_audit, stint_add_audit(N(s), N("entry"), E))                   \
    X(stint_audit, stint_audit(N(s), 0, N(on_audit), O(NULL), E))              \
    X(stint_event_reader,                                                      \
      stint_event_reader(N(s), N("r"), N("me"), 1, O("1"), N(cursor), E))      \
    X(stint_events,                                                            \
      stint_events(N(s), O(&events), O(on_event), O(NULL), N(cursor), E))      \
    X(stint_failures,                                                          \
      stint_failures(N(s), O(&searched), N(on_failures), O(NULL), O(NULL), E)) \
    X(stint_reader_notes, stint_reader_notes(N(s), N("n"), N("me"), 1, O("1"), \
                                             N(notes), O(NULL), E))            \
    X(stint_follow, stint_follow(N(s), O("g"), N("there"), N(&following), 0,   \
                                 N(on_entry), O(NULL), E))                     \
    X(stint_task_result,                                                       \
      stint_task_result(N(s), N(&without_result), N(on_piece), O(NULL), E))    \
    X(stint_follow_task,                                                       \
      stint_follow_task(N(s), O("g"), N("there"), 0, N(on_first), O(NULL), E)) \
    X(stint_sync_schedules,                                                    \
      stint_sync_schedules(N(s), N("shop"), N(wanted), 1, O(&synced), O(NULL), \
                           O(NULL), E))                                        \
    X(stint_forget_owner, stint_forget_owner(N(s), N("shop"), E))              \
    X(stint_schedules,                                                         \
      stint_schedules(N(s), O("g"), 0, N(on_schedule), O(NULL), O(NULL), E))   \
    X(stint_schedule_from_json,                                                \
      task_freed(stint_schedule_from_json(N(yearly), sizeof(yearly) - 1,       \
                                          O(&errors), E)))                     \
    X(stint_results,                                                           \
      stint_results(N(s), O("g"), N(ids), 1, 0, N(on_result), O(NULL), E))     \
    X(stint_resume_task, stint_resume_task(N(s), O("g"), N("there"), E))       \
    X(stint_stop_run, stint_stop_run(N(s), O("g"), N("there"), E))             \
    X(stint_task_is_stopped, stint_task_is_stopped(O(task)))                   \
    X(stint_forget_group, stint_forget_group(N(s), N("old"), O(&many), E))     \
    X(stint_fsck, stint_fsck(N(s), O(NULL), O(NULL), O(&many), O(&more), E))   \
    X(stint_graph,                                                             \
      stint_graph(N(s), O("g"), N("there"), 0, N(on_node), O(NULL), E))        \
    X(stint_history, stint_history(N(s), N("g"), STINT_HOUR, O(&step_ms),      \
                                   N(on_point), O(NULL), E))                   \
    X(stint_id_for,                                                            \
      stint_id_for(N((char[STINT_ID_LEN + 1]){0}), N("a"), N("k"), E))         \
    X(stint_ids_exist, stint_ids_exist(N(s), O("g"), N(ids), 1, N(exist), E))  \
    X(stint_keep_events, stint_keep_events(N(s), N("g"), 10, E))               \
    X(stint_library_load,                                                      \
      stint_library_load(O(&opened), N(on_library), O(NULL), E))               \
    X(stint_library_status,                                                    \
      stint_library_status(O(&opened), N(on_library), O(NULL), E))             \
    X(stint_limits,                                                            \
      stint_limits(N(s), N("g"), O("l"), N(on_limit), O(NULL), E))             \
    X(stint_stray_limits,                                                      \
      stint_stray_limits(N(s), N(on_stray_limit), O(NULL), E))                 \
    X(stint_list, stint_list(N(s), O(&listed), N(on_status), O(NULL), E))      \
    X(stint_measure_bounds, -(stint_measure_bounds(O(&n)) == NULL))            \
    X(stint_measures, stint_measures(N(s), O("g"), N(on_measure), O(NULL), E)) \
    X(stint_notify, stint_notify(O("READY=1")))                                \
    X(stint_notify_watchdog_ms, -(stint_notify_watchdog_ms() != 0))            \
    X(stint_open, closed(stint_open(O(&opened), E)))                           \
    X(stint_parts, stint_parts(N(s), N("g"), N(on_part), O(NULL), E))          \
    X(stint_pause_new_group, stint_pause_new_group(N(s), N("g"), E))           \
    X(stint_pause_group, stint_pause_group(N(s), N("g"), E))                   \
    X(stint_quarantine, stint_quarantine(N(s), N(on_aside), O(NULL), E))       \
    X(stint_queue_and_wait, status_freed(stint_queue_and_wait(                 \
                                N(s), N(&queued), 0, O(id), O(&errors), E)))   \
    X(stint_queue_task,                                                        \
      stint_queue_task(N(s), N(&queued), O(id), O(&errors), E))                \
    X(stint_queue_tasks,                                                       \
      stint_queue_tasks(N(s), N(one), 1, O(&n), O(&n), O(NULL), O(NULL), E))   \
    X(stint_queue_tasks_again,                                                 \
      stint_queue_tasks_again(N(s), N(one), 1, O(&n), O(&n), O(NULL), O(NULL), \
                              E))                                              \
    X(stint_rates, stint_rates(N(s), O("g"), N(on_rate), O(NULL), E))          \
    X(stint_repair, stint_repair(N(s), O(&repair), O(&repaired), E))           \
    X(stint_change_tasks,                                                      \
      stint_change_tasks(N(s), N("stop"), 0, O("g"), N(ids), 1, N(on_changed), \
                         NULL, E))                                             \
    X(stint_requeue_task, stint_requeue_task(N(s), O("g"), N("there"), 0, E))  \
    X(stint_requeue_tasks, stint_requeue_tasks(N(s), O("g"), N(ids), 1, 0,     \
                                               N(on_requeued), NULL, E))       \
    X(stint_requeue_task_told,                                                 \
      stint_requeue_task_told(N(s), O("g"), N("there"), 0, O(&level), E))      \
    X(stint_resume_group, stint_resume_group(N(s), N("g"), E))                 \
    X(stint_run_again, -(stint_run_again(O(NULL), 1, "1") != -1))              \
    X(stint_run_answer, (stint_run_answer(O(NULL), 0), 0))                     \
    X(stint_run_arg, -(stint_run_arg(O(NULL), 0) != NULL))                     \
    X(stint_run_args, -(stint_run_args(O(NULL)) != NULL))                      \
    X(stint_run_at, -(stint_run_at(O(NULL), 0) != NULL))                       \
    X(stint_run_attempt, stint_run_attempt(O(NULL)))                           \
    X(stint_run_await_signal,                                                  \
      -(stint_run_await_signal(O(NULL), 1, "1") != -1))                        \
    X(stint_run_count, -(stint_run_count(O(NULL)) != 0))                       \
    X(stint_run_deadline_ms, -(stint_run_deadline_ms(O(NULL)) != 0))           \
    X(stint_run_emit, -(stint_run_emit(O(NULL), "1") != -1))                   \
    X(stint_run_fence, -(stint_run_fence(O(NULL)) != 0))                       \
    X(stint_run_function, -(stint_run_function(O(NULL)) != NULL))              \
    X(stint_run_id, -(stint_run_id(O(NULL)) != NULL))                          \
    X(stint_run_is_cancelled, -(stint_run_is_cancelled(O(NULL)) != 1))         \
    X(stint_run_left_s, -(stint_run_left_s(O(NULL)) >= 0))                     \
    X(stint_run_log, (stint_run_log(O(NULL), "%d", 1), 0))                     \
    X(stint_run_now, stint_run_now(N(s), O("g"), N("there"), E))               \
    X(stint_run_progress, (stint_run_progress(O(NULL), 1, NULL), 0))           \
    X(stint_run_scheduled_ms, -(stint_run_scheduled_ms(O(NULL)) != 0))         \
    X(stint_run_save, -(stint_run_save(O(NULL), "1") != -1))                   \
    X(stint_run_set_error, (stint_run_set_error(O(NULL), NULL), 0))            \
    X(stint_run_set_result, -(stint_run_set_result(O(NULL), "1") != -1))       \
    X(stint_run_set_result_json,                                               \
      -(stint_run_set_result_json(O(NULL), NULL) != -1))                       \
    X(stint_run_set_retry, (stint_run_set_retry(O(NULL), 1), 0))               \
    X(stint_run_hold_limit, -(stint_run_hold_limit(O(NULL), "l", 1) != -1))    \
    X(stint_run_spend, -(stint_run_spend(O(NULL), "l", 1) != -1))              \
    X(stint_run_signal_data, -(stint_run_signal_data(O(NULL)) != NULL))        \
    X(stint_run_state, -(stint_run_state(O(NULL)) != NULL))                    \
    X(stint_run_traceparent, -(stint_run_traceparent(O(NULL)) != NULL))        \
    X(stint_run_var, -(stint_run_var(O(NULL), NULL) != NULL))                  \
    X(stint_run_vars, -(stint_run_vars(O(NULL)) != NULL))                      \
    X(stint_search, stint_search(N(s), O(&searched), N(on_status), O(NULL),    \
                                 N(&page), O(&many), E))                       \
    X(stint_server_usage, stint_server_usage(N(s), N(&usage), E))              \
    X(stint_breakers, stint_breakers(N(s), N("g"), O(NULL), O(NULL),           \
                                     N(on_breaker), O(NULL), E))               \
    X(stint_backlog, stint_backlog(N(s), O("g"), N(on_late), O(NULL), E))      \
    X(stint_memory_use,                                                        \
      stint_memory_use(N(s), N(&(int64_t){0}), N(&(int64_t){0}), E))           \
    X(stint_task_counts,                                                       \
      stint_task_counts(N(s), O("g"), N(on_counts), O(NULL), E))               \
    X(stint_kinds, stint_kinds(N(s), O("g"), N(on_kind), O(NULL), O(NULL), E)) \
    X(stint_releases, stint_releases(N(s), N(on_release), O(NULL), E))         \
    X(stint_troubles,                                                          \
      stint_troubles(N(s), O(&troubled), N(on_trouble), O(NULL), E))           \
    X(stint_task_steps,                                                        \
      stint_task_steps(N(s), O("g"), N("there"), N(on_step), O(NULL), E))      \
    X(stint_signal_named, stint_signal_named(N(s), O("g"), N("there"), O("n"), \
                                             O("1"), O("k"), O(NULL), E))      \
    X(stint_requeue_from_step,                                                 \
      stint_requeue_from_step(N(s), O("g"), N("there"), N("a"), 0,             \
                              N(on_requeued), O(NULL), E))                     \
    X(stint_quantiles_of, (stint_quantiles_of(O(NULL), 0, O(NULL)), 0))        \
    X(stint_release_of, -(stint_release_of(O("w")) != NULL))                   \
    X(stint_close_breaker, stint_close_breaker(N(s), N("g"), N("f"), E))       \
    X(stint_memory, stint_memory(N(s), O(&memory_set), O(NULL), O(NULL), E))   \
    X(stint_shard_memory,                                                      \
      stint_shard_memory(N(s), N(on_shard_memory), O(NULL), E))                \
    X(stint_set_memory, stint_set_memory(N(s), 80, -1, E))                     \
    X(stint_retention, stint_retention(N(s), N("g"), N(&(int64_t){0}), E))     \
    X(stint_set_retention, stint_set_retention(N(s), N("g"), 0, E))            \
    X(stint_set_breaker, stint_set_breaker(N(s), N("g"), 20, 60, E))           \
    X(stint_pause_limit, stint_pause_limit(N(s), N("main"), N("l"), E))        \
    X(stint_resume_limit, stint_resume_limit(N(s), N("main"), N("l"), E))      \
    X(stint_set_limit,                                                         \
      stint_set_limit(N(s), N("main"), N("l"), O(&limited), E))                \
    X(stint_set_parts, stint_set_parts(N(s), N("empty"), 1, E))                \
    X(stint_set_priority, stint_set_priority(N(s), O("g"), N("there"), 1, E))  \
    X(stint_signal_task,                                                       \
      stint_signal_task(N(s), O("g"), N("there"), O("1"), O("k"), E))          \
    X(stint_spool_replay, stint_spool_replay(N(spooled), 0, O(NULL), O(NULL),  \
                                             O(&many), O(&more), E))           \
    X(stint_spool_status, stint_spool_status(N(spool_dir), N(&spool), E))      \
    X(stint_stats, stint_stats(N(s), O("g"), N(on_stats), O(NULL), E))         \
    X(stint_status_free, (stint_status_free(O(NULL)), 0))                      \
    X(stint_stop_task, stint_stop_task(N(s), O("g"), N("there"), E))           \
    X(stint_supervisor_free, (stint_supervisor_free(O(NULL)), 0))              \
    X(stint_supervisor_new,                                                    \
      supervisor_freed(stint_supervisor_new(O(&works), E)))                    \
    X(stint_supervisor_reload, (stint_supervisor_reload(O(NULL)), 0))          \
    X(stint_supervisor_run, stint_supervisor_run(N(supervisor), E))            \
    X(stint_supervisor_stop, (stint_supervisor_stop(O(NULL)), 0))              \
    X(stint_task_declare, stint_task_declare(N(named), E))                     \
    X(stint_task_declared, (stint_task_declared(O(task)), 0))                  \
    X(stint_task_duplicate, (stint_task_duplicate(O(task)), 0))                \
    X(stint_task_free, (stint_task_free(O(NULL)), 0))                          \
    X(stint_task_from_json,                                                    \
      task_freed(                                                              \
          stint_task_from_json(N("{\"function\":\"f\"}"), 16, O(&errors), E))) \
    X(stint_task_group, (stint_task_group(O(task)), 0))                        \
    X(stint_task_id, (stint_task_id(O(task)), 0))                              \
    X(stint_task_new, task_freed(stint_task_new(N(&queued), O(&errors), E)))   \
    X(stint_task_status,                                                       \
      status_freed(stint_task_status(N(s), O("g"), N("there"), 0, E)))         \
    X(stint_testing_advance, stint_testing_advance(N(s), 1, E))                \
    X(stint_testing_now_ms, -(stint_testing_now_ms(O(s)) != -1))               \
    X(stint_testing_open_beside,                                               \
      closed(stint_testing_open_beside(N(s), O(&opened), E)))                  \
    X(stint_testing_run, stint_testing_run(N(s), N(idle), O(&many), E))        \
    X(stint_testing_run_until,                                                 \
      stint_testing_run_until(N(s), N(idle), 1, O(&many), E))                  \
    X(stint_testing_set_now, stint_testing_set_now(N(s), 1, E))                \
    X(stint_time_check, stint_time_check(N("now"), E))                         \
    X(stint_version, -(stint_version() == NULL))                               \
    X(stint_wait,                                                              \
      stint_wait(N(s), O("g"), N(ids), 1, 0, O(NULL), O(NULL), O(&n), E))      \
    X(stint_wait_each, stint_wait_each(N(s), O("g"), N(ids), 1, 0, O(NULL),    \
                                       O(NULL), O(NULL), E))                   \
    X(stint_why, stint_why(N(s), O("g"), N("there"), N(&why), E))              \
    X(stint_worker_free, (stint_worker_free(O(NULL)), 0))                      \
    X(stint_worker_new, worker_freed(stint_worker_new(O(&works), E)))          \
    X(stint_worker_register,                                                   \
      stint_worker_register(N(worker), N("f"), N(run_ok), O(NULL),             \
                            O(&function), E))                                  \
    X(stint_worker_reload, (stint_worker_reload(O(NULL)), 0))                  \
    X(stint_worker_run, stint_worker_run(N(worker), E))                        \
    /* it has run: nothing starts */                                           \
    X(stint_worker_start,                                                      \
      stint_worker_start(N(worker), N(base), O(NULL), O(NULL), E))             \
    X(stint_worker_stop, (stint_worker_stop(O(NULL)), 0))                      \
    X(stint_workers, stint_workers(N(s), N(on_worker), O(NULL), E))

#define FUNCTION(name, failed)                                                 \
    static int name##_fails(void)                                              \
    {                                                                          \
        return (failed) < 0;                                                   \
    }
CALLS(FUNCTION)

static const struct {
    const char *name;
    int (*fails)(void);
} calls[] = {
#define ROW(name, failed) {#name, name##_fails},
    CALLS(ROW)};
#define N_CALLS (sizeof(calls) / sizeof(*calls))

/* An error of before is there all the time. */
static void call_check(size_t i)
{
    static const struct stint_err old = {STINT_BUSY, "of before"};
    seen = 0;
    missing = NONE;
    err = old;
    int fails = calls[i].fails();
    free(page);
    page = NULL;
    int is_set = err.code != old.code || strcmp(err.text, old.text) != 0;
    if (missing == MUST && (!fails || err.code != STINT_INVALID))
        fail_msg("%s: its pointer %d was NULL: %s: %s", calls[i].name, turn + 1,
                 fails ? "failed" : "went well", err.text);
    if (!fails && is_set)
        fail_msg("%s went well, and has set the error: %s", calls[i].name,
                 err.text);
    if (missing == NONE && fails && !is_set && seen > 0)
        fail_msg("%s failed, and has not set the error", calls[i].name);
}

TEST(no_function_is_forgotten)
{
    char name[100];
    FILE *f = fopen(SYMBOLS, "r");
    size_t n_names = 0;
    assert_non_null(f);
    for (; fscanf(f, "%99s", name) == 1; n_names++) {
        size_t i = 0;
        while (i < N_CALLS && strcmp(calls[i].name, name) != 0)
            i++;
        if (i == N_CALLS)
            fail_msg("%s has no row in CALLS", name);
    }
    fclose(f);
    assert_int_equal(n_names, N_CALLS);
}

/* ---- The size of a struct is missing -------------------------------------------- */

/* Each struct that a caller passes with its size, by its INIT macro, and a call
 * that reads it. */
static const struct {
    const char *init, *name;
    size_t *size;
} sized[] = {
    {"STINT_OPTIONS_INIT", "stint_open", &opened.size},
    {"STINT_OPTIONS_INIT", "stint_async_open", &opened.size},
    {"STINT_OPTIONS_INIT", "stint_library_status", &opened.size},
    {"STINT_OPTIONS_INIT", "stint_library_load", &opened.size},
    {"STINT_TASK_OPTIONS_INIT", "stint_task_new", &queued.size},
    {"STINT_TASK_OPTIONS_INIT", "stint_queue_task", &queued.size},
    {"STINT_TASK_OPTIONS_INIT", "stint_queue_and_wait", &queued.size},
    {"STINT_TASK_OPTIONS_INIT", "stint_async_queue_task", &queued.size},
    {"STINT_SPOOL_STATUS_INIT", "stint_spool_status", &spool.size},
    {"STINT_LIST_OPTIONS_INIT", "stint_list", &listed.size},
    {"STINT_SYNC_OPTIONS_INIT", "stint_sync_schedules", &synced.size},
    {"STINT_SEARCH_OPTIONS_INIT", "stint_search", &searched.size},
    {"STINT_SEARCH_OPTIONS_INIT", "stint_act", &searched.size}, /* its filter */
    {"STINT_ACT_OPTIONS_INIT", "stint_act", &changed.size},
    {"STINT_ACTED_INIT", "stint_act", &acted.size},
    {"STINT_COMMAND_OPTIONS_INIT", "stint_command", &told.size},
    {"STINT_TROUBLE_OPTIONS_INIT", "stint_troubles", &troubled.size},
    {"STINT_LIMIT_OPTIONS_INIT", "stint_set_limit", &limited.size},
    {"STINT_REPAIR_OPTIONS_INIT", "stint_repair", &repair.size},
    {"STINT_REPAIRED_INIT", "stint_repair", &repaired.size},
    {"STINT_SERVER_USAGE_INIT", "stint_server_usage", &usage.size},
    {"STINT_MEMORY_INIT", "stint_memory", &memory_set.size},
    {"STINT_CRON_OPTIONS_INIT", "stint_cron_next", &cron.size},
    {"STINT_EVENTS_OPTIONS_INIT", "stint_events", &events.size},
    {"STINT_WORKER_OPTIONS_INIT", "stint_worker_new", &works.size},
    {"STINT_WORKER_OPTIONS_INIT", "stint_supervisor_new", &works.size},
    {"STINT_FUNCTION_OPTIONS_INIT", "stint_worker_register", &function.size},
    {"STINT_DUTIES_OPTIONS_INIT", "stint_duties_start", &duties.size},
};
#define N_SIZED (sizeof(sized) / sizeof(*sized))

static size_t call_of(const char *name)
{
    size_t i = 0;
    while (i < N_CALLS && strcmp(calls[i].name, name) != 0)
        i++;
    assert_true(i < N_CALLS);
    return i;
}

TEST(a_struct_without_its_size_is_refused)
{
    turn = -1;
    changed.filter = &searched;
    for (size_t i = 0; i < N_SIZED; i++) {
        size_t size = *sized[i].size;
        err = (struct stint_err){0};
        free(page);
        page = NULL;
        *sized[i].size = 1; /* all zeros may mean the defaults */
        int fails = calls[call_of(sized[i].name)].fails();
        *sized[i].size = size;
        if (!fails || err.code != STINT_INVALID)
            fail_msg("%s without %s: %s", sized[i].name, sized[i].init,
                     fails ? err.text : "went well");
    }
    changed.filter = &everything;
}

static void headers_read(const char *name)
{
    char path[500], line[500], init[100];
    snprintf(path, sizeof(path), "%s/%s", HEADERS, name);
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    while (fgets(line, sizeof(line), f) != NULL) {
        size_t i = 0, len;
        if (sscanf(line, "#define %99[A-Z_]", init) != 1)
            continue;
        len = strlen(init);
        if (len < 5 || strcmp(init + len - 5, "_INIT") != 0 ||
            strncmp(init, "STINT_ERR", 9) == 0) /* these have no size */
            continue;
        while (i < N_SIZED && strcmp(sized[i].init, init) != 0)
            i++;
        if (i == N_SIZED)
            fail_msg("%s has no row in sized", init);
    }
    fclose(f);
}

TEST(no_struct_is_forgotten)
{
    DIR *dir = opendir(HEADERS);
    assert_non_null(dir);
    for (struct dirent *d; (d = readdir(dir)) != NULL;)
        if (d->d_name[0] != '.')
            headers_read(d->d_name);
    closedir(dir);
}

/* ---- Words --------------------------------------------------------------------- */

/* A call with a word, or a number of an enum, that it does not know. */
static void refuses(const char *name)
{
    turn = -1;
    err = (struct stint_err){0};
    if (!calls[call_of(name)].fails() || err.code != STINT_INVALID)
        fail_msg("%s: %s", name, err.code ? err.text : "went well");
}

TEST(words_that_mean_nothing_are_refused)
{
    static const struct {
        const char *name, **word;
    } words[] = {{"stint_list", &listed.status},
                 {"stint_search", &searched.status},
                 {"stint_act", &changed.action},
                 {"stint_queue_task", &queued.on_dependency},
                 {"stint_queue_task", &queued.durability}};
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        const char *word = *words[i].word;
        *words[i].word = "DONE";
        refuses(words[i].name);
        *words[i].word = word;
    }
    function.isolation = (enum stint_isolation)7;
    refuses("stint_worker_register");
    function.isolation = STINT_THREAD;
    assert_int_equal(stint_command(s, "DONE", NULL, NULL, NULL, NULL, &err),
                     -1);
    assert_int_equal(err.code, STINT_INVALID);
    assert_int_equal(
        stint_history(s, "g", (enum stint_span)7, NULL, on_point, NULL, &err),
        -1);
    assert_int_equal(err.code, STINT_INVALID);
}

/* In whatever case, as a search takes it. */
TEST(a_list_knows_its_words)
{
    err = (struct stint_err){0};
    for (const char *const *word =
             (const char *const[]){"QUEUED", "queued", "", NULL};
         *word != NULL; word++) {
        n = 0;
        listed.status = *word;
        assert_int_equal(stint_list(s, &listed, on_count, &n, &err), 0);
        assert_int_equal(n, 1);
    }
    listed.status = NULL;
}

/* ---- Callbacks ------------------------------------------------------------------- */

static void on_progress(size_t done, size_t total, void *arg)
{
    (void)done, (void)total, (void)arg;
    look();
}

static void on_task(const char *group, const char *name,
                    const struct stint_err *e, void *arg)
{
    (void)group, (void)name, (void)e, (void)arg;
    look();
}

TEST(a_callback_may_look_by_the_handle)
{
    static const char *const by[] = {
        "stint_doctor",  "stint_graph", "stint_list",  "stint_measures",
        "stint_history", "stint_rates", "stint_parts", "stint_search",
        "stint_stats",   "stint_act"};
    stint_task *t = stint_task_new(&queued, NULL, &err);
    turn = -1;
    is_curious = 1;
    changed.on_task = on_task;
    for (size_t i = 0; i < sizeof(by) / sizeof(*by); i++) {
        n_callbacks = 0;
        err = (struct stint_err){0};
        if (calls[call_of(by[i])].fails())
            fail_msg("%s: %s", by[i], err.text);
        free(page);
        page = NULL;
        if (n_callbacks == 0)
            fail_msg("%s called nobody", by[i]);
    }
    changed.on_task = NULL;
    n_callbacks = 0;
    assert_int_equal(
        stint_queue_tasks(s, &t, 1, NULL, NULL, on_progress, NULL, &err), 0);
    assert_int_equal(
        stint_wait(s, "g", ids, 1, 0, on_progress, NULL, NULL, &err), -1);
    assert_int_equal(err.code, STINT_TIMEOUT);
    assert_true(n_callbacks >= 2);
    is_curious = 0;
    assert_int_equal(stint_delete_task(s, "g", stint_task_id(t), &err), 0);
    stint_task_free(t);
}

/* ---- An old error ------------------------------------------------------------------ */

/* One struct for all calls, which failed once. */
TEST(an_old_error_stops_nothing)
{
    struct stint_task_options o = queued;
    char name[10][STINT_ID_LEN + 1];
    o.group_name = "old";
    err = (struct stint_err){STINT_UNREACHABLE, "of before"};
    for (int i = 0; i < 10; i++)
        assert_int_equal(stint_queue_task(s, &o, name[i], NULL, &err), 0);
    for (int i = 0; i < 10; i++)
        assert_int_equal(stint_stop_task(s, NULL, name[i], &err), 0);
    kill(server.pid, SIGSTOP);
    int rc = stint_queue_task(spooled, &o, name[0], NULL, &err);
    kill(server.pid, SIGCONT);
    assert_int_equal(rc, 1);
    err = (struct stint_err){STINT_UNREACHABLE, "of before"};
    assert_int_equal(
        stint_spool_replay(spooled, 0, NULL, NULL, &many, &more, &err), 0);
    assert_int_equal(many, 1);
    assert_int_equal(stint_stop_task(s, "old", name[0], &err), 0);
    assert_string_equal(err.text, "of before");
}

/* ---- A fork ------------------------------------------------------------------------ */

TEST(a_child_may_close_its_parents_handle)
{
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        stint_close(s);
        _exit(0);
    }
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    err = (struct stint_err){0};
    struct stint_status *t = stint_task_status(s, "g", "there", 0, &err);
    assert_non_null(t);
    stint_status_free(t);
}

/* ---- Before and after --------------------------------------------------------- */

static int setup(void **state)
{
    static const char *const groups[] = {"nothing", NULL};
    (void)state;
    server_start(&server);
    setenv("STINT_URL", server.url, 1);
    setenv("STINT_HOME", server.dir, 1);
    snprintf(spool_dir, sizeof(spool_dir), "%s/spool", server.dir);
    queued.function = "f";
    queued.group_name = "g";
    queued.start_time = "+1h";
    changed.action = "stop";
    changed.filter = &everything;
    changed.dry_run = 1;
    repair.is_dry = 1;
    cron.expression = "@daily";
    works.groups = groups;
    works.drain = 1;
    base = event_base_new();
    s = stint_open(NULL, &err);
    async = stint_async_open(NULL, base, &err);
    opened.spool = spool_dir;
    spooled = stint_open(&opened, &err);
    opened.spool = NULL;
    worker = stint_worker_new(&works, &err);
    idle = stint_worker_new(&works, &err);
    supervisor = stint_supervisor_new(&works, &err);
    queued.id = "there";
    int rc = stint_queue_task(s, &queued, id, NULL, &err);
    named = stint_task_new(&queued, NULL, &err);
    wanted[0] =
        stint_schedule_from_json(yearly, sizeof(yearly) - 1, NULL, &err);
    queued.id = NULL;
    one[0] = task = stint_task_new(&queued, NULL, &err);
    if (rc || !base || !async || !spooled || !worker || !idle || !supervisor)
        fprintf(stderr, "%s\n", err.text);
    return rc;
}

static int teardown(void **state)
{
    (void)state;
    stint_async_close(async);
    stint_task_free(task);
    stint_task_free(wanted[0]);
    stint_task_free(named);
    stint_supervisor_free(supervisor);
    stint_worker_free(worker);
    stint_worker_free(idle);
    stint_close(spooled);
    stint_close(s);
    event_base_free(base);
    server_stop(&server);
    return 0;
}

/* Last, because its calls change what the other tests look at. */
TEST(every_pointer_may_be_null_or_is_refused)
{
    for (size_t i = 0; i < N_CALLS; i++) {
        turn = -1;
        do {
            call_check(i);
            turn++;
        } while (turn < seen);
    }
}

TEST_MAIN(.up = setup, .down = teardown)
