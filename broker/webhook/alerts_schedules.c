/* SPDX-License-Identifier: MIT */
#include "alerts_schedules.h"

#include <stdio.h>
#include <string.h>

#include "task/public_json.h"
#include "text/json_build.h"
#include "text/last_line.h"
#include "text/sha1.h"
#include "time/clock.h"

enum {
    KEY_CAP = STINT_NAME_LEN + STINT_ID_LEN + 2,
    LINE_CAP = 300,
    HASH_LEN = 12
};

struct check {
    const struct schedule_alerts *a;
    stint *s;
    json_t *seen; /* "GROUP/ID" of the schedules that are in trouble now */
};

/* Adds the names and the text to the body, and sends it. */
static bool alert_send(const struct schedule_alerts *a, const char *key,
                       const char *trouble, bool is_firing, const char *words,
                       json_t *body)
{
    char alert[32], hash[41], group[KEY_CAP], text[KEY_CAP + LINE_CAP + 100];
    size_t group_len = strcspn(key, "/");
    const char *id = key + group_len + (key[group_len] != '\0');
    snprintf(alert, sizeof(alert), "schedule_%s", trouble);
    snprintf(group, sizeof(group), "%.*s", (int)group_len, key);
    sha1_hex(key, strlen(key), hash);
    hash[HASH_LEN] = '\0';
    snprintf(text, sizeof(text), "%sSchedule %s of group %s %s",
             is_firing ? "" : "Resolved. ", id, group, words);
    json_put(body, "group_name", json_of_text(group));
    json_put(body, "id", json_of_text(id));
    json_put(body, "text", json_of_text(text));
    return a->send(a->arg, alert, hash, is_firing, body);
}

/* Returns why a schedule will not run, as the end of a sentence, or "". */
static const char *idle_reason(stint *s, const char *key)
{
    struct stint_err why = {0};
    struct stint_status *t = stint_task_status(s, NULL, key, 0, &why);
    const char *reason =
        why.code == STINT_NOT_FOUND         ? ": it has moved or was removed"
        : t == NULL                         ? ""
        : strcmp(t->status, "STOPPED") == 0 ? ": it was stopped"
        : t->disabled                       ? ": it was disabled"
                                            : "";
    stint_status_free(t);
    return reason;
}

/* Has the schedule's last run succeeded, and is no other one due? */
static bool has_recovered(stint *s, const char *key)
{
    struct stint_status *t =
        stint_task_status(s, NULL, key, STINT_WITH_RUNS, NULL);
    bool is_well =
        t != NULL && (strcmp(t->status, "COMPLETED") == 0 ||
                      (strcmp(t->status, "QUEUED") == 0 && t->n_runs > 0 &&
                       strcmp(t->runs[0].status, "COMPLETED") == 0 &&
                       t->next_run_time_ms > clock_wall_ms()));
    stint_status_free(t);
    return is_well;
}

static bool alert_resolve(const struct schedule_alerts *a, const char *key,
                          const char *reason)
{
    char words[80];
    const char *trouble = json_string_value(json_object_get(a->firing, key));
    if (trouble == NULL)
        return true;
    snprintf(words, sizeof(words), "is no longer %.20s%s", trouble, reason);
    if (!alert_send(a, key, trouble, false, words, json_new_object()))
        return false;
    json_object_del(a->firing, key);
    return true;
}

static int pause_note(const struct stint_stats *t, void *is_paused)
{
    *(bool *)is_paused = t->paused != 0;
    return 0;
}

/* The status of a task does not know whether its group is paused. */
static const char *late_reason(stint *s, const struct stint_status *t)
{
    bool is_paused = false;
    return !stint_stats(s, t->group_name, pause_note, &is_paused, NULL) &&
                   is_paused
               ? "the group is paused"
               : t->reason;
}

static void alert_fire(const struct schedule_alerts *a, stint *s,
                       const char *key, const struct stint_schedule *c)
{
    const struct stint_status *t = c->task;
    char line[LINE_CAP], words[LINE_CAP + 60];
    bool has_ended =
        !strcmp(t->status, "FAILED") || !strcmp(t->status, "TIMEOUT");
    last_line(line, sizeof(line), t->error);
    const char *error = t->error == NULL    ? NULL
                        : a->c->hides_error ? JSON_HIDDEN
                                            : line;
    if (strcmp(c->trouble, "failing") == 0)
        snprintf(words, sizeof(words), "is failing%s%s%s",
                 has_ended ? ", and has ended" : "", error ? ": " : "",
                 error ? error : "");
    else if (strcmp(c->trouble, "late") == 0)
        snprintf(words, sizeof(words), "is late: %.200s", late_reason(s, t));
    else
        snprintf(words, sizeof(words), "has not succeeded for too long");
    json_t *body = json_new_object();
    json_put(body, "function", json_of_text(t->function));
    json_put(body, "task_name", json_of_text(t->task_name));
    json_put(body, "error", json_of_text(error));
    json_put(body, "last_success_time", json_of_time(c->last_success_ms));
    json_put(body, "next_run_time",
             json_of_time(has_ended ? 0 : t->next_run_time_ms));
    if (alert_send(a, key, c->trouble, true, words, body))
        json_put(a->firing, key, json_of_text(c->trouble));
}

static int schedule_meet(const struct stint_schedule *c, void *arg)
{
    const struct check *x = arg;
    const struct schedule_alerts *a = x->a;
    const struct stint_status *t = c->task;
    char key[KEY_CAP];
    if (!webhook_list_has(a->c->groups, t->group_name))
        return 0;
    json_int_t failures =
        json_integer_value(json_object_get(a->failures, t->group_name));
    json_put(a->failures, t->group_name,
             json_of_number(failures + c->failures));
    if (!webhook_list_has(a->c->functions, t->function))
        return 0;
    snprintf(key, sizeof(key), "%s/%s", t->group_name, t->id);
    json_put(x->seen, key, json_true());
    const char *fired = json_string_value(json_object_get(a->firing, key));
    if (a->c->alerts.schedules &&
        (fired == NULL || strcmp(fired, c->trouble) != 0) &&
        alert_resolve(a, key, "") &&
        json_dumpb(a->firing, NULL, 0, JSON_COMPACT) <
            SCHEDULE_NOTES_MAX - KEY_CAP - 20)
        alert_fire(a, x->s, key, c);
    return 0;
}

void schedule_alerts_check(const struct schedule_alerts *a, stint *s)
{
    struct check x = {a, s, json_new_object()};
    const char *key;
    json_t *trouble;
    void *next;
    int complete = 0;
    int has_failed =
        stint_schedules(s, NULL, STINT_ONLY_TROUBLE | STINT_SHORT_SEARCH,
                        schedule_meet, &x, &complete, NULL);
    json_object_foreach_safe (a->firing, next, key, trouble) {
        if (has_failed || json_object_get(x.seen, key) != NULL)
            continue;
        /* If the list is not complete, the schedule must show that it is well. */
        const char *reason = idle_reason(s, key);
        if (complete || *reason != '\0' || has_recovered(s, key))
            alert_resolve(a, key, reason);
    }
    json_decref(x.seen);
}
