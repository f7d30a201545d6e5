/* SPDX-License-Identifier: MIT */
/* The results of many tasks in one answer. */
#include <stdlib.h>
#include <string.h>

#include "api.h"
#include "api_json.h"
#include "look/results.h"

/* The results and errors of an answer have at most so many bytes. */
enum { ANSWER_BYTES_MAX = 4 << 20 };

/* The tasks come in any order. An answer has the first `n` of them, or those
 * before the first that has not come. */
struct answer {
    struct entry {
        json_t *json;
        size_t bytes;
    } *entries;
    size_t n, bytes;
};

static size_t entry_take(size_t i, const struct stint_status *t, void *arg)
{
    struct answer *a = arg;
    size_t bytes =
        (t->result ? strlen(t->result) : 0) + (t->error ? strlen(t->error) : 0);
    a->entries[i] = (struct entry){api_result(t), bytes};
    a->bytes += bytes;
    while (a->bytes > ANSWER_BYTES_MAX && a->n > 1) {
        struct entry *last = &a->entries[--a->n];
        a->bytes -= last->bytes;
        json_decref(last->json);
    }
    return a->n;
}

/* A task that is missing or has not ended only ends the list, so that the
 * client gets the results before it. An empty list must not hide an outage. */
static int answer_fill(stint *s, const char *group, const char **ids,
                       double timeout_s, struct answer *a,
                       struct stint_err *err)
{
    if (!stint_private_results(s, group, ids, a->n, timeout_s, entry_take, a,
                               err))
        return 0;
    bool has_first = a->entries[0].json != NULL;
    if (err->code != STINT_TIMEOUT &&
        !(err->code == STINT_NOT_FOUND && has_first))
        return -1;
    *err = (struct stint_err){0};
    if (!has_first)
        stint_status_free(stint_task_status(s, group, ids[0], 0, err));
    return err->code ? -1 : 0;
}

int api_results(stint *s, struct http_call *c, struct stint_err *err)
{
    const json_t *body = call_body(c);
    const char *group, **ids;
    double timeout_s;
    struct answer a = {0};
    if (!member_text(c, body, "group_name", &group) ||
        !input_timeout(c, json_object_get(body, "timeout"), &timeout_s) ||
        !member_ids(c, body, &ids, &a.n))
        return 0;
    a.entries = calloc(a.n, sizeof *a.entries);
    if (!ids || !a.entries) {
        free(ids);
        free(a.entries);
        *err = (struct stint_err){STINT_NOMEM, "out of memory"};
        return -1;
    }
    int rc = answer_fill(s, group, ids, timeout_s, &a, err);
    json_t *list = json_new_array();
    for (size_t i = 0; i < a.n; i++)
        if (a.entries[i].json && json_array_size(list) == i)
            json_add(list, a.entries[i].json);
        else
            json_decref(a.entries[i].json);
    free(ids);
    free(a.entries);
    return api_answer_list(c, rc, "results", list);
}
