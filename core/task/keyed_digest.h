/* SPDX-License-Identifier: MIT */
/* Digests that tell nothing about an encrypted task. A plain digest of its
 * arguments or its error would let a reader of Redis try guesses. */
#ifndef STINT_CORE_KEYED_DIGEST_H
#define STINT_CORE_KEYED_DIGEST_H

#include "keyring.h"

/* Replaces a digest by one that only holders of the keys can compute. Without
 * keys it stays as it is. -1: out of memory. */
int keyed_digest(const struct keyring *k, char hex[static 41]);

#endif
