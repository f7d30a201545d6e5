/* SPDX-License-Identifier: MIT */
#include "json_text.h"

#include <float.h>
#include <locale.h>
#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "utf8.h"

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
        int decimals = digits > exponent ? digits - exponent : 1;
        end = text + snprintf(text, NUMBER_TEXT_LEN, "%.*f", decimals, x);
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

double json_number_read(char *text)
{
    point_replace(text, '.', point_here());
    return strtod(text, NULL);
}

/* ---- Strings ------------------------------------------------------------- */

/* Returns true if one of eight bytes is a quote, a backslash, a control
 * character or no ASCII. A subtraction sets the top bit of a byte that is too
 * small. */
static bool has_special(const char *at)
{
    const uint64_t ones = UINT64_MAX / 0xFF;
    uint64_t x;
    memcpy(&x, at, sizeof(x));
    return (x | (x - ones * ' ') | ((x ^ ones * '"') - ones) |
            ((x ^ ones * '\\') - ones)) &
           ones * 0x80;
}

static bool is_literal_ascii(unsigned char c)
{
    return c >= ' ' && c < 0x80 && c != '"' && c != '\\';
}

const char *json_literal_end(const char *at, const char *end)
{
    for (;;) {
        while (end - at >= 8 && !has_special(at))
            at += 8;
        while (at < end && is_literal_ascii((unsigned char)*at))
            at++;
        if (at == end || (unsigned char)*at < 0x80)
            return at;
        do {
            size_t left = (size_t)(end - at), n = utf8_size(at, left);
            if (n == 0 || n > left)
                return at;
            at += n;
        } while (at < end && (unsigned char)*at >= 0x80);
    }
}

/* ---- Faults -------------------------------------------------------------- */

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

/* ---- Bounds -------------------------------------------------------------- */

/* Returns the quote that ends the string which opens at `quote`, or NULL. */
static const char *closing_quote(const char *quote, const char *end)
{
    while ((quote = memchr(quote + 1, '"', (size_t)(end - quote - 1))) !=
           NULL) {
        const char *first = quote;
        while (first[-1] == '\\')
            first--;
        if ((quote - first) % 2 == 0)
            break;
    }
    return quote;
}

int json_text_is_deeper(const char *text, size_t len, int most)
{
    int depth = 0;
    for (const char *at = text, *end = text + len; at < end; at++) {
        if (*at == '"' && (at = closing_quote(at, end)) == NULL)
            break;
        depth += (*at == '[' || *at == '{') - (*at == ']' || *at == '}');
        if (depth > most)
            return 1;
    }
    return 0;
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
