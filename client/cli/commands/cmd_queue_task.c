/* SPDX-License-Identifier: MIT */
/* stint queue-task: one task from options. queue_file.c does the files. */
#include "follow.h"
#include "queue_file.h"

#include <jansson.h>
#include <limits.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

const char cmd_queue_task_usage[] =
    "usage: stint queue-task FUNCTION [options]\n"
    "       stint queue-task --file FILE [options]\n\n"
    "  --args JSON           array of positional arguments ([])\n"
    "  --vars JSON           object of named arguments ({})\n"
    "  --id ID               the task's id (made)\n"
    "  --replace             create the task of that id, or change it if it\n"
    "                        differs, and say which; also with --file\n"
    "  --task-name NAME      a label (the function)\n"
    "  --group-name G        the group (main)\n"
    "  --start-time T        not before: now, +45s, -60s, +2h, RFC 3339 or\n"
    "                        seconds since the epoch (now)\n"
    "  --stop-time T         not after (none)\n"
    "  --timeout S           wall time of a run (60)\n"
    "  --repeats N           successful runs wanted; 0: without end (1)\n"
    "  --period S            from one start to the next (60)\n"
    "  --prevent-drift       keep to the grid of the start time\n"
    "  --cronline EXPR       when to run, instead of the period; see stint\n"
    "                        cron --help. Repeats without end then\n"
    "  --timezone Z          of the cronline, an IANA name (UTC)\n"
    "  --retry-failed N      failures in a row tried again; -1: always (0)\n"
    "  --retry-delay S       before a retry (the period)\n"
    "  --retry-backoff X     factor for each further retry (1)\n"
    "  --retry-max-delay S   longest delay that the factor makes (3600)\n"
    "  --missed one|all|none how many of the runs that a cronline has missed\n"
    "                        are made up for (one)\n"
    "  --on-failure next|end what if a run of a series fails for good: its\n"
    "                        next run comes all the same, or the series ends\n"
    "                        (next with a cronline, else end)\n"
    "  --max-crashes N       runs lost with their worker, then it has FAILED;\n"
    "                        -1: tried always (3)\n"
    "  --depends-on ID,...   run after these tasks; again for more. GROUP/ID\n"
    "                        for one of another group\n"
    "  --batch B             add it to this batch; also with --file\n"
    "  --after-batch B       run when this batch is closed, and its tasks\n"
    "                        have ended\n"
    "  --on-dependency fail|run\n"
    "                        what if one of them is not COMPLETED: fail, or\n"
    "                        run all the same (fail)\n"
    "  --unique [KEY]        not while another task has that key (function,\n"
    "                        args and vars)\n"
    "  --unique-for S        it has the key for so long, whether it has ended\n"
    "                        or not (until it has ended)\n"
    "  --on-duplicate keep|refuse|replace\n"
    "                        if another task has the key: print its id, fail,\n"
    "                        or give it the arguments and times of this one\n"
    "                        (keep)\n"
    "  --broadcast           a run on every live worker of the group\n"
    "  --immediate           ahead of all due tasks of its priority\n"
    "  --priority N          -100 to 100, higher first (0)\n"
    "  --disabled            do not run until enabled\n"
    "  --result-ttl S        keep the ended task so long (1 day; failures 14)\n"
    "  --discard-results     keep no results\n"
    "  --traceparent T       W3C Trace Context of who queues it (TRACEPARENT)\n"
    "  --durability 1|2|3|replicas=N\n"
    "                        answer when it is as safe as that: 1, 2 (on\n"
    "                        Redis's disk), 3 (and on a replica) or\n"
    "                        replicas=N; refused where Redis cannot (1)\n"
    "  --sync-output S       show the output every S seconds while it runs;\n"
    "                        0: at the end only (0)\n"
    "  --tag T               a word to find it by; again for more\n"
    "  --limit NAME[/KEY]    wait until this limit has room, see stint limit\n"
    "                        --help; up to three\n"
    "  --wait                print its result, or else its output, when it\n"
    "                        has ended; exit status 0 only if COMPLETED\n"
    "  --spool DIR           where tasks go, on disk, while Redis is away; "
    "see\n"
    "                        stint spool --help. Else STINT_SPOOL (none)\n"
    "  --spool-max BYTES     how large it may grow (67108864)\n"
    "  --file FILE           queue the tasks of this file (-: stdin): JSON\n"
    "                        objects, an array of them, or CSV whose first "
    "row\n"
    "                        names the options (function, args.0, vars.NAME).\n"
    "                        All are checked first. Tasks may depend on those\n"
    "                        of later lines\n";

