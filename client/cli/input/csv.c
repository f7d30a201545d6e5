/* SPDX-License-Identifier: MIT */
#include "csv.h"

#include <stdlib.h>

#include "cli.h"

static void cell_add(struct csv *c, char byte)
{
    if (c->len == c->room) {
        c->room = c->room ? 2 * c->room : 1024;
        c->text = memory_grow(c->text, c->room, 1);
    }
    c->text[c->len++] = byte;
}

static void cell_end(struct csv *c)
{
    while (!c->is_quoted && c->len > c->cell && c->text[c->len - 1] == ' ')
        c->len--;
    c->is_quoted = false;
    cell_add(c, '\0');
    c->cell = c->len;
    c->cells++;
    c->state = CSV_BEGIN;
}

static void cell_fault(struct csv *c, const char *text)
{
    if (c->fault)
        return;
    c->fault = text;
    c->fault_cell = c->cells + 1;
}

static bool is_separator(struct csv *c, int byte)
{
    if (byte != ',' && byte != ';' && byte != '\t')
        return false;
    if (!c->separator)
        c->separator = (char)byte;
    if (byte != c->separator)
        c->rival = (char)byte;
    return byte == c->separator;
}

/* A quote quotes at the beginning of a cell only: 5" stays as it is. */
static void quote_take(struct csv *c)
{
    if (c->state == CSV_QUOTED)
        c->state = CSV_QUOTE;
    else if (c->state == CSV_QUOTE) {
        c->state = CSV_QUOTED;
        cell_add(c, '"');
    } else if (c->state == CSV_BEGIN) {
        c->state = CSV_QUOTED;
        c->is_quoted = true;
    } else
        cell_add(c, '"');
}

bool csv_put(struct csv *c, int byte)
{
    if (byte < 0 && c->state == CSV_QUOTED)
        cell_fault(c, "has a quote at its beginning, but none at its end");
    if (byte < 0 || (byte == '\n' && c->state != CSV_QUOTED)) {
        cell_end(c);
        return true;
    }
    if (byte == '"')
        quote_take(c);
    else if (c->state != CSV_QUOTED && is_separator(c, byte))
        cell_end(c);
    else if (!byte)
        cell_fault(c, "has a NUL byte");
    else if (byte == ' ' && (c->state == CSV_BEGIN || c->state == CSV_QUOTE))
        return false;
    else if (c->state == CSV_QUOTE)
        cell_fault(c, "has text after its closing quote");
    else {
        cell_add(c, (char)byte);
        if (c->state == CSV_BEGIN)
            c->state = CSV_PLAIN;
    }
    return false;
}

void csv_next(struct csv *c)
{
    c->len = c->cell = c->cells = 0;
    c->state = CSV_BEGIN;
    c->is_quoted = false;
    c->fault = NULL;
}

void csv_close(struct csv *c)
{
    free(c->text);
}
