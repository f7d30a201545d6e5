/* SPDX-License-Identifier: MIT */
/* Tells whether two runs failed with the same error. */
#ifndef STINT_CORE_ERROR_DIGEST_H
#define STINT_CORE_ERROR_DIGEST_H

enum { ERROR_DIGEST_LEN = 12 };

/* Writes a hash of the error's words in hexadecimal. It leaves out punctuation,
 * words with a digit, long hexadecimal words, mail addresses, hosts and URLs:
 * these differ from task to task. NULL is the empty text. A breaker counts errors
 * by this hash, so a change splits its counts while workers of two versions run.
 * Python and Node.js make it, too: see tests/vectors/error_digests.json. */
void error_digest(const char *error, char digest[static ERROR_DIGEST_LEN + 1]);

#endif
