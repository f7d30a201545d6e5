/* SPDX-License-Identifier: MIT */
#include "alerts_troubles.h"

#include <stdio.h>
#include <string.h>

#include "task/public_json.h"
#include "text/json_build.h"
#include "text/sha1.h"
#include "time/clock.h"

enum { KEY_CAP = 512, TEXT_CAP = 1500, HASH_LEN = 12 };

/* The troubles whose alerts have a name of their own, and a threshold in the
 * hook. The alert of any other trouble is named by its code. */
static const struct named {
    const char *code, *kind;
    int reason; /* the reason of long_wait, or -1 */
} names[] = {
    {"workers_behind", "long_wait", LATE_WORKER},
    {"group_unserved", "long_wait", LATE_WORKER},
    {"group_stuck", "long_wait", LATE_WORKER},
    {"function_unserved", "long_wait:function", LATE_FUNCTION},
    {"breaker_open", "long_wait:breaker", LATE_BREAKER},
    {"limit_clogged", "long_wait:limit", LATE_LIMIT},
    {"parents_late", "long_wait:parent", LATE_PARENT},
    {"runs_failing", "failure_rate", -1},
};

/* Takes a code or a kind. Returns NULL if the alert is named by its code. */
static const struct named *named_find(const char *word)
{
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        if (!strcmp(names[i].code, word) || !strcmp(names[i].kind, word))
            return &names[i];
    return NULL;
}

static bool is_of_schedule(const char *code)
{
    return strncmp(code, "schedule_", strlen("schedule_")) == 0;
}

struct check {
    const struct trouble_alerts *a;
    stint *s;
    json_t *seen;      /* key -> true, for each alert whose trouble lasts */
    json_t *unchecked; /* the same for "GROUP/TOPIC" that could not be read */
    bool is_partial;   /* any trouble may be hidden */
};

/* ---- Sending ---------------------------------------------------------------- */

struct key_parts {
    char text[KEY_CAP];
    const char *kind, *group, *subject; /* the last two may be "" */
};

static void key_split(struct key_parts *k, const char *key)
{
    const char **parts[] = {&k->kind, &k->group, &k->subject};
    char *at = k->text;
    snprintf(k->text, sizeof(k->text), "%s", key);
    for (size_t i = 0; i < 3; i++) {
        *parts[i] = at;
        at += i < 2 ? strcspn(at, "/") : strlen(at);
        if (*at != '\0')
            *at++ = '\0';
    }
}

static double threshold_of(const struct alert_config *c, const struct named *n)
{
    return n->reason >= 0 ? c->wait_s : c->failure_rate;
}

/* Adds what a firing and a resolved alert share, and sends the body. */
static bool alert_send(const struct trouble_alerts *a, const char *key,
                       bool fires, double value, json_t *body)
{
    struct key_parts k;
    char alert[40], subject[KEY_CAP], hash[41];
    key_split(&k, key);
    const struct named *n = named_find(k.kind);
    size_t len = strcspn(k.kind, ":");
    snprintf(alert, sizeof(alert), "%.*s", (int)len, k.kind);
    snprintf(subject, sizeof(subject), "%s%s", k.group, k.kind + len);
    /* The subject is hashed, because it becomes part of a header. */
    if (*k.subject != '\0') {
        const char *rest = key + strlen(k.kind) + 1;
        sha1_hex(rest, strlen(rest), hash);
        snprintf(subject, sizeof(subject), "%.*s", HASH_LEN, hash);
    }
    json_put(body, "group_name", json_of_text(*k.group ? k.group : NULL));
    if (is_of_schedule(k.kind))
        json_put(body, "id", json_of_text(k.subject));
    if (n != NULL) {
        double threshold = threshold_of(&a->c->alerts, n);
        json_put(body, "value", json_of_real(value));
        json_put(body, "threshold",
                 threshold > 0 ? json_of_real(threshold) : json_null());
    }
    if (n != NULL && n->reason >= 0)
        json_put(body, "reason", json_of_text(late_reasons[n->reason]));
    return a->send(a->arg, alert, subject, fires, body);
}

