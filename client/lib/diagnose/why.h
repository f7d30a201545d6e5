/* SPDX-License-Identifier: MIT */
/* What the broker needs of why.c. */
#ifndef STINT_LIB_WHY_H
#define STINT_LIB_WHY_H

#include <stint/client.h>

/* Like stint_why. Unless `hidden` is NULL, the text has that in the place of
 * each error. */
STINT_API STINT_CHECKED int stint_private_why(stint *s, const char *group,
                                              const char *id,
                                              const char *hidden,
                                              struct stint_why *why,
                                              struct stint_err *err);

#endif
