/* SPDX-License-Identifier: MIT */
/* The keys in the file that STINT_KEY_FILE names: docs/keys.md, Encryption.
 * Clients read the file whenever they need a key, so a new key needs no
 * restart. */
#ifndef STINT_CORE_KEYRING_H
#define STINT_CORE_KEYRING_H

#include <stddef.h>
#include <stdint.h>

#include "bounds.h"

#define KEY_BYTES     32
#define KEY_ID_DIGITS 9   /* at most */
#define KEYRING_WHY   190 /* bytes of a reason */

struct key {
    int64_t id; /* > 0; no secret */
    unsigned char secret[KEY_BYTES];
};

/* All zero: encryption is off. */
struct keyring {
    size_t n;
    struct key at[KEYRING_MAX];      /* the first encrypts, all decrypt */
    unsigned char unique[KEY_BYTES]; /* for unique keys; never rotated */
};

/* Returns STINT_KEY_FILE; NULL: it is not set. An empty value may be a variable
 * that was not filled in, so keyring_load refuses it. */
const char *keyring_path(void);
/* Reads a file; path NULL: there are no keys. -1: why, and errno is ENOMEM or
 * 0. */
int keyring_load(struct keyring *k, const char *path,
                 char why[static KEYRING_WHY]);
/* Reads the text of such a file. Returns NULL, or a constant that says what is
 * wrong with it. */
const char *keyring_parse(struct keyring *k, const char *text);
/* Wipes the secrets. */
void keyring_close(struct keyring *k);
/* NULL: there is no such key. */
const struct key *keyring_find(const struct keyring *k, int64_t id);
/* Reads the id that a text begins with, if `end` follows it. 0: it is none. */
int64_t key_id_read(const char *text, char end);

#endif
