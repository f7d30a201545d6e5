/* SPDX-License-Identifier: MIT */
/* The names of a function's parameters, which the broker needs for --hide. */
#ifndef STINT_LIB_PARAMETERS_H
#define STINT_LIB_PARAMETERS_H

#include <stint/client.h>

#include "bounds.h"

/* Writes all names that workers of the group have ever declared for the
 * positional parameters, as lua/features/fleet/parameters.lua describes. They
 * are "" if none has, and after an error. Returns 0, or -1 and sets err. */
STINT_API int stint_private_parameters(stint *s, const char *group,
                                       const char *function,
                                       char names[static PARAMETER_HISTORY_CAP],
                                       struct stint_err *err);

#endif
