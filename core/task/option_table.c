/* SPDX-License-Identifier: MIT */
/* Generated from schema/ by tools/generate. Do not edit. */
/* clang-format off */
#include "option_table.h"

#include "bounds.h"
#include "task_fields.h"

#define PUBLIC(member) (((struct stint_task_options *)NULL)->member)
#define PUBLIC_IS(member, type) _Generic(PUBLIC(member), type: 1, default: 0)
#define PLACES(member, public_member) \
    .at = offsetof(struct task_fields, member), \
    .public_at = offsetof(struct stint_task_options, public_member), \
    .public_size = sizeof(PUBLIC(public_member))
#define WORDS(...) (const char *const[]){__VA_ARGS__, NULL}

/* The key that encrypts a task is no option, but it is written like one. */
static const struct field seal_field = {
    .kind = FIELD_COUNT,
    .at = offsetof(struct task_fields, seal),
    .rule = "seal"};

const struct field option_table[FIELDS_N] = {
    {.name = "function",
     PLACES(function, function),
     .kind = FIELD_FUNCTION,
     .form = FORM_TEXT,
     .text = "must be 1 to 128 of A-Za-z0-9_.:/-",
     .is_copied = true},
    {.name = "args",
     PLACES(args, args),
     .flag = "args",
     .kind = FIELD_ARRAY,
     .form = FORM_JSON,
     .text = "must be a JSON array",
     .is_editable = true,
     .is_copied = true},
    {.name = "vars",
     PLACES(vars, vars),
     .flag = "vars",
     .kind = FIELD_OBJECT,
     .form = FORM_JSON,
     .text = "must be a JSON object",
     .is_editable = true,
     .is_copied = true},
    {.name = "id",
     PLACES(id, id),
     .flag = "id",
     .kind = FIELD_ID,
     .form = FORM_TEXT,
     .text = "must be 1 to 128 of A-Za-z0-9_.:-",
     .is_copied = true,
     .is_harmless = true},
    {.name = "task_name",
     PLACES(task_name, task_name),
     .flag = "task-name",
     .kind = FIELD_LABEL,
     .form = FORM_TEXT,
     .text = "must be 1 to 128 bytes of text without control characters",
     .is_copied = true},
    {.name = "group_name",
     PLACES(group_name, group_name),
     .flag = "group-name",
     .kind = FIELD_GROUP,
     .form = FORM_TEXT,
     .text = "must be 1 to 128 of A-Za-z0-9_.-",
     .is_copied = true},
    {.name = "start_time",
     PLACES(start_time, start_time),
     .flag = "start-time",
     .kind = FIELD_TIME,
     .form = FORM_TEXT,
     .text = "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch",
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "stop_time",
     PLACES(stop_time, stop_time),
     .flag = "stop-time",
     .kind = FIELD_TIME,
     .form = FORM_TEXT,
     .text = "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch",
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "timeout",
     PLACES(timeout, timeout_s),
     .flag = "timeout",
     .kind = FIELD_TIMEOUT,
     .form = FORM_NUMBER,
     .max = 315576000,
     .text = "must be a number of seconds > 0, at most ten years",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "repeats",
     PLACES(repeats, repeats),
     .flag = "repeats",
     .kind = FIELD_COUNT,
     .form = FORM_COUNT,
     .max = 1000000000000000,
     .text = "must be a whole number >= 0 (0: without end)",
     .usual = "1",
     .rule = "repeats",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true,
     .follows_cronline = true},
    {.name = "period",
     PLACES(period_ms, period_s),
     .flag = "period",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .usual = "60",
     .rule = "period",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "prevent_drift",
     PLACES(prevent_drift, prevent_drift),
     .flag = "prevent-drift",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "drift",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true},
    {.name = "retry_failed",
     PLACES(retry_failed, retry_failed),
     .flag = "retry-failed",
     .kind = FIELD_COUNT,
     .form = FORM_COUNT,
     .min = -1,
     .max = 1000000000000000,
     .text = "must be a whole number >= -1 (-1: without end)",
     .usual = "0",
     .rule = "retry",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "retry_delay",
     PLACES(retry_delay_ms, retry_delay_s),
     .flag = "retry-delay",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .rule = "delay",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "retry_backoff",
     PLACES(retry_backoff, retry_backoff),
     .flag = "retry-backoff",
     .kind = FIELD_FACTOR,
     .form = FORM_NUMBER,
     .min = 1,
     .max = 100,
     .text = "must be a number from 1 to 100",
     .usual = "1",
     .rule = "backoff",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "retry_max_delay",
     PLACES(retry_max_delay_ms, retry_max_delay_s),
     .flag = "retry-max-delay",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .usual = "3600",
     .rule = "cap",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "immediate",
     PLACES(immediate, immediate),
     .flag = "immediate",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "level",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true},
    {.name = "priority",
     PLACES(priority, priority),
     .flag = "priority",
     .kind = FIELD_COUNT,
     .form = FORM_COUNT,
     .min = -100,
     .max = 100,
     .text = "must be a whole number from -100 to 100",
     .usual = "0",
     .rule = "level",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "disabled",
     PLACES(disabled, disabled),
     .flag = "disabled",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "disabled",
     .is_shown = true,
     .is_copied = true},
    {.name = "result_ttl",
     PLACES(result_ttl_ms, result_ttl_s),
     .flag = "result-ttl",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .usual = "86400",
     .rule = "ttl",
     .is_shown = true,
     .is_copied = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "discard_results",
     PLACES(discard_results, discard_results),
     .flag = "discard-results",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "discard",
     .declined = "retain",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
    {.name = "cronline",
     PLACES(cronline, cronline),
     .flag = "cronline",
     .kind = FIELD_CRON,
     .form = FORM_TEXT,
     .text = "must be five fields: minute hour day month weekday",
     .announce = "cron",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "timezone",
     PLACES(timezone, timezone),
     .flag = "timezone",
     .kind = FIELD_ZONE,
     .form = FORM_TEXT,
     .text = "must be the name of a time zone, such as Europe/Rome",
     .needs = WORDS("cronline"),
     .needs_text = "has no meaning without a cronline",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .is_harmless = true},
    {.name = "max_crashes",
     PLACES(max_crashes, max_crashes),
     .flag = "max-crashes",
     .kind = FIELD_COUNT,
     .form = FORM_COUNT,
     .min = -1,
     .max = 1000000000000000,
     .text = "must be a whole number >= 1 (-1: without end)",
     .usual = "3",
     .rule = "crashes",
     .is_shown = true,
     .is_copied = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "depends_on",
     PLACES(depends_on, depends_on),
     .flag = "depends-on",
     .kind = FIELD_IDS,
     .form = FORM_LIST,
     .text = "must be an array of up to 1000 ids, ID or GROUP/ID",
     .usual = "[]",
     .is_shown = true,
     .is_copied = true},
    {.name = "on_dependency",
     PLACES(on_dependency, on_dependency),
     .flag = "on-dependency",
     .kind = FIELD_CHOICE,
     .form = FORM_TEXT,
     .text = "must be fail or run",
     .usual = "\"fail\"",
     .choices = WORDS("fail", "run"),
     .needs = WORDS("depends_on", "after_batch"),
     .needs_text = "has no meaning without depends_on or after_batch",
     .rule = "anyway",
     .is_shown = true,
     .is_copied = true},
    {.name = "broadcast",
     PLACES(broadcast, broadcast),
     .flag = "broadcast",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "cast",
     .is_shown = true,
     .is_copied = true},
    {.name = "sync_output",
     PLACES(sync_output_ms, sync_output_s),
     .flag = "sync-output",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 315576000,
     .text = "must be a number of seconds >= 0",
     .usual = "0",
     .is_shown = true,
     .is_copied = true},
    {.name = "durability",
     PLACES(durability, durability),
     .flag = "durability",
     .kind = FIELD_DURABILITY,
     .form = FORM_TEXT,
     .text = "must be 1, 2, 3 or replicas=N with N from 1 to 100",
     .usual = "1",
     .is_shown = true,
     .is_copied = true},
    {.name = "tags",
     PLACES(tags, tags),
     .flag = "tag",
     .kind = FIELD_TAGS,
     .form = FORM_LIST,
     .text = "must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-",
     .usual = "[]",
     .is_shown = true,
     .is_copied = true},
    {.name = "traceparent",
     PLACES(traceparent, traceparent),
     .flag = "traceparent",
     .kind = FIELD_TRACE,
     .form = FORM_TEXT,
     .text = "must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it",
     .is_shown = true},
    {.name = "missed",
     PLACES(missed, missed),
     .flag = "missed",
     .kind = FIELD_CHOICE,
     .form = FORM_TEXT,
     .text = "must be one, all or none",
     .usual = "\"one\"",
     .choices = WORDS("one", "all", "none"),
     .rule = "missed",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true},
    {.name = "batch",
     PLACES(batch, batch),
     .flag = "batch",
     .kind = FIELD_BATCH,
     .form = FORM_TEXT,
     .text = "must be 1 to 64 of A-Za-z0-9_.:-",
     .announce = "batch",
     .is_shown = true},
    {.name = "after_batch",
     PLACES(after_batch, after_batch),
     .flag = "after-batch",
     .kind = FIELD_BATCH,
     .form = FORM_TEXT,
     .text = "must be 1 to 64 of A-Za-z0-9_.:-",
     .announce = "behind",
     .is_shown = true},
    {.name = "on_failure",
     PLACES(on_failure, on_failure),
     .flag = "on-failure",
     .kind = FIELD_CHOICE,
     .form = FORM_TEXT,
     .text = "must be next or end",
     .usual = "\"end\"",
     .choices = WORDS("end", "next"),
     .rule = "onward",
     .is_shown = true,
     .is_editable = true,
     .is_copied = true,
     .follows_cronline = true},
    {.name = "limits",
     PLACES(limits, limits),
     .flag = "limit",
     .kind = FIELD_LIMITS,
     .form = FORM_LIST,
     .text = "must be an array of up to four limits, each NAME or NAME/KEY: a NAME of A-Za-z0-9_.-, a KEY of 1 to 512 bytes",
     .usual = "[]",
     .announce = "limit",
     .declined = "unbound",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
    {.name = "unique",
     PLACES(unique, unique),
     .flag = "unique",
     .kind = FIELD_UNIQUE,
     .form = FORM_KEY,
     .text = "must be true, or 1 to 512 bytes of text",
     .usual = "false",
     .rule = "unique",
     .declined = "plural",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
    {.name = "unique_for",
     PLACES(unique_for_ms, unique_for_s),
     .flag = "unique-for",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .usual = "0",
     .rule = "hold",
     .declined = "plural",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
    {.name = "on_duplicate",
     PLACES(on_duplicate, on_duplicate),
     .flag = "on-duplicate",
     .kind = FIELD_CHOICE,
     .form = FORM_TEXT,
     .text = "must be keep, refuse or replace",
     .usual = "\"keep\"",
     .choices = WORDS("keep", "refuse", "replace"),
     .rule = "dup",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
    {.name = "caller",
     PLACES(caller, caller),
     .flag = "caller",
     .kind = FIELD_CALLER,
     .form = FORM_TEXT,
     .text = "must be PART/ID@LIFE, as the step of a workflow has returned it",
     .announce = "caller",
     .is_shown = true},
    {.name = "detached",
     PLACES(detached, detached),
     .flag = "detached",
     .kind = FIELD_FLAG,
     .form = FORM_FLAG,
     .text = "must be true or false",
     .usual = "false",
     .rule = "detached",
     .is_shown = true,
     .is_copied = true},
    {.name = "context",
     PLACES(context, context),
     .flag = "context",
     .kind = FIELD_OBJECT,
     .form = FORM_JSON,
     .text = "must be a JSON object"},
    {.name = "failed_ttl",
     PLACES(failed_ttl_ms, failed_ttl_s),
     .flag = "failed-ttl",
     .kind = FIELD_SECONDS,
     .form = FORM_NUMBER,
     .max = 10000000000,
     .text = "must be a number of seconds >= 0",
     .usual = "1209600",
     .rule = "fttl",
     .is_shown = true,
     .is_copied = true,
     .is_as_given = true,
     .is_inherited = true},
    {.name = "costs",
     PLACES(costs, costs),
     .flag = "cost",
     .kind = FIELD_COSTS,
     .form = FORM_JSON,
     .text = "must give up to four limits each a whole number from 0 to 1000000000",
     .announce = "cost",
     .is_shown = true,
     .is_copied = true,
     .is_inherited = true},
};

const struct field *const task_rule_order[] = {
    &option_table[9], /* repeats */
    &option_table[10], /* period */
    &option_table[11], /* prevent_drift */
    &option_table[12], /* retry_failed */
    &option_table[13], /* retry_delay */
    &option_table[14], /* retry_backoff */
    &option_table[15], /* retry_max_delay */
    &option_table[17], /* priority */
    &option_table[18], /* disabled */
    &option_table[19], /* result_ttl */
    &option_table[20], /* discard_results */
    &option_table[23], /* max_crashes */
    &option_table[21], /* cronline */
    &option_table[31], /* missed */
    &option_table[25], /* on_dependency */
    &option_table[26], /* broadcast */
    &seal_field, /* seal */
    &option_table[34], /* on_failure */
    &option_table[39], /* caller */
    &option_table[40], /* detached */
    &option_table[42], /* failed_ttl */
    &option_table[43], /* costs */
    &option_table[35], /* limits */
    &option_table[36], /* unique */
    &option_table[37], /* unique_for */
    &option_table[38], /* on_duplicate */
    &option_table[33], /* after_batch */
    &option_table[32], /* batch */
    NULL};

const struct field *const task_json_order[] = {
    &option_table[4], /* task_name */
    &option_table[8], /* timeout */
    &option_table[24], /* depends_on */
    &option_table[21], /* cronline */
    &option_table[22], /* timezone */
    &option_table[29], /* tags */
    &option_table[35], /* limits */
    &option_table[30], /* traceparent */
    &option_table[28], /* durability */
    &option_table[27], /* sync_output */
    &option_table[39], /* caller */
    &option_table[43], /* costs */
    &option_table[33], /* after_batch */
    &option_table[32], /* batch */
    NULL};

const struct task_fields task_defaults = {
    .repeats = 1,
    .period_ms = 60000,
    .prevent_drift = 0,
    .retry_failed = 0,
    .retry_delay_ms = -1,
    .retry_backoff = 100000,
    .retry_max_delay_ms = 3600000,
    .immediate = 0,
    .priority = 0,
    .disabled = 0,
    .result_ttl_ms = 86400000,
    .discard_results = 0,
    .max_crashes = 3,
    .broadcast = 0,
    .sync_output_ms = 0,
    .unique_for_ms = 0,
    .detached = 0,
    .failed_ttl_ms = 1209600000,
    .durability = {1, 0}};

void task_cronline_defaults_set(struct task_fields *f, const json_t *given)
{
    if (json_object_get(given, "repeats") == NULL)
        f->repeats = 0;
    if (json_object_get(given, "on_failure") == NULL)
        f->on_failure = "next";
}

/* struct stint_task_options is written by hand. */
static_assert(PUBLIC_IS(function, const char *), "function must be const char *");
static_assert(PUBLIC_IS(args, const char *), "args must be const char *");
static_assert(PUBLIC_IS(vars, const char *), "vars must be const char *");
static_assert(PUBLIC_IS(id, const char *), "id must be const char *");
static_assert(PUBLIC_IS(task_name, const char *), "task_name must be const char *");
static_assert(PUBLIC_IS(group_name, const char *), "group_name must be const char *");
static_assert(PUBLIC_IS(start_time, const char *), "start_time must be const char *");
static_assert(PUBLIC_IS(stop_time, const char *), "stop_time must be const char *");
static_assert(PUBLIC_IS(timeout_s, double), "timeout_s must be double");
static_assert(PUBLIC_IS(repeats, int64_t) || PUBLIC_IS(repeats, int), "repeats must be int64_t");
static_assert(PUBLIC_IS(period_s, double), "period_s must be double");
static_assert(PUBLIC_IS(prevent_drift, int), "prevent_drift must be int");
static_assert(PUBLIC_IS(retry_failed, int64_t) || PUBLIC_IS(retry_failed, int), "retry_failed must be int64_t");
static_assert(PUBLIC_IS(retry_delay_s, double), "retry_delay_s must be double");
static_assert(PUBLIC_IS(retry_backoff, double), "retry_backoff must be double");
static_assert(PUBLIC_IS(retry_max_delay_s, double), "retry_max_delay_s must be double");
static_assert(PUBLIC_IS(immediate, int), "immediate must be int");
static_assert(PUBLIC_IS(priority, int64_t) || PUBLIC_IS(priority, int), "priority must be int64_t");
static_assert(PUBLIC_IS(disabled, int), "disabled must be int");
static_assert(PUBLIC_IS(result_ttl_s, double), "result_ttl_s must be double");
static_assert(PUBLIC_IS(discard_results, int), "discard_results must be int");
static_assert(PUBLIC_IS(cronline, const char *), "cronline must be const char *");
static_assert(PUBLIC_IS(timezone, const char *), "timezone must be const char *");
static_assert(PUBLIC_IS(max_crashes, int64_t) || PUBLIC_IS(max_crashes, int), "max_crashes must be int64_t");
static_assert(PUBLIC_IS(depends_on, const char *), "depends_on must be const char *");
static_assert(PUBLIC_IS(on_dependency, const char *), "on_dependency must be const char *");
static_assert(PUBLIC_IS(broadcast, int), "broadcast must be int");
static_assert(PUBLIC_IS(sync_output_s, double), "sync_output_s must be double");
static_assert(PUBLIC_IS(durability, const char *), "durability must be const char *");
static_assert(PUBLIC_IS(tags, const char *), "tags must be const char *");
static_assert(PUBLIC_IS(traceparent, const char *), "traceparent must be const char *");
static_assert(PUBLIC_IS(missed, const char *), "missed must be const char *");
static_assert(PUBLIC_IS(batch, const char *), "batch must be const char *");
static_assert(PUBLIC_IS(after_batch, const char *), "after_batch must be const char *");
static_assert(PUBLIC_IS(on_failure, const char *), "on_failure must be const char *");
static_assert(PUBLIC_IS(limits, const char *), "limits must be const char *");
static_assert(PUBLIC_IS(unique, const char *), "unique must be const char *");
static_assert(PUBLIC_IS(unique_for_s, double), "unique_for_s must be double");
static_assert(PUBLIC_IS(on_duplicate, const char *), "on_duplicate must be const char *");
static_assert(PUBLIC_IS(caller, const char *), "caller must be const char *");
static_assert(PUBLIC_IS(detached, int), "detached must be int");
static_assert(PUBLIC_IS(context, const char *), "context must be const char *");
static_assert(PUBLIC_IS(failed_ttl_s, double), "failed_ttl_s must be double");
static_assert(PUBLIC_IS(costs, const char *), "costs must be const char *");

/* schema/limits.toml must agree with core/bounds.h. */
static_assert((int64_t)WORD_BYTES_MAX == 128, "WORD_BYTES_MAX");
static_assert((int64_t)KEY_BYTES_MAX == 512, "KEY_BYTES_MAX");
static_assert((int64_t)ARGS_BYTES_MAX == 1048432, "ARGS_BYTES_MAX");
static_assert((int64_t)JSON_DEPTH_MAX == 64, "JSON_DEPTH_MAX");
static_assert((int64_t)CRON_TEXT_LEN == 500, "CRON_TEXT_LEN");
static_assert((int64_t)DEPENDS_MAX == 1000, "DEPENDS_MAX");
static_assert((int64_t)TAGS_MAX == 16, "TAGS_MAX");
static_assert((int64_t)TASK_LIMITS_MAX == 4, "TASK_LIMITS_MAX");
static_assert((int64_t)COST_MAX == 1000000000, "COST_MAX");
static_assert((int64_t)RESULT_BYTES_MAX == 262144, "RESULT_BYTES_MAX");
static_assert((int64_t)LARGE_BYTES_MAX == 67108864, "LARGE_BYTES_MAX");
static_assert((int64_t)LARGE_FRAME_BYTES_MAX == 142606336, "LARGE_FRAME_BYTES_MAX");
static_assert((int64_t)OUTPUT_BYTES_MAX == 65536, "OUTPUT_BYTES_MAX");
static_assert((int64_t)ERROR_BYTES_MAX == 1000, "ERROR_BYTES_MAX");
static_assert((int64_t)CAUSE_BYTES_MAX == 65536, "CAUSE_BYTES_MAX");
static_assert((int64_t)KEYRING_MAX == 8, "KEYRING_MAX");
static_assert((int64_t)SEAL_PLAIN_BYTES == 2048, "SEAL_PLAIN_BYTES");
static_assert((int64_t)SEAL_BYTES_MAX == 4194304, "SEAL_BYTES_MAX");
static_assert((int64_t)STATE_BYTES_MAX == 262144, "STATE_BYTES_MAX");
static_assert((int64_t)SESSION_BYTES_MAX == 1048576, "SESSION_BYTES_MAX");
static_assert((int64_t)SIGNAL_BYTES_MAX == 65536, "SIGNAL_BYTES_MAX");
static_assert((int64_t)VALUE_BYTES_MAX == 65536, "VALUE_BYTES_MAX");
static_assert((int64_t)CONTEXT_BYTES_MAX == 8192, "CONTEXT_BYTES_MAX");
static_assert((int64_t)FRAME_BYTES_MAX == 4194304, "FRAME_BYTES_MAX");
static_assert((int64_t)PARTS_MAX == 256, "PARTS_MAX");
static_assert((int64_t)CHUNK_TASKS_MAX == 250, "CHUNK_TASKS_MAX");
static_assert((int64_t)CHUNK_BYTES_MAX == 524288, "CHUNK_BYTES_MAX");
static_assert((int64_t)CHUNK_PARENTS_MAX == 500, "CHUNK_PARENTS_MAX");
static_assert((int64_t)CHUNK_NAMES_MAX == 40, "CHUNK_NAMES_MAX");
static_assert((int64_t)CHUNK_TIED_MAX == 100, "CHUNK_TIED_MAX");
static_assert((int64_t)CYCLE_NODES_MAX == 10000, "CYCLE_NODES_MAX");
static_assert((int64_t)CALL_DEADLINE_MS == 5000, "CALL_DEADLINE_MS");
static_assert((int64_t)TEN_YEARS_S == 315576000, "TEN_YEARS_S");
static_assert((int64_t)LONG_S == 10000000000, "LONG_S");
static_assert((int64_t)COUNT_MAX == 1000000000000000, "COUNT_MAX");
static_assert((int64_t)JOURNAL_STEPS_MAX == 10000, "JOURNAL_STEPS_MAX");
static_assert((int64_t)STEP_NAME_BYTES_MAX == 100, "STEP_NAME_BYTES_MAX");
static_assert((int64_t)STEP_VALUE_BYTES_MAX == 524288, "STEP_VALUE_BYTES_MAX");
static_assert((int64_t)STEP_CHILDREN_MAX == 250, "STEP_CHILDREN_MAX");
static_assert((int64_t)JOURNAL_BYTES_MAX == 16777216, "JOURNAL_BYTES_MAX");
static_assert((int64_t)MAP_CHILDREN_MAX == 50000, "MAP_CHILDREN_MAX");
static_assert((int64_t)WARM_MAX == 1000, "WARM_MAX");
static_assert((int64_t)ASKED_RETRIES_MAX == 20, "ASKED_RETRIES_MAX");