static void schedule_add(json_t *body, const struct stint_schedule *c)
{
    const struct stint_status *t = c->task;
    bool has_ended =
        !strcmp(t->status, "FAILED") || !strcmp(t->status, "TIMEOUT");
    json_put(body, "function", json_of_text(t->function));
    json_put(body, "task_name", json_of_text(t->task_name));
    json_put(body, "last_success_time", json_of_time(c->last_success_ms));
    json_put(body, "next_run_time",
             json_of_time(has_ended ? 0 : t->next_run_time_ms));
}

static void alert_fire(const struct trouble_alerts *a, const char *key,
                       const struct stint_trouble *t)
{
    char text[TEXT_CAP];
    if (json_dumpb(a->firing, NULL, 0, JSON_COMPACT) + KEY_CAP + 40 >
        FIRING_BYTES_MAX)
        return;
    json_t *body = trouble_json(t);
    hide_json(a->c->hide, body, NULL, NULL);
    const char *error = json_string_value(json_object_get(body, "error"));
    /* A chat shows only the text. */
    snprintf(text, sizeof(text), "%s%s%s", t->text, error ? ": " : "",
             error ? error : "");
    json_object_del(body, "text");
    if (t->schedule != NULL)
        schedule_add(body, t->schedule);
    json_put(body, "text", json_of_text(text));
    if (alert_send(a, key, true, t->value, body))
        json_put(a->firing, key, json_of_text(t->code));
}

/* Returns why a schedule will not run, as the end of a sentence, or "". */
static const char *idle_reason(stint *s, const struct key_parts *k)
{
    struct stint_err why = {0};
    struct stint_status *t =
        stint_task_status(s, k->group, k->subject, 0, &why);
    const char *reason =
        why.code == STINT_NOT_FOUND         ? ": it has moved or was removed"
        : t == NULL                         ? ""
        : strcmp(t->status, "STOPPED") == 0 ? ": it was stopped"
        : t->disabled                       ? ": it was disabled"
                                            : "";
    stint_status_free(t);
    return reason;
}

static void alert_resolve(const struct check *x, const char *key,
                          const struct key_parts *k)
{
    char text[TEXT_CAP];
    const char *code = json_string_value(json_object_get(x->a->firing, key));
    if (is_of_schedule(k->kind))
        snprintf(text, sizeof(text),
                 "Resolved. Schedule %s of group %s is no longer %s%s",
                 k->subject, k->group, strchr(k->kind, '_') + 1,
                 idle_reason(x->s, k));
    else
        snprintf(text, sizeof(text), "Resolved. %s%s%s%s%s is over",
                 code != NULL ? code : k->kind, *k->subject ? " of " : "",
                 k->subject, *k->group ? " in group " : "", k->group);
    json_t *body = json_new_object();
    json_put(body, "code", json_of_text(code));
    json_put(body, "name", json_null());
    json_put(body, "text", json_of_text(text));
    if (alert_send(x->a, key, false, 0, body))
        json_object_del(x->a->firing, key);
}

/* ---- Choosing --------------------------------------------------------------- */

static bool is_wanted(const struct webhook_config *c,
                      const struct stint_trouble *t, const struct named *n)
{
    const struct alert_config *a = &c->alerts;
    if (t->group_name != NULL && !webhook_list_has(c->groups, t->group_name))
        return false;
    if (is_of_schedule(t->code))
        return a->schedules &&
               (t->schedule == NULL || webhook_list_has(c->functions, t->name));
    if (n != NULL)
        return (a->troubles == 1 || threshold_of(a, n) > 0) &&
               (n->reason < 0 || a->wait_for & 1U << n->reason);
    return a->troubles == 1 ||
           (a->troubles != 0 && strcmp(t->severity, "fault") == 0);
}

