/* SPDX-License-Identifier: MIT */
/* Finds out how near a misspelt word is to a known one. */
#ifndef STINT_CLI_WORD_DISTANCE_H
#define STINT_CLI_WORD_DISTANCE_H

#include <stddef.h>

/* Returns the number of edits between two words (Levenshtein). */
size_t word_distance(const char *a, const char *b);

#endif
