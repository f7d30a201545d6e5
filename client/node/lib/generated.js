// SPDX-License-Identifier: MIT
// tests/lint/options.py --write makes this file from core/bounds.h,
// core/task/task_fields.c and lua/prelude.lua. A field: kind, least, most,
// the text for a wrong value, the default, and its key in a state record.
export const WORD_BYTES_MAX = 128;
export const ARGS_BYTES_MAX = 1048432;
export const JSON_DEPTH_MAX = 64;
export const CRON_TEXT_LEN = 500;
export const DEPENDS_MAX = 1000;
export const TAGS_MAX = 16;
export const TASK_LIMITS_MAX = 3;
export const RESULT_BYTES_MAX = 262144;
export const OUTPUT_BYTES_MAX = 65536;
export const ERROR_BYTES_MAX = 1000;
export const KEYRING_MAX = 8;
export const SEAL_PLAIN_BYTES = 2048;
export const SEAL_BYTES_MAX = 4194304;
export const STATE_BYTES_MAX = 262144;
export const SIGNAL_BYTES_MAX = 65536;
export const CONTEXT_BYTES_MAX = 8192;
export const FRAME_BYTES_MAX = 4194304;
export const PARTS_MAX = 256;
export const BATCH_TASKS_MAX = 250;
export const BATCH_BYTES_MAX = 524288;
export const BATCH_PARENTS_MAX = 500;
export const BATCH_NAMES_MAX = 40;
export const BATCH_TIED_MAX = 100;
export const CYCLE_NODES_MAX = 10000;
export const CALL_DEADLINE_MS = 5000;
export const SCRIPT_LIBRARY = 3;

/** @type {Record<string, [string, number, number, string, any, string?]>} */
export const FIELDS = {
    function: ["FUNCTION", 0, 0, "must be 1 to 128 of A-Za-z0-9_.:/-", null, null],
    args: ["ARRAY", 0, 0, "must be a JSON array", null, null],
    vars: ["OBJECT", 0, 0, "must be a JSON object", null, null],
    id: ["ID", 0, 0, "must be 1 to 128 of A-Za-z0-9_.:-", null, null],
    task_name: ["LABEL", 0, 0, "must be 1 to 128 bytes of text without control characters", null, null],
    group_name: ["GROUP", 0, 0, "must be 1 to 128 of A-Za-z0-9_.-", null, null],
    start_time: ["TIME", 0, 0, "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch", null, null],
    stop_time: ["TIME", 0, 0, "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch", null, null],
    timeout: ["TIMEOUT", 0, 315576000, "must be a number of seconds > 0, at most ten years", null, null],
    repeats: ["COUNT", 0, 1000000000000000, "must be a whole number >= 0 (0: without end)", 1, "repeats"],
    period: ["SECONDS", 0, 10000000000, "must be a number of seconds >= 0", 60, "period"],
    prevent_drift: ["FLAG", 0, 1, "must be true or false", false, "drift"],
    retry_failed: ["COUNT", -1, 1000000000000000, "must be a whole number >= -1 (-1: without end)", 0, "retry"],
    retry_delay: ["SECONDS", 0, 10000000000, "must be a number of seconds >= 0", null, "delay"],
    retry_backoff: ["FACTOR", 1, 100, "must be a number from 1 to 100", 1, "backoff"],
    retry_max_delay: ["SECONDS", 0, 10000000000, "must be a number of seconds >= 0", 3600, "cap"],
    immediate: ["FLAG", 0, 1, "must be true or false", false, "level"],
    priority: ["COUNT", -100, 100, "must be a whole number from -100 to 100", 0, "level"],
    disabled: ["FLAG", 0, 1, "must be true or false", false, "disabled"],
    result_ttl: ["SECONDS", 0, 10000000000, "must be a number of seconds >= 0", 86400, "ttl"],
    discard_results: ["FLAG", 0, 1, "must be true or false", false, "discard"],
    cronline: ["CRON", 0, 0, "must be five fields: minute hour day month weekday", null, null],
    timezone: ["ZONE", 0, 0, "must be the name of a time zone, such as Europe/Rome", null, null],
    max_crashes: ["COUNT", -1, 1000000000000000, "must be a whole number >= 1 (-1: without end)", 3, "crashes"],
    depends_on: ["IDS", 0, 0, "must be an array of up to 1000 ids, ID or GROUP/ID", [], null],
    on_dependency: ["DEPENDENCY", 0, 0, "must be fail or run", "fail", "anyway"],
    broadcast: ["FLAG", 0, 1, "must be true or false", false, "cast"],
    sync_output: ["SECONDS", 0, 315576000, "must be a number of seconds >= 0", 0, null],
    durability: ["DURABILITY", 0, 0, "must be 1, 2, 3 or replicas=N with N from 1 to 100", 1, null],
    tags: ["TAGS", 0, 0, "must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-", [], null],
    traceparent: ["TRACE", 0, 0, "must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it", null, null],
    missed: ["MISSED", 0, 0, "must be one, all or none", "one", "missed"],
    batch: ["BATCH", 0, 0, "must be 1 to 64 of A-Za-z0-9_.:-", null, null],
    after_batch: ["BATCH", 0, 0, "must be 1 to 64 of A-Za-z0-9_.:-", null, null],
    on_failure: ["FAILURE", 0, 0, "must be next or end", "end", "onward"],
    limits: ["LIMITS", 0, 0, "must be an array of up to three limits, each NAME or NAME/KEY of A-Za-z0-9_.-", [], null],
    unique: ["UNIQUE", 0, 0, "must be true, or 1 to 128 visible characters of ASCII", false, "unique"],
    unique_for: ["SECONDS", 0, 10000000000, "must be a number of seconds >= 0", 0, "hold"],
    on_duplicate: ["DUPLICATE", 0, 0, "must be keep, refuse or replace", "keep", "dup"],
};
