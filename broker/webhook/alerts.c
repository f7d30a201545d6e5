/* SPDX-License-Identifier: MIT */
#include "alerts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "alerts_troubles.h"
#include "err.h"
#include "task/keyed_digest.h"
#include "task/public_json.h"
#include "text/json_build.h"
#include "text/json_text.h"
#include "text/sha1.h"
#include "time/clock.h"

enum {
    KNOWN_MAX = 500, /* the most errors in the notes */
    /* The most that one look sends. The next look sends more. */
    NEW_ERRORS_MAX = 20,
    /* After this time, an error counts as new again. */
    QUIET_MS = 7 * 86400000,
    /* How many tasks a search reads beyond those that have ended lately. */
    SCAN_MORE = 1000,
    SILENCE_MS = 3000, /* A slower answer shows an outage. */
    RETURN_MS = 10000, /* how long workers get to connect after an outage */
    HASH_LEN = 12,
    KEY_CAP = STINT_NAME_LEN + 32
};
static_assert(KNOWN_MAX * (HASH_LEN + 17) + FIRING_BYTES_MAX + 100 <
                  STINT_NOTES_LEN,
              "the notes must fit");

struct look {
    struct webhook_page *page;
    stint *s;
    const struct webhook_config *c;
    const char *who;
    struct keyring keys;
    json_t *notes, *known, *firing; /* The last two are members of the first. */
    json_t *groups; /* the present counts of each group, by name */
    /* when the lease was last renewed, by the monotonic clock */
    int64_t renewed_ms;
    int64_t now_ms;
    int64_t newest_ms; /* the latest failure that was found in a group */
    size_t n_new;      /* how many new errors the page has */
    bool is_behind;    /* A new error had no room in the page. */
    bool lacks_memory;
};

static int64_t number_of(const json_t *o, const char *name)
{
    return json_integer_value(json_object_get(o, name));
}

/* Adds an alert to the page, which must have room. It takes the body. */
static void alert_add(struct look *l, const char *alert, const char *subject,
                      bool fires, json_t *body)
{
    char id[KEY_CAP + 40];
    const char *state = fires ? "firing" : "resolved";
    snprintf(id, sizeof(id), "%s/%s/%s/%" PRId64, alert, subject, state,
             number_of(l->notes, "at"));
    json_put(body, "alert", json_of_text(alert));
    json_put(body, "state", json_of_text(state));
    json_put(body, "at", json_of_time(l->now_ms));
    struct webhook_item item = {strdup(id), json_write(body, JSON_COMPACT)};
    l->lacks_memory |= item.id == NULL || item.body == NULL;
    l->page->items[l->page->n++] = item;
    json_decref(body);
}

/* ---- New errors ------------------------------------------------------------ */

/* Forgets the error that has been quiet longest. Raising the floor keeps its
 * old failures from looking new. */
static void known_shrink(struct look *l)
{
    const char *hash, *oldest = NULL;
    json_t *ms;
    json_object_foreach (l->known, hash, ms)
        if (!oldest || json_integer_value(ms) < number_of(l->known, oldest))
            oldest = hash;
    if (number_of(l->known, oldest) > number_of(l->notes, "floor"))
        json_put(l->notes, "floor",
                 json_of_number(number_of(l->known, oldest)));
    json_object_del(l->known, oldest);
}

/* With encryption the hash is keyed, so that readers of Redis cannot guess the
 * error. */
static void error_hash(struct look *l, const struct stint_failure *f,
                       char hash[static 41])
{
    char key[KEY_CAP];
    snprintf(key, sizeof(key), "%s %s", f->error_digest, f->function);
    sha1_hex(key, strlen(key), hash);
    l->lacks_memory |= keyed_digest(&l->keys, hash) != 0;
    hash[HASH_LEN] = '\0';
}

static void error_send(struct look *l, const struct stint_failure *f,
                       const char *hash)
{
    json_t *body = failure_json(f);
    hide_json(l->c->hide, body, NULL, NULL);
    json_object_del(body, "hours");
    json_object_del(body, "days");
    const char *line = json_string_value(json_object_get(body, "error"));
    char text[600];
    snprintf(text, sizeof(text), "New error in %s%s%s: %s", f->function,
             f->first_release ? ", release " : "",
             f->first_release ? f->first_release : "",
             f->locked ? "(encrypted)" : line);
    json_put(body, "text", json_of_text(text));
    alert_add(l, "new_error", hash, true, body);
    l->n_new++;
}

