/* SPDX-License-Identifier: MIT */
#include "key_text.h"

#include <string.h>

#include "task_name.h"
#include "text/utf8.h"

#define ENCODED '\x7f' /* begins an encoded unique key */

static const char digits[] = "0123456789ABCDEF";

int key_is_valid(const char *s, size_t len)
{
    for (size_t i = 0, n; i < len; i += n) {
        n = utf8_size(s + i, len - i);
        if (n == 0 || n > len - i)
            return 0;
    }
    return len >= 1 && len <= KEY_BYTES_MAX;
}

int key_limit_is_valid(const char *s, size_t len)
{
    const char *slash = memchr(s, '/', len);
    size_t name = slash != NULL ? (size_t)(slash - s) : len;
    return task_group_is_valid(s, name) &&
           (slash == NULL || key_is_valid(slash + 1, len - name - 1));
}

static void encode(char *to, const char *key)
{
    for (; *key != '\0'; key++) {
        if (*key == '@' || task_id_is_valid(key, 1)) {
            *to++ = *key;
            continue;
        }
        *to++ = '%';
        *to++ = digits[(unsigned char)*key >> 4];
        *to++ = digits[*key & 15];
    }
    *to = '\0';
}

const char *key_limit_encode(char to[static KEY_STORED_CAP], const char *limit)
{
    size_t n = strcspn(limit, "/");
    n += limit[n] == '/';
    memcpy(to, limit, n);
    encode(to + n, limit + n);
    return to;
}

const char *key_unique_encode(char to[static KEY_STORED_CAP], const char *key)
{
    size_t n = 0;
    while (key[n] >= '!' && key[n] <= '~')
        n++;
    if (key[n] == '\0' && n <= STINT_ID_LEN)
        return memcpy(to, key, n + 1);
    *to = ENCODED;
    encode(to + 1, key);
    return to;
}

const char *key_customer_encode(char to[static KEY_STORED_CAP], const char *key)
{
    char customer[KEY_BYTES_MAX + 1] = "";
    size_t n = strcspn(key, "@");
    memcpy(customer, key, n < KEY_BYTES_MAX ? n : KEY_BYTES_MAX);
    return key_unique_encode(to, customer);
}

/* Joins a long value, which continues in fields " more=". It stops at the byte
 * `last`, and moves *from there. */
static size_t value_join(char to[static KEY_STORED_CAP], const char **from,
                         const char *end, char last)
{
    static const char more[] = " more=";
    const char *at = *from;
    size_t n = 0;
    while (at < end && *at != last && n < KEY_STORED_CAP - 1) {
        if (*at != ' ')
            to[n++] = *at++;
        else if ((size_t)(end - at) >= strlen(more) &&
                 memcmp(at, more, strlen(more)) == 0)
            at += strlen(more);
        else
            break;
    }
    to[n] = '\0';
    *from = at;
    return n;
}

static int digit_of(char c)
{
    const char *at = c != '\0' ? strchr(digits, c) : NULL;
    return at != NULL ? (int)(at - digits) : -1;
}

/* Decodes the bytes of `text` from `first` to `len`, and writes them to its
 * beginning. Returns how many it has written. */
static size_t escapes_decode(char *text, size_t first, size_t len)
{
    size_t n = 0;
    for (size_t i = first; i < len; i++) {
        int high = text[i] == '%' ? digit_of(text[i + 1]) : -1;
        int low = high >= 0 ? digit_of(text[i + 2]) : -1;
        text[n++] = (char)(low >= 0 ? high << 4 | low : text[i]);
        i += low >= 0 ? 2 : 0;
    }
    return n;
}

size_t key_unique_decode(char to[static KEY_STORED_CAP], const char *at,
                         const char *end)
{
    const char *from = at;
    size_t len = value_join(to, &from, end, '\0');
    if (*to != ENCODED)
        return len;
    size_t n = escapes_decode(to, 1, len);
    return key_is_valid(to, n) ? n : value_join(to, &at, end, '\0');
}

size_t key_line_next(char to[static KEY_STORED_CAP], const char **at,
                     const char *end)
{
    size_t n = escapes_decode(to, 0, value_join(to, at, end, '+'));
    to[n] = '\0';
    *at += *at < end && **at == '+';
    return key_limit_is_valid(to, n) ? n : 0;
}
