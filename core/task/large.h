/* SPDX-License-Identifier: MIT */
/* The pieces of a large value, and the reference that stands for it in Redis:
 * docs/keys.md, Large values. No I/O but for the key file. */
#ifndef STINT_CORE_LARGE_H
#define STINT_CORE_LARGE_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>
#include <stint/stint.h>

#include "keyring.h"

struct buf;

#define LARGE_DIGEST_CAP 41

/* Which piece of which value. All of it goes into the piece's encryption. */
struct piece_name {
    const char *id;   /* of the task */
    const char *step; /* the name of the step, or "" for the result */
    const char *digest;
    int64_t k, n;
};

/* Returns how many bytes of the text, which is UTF-8, go into its first piece. */
size_t piece_len(const struct keyring *keys, const char *text, size_t len);
/* Returns the piece as Redis keeps it, or NULL without memory. The caller frees
 * it. */
char *piece_write(const struct keyring *keys, const struct piece_name *name,
                  const char *text, size_t len);
/* Adds the text of a stored piece to `to`. If `keys` is NULL, it uses those of
 * STINT_KEY_FILE. Errors: AUTH (it cannot be decrypted), TOO_BIG, NOMEM. */
int piece_read(const struct keyring *keys, const struct piece_name *name,
               const char *stored, size_t len, struct buf *to,
               struct stint_err *err);

/* Returns the reference to the value with this digest, or NULL without memory.
 * `rest` is the JSON of the outcome or the step, which may be encrypted. */
char *large_reference_write(const char *digest, const char *rest);

/* These two take an outcome or a step's value that seal_open has opened. They
 * return 0 and NULL if its result is not large. */
int64_t large_bytes(const json_t *opened);
const char *large_digest(const json_t *opened);

#endif
