/* SPDX-License-Identifier: MIT */
/* Uses the old functions of OpenSSL 3 where it has them. They cannot fail, and
 * do not depend on its providers, which take milliseconds to load and may be
 * configured to refuse SHA-1. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "sha1.h"

#include <openssl/sha.h>
#include <stdlib.h>

void sha1_hex(const void *text, size_t len, char hex[static 41])
{
    unsigned char digest[SHA_DIGEST_LENGTH];
#ifdef OPENSSL_NO_DEPRECATED_3_0
    if (SHA1(text, len, digest) == NULL)
        abort();
#else
    SHA_CTX sha;
    SHA1_Init(&sha);
    SHA1_Update(&sha, text, len);
    SHA1_Final(digest, &sha);
#endif
    for (size_t i = 0; i < 40; i++)
        hex[i] = "0123456789abcdef"[digest[i / 2] >> (i % 2 ? 0 : 4) & 15];
    hex[40] = '\0';
}
