/* SPDX-License-Identifier: MIT */
#include "record.h"

#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "auth/secret.h"
#include "task/public_json.h"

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
    char *text = json_dumps(entry, JSON_COMPACT);
    int ignored = stint_add_audit(s, text, NULL);
    (void)ignored;
    free(text);
    json_decref(entry);
}
