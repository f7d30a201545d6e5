/* SPDX-License-Identifier: MIT */
/* Changes one task by its id. The scripts decide what is possible. */
#include "change_task.h"

#include <hiredis/hiredis.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "change_named.h"
#include "err.h"
#include "handle/audit.h"
#include "handle/parts.h"
#include "look/search_filter.h"
#include "look/status.h"
#include "names/task_name.h"
#include "text/sha1.h"
#include "time/clock.h"

/* Returns 1 if `text` ends in one of the states. In `states`, each has a blank
 * before it. */
static int state_is_one_of(const char *text, const char *states)
{
    const char *word = strrchr(text, ' ');
    const char *at = word != NULL ? strstr(states, word) : NULL;
    size_t len = word != NULL ? strlen(word) : 0;
    return at != NULL && (at[len] == ' ' || at[len] == '\0');
}

/* Returns 1 if a repeated call failed with `why` only because the first one had
 * worked. */
static int change_is_done(const struct change *change,
                          const struct stint_err *why)
{
    return (why->code == STINT_STATE &&
            state_is_one_of(why->text, change->done)) ||
           (why->code == STINT_NOT_FOUND && strcmp(change->done, " GONE") == 0);
}

void change_mark(char mark[static CHANGE_MARK_CAP])
{
    uint64_t random;
    if (getrandom(&random, sizeof(random), 0) != (ssize_t)sizeof(random))
        random = (uint64_t)clock_mono_us() * UINT64_C(0x9e3779b97f4a7c15);
    snprintf(mark, CHANGE_MARK_CAP, "%" PRIu64, random & 0xffffffffffff);
}

void stint_private_action_key(stint *s, const char *key)
{
    s->action_key = key;
}

int change_mark_of_key(const stint *s, const char *action,
                       char mark[static CHANGE_MARK_CAP])
{
    const struct change *change = change_find(action);
    char hex[41];
    if (s->action_key == NULL || change == NULL ||
        !(change->takes_mark || change->id == CHANGE_REQUEUE))
        return 0;
    sha1_hex(s->action_key, strlen(s->action_key), hex);
    hex[12] = '\0'; /* 48 bits, as in a random mark */
    /* Actions share a field for their marks, so each needs another number. */
    snprintf(mark, CHANGE_MARK_CAP, "%llu",
             strtoull(hex, NULL, 16) ^ (unsigned)change->id);
    return 1;
}

/* An entry of the audit log has room for so many. */
enum { IDS_RECORDED = 6 };

static json_t *filter_json(const struct stint_search_options *filter)
{
    json_t *words = json_array(), *o = json_object();
    struct stint_err ignored = {0};
    size_t n =
        search_filter_add(words, filter, &ignored) ? 0 : json_array_size(words);
    for (size_t i = 0; i < n; i += 2) {
        const char *name = json_string_value(json_array_get(words, i));
        /* These two may hold what is encrypted in the tasks. */
        int hides = strcmp(name, "text") == 0 || strcmp(name, "error") == 0;
        json_object_set_new(o, name,
                            hides ? json_string("(hidden)")
                                  : json_incref(json_array_get(words, i + 1)));
    }
    json_decref(words);
    return o;
}

void change_audit(stint *s, const struct change_entry *e)
{
    const char *slash = e->ref != NULL ? strchr(e->ref, '/') : NULL;
    if (e->n_tasks == 0)
        return;
    json_t *details = e->filter != NULL
                          ? json_pack("{s:o}", "filter", filter_json(e->filter))
                          : NULL;
    if (json_array_size(e->refs) > 1) {
        json_t *ids = json_array();
        for (size_t i = 0; i < IDS_RECORDED && i < json_array_size(e->refs);
             i++)
            json_array_append(ids, json_array_get(e->refs, i));
        details = json_pack("{s:o}", "ids", ids);
    }
    audit_change(s, 0,
                 (struct audited){e->action, "tasks",
                                  slash != NULL ? slash + 1 : NULL, e->ref,
                                  details, e->n_tasks, e->continues});
}

struct change_order {
    const struct change *change;
    int priority; /* for CHANGE_PRIORITY */
};

