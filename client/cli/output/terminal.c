/* SPDX-License-Identifier: MIT */
/* Keeps one line as cells and prints it when its line feed comes. */
#include "terminal.h"

#include <stdlib.h>
#include <string.h>

enum {
    TAB = 8,
    PARAMS_MAX = 16, /* of a sequence */
    MARKS_KNOWN = 1 << 1 | 1 << 2 | 1 << 3 | 1 << 4 | 1 << 5 | 1 << 7 | 1 << 9,
};
/* What a colour is made of: SGR 30 to 107, one of 256, or red, green, blue. */
enum { COLOUR_NAMED = 1, COLOUR_256, COLOUR_RGB };

static const struct terminal_style plain;

/* ---- Going out -------------------------------------------------------------- */

static bool style_is(const struct terminal_style *a,
                     const struct terminal_style *b)
{
    return a->fore == b->fore && a->back == b->back && a->marks == b->marks;
}

/* which: 38 or 48. */
static void colour_print(FILE *to, uint32_t colour, int which)
{
    unsigned value = colour & 0xffffff;
    switch (colour >> 24) {
    case COLOUR_NAMED: fprintf(to, ";%u", value); break;
    case COLOUR_256: fprintf(to, ";%d;5;%u", which, value); break;
    case COLOUR_RGB:
        fprintf(to, ";%d;2;%u;%u;%u", which, value >> 16, value >> 8 & 0xff,
                value & 0xff);
        break;
    default: break;
    }
}

static void style_print(FILE *to, const struct terminal_style *style)
{
    fputs("\x1b[0", to);
    for (int i = 1; i < 10; i++)
        if (style->marks & 1u << i)
            fprintf(to, ";%d", i);
    colour_print(to, style->fore, 38);
    colour_print(to, style->back, 48);
    fputc('m', to);
}

/* The columns from there on. */
static void cells_print(const struct terminal *t, size_t from)
{
    struct terminal_style is = plain;
    for (size_t i = from; i < t->n; i++) {
        const struct terminal_cell *c = &t->cells[i];
        if (t->colour && c->columns && !style_is(&is, &c->style)) {
            is = c->style;
            style_print(t->to, &is);
        }
        fwrite(c->text, 1, c->len, t->to);
    }
    if (!style_is(&is, &plain))
        style_print(t->to, &plain);
}

/* To the beginning of what stands there. */
static void drawn_wipe(const struct terminal *t)
{
    size_t rows = t->width && t->drawn ? (t->drawn - 1) / t->width : 0;
    if (rows)
        fprintf(t->to, "\x1b[%zuA", rows);
    fputs("\r\x1b[J", t->to);
}

static void line_draw(struct terminal *t)
{
    bool is_new = t->breaks > 0;
    for (; t->breaks; t->breaks--)
        fputc('\n', t->to);
    if (is_new && t->n)
        fprintf(t->to, "%*s", t->indent, "");
    if (t->is_stale)
        drawn_wipe(t);
    cells_print(t, t->is_stale ? 0 : t->drawn);
    t->is_open |= t->n > 0;
    t->drawn = t->n;
    t->is_stale = false;
}

/* Nothing of it changes any more. */
static void line_end(struct terminal *t, size_t breaks)
{
    if (t->n > t->drawn || t->is_stale)
        line_draw(t);
    t->breaks += breaks;
    t->n = t->at = t->drawn = 0;
    t->is_open &= breaks == 0;
}

/* ---- The line --------------------------------------------------------------- */

static void cell_clear(struct terminal *t, size_t i)
{
    t->cells[i] = (struct terminal_cell){.text = " ", .len = 1, .columns = 1};
    t->is_stale |= i < t->drawn;
}

/* Clears a wide character if one of its halves is overwritten. */
static void cell_part(struct terminal *t, size_t i)
{
    if (i < t->n && i > 0 && !t->cells[i].columns) {
        cell_clear(t, i - 1);
        cell_clear(t, i);
    }
}

static void line_reach(struct terminal *t, size_t n)
{
    if (n > t->room) {
        t->room = 2 * n;
        t->cells = memory_grow(t->cells, t->room, sizeof *t->cells);
    }
    for (; t->n < n; t->n++)
        cell_clear(t, t->n);
}

static void cell_put(struct terminal *t, const char *text, size_t len,
                     size_t columns)
{
    if (t->at + columns > TERMINAL_COLUMNS_MAX)
        line_end(t, t->width > 0);
    cell_part(t, t->at);
    cell_part(t, t->at + columns);
    line_reach(t, t->at + columns);
    for (size_t i = t->at; i < t->at + columns; i++) {
        cell_clear(t, i);
        t->cells[i].len = t->cells[i].columns = 0;
        t->cells[i].style = t->pen;
    }
    struct terminal_cell *c = &t->cells[t->at];
    memcpy(c->text, text, len);
    c->len = (unsigned char)len;
    c->columns = (unsigned char)columns;
    t->at += columns;
}

/* Adds a combining mark to the character before. Drops marks over the limit. */
static void mark_put(struct terminal *t, const char *text, size_t len)
{
    size_t i = t->at <= t->n ? t->at : 0;
    while (i > 0 && !t->cells[i - 1].columns)
        i--;
    if (i == 0 || t->cells[i - 1].len + len > sizeof t->cells->text)
        return;
    struct terminal_cell *c = &t->cells[i - 1];
    memcpy(c->text + c->len, text, len);
    c->len = (unsigned char)(c->len + len);
    t->is_stale |= i - 1 < t->drawn;
}

/* Returns the bytes of the character; one that could steer the terminal is put
 * there as it is escaped. */