static void gap_note(struct check *x, const struct stint_trouble *t)
{
    bool is_unchecked = strcmp(t->code, "unchecked") == 0;
    if (is_unchecked && t->group_name != NULL) {
        char key[KEY_CAP];
        snprintf(key, sizeof(key), "%s/%s", t->group_name,
                 strcmp(t->subject, "schedules") == 0 ? t->subject : "");
        json_put(x->unchecked, key, json_true());
    } else {
        x->is_partial |= is_unchecked || strcmp(t->code, "shard_away") == 0;
    }
}

/* Returns true if the schedule's last run has succeeded, and no other one is
 * due. */
static bool has_recovered(stint *s, const struct key_parts *k)
{
    struct stint_status *t =
        stint_task_status(s, k->group, k->subject, STINT_WITH_RUNS, NULL);
    bool is_well =
        t != NULL && (strcmp(t->status, "COMPLETED") == 0 ||
                      (strcmp(t->status, "QUEUED") == 0 && t->n_runs > 0 &&
                       strcmp(t->runs[0].status, "COMPLETED") == 0 &&
                       t->next_run_time_ms > clock_wall_ms()));
    stint_status_free(t);
    return is_well;
}

/* Returns true if the trouble of an alert may last, although it is not listed. */
static bool is_hidden(const struct check *x, const struct key_parts *k)
{
    char all[KEY_CAP], schedules[KEY_CAP];
    snprintf(all, sizeof(all), "%s/", k->group);
    snprintf(schedules, sizeof(schedules), "%s/schedules", k->group);
    if (x->is_partial || json_object_get(x->unchecked, all) != NULL)
        return true;
    /* If the list of schedules is not complete, the schedule must show that it
     * is well. Missing schedules are found without that list. */
    return is_of_schedule(k->kind) &&
           strcmp(k->kind, "schedule_missing") != 0 &&
           json_object_get(x->unchecked, schedules) != NULL &&
           *idle_reason(x->s, k) == '\0' && !has_recovered(x->s, k);
}

/* An alert with a threshold lasts down to half of it, so that a value near the
 * threshold does not send it again and again. */
static int trouble_meet(const struct stint_trouble *t, void *arg)
{
    struct check *x = arg;
    const struct trouble_alerts *a = x->a;
    const struct named *n = named_find(t->code);
    const char *subject = t->subject != NULL ? t->subject : t->shard;
    double threshold = n != NULL ? threshold_of(&a->c->alerts, n) : 0;
    char key[KEY_CAP];
    gap_note(x, t);
    if (is_wanted(a->c, t, n) && t->value >= threshold / 2) {
        snprintf(key, sizeof(key), "%s/%s%s%.300s", n ? n->kind : t->code,
                 t->group_name ? t->group_name : "", subject ? "/" : "",
                 subject ? subject : "");
        json_put(x->seen, key, json_true());
        if (!t->is_fading && t->value >= threshold &&
            json_object_get(a->firing, key) == NULL)
            alert_fire(a, key, t);
    }
    bool stops = !a->goes_on(a->arg);
    x->is_partial |= stops;
    return stops;
}

int trouble_alerts_check(const struct trouble_alerts *a, stint *s,
                         struct stint_err *err)
{
    const struct alert_config *c = &a->c->alerts;
    struct stint_trouble_options o = STINT_TROUBLE_OPTIONS_INIT;
    struct check x = {a, s, json_new_object(), json_new_object(), false};
    const char *key;
    json_t *code;
    void *next;
    o.late_s = c->wait_s;
    o.failure_rate = c->failure_rate > 0 ? c->failure_rate : o.failure_rate;
    o.window_s = c->window_s;
    o.min_failures = (int64_t)c->min_failures;
    o.with_parents = (c->wait_for & 1U << LATE_PARENT) != 0;
    o.with_fading = 1;
    o.by_group = c->failure_rate > 0;
    int rc = stint_troubles(s, &o, trouble_meet, &x, err);
    json_object_foreach_safe (a->firing, next, key, code) {
        struct key_parts k;
        key_split(&k, key);
        if (rc == 0 && !json_object_get(x.seen, key) && !is_hidden(&x, &k))
            alert_resolve(&x, key, &k);
    }
    json_decref(x.unchecked);
    json_decref(x.seen);
    return rc;
}
