/* SPDX-License-Identifier: MIT */
#include "record.h"

#include <stdlib.h>
#include <string.h>

#include "task/audit_entry.h"
#include "task/public_json.h"
#include "task/settings_json.h"

#define FILTER_MAX 1024 /* bytes of JSON; an entry has room for 2,048 */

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

static json_t *record_settings(stint *s, const struct record *r)
{
    return r->ids ? settings_read_many(s, r->group, r->ids->at, r->ids->n)
                  : settings_read(s, r->kind, r->group, r->name);
}

void record_change(stint *s, struct record r)
{
    char path[2 * STINT_NAME_LEN + STINT_ID_LEN];
    snprintf(path, sizeof path, "/%s%s%s", r.kind, r.name ? "/" : "",
             r.name ? r.name : "");
    json_t *entry = audit_entry_new("CLI", r.action, path, r.group);
    if (!entry)
        return;
    if (r.filter)
        json_put(json_object_get(entry, "details"), "filter",
                 filter_json(r.filter));
    if (r.n_tasks)
        json_put(entry, "tasks", json_of_number(r.n_tasks));
    json_put(entry, "continues", json_boolean(r.continues));
    if (json_object_size(r.bulk_changes) > 0)
        json_put(entry, "changes", json_incref(r.bulk_changes));
    json_t *now = r.old ? record_settings(s, &r) : NULL;
    audit_entry_put_changes(entry, r.old, now, NULL, NULL);
    json_decref(now);
    char *text = json_dumps(entry, JSON_COMPACT);
    int ignored = stint_add_audit(s, text, NULL);
    (void)ignored;
    free(text);
    json_decref(entry);
}

struct record record_begin(stint *s, struct record r)
{
    r.old = record_settings(s, &r);
    return r;
}

void record_end(stint *s, struct record r, bool is_done)
{
    if (is_done)
        record_change(s, r);
    json_decref(r.old);
}
