/* SPDX-License-Identifier: MIT */
/* The old and new values in an entry of the audit log. The command line and the
 * broker read the settings of one thing before and after they change it. A
 * change that somebody else makes at the same moment may show in them, too. */
#ifndef STINT_CORE_SETTINGS_JSON_H
#define STINT_CORE_SETTINGS_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stint/stint.h>

/* Returns the settings of a thing as a new object. It is empty if the thing does
 * not exist, and NULL if it cannot be read or has no settings. `kind` is "tasks",
 * "groups" or "limits", and `name` names one of these. `group` is that of the
 * task or limit. A task's group may be NULL. */
json_t *settings_read(stint *s, const char *kind, const char *group,
                      const char *name);

/* Adds "changes": {NAME: {"old": …, "new": …}} to an entry, if settings differ.
 * The entry stays small enough for stint_add_audit. It does not show the values
 * of args and vars, nor those that `hides` names. `hides` may be NULL. The
 * settings of several tasks have names of the form ID/NAME. */
void settings_changes_put(json_t *entry, json_t *old, json_t *now,
                          bool (*hides)(const void *arg, const char *name),
                          const void *arg);

#endif
