/* SPDX-License-Identifier: MIT */
#include "csv_task.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <jansson.h>

#include "bounds.h"
#include "cli.h"
#include "task/option_table.h"
#include "text/word_distance.h"

#define DIGITS   "0123456789"
#define NOT_UTF8 "is not UTF-8: save the file as CSV UTF-8"

/* ---- Columns ------------------------------------------------------------------ */

struct csv_column {
    char *name; /* The name as the file has it, or "". It is owned. */
    enum field_form form;
    enum { TO_TASK, TO_ARGS, TO_VARS } to;
    size_t position; /* the index in args */
    const char *key; /* The key in the task or in vars. It points into `own`. */
    char *own;
    /* Its cell is one item of a list: it is a column "limit", or it is in an
     * export, and other columns have the same name. */
    bool is_list;
};

static void fault_add(struct stint_errors *errors, const char *field,
                      const char *text)
{
    if (errors->n == STINT_ERRORS_MAX)
        return;
    snprintf(errors->at[errors->n].field, sizeof errors->at[0].field, "%s",
             field);
    snprintf(errors->at[errors->n].text, sizeof errors->at[0].text, "%s", text);
    errors->n++;
}

static void fault_add_cell(struct stint_errors *errors, size_t cell,
                           const char *text)
{
    char field[40];
    snprintf(field, sizeof field, "column %zu", cell);
    fault_add(errors, field, text);
}

/* Returns the text without blanks at its ends. */
static char *trimmed(const char *text)
{
    text += strspn(text, " \t\n");
    size_t len = strlen(text);
    while (len && strchr(" \t\n", text[len - 1]))
        len--;
    return text_copy(text, len);
}

/* Returns the name as the library writes it: "Start Time" and "start-time"
 * become start_time. What stands behind "vars." stays as it is. */
static char *option_name(const char *cell)
{
    char *name = trimmed(cell);
    for (char *p = name; *p && *p != '.'; p++)
        *p = *p == ' ' || *p == '-'   ? '_'
             : *p >= 'A' && *p <= 'Z' ? (char)(*p - 'A' + 'a')
                                      : *p;
    return name;
}

static const char *unknown_write(char text[static STINT_ERROR_LEN],
                                 const char *name)
{
    struct word_nearest near = {.word = name};
    for (size_t i = 0; i < FIELDS_N; i++)
        word_offer(&near, option_table[i].name, sizeof near.best);
    snprintf(text, STINT_ERROR_LEN,
             "unknown option%s%s; for an argument, write vars.%.40s",
             word_hint(&near), near.best, name);
    return text;
}

/* Reads the name of a column: an option, or args.0 or vars.NAME with an
 * optional :json. Returns what is wrong with it, or NULL. */
static const char *column_read(struct csv_column *col,
                               char why[static STINT_ERROR_LEN])
{
    size_t len = strlen(col->own);
    bool is_arg = !strncmp(col->own, "args.", 5);
    if (!is_arg && strncmp(col->own, "vars.", 5)) {
        col->key = col->own;
        col->is_list = !strcmp(col->own, "limit");
        if (col->is_list)
            col->key = "limits";
        const struct field *option = task_field_find(col->key);
        if (!option)
            return unknown_write(why, col->own);
        col->form = col->is_list ? FORM_TEXT : option->form;
        return NULL;
    }
    if (len > 10 && !strcmp(col->own + len - 5, ":json")) {
        col->own[len - 5] = '\0';
        col->form = FORM_JSON;
    }
    col->key = col->own + 5;
    col->to = is_arg ? TO_ARGS : TO_VARS;
    int64_t position = 0;
    if (is_arg && (!count_parse(col->key, &position) || position < 0 ||
                   position >= CSV_COLUMNS_MAX))
        return "must be args.0 to args.999";
    col->position = (size_t)position;
    return *col->key ? NULL : "must be vars.NAME";
}

/* In an export, every name is that of a var, with an optional :json. Returns
 * what is wrong with it, or NULL. */
