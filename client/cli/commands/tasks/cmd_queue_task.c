/* SPDX-License-Identifier: MIT */
/* stint queue-task: queues one task from the options. queue_file.c queues the
 * tasks of a file. */
#include "commands/schedules.h"
#include "commands/unused.h"
#include "follow.h"
#include "queue_archived.h"
#include "queue_file.h"

#include <jansson.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "input/entry_options.h"
#include "input/typed_time.h"
#include "task/option_table.h"
#include "task_options_help.h"
#include "time/sheet_time.h"

const char cmd_queue_task_usage[] =
    "usage: stint queue-task FUNCTION [options]\n"
    "       stint queue-task [FUNCTION] --file FILE [options]\n"
    "       stint queue-task FUNCTION --lines FILE [--null] [options]\n"
    "       stint queue-task --from-archive FILE "
    "[options]\n" TASK_OPTIONS_HELP "\nHow to queue:\n"
    "  --function NAME       Another way to give the FUNCTION.\n"
    "  --file FILE           Queue the tasks of this file; - is stdin.\n"
    "                        The file holds JSON objects, an array of\n"
    "                        them, or CSV whose first row names the\n"
    "                        options (function, args.0, vars.NAME). With\n"
    "                        a FUNCTION, each row or object is the vars\n"
    "                        of one task. The options above apply to\n"
    "                        all tasks that do not set them. All tasks\n"
    "                        are checked first, and may depend on tasks\n"
    "                        of later lines.\n"
    "  --lines FILE          Queue a task for each line of this file, with "
    "the\n"
    "                        line as its only argument; - is stdin. Empty\n"
    "                        lines are skipped.\n"
    "  --null                With --lines: a NUL byte ends each item, as in\n"
    "                        the output of find -print0.\n"
    "  --from-archive FILE   Queue a new task for each archived task in this\n"
    "                        file; - is stdin. It gets the function,\n"
    "                        arguments, group, limits, tags and context of\n"
    "                        the latest line. Children get no task. Nothing\n"
    "                        is queued if a child's workflow is missing, or\n"
    "                        a task has the handle of a blob or lacks values.\n"
    "  --dry-run             Check the tasks and print them as JSON, but\n"
    "                        queue nothing. The exit status is that of the\n"
    "                        real call, but parents, batches, unique keys,\n"
    "                        limits and durability are not looked up.\n"
    "  --yes                 Queue a file of which Stint has doubts, such as\n"
    "                        one without a header, or with a row of totals.\n"
    "  --replace             Create the task of that id, or change it if it "
    "differs,\n"
    "                        and say which. It also works with --file.\n"
    "  --wait                Wait for the task, and print its result, or else "
    "its\n"
    "                        output. The exit status is 0 only if it is "
    "COMPLETED.\n"
    "  --spool DIR           Keep tasks in this directory while Redis is away. "
    "See\n"
    "                        stint spool --help. Default: STINT_SPOOL, or "
    "none.\n"
    "  --spool-max BYTES     How large the spool may grow. Default: "
    "67108864.\n";

/* ---- One task ---------------------------------------------------------- */

/* Numbers stay text until all options are parsed. A wrong number must not end
 * the command before the library has looked for other faults. */
struct queue_options {
    struct stint_task_options task;
    const char *numbers[FIELDS_N]; /* indexed like option_table */
    struct words lists[FIELDS_N];
    const char *file, *lines, *archived;
    int has_nuls, waits, replaces, dry_run, yes;
    char times[2][TIME_TEXT_LEN]; /* see times_rewrite */
};

static const struct queue_options no_options = {.task =
                                                    STINT_TASK_OPTIONS_INIT};

static void field_fail(struct stint_errors *errors, const char *field,
                       const char *text)
{
    for (size_t i = 0; i < errors->n; i++)
        if (!strcmp(errors->at[i].field, field))
            return;
    if (errors->n == STINT_ERRORS_MAX)
        return;
    snprintf(errors->at[errors->n].field, sizeof errors->at[0].field, "%s",
             field);
    snprintf(errors->at[errors->n].text, sizeof errors->at[0].text, "%s", text);
    errors->n++;
}

