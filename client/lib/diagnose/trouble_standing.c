/* SPDX-License-Identifier: MIT */
/* The trouble of workers that stand back from a function, and whose trials fail
 * while others complete their runs. Each worker decides that for itself
 * (worker/held/standing.c). This file makes one trouble of each function. */
#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "text/last_line.h"
#include "trouble.h"

enum {
    NAMED_MAX = 3,   /* the workers that a trouble names */
    ERRORS_MAX = 20, /* the functions whose error is read */
    WORKERS_CAP = NAMED_MAX * (STINT_NAME_LEN + STINT_RELEASE_LEN + 20) + 40
};

int trouble_note_standings(json_t *found, const struct stint_worker_status *w)
{
    for (int64_t i = 0; i < w->n_standings; i++) {
        const struct stint_standing *st = &w->standings[i];
        if (!st->is_problem)
            continue;
        if (json_object_get(found, st->function) == NULL &&
            json_object_set_new(found, st->function, json_array()) < 0)
            return -1;
        if (json_array_append_new(json_object_get(found, st->function),
                                  json_pack("{s:s, s:s, s:s, s:s}", "name",
                                            w->name, "shown", w->shown, "group",
                                            st->trial_group, "id",
                                            st->trial_id)) < 0)
            return -1;
    }
    return 0;
}

static const char *text_of(const json_t *worker, const char *key)
{
    return json_string_value(json_object_get(worker, key));
}

/* Writes "workers a (release v2), b (release v2) and 4 more". */
static void workers_write(char text[static WORKERS_CAP], const json_t *workers)
{
    size_t n = json_array_size(workers);
    int len = snprintf(text, WORKERS_CAP, n == 1 ? "worker" : "workers");
    for (size_t i = 0; i < n && i < NAMED_MAX; i++) {
        const json_t *worker = json_array_get(workers, i);
        const char *release = stint_release_of(text_of(worker, "name"));
        len += snprintf(text + len, WORKERS_CAP - (size_t)len, "%s %.*s",
                        i == 0       ? ""
                        : i + 1 == n ? " and"
                                     : ",",
                        STINT_NAME_LEN, text_of(worker, "shown"));
        if (release != NULL && *release != '\0')
            len += snprintf(text + len, WORKERS_CAP - (size_t)len,
                            " (release %.*s)", STINT_RELEASE_LEN, release);
    }
    if (n > NAMED_MAX)
        snprintf(text + len, WORKERS_CAP - (size_t)len, " and %zu more",
                 n - NAMED_MAX);
}

/* Reads the error of the worker's last trial. It leaves `line` as it is if the
 * task is gone, or if we may not read or cannot decrypt it. */
static void error_read(struct trouble_look *l, const json_t *worker, char *line,
                       size_t cap)
{
    struct stint_status *t =
        stint_task_status(l->s, text_of(worker, "group"), text_of(worker, "id"),
                          STINT_WITH_RUNS, NULL);
    for (size_t i = 0; t != NULL && i < t->n_runs && *line == '\0'; i++)
        if (t->runs[i].error != NULL && t->runs[i].worker != NULL &&
            strcmp(t->runs[i].worker, text_of(worker, "name")) == 0)
            error_line(line, cap, t->runs[i].error);
    stint_status_free(t);
}

void trouble_tell_standings(struct trouble_look *l, json_t *found)
{
    const char *function;
    json_t *workers;
    int n_read = 0;
    json_object_foreach (found, function, workers) {
        char names[WORKERS_CAP], error[300] = "";
        if (json_array_size(workers) == 0) /* for lack of memory */
            continue;
        workers_write(names, workers);
        if (n_read++ < ERRORS_MAX)
            error_read(l, json_array_get(workers, 0), error, sizeof(error));
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_WORKER_STANDS_BACK, .subject = function,
                            .name = function, .detail = names, .error = error});
    }
}
