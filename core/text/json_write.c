/* SPDX-License-Identifier: MIT */
/* Writes jansson's trees as JSON. jansson's own writer needs four ns for each
 * byte of a string, writes reals with 17 digits, and leaves out keys that it has
 * no memory for (2.14).
 *
 * The rule that must not break: apart from the digits of reals, the bytes are
 * jansson's. Stored unique keys are digests of them. */
#include <stdlib.h>
#include <string.h>

#include "buf.h"
#include "json_text.h"

/* All functions return 0, or -1 if they fail. */

static int escape_write(struct buf *to, unsigned char c)
{
    static const char bytes[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    for (size_t i = 0; bytes[i] != '\0'; i++)
        if (bytes[i] == (char)c)
            return buf_add(to, (char[]){'\\', letters[i]}, 2);
    return c < ' ' ? buf_printf(to, "\\u%04X", c) : -1; /* not UTF-8 */
}

static int string_write(struct buf *to, const char *at, size_t len)
{
    const char *end = at + len;
    int rc = buf_add(to, "\"", 1);
    while (rc == 0 && at < end) {
        const char *from = at;
        at = json_literal_end(from, end);
        rc = buf_add(to, from, (size_t)(at - from));
        if (rc == 0 && at < end)
            rc = escape_write(to, (unsigned char)*at++);
    }
    return rc < 0 ? -1 : buf_add(to, "\"", 1);
}

static int integer_write(struct buf *to, json_int_t n)
{
    if (n < 0 && buf_add(to, "-", 1) < 0)
        return -1;
    return buf_add_whole(to, n < 0 ? -(uint64_t)n : (uint64_t)n);
}

/* Returns the size of x in millionths, if that tells it exactly, has at most 15
 * digits, and needs no exponent. Returns 0 otherwise. */
static uint64_t millionths(double x)
{
    double size = x < 0 ? -x : x;
    uint64_t n = size >= 1e-4 && size < 1e9 ? (uint64_t)(size * 1e6 + 0.25) : 0;
    double back = (double)n / 1e6;
    return back < size || back > size ? 0 : n;
}

/* Most reals are such, and printf is slow. */
static int millionths_write(struct buf *to, bool is_negative, uint64_t n)
{
    char decimals[] = ".000000";
    size_t len = 2;
    for (uint64_t i = 6, rest = n % 1000000; i > 0; i--, rest /= 10) {
        decimals[i] = (char)('0' + rest % 10);
        len = decimals[i] != '0' && i >= len ? (size_t)i + 1 : len;
    }
    if ((is_negative && buf_add(to, "-", 1) < 0) ||
        buf_add_whole(to, n / 1000000) < 0)
        return -1;
    return buf_add(to, decimals, len);
}

/* What has 15 digits at most is right as jansson writes it. */
static int real_write(struct buf *to, const json_t *v, size_t flags)
{
    double x = json_real_value(v);
    uint64_t n = flags & JSON_REAL_PRECISION(31) ? 0 : millionths(x);
    if (n > 0)
        return millionths_write(to, x < 0, n);
    char text[NUMBER_TEXT_LEN] = "";
    size_t len = json_dumpb(v, text, sizeof(text) - 1, flags | JSON_ENCODE_ANY);
    if (len == 0 || len >= sizeof(text))
        return -1;
    if (len > 16 && strchr(text, '.') != NULL)
        json_number_write(text, json_number_read(text));
    return buf_add_str(to, text);
}

static int value_write(struct buf *to, json_t *v, size_t flags);

/* `mark` is ", " or ": ". */
static int mark_write(struct buf *to, const char *mark, size_t flags)
{
    return buf_add(to, mark, flags & JSON_COMPACT ? 1 : 2);
}

static int array_write(struct buf *to, json_t *array, size_t flags)
{
    size_t i;
    json_t *v;
    if (buf_add(to, "[", 1) < 0)
        return -1;
    json_array_foreach (array, i, v)
        if ((i > 0 && mark_write(to, ", ", flags) < 0) ||
            value_write(to, v, flags) < 0)
            return -1;
    return buf_add(to, "]", 1);
}

/* `key` is the object's own pointer, which leads to the value. */
static int member_write(struct buf *to, const char *key, bool is_first,
                        size_t flags)
{
    if ((!is_first && mark_write(to, ", ", flags) < 0) ||
        string_write(to, key, strlen(key)) < 0 ||
        mark_write(to, ": ", flags) < 0)
        return -1;
    return value_write(to, json_object_iter_value(json_object_key_to_iter(key)),
                       flags);
}

static int keys_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int members_write_sorted(struct buf *to, json_t *object, size_t flags)
{
    size_t n = 0;
    json_t *v;
    const char *key, **keys = calloc(json_object_size(object), sizeof(*keys));
    int rc = 0;
    if (keys == NULL)
        return -1;
    json_object_foreach (object, key, v)
        keys[n++] = key;
    qsort(keys, n, sizeof(*keys), keys_compare);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = member_write(to, keys[i], i == 0, flags);
    free(keys);
    return rc;
}

static int members_write(struct buf *to, json_t *object, size_t flags)
{
    size_t n = 0;
    const char *key;
    json_t *v;
    if (flags & JSON_SORT_KEYS && json_object_size(object) > 1)
        return members_write_sorted(to, object, flags);
    json_object_foreach (object, key, v)
        if (member_write(to, key, n++ == 0, flags) < 0)
            return -1;
    return 0;
}

static int value_write(struct buf *to, json_t *v, size_t flags)
{
    switch (json_typeof(v)) {
    case JSON_OBJECT:
        return buf_add(to, "{", 1) < 0 || members_write(to, v, flags) < 0
                   ? -1
                   : buf_add(to, "}", 1);
    case JSON_ARRAY: return array_write(to, v, flags);
    case JSON_STRING:
        return string_write(to, json_string_value(v), json_string_length(v));
    case JSON_INTEGER: return integer_write(to, json_integer_value(v));
    case JSON_REAL: return real_write(to, v, flags);
    case JSON_TRUE: return buf_add_str(to, "true");
    case JSON_FALSE: return buf_add_str(to, "false");
    case JSON_NULL: return buf_add_str(to, "null");
    }
    return -1;
}

char *json_write(const json_t *v, size_t flags)
{
    struct buf to;
    if (v == NULL ||
        !(flags & JSON_ENCODE_ANY || json_is_array(v) || json_is_object(v)))
        return NULL;
    buf_init(&to, SIZE_MAX / 4);
    /* jansson's iterators take no constant object. */
    if (value_write(&to, (json_t *)(uintptr_t)v, flags) < 0)
        buf_close(&to);
    return buf_take(&to);
}
