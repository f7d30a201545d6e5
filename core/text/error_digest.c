/* SPDX-License-Identifier: MIT */
#include "error_digest.h"

#include <stdio.h>
#include <string.h>

#include "sha1.h"

#define WORDS_CAP 4096 /* Only this many bytes of words count. */
/* Shorter hexadecimal texts may be words, such as "faded". */
#define HEX_ID_LEN 8

/* This avoids isalnum, which depends on the locale. */
static bool char_is_in_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || c == '_' || c == '-' ||
           (unsigned char)c >= 0x80;
}

/* The length of the word at `text`, which may also have characters of `more`. */
static size_t word_len(const char *text, const char *more)
{
    size_t len = 0;
    while (char_is_in_word(text[len]) ||
           (text[len] != '\0' && strchr(more, text[len]) != NULL))
        len++;
    return len;
}

static bool word_is_id(const char *word, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (word[i] >= '0' && word[i] <= '9')
            return true;
    return len >= HEX_ID_LEN && strspn(word, "abcdefABCDEF-") >= len;
}

/* Returns the length of the URL whose scheme is that word, or 0. The URL of a
 * file names a place in the program, so it counts as words. */
static size_t url_len(const char *word, size_t len)
{
    if (len == 0 || strncmp(word + len, "://", 3) != 0 || word[len + 3] == '/')
        return 0;
    return strcspn(word, " \t\r\n\"'<>");
}

/* Names of files, modules and attributes have dots, too. So a host is known by
 * its last label: a common one, or two letters that are no common suffix. */
static bool word_is_host(const char *word, size_t len)
{
    static const char common[] =
        " com net org edu gov biz info app dev xyz shop "
        "store cloud tech online site example test "
        "invalid internal local localhost ";
    static const char suffixes[] = " py js ts rb go rs sh cc so md db id gz ";
    char label[16];
    while (len > 0 && word[len - 1] == '.') /* the end of a sentence */
        len--;
    size_t n = 0;
    while (n < len && word[len - n - 1] >= 'a' && word[len - n - 1] <= 'z')
        n++;
    if (n + 2 > len || n + 3 > sizeof(label) || word[len - n - 1] != '.')
        return false;
    snprintf(label, sizeof(label), " %.*s ", (int)n, word + len - n);
    return n == 2 ? strstr(suffixes, label) == NULL
                  : strstr(common, label) != NULL;
}

void error_digest(const char *error, char digest[static ERROR_DIGEST_LEN + 1])
{
    char words[WORDS_CAP] = "", hex[41];
    size_t used = 0;
    for (const char *at = error != NULL ? error : ""; *at != '\0';) {
        const char *end = at + word_len(at, ".+@");
        size_t url = url_len(at, (size_t)(end - at));
        bool is_address = url > 0 || word_is_host(at, (size_t)(end - at)) ||
                          memchr(at, '@', (size_t)(end - at)) != NULL;
        end = url > 0 ? at + url : end;
        while (at < end && !is_address) {
            size_t len = word_len(at, "");
            if (len > 0 && !word_is_id(at, len) && used + len < sizeof(words)) {
                memcpy(words + used, at, len);
                words[used + len] = ' ';
                used += len + 1;
            }
            at += len > 0 ? len : 1;
        }
        at = end + (*end != '\0');
    }
    sha1_hex(words, used, hex);
    memcpy(digest, hex, ERROR_DIGEST_LEN);
    digest[ERROR_DIGEST_LEN] = '\0';
}
