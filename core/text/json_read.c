/* SPDX-License-Identifier: MIT */
/* Reads JSON into jansson's trees. jansson's own parser needs ten ns for each
 * byte of a string, and may drop a byte without memory and say nothing (2.14).
 * It only finds the words for a text that is refused here.
 *
 * The rule that must not break: both take the same texts, and make the same
 * trees of them. tests/unit/test_json_text.c compares the two. */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "buf.h"
#include "json_text.h"

#define DEPTH_MAX 2048 /* jansson's */

struct reader {
    const char *at, *end;
    size_t flags;
    /* The keys of the open objects, each with a NUL, and behind them the string
     * or number that is being read. */
    struct buf texts;
    bool lacks_memory;
};

static bool text_add(struct reader *r, const char *text, size_t len)
{
    r->lacks_memory |= buf_add(&r->texts, text, len) < 0;
    return !r->lacks_memory;
}

static json_t *made(struct reader *r, json_t *v)
{
    r->lacks_memory |= v == NULL;
    return v;
}

static bool byte_take(struct reader *r, char c)
{
    bool is_next = r->at < r->end && *r->at == c;
    r->at += is_next;
    return is_next;
}

static void blanks_skip(struct reader *r)
{
    while (r->at < r->end && (*r->at == ' ' || *r->at == '\n' ||
                              *r->at == '\t' || *r->at == '\r'))
        r->at++;
}

static bool mark_take(struct reader *r, char mark)
{
    blanks_skip(r);
    return byte_take(r, mark);
}

static bool word_take(struct reader *r, const char *word)
{
    while (*word != '\0' && byte_take(r, *word))
        word++;
    return *word == '\0';
}

/* ---- Strings ------------------------------------------------------------- */

/* Returns the value of four hexadecimal digits, or -1. */
static long hex_take(struct reader *r)
{
    long n = 0;
    if (r->end - r->at < 4)
        return -1;
    for (int i = 0; i < 4; i++) {
        int c = (unsigned char)*r->at++, letter = c | 0x20;
        if (c >= '0' && c <= '9')
            n = 16 * n + (c - '0');
        else if (letter >= 'a' && letter <= 'f')
            n = 16 * n + (letter - 'a' + 10);
        else
            return -1;
    }
    return n;
}

/* Reads what follows "\u". Returns the character, or -1. */
static long character_take(struct reader *r)
{
    long high = hex_take(r);
    if (high < 0xD800 || high > 0xDFFF)
        return high;
    long low = high < 0xDC00 && word_take(r, "\\u") ? hex_take(r) : -1;
    return low >= 0xDC00 && low <= 0xDFFF
               ? 0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00)
               : -1;
}

static bool character_add(struct reader *r, long c)
{
    static const int leads[] = {0, 0xC0, 0xE0, 0xF0};
    char bytes[4];
    size_t last = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    for (size_t i = last; i > 0; i--, c >>= 6)
        bytes[i] = (char)(0x80 | (c & 0x3F));
    bytes[0] = (char)(leads[last] | c);
    return text_add(r, bytes, last + 1);
}

static bool escape_read(struct reader *r, bool allows_nul)
{
    static const char letters[] = "\"\\/bfnrt", bytes[] = "\"\\/\b\f\n\r\t";
    for (size_t i = 0; letters[i] != '\0'; i++)
        if (byte_take(r, letters[i]))
            return text_add(r, &bytes[i], 1);
    long c = byte_take(r, 'u') ? character_take(r) : -1;
    return (c > 0 || (c == 0 && allows_nul)) && character_add(r, c);
}

/* Reads what follows the opening quote into r->texts. */
static bool text_read(struct reader *r, bool allows_nul)
{
    do {
        const char *from = r->at;
        r->at = json_literal_end(from, r->end);
        if (!text_add(r, from, (size_t)(r->at - from)))
            return false;
        if (byte_take(r, '"'))
            return true;
    } while (byte_take(r, '\\') && escape_read(r, allows_nul));
    return false;
}

static json_t *string_read(struct reader *r)
{
    const char *from = r->at;
    size_t top = r->texts.len;
    r->at = json_literal_end(from, r->end);
    size_t len = (size_t)(r->at - from);
    if (byte_take(r, '"'))
        return made(r, json_stringn_nocheck(from, len));
    if (!text_add(r, from, len) || !text_read(r, r->flags & JSON_ALLOW_NUL))
        return NULL;
    len = r->texts.len - top;
    r->texts.len = top;
    return made(r, json_stringn_nocheck(r->texts.data + top, len));
}

/* ---- Numbers ------------------------------------------------------------- */