static const char *export_column_read(struct csv_column *col)
{
    size_t len = strlen(col->own);
    if (len > 5 && !strcmp(col->own + len - 5, ":json")) {
        col->own[len - 5] = '\0';
        col->form = FORM_JSON;
    }
    col->key = col->own;
    col->to = TO_VARS;
    json_t *name = json_string(col->key);
    const char *why = name ? NULL : NOT_UTF8;
    json_decref(name);
    return why;
}

/* Returns true if both columns set the same thing, or one sets a part of the
 * other. */
static bool columns_clash(const struct csv_column *a,
                          const struct csv_column *b)
{
    static const char *const wholes[] = {"", "args", "vars"};
    if (a->to == b->to)
        return a->to == TO_ARGS ? a->position == b->position
                                : !strcmp(a->key, b->key);
    return (a->to == TO_TASK && !strcmp(a->key, wholes[b->to])) ||
           (b->to == TO_TASK && !strcmp(b->key, wholes[a->to]));
}

static void column_add(struct csv_head *h, const char *text,
                       struct stint_errors *errors)
{
    struct csv_column *col = &h->columns[h->n++];
    col->name = trimmed(text);
    col->own = h->is_export ? trimmed(text) : option_name(text);
    col->key = "";
    if (!*col->name)
        return;
    char sentence[STINT_ERROR_LEN];
    const char *why =
        h->is_export ? export_column_read(col) : column_read(col, sentence);
    for (size_t i = 0; !why && i + 1 < h->n; i++) {
        if (!*h->columns[i].name || !columns_clash(&h->columns[i], col))
            continue;
        if (h->is_export)
            h->columns[i].is_list = col->is_list = true;
        else if (!col->is_list || !h->columns[i].is_list)
            why = "an earlier column sets the same option";
    }
    if (why)
        fault_add(errors, col->name, why);
}

bool csv_head_is(const struct csv *row)
{
    const char *cell = row->text;
    for (size_t i = 0; i < row->cells; i++, cell += strlen(cell) + 1) {
        char *name = option_name(cell);
        bool is_it = !strcmp(name, "function");
        free(name);
        if (is_it)
            return true;
    }
    return false;
}

/* Returns true for an address, a URL, a path, a UUID, a number, a date or a
 * telephone number. */
static bool is_like_data(const char *cell)
{
    const char *at = strchr(cell, '@');
    return (at && at > cell && strchr(at, '.')) || strstr(cell, "://") ||
           (*cell == '/' && cell[1]) ||
           strspn(cell, DIGITS "abcdefABCDEF-") >= 32 ||
           (strpbrk(cell, DIGITS) &&
            !cell[strspn(cell, DIGITS " +-./:,()TZ")] && *cell != 'T' &&
            *cell != 'Z');
}

bool csv_head_is_like_data(const struct csv *row)
{
    const char *cell = row->text;
    for (size_t i = 0; i < row->cells; i++, cell += strlen(cell) + 1)
        if (is_like_data(cell))
            return true;
    return false;
}

bool csv_head_has_arguments(const struct csv *row)
{
    const char *cell = row->text;
    for (size_t i = 0; i < row->cells; i++, cell += strlen(cell) + 1)
        if (!strncmp(cell, "args.", 5) || !strncmp(cell, "vars.", 5))
            return true;
    return false;
}

bool csv_head_has_options(const struct csv *row)
{
    const char *cell = row->text;
    for (size_t i = 0; i < row->cells; i++, cell += strlen(cell) + 1)
        if (!strcmp(cell, "limit") ||
            (task_field_find(cell) && strcmp(cell, "id")))
            return true;
    return false;
}

bool csv_head_has_index(const struct csv_head *h)
{
    return h->n > 1 && !*h->columns[0].name;
}

const char *csv_head_first_name(const struct csv_head *h)
{
    return h->columns[csv_head_has_index(h)].name;
}

