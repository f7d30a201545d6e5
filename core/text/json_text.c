/* SPDX-License-Identifier: MIT */
#include "json_text.h"

#include <errno.h>
#include <float.h>
#include <locale.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Numbers ------------------------------------------------------------- */

static int is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* printf and strtod know the locale's decimal point only. */
static void point_replace(char *number, char from, char to)
{
    char *point = strchr(number, from);
    if (point != NULL)
        *point = to;
}

static char point_here(void)
{
    return localeconv()->decimal_point[0];
}

/* 15 digits are always enough for what was written with 15, and 17 for all; a
 * few powers of two get one more than they need. Tiny numbers may have less. */
char *json_number_write(char text[static NUMBER_TEXT_LEN], double x)
{
    int digits = fabs(x) < DBL_MIN ? -1 : 13; /* behind the first */
    double back;
    do {
        snprintf(text, NUMBER_TEXT_LEN, "%.*e", ++digits, x);
        back = strtod(text, NULL);
    } while (back < x || back > x);
    char *end = strchr(text, 'e');
    int exponent = (int)strtol(end + 1, NULL, 10);
    if (exponent >= -4 && exponent < 16) {
        int places = digits > exponent ? digits - exponent : 1;
        end = text + snprintf(text, NUMBER_TEXT_LEN, "%.*f", places, x);
        while (end[-1] == '0' && is_digit(end[-2]))
            end--;
        *end = '\0';
    } else {
        while (end[-1] == '0')
            end--;
        end -= !is_digit(end[-1]); /* "1." */
        snprintf(end, NUMBER_TEXT_LEN - (size_t)(end - text), "e%d", exponent);
    }
    point_replace(text, point_here(), '.');
    return text;
}

/* ---- Reading ------------------------------------------------------------- */

struct json_source {
    const char *at, *end;
    int failed; /* out of memory */
};

/* Piece by piece, to look at errno in between: jansson forgets it when it
 * converts a number, which it does at the byte after it. So each piece ends
 * where a number may. */
static size_t json_piece(void *to, size_t cap, void *arg)
{
    struct json_source *s = arg;
    size_t n = 0, left = (size_t)(s->end - s->at);
    s->failed |= errno == ENOMEM;
    if (s->failed)
        return (size_t)-1;
    if (cap > left)
        cap = left;
    while (n < cap && (n == 0 || !is_digit(s->at[n - 1]) || is_digit(s->at[n])))
        n++;
    memcpy(to, s->at, n);
    s->at += n;
    return n;
}

json_t *json_read(const char *text, size_t len, size_t flags, json_error_t *why)
{
    struct json_source s = {text, text + len, 0};
    errno = 0;
    json_t *v = json_load_callback(json_piece, &s, flags, why);
    s.failed |= errno == ENOMEM;
    if (s.failed) {
        json_decref(v);
        v = NULL;
    }
    errno = s.failed ? ENOMEM : 0;
    return v;
}

/* jansson has one code for several of these; its text tells them apart. */
const char *json_fault(const json_error_t *why)
{
    static const struct {
        enum json_error_code code;
        const char *begins, *fault;
    } faults[] = {
        {json_error_numeric_overflow, "too big",
         "holds an integer of more than 64 bits"},
        {json_error_numeric_overflow, "", "holds a number that is too large"},
        {json_error_null_character, "", "holds text with a NUL"},
        {json_error_null_byte_in_key, "", "holds text with a NUL"},
        {json_error_invalid_syntax, "invalid Unicode '",
         "holds text that is not Unicode"},
        {json_error_duplicate_key, "",
         "holds an object with the same key twice"},
        {json_error_stack_overflow, "", "is nested too deeply"},
    };
    for (size_t i = 0; i < sizeof(faults) / sizeof(*faults); i++)
        if (faults[i].code == json_error_code(why) &&
            strncmp(why->text, faults[i].begins, strlen(faults[i].begins)) == 0)
            return faults[i].fault;
    return "is not JSON";
}