static void *member_of(struct queue_options *q, const struct field *d)
{
    return (char *)&q->task + d->public_at;
}

/* Returns the number, or NAN if the text is no number. The library refuses NAN,
 * and names the option. A number that is too small also becomes NAN, because
 * the library might take it for "not given". */
static double number_of(const struct field *d, const char *text)
{
    double number;
    return number_parse(text, &number) && number >= d->min ? number : NAN;
}

/* Does the same for a count, with INT64_MIN in place of NAN. A huge count
 * becomes INT64_MAX, which the library refuses too. */
static int64_t count_of(const struct field *d, const char *text)
{
    double number = number_of(d, text);
    if (isnan(number) || floor(number) < number)
        return INT64_MIN;
    return number < 1e18 ? (int64_t)number : INT64_MAX;
}

static void number_set(void *to, const struct field *d, const char *text)
{
    int64_t n = count_of(d, text);
    if (d->form == FORM_NUMBER)
        *(double *)to = number_of(d, text);
    else if (d->public_size == sizeof(int))
        *(int *)to = n < INT_MIN ? INT_MIN : n > INT_MAX ? INT_MAX : (int)n;
    else
        *(int64_t *)to = n;
}

/* Reports and unsets a text that is not UTF-8, or a mistyped time. The library
 * could not name these faults well. */
static void text_check(const char **text, const struct field *d,
                       struct stint_errors *errors)
{
    struct stint_err why = {0};
    if (!*text)
        return;
    json_t *is_utf8 = json_string(*text);
    if (!is_utf8 || (d->kind == FIELD_TIME && typed_time_check(*text, &why))) {
        field_fail(errors, d->name, is_utf8 ? why.text : "not UTF-8");
        *text = NULL;
    }
    json_decref(is_utf8);
}

/* Writes "a=1" and "b=2" as {"a":1,"b":2}, which the caller frees. A wrong cost
 * becomes null, which the library refuses. */
static char *costs_write(const struct words *words)
{
    json_t *costs = json_object();
    for (size_t i = 0; i < words->n; i++) {
        const char *word = words->at[i], *sign = strrchr(word, '=');
        int64_t n;
        if (!sign || !count_parse(sign + 1, &n) ||
            json_object_setn_new(costs, word, (size_t)(sign - word),
                                 json_integer(n)))
            json_object_set_new(costs, "", json_null());
    }
    char *text = json_dumps(costs, JSON_COMPACT);
    json_decref(costs);
    return text;
}

/* Writes "a,b" and "c" as ["a","b","c"], which the caller frees. Returns NULL
 * if there are no words. */
static char *list_write(const char *name, const struct words *words,
                        struct stint_errors *errors)
{
    if (!words->n)
        return NULL;
    if (!strcmp(name, "costs"))
        return costs_write(words);
    json_t *list = json_array();
    for (size_t i = 0; i < words->n; i++) {
        /* A JSON array can have any key of a limit. */
        json_t *items =
            *words->at[i] == '[' ? json_loads(words->at[i], 0, NULL) : NULL;
        bool is_array = json_array_extend(list, items) == 0;
        json_decref(items);
        for (const char *p = words->at[i]; !is_array; p++) {
            size_t len = item_len(p, ",", !strcmp(name, "limits"));
            json_t *word = json_stringn(p, len);
            if (word)
                json_array_append_new(list, word);
            else
                field_fail(errors, name, "not UTF-8");
            p += len;
            if (!*p)
                break;
        }
    }
    char *text = json_dumps(list, JSON_COMPACT);
    json_decref(list);
    return text;
}

/* Converts times that are written as spreadsheets write them. If --timezone was
 * needed for that and there is no cronline, it is unset, because the library
 * would refuse it. */
