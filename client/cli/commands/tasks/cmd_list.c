/* SPDX-License-Identifier: MIT */
/* stint list: prints a line for each task. */
#include "input/filter.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "text/last_line.h"

const char cmd_list_usage[] =
    "usage: stint list [options]\n"
    "\n"
    "Lists the tasks that fit all filters.\n"
    "\n" FILTER_USAGE
    "  --limit N         Print at most N tasks, or all with 0. Default:\n"
    "                    100 on a terminal and with --page, and otherwise "
    "all.\n"
    "  --page            Print one page, which may be empty, and the cursor\n"
    "                    of the next. The cursor goes to stderr, or with\n"
    "                    --json into a last line {\"cursor\": ...}, where\n"
    "                    null means the end.\n"
    "  --cursor C        Begin at this cursor.\n"
    "  --output          With --json: add each task's result and output, as\n"
    "                    task-status --output does.\n"
    "\n"
    "A line has the id, status, function and group of a task, the time of\n"
    "its next or else its last run, its label, and the last line of its\n"
    "error. Group by group, running tasks come first, then assigned ones,\n"
    "then queued ones by priority and time. Finished tasks of all groups\n"
    "follow, newest first.\n";

/* A long list is printed in tables of this many rows. */
enum { ROWS_AT_ONCE = 100, PAGE = 100 };

struct showing {
    bool json;
    stint *reader;        /* with --output, and otherwise NULL */
    struct stint_err err; /* why an output could not be read */
    size_t n;
    size_t left; /* how many more tasks the limit allows */
    struct table table;
};

/* A search does not bring outputs, so this reads the task again. It leaves out a
 * task that has been deleted meanwhile. */
static int output_show(struct showing *l, const struct stint_status *found)
{
    struct stint_err err = {0};
    struct stint_status *t = stint_task_status(
        l->reader, found->group_name, found->id, STINT_WITH_OUTPUT, &err);
    if (t)
        json_print(
            task_json(t, &(struct task_json){.flags = STINT_WITH_OUTPUT}));
    else if (err.code != STINT_NOT_FOUND)
        l->err = err;
    stint_status_free(t);
    return l->err.code || ferror(stdout);
}

static int row_show(const struct stint_status *t, void *arg)
{
    struct showing *l = arg;
    l->left--;
    if (l->reader)
        return output_show(l, t);
    if (l->json) {
        json_print(task_json(t, &(struct task_json){.flags = TASK_JSON_ERROR}));
        return ferror(stdout);
    }
    char text[TIME_TEXT_LEN];
    /* The time of the next run, or of the last one if the task has ended. */
    bool waits =
        strcmp(t->status, "QUEUED") == 0 || strcmp(t->status, "ASSIGNED") == 0;
    int64_t ms = waits ? t->next_run_time_ms : t->last_run_time_ms;
    bool named =
        t->task_name && *t->task_name && strcmp(t->task_name, t->function);
    table_add(&l->table, t->id);
    table_add_word(&l->table, t->status);
    table_add(&l->table, t->function);
    table_add(&l->table, t->group_name);
    table_add(&l->table, ms ? time_text_write(ms, text) : NULL);
    char error[300], note[STINT_NAME_LEN + sizeof error + 2];
    last_line(error, sizeof error, t->error);
    snprintf(note, sizeof note, "%.*s%s%s", STINT_NAME_LEN,
             named ? t->task_name : "", named && *error ? ": " : "", error);
    table_add_cell(&l->table, note, PAINT_NONE);
    if (++l->n % ROWS_AT_ONCE == 0)
        table_print(&l->table);
    return ferror(stdout);
}

/* Prints where the next page begins. `cursor` is NULL after the last page. */
static void cursor_print(const struct common *common, const char *cursor)
{
    if (common->json) {
        json_t *o = json_new_object();
        json_put(o, "cursor", json_of_text(cursor));
        json_print(o);
    } else if (cursor) {
        message("the next page: --cursor %s", cursor);
    }
}

/* Reads page by page, so that each call is bounded. If groups of a cluster are
 * away, one message at the end says so. */
static int list_show(struct common *common, struct stint_search_options *o,
                     bool one_page, bool is_cut, bool with_output)
{
    static const size_t widths[] = {36, 9, 16, 8, 0, 0};
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct showing show = {.json = common->json,
                           .reader = with_output ? s : NULL,
                           .left = o->limit};
    struct stint_err missing = {0};
    char *cursor = NULL, *next = NULL;
    int failed;
    show.table.colour = colour_on(common);
    table_widths(&show.table, widths, sizeof widths / sizeof *widths);
    do {
        struct stint_err err = {0};
        o->limit = show.left;
        failed = stint_search(s, o, row_show, &show, &next, NULL, &err);
        if (failed && !missing.code)
            missing = err;
        free(cursor);
        o->cursor = cursor = next;
    } while (cursor && !one_page && show.left && !show.err.code &&
             !ferror(stdout));
    if (show.err.code)
        missing = show.err;
    table_print(&show.table);
    table_free(&show.table);
    if (missing.code && !ferror(stdout))
        status = error_print(&missing);
    else if (one_page && !ferror(stdout))
        cursor_print(common, cursor);
    else if (is_cut && cursor)
        message("these are the first %d tasks: --limit 0 shows all", PAGE);
    free(cursor);
    stint_close(s);
    return status;
}

int cmd_list_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct stint_search_options o = STINT_SEARCH_OPTIONS_INIT;
    int64_t limit = INT64_MIN; /* not given */
    int page = 0, output = 0;
    struct option_row rows[FILTER_ROWS + 4] = {
        {"limit", OPTION_COUNT, &limit},
        {"page", OPTION_FLAG, &page},
        {"cursor", OPTION_TEXT, &o.cursor},
        {"output", OPTION_FLAG, &output},
    };
    int status = options_parse(c, rows, 4 + filter_rows(rows + 4, &o), &common,
                               argc, argv);
    if (status < 0 && common.words.n)
        status = usage_fail(c, "unexpected word %s", common.words.at[0]);
    /* Only a terminal gets one page by default, and a message says so. */
    bool is_cut = limit == INT64_MIN && (page || isatty(STDOUT_FILENO));
    if (limit == INT64_MIN)
        limit = is_cut ? PAGE : 0;
    if (status < 0 && limit < 0)
        status = usage_fail(c, "--limit: must be 0 or more");
    if (status < 0 && page && limit == 0)
        status = usage_fail(c, "--page needs a --limit other than 0");
    if (status < 0 && output && !common.json)
        status = usage_fail(c, "--output needs --json");
    if (status < 0 && filter_find_empty(&o))
        status = usage_fail(c, "--%s has no value, and would match every task",
                            filter_find_empty(&o));
    o.limit = limit ? (size_t)limit : SIZE_MAX;
    if (status < 0)
        status = list_show(&common, &o, page, is_cut, output);
    words_free(&common.words);
    return status;
}
