/* SPDX-License-Identifier: MIT */
#include "doubts.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli.h"

enum { DOUBTS_SHOWN = 10 };

/* `line` is 0 for a doubt about the whole file. */
__attribute__((format(printf, 3, 4))) static void
doubt_add(struct doubts *d, size_t line, const char *format, ...)
{
    char text[512];
    va_list ap;
    if (d->n++ >= DOUBTS_SHOWN || d->yes)
        return;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    if (line)
        message("%s:%zu: %s", d->name, line, text);
    else
        message("%s: %s", d->name, text);
}

static bool is_number(const char *cell)
{
    return !cell[strspn(cell, "0123456789.,+- ")] &&
           strpbrk(cell, "0123456789");
}

static bool is_total(const char *cell)
{
    static const char *const words[] = {
        "total", "totals", "total:", "subtotal", "grand total", "sum"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (!strcasecmp(cell, words[i]))
            return true;
    return false;
}

void doubts_see_row(struct doubts *d, const struct entries *in)
{
    if (in->form != ENTRIES_CSV)
        return;
    const char *cell = in->csv.text;
    d->has_single_cell |= in->csv.cells == 1;
    uint64_t numbers = 0, words = 0;
    bool is_first_word = true; /* Empty cells may stand before "Total". */
    for (size_t i = 0; i < in->csv.cells && i < 64;
         i++, cell += strlen(cell) + 1) {
        /* In a file of tasks, "sum" may be a function. */
        if (is_first_word && is_total(cell) && (in->is_export || *cell < 'a'))
            doubt_add(d, in->number, "the row \"%s\" would become a task, too",
                      cell);
        is_first_word = is_first_word && !*cell;
        if (*cell)
            *(is_number(cell) ? &numbers : &words) |= UINT64_C(1) << i;
    }
    if (in->is_export && d->rows++ == 0) {
        d->first_line = in->number;
        d->first_numbers = numbers;
        d->first_words = words;
        d->later_numbers = UINT64_MAX;
    } else {
        d->later_numbers &= numbers;
    }
}

/* An option such as --limit 'api/{customer}' looks as if each row filled it in. */
static void options_see(struct doubts *d, json_t *options, size_t tasks)
{
    const char *name;
    json_t *value;
    json_object_foreach (options, name, value) {
        const char *text = json_string_value(value);
        if (!text || !strcmp(name, "args") || !strcmp(name, "vars") ||
            !strcmp(name, "context"))
            continue;
        if (strchr(text, '{') && strchr(text, '}'))
            doubt_add(
                d, 0,
                "%s: all tasks get %s as it is written; to give "
                "each its own, use the columns function, %s and vars.NAME",
                name, text, name);
        else if (!strcmp(name, "unique") && *text == '"' && tasks > 1)
            doubt_add(d, 0,
                      "unique: all tasks get the key %s, so only one of them "
                      "would be queued",
                      text);
    }
}

/* Returns true if an export may as well be a list of names. Some of these may
 * have commas, and so look like rows of a table. */
static bool may_be_list(const struct doubts *d, const struct entries *in)
{
    const char *suffix = strrchr(d->name, '.');
    if (suffix && (!strcasecmp(suffix, ".csv") || !strcasecmp(suffix, ".tsv")))
        return false;
    return in->head.is_export && (in->head.n == 1 || d->has_single_cell);
}

void doubts_see_file(struct doubts *d, const struct entries *in, size_t tasks)
{
    if (may_be_list(d, in))
        doubt_add(
            d, 0,
            "a row has one column, as in a list, but the first row would name "
            "the columns and be no task; to queue a task for each line, use "
            "--lines instead of --file");
    if (in->doubt)
        doubt_add(d, 0, "%s", in->doubt);
    if (*in->cell_doubt)
        doubt_add(d, in->doubt_number, "%s", in->cell_doubt);
    if (d->rows > 2 && d->later_numbers & d->first_words &&
        !(d->later_numbers & d->first_numbers))
        doubt_add(d, d->first_line,
                  "this row has words where all others have numbers, "
                  "as a row of units does, and would become a task, too");
    options_see(d, in->options, tasks);
}

int doubts_judge(const struct doubts *d, bool is_dry_run)
{
    if (d->n == 0 || d->yes)
        return EXIT_DONE;
    message("%s: %s; if the file is meant like this, pass --yes", d->name,
            is_dry_run ? "Stint would refuse the file" : "nothing was queued");
    return EXIT_USAGE;
}
