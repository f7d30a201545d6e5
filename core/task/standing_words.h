/* SPDX-License-Identifier: MIT */
/* How a worker's problem begins if it is about standing back from a function. The
 * worker writes it, and doctor gives it a code of its own. */
#ifndef STINT_CORE_STANDING_WORDS_H
#define STINT_CORE_STANDING_WORDS_H

#include <string.h>

#define TROUBLE_STANDS_BACK "it stands back from "

static inline bool trouble_is_standing_back(const char *text)
{
    return strncmp(text, TROUBLE_STANDS_BACK, strlen(TROUBLE_STANDS_BACK)) == 0;
}

#endif