static int error_meet(const struct stint_failure *f, void *arg)
{
    struct look *l = arg;
    char hash[41];
    if (f->last_ms > l->newest_ms)
        l->newest_ms = f->last_ms;
    if (!webhook_list_has(l->c->functions, f->function))
        return 0;
    error_hash(l, f, hash);
    int64_t known_ms = number_of(l->known, hash);
    if (f->last_ms > number_of(l->notes, "floor") &&
        f->last_ms > known_ms + QUIET_MS) {
        if (l->n_new == NEW_ERRORS_MAX || l->page->n == WEBHOOK_PAGE) {
            l->is_behind = true;
            return 0;
        }
        error_send(l, f, hash);
    }
    if (f->last_ms > known_ms)
        json_put(l->known, hash, json_of_number(f->last_ms));
    if (json_object_size(l->known) > KNOWN_MAX)
        known_shrink(l);
    return 0;
}

/* Looks for errors among the tasks that have ended since `before`. Tasks with a
 * long result_ttl may be listed in front of them, so it searches further if it
 * has found no recent failure. */
static int errors_check(struct look *l, const char *group, const json_t *before,
                        const json_t *now, struct stint_err *err)
{
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    int64_t ended = number_of(now, "ended") - number_of(before, "ended");
    o.group = group;
    if (before != NULL && ended >= 0) {
        o.scan = (size_t)ended + SCAN_MORE;
        l->newest_ms = 0;
        if (stint_failures(l->s, &o, error_meet, l, NULL, err))
            return -1;
        if (l->newest_ms >= number_of(before, "at"))
            return 0;
    }
    o.scan = 0;
    return stint_failures(l->s, &o, error_meet, l, NULL, err);
}

/* ---- Troubles --------------------------------------------------------------- */

static bool trouble_send(void *arg, const char *alert, const char *subject,
                         bool fires, json_t *body)
{
    struct look *l = arg;
    bool has_room = l->page->n < WEBHOOK_PAGE;
    if (has_room)
        alert_add(l, alert, subject, fires, body);
    else
        json_decref(body);
    return has_room;
}

static int lease_renew(struct look *l, struct stint_err *err)
{
    size_t n = l->page->n;
    int rc = webhook_page_read(l->page, l->s, l->c, l->who, NULL, 0, err);
    l->page->n = n;
    l->renewed_ms = clock_mono_ms();
    return rc;
}

/* A look may take longer than a lease lasts. Returns false once another broker
 * has the lease. An error shows when the look ends and renews it again. */
static bool lease_keep(void *arg)
{
    struct look *l = arg;
    struct stint_err ignored = {0};
    if (clock_mono_ms() - l->renewed_ms > WEBHOOK_LEASE_MS / 6)
        (void)lease_renew(l, &ignored);
    return l->page->is_held;
}

/* ---- A look at all groups ---------------------------------------------------- */

static int group_add(const struct stint_stats *t, void *arg)
{
    struct look *l = arg;
    if (!webhook_list_has(l->c->groups, t->group))
        return 0;
    json_t *o = json_new_object();
    json_put(o, "at", json_of_number(l->now_ms));
    json_put(o, "failed_runs", json_of_number(t->failed_runs));
    json_put(o, "ended",
             json_of_number(t->failed_runs + t->completed + t->stopped +
                            t->expired));
    json_put(l->groups, t->group, o);
    return 0;
}

static int group_check(struct look *l, const char *group, json_t *counts,
                       struct stint_err *err)
{
    const json_t *before = json_object_get(counts, group);
    json_t *now = json_object_get(l->groups, group);
    l->is_behind = false;
    if (number_of(now, "failed_runs") != number_of(before, "failed_runs") &&
        errors_check(l, group, before, now, err))
        return -1;
    if (!l->is_behind)
        json_put(counts, group, json_incref(now));
    return 0;
}

/* Looks for new errors. A group that cannot be read is a trouble, and does not
 * keep the others from being watched. */