static size_t character_put(struct terminal *t, const char *text)
{
    struct text_piece piece;
    size_t n = text_step(text, &piece), len = strlen(piece.text);
    if (piece.columns == len)
        for (size_t i = 0; i < len; i++)
            cell_put(t, piece.text + i, 1, 1);
    else if (piece.columns)
        cell_put(t, piece.text, len, piece.columns);
    else
        mark_put(t, piece.text, len);
    return n;
}

/* ---- Sequences -------------------------------------------------------------- */

/* Reads 38 or 48 and the numbers of its colour; returns how many. */
static size_t colour_read(const unsigned *of, size_t n, uint32_t *colour)
{
    if (n >= 3 && of[1] == 5) {
        *colour = (uint32_t)COLOUR_256 << 24 | (of[2] & 0xff);
        return 3;
    }
    if (n >= 5 && of[1] == 2) {
        *colour = (uint32_t)COLOUR_RGB << 24 | (of[2] & 0xff) << 16 |
                  (of[3] & 0xff) << 8 | (of[4] & 0xff);
        return 5;
    }
    return n;
}

/* Returns how many numbers it has read, which are n at most. */
static size_t style_read(struct terminal_style *style, const unsigned *of,
                         size_t n)
{
    unsigned a = *of;
    if (a == 38 || a == 48)
        return colour_read(of, n, a == 38 ? &style->fore : &style->back);
    if (a == 0)
        *style = plain;
    else if (a < 10)
        style->marks |= 1u << a & MARKS_KNOWN;
    else if (a == 22)
        style->marks &= ~(1u << 1 | 1u << 2);
    else if (a > 22 && a < 30)
        style->marks &= ~(1u << (a - 20));
    else if ((a >= 30 && a < 38) || (a >= 90 && a < 98))
        style->fore = (uint32_t)COLOUR_NAMED << 24 | a;
    else if ((a >= 40 && a < 48) || (a >= 100 && a < 108))
        style->back = (uint32_t)COLOUR_NAMED << 24 | a;
    else if (a == 39)
        style->fore = 0;
    else if (a == 49)
        style->back = 0;
    return 1;
}

static void line_erase(struct terminal *t, unsigned how)
{
    size_t from = how == 0 ? t->at : 0, to = how == 1 ? t->at + 1 : t->n;
    cell_part(t, from);
    if (to < t->n) {
        cell_part(t, to);
        for (size_t i = from; i < to; i++)
            cell_clear(t, i);
    } else if (from < t->n) {
        t->n = from;
        t->is_stale |= from < t->drawn;
    }
}

/* Obeys ESC [ numbers letter. false: it is not one of those that are obeyed. */
static bool sequence_obey(struct terminal *t)
{
    unsigned of[PARAMS_MAX] = {0};
    size_t n = 1;
    const char *p = t->sequence + 2;
    for (; (*p >= '0' && *p <= '9') || *p == ';'; p++) {
        if (*p != ';')
            of[n - 1] = of[n - 1] % 100000 * 10 + (unsigned)(*p - '0');
        else if (n++ == PARAMS_MAX)
            return false;
    }
    if (p[0] == '\0' || p[1] != '\0')
        return false;
    if (*p == 'K' && n == 1 && of[0] <= 2)
        line_erase(t, of[0]);
    else if (*p == 'm')
        for (size_t i = 0; i < n;)
            i += style_read(&t->pen, of + i, n - i);
    else
        return false;
    return true;
}

/* The sequence is complete, or no known one: shows it. */
static void sequence_put(struct terminal *t)
{
    t->sequence[t->sequence_len] = '\0';
    t->sequence_len = 0;
    for (const char *p = t->sequence; *p;)
        p += character_put(t, p);
}

/* Returns 0 if the byte is none of its. */
static size_t sequence_add(struct terminal *t, char c)
{
    bool is_begun = t->sequence_len >= 2;
    bool is_last = is_begun && c >= 0x40 && c < 0x7f;
    if (t->sequence_len + 1 >= sizeof t->sequence ||
        (is_begun ? c < 0x20 || c == 0x7f : c != '[')) {
        sequence_put(t);
        return 0;
    }
    t->sequence[t->sequence_len++] = c;
    if (!is_last)
        return 1;
    t->sequence[t->sequence_len] = '\0';
    if (sequence_obey(t))
        t->sequence_len = 0;
    else
        sequence_put(t);
    return 1;
}

/* ---------------------------------------------------------------------------- */

static size_t byte_take(struct terminal *t, const char *p)
{
    if (t->sequence_len)
        return sequence_add(t, *p);
    switch (*p) {
    case '\n': line_end(t, 1); return 1;
    case '\r': t->at = 0; return 1;
    case '\b': t->at -= t->at > 0; return 1;
    case '\t':
        if (t->at < TERMINAL_COLUMNS_MAX)
            t->at = (t->at / TAB + 1) * TAB;
        return 1;
    case '\x1b': t->sequence[t->sequence_len++] = *p; return 1;
    default: return character_put(t, p);
    }
}

void terminal_add(struct terminal *t, const char *text)
{
    while (*text)
        text += byte_take(t, text);
}

void terminal_show(struct terminal *t)
{
    if (t->n > t->drawn || t->is_stale || t->breaks)
        line_draw(t);
    fflush(t->to);
}

void terminal_end(struct terminal *t)
{
    if (t->sequence_len)
        sequence_put(t);
    line_end(t, 0);
    size_t breaks = t->breaks + t->is_open;
    for (; breaks; breaks--)
        fputc('\n', t->to);
    free(t->cells);
    *t = (struct terminal){.to = t->to,
                           .colour = t->colour,
                           .indent = t->indent,
                           .width = t->width};
}
