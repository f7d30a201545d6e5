/* SPDX-License-Identifier: MIT */
/* Waits for tasks, and reads their results part by part. */
#include "results.h"

#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "err.h"
#include "status.h"
#include "wait.h"

#define LARGE "{\"result_bytes\":" /* begins the evidence of a large result */

struct reading {
    stint *s;
    const char *const *ids;
    size_t n_wanted;
    group_name *parts; /* of each task; "" once it is read */
    stint_result_fn fn;
    result_brief_fn brief; /* takes the place of fn, or is NULL */
    void *arg;
};

/* Passes on the task i, whose record is element `at` of the reply. */
static int result_tell(struct reading *g, size_t i, const char *part,
                       const char *id, const struct redisReply *r, size_t at,
                       struct stint_err *err)
{
    struct status_box b = {0};
    struct stint_run_status run = {0};
    struct task_state st;
    size_t len, n_wanted = SIZE_MAX;
    char *large = NULL;
    int rc = 0, is_there = status_is_there(r, at);
    const char *text = reply_str(r, at, &len);
    if (is_there &&
        (task_state_decode(&st, text, len) || !status_has_ended(st.status)))
        return err_set(err, STINT_STATE, "task %.100s was requeued", g->ids[i]);
    text = reply_str(r, at + 3, &len);
    run_outcome(&b, &run, text, len);
    const char *size = run.evidence ? strstr(run.evidence, LARGE) : NULL;
    b.pub.id = g->ids[i];
    b.pub.status = is_there ? st.status : "GONE";
    b.pub.result = run.result;
    b.pub.result_bytes = size ? strtoll(size + strlen(LARGE), NULL, 10) : 0;
    b.pub.error = run.error;
    if (b.failed)
        rc = err_set(err, STINT_NOMEM, "out of memory");
    else if (g->brief != NULL)
        n_wanted = g->brief(i, &b.pub, g->arg);
    else if (b.pub.locked != NULL)
        rc = err_set(err, STINT_AUTH, "task %.60s: %.150s", g->ids[i],
                     b.pub.locked);
    else if (size && !(large = large_result_load(g->s, part, id, err)))
        rc = -1;
    else
        g->fn(i, b.pub.status, size ? large : run.result, run.error, g->arg);
    if (n_wanted < g->n_wanted)
        g->n_wanted = n_wanted;
    free(large);
    status_box_clear(&b);
    return rc;
}

/* Reads the task `first`, and as many later ones of its part as fit a reply. */
static int results_read(struct reading *g, size_t first, struct stint_err *err)
{
    const char *ids[CHUNK_TASKS_MAX];
    size_t which[CHUNK_TASKS_MAX], n = 0;
    for (size_t i = first; i < g->n_wanted && n < CHUNK_TASKS_MAX; i++)
        if (strcmp(g->parts[i], g->parts[first]) == 0) {
            const char *slash = strrchr(g->ids[i], '/');
            ids[n] = slash != NULL ? slash + 1 : g->ids[i];
            which[n++] = i;
        }
    struct redisReply *r =
        status_call(g->s, g->parts[first], "outcomes", ids, n, err);
    if (r == NULL)
        return -1;
    group_name part;
    memcpy(part, g->parts[first], sizeof(part));
    size_t told = (reply_n(r) - 1) / 5;
    int rc = told == 0 || told > n
                 ? err_set(err, STINT_PROTOCOL, "a reply that makes no sense")
                 : 0;
    for (size_t k = 0; k < told && k < n && which[k] < g->n_wanted && rc == 0;
         k++) {
        *g->parts[which[k]] = '\0';
        rc = result_tell(g, which[k], part, ids[k], r, 1 + 5 * k, err);
    }
    client_reply_free(r);
    return rc;
}

static int results_wait(struct reading *g, const char *group, size_t n,
                        double timeout_s, struct stint_err *err)
{
    g->parts = calloc(n + 1, sizeof(group_name));
    if (g->parts == NULL)
        return err_set(err, STINT_NOMEM, "out of memory");
    struct stint_err why = {0};
    int has_failed =
        wait_locating(g->s, group, g->ids, n, timeout_s, g->parts, &why);
    int rc = 0;
    while (*g->parts[g->n_wanted] != '\0')
        g->n_wanted++;
    for (size_t i = 0; i < g->n_wanted && rc == 0; i++)
        if (*g->parts[i] != '\0')
            rc = results_read(g, i, err);
    free(g->parts);
    return rc == 0 && has_failed ? err_set(err, why.code, "%s", why.text) : rc;
}

int stint_results(stint *s, const char *group, const char *const *ids, size_t n,
                  double timeout_s, stint_result_fn fn, void *arg,
                  struct stint_err *err)
{
    ERR_OWN(err);
    if (fn == NULL)
        return err_null(err, "fn");
    struct reading g = {s, ids, .fn = fn, .arg = arg};
    return results_wait(&g, group, n, timeout_s, err);
}

int stint_private_results(stint *s, const char *group, const char *const *ids,
                          size_t n, double timeout_s, result_brief_fn fn,
                          void *arg, struct stint_err *err)
{
    ERR_OWN(err);
    struct reading g = {s, ids, .brief = fn, .arg = arg};
    return results_wait(&g, group, n, timeout_s, err);
}
