/* SPDX-License-Identifier: MIT */
/* Secrets: made, compared, forgotten. */
#ifndef STINT_BROKER_SECRET_H
#define STINT_BROKER_SECRET_H

#include <stddef.h>

#include "text/text_file.h"

#define SECRET_BYTES 32
#define SECRET_TEXT  (2 * SECRET_BYTES) /* in hexadecimal digits */

/* 256 random bits as text. -1: the system has none. */
int secret_make(char text[static SECRET_TEXT + 1]);
/* Compares in a time that depends on the length of `given` only. */
int secret_is(const char *given, const char *wanted);
void secret_forget(void *bytes, size_t len);
/* The lines of a file that only its owner may read (mode & 0077 is 0), owned by
 * us or root; one of root's may also be readable (never more) by a group that
 * is one of ours. A text, at most `most` bytes, that the caller forgets and
 * frees. NULL: *why says what is wrong. */
char *secret_read(const char *path, size_t most,
                  char why[static TEXT_FILE_WHY]);

#endif
