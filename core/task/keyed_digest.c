/* SPDX-License-Identifier: MIT */
#include "keyed_digest.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <string.h>

int keyed_digest(const struct keyring *k, char hex[static 41])
{
    unsigned char mac[EVP_MAX_MD_SIZE];
    if (k->n == 0)
        return 0;
    if (HMAC(EVP_sha256(), k->unique, KEY_BYTES, (const unsigned char *)hex,
             strlen(hex), mac, NULL) == NULL)
        return -1;
    for (size_t i = 0; i < 20; i++)
        snprintf(hex + 2 * i, 3, "%02x", mac[i]);
    return 0;
}
