/* SPDX-License-Identifier: MIT */
/* stint task-status: one task. */
#include "commands/archive_hint.h"
#include "err.h"
#include "follow.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "output/terminal.h"
#include "steps_print.h"

const char cmd_task_status_usage[] =
    "usage: stint task-status ID [options]\n"
    "\n"
    "Shows one task. The steps of a workflow follow on a time line.\n"
    "\n"
    "  --output          Add the result, output and error of the last run.\n"
    "                    On a terminal, the output looks as it did there at\n"
    "                    its end. Elsewhere, its bytes are unchanged.\n"
    "                    Also show the whole value and all children of each\n"
    "                    step.\n"
    "  --runs            Add all runs that are kept, newest first.\n"
    "  --follow          Print each change of status until the task has\n"
    "                    ended. With --output, also print the output as it\n"
    "                    grows. The exit status is 0 only if the task is\n"
    "                    COMPLETED.\n"
    "  --group-name G    The group of the task. Default: look in all\n"
    "                    groups.\n";

static void time_field(const char *key, int64_t ms)
{
    char text[TIME_TEXT_LEN];
    if (ms)
        field_print(key, time_text_write(ms, text));
}

static void count_field(const char *key, int64_t n)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, n);
    field_print(key, text);
}

/* Prints what a run has written. A terminal gets the lines that the output
 * would have left on it. A file or pipe gets the bytes unchanged. */
static void written_print(const struct common *common, const char *key,
                          const char *text)
{
    struct terminal t = {.indent = FIELD_INDENT};
    if (!text || !*text)
        return;
    cell_print(key, FIELD_INDENT);
    if (terminal_of_stdout(&t, common)) {
        t.width = 0; /* The output is complete. */
        terminal_add(&t, text);
        terminal_end(&t);
        return;
    }
    fputs(text, stdout);
    if (text[strlen(text) - 1] != '\n')
        putchar('\n');
}

/* Prints how the run ended, such as "exit status 3, 12 MB". */
static void evidence_print(const struct common *common, const char *evidence)
{
    json_error_t error;
    json_t *o = evidence ? json_loads(evidence, JSON_ALLOW_NUL, &error) : NULL;
    const json_t *exit_status = json_object_get(o, "exit_status");
    const json_t *number = json_object_get(o, "signal");
    const json_t *rss = json_object_get(o, "max_rss_kb");
    char how[40] = "", memory[40] = "", text[96];
    if (exit_status)
        snprintf(how, sizeof how, "exit status %" PRId64,
                 (int64_t)json_integer_value(exit_status));
    else if (number)
        snprintf(how, sizeof how, "signal %" PRId64,
                 (int64_t)json_integer_value(number));
    if (rss)
        snprintf(memory, sizeof memory, "%s%.0f MB", *how ? ", " : "",
                 (double)json_integer_value(rss) / 1024);
    snprintf(text, sizeof text, "%s%s", how, memory);
    field_print("exception",
                json_string_value(json_object_get(o, "error_class")));
    field_print("evidence", text);
    const json_t *end = json_object_get(o, "worker_end");
    char *dump = end ? json_dumps(end, JSON_ENCODE_ANY) : NULL;
    field_print("worker_end", dump);
    written_print(common, "stderr",
                  json_string_value(json_object_get(o, "stderr")));
    free(dump);
    json_decref(o);
}

static void runs_print(const struct common *common,
                       const struct stint_status *t)
{
    for (size_t i = 0; i < t->n_runs; i++) {
        const struct stint_run_status *r = &t->runs[i];
        putchar('\n');
        field_print("run_id", r->run_id);
        field_print("status", r->status);
        field_print("worker", r->worker);
        field_print("release", stint_release_of(r->worker));
        time_field("start_time", r->start_time_ms);
        time_field("stop_time", r->stop_time_ms);
        field_print("result", r->result);
        written_print(common, "output", r->output);
        written_print(common, "error", r->error);
        evidence_print(common, r->evidence);
    }
}

static void progress_print(const struct stint_status *t)
{
    char percent[16] = "", text[256];
    if (t->percent >= 0)
        snprintf(percent, sizeof percent, "%.4g %%", t->percent);
    snprintf(text, sizeof text, "%s%s%s", percent,
             *percent && t->progress ? ", " : "",
             t->progress ? t->progress : "");
    field_print("progress", text);
}

static void caller_print(const struct stint_status *t)
{
    json_t *options = json_loads(t->options, JSON_ALLOW_NUL, NULL);
    const char *caller = json_string_value(json_object_get(options, "caller"));
    const char *slash = caller ? strchr(caller, '/') : NULL;
    char text[STINT_NAME_LEN + STINT_ID_LEN + 2];
    if (slash) { /* it is PART/ID@LIFE */
        snprintf(text, sizeof text, "%.*s%.*s", (int)strcspn(caller, "~/"),
                 caller, (int)strcspn(slash, "@"), slash);
        field_print("caller", text);
    }
    json_decref(options);
}

