/* SPDX-License-Identifier: MIT */
#include "audit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "task/audit_entry.h"

static char *entry_text(const char *method, const struct audited *c)
{
    char path[2 * STINT_NAME_LEN + STINT_ID_LEN];
    const char *part = c->part != NULL ? c->part : "main";
    group_name group;
    snprintf(group, sizeof(group), "%.*s", (int)strcspn(part, "~/"), part);
    snprintf(path, sizeof(path), "/%s%s%s", c->kind, c->name != NULL ? "/" : "",
             c->name != NULL ? c->name : "");
    json_t *entry = audit_entry_new(method, c->action, path, group);
    if (c->n_tasks > 0)
        json_object_set_new(entry, "tasks",
                            json_integer((json_int_t)c->n_tasks));
    json_object_set_new(entry, "continues", json_boolean(c->continues));
    json_object_update(json_object_get(entry, "details"), c->details);
    char *text = entry != NULL ? json_dumps(entry, JSON_COMPACT) : NULL;
    json_decref(entry);
    return text;
}

int audit_change(struct stint *s, int rc, struct audited change)
{
    const char *method = rc < 0 ? "" : s->learnt->audit_as;
    /* The command line writes entries of its own, which have the old values. */
    char *text = *method != '\0' && strcmp(method, "CLI") != 0
                     ? entry_text(method, &change)
                     : NULL;
    json_decref(change.details);
    if (text == NULL)
        return rc;
    struct stint_err ignored = {0};
    struct args a;
    args_init(&a);
    args_add_str(&a, text);
    client_reply_free(
        client_call(s, SCRIPT_FLEET_ADD_AUDIT, NULL, &a, &ignored));
    args_close(&a);
    free(text);
    return rc;
}