static void times_rewrite(struct queue_options *q, struct stint_errors *errors)
{
    static const char *const names[] = {"start_time", "stop_time"};
    const char **texts[] = {&q->task.start_time, &q->task.stop_time};
    const char *zone = q->task.timezone;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        struct stint_err why = {0};
        enum sheet_time kind =
            *texts[i] ? sheet_time_read(*texts[i], zone, q->times[i], &why)
                      : SHEET_TIME_OTHER;
        if (kind == SHEET_TIME_WRONG)
            field_fail(errors, names[i], why.text);
        if (kind != SHEET_TIME_OTHER)
            *texts[i] = kind == SHEET_TIME_WRONG ? NULL : q->times[i];
        if ((kind == SHEET_TIME_LOCAL || kind == SHEET_TIME_WRONG) &&
            !q->task.cronline)
            q->task.timezone = NULL;
    }
}

/* A comma behind a key may be meant as a part of it, or as a separator. */
static void limits_warn(const struct words *given, const char *read)
{
    for (size_t i = 0; i < given->n; i++) {
        const char *slash = strchr(given->at[i], '/');
        const char *comma = slash ? strrchr(slash, ',') : NULL;
        if (*given->at[i] != '[' && comma &&
            (!strchr(comma, '/') || strchr(slash, ' '))) {
            message("warning: --limit has a comma, and is read as %s; to say "
                    "what you mean, repeat --limit, or pass a JSON array",
                    read);
            return;
        }
    }
}

/* Returns the task that the options describe. After NULL, *errors or err tells
 * why. */
static stint_task *options_task(struct queue_options *q,
                                struct stint_errors *errors,
                                struct stint_err *err)
{
    struct stint_errors own = {0};
    char *lists[FIELDS_N] = {0};
    times_rewrite(q, &own);
    for (size_t i = 0; i < FIELDS_N; i++) {
        const struct field *d = &option_table[i];
        void *at = member_of(q, d);
        if (d->form == FORM_LIST || d->kind == FIELD_COSTS)
            *(const char **)at = lists[i] =
                list_write(d->name, &q->lists[i], &own);
        else if (d->form == FORM_TEXT || d->form == FORM_KEY)
            text_check(at, d, &own);
        else if (q->numbers[i])
            number_set(at, d, q->numbers[i]);
    }
    for (size_t i = 0; i < FIELDS_N; i++)
        if (lists[i] && !strcmp(option_table[i].name, "limits"))
            limits_warn(&q->lists[i], lists[i]);
    stint_task *task = stint_task_new(&q->task, errors, err);
    for (size_t i = 0; i < FIELDS_N; i++)
        free(lists[i]);
    for (size_t i = 0; i < own.n; i++)
        field_fail(errors, own.at[i].field, own.at[i].text);
    if (task && own.n) {
        err->code = STINT_INVALID;
        stint_task_free(task);
        task = NULL;
    }
    return task;
}

/* Returns NULL if the text is not UTF-8. A wrong number stays text, which the
 * library refuses by the name of its option. */
static json_t *option_value(const struct field *d, const char *text)
{
    int64_t count;
    double number;
    bool is_number = d->form == FORM_NUMBER || d->form == FORM_COUNT;
    if (is_number && count_parse(text, &count))
        return json_integer(count);
    if (is_number && number_parse(text, &number))
        return json_real(number);
    return d->form == FORM_KEY && !*text ? json_true() : json_string(text);
}

static void option_add(json_t *members, const struct field *d, const char *text,
                       struct stint_errors *errors)
{
    bool is_json = d->form == FORM_JSON || d->form == FORM_LIST;
    json_t *value = is_json
                        ? json_loads(text,
                                     JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL |
                                         JSON_REJECT_DUPLICATES,
                                     NULL)
                        : option_value(d, text);
    bool is_object = d->kind == FIELD_OBJECT || d->kind == FIELD_COSTS;
    if (!is_json && value) {
        member_set(members, d->name, value);
        return;
    }
    if (!is_json)
        field_fail(errors, d->name, "not UTF-8");
    else if (is_object ? !json_is_object(value) : !json_is_array(value))
        field_fail(errors, d->name,
                   is_object ? "must be a JSON object"
                             : "must be a JSON array");
    else
        json_object_set_new(members, d->name, json_string(text));
    json_decref(value);
}

