/* SPDX-License-Identifier: MIT */
/* The old and new values in an entry of the audit log. The command line and the
 * broker read the settings of one thing before and after they change it. A
 * change that somebody else makes at the same moment may show in them, too. */
#ifndef STINT_CORE_SETTINGS_JSON_H
#define STINT_CORE_SETTINGS_JSON_H

#include <jansson.h>
#include <stint/stint.h>

/* Returns the settings of a thing as a new object. It is empty if the thing does
 * not exist, and NULL if it cannot be read or has no settings. `kind` is "tasks",
 * "groups" or "limits", and `name` names one of these. `group` is that of the
 * task or limit. A task's group may be NULL. */
json_t *settings_read(stint *s, const char *kind, const char *group,
                      const char *name);

/* Returns the settings of the first SETTINGS_MANY_MAX tasks, each as ID/NAME, or
 * NULL. An id may be GROUP/ID, and `group` may be NULL. */
enum { SETTINGS_MANY_MAX = 20 };
json_t *settings_read_many(stint *s, const char *group, const char *const *ids,
                           size_t n);

/* Notes a task that stint_act is about to change. `noted` becomes the member
 * "changes" of an entry, whose "old" lists the different old values. */
void settings_bulk_note(json_t *noted, const struct stint_act_options *o,
                        const struct stint_status *t);

#endif
