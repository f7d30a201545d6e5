/* SPDX-License-Identifier: MIT */
/* Makes entries of the audit log. If memory is short, an entry lacks members. */
#ifndef STINT_CORE_AUDIT_ENTRY_H
#define STINT_CORE_AUDIT_ENTRY_H

#include <jansson.h>

/* Returns a new entry about a change that this process has made, with the login
 * name and the host, or NULL. `group` may be NULL. */
json_t *audit_entry_new(const char *method, const char *action,
                        const char *path, const char *group);

/* Adds "changes": {NAME: {"old": …, "new": …}} to an entry, if settings differ.
 * The entry stays small enough for stint_add_audit. It does not show the values
 * of args and vars, nor those that `hides` names. `hides` may be NULL. The
 * settings of several tasks have names of the form ID/NAME. */
void audit_entry_put_changes(json_t *entry, json_t *old, json_t *now,
                             bool (*hides)(const void *arg, const char *name),
                             const void *arg);

#endif