static int groups_check(struct look *l, json_t *counts, struct stint_err *err)
{
    const char *group;
    json_t *v;
    void *next;
    if (stint_stats(l->s, NULL, group_add, l, NULL) == 0)
        json_object_foreach_safe (counts, next, group, v)
            if (json_object_get(l->groups, group) == NULL)
                json_object_del(counts, group);
    json_object_foreach (l->groups, group, v)
        if (lease_keep(l) && group_check(l, group, counts, err))
            return -1;
    return 0;
}

/* Converts notes that an older broker has stored, with the alerts of schedules
 * apart, as GROUP/ID: TROUBLE. */
static void schedules_adopt(struct look *l)
{
    const char *ref;
    json_t *trouble;
    json_object_foreach (json_object_get(l->notes, "schedules"), ref, trouble) {
        char key[KEY_CAP + STINT_ID_LEN];
        if (!json_is_string(trouble))
            continue;
        snprintf(key, sizeof(key), "schedule_%s/%s", json_string_value(trouble),
                 ref);
        json_put(l->firing, key, json_null());
    }
    json_object_del(l->notes, "schedules");
}

/* Reads the notes. If they cannot be read, the hook begins at the present
 * time. */
static void notes_read(struct look *l, const char *text)
{
    l->notes = json_read(text, strlen(text), 0, NULL);
    l->known = json_object_get(l->notes, "errors");
    l->firing = json_object_get(l->notes, "firing");
    if (json_is_object(l->known) && json_is_object(l->firing))
        return;
    json_decref(l->notes);
    l->notes = json_new_object();
    l->known = json_new_object();
    l->firing = json_new_object();
    json_put(l->notes, "floor", json_of_number(l->now_ms));
    json_put(l->notes, "errors", l->known);
    json_put(l->notes, "firing", l->firing);
}

static int look_run(struct look *l, json_t *counts, struct stint_err *err)
{
    char why[KEYRING_WHY];
    if (keyring_load(&l->keys, keyring_path(), why))
        return err_set(err, STINT_INVALID, "%s", why);
    l->groups = json_new_object();
    l->renewed_ms = clock_mono_ms();
    schedules_adopt(l);
    const struct trouble_alerts a = {l->c, l->firing, trouble_send, lease_keep,
                                     l};
    int rc = trouble_alerts_check(&a, l->s, err);
    if (rc == 0 && l->c->alerts.new_error)
        rc = groups_check(l, counts, err);
    if (rc == 0)
        rc = lease_renew(l, err);
    json_decref(l->groups);
    keyring_close(&l->keys);
    if (rc)
        return -1;
    json_put(l->notes, "at", json_of_number(l->now_ms));
    /* Only the notes of an older broker can be too long. */
    if (json_dumpb(l->notes, NULL, 0, JSON_COMPACT) > STINT_NOTES_LEN)
        json_object_clear(l->firing);
    size_t len =
        json_dumpb(l->notes, l->page->cursor, STINT_NOTES_LEN, JSON_COMPACT);
    if (l->lacks_memory || len == 0 || len > STINT_NOTES_LEN)
        return err_set(err, STINT_NOMEM, "out of memory");
    l->page->cursor[len] = '\0';
    return 0;
}

int alerts_read(struct webhook_page *p, stint *s,
                const struct webhook_config *c, const char *who, const char *at,
                json_t *counts, int64_t *resumes_ms, struct stint_err *err)
{
    struct look l = {.page = p, .s = s, .c = c, .who = who};
    int64_t asked_ms = clock_mono_ms();
    int rc = webhook_page_read(p, s, c, who, at, 0, err);
    int64_t mono_ms = clock_mono_ms();
    if (rc != 0 || mono_ms - asked_ms > SILENCE_MS)
        *resumes_ms = mono_ms + RETURN_MS;
    if (rc == 0 && p->is_held && mono_ms >= *resumes_ms) {
        l.now_ms = p->now_ms;
        notes_read(&l, p->cursor);
        int64_t age_ms = l.now_ms - number_of(l.notes, "at");
        if (age_ms < 0 || (double)age_ms >= c->alerts.every_s * 1000)
            rc = look_run(&l, counts, err);
        json_decref(l.notes);
    }
    if (rc != 0 || !p->is_held)
        json_object_clear(counts);
    return rc;
}
