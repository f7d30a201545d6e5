/* SPDX-License-Identifier: MIT */
#include "audit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "handle.h"
#include "http/answer.h"
#include "http_call.h"
#include "task/audit_entry.h"
#include "task/public_json.h"
#include "task/settings_json.h"
#include "text/time_text.h"

#define DETAILS_MAX 1024 /* bytes of JSON */
#define PATH_LEN    400

/* ---- Writing ------------------------------------------------------------- */

struct change {
    struct http_call *call;
    char path[PATH_LEN + 1]; /* below /api/v1 */
    int status;
    int64_t tasks; /* -1 if it is not known, or not about tasks */
    json_t *old;   /* the settings before the change, or NULL */
};

int audit_wants(const struct http_call *c)
{
    const char *dry = call_query(c, "dry_run");
    if (dry != NULL && (strcmp(dry, "1") == 0 || strcmp(dry, "true") == 0))
        return 0;
    return (c->route->role == ROLE_ADMIN || c->route->run == api_task_signal) &&
           strcmp(c->route->method, "GET") != 0 &&
           !json_is_true(json_object_get(c->body, "dry_run"));
}

/* The answer about a batch has no count, so count its tasks beforehand. */
static int batch_count(const struct stint_batch *b, void *arg)
{
    struct change *change = arg;
    handler_fn run = change->call->route->run;
    change->tasks =
        (int64_t)(run == api_batch_stop      ? b->pending
                  : run == api_batch_requeue ? b->failed + b->timeout
                                             : b->total);
    return 0;
}

static int64_t answer_count(struct http_call *c)
{
    json_t *answer = json_loadb((const char *)evbuffer_pullup(c->answer, -1),
                                evbuffer_get_length(c->answer), 0, NULL);
    const json_t *done = json_object_get(answer, "done");
    int64_t n = json_is_integer(done)           ? json_integer_value(done)
                : call_segment(c, "id") != NULL ? 1
                                                : -1;
    if (!json_is_integer(done))
        n += json_integer_value(json_object_get(answer, "dependents"));
    json_decref(answer);
    return n;
}

/* Returns the query and the body without the tasks' data, which may be
 * secret. */
static json_t *details_of(const struct http_call *c)
{
    json_t *details = json_object(), *value;
    const char *name;
    for (size_t i = 0; (name = call_query_name(c, i)) != NULL; i++)
        json_object_set_new(details, name, json_string(call_query(c, name)));
    json_object_foreach (c->body, name, value) {
        int is_hidden =
            call_hides(c, name) || strcmp(name, "data") == 0 ||
            ((json_is_object(value) || json_is_array(value)) &&
             strcmp(name, "filter") != 0 && strcmp(name, "ids") != 0);
        if (strcmp(name, "cursor") == 0)
            continue;
        json_object_set_new(details, name,
                            is_hidden ? json_string("(hidden)")
                                      : json_deep_copy(value));
        filter_json_hide(json_object_get(details, "filter"));
        if (json_dumpb(details, NULL, 0, JSON_COMPACT) > DETAILS_MAX)
            json_object_set_new(details, name, json_string("(too long)"));
    }
    filter_json_hide(details); /* a query may be a filter */
    return details;
}

static json_t *named_read(stint *s, const json_t *named)
{
    const char *ids[SETTINGS_MANY_MAX];
    size_t n = 0;
    while (n < SETTINGS_MANY_MAX &&
           (ids[n] = json_string_value(json_array_get(named, n))) != NULL)
        n++;
    return settings_read_many(s, NULL, ids, n);
}

/* Returns the settings of the tasks, limit or group that the request is
 * about, or NULL. */
static json_t *settings_of(stint *s, const struct http_call *c)
{
    const char *id = call_segment(c, "id"), *group = call_segment(c, "group");
    handler_fn run = c->route->run;
    if (call_segment(c, "owner") != NULL || run == api_task_signal)
        return NULL;
    if (json_is_array(json_object_get(c->body, "ids")))
        return named_read(s, json_object_get(c->body, "ids"));
    if (run == api_limit_set || run == api_limit_delete ||
        run == api_limit_pause || run == api_limit_resume)
        return settings_read(
            s, "limits", group,
            run == api_limit_delete
                ? call_query(c, "limit")
                : json_string_value(json_object_get(c->body, "limit")));
    if (id == NULL)
        return settings_read(s, "groups", NULL, group);
    group = call_query(c, "group_name");
    if (group == NULL)
        group = json_string_value(json_object_get(c->body, "group_name"));
    if (group == NULL && run == api_declare)
        group = "main";
    return settings_read(s, "tasks", group, id);
}

