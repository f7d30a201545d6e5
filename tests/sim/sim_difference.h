/* SPDX-License-Identifier: MIT */
/* Compares the keys of two memory servers. */
#ifndef STINT_SIM_DIFFERENCE_H
#define STINT_SIM_DIFFERENCE_H

#include "keyspace.h"

/* NULL: both hold the same (whenever it expires); else a key that differs,
 * borrowed. */
const struct str *keyspace_difference(const struct keyspace *a,
                                      const struct keyspace *b);

#endif