/* Returns the options that were given, as members: see input/entry_options.h. */
static json_t *options_members(struct queue_options *q,
                               struct stint_errors *errors)
{
    json_t *members = json_new_object();
    for (size_t i = 0; i < FIELDS_N; i++) {
        const struct field *d = &option_table[i];
        char *list = list_write(d->name, &q->lists[i], errors);
        const char *text = list ? list : q->numbers[i];
        if (!list && (d->form == FORM_TEXT || d->form == FORM_JSON ||
                      d->form == FORM_KEY))
            text = *(const char **)member_of(q, d);
        if (d->form == FORM_FLAG && *(int *)member_of(q, d) > 0)
            member_set(members, d->name, json_true());
        else if (text)
            option_add(members, d, text, errors);
        free(list);
    }
    return members;
}

/* Prints one task for --dry-run. Its options have been checked. */
static int task_show(struct queue_options *q)
{
    struct stint_errors errors = {0};
    json_t *members = options_members(q, &errors);
    char *text = entry_complete("{}", 2, members, false, &errors);
    json_decref(members);
    if (!text)
        return EXIT_FAILED;
    puts(text);
    free(text);
    fflush(stdout);
    message("this was a dry run: nothing was queued");
    return EXIT_DONE;
}

static void answer_json(const stint_task *task, const char *durability,
                        int spooled, const struct stint_errors *errors)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(stint_task_id(task)));
    json_put(o, "errors", errors_json(errors));
    queued_put(o, task, spooled);
    /* The task has the durability that was asked for. */
    if (durability && !spooled)
        json_put(o, "durability", json_of_text(durability));
    json_print(o);
}

/* Adds the field that Redis has refused to *errors, if err names one. That is
 * an id that is taken, the durability, or a parent. The text "depends_on: …"
 * may stand behind the task's id. */
static void error_field(struct stint_errors *errors,
                        const struct stint_err *err)
{
    const char *at = depends_on_find(err);
    if (err->code == STINT_EXISTS)
        field_fail(errors, "id", err->text[0] ? err->text : "already there");
    else if (at)
        field_fail(errors, "depends_on", at);
    else if (err->code == STINT_INVALID &&
             !strncmp(err->text, "durability: ", 12))
        field_fail(errors, "durability", err->text + 12);
}

/* Prints why the task was not queued, and returns the exit status. */
static int task_refused(const struct common *common,
                        const struct stint_errors *errors,
                        const struct stint_err *err)
{
    if (!errors->n && error_status(err->code) != EXIT_USAGE)
        return error_print(err);
    if (common->json)
        answer_json(NULL, NULL, 0, errors);
    for (size_t i = 0; !common->json && i < errors->n; i++)
        message("%s: %s", errors->at[i].field, errors->at[i].text);
    return errors->n ? EXIT_USAGE : error_print(err);
}

/* Returns the exit status of a dry run, as far as Redis can tell beforehand. */
static int task_foresee(const struct common *common,
                        const struct queue_options *q, const stint_task *task)
{
    int status = EXIT_DONE;
    /* A declaration or a duplicate may have the id of a stored task. */
    if (!q->task.id || q->replaces || q->task.on_duplicate)
        return status;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct stint_errors errors = {0};
    const char *id = stint_task_id(task);
    unsigned char exists = 0;
    int rc = stint_ids_exist(s, stint_task_group(task), &id, 1, &exists, &err);
    stint_close(s);
    if (rc && common->spool && error_status(err.code) == EXIT_REDIS)
        return EXIT_DONE;
    if (!rc && exists)
        field_fail(&errors, "id", "already there");
    return rc || exists ? task_refused(common, &errors, &err) : EXIT_DONE;
}

