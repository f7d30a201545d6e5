/* SPDX-License-Identifier: MIT */
/* Splits one line of a crontab, by the rules of crontab(5). */
#ifndef STINT_CLI_CRONTAB_H
#define STINT_CLI_CRONTAB_H

#include "lines.h"

/* Texts that do not apply are "". */
struct crontab_line {
    enum { CRONTAB_COMMENT, CRONTAB_VARIABLE, CRONTAB_JOB, CRONTAB_WRONG } kind;
    char name[LINE_BYTES_MAX + 1]; /* of a variable */
    char text[LINE_BYTES_MAX + 1]; /* a variable's value, or the command */
    char when[LINE_BYTES_MAX + 1]; /* five fields, or a word with @ */
    char user[LINE_BYTES_MAX + 1];
    char input[LINE_BYTES_MAX + 1]; /* what follows a %: the command's stdin */
};

/* `text` has at most LINE_BYTES_MAX bytes. The fields of the time are not
 * checked. */
void crontab_line_read(struct crontab_line *l, const char *text, bool has_user);

#endif