/* ---- One task ---------------------------------------------------------- */

/* Numbers stay text until all options are there: a wrong one must not end the
 * command before the library has looked for other faults. */
struct queue_options {
    struct stint_task_options task;
    const char *timeout, *repeats, *period, *retry_failed, *retry_delay;
    const char *retry_backoff, *retry_max_delay, *priority, *result_ttl;
    const char *max_crashes, *sync_output, *unique_for;
    struct words depends_on, tags, limits;
    const char *file;
    int waits, replaces;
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

/* What is no number becomes NAN, which the library refuses by the option's
 * name. */
static void number_set(double *to, const char *text)
{
    if (text && !number_parse(text, to))
        *to = NAN;
}

/* The same with INT64_MIN. Above INT64_MAX is INT64_MAX: too much as well. */
static void count_set(int64_t *to, const char *text)
{
    double number;
    if (!text || count_parse(text, to))
        return;
    *to = INT64_MIN;
    if (!number_parse(text, &number) || number < -1e18 ||
        floor(number) < number)
        return;
    *to = number < 1e18 ? (int64_t)number : INT64_MAX;
}

static void numbers_set(struct queue_options *q)
{
    struct stint_task_options *o = &q->task;
    int64_t priority = o->priority;
    number_set(&o->timeout_s, q->timeout);
    count_set(&o->repeats, q->repeats);
    number_set(&o->period_s, q->period);
    count_set(&o->retry_failed, q->retry_failed);
    number_set(&o->retry_delay_s, q->retry_delay);
    number_set(&o->retry_backoff, q->retry_backoff);
    number_set(&o->retry_max_delay_s, q->retry_max_delay);
    count_set(&priority, q->priority);
    number_set(&o->result_ttl_s, q->result_ttl);
    count_set(&o->max_crashes, q->max_crashes);
    number_set(&o->sync_output_s, q->sync_output);
    number_set(&o->unique_for_s, q->unique_for);
    o->priority = priority < INT_MIN   ? INT_MIN
                  : priority > INT_MAX ? INT_MAX
                                       : (int)priority;
    /* To the library -1 means "not given" here. */
    if (q->repeats && o->repeats == -1)
        o->repeats = INT64_MIN;
    if (q->retry_delay && o->retry_delay_s < 0)
        o->retry_delay_s = NAN;
}

/* Takes out what the library could not name as the fault that it is. */
static void texts_check(struct stint_task_options *o,
                        struct stint_errors *errors)
{
    const struct {
        const char *name, **text;
        bool is_time;
    } rows[] = {{"function", &o->function, false},
                {"id", &o->id, false},
                {"task_name", &o->task_name, false},
                {"group_name", &o->group_name, false},
                {"start_time", &o->start_time, true},
                {"stop_time", &o->stop_time, true},
                {"cronline", &o->cronline, false},
                {"timezone", &o->timezone, false},
                {"on_dependency", &o->on_dependency, false},
                {"durability", &o->durability, false},
                {"traceparent", &o->traceparent, false},
                {"missed", &o->missed, false},
                {"on_failure", &o->on_failure, false},
                {"unique", &o->unique, false},
                {"on_duplicate", &o->on_duplicate, false}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct stint_err why = {0};
        const char *text = *rows[i].text;
        json_t *is_utf8 = text ? json_string(text) : NULL;
        if (text && !is_utf8)
            field_fail(errors, rows[i].name, "not UTF-8");
        else if (text && rows[i].is_time && stint_time_check(text, &why))
            field_fail(errors, rows[i].name, why.text);
        else
            text = NULL;
        if (text)
            *rows[i].text = NULL;
        json_decref(is_utf8);
    }
}

/* "a,b" and "c" become ["a","b","c"]: free() it. NULL: no words. */
static char *list_write(const char *name, const struct words *words,
                        struct stint_errors *errors)
{
    if (!words->n)
        return NULL;
    json_t *list = json_array();
    for (size_t i = 0; i < words->n; i++)
        for (const char *p = words->at[i];; p++) {
            size_t len = strcspn(p, ",");
            json_t *word = json_stringn(p, len);
            if (word)
                json_array_append_new(list, word);
            else
                field_fail(errors, name, "not UTF-8");
            p += len;
            if (!*p)
                break;
        }
    char *text = json_dumps(list, JSON_COMPACT);
    json_decref(list);
    return text;
}

/* The task of the options; NULL: *errors or err tell why. */
static stint_task *options_task(struct queue_options *q,
                                struct stint_errors *errors,
                                struct stint_err *err)
{
    struct stint_errors own = {0};
    char *depends_on = list_write("depends_on", &q->depends_on, &own);
    char *tags = list_write("tags", &q->tags, &own);
    char *limits = list_write("limits", &q->limits, &own);
    q->task.depends_on = depends_on;
    q->task.tags = tags;
    q->task.limits = limits;
    numbers_set(q);
    texts_check(&q->task, &own);
    stint_task *task = stint_task_new(&q->task, errors, err);
    free(depends_on);
    free(tags);
    free(limits);
    for (size_t i = 0; i < own.n; i++)
        field_fail(errors, own.at[i].field, own.at[i].text);
    if (task && own.n) {
        err->code = STINT_INVALID;
        stint_task_free(task);
        task = NULL;
    }
    return task;
}

static void answer_json(const stint_task *task, const char *durability,
                        int spooled, const struct stint_errors *errors)
{
    json_t *o = json_new_object();
    json_put(o, "id", json_of_text(stint_task_id(task)));
    json_put(o, "errors", errors_json(errors));
    queued_put(o, task, spooled);
    if (durability && !spooled) /* that was asked for, and is reached */
        json_put(o, "durability", json_of_text(durability));
    json_print(o);
}

/* The field that Redis refused, if err tells: an id that is there, or what a
 * task depends on ("depends_on: …", also behind the task's id). */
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

/* Refused, or not possible at all. */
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

/* waits_in: the group of the task; NULL: do not wait. */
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

/* The caller's trace, if it is one: what is in the environment by chance must
 * not get a task refused. */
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

/* "FIELD: why it cannot be declared". */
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
    if (common->words.n)
        q->task.function = common->words.at[0];
    if (!q->task.traceparent && !q->replaces) /* it would differ each time */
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
    int status = task_queue(common, task, durability, q->waits ? group : NULL);
    stint_task_free(task);
    return status;
}

