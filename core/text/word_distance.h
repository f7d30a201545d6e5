/* SPDX-License-Identifier: MIT */
/* Finds out how near a misspelt word is to a known one. */
#ifndef STINT_CORE_WORD_DISTANCE_H
#define STINT_CORE_WORD_DISTANCE_H

#include <stddef.h>

/* Returns the number of edits between two words (Levenshtein). */
size_t word_distance(const char *a, const char *b);

/* Looks for the known name that is nearest to an unknown one. Set `word`, zero
 * the rest, and offer each known name. The nearest is the name that the word means
 * by schema/synonyms.toml. Next comes a name that begins with the word, and then
 * one that differs in at most about a third of the shorter of the two. Of equally
 * near ones, the first wins. Any other name would mislead. */
struct word_nearest {
    const char *word; /* borrowed */
    char best[64];    /* "" if no name is near */
    size_t distance;
};
/* `known` has `len` bytes, or ends earlier with a NUL. */
void word_offer(struct word_nearest *n, const char *known, size_t len);
/* Returns the words that stand before `best` in a message, or "". */
const char *word_hint(const struct word_nearest *n);

#endif
