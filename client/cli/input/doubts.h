/* SPDX-License-Identifier: MIT */
/* Finds signs that a file of tasks is not read as it was meant. Stint prints each
 * such doubt, and refuses the file unless the user passes --yes. */
#ifndef STINT_CLI_DOUBTS_H
#define STINT_CLI_DOUBTS_H

#include <stdint.h>

#include "entries.h"

struct doubts {
    const char *name; /* of the file, for messages */
    bool yes;
    bool has_single_cell; /* Some row below the first has only one. */
    size_t n;             /* how many doubts there are */
    size_t rows;          /* of an export in CSV, so far */
    size_t first_line;
    /* These have a bit for each of the first 64 columns. */
    uint64_t first_numbers, first_words; /* what the first row has there */
    uint64_t later_numbers;              /* All other rows have a number. */
};

/* Looks at the entry that was read last. */
void doubts_see_row(struct doubts *d, const struct entries *in);
/* Looks at the whole file, after its last entry. It has so many tasks. */
void doubts_see_file(struct doubts *d, const struct entries *in, size_t tasks);
/* Returns the exit status, which is EXIT_USAGE if the file is refused. */
int doubts_judge(const struct doubts *d, bool is_dry_run);

#endif
