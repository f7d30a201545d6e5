/* SPDX-License-Identifier: MIT */
/* Prints text of others on a terminal. Escapes what could control the terminal,
 * and counts columns as a terminal does. Widths are those of C.UTF-8, which
 * main() sets, so the output does not depend on the user's locale. */
#ifndef _XOPEN_SOURCE
#define _XOPEN_SOURCE 700 /* wcwidth */
#endif
#include "cli.h"

#include <string.h>
#include <wchar.h>

#include "text/utf8.h"

static unsigned long code_point(const unsigned char *p, size_t n)
{
    unsigned long c = n == 1 ? *p : *p & (0xffu >> (n + 1));
    for (size_t i = 1; i < n; i++)
        c = c << 6 | (p[i] & 0x3fu);
    return c;
}

/* Marks that change the direction of text, and line separators. With these a
 * name could look like another one. */
static bool is_misleading(unsigned long c)
{
    return c == 0x61c || c == 0x200e || c == 0x200f ||
           (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

size_t text_step(const char *text, struct text_piece *piece)
{
    const unsigned char *p = (const unsigned char *)text;
    size_t n = utf8_len(text);
    unsigned long c = n ? code_point(p, n) : *p;
    if (!n || c < 0x20 || (c >= 0x7f && c < 0xa0)) {
        snprintf(piece->text, sizeof piece->text, "\\x%02x",
                 (unsigned)(c & 0xff));
        piece->columns = 4;
        return n ? n : 1;
    }
    if (is_misleading(c)) {
        snprintf(piece->text, sizeof piece->text, "\\u%04x",
                 (unsigned)(c & 0xffff));
        piece->columns = 6;
        return n;
    }
    memcpy(piece->text, p, n);
    piece->text[n] = '\0';
    int columns = c < 0x7f ? 1 : wcwidth((wchar_t)c);
    piece->columns = columns < 0 ? 1 : (size_t)columns;
    return n;
}

size_t text_columns(const char *text)
{
    struct text_piece piece;
    size_t columns = 0;
    while (*text) {
        text += text_step(text, &piece);
        columns += piece.columns;
    }
    return columns;
}

size_t text_print_lines(FILE *to, const char *text, int indent)
{
    struct text_piece piece;
    size_t columns = 0;
    while (*text) {
        if (indent > 0 && *text == '\n') {
            if (*++text)
                fprintf(to, "\n%*s", indent, "");
        } else if (indent > 0 && *text == '\t') {
            fputc(*text++, to);
        } else {
            text += text_step(text, &piece);
            fputs(piece.text, to);
            columns += piece.columns;
        }
    }
    return columns;
}

size_t text_print(FILE *to, const char *text)
{
    return text_print_lines(to, text, 0);
}

char *text_unwrap(char *text)
{
    char *to = text;
    for (const char *at = text; *at;) {
        size_t gap = *at == '\n' || *at == '\r' ? strspn(at, "\r\n\t ") : 0;
        if (gap == 0)
            *to++ = *at++;
        else if (*(at += gap))
            *to++ = ' ';
    }
    *to = '\0';
    return text;
}

void cell_print(const char *text, size_t width)
{
    size_t columns = text_print(stdout, text);
    for (; columns < width; columns++)
        fputc(' ', stdout);
}
