/* SPDX-License-Identifier: MIT */
#include "word_distance.h"

#include <stdio.h>
#include <string.h>

#include <stint/stint.h>

size_t word_distance(const char *a, const char *b)
{
    enum { LONGEST = STINT_NAME_LEN };
    size_t row[LONGEST + 1];
    size_t n = strlen(b);
    if (n > LONGEST || strlen(a) > LONGEST)
        return LONGEST;
    for (size_t i = 0; i <= n; i++)
        row[i] = i;
    for (size_t k = 1; *a; a++, k++) {
        size_t corner = row[0];
        row[0] = k;
        for (size_t i = 1; i <= n; i++) {
            size_t best = corner + (*a != b[i - 1]);
            if (row[i] + 1 < best)
                best = row[i] + 1;
            if (row[i - 1] + 1 < best)
                best = row[i - 1] + 1;
            corner = row[i];
            row[i] = best;
        }
    }
    return row[n];
}

void word_offer(struct word_nearest *n, const char *known, size_t len)
{
    char word[33], name[sizeof n->best];
    snprintf(word, sizeof word, "%s", n->word);
    snprintf(name, sizeof name, "%.*s",
             (int)(len < sizeof name ? len : sizeof name), known);
    for (char *at = word; *at != '\0'; at++)
        if (*at >= 'A' && *at <= 'Z')
            *at = (char)(*at - 'A' + 'a');
    size_t n_word = strlen(word);
    size_t distance = n_word >= 3 && strncmp(word, name, n_word) == 0
                          ? 0
                          : word_distance(word, name);
    if (distance <= (n_word + 2) / 3 &&
        (n->best[0] == '\0' || distance < n->distance)) {
        memcpy(n->best, name, strlen(name) + 1);
        n->distance = distance;
    }
}

const char *word_hint(const struct word_nearest *n)
{
    return n->best[0] != '\0' ? "; the nearest is " : "";
}
