/* SPDX-License-Identifier: MIT */
#include "entries.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cli.h"
#include "entry_options.h"

enum { LEVELS = 2048 }; /* as deep as the JSON library reads */

int entries_open(struct entries *e, const char *path)
{
    *e = (struct entries){0};
    return source_open(&e->in, path, true);
}

void entries_close(struct entries *e)
{
    csv_close(&e->csv);
    csv_head_free(&e->head);
    source_close(&e->in);
    free(e->text);
}

void entries_rewind(struct entries *e)
{
    source_rewind(&e->in);
    csv_close(&e->csv);
    csv_head_free(&e->head);
    e->csv = (struct csv){0};
    e->form = ENTRIES_NEW;
    e->count = 0;
}

static ssize_t fail(struct entries *e, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static ssize_t fail(struct entries *e, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(e->fault, sizeof e->fault, format, ap);
    va_end(ap);
    return -1;
}

static ssize_t fail_long(struct entries *e)
{
    return fail(e, "longer than %d bytes", ENTRY_BYTES_MAX);
}

static void text_add(struct entries *e, char c)
{
    if (e->len + 1 >= e->room) {
        e->room = e->room ? 2 * e->room : 1024;
        e->text = memory_grow(e->text, e->room, 1);
    }
    e->text[e->len++] = c;
}

static bool is_blank(int c)
{
    return c == ' ' || c == '\t' || c == '\n';
}

/* ---- JSON ---------------------------------------------------------------------- */

/* The position within a JSON value. */
struct nesting {
    int depth;
    bool in_text, is_escaped;
    bool is_new_line;    /* The line has had only blanks so far. */
    char last;           /* the last byte that was no blank */
    char within[LEVELS]; /* { or [ for each open level */
};

/* Returns true if a line begins with an object that cannot be part of the
 * present one. The present object then lacks its closing brace. */
static bool is_next(const struct nesting *n, int c)
{
    if (c != '{' || !n->is_new_line || !n->depth || n->in_text)
        return false;
    char within = n->within[n->depth - 1];
    return within == '{' ? n->last != ':' : n->last != '[' && n->last != ',';
}

/* Takes one byte. Returns false if the text cannot go on as JSON. */
static bool nesting_step(struct nesting *n, char c)
{
    if (n->in_text) {
        n->in_text = n->is_escaped || c != '"';
        n->is_escaped = !n->is_escaped && c == '\\';
        return c != '\n';
    }
    if (c == '"')
        n->in_text = true;
    else if (c == '{' || c == '[') {
        if (n->depth == LEVELS)
            return false;
        n->within[n->depth++] = c;
    } else if ((c == '}' || c == ']') && --n->depth < 0)
        return false;
    n->is_new_line = c == '\n' || (n->is_new_line && is_blank(c));
    if (!is_blank(c))
        n->last = c;
    return true;
}

/* Adds the rest of the line to the entry. In an array, it stops at a comma or a
 * closing bracket. */
static ssize_t line_take(struct entries *e, bool in_array)
{
    int c;
    while ((c = source_next(&e->in)) >= 0 && c != '\n') {
        if (in_array && (c == ',' || c == ']')) {
            source_back(&e->in);
            break;
        }
        text_add(e, (char)c);
        if (e->len > ENTRY_BYTES_MAX)
            return fail_long(e);
    }
    return 0;
}

/* Reads a value whose first byte is c, and the rest of its last line. */
static ssize_t value_take(struct entries *e, int c)
{
    struct nesting n;
    bool in_array = e->form == ENTRIES_ARRAY;
    n.depth = 0;
    n.in_text = n.is_escaped = n.is_new_line = false;
    n.last = 0;
    if (c != '{' && c != '[') { /* No task begins with this byte. */
        source_back(&e->in);
        return line_take(e, in_array);
    }
    for (; c >= 0; c = source_next(&e->in)) {
        if (is_next(&n, c)) {
            source_back(&e->in);
            return 0;
        }
        bool goes_on = nesting_step(&n, (char)c);
        if (c == '\n' && !goes_on)
            return 0;
        text_add(e, (char)c);
        if (e->len > ENTRY_BYTES_MAX)
            return fail_long(e);
        if (!goes_on || !n.depth)
            return line_take(e, in_array);
    }
    return 0;
}

static int blanks_skip(struct entries *e)
{
    int c;
    while (is_blank(c = source_next(&e->in)))
        ;
    return c;
}

/* c is the byte that follows the array's previous element. Returns the first
 * byte of the next element. Returns -1 at the end of the array, or after it has
 * set e->fault. */
static int element_find(struct entries *e, int c)
{
    if (e->count && c == ',')
        c = blanks_skip(e);
    else if (e->count && c >= 0 && c != ']')
        return (int)fail(e,
                         "a comma is missing between two tasks of the array");
    if (c < 0)
        return (int)fail(e, "the array has no ] at its end");
    if (c != ']')
        return c;
    e->form = ENTRIES_END;
    return blanks_skip(e) < 0 ? -1
                              : (int)fail(e, "nothing may follow the array");
}

/* The entry begins with the byte that was read last. */
static void begin_note(struct entries *e)
{
    e->number = e->in.line;
    e->column = e->in.column - 1;
}

static ssize_t json_next(struct entries *e, int c)
{
    if (e->form == ENTRIES_ARRAY)
        c = element_find(e, c);
    begin_note(e);
    if (c < 0 || value_take(e, c) < 0)
        return -1;
    while (e->len && is_blank(e->text[e->len - 1]))
        e->len--;
    text_add(e, '\0');
    e->len--;
    e->count++;
    return (ssize_t)e->len;
}

/* ---- CSV ----------------------------------------------------------------------- */

/* Reads a row whose first byte is c. */
static ssize_t row_read(struct entries *e, int c)
{
    csv_next(&e->csv);
    while (!csv_put(&e->csv, c)) {
        if (e->csv.len > ENTRY_BYTES_MAX)
            return fail_long(e);
        c = source_next(&e->in);
    }
    return 0;
}

/* Reads the next row that is not empty, and converts it to JSON. */
static ssize_t csv_entry(struct entries *e)
{
    int c;
    while ((c = source_next(&e->in)) >= 0) {
        e->number = e->in.line - (c == '\n');
        if (row_read(e, c) < 0)
            return -1;
        free(e->text);
        if (!*e->cell_doubt)
            e->doubt_number = e->number;
        e->text = csv_task(&e->head, &e->csv, e->cell_doubt, &e->errors);
        e->len = e->text ? strlen(e->text) : 0;
        e->room = e->len;
        if (e->text || e->errors.n)
            return (ssize_t)e->len;
    }
    return -1;
}

/* Returns a warning if an export may not be read as it was meant, or else
 * NULL. */
static const char *doubt_find(const struct csv *head, bool is_told)
{
    if (head->rival && !is_told)
        return "the first row has separators of two kinds, and the first one "
               "counts; to choose, begin the file with a line such as sep=;";
    if (csv_head_is(head))
        return "all columns become vars, also the column function; for a file "
               "of tasks, name no FUNCTION on the command line";
    if (csv_head_has_arguments(head))
        return "all columns become vars, also those named args. or vars.; for "
               "a file of tasks, add a column function instead of FUNCTION";
    if (csv_head_has_options(head))
        return "all columns become vars, also those named like an option; to "
               "set options for each row, add a column function instead of "
               "FUNCTION, and name the other columns vars.NAME";
    if (csv_head_is_like_data(head))
        return "the first row names the columns and is no task, but it looks "
               "like data; if it is, add a row of names above it";
    return NULL;
}

/* Reads the row with the names of the columns, which may follow a line "sep=;".
 * Then it reads the first entry. If a name is wrong, the row of names becomes
 * an entry with errors. */
static ssize_t csv_begin(struct entries *e, int c)
{
    if (row_read(e, c) < 0)
        return -1;
    bool is_told = e->csv.cells == 2 && !strcmp(e->csv.text, "sep=");
    if (is_told && row_read(e, source_next(&e->in)) < 0)
        return -1;
    while (e->csv.len == e->csv.cells) { /* a row of empty cells */
        c = source_next(&e->in);
        if (c < 0 || row_read(e, c) < 0)
            return -1;
    }
    if (!e->is_export && !csv_head_is(&e->csv))
        return fail(e, "neither JSON objects nor CSV: the first row of CSV "
                       "names the columns, and one of them is function; delete "
                       "a title above it; for "
                       "an export, use queue-task FUNCTION --file");
    e->head.is_export = e->is_export;
    e->doubt = e->is_export ? doubt_find(&e->csv, is_told) : NULL;
    bool is_single = e->is_export && !e->csv.separator; /* one column */
    if (is_single)
        e->csv.separator = ',';
    bool fits = !csv_head_read(&e->head, &e->csv, &e->errors);
    e->form = fits ? ENTRIES_CSV : ENTRIES_END;
    ssize_t len = fits ? csv_entry(e) : 0;
    if (len > 0 && is_single && !e->doubt && strpbrk(e->csv.text, ";\t"))
        e->doubt = "the first row names one column, but the next one has a "
                   "semicolon or a tab; if the first row is a title, delete it";
    return len;
}

/* ---- Lists --------------------------------------------------------------------- */

static ssize_t item_refuse(struct entries *e, const char *why)
{
    snprintf(e->errors.at[0].field, sizeof e->errors.at[0].field, "args");
    snprintf(e->errors.at[0].text, sizeof e->errors.at[0].text, "%s", why);
    e->errors.n = 1;
    return 0;
}

/* Replaces the item in e->text by a task that has it as its only argument. */
static ssize_t item_convert(struct entries *e)
{
    if (memchr(e->text, '\0', e->len))
        return item_refuse(e, "has a NUL byte; for find -print0, add --null");
    json_t *task = json_pack("{s:[s%]}", "args", e->text, e->len);
    char *text = json_dumps(task, JSON_COMPACT);
    json_decref(task);
    if (!text)
        return item_refuse(e, "is not UTF-8");
    free(e->text);
    e->text = text;
    e->len = e->room = strlen(text);
    return (ssize_t)e->len;
}

/* Reads the next item that is not empty. A line of blanks counts as empty. */
static ssize_t list_entry(struct entries *e)
{
    bool has_nuls = e->list == LIST_NULS, is_empty = true;
    int c = 0;
    e->in.is_raw = has_nuls;
    while (is_empty && c >= 0) {
        e->len = 0;
        e->number = ++e->count;
        while ((c = source_next(&e->in)) >= 0 && c != (has_nuls ? 0 : '\n')) {
            text_add(e, (char)c);
            is_empty = is_empty && !has_nuls && is_blank(c);
            if (e->len > ENTRY_BYTES_MAX)
                return fail_long(e);
        }
    }
    if (is_empty)
        return -1;
    if (c < 0 && memchr(e->text, '\n', e->len))
        e->doubt = "no NUL ends the last item, and it has a line end; for a "
                   "list of lines, leave out --null";
    return item_convert(e);
}

/* ---------------------------------------------------------------------------- */

static ssize_t entry_read(struct entries *e)
{
    if (e->list)
        return list_entry(e);
    if (e->form == ENTRIES_END)
        return -1;
    if (e->form == ENTRIES_CSV)
        return csv_entry(e);
    int c = blanks_skip(e);
    begin_note(e);
    if (e->form == ENTRIES_NEW && c == '[') {
        e->form = ENTRIES_ARRAY;
        c = blanks_skip(e);
    } else if (e->form == ENTRIES_NEW && c == '{')
        e->form = ENTRIES_JSON;
    if (e->form != ENTRIES_NEW)
        return json_next(e, c);
    return c < 0 ? -1 : csv_begin(e, c);
}

/* Returns a warning if an object of an export looks like a whole task. */
static const char *object_doubt_find(const char *text, size_t len)
{
    json_t *o = json_loadb(text, len, JSON_ALLOW_NUL, NULL);
    bool is_task = json_object_get(o, "function") ||
                   json_object_get(o, "args") || json_object_get(o, "vars");
    json_decref(o);
    return is_task ? "all members become vars, also function, args and vars; "
                     "for a file of tasks, name no FUNCTION on the command line"
                   : NULL;
}

static ssize_t entry_finish(struct entries *e)
{
    if (e->is_export && e->form != ENTRIES_CSV && e->count == 1)
        e->doubt = object_doubt_find(e->text, e->len);
    char *whole =
        entry_complete(e->text, e->len, e->options, e->is_export, &e->errors);
    if (whole) {
        free(e->text);
        e->text = whole;
        e->len = e->room = strlen(whole);
    }
    return (ssize_t)e->len;
}

ssize_t entries_next(struct entries *e)
{
    e->len = 0;
    e->errors.n = 0;
    e->in.most = ENTRY_BYTES_MAX;
    e->in.n_taken = 0;
    ssize_t len = entry_read(e);
    if (e->in.fault[0]) {
        e->number = e->in.line;
        return fail(e, "%s", e->in.fault);
    }
    if (e->fault[0])
        return -1;
    return len > 0 && !e->errors.n ? entry_finish(e) : len;
}
