/* SPDX-License-Identifier: MIT */
/* What the dashboard has to know before it deletes a limit, or lifts its hold. */
#ifndef STINT_LIB_LIMIT_ORIGIN_H
#define STINT_LIB_LIMIT_ORIGIN_H

#include <stint/client.h>

struct limit_origin {
    bool is_declared;  /* by a worker's code or configuration */
    bool has_own_hold; /* The hold of a NAME is not that of its keys. */
    bool is_name_held; /* only for NAME/KEY */
    bool is_session;   /* only for NAME */
};

STINT_API STINT_CHECKED int
stint_private_limit_origin(stint *s, const char *group, const char *limit,
                           struct limit_origin *origin, struct stint_err *err);

#endif