/* `word` gets what the script answers. */
static int change_once(struct stint *s, const struct change_order *order,
                       const char *group, const char *id, char word[static 16],
                       struct stint_err *err)
{
    group_name in;
    struct stint_err why = {0};
    struct args args;
    size_t len;
    if (status_locate(s, group, id, in, err))
        return -1;
    args_init(&args);
    args_add_str(&args, id);
    if (order->change->id == CHANGE_PRIORITY)
        args_add_i64(&args, order->priority);
    char mark[CHANGE_MARK_CAP];
    if (order->change->takes_mark) {
        if (!change_mark_of_key(s, order->change->name, mark))
            change_mark(mark);
        args_add_str(&args, mark);
    }
    struct redisReply *r =
        client_call(s, order->change->script, in, &args, &why);
    args_close(&args);
    if (r != NULL || (s->tries > 1 && change_is_done(order->change, &why))) {
        char ref[TASK_REF_CAP];
        snprintf(word, 16, "%s", r != NULL ? reply_str(r, 1, &len) : "AGAIN");
        snprintf(ref, sizeof(ref), "%.128s/%.128s", in, id);
        client_reply_free(r);
        change_audit(
            s, &(struct change_entry){order->change->name, ref, .n_tasks = 1});
        return 0;
    }
    if (why.code == STINT_NOT_FOUND)
        return err_set(err, why.code, "there is no task %.128s", id);
    return err_set(err, why.code, "%s", why.text);
}

static int change_order(struct stint *s, const struct change_order *order,
                        const char *group, const char *id, char word[static 16],
                        struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL)
        return err_null(err, "s, id");
    group_name named;
    task_ref_split(&group, &id, named);
    int rc = change_once(s, order, group, id, word, err);
    if (rc && parts_look_again(s, group, err))
        rc = change_once(s, order, group, id, word, err);
    return rc;
}

/* A change that needs nothing but the id. */
static int change_plainly(struct stint *s, enum change_id change,
                          const char *group, const char *id,
                          struct stint_err *err)
{
    char word[16];
    struct change_order order = {.change = &changes[change]};
    return change_order(s, &order, group, id, word, err);
}

int stint_stop_task(stint *s, const char *group, const char *id,
                    struct stint_err *err)
{
    char word[16];
    struct change_order order = {.change = &changes[CHANGE_STOP]};
    if (change_order(s, &order, group, id, word, err))
        return -1;
    return strcmp(word, "STOPPING") == 0;
}

/* begin generated: functions (schema/actions.toml) */
/* clang-format off */
int stint_stop_run(stint *s, const char *group, const char *id,
                   struct stint_err *err)
{
    return change_plainly(s, CHANGE_STOP_RUN, group, id, err);
}

int stint_resume_task(stint *s, const char *group, const char *id,
                      struct stint_err *err)
{
    return change_plainly(s, CHANGE_RESUME, group, id, err);
}

int stint_delete_task(stint *s, const char *group, const char *id,
                      struct stint_err *err)
{
    return change_plainly(s, CHANGE_DELETE, group, id, err);
}

int stint_enable_task(stint *s, const char *group, const char *id,
                      struct stint_err *err)
{
    return change_plainly(s, CHANGE_ENABLE, group, id, err);
}

int stint_disable_task(stint *s, const char *group, const char *id,
                       struct stint_err *err)
{
    return change_plainly(s, CHANGE_DISABLE, group, id, err);
}

int stint_run_now(stint *s, const char *group, const char *id,
                  struct stint_err *err)
{
    return change_plainly(s, CHANGE_RUN_NOW, group, id, err);
}
/* clang-format on */
/* end generated: functions */

int stint_set_priority(stint *s, const char *group, const char *id,
                       int priority, struct stint_err *err)
{
    ERR_OWN(err);
    char word[16];
    struct change_order order = {.change = &changes[CHANGE_PRIORITY],
                                 .priority = priority};
    if (priority < -100 || priority > 100)
        return err_set(err, STINT_INVALID,
                       "priority: must be a whole number from -100 to 100");
    return change_order(s, &order, group, id, word, err);
}