int csv_head_read(struct csv_head *h, const struct csv *row,
                  struct stint_errors *errors)
{
    errors->n = 0;
    if (row->fault)
        fault_add_cell(errors, row->fault_cell, row->fault);
    else if (row->cells > CSV_COLUMNS_MAX)
        fault_add_cell(errors, CSV_COLUMNS_MAX + 1, "is one too many");
    if (errors->n)
        return -1;
    const char *cell = row->text;
    h->columns = memory_new(row->cells, sizeof *h->columns);
    for (size_t i = 0; i < row->cells; i++, cell += strlen(cell) + 1)
        column_add(h, cell, errors);
    return errors->n ? -1 : 0;
}

void csv_head_free(struct csv_head *h)
{
    for (size_t i = 0; i < h->n; i++) {
        free(h->columns[i].name);
        free(h->columns[i].own);
    }
    free(h->columns);
    *h = (struct csv_head){0};
}

/* ---- Values -------------------------------------------------------------------- */

static json_t *number_value(const char *text)
{
    int64_t count;
    double number;
    if (count_parse(text, &count))
        return json_integer(count);
    return number_parse(text, &number) ? json_real(number) : json_string(text);
}

/* Returns true for numbers such as 1,5 and -1.000,25. */
static bool has_decimal_comma(const char *text)
{
    text += *text == '-';
    const char *comma = text + strspn(text, DIGITS ".");
    return comma > text && *comma == ',' && comma[1] &&
           !comma[1 + strspn(comma + 1, DIGITS)];
}

/* It also accepts TRUE, which spreadsheets write. */
static json_t *flag_value(const char *text)
{
    if (!strcasecmp(text, "true") || !strcmp(text, "1"))
        return json_true();
    if (!strcasecmp(text, "false") || !strcmp(text, "0"))
        return json_false();
    return json_string(text);
}

/* Fills an empty `doubt` if a key of a limit may have been cut. */
static json_t *list_value(const char *text, bool is_limit,
                          char doubt[static STINT_ERROR_LEN])
{
    static const char between[] = ",; \t\n";
    json_t *list = *text == '[' ? json_loads(text, 0, NULL) : NULL;
    if (list)
        return list;
    list = json_array();
    bool follows_key = false;
    const char *end = text; /* of the item before */
    for (text += strspn(text, between); *text; text += strspn(text, between)) {
        size_t len = item_len(text, between, is_limit);
        bool has_key = is_limit && memchr(text, '/', len);
        if (follows_key && !*doubt && (!has_key || !strchr(",;", *end)))
            snprintf(doubt, STINT_ERROR_LEN,
                     "%.*s is read as a limit of its own; if each cell is one "
                     "limit with its key, name the column limit",
                     (int)(len < 40 ? len : 40), text);
        follows_key = has_key;
        json_t *word = json_stringn(text, len);
        if (!word) {
            json_decref(list);
            return NULL;
        }
        json_array_append_new(list, word);
        end = text += len;
    }
    return list;
}

/* Returns the value of a cell, or NULL and *why. A value that is wrong for its
 * option stays text, so that the library refuses it by name. */
static json_t *cell_value(const struct csv_column *col, const char *cell,
                          char doubt[static STINT_ERROR_LEN],
                          char why[static STINT_ERROR_LEN])
{
    json_error_t error;
    json_t *value = NULL;
    snprintf(why, STINT_ERROR_LEN, NOT_UTF8);
    if ((col->to != TO_TASK || col->is_list) && col->form == FORM_TEXT)
        return json_string(cell); /* Blanks within quotes are meant. */
    char *text = trimmed(cell);
    if ((col->form == FORM_COUNT || col->form == FORM_NUMBER ||
         col->form == FORM_JSON) &&
        has_decimal_comma(text)) {
        snprintf(why, STINT_ERROR_LEN,
                 "has a comma: write a number with a "
                 "decimal point, and with nothing between its thousands");
        free(text);
        return NULL;
    }
    switch (col->form) {
    case FORM_TEXT: value = json_string(text); break;
    case FORM_COUNT:
    case FORM_NUMBER: value = number_value(text); break;
    case FORM_FLAG: value = flag_value(text); break;
    case FORM_LIST:
        value = list_value(text, !strcmp(col->key, "limits"), doubt);
        break;
    case FORM_KEY: /* 1 and 0 are keys, not flags. */
        value = text[0] >= '0' && text[0] <= '9' ? json_string(text)
                                                 : flag_value(text);
        break;
    case FORM_JSON:
        value = json_loads(
            text, JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES,
            &error);
        if (!value)
            snprintf(why, STINT_ERROR_LEN, "is not JSON: %.100s", error.text);
        break;
    }
    free(text);
    return value;
}

