/* SPDX-License-Identifier: MIT */
/* Whether the workers of a group stand back from a function that they keep failing.
 * settings.c has these, and lua/features/fleet/standing.lua the rule. */
#ifndef STINT_LIB_STAND_BACK_H
#define STINT_LIB_STAND_BACK_H

#include <stint/stint.h>

STINT_API int stint_private_set_stand_back(stint *s, const char *group,
                                           bool is_on, struct stint_err *err);
STINT_API int stint_private_stand_back(stint *s, const char *group, bool *is_on,
                                       struct stint_err *err);

#endif