static bool digits_take(struct reader *r)
{
    const char *from = r->at;
    while (r->at < r->end && *r->at >= '0' && *r->at <= '9')
        r->at++;
    return r->at > from;
}

static json_t *number_read(struct reader *r)
{
    const char *from = r->at;
    size_t top = r->texts.len;
    byte_take(r, '-');
    if (!byte_take(r, '0') && !digits_take(r))
        return NULL;
    const char *whole_end = r->at;
    if (byte_take(r, '.') && !digits_take(r))
        return NULL;
    if (byte_take(r, 'e') || byte_take(r, 'E')) {
        if (!byte_take(r, '+'))
            byte_take(r, '-');
        if (!digits_take(r))
            return NULL;
    }
    if (!text_add(r, from, (size_t)(r->at - from)))
        return NULL;
    char *text = r->texts.data + top;
    r->texts.len = top;
    if (r->at > whole_end || r->flags & JSON_DECODE_INT_AS_REAL) {
        double x = json_number_read(text);
        return isfinite(x) ? made(r, json_real(x)) : NULL;
    }
    errno = 0;
    json_int_t n = strtoll(text, NULL, 10);
    return errno == 0 ? made(r, json_integer(n)) : NULL;
}

/* ---- Arrays and objects -------------------------------------------------- */

static json_t *value_read(struct reader *r, int depth);

static bool item_read(struct reader *r, json_t *array, int depth)
{
    json_t *v = value_read(r, depth);
    r->lacks_memory |= v != NULL && json_array_append_new(array, v) < 0;
    return v != NULL && !r->lacks_memory;
}

static bool member_read(struct reader *r, json_t *object, int depth)
{
    size_t top = r->texts.len;
    if (!mark_take(r, '"') || !text_read(r, false) || !text_add(r, "", 1) ||
        !mark_take(r, ':') ||
        (r->flags & JSON_REJECT_DUPLICATES &&
         json_object_get(object, r->texts.data + top) != NULL))
        return false;
    json_t *v = value_read(r, depth);
    r->lacks_memory |= v != NULL && json_object_set_new_nocheck(
                                        object, r->texts.data + top, v) < 0;
    r->texts.len = top;
    return v != NULL && !r->lacks_memory;
}

/* Fills an empty array or object. Returns it, or frees it and returns NULL. */
static json_t *list_read(struct reader *r, json_t *list, char closing,
                         int depth)
{
    bool is_good;
    if (list == NULL || mark_take(r, closing))
        return list;
    do
        is_good = closing == ']' ? item_read(r, list, depth + 1)
                                 : member_read(r, list, depth + 1);
    while (is_good && mark_take(r, ','));
    if (is_good && mark_take(r, closing))
        return list;
    json_decref(list);
    return NULL;
}

static json_t *value_read(struct reader *r, int depth)
{
    blanks_skip(r);
    if (r->at == r->end || depth == DEPTH_MAX)
        return NULL;
    switch (*r->at++) {
    case '"': return string_read(r);
    case '[': return list_read(r, made(r, json_array()), ']', depth);
    case '{': return list_read(r, made(r, json_object()), '}', depth);
    case 't': return word_take(r, "rue") ? json_true() : NULL;
    case 'f': return word_take(r, "alse") ? json_false() : NULL;
    case 'n': return word_take(r, "ull") ? json_null() : NULL;
    default: r->at--; return number_read(r);
    }
}

/* ---- A whole text -------------------------------------------------------- */

static void fault_find(struct reader *r, const char *text, json_error_t *why)
{
    errno = 0;
    json_t *v = json_loadb(text, (size_t)(r->end - text), r->flags, why);
    r->lacks_memory = errno == ENOMEM;
    if (v == NULL)
        return;
    /* jansson overlooks a NUL behind a number or a word. */
    json_decref(v);
    *why = (json_error_t){.line = 1, .column = 1, .text = "unexpected NUL"};
    for (; text < r->at; text++) {
        why->line += *text == '\n';
        why->column = *text == '\n' ? 1 : why->column + 1;
    }
}

json_t *json_read(const char *text, size_t len, size_t flags, json_error_t *why)
{
    struct reader r = {.at = text, .end = text + len, .flags = flags};
    buf_init(&r.texts, len);
    json_t *v = value_read(&r, 0);
    buf_close(&r.texts);
    blanks_skip(&r);
    if (r.at < r.end ||
        !(flags & JSON_DECODE_ANY || json_is_array(v) || json_is_object(v))) {
        json_decref(v);
        v = NULL;
    }
    if (v == NULL && why != NULL) {
        *why = (json_error_t){0};
        if (!r.lacks_memory)
            fault_find(&r, text, why);
    }
    errno = r.lacks_memory ? ENOMEM : 0;
    return v;
}
