/* SPDX-License-Identifier: MIT */
/* Asks the verb why for its text, in a fleet that the test makes up. */
#ifndef STINT_TESTS_WHY_H
#define STINT_TESTS_WHY_H

#include "rules.h"

/* `n` has one digit for each count of lua/explaining/workers.lua: knowing,
 * active, capacity, busy, troubled. `dead` is a dead worker's name, or "". */
static inline const char *why_in(const char *id, const char *n,
                                 const char *dead)
{
    return ASK_ALL("why", rules_text("main/%s", id), "text",
                   rules_text("\036=f\037-\037"
                              "\036=\037\037%s\037w9\037no key"
                              "\037%c\037%c\037%c\037%c\037%c",
                              dead, n[0], n[1], n[2], n[3], n[4]));
}

/* The same with one idle worker. */
static inline const char *why_of(const char *id)
{
    return why_in(id, "11400", "");
}

#endif