/* ---- The command ------------------------------------------------------- */

/* With --file the tasks say everything themselves, but for their batch. */
static bool has_task_option(const struct queue_options *q)
{
    struct queue_options none;
    memcpy(&none, &no_options, sizeof none);
    none.file = q->file;
    none.replaces = q->replaces;
    none.task.batch = q->task.batch;
    return memcmp(&none, q, sizeof none) != 0;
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

int cmd_queue_task_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct queue_options q;
    memcpy(&q, &no_options, sizeof q);
    const struct option_row rows[] = {
        {"args", OPTION_TEXT, &q.task.args},
        {"vars", OPTION_TEXT, &q.task.vars},
        {"id", OPTION_TEXT, &q.task.id},
        {"task-name", OPTION_TEXT, &q.task.task_name},
        {"group-name", OPTION_TEXT, &q.task.group_name},
        {"start-time", OPTION_TEXT, &q.task.start_time},
        {"stop-time", OPTION_TEXT, &q.task.stop_time},
        {"timeout", OPTION_TEXT, &q.timeout},
        {"repeats", OPTION_TEXT, &q.repeats},
        {"period", OPTION_TEXT, &q.period},
        {"prevent-drift", OPTION_FLAG, &q.task.prevent_drift},
        {"retry-failed", OPTION_TEXT, &q.retry_failed},
        {"retry-delay", OPTION_TEXT, &q.retry_delay},
        {"retry-backoff", OPTION_TEXT, &q.retry_backoff},
        {"retry-max-delay", OPTION_TEXT, &q.retry_max_delay},
        {"immediate", OPTION_FLAG, &q.task.immediate},
        {"priority", OPTION_TEXT, &q.priority},
        {"disabled", OPTION_FLAG, &q.task.disabled},
        {"result-ttl", OPTION_TEXT, &q.result_ttl},
        {"discard-results", OPTION_FLAG, &q.task.discard_results},
        {"cronline", OPTION_TEXT, &q.task.cronline},
        {"timezone", OPTION_TEXT, &q.task.timezone},
        {"max-crashes", OPTION_TEXT, &q.max_crashes},
        {"depends-on", OPTION_WORDS, &q.depends_on},
        {"tag", OPTION_WORDS, &q.tags},
        {"limit", OPTION_WORDS, &q.limits},
        {"batch", OPTION_TEXT, &q.task.batch},
        {"after-batch", OPTION_TEXT, &q.task.after_batch},
        {"on-dependency", OPTION_TEXT, &q.task.on_dependency},
        {"broadcast", OPTION_FLAG, &q.task.broadcast},
        {"sync-output", OPTION_TEXT, &q.sync_output},
        {"durability", OPTION_TEXT, &q.task.durability},
        {"traceparent", OPTION_TEXT, &q.task.traceparent},
        {"missed", OPTION_TEXT, &q.task.missed},
        {"on-failure", OPTION_TEXT, &q.task.on_failure},
        {"unique", OPTION_MAYBE, &q.task.unique},
        {"unique-for", OPTION_TEXT, &q.unique_for},
        {"on-duplicate", OPTION_TEXT, &q.task.on_duplicate},
        {"replace", OPTION_FLAG, &q.replaces},
        {"wait", OPTION_FLAG, &q.waits},
        {"spool", OPTION_TEXT, &common.spool},
        {"spool-max", OPTION_COUNT, &common.spool_max},
        {"file", OPTION_TEXT, &q.file},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n > (q.file ? 0 : 1))
        status = usage_fail(c, "unexpected word %s",
                            common.words.at[q.file ? 0 : 1]);
    if (status < 0 && q.waits && (q.file || common.spool))
        status = usage_fail(c, "--wait goes with neither --file nor --spool");
    if (status < 0 && q.file && has_task_option(&q))
        status =
            usage_fail(c, "--file goes with no option of a task but --batch");
    if (status < 0 && q.file && q.task.batch && !batch_is_valid(q.task.batch))
        status = usage_fail(c, "--batch: must be 1 to 64 of A-Za-z0-9_.:-");
    if (status < 0 && common.spool_max < 0)
        status = usage_fail(c, "--spool-max must not be negative");
    if (status < 0 && q.replaces && common.spool)
        status = usage_fail(c, "--replace does not go with --spool");
    if (!q.waits && !q.replaces)
        common_spool(&common);
    if (status < 0)
        status = q.file
                     ? queue_file_run(&common, q.file, q.task.batch, q.replaces)
                     : task_run(&common, &q);
    words_free(&q.depends_on);
    words_free(&q.tags);
    words_free(&q.limits);
    words_free(&common.words);
    return status;
}
