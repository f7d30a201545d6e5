/* SPDX-License-Identifier: MIT */
#include "key_text.h"

#include <string.h>

#include "task_name.h"
#include "text/utf8.h"

#define MARK '\x7f' /* begins an encoded unique key */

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
    *to = MARK;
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

/* Joins a long value, which continues in fields " more=". */
static size_t value_join(char to[static KEY_STORED_CAP], const char *at,
                         const char *end)
{
    static const char more[] = " more=";
    size_t n = 0;
    while (at < end && n < KEY_STORED_CAP - 1) {
        if (*at != ' ')
            to[n++] = *at++;
        else if ((size_t)(end - at) >= strlen(more) &&
                 memcmp(at, more, strlen(more)) == 0)
            at += strlen(more);
        else
            break;
    }
    to[n] = '\0';
    return n;
}

static int digit_of(char c)
{
    const char *at = c != '\0' ? strchr(digits, c) : NULL;
    return at != NULL ? (int)(at - digits) : -1;
}

size_t key_unique_decode(char to[static KEY_STORED_CAP], const char *at,
                         const char *end)
{
    size_t len = value_join(to, at, end), n = 0;
    if (*to != MARK)
        return len;
    for (size_t i = 1; i < len; i++) {
        int high = to[i] == '%' ? digit_of(to[i + 1]) : -1;
        int low = high >= 0 ? digit_of(to[i + 2]) : -1;
        to[n++] = (char)(low >= 0 ? high << 4 | low : to[i]);
        i += low >= 0 ? 2 : 0;
    }
    return key_is_valid(to, n) ? n : value_join(to, at, end);
}
