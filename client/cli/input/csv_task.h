/* SPDX-License-Identifier: MIT */
/* Turns rows of CSV into tasks. The first row names the options, such as id,
 * priority, args.0 or vars.NAME. A column of arguments whose name ends in
 * ":json" holds JSON instead of text. In an export, every column is one of the
 * vars, and columns with the same name make a list. */
#ifndef STINT_CLI_CSV_TASK_H
#define STINT_CLI_CSV_TASK_H

#include <stint/stint.h>

#include "csv.h"

struct csv_head {
    struct csv_column *columns; /* owned */
    size_t n;
    bool is_export; /* Set this before csv_head_read. */
};

/* Returns true if the row names a column "function". */
bool csv_head_is(const struct csv *row);
/* Returns true if it names a column such as args.0 or vars.NAME. */
bool csv_head_has_arguments(const struct csv *row);
/* Returns true if a column is spelt like an option. The column id does not count,
 * because most tables have one. */
bool csv_head_has_options(const struct csv *row);
/* Returns true if a cell looks like a value, and not like the name of a
 * column. */
bool csv_head_is_like_data(const struct csv *row);
/* Returns true if the first column lacks a name. It is left out then, because
 * pandas and R number their rows in such a column. */
bool csv_head_has_index(const struct csv_head *h);
/* Returns the name of the first column that is not left out. */
const char *csv_head_first_name(const struct csv_head *h);
/* Takes the row as the names of the columns. After -1, *errors tells why it
 * cannot. */
int csv_head_read(struct csv_head *h, const struct csv *row,
                  struct stint_errors *errors);
void csv_head_free(struct csv_head *h);
/* Returns the row as the JSON of a task, or of the vars in an export. The
 * caller frees it. Returns NULL if the row is empty, or if *errors tells what
 * is wrong with it. If `doubt` is empty and a cell may be meant in another way,
 * it gets a sentence that says so. */
char *csv_task(const struct csv_head *h, const struct csv *row,
               char doubt[static STINT_ERROR_LEN], struct stint_errors *errors);

#endif
