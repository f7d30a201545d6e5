/* SPDX-License-Identifier: MIT */
/* Says which functions' large values take Redis's memory. */
#ifndef STINT_LIB_LARGE_VALUES_H
#define STINT_LIB_LARGE_VALUES_H

#include <stint/stint.h>

enum { LARGE_USERS_MAX = 10 };

struct large_user {
    char group[STINT_NAME_LEN + 1], function[STINT_NAME_LEN + 1];
    int64_t bytes;
};

/* Fills `top` with the functions that take the most, the largest first. Returns
 * how many there are, or -1. */
STINT_API int stint_private_large_users(stint *s,
                                        struct large_user top[LARGE_USERS_MAX],
                                        struct stint_err *err);
/* Does the same for the functions whose new workflows wait for memory. */
int large_users_waiting(stint *s, struct large_user top[LARGE_USERS_MAX]);

#endif