/* With waits_in, the name of the task's group, it also waits for the task. */
static int task_queue(const struct common *common, const stint_task *task,
                      const char *durability, const char *waits_in)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct stint_errors errors = {0};
    stint_task *const one[] = {(stint_task *)(uintptr_t)task};
    size_t done = 0, bad = 0;
    int rc = stint_queue_tasks(s, one, 1, &done, &bad, NULL, NULL, &err);
    if (rc >= 0) {
        if (stint_task_duplicate(task) && !common->json)
            message("task %s has the unique key, and was %s",
                    stint_task_id(task), stint_task_duplicate(task));
        /* The warning costs a call, so only a person at a terminal gets it. */
        if (!rc && isatty(STDERR_FILENO))
            unused_group_warn(s, stint_task_group(task), 1);
        if (waits_in)
            status = follow_result(s, common, waits_in, stint_task_id(task));
        else if (common->json)
            answer_json(task, durability, rc, &errors);
        else
            queued_print(task);
        if (rc)
            message("Redis is away: the task waits in %s", common->spool);
    } else {
        error_field(&errors, &err);
        status = task_refused(common, &errors, &err);
        if (err.code == STINT_UNKNOWN && strncmp(err.text, "queued", 6))
            message("to be sure, queue it again with --id %s",
                    stint_task_id(task));
    }
    stint_close(s);
    return status;
}

/* Returns TRACEPARENT if it is a valid trace context, or else NULL. A stray
 * value in the environment must not get the task refused. */
static const char *trace_default(void)
{
    const char *text = getenv("TRACEPARENT");
    if (text == NULL || strlen(text) != 55 || strncmp(text, "00-", 3) != 0 ||
        text[35] != '-' || text[52] != '-' ||
        strspn(text, "0123456789abcdef-") != 55 ||
        strspn(text + 3, "0") >= 32 || strspn(text + 36, "0") >= 16)
        return NULL;
    return strspn(text + 3, "0123456789abcdef") == 32 &&
                   strspn(text + 36, "0123456789abcdef") == 16
               ? text
               : NULL;
}

/* Adds an error of the form "FIELD: why it cannot be declared" to *errors. */
static void obstacle_field(struct stint_errors *errors,
                           const struct stint_err *err)
{
    char field[16], text[100];
    if (sscanf(err->text, "%15[a-z_]: %99[^\n]", field, text) == 2)
        field_fail(errors, field, text);
}

static int task_run(const struct common *common, struct queue_options *q)
{
    struct stint_err err = {0};
    struct stint_errors errors = {0};
    /* A trace would make each declaration differ. */
    if (!q->task.traceparent && !q->replaces)
        q->task.traceparent = trace_default();
    const char *durability = q->task.durability;
    stint_task *task = options_task(q, &errors, &err);
    if (!task || (q->replaces && stint_task_declare(task, &err))) {
        if (task)
            obstacle_field(&errors, &err);
        stint_task_free(task);
        return task_refused(common, &errors, &err);
    }
    const char *group = q->task.group_name ? q->task.group_name : "main";
    int status = q->dry_run ? task_foresee(common, q, task)
                            : task_queue(common, task, durability,
                                         q->waits ? group : NULL);
    if (q->dry_run && !status)
        status = task_show(q);
    stint_task_free(task);
    return status;
}

/* ---- The command ------------------------------------------------------- */

/* queue_file.c adds the batch itself, because a callback must not join it. */
static int file_run(const struct common *common, struct queue_options *q)
{
    struct stint_errors errors = {0};
    struct stint_err err = {.code = STINT_INVALID};
    struct queue_file f = {.path = q->file,
                           .batch = q->task.batch,
                           .is_export = q->task.function && !q->lines,
                           .list = q->has_nuls ? LIST_NULS
                                   : q->lines  ? LIST_LINES
                                               : LIST_NONE,
                           .replaces = q->replaces,
                           .dry_run = q->dry_run,
                           .yes = q->yes};
    q->task.batch = NULL;
    f.options = options_members(q, &errors);
    int status = errors.n      ? task_refused(common, &errors, &err)
                 : q->archived ? queue_archived_run(common, &f)
                               : queue_file_run(common, &f);
    json_decref(f.options);
    return status;
}

static bool batch_is_valid(const char *name)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    o.function = "f";
    o.batch = name;
    stint_task *task = stint_task_new(&o, NULL, NULL);
    bool is_valid = task != NULL;
    stint_task_free(task);
    return is_valid;
}

