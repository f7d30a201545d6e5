/* SPDX-License-Identifier: MIT */
/* The handlers of /api/v1, and the functions with which they check requests.
 * Each handler has a row in routes.c. */
#ifndef STINT_BROKER_API_H
#define STINT_BROKER_API_H

#include "http/call.h"

/* The bounds of what a request may ask for. */
enum {
    API_LIMIT = 100,      /* rows of a page, by default */
    API_LIMIT_MAX = 1000, /* rows of a page, at most */
    API_WAIT_MAX = 60,    /* seconds of a long poll */
    API_IDS_MAX = 10000,  /* ids in one request */
    API_SCHEDULES_MAX = 10000,
    API_TIMES_MAX = 1000,   /* times of a cronline */
    API_GRAPH_MAX = 2000,   /* tasks of a graph */
    API_WORKERS_MAX = 10000 /* workers in one answer */
};

/* ---- Checking a request ---------------------------------------------------
 * Each of these returns true, or answers with a problem and returns false. The
 * handler then has no more to do, and returns 0. A list of names is one string
 * with blanks between the names. */

/* Checks that the query and the body have only these names. A `body` of NULL
 * allows any. The server calls this before a handler, with the names of
 * schema/calls.toml. */
bool request_allows(struct http_call *c, const char *query, const char *body);

/* The header of an answer that has a warning. */
#define API_WARNING "Stint-Warning"

/* Checks that the object has only these names. */
bool object_allows(struct http_call *c, const json_t *o, const char *names);
/* Reads a number of the query; *n is `otherwise` if it is not there. */
bool query_number(struct http_call *c, const char *name, int64_t least,
                  int64_t most, int64_t otherwise, int64_t *n);
/* Reads the parameter limit. 0 means `most`. */
bool query_limit(struct http_call *c, int64_t most, int64_t otherwise,
                 int64_t *n);
/* Reads 1, true, 0 or false from the query. *on is 0 if the name is missing. */
bool query_flag(struct http_call *c, const char *name, int *on);
/* These read members of `o`. *text is borrowed, and is NULL if the member is
 * missing or null. */
bool member_text(struct http_call *c, const json_t *o, const char *name,
                 const char **text);
/* Reads the value `v` of the member `name`. *status is NULL if that is absent. */
bool input_status(struct http_call *c, const char *name, const json_t *v,
                  const char **status);
bool member_number(struct http_call *c, const json_t *o, const char *name,
                   int64_t least, int64_t most, int64_t otherwise, int64_t *n);
bool member_flag(struct http_call *c, const json_t *o, const char *name,
                 int *on);
/* Reads the member ids. The caller frees *ids, which is NULL without memory,
 * and whose strings are borrowed. */
bool member_ids(struct http_call *c, const json_t *o, const char ***ids,
                size_t *n);
/* Reads how long a request may wait. `given` may be NULL. */
bool input_timeout(struct http_call *c, const json_t *given, double *seconds);
/* Checks a time that a person may have typed, see stint_time_check. */
bool input_time(struct http_call *c, const char *name, const char *text,
                bool has_zone);
/* Does the same for a time of the query, which may be 0. */
bool query_time(struct http_call *c, const char *name);
/* Answers 400 with one wrong field, and returns false. */
bool input_refuse(struct http_call *c, const char *name, const char *format,
                  ...) __attribute__((format(printf, 3, 4)));

/* ---- The handlers --------------------------------------------------------- */

#define API_HANDLER(name)                                                      \
    int api_##name(stint *s, struct http_call *c, struct stint_err *err)

/* api_service.c */
API_HANDLER(overview);
API_HANDLER(memory);
API_HANDLER(doctor);
API_HANDLER(fsck);
API_HANDLER(quarantine);
API_HANDLER(openapi);
/* api_batches.c */
API_HANDLER(batches);
API_HANDLER(batch);
API_HANDLER(batch_close);
API_HANDLER(batch_stop);
API_HANDLER(batch_requeue);
API_HANDLER(batch_delete);
/* api_groups.c */
API_HANDLER(groups);
API_HANDLER(group);
API_HANDLER(group_pause);
API_HANDLER(group_resume);
API_HANDLER(group_events);
API_HANDLER(group_parts);
/* api_breaker.c */
API_HANDLER(breaker);
API_HANDLER(breaker_set);
API_HANDLER(breaker_close);
/* api_limits.c */
API_HANDLER(limits);
API_HANDLER(limit_set);
API_HANDLER(limit_delete);
API_HANDLER(limit_pause);
API_HANDLER(limit_resume);

/* api_sessions.c */
API_HANDLER(sessions);
API_HANDLER(session);
API_HANDLER(session_delete);
/* api_history.c */
API_HANDLER(group_history);
API_HANDLER(group_functions);
/* api_failed.c */
API_HANDLER(group_failed);
/* api_list.c */
API_HANDLER(list);
/* api_results.c */
API_HANDLER(results);
/* api_troubles.c */
API_HANDLER(troubles);
/* api_backlog.c */
API_HANDLER(backlog);

/* api_counts.c */
API_HANDLER(counts);
/* api_workflows.c */
API_HANDLER(workflows);
/* api_kinds.c */
API_HANDLER(kinds);
/* api_errors.c */
API_HANDLER(errors);
/* api_schedules.c */
API_HANDLER(schedules);
API_HANDLER(owner_sync);
API_HANDLER(owner_forget);
/* api_actions.c */
API_HANDLER(actions);
API_HANDLER(requeue);
API_HANDLER(group_purge);
/* api_tasks.c */
API_HANDLER(task);
API_HANDLER(task_wait);
API_HANDLER(task_why);
API_HANDLER(task_graph);
API_HANDLER(task_signal);
/* begin generated: actions (schema/actions.toml) */
API_HANDLER(task_stop);
API_HANDLER(task_stop_run);
API_HANDLER(task_requeue);
API_HANDLER(task_resume);
API_HANDLER(task_delete);
API_HANDLER(task_enable);
API_HANDLER(task_disable);
API_HANDLER(task_priority);
API_HANDLER(task_run_now);
/* end generated: actions */
/* api_timeline.c */
API_HANDLER(task_timeline);
/* api_steps.c */
API_HANDLER(task_steps);
/* api_copy.c */
API_HANDLER(task_copy);
/* Puts the task's values into `changes` where those have JSON_HIDDEN. Returns 1,
 * 0 after it has answered with a problem, or -1 and err. */
int api_edit_restore(stint *s, struct http_call *c, json_t *changes,
                     struct stint_err *err);
/* api_queue.c. Queues or declares the task `o`, and answers as a handler does. */
int api_queue_object(stint *s, struct http_call *c, const json_t *o,
                     bool declares, struct stint_err *err);
API_HANDLER(queue);
API_HANDLER(declare);
API_HANDLER(edit);
API_HANDLER(queue_lines);
/* api_workers.c */
API_HANDLER(workers);
API_HANDLER(releases);
API_HANDLER(workers_disable);
API_HANDLER(workers_resume);
API_HANDLER(workers_terminate);
API_HANDLER(workers_kill);
/* api_cron.c */
API_HANDLER(cron_next);

/* api_id_for.c */
API_HANDLER(id_for);
/* api_events.c */
API_HANDLER(events);
API_HANDLER(events_newest);

#endif
