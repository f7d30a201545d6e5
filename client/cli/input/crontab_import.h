/* SPDX-License-Identifier: MIT */
/* Turns the lines of a crontab into schedules and the functions of a worker. */
#ifndef STINT_CLI_CRONTAB_IMPORT_H
#define STINT_CLI_CRONTAB_IMPORT_H

#include <jansson.h>

#include "crontab.h"

struct crontab_import {
    /* Set these, zero the rest, and call crontab_import_open. */
    const char *group, *zone;
    bool has_user; /* the crontab has a user column */

    json_t *schedules; /* an array, for stint schedules sync */
    json_t *tasks;     /* the key "tasks" of a worker's configuration */
    json_t *notes;     /* an array of {"line", "text"} */
    size_t n_wrong;    /* lines that were left out because of a fault */

    json_t *variables;
    bool is_path_known; /* the crontab sets PATH, or a note names it */
    size_t number;      /* the number of the last line */
    struct crontab_line line;
};

void crontab_import_open(struct crontab_import *c);
/* Converts one line, whose line number is `number`. The caller may skip blank
 * lines. */
void crontab_import_line(struct crontab_import *c, const char *text,
                         size_t number);
void crontab_import_close(struct crontab_import *c);

#endif
