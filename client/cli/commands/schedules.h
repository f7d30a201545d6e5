/* SPDX-License-Identifier: MIT */
/* The subcommands of stint schedules, and the warnings about declarations. */
#ifndef STINT_CLI_SCHEDULES_H
#define STINT_CLI_SCHEDULES_H

#include "cli.h"

/* What the user has typed behind `stint schedules`. */
struct schedules_options {
    struct common common; /* its first word is the subcommand */
    const char *group, *owner, *release;
    const char *config, *timezone, *user_column;
    int only_trouble, dry_run, yes, keeps_newer;
};

/* Each subcommand returns the exit status. */
int schedules_sync_run(const struct command *c,
                       const struct schedules_options *o);
int schedules_import_run(const struct command *c,
                         const struct schedules_options *o);
int schedules_forget_run(const struct command *c,
                         const struct schedules_options *o);

/* Warns that a declared schedule is stopped, and says how to start it. */
void schedule_warn_stopped(const char *group, const char *id);

#endif
