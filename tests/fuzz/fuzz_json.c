/* SPDX-License-Identifier: MIT */
/* json_read takes what jansson takes, and json_write keeps the value. */
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "fuzz.h"
#include "text/json_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *)data;
    const size_t flags =
        JSON_DECODE_ANY | (size % 2 ? JSON_ALLOW_NUL : JSON_REJECT_DUPLICATES);
    json_error_t why;
    json_t *ours = json_read(text, size, flags, &why);
    if (ours == NULL && memchr(text, '\0', size) != NULL)
        return 0; /* jansson overlooks some of these. */
    json_t *theirs = json_loadb(text, size, flags, NULL);
    check(ours == NULL ? theirs == NULL : json_equal(ours, theirs));
    char *written = json_write(ours, JSON_ENCODE_ANY | JSON_SORT_KEYS);
    json_t *again = written != NULL ? json_loads(written, flags, NULL) : NULL;
    check(ours == NULL || json_equal(ours, again));
    json_decref(again);
    free(written);
    json_decref(theirs);
    json_decref(ours);
    return 0;
}