static void value_put(json_t *task, const struct csv_column *col, json_t *value)
{
    static const char *const wholes[] = {"", "args", "vars"};
    json_t *to = task;
    if (col->to != TO_TASK && !(to = json_object_get(task, wholes[col->to]))) {
        to = col->to == TO_ARGS ? json_array() : json_object();
        json_object_set_new(task, wholes[col->to], to);
    }
    if (col->is_list) {
        if (!json_object_get(to, col->key))
            json_object_set_new(to, col->key, json_array());
        json_array_append_new(json_object_get(to, col->key), value);
        return;
    }
    if (col->to != TO_ARGS) {
        json_object_set_new(to, col->key, value);
        return;
    }
    /* Earlier arguments that are not set get a filler, so that this one keeps
     * its position. */
    while (json_array_size(to) <= col->position)
        json_array_append_new(to, json_string(""));
    json_array_set_new(to, col->position, value);
}

/* In an export, a cell that is empty or missing is an empty text. A list
 * leaves such cells out. */
static json_t *export_vars(const struct csv_head *h, const json_t *task)
{
    json_t *vars = json_object();
    for (size_t i = 0; i < h->n; i++)
        if (*h->columns[i].name)
            json_object_set_new(vars, h->columns[i].key,
                                h->columns[i].is_list ? json_array()
                                                      : json_string(""));
    json_object_update(vars, json_object_get(task, "vars"));
    return vars;
}

/* Returns true if two neighbouring cells may be the halves of a number. */
static bool has_split_number(const struct csv *row)
{
    const char *cell = row->text;
    for (size_t i = 1; row->separator == ',' && i < row->cells; i++) {
        const char *whole = cell + (*cell == '-');
        cell += strlen(cell) + 1;
        if (*whole && !whole[strspn(whole, DIGITS ".")] && *cell &&
            !cell[strspn(cell, DIGITS)])
            return true;
    }
    return false;
}

/* Returns the likely reason why a row has a cell in a column without a name. */
static const char *nameless_cause(const struct csv_head *h,
                                  const struct csv *row)
{
    size_t n_named = 0;
    for (size_t i = 0; i < h->n; i++)
        n_named += *h->columns[i].name != '\0';
    if (has_split_number(row))
        return "has no name in the first row; if a number has a decimal comma, "
               "write a point, or put it in quotes";
    return n_named == 1 ? "has no name in the first row; if that row is a "
                          "title, delete it"
                        : "has no name in the first row";
}

char *csv_task(const struct csv_head *h, const struct csv *row,
               char doubt[static STINT_ERROR_LEN], struct stint_errors *errors)
{
    char why[STINT_ERROR_LEN];
    const char *cell = row->text;
    json_t *task = json_object();
    errors->n = 0;
    if (row->fault)
        fault_add_cell(errors, row->fault_cell, row->fault);
    for (size_t i = 0; !row->fault && i < row->cells;
         i++, cell += strlen(cell) + 1) {
        if (!*cell || (i == 0 && csv_head_has_index(h)))
            continue;
        if (i >= h->n || !*h->columns[i].name) {
            fault_add_cell(errors, i + 1, nameless_cause(h, row));
            continue;
        }
        json_t *value = cell_value(&h->columns[i], cell, doubt, why);
        if (value)
            value_put(task, &h->columns[i], value);
        else
            fault_add(errors, h->columns[i].name, why);
    }
    if (h->is_export && json_object_size(task)) {
        json_t *vars = export_vars(h, task);
        json_decref(task);
        task = vars;
    }
    char *text = !errors->n && json_object_size(task)
                     ? json_dumps(task, JSON_COMPACT)
                     : NULL;
    json_decref(task);
    return text;
}