static bool name_is_hidden(const void *call, const char *name)
{
    return call_hides(call, name);
}

static void change_record(stint *s, const struct change *change)
{
    struct http_call *c = change->call;
    struct stint_err why = {.text = "out of memory"};
    char id[SECRET_TEXT + 1];
    json_t *entry = NULL;
    const char *action = json_string_value(json_object_get(c->body, "action"));
    server_say(c->server, STINT_LOG_INFO, "audit", log_text("user", c->user),
               log_text("address", c->address),
               log_text("method", c->route->method),
               log_text("path", change->path),
               log_text("action", action != NULL ? action : ""),
               log_n("status", change->status), log_n("tasks", change->tasks));
    if (c->route->run == api_owner_sync) /* It has stored its own entries. */
        return;
    if (secret_make(id) == 0)
        entry = json_pack(
            "{s:s#, s:s, s:s, s:s, s:s, s:o, s:i, s:o, s:b}", "id", id, 16,
            "user", c->user, "address", c->address, "method", c->route->method,
            "path", change->path, "details", details_of(c), "status",
            change->status, "tasks",
            change->tasks < 0 ? json_null() : json_integer(change->tasks),
            "continues", json_is_string(json_object_get(c->body, "cursor")));
    json_t *now = change->old != NULL ? settings_of(s, c) : NULL;
    if (json_object_size(c->bulk_changes) > 0)
        json_object_set(entry, "changes", c->bulk_changes);
    audit_entry_put_changes(entry, change->old, now, name_is_hidden, c);
    json_decref(now);
    char *text = json_dumps(entry, JSON_COMPACT);
    if (text == NULL || stint_add_audit(s, text, &why) < 0)
        server_say(c->server, STINT_LOG_ERROR, "audit_not_stored",
                   log_text("error", why.text));
    free(text);
    json_decref(entry);
}

static int change_run(stint *s, struct http_call *c, json_t *old,
                      struct stint_err *err)
{
    struct change change = {.call = c, .tasks = -1, .old = old};
    const char *batch = call_segment(c, "batch"), *word;
    for (size_t i = 2, n = 0; i < c->target.n_segments && n < PATH_LEN; i++)
        n += (size_t)snprintf(change.path + n, sizeof(change.path) - n, "/%s",
                              c->target.segment[i]);
    if (batch != NULL &&
        stint_batches(s, batch, batch_count, &change, NULL) < 0)
        change.tasks = -1;
    int rc = c->route->run(s, c, err);
    change.status = rc < 0 ? answer_status(err->code, &word) : c->status;
    /* A refused request has changed nothing, unless it stopped a batch before
     * it failed. */
    if (change.status / 100 == 4 && (batch == NULL || change.status != 409))
        return rc;
    if (change.status >= 400)
        change.tasks = -1;
    else if (batch == NULL)
        change.tasks = answer_count(c);
    /* The later steps of a long search often find nothing, and are not recorded
     * then. */
    if (change.tasks != 0 ||
        !json_is_string(json_object_get(c->body, "cursor")))
        change_record(s, &change);
    return rc;
}

int audit_run(stint *s, struct http_call *c, struct stint_err *err)
{
    json_t *old = settings_of(s, c);
    c->bulk_changes = json_object();
    int rc = change_run(s, c, old, err);
    json_decref(c->bulk_changes);
    c->bulk_changes = NULL;
    json_decref(old);
    return rc;
}

/* ---- Reading ------------------------------------------------------------- */

struct page {
    json_t *entries;
    int n;
    char cursor[24];
};

static int page_add(const char *text, int64_t at_us, void *arg)
{
    struct page *page = arg;
    char at[TIME_TEXT_LEN];
    json_t *entry = json_loads(text, 0, NULL);
    page->n++;
    snprintf(page->cursor, sizeof(page->cursor), "%lld", (long long)at_us);
    if (json_object_set_new(
            entry, "at", json_string(time_text_write(at_us / 1000, at))) == 0)
        json_array_append(page->entries, entry);
    json_decref(entry);
    return 0;
}

int handle_audit(stint *s, struct http_call *c, struct stint_err *err)
{
    int64_t before_us;
    if (!query_number(c, "cursor", 1, INT64_C(1) << 53, 0, &before_us))
        return 0;
    struct page page = {.entries = json_array()};
    int rc = stint_audit(s, before_us, page_add, &page, err);
    if (rc == 0)
        call_json(c, 200,
                  json_pack("{s:O, s:s?}", "entries", page.entries, "cursor",
                            page.n == STINT_AUDIT_PAGE ? page.cursor : NULL));
    json_decref(page.entries);
    return rc;
}