static void status_print(const struct common *common,
                         const struct stint_status *t, unsigned flags)
{
    field_print("id", t->id);
    field_print("function", t->function);
    field_print("task_name", t->task_name);
    field_print("group_name", t->group_name);
    field_print("status", t->status);
    field_print("kind", t->kind);
    field_print("reason", t->reason);
    caller_print(t);
    field_print("locked", t->locked);
    field_print("args", t->args);
    field_print("vars", t->vars);
    if (*t->context == '{' && strcmp(t->context, "{}"))
        field_print("context", t->context);
    if (strcmp(t->tags, "[]"))
        field_print("tags", t->tags);
    if (t->priority)
        count_field("priority", t->priority);
    field_print("cronline", t->cronline);
    field_print("timezone", t->timezone);
    if (t->cronline || t->repeats != 1)
        field_print("on_failure", t->on_failure);
    time_field("queued_time", t->queued_time_ms);
    time_field("start_time", t->start_time_ms);
    time_field("stop_time", t->stop_time_ms);
    if (!strcmp(t->status, "QUEUED") || !strcmp(t->status, "ASSIGNED"))
        /* Another run is to come. */
        time_field("next_run_time", t->next_run_time_ms);
    time_field("last_run_time", t->last_run_time_ms);
    count_field("times_run", t->times_run);
    count_field("times_failed", t->times_failed);
    field_print("worker", t->worker);
    progress_print(t);
    if (flags & STINT_WITH_OUTPUT) {
        field_print("state", t->state);
        field_print("unread_signals", t->unread_signals);
        field_print("result", t->result);
        if (t->result_bytes)
            count_field("result_bytes", t->result_bytes);
        written_print(common, "output", t->output);
        written_print(common, "error", t->error);
        field_print("exception", t->error_class);
    }
}

static int text_show(stint *s, const struct common *common,
                     const struct stint_status *t, unsigned flags,
                     struct stint_err *err)
{
    status_print(common, t, flags);
    if (t->has_steps &&
        steps_print(s, common, t, flags & STINT_WITH_OUTPUT, err))
        return -1;
    if (flags & STINT_WITH_RUNS)
        runs_print(common, t);
    return 0;
}

static int step_add(const struct stint_step *step, void *steps)
{
    json_add(steps, step_json(step, &(struct task_json){0}));
    return 0;
}

static int json_show(stint *s, const struct stint_status *t, unsigned flags,
                     struct stint_err *err)
{
    json_t *o = task_json(t, &(struct task_json){.flags = flags});
    if (t->has_steps)
        json_put(o, "steps", json_new_array());
    if (t->has_steps && stint_task_steps(s, t->group_name, t->id, step_add,
                                         json_object_get(o, "steps"), err)) {
        json_decref(o);
        return -1;
    }
    json_print(o);
    return 0;
}

static int status_show(const struct common *common, const char *group,
                       unsigned flags)
{
    int status = EXIT_DONE;
    const char *id = common->words.at[0];
    stint *s = common_open(common, &status);
    if (!s)
        return status;
    struct stint_err err = {0};
    struct stint_status *t = stint_task_status(s, group, id, flags, &err);
    int rc = !t             ? -1
             : common->json ? json_show(s, t, flags, &err)
                            : text_show(s, common, t, flags, &err);
    if (rc && err.code == STINT_NOT_FOUND) {
        message("%s: no such task" ERR_WHY_GONE, id);
        archive_hint(s, group, id);
        status = EXIT_FAILED;
    } else if (rc) {
        status = error_print(&err);
    }
    if (t)
        stint_status_free(t);
    stint_close(s);
    return status;
}

static int status_follow(const struct common *common, const char *group,
                         unsigned flags)
{
    int status = EXIT_DONE;
    stint *s = common_open(common, &status);
    if (s)
        status = follow_task(s, common, group, common->words.at[0], flags);
    stint_close(s);
    return status;
}

int cmd_task_status_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    const char *group = NULL;
    int output = 0, runs = 0, follow = 0;
    const struct option_row rows[] = {
        {"group-name", OPTION_TEXT, &group},
        {"output", OPTION_FLAG, &output},
        {"runs", OPTION_FLAG, &runs},
        {"follow", OPTION_FLAG, &follow},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && common.words.n != 1)
        status = usage_fail(c, "task-status needs one ID");
    unsigned flags =
        (output ? STINT_WITH_OUTPUT : 0u) | (runs ? STINT_WITH_RUNS : 0u);
    if (status < 0)
        status = follow ? status_follow(&common, group, flags)
                        : status_show(&common, group, flags);
    words_free(&common.words);
    return status;
}
