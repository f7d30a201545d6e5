/* SPDX-License-Identifier: MIT */
/* A key file; an encrypted payload; and a text to encrypt, which comes back as
 * it was, and only in its context. */
#include "fuzz.h"

#include "task/seal.h"

static void round_trip(const struct keyring *k, const char *text)
{
    char why[KEYRING_WHY];
    json_t *o = seal_make(k, "f", "t", text), *was = json_loads(text, 0, NULL);
    must(o != NULL && seal_open(k, "g", o, why) < 0);
    int rc = seal_open(k, "f", o, why);
    json_object_del(was, "sealed");
    if (was != NULL && text[0] == '{')
        must(rc == 0 && json_equal(o, was));
    json_decref(o);
    json_decref(was);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = text_of(data, size), why[KEYRING_WHY] = "";
    struct keyring k;
    if (keyring_parse(&k, text) == NULL)
        must(k.n > 0 && k.n <= KEYRING_MAX && k.at[k.n - 1].id > 0);
    k = (struct keyring){.n = 1, .at = {{.id = 7}}}; /* that of the corpus */
    for (size_t i = 0; i < KEY_BYTES; i++)
        k.at[0].secret[i] = (unsigned char)i;
    json_t *o = json_pack("{s:o}", "sealed", json_string_nocheck(text));
    if (seal_open(&k, "", o, why) < 0)
        must(why[0] != '\0' && json_object_size(o) == 1);
    json_decref(o);
    round_trip(&k, text);
    free(text);
    return 0;
}
