/* SPDX-License-Identifier: MIT */
/* Compresses and encrypts JSON objects: docs/keys.md, Encryption.
 *
 * Each text gets an AES key of its own, derived from the text. So the same task
 * always has the same bytes, by which a repeated queue_task recognises it; and
 * no number of tasks wears a key out, as random nonces of GCM would. */
#ifndef STINT_CORE_SEAL_H
#define STINT_CORE_SEAL_H

#include <jansson.h>

#include "keyring.h"

/* A reference to a large value looks as if this key encrypted it. So a reader
 * that does not know references takes none for a value. */
#define SEAL_REFERENCE_KEY 999999999
/* A piece of a large value begins with this, where other texts have a brace. */
#define SEAL_PIECE_PREFIX '='

/* Encrypts the JSON of an object with the first key. Returns a new object whose
 * only member is "sealed"; NULL: out of memory. context: the function for a
 * task, "" for all else; opening needs the same. id: of the task, so that equal
 * secrets of two tasks look different. */
json_t *seal_make(const struct keyring *k, const char *context, const char *id,
                  const char *json);

/* Replaces the member "sealed" of o by the members in it. Does nothing if there
 * is none, or o is NULL. k NULL: the keys of STINT_KEY_FILE. -1: why, and errno
 * is ENOMEM or 0. A reference gets the members of its rest, among them
 * "large_result" (large.h), and a piece becomes the member "piece". */
int seal_open(const struct keyring *k, const char *context, json_t *o,
              char why[static KEYRING_WHY]);

/* Returns the key that encrypts o, if k lacks it; else 0. */
int64_t seal_lacked_key(const struct keyring *k, const json_t *o);

#endif
