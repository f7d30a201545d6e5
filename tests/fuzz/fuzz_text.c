/* SPDX-License-Identifier: MIT */
/* Output of programs, made fit to be kept: whatever comes is valid UTF-8 then,
 * also in two pieces, and cleaning it once more changes nothing. */
#include <jansson.h>

#include "fuzz.h"

#include "bounds.h"
#include "run/result.h"
#include "text/json_scan.h"
#include "text/json_text.h"
#include "text/utf8.h"

static void is_clean(const char *text, size_t len)
{
    json_t *s = json_stringn(text, len);
    must(s != NULL);
    must(memchr(text, '\0', len) == NULL || len == 0);
    json_decref(s);
}

/* json_scan accepts just what the parser accepts. */
static void scan_check(const char *text, size_t len)
{
    const char *fault;
    if (memchr(text, '\0', len) != NULL || json_text_is_deeper(text, len, 1000))
        return;
    json_t *v = json_loadb(text, len, JSON_DECODE_ANY, NULL);
    must((json_scan(text, len, &fault) && fault == NULL) == (v != NULL));
    json_decref(v);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1)
        return 0;
    char *text = text_of(data + 1, size - 1);
    size_t len = size - 1, cut = len > 0 ? data[0] % (len + 1) : 0;
    struct buf whole, again, pieces;
    buf_init(&whole, 3 * len + 1);
    buf_init(&again, 3 * len + 1);
    buf_init(&pieces, 3 * len + 1);
    must(utf8_clean(&whole, text, len) == 0);
    if (whole.len > 0) {
        is_clean(whole.data, whole.len);
        must(utf8_clean(&again, whole.data, whole.len) == 0);
        must(again.len == whole.len &&
             memcmp(again.data, whole.data, whole.len) == 0);
        size_t n = utf8_cut(whole.data, whole.len, cut);
        must(n <= cut && (n + 3 >= cut || n == whole.len));
        if (n > 0)
            is_clean(whole.data, n);
    }
    size_t open = utf8_open(text, cut);
    must(open <= 3 && open <= cut);
    must(utf8_clean(&pieces, text, cut - open) == 0);
    must(utf8_clean(&pieces, text + cut - open, len - cut + open) == 0);
    must(pieces.len == whole.len &&
         (whole.len == 0 || memcmp(pieces.data, whole.data, whole.len) == 0));
    if (result_fault(text, len) == NULL)
        must(len <= LARGE_BYTES_MAX && len > 0);
    scan_check(text, len);
    buf_close(&whole);
    buf_close(&again);
    buf_close(&pieces);
    free(text);
    return 0;
}