/* Says where the parser of the command line puts the i-th option of a task. */
static struct option_row task_row(struct queue_options *q, size_t i)
{
    const struct field *d = &option_table[i];
    switch (d->kind == FIELD_COSTS ? FORM_LIST : d->form) {
    case FORM_LIST:
        return (struct option_row){d->flag, OPTION_WORDS, &q->lists[i]};
    case FORM_NUMBER:
    case FORM_COUNT:
        return (struct option_row){d->flag, OPTION_TEXT, &q->numbers[i]};
    case FORM_FLAG:
        return (struct option_row){d->flag, OPTION_FLAG, member_of(q, d)};
    case FORM_KEY:
        return (struct option_row){d->flag, OPTION_MAYBE, member_of(q, d)};
    default: return (struct option_row){d->flag, OPTION_TEXT, member_of(q, d)};
    }
}

int cmd_queue_task_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct queue_options q;
    memcpy(&q, &no_options, sizeof q);
    const struct option_row own[] = {
        {"function", OPTION_WORDS, &common.words},
        {"replace", OPTION_FLAG, &q.replaces},
        {"dry-run", OPTION_FLAG, &q.dry_run},
        {"yes", OPTION_FLAG, &q.yes},
        {"wait", OPTION_FLAG, &q.waits},
        {"spool", OPTION_TEXT, &common.spool},
        {"spool-max", OPTION_COUNT, &common.spool_max},
        {"file", OPTION_TEXT, &q.file},
        {"lines", OPTION_TEXT, &q.lines},
        {"null", OPTION_FLAG, &q.has_nuls},
        {"from-archive", OPTION_TEXT, &q.archived},
    };
    struct option_row rows[FIELDS_N + sizeof own / sizeof *own];
    size_t n = 0;
    for (size_t i = 0; i < FIELDS_N; i++)
        if (option_table[i].flag)
            rows[n++] = task_row(&q, i);
    for (size_t i = 0; i < sizeof own / sizeof *own; i++)
        rows[n++] = own[i];
    int status = options_parse(c, rows, n, &common, argc, argv);
    if (status < 0 && q.has_nuls && !q.lines)
        status =
            usage_fail(c, "--null goes with --lines FILE, where - is stdin");
    if (status < 0 && common.words.n > 1)
        status = usage_fail(c, "unexpected word %s", common.words.at[1]);
    if (common.words.n)
        q.task.function = common.words.at[0];
    if (status < 0 && q.archived &&
        (q.file || q.task.function || q.task.id || q.waits || q.replaces))
        status = usage_fail(c, "--from-archive goes with none of FUNCTION, "
                               "--file, --id, --wait and --replace");
    if (status < 0 && q.lines && !q.task.function)
        status = usage_fail(c, "--lines needs a FUNCTION");
    if (status < 0 && q.lines &&
        (q.file || q.task.args || q.task.id || q.waits || q.replaces))
        status = usage_fail(c, "--lines goes with none of --file, --args, "
                               "--id, --wait and --replace");
    if (q.archived || q.lines)
        q.file = q.archived ? q.archived : q.lines;
    if (status < 0 && q.waits && (q.file || common.spool))
        status = usage_fail(c, "--wait goes with neither --file nor --spool");
    if (status < 0 && q.file && q.task.id)
        status =
            usage_fail(c, "--id names one task, and does not go with --file");
    if (status < 0 && q.file && q.task.batch && !batch_is_valid(q.task.batch))
        status = usage_fail(c, "--batch: must be 1 to 64 of A-Za-z0-9_.:-");
    if (status < 0 && common.spool_max < 0)
        status = usage_fail(c, "--spool-max must not be negative");
    if (status < 0 && q.replaces && common.spool)
        status = usage_fail(c, "--replace does not go with --spool");
    if (!q.waits && !q.replaces)
        common_spool(&common);
    if (status < 0)
        status = q.file ? file_run(&common, &q) : task_run(&common, &q);
    for (size_t i = 0; i < FIELDS_N; i++)
        words_free(&q.lists[i]);
    words_free(&common.words);
    return status;
}
