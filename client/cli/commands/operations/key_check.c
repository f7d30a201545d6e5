/* SPDX-License-Identifier: MIT */
#include "key_check.h"

#include <stdlib.h>

#include "fleet/outbox.h"
#include "key_sessions.h"

struct check {
    stint *s;
    const struct keyring *keys;
    bool json;
    size_t n_locked;
    struct stint_err err; /* why a task could not be read */
};

static void locked_print(const struct check *c, const struct stint_status *t,
                         const char *why)
{
    if (!c->json) {
        printf("%s/%s %s: %s\n", t->group_name, t->id, t->status, why);
        return;
    }
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(t->id));
    json_put(o, "group_name", json_of_text(t->group_name));
    json_put(o, "status", json_of_text(t->status));
    json_put(o, "locked", json_of_text(why));
    json_print(o);
}

enum { LOCKED_CAP = STINT_STEP_NAME_LEN + STINT_ERROR_LEN + 8 };

/* A stint_step_fn. It stops at the first locked step, and describes it. */
static int step_check(const struct stint_step *step, void *text)
{
    if (step->locked)
        snprintf(text, LOCKED_CAP, "%s: %s", step->name, step->locked);
    return step->locked != NULL;
}

/* A stint_list_fn. A search reads neither the saved state nor the signals, so this
 * reads the task again. */
static int task_check(const struct stint_status *found, void *arg)
{
    struct check *c = arg;
    struct stint_err why = {0};
    struct stint_status *t = stint_task_status(
        c->s, found->group_name, found->id, STINT_WITH_OUTPUT, &why);
    char of_step[LOCKED_CAP] = "";
    int rc = t ? 0 : -1;
    if (t && t->has_steps && !t->locked)
        rc = stint_task_steps(c->s, t->group_name, t->id, step_check, of_step,
                              &why);
    if (t && (t->locked || *of_step)) {
        locked_print(c, t, t->locked ? t->locked : of_step);
        c->n_locked++;
    } else if (rc && why.code != STINT_NOT_FOUND) {
        c->err = why;
    }
    stint_status_free(t);
    return c->err.code != STINT_OK;
}

static void rows_print(struct check *c, const char *group, const char *why)
{
    c->n_locked++;
    if (!c->json) {
        printf("rows in the outbox of %s: %s\n", group, why);
        return;
    }
    json_t *o = json_new_object();
    json_put(o, "outbox", json_of_text(group));
    json_put(o, "locked", json_of_text(why));
    json_print(o);
}

static bool has_key(const struct keyring *keys, int64_t id)
{
    for (size_t i = 0; i < keys->n; i++)
        if (keys->at[i].id == id)
            return true;
    return false;
}

/* An outbox_report_fn. Only its relay can read a table, so this goes by the
 * relay's last report. */
static void rows_check(const struct outbox_report *o, void *arg)
{
    struct check *c = arg;
    char why[KEYRING_WHY], *end;
    for (const char *at = o->keys; *at; at = end + (*end != '\0')) {
        long long id = strtoll(at, &end, 10);
        snprintf(why, sizeof why,
                 "encrypted with key %lld, which STINT_KEY_FILE lacks", id);
        if (!has_key(c->keys, id))
            rows_print(c, o->group, why);
    }
    if (!o->is_relayed || *o->error)
        rows_print(c, o->group,
                   "their keys are unknown until their relay works again");
}

static int all_check(struct check *c, struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    char *cursor = NULL;
    int rc;
    do {
        char *last = cursor;
        o.cursor = last;
        rc = stint_search(c->s, &o, task_check, c, &cursor, NULL, err);
        free(last);
    } while (!rc && cursor && !c->err.code);
    free(cursor);
    if (c->err.code)
        *err = c->err;
    return rc || c->err.code ? -1 : 0;
}

int key_check_run(const struct common *common, const char *path,
                  const struct keyring *keys)
{
    int status = EXIT_FAILED;
    struct stint_err err = {0};
    struct check c = {.keys = keys, .json = common->json};
    if (setenv("STINT_KEY_FILE", path, 1)) { /* the library reads it there */
        message("out of memory");
        return status;
    }
    c.s = common_open(common, &status);
    if (!c.s)
        return status;
    int rc = all_check(&c, &err) ||
             key_sessions_check(c.s, keys, c.json, &c.n_locked, &err) ||
             stint_private_outboxes(c.s, NULL, rows_check, &c, &err);
    stint_close(c.s);
    if (rc)
        return error_print(&err);
    if (c.n_locked)
        message("%s lacks keys that tasks still need", path);
    return c.n_locked ? EXIT_FAILED : EXIT_DONE;
}
