/* SPDX-License-Identifier: MIT */
#include "record.h"

#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auth/secret.h"
#include "task/public_json.h"
#include "task/settings_json.h"

#define FILTER_MAX 1024 /* bytes of JSON; an entry has room for 2,048 */

/* The login name survives sudo. A service or a container has none. */
static json_t *user_json(void)
{
    const char *name = getlogin();
    const struct passwd *user = name ? NULL : getpwuid(getuid());
    return name || user ? json_of_text(name ? name : user->pw_name)
                        : json_sprintf("uid %ld", (long)getuid());
}

static json_t *filter_json(struct stint_search_options *filter)
{
    struct option_row rows[FILTER_ROWS];
    json_t *o = json_new_object();
    for (size_t i = 0, n = filter_rows(rows, filter); i < n; i++) {
        const struct option_row *row = &rows[i];
        if (row->kind == OPTION_FLAG && *(int *)row->to)
            json_put(o, row->name, json_true());
        else if (row->kind != OPTION_FLAG && *(const char **)row->to)
            json_put(o, row->name, json_of_text(*(const char **)row->to));
    }
    filter_json_hide(o);
    if (json_dumpb(o, NULL, 0, JSON_COMPACT) <= FILTER_MAX)
        return o;
    json_decref(o);
    return json_of_text("(too long)");
}

void record_change(stint *s, struct record r)
{
    char id[SECRET_TEXT + 1], host[256] = "";
    if (secret_make(id) || gethostname(host, sizeof host - 1))
        return;
    json_t *entry = json_pack(
        "{s:s#, s:o, s:s, s:s, s:s+++, s:{s:s, s:o*}, s:i, s:o?, s:b}", "id",
        id, 16, "user", user_json(), "address", host, "method", "CLI", "path",
        "/", r.kind, r.name ? "/" : "", r.name ? r.name : "", "details",
        "action", r.action, "filter", r.filter ? filter_json(r.filter) : NULL,
        "status", 200, "tasks", r.n_tasks ? json_integer(r.n_tasks) : NULL,
        "continues", 0);
    json_t *now = r.old ? settings_read(s, r.kind, r.group, r.name) : NULL;
    if (r.group && strcmp(r.group, "main") != 0)
        json_object_set_new(json_object_get(entry, "details"), "group_name",
                            json_of_text(r.group));
    settings_changes_put(entry, r.old, now, NULL, NULL);
    json_decref(now);
    char *text = json_dumps(entry, JSON_COMPACT);
    int ignored = stint_add_audit(s, text, NULL);
    (void)ignored;
    free(text);
    json_decref(entry);
}

struct record record_begin(stint *s, struct record r)
{
    r.old = settings_read(s, r.kind, r.group, r.name);
    return r;
}

void record_end(stint *s, struct record r, bool is_done)
{
    if (is_done)
        record_change(s, r);
    json_decref(r.old);
}

int record_queue_tasks(stint *s, stint_task *const *tasks, size_t n,
                       size_t *done, size_t *bad, struct progress *progress,
                       struct stint_err *err)
{
    size_t n_records = n > 0 && stint_task_declared(tasks[0]) ? n : 0;
    struct record *records = n_records ? memory_new(n, sizeof *records) : NULL;
    for (size_t i = 0; i < n_records; i++) {
        records[i] =
            (struct record){"declare", "tasks", stint_task_id(tasks[i]),
                            .n_tasks = 1, .group = stint_task_group(tasks[i])};
        /* If Redis is away, one failed read is enough. */
        if (i == 0 || records[i - 1].old)
            records[i] = record_begin(s, records[i]);
    }
    int rc =
        stint_queue_tasks(s, tasks, n, done, bad,
                          progress ? progress_update : NULL, progress, err);
    for (size_t i = 0; i < n_records; i++) {
        const char *what = stint_task_declared(tasks[i]);
        record_end(s, records[i],
                   (rc >= 0 || i < *done) && what &&
                       strcmp(what, "unchanged") != 0);
    }
    free(records);
    return rc;
}