void json_fault_write(char text[static JSON_FAULT_LEN], const json_error_t *why)
{
    const char *fault = json_fault(why);
    int is_ours = strcmp(fault, "is not JSON") != 0;
    snprintf(text, JSON_FAULT_LEN, "%s%s%.60s (line %d, column %d)", fault,
             is_ours ? "" : ": ", is_ours ? "" : why->text, why->line,
             why->column);
}

/* ---- Writing ------------------------------------------------------------- */

/* Behind the string that begins here. */
static const char *string_skip(const char *s)
{
    for (s++; *s != '"'; s++)
        s += *s == '\\';
    return s + 1;
}

/* The number that begins here; 0: none does. */
static size_t number_len(const char *s, const char *end)
{
    size_t n = 0;
    while (s + n < end && (is_digit(s[n]) || s[n] == '-' || s[n] == '.' ||
                           (n > 0 && (s[n] == 'e' || s[n] == '+'))))
        n++;
    return n;
}

/* The same number with the digits that it needs. An integer, and what has 15
 * digits at most, is right as it is. */
static size_t number_shorten(char *to, const char *number, size_t len)
{
    char text[NUMBER_TEXT_LEN];
    memcpy(to, number, len);
    if (len <= 16 || len >= sizeof(text) || memchr(number, '.', len) == NULL)
        return len;
    memcpy(text, number, len);
    text[len] = '\0';
    point_replace(text, '.', point_here());
    json_number_write(text, strtod(text, NULL));
    memcpy(to, text, strlen(text));
    return strlen(text);
}

/* What jansson has written, with short numbers. `to` has room for an eighth
 * more: 16666666666650152.0 becomes 1.6666666666650152e16. */
static size_t numbers_shorten(char *to, const char *json, size_t len)
{
    const char *end = json + len, *from = json, *at = json;
    char *start = to;
    while (at < end) {
        size_t n = *at == '"' ? 0 : number_len(at, end);
        if (n <= 16) {
            at = *at == '"' ? string_skip(at) : at + (n > 0 ? n : 1);
            continue;
        }
        memcpy(to, from, (size_t)(at - from));
        to += at - from;
        to += number_shorten(to, at, n);
        from = at += n;
    }
    memcpy(to, from, (size_t)(end - from));
    return (size_t)(to + (end - from) - start);
}

/* Most are small: writing once is enough for these. */
char *json_write(const json_t *v, size_t flags)
{
    char small[2048], *all = small;
    size_t len = json_dumpb(v, small, sizeof(small), flags);
    char *text = len > 0 ? malloc(len + len / 8 + 1) : NULL;
    if (text != NULL && len > sizeof(small)) {
        all = malloc(len);
        if (all == NULL || json_dumpb(v, all, len, flags) != len) {
            free(text);
            text = NULL;
        }
    }
    if (text != NULL)
        text[numbers_shorten(text, all, len)] = '\0';
    if (all != small)
        free(all);
    return text;
}

int json_is_deeper(json_t *v, int most)
{
    const char *key;
    json_t *child;
    size_t i;
    if (!json_is_array(v) && !json_is_object(v))
        return 0;
    if (most == 0)
        return 1;
    json_array_foreach (v, i, child)
        if (json_is_deeper(child, most - 1))
            return 1;
    json_object_foreach (v, key, child)
        if (json_is_deeper(child, most - 1))
            return 1;
    return 0;
}

int json_is_larger(const char *text, size_t len, size_t most)
{
    size_t marks = 0, quoted = 0; /* An escape writes one byte as six. */
    int is_quoted = 0;
    for (size_t i = 0; len > most && i < len; i++) {
        is_quoted ^= text[i] == '"';
        if (is_quoted) {
            quoted++;
            i += text[i] == '\\';
        } else if (text[i] == ',') {
            marks += 2; /* and a byte of the value before it */
        } else {
            marks += text[i] == '[' || text[i] == '{';
        }
    }
    return marks + quoted / 6 > most;
}
