// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.
'use strict';
const WORD_BYTES_MAX = 128;
const KEY_BYTES_MAX = 512;
const ARGS_BYTES_MAX = 1048432;
const JSON_DEPTH_MAX = 64;
const CRON_TEXT_LEN = 500;
const DEPENDS_MAX = 1000;
const TAGS_MAX = 16;
const TASK_LIMITS_MAX = 4;
const COST_MAX = 1000000000;
const RESULT_BYTES_MAX = 262144;
const LARGE_BYTES_MAX = 67108864;
const LARGE_FRAME_BYTES_MAX = 142606336;
const OUTPUT_BYTES_MAX = 65536;
const ERROR_BYTES_MAX = 1000;
const CAUSE_BYTES_MAX = 65536;
const KEYRING_MAX = 8;
const SEAL_PLAIN_BYTES = 2048;
const SEAL_BYTES_MAX = 4194304;
const STATE_BYTES_MAX = 262144;
const SESSION_BYTES_MAX = 1048576;
const SIGNAL_BYTES_MAX = 65536;
const VALUE_BYTES_MAX = 65536;
const CONTEXT_BYTES_MAX = 8192;
const FRAME_BYTES_MAX = 4194304;
const PARTS_MAX = 256;
const CHUNK_TASKS_MAX = 250;
const CHUNK_BYTES_MAX = 524288;
const CHUNK_PARENTS_MAX = 500;
const CHUNK_NAMES_MAX = 40;
const CHUNK_TIED_MAX = 100;
const CYCLE_NODES_MAX = 10000;
const CALL_DEADLINE_MS = 5000;
const TEN_YEARS_S = 315576000;
const LONG_S = 10000000000;
const COUNT_MAX = 1000000000000000;
const JOURNAL_STEPS_MAX = 10000;
const STEP_NAME_BYTES_MAX = 100;
const STEP_VALUE_BYTES_MAX = 524288;
const STEP_CHILDREN_MAX = 250;
const JOURNAL_BYTES_MAX = 16777216;
const MAP_CHILDREN_MAX = 50000;
const WARM_MAX = 1000;
const ASKED_RETRIES_MAX = 20;
const SCRIPT_LIBRARY = 8;

/** An option of a task.
 * @typedef {object} Field
 * @property {string} kind
 * @property {string} error The message for a wrong value.
 * @property {number} least
 * @property {number} most
 * @property {any} usual The default.
 * @property {string[]} choices A record stores the index of the word.
 * @property {string} rule Its key in a state record, or ''.
 * @property {boolean} isAsGiven Its default is stored like any other value. */

/** @type {Record<string, Field>} */
const FIELDS = {
    function: {kind: "FUNCTION", error: "must be 1 to 128 of A-Za-z0-9_.:/-", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    args: {kind: "ARRAY", error: "must be a JSON array", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    vars: {kind: "OBJECT", error: "must be a JSON object", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    id: {kind: "ID", error: "must be 1 to 128 of A-Za-z0-9_.:-", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    task_name: {kind: "LABEL", error: "must be 1 to 128 bytes of text without control characters", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    group_name: {kind: "GROUP", error: "must be 1 to 128 of A-Za-z0-9_.-", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    start_time: {kind: "TIME", error: "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    stop_time: {kind: "TIME", error: "must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    timeout: {kind: "TIMEOUT", error: "must be a number of seconds > 0, at most ten years", least: 0, most: 315576000, usual: null, choices: [], rule: "", isAsGiven: false},
    repeats: {kind: "COUNT", error: "must be a whole number >= 0 (0: without end)", least: 0, most: 1000000000000000, usual: 1, choices: [], rule: "repeats", isAsGiven: false},
    period: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: 60, choices: [], rule: "period", isAsGiven: true},
    prevent_drift: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "drift", isAsGiven: false},
    retry_failed: {kind: "COUNT", error: "must be a whole number >= -1 (-1: without end)", least: -1, most: 1000000000000000, usual: 0, choices: [], rule: "retry", isAsGiven: true},
    retry_delay: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: null, choices: [], rule: "delay", isAsGiven: true},
    retry_backoff: {kind: "FACTOR", error: "must be a number from 1 to 100", least: 1, most: 100, usual: 1, choices: [], rule: "backoff", isAsGiven: true},
    retry_max_delay: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: 3600, choices: [], rule: "cap", isAsGiven: true},
    immediate: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "level", isAsGiven: false},
    priority: {kind: "COUNT", error: "must be a whole number from -100 to 100", least: -100, most: 100, usual: 0, choices: [], rule: "level", isAsGiven: false},
    disabled: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "disabled", isAsGiven: false},
    result_ttl: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: 86400, choices: [], rule: "ttl", isAsGiven: true},
    discard_results: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "discard", isAsGiven: false},
    cronline: {kind: "CRON", error: "must be five fields: minute hour day month weekday", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    timezone: {kind: "ZONE", error: "must be the name of a time zone, such as Europe/Rome", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    max_crashes: {kind: "COUNT", error: "must be a whole number >= 1 (-1: without end)", least: -1, most: 1000000000000000, usual: 3, choices: [], rule: "crashes", isAsGiven: true},
    depends_on: {kind: "IDS", error: "must be an array of up to 1000 ids, ID or GROUP/ID", least: 0, most: 0, usual: [], choices: [], rule: "", isAsGiven: false},
    on_dependency: {kind: "CHOICE", error: "must be fail or run", least: 0, most: 0, usual: "fail", choices: ["fail", "run"], rule: "anyway", isAsGiven: false},
    broadcast: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "cast", isAsGiven: false},
    sync_output: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 315576000, usual: 0, choices: [], rule: "", isAsGiven: false},
    durability: {kind: "DURABILITY", error: "must be 1, 2, 3 or replicas=N with N from 1 to 100", least: 0, most: 0, usual: 1, choices: [], rule: "", isAsGiven: false},
    tags: {kind: "TAGS", error: "must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-", least: 0, most: 0, usual: [], choices: [], rule: "", isAsGiven: false},
    traceparent: {kind: "TRACE", error: "must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    missed: {kind: "CHOICE", error: "must be one, all or none", least: 0, most: 0, usual: "one", choices: ["one", "all", "none"], rule: "missed", isAsGiven: false},
    batch: {kind: "BATCH", error: "must be 1 to 64 of A-Za-z0-9_.:-", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    after_batch: {kind: "BATCH", error: "must be 1 to 64 of A-Za-z0-9_.:-", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    on_failure: {kind: "CHOICE", error: "must be next or end", least: 0, most: 0, usual: "end", choices: ["end", "next"], rule: "onward", isAsGiven: false},
    limits: {kind: "LIMITS", error: "must be an array of up to four limits, each NAME or NAME/KEY: a NAME of A-Za-z0-9_.-, a KEY of 1 to 512 bytes", least: 0, most: 0, usual: [], choices: [], rule: "", isAsGiven: false},
    unique: {kind: "UNIQUE", error: "must be true, or 1 to 512 bytes of text", least: 0, most: 0, usual: false, choices: [], rule: "unique", isAsGiven: false},
    unique_for: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: 0, choices: [], rule: "hold", isAsGiven: false},
    on_duplicate: {kind: "CHOICE", error: "must be keep, refuse or replace", least: 0, most: 0, usual: "keep", choices: ["keep", "refuse", "replace"], rule: "dup", isAsGiven: false},
    caller: {kind: "CALLER", error: "must be PART/ID@LIFE, as the step of a workflow has returned it", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    detached: {kind: "FLAG", error: "must be true or false", least: 0, most: 0, usual: false, choices: [], rule: "detached", isAsGiven: false},
    context: {kind: "OBJECT", error: "must be a JSON object", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
    failed_ttl: {kind: "SECONDS", error: "must be a number of seconds >= 0", least: 0, most: 10000000000, usual: 1209600, choices: [], rule: "fttl", isAsGiven: true},
    costs: {kind: "COSTS", error: "must give up to four limits each a whole number from 0 to 1000000000", least: 0, most: 0, usual: null, choices: [], rule: "", isAsGiven: false},
};
// The defaults that differ for a task with a cronline.
const CRONLINE_DEFAULTS = {"repeats": 0, "on_failure": "next"};
// Options that need one of some others, and the message if all are missing.
const NEEDS = [{"name": "timezone", "others": ["cronline"], "error": "has no meaning without a cronline"}, {"name": "on_dependency", "others": ["depends_on", "after_batch"], "error": "has no meaning without depends_on or after_batch"}];
// The options that the stored JSON has after the arguments, in their order.
const STORED = ["task_name", "timeout", "depends_on", "cronline", "timezone", "tags", "limits", "traceparent", "durability", "sync_output", "caller", "costs", "after_batch", "batch"];
// Those of them that the script queue_task is told, and under which key.
const ANNOUNCED = [["cronline", "cron"], ["caller", "caller"], ["costs", "cost"], ["limits", "limit"], ["after_batch", "behind"], ["batch", "batch"]];
// The options that a task has from its function, unless it names them.
const INHERITED = ["period", "retry_failed", "retry_delay", "retry_backoff", "retry_max_delay", "result_ttl", "discard_results", "max_crashes", "limits", "unique", "unique_for", "on_duplicate", "failed_ttl", "costs"];
// The rules by which a task says that it names a default that is not stored.
const DECLINED = [["discard_results", "retain"], ["limits", "unbound"], ["unique", "plural"], ["unique_for", "plural"]];
// The options that a status shows after its own fields.
const SHOWN = ["timeout", "repeats", "period", "prevent_drift", "retry_failed", "retry_delay", "retry_backoff", "retry_max_delay", "immediate", "priority", "disabled", "result_ttl", "discard_results", "cronline", "timezone", "max_crashes", "depends_on", "on_dependency", "broadcast", "sync_output", "durability", "tags", "traceparent", "missed", "batch", "after_batch", "on_failure", "limits", "unique", "unique_for", "on_duplicate", "caller", "detached", "failed_ttl", "costs"];
// The counts of a status, and their keys in a state record.
const COUNTS = [["times_run", "run"], ["times_failed", "failed"]];
// Pairs of schema/synonyms.toml: " other=own ", without underscores.
const SYNONYMS =
    " data=args payload=args kwargs=vars taskid=id jobid=id name=taskname " +
    "shadow=taskname queue=groupname routingkey=groupname queue=group " +
    "queues=group q=group routingkey=group pause=group purge=group " +
    "countdown=starttime eta=starttime delay=starttime startdate=starttime " +
    "expires=stoptime enddate=stoptime ttl=stoptime defaulttimeout=timeout " +
    "timelimit=timeout softtimelimit=timeout every=period " +
    "repeatevery=period runevery=period crontab=cronline pattern=cronline " +
    "repeat=cronline schedule=cronline tz=timezone retries=retryfailed " +
    "maxretries=retryfailed attempts=retryfailed autoretryfor=retryon " +
    "defaultretrydelay=retrydelay backoff=retrybackoff " +
    "retrybackoffmax=retrymaxdelay resultexpires=resultttl " +
    "removeoncomplete=resultttl failurettl=failedttl " +
    "removeonfail=failedttl ignoreresult=discardresults ratelimit=limits " +
    "limiter=limits concurrency=limits ratelimit=limit " +
    "deduplication=unique concurrency=running max=rate duration=per " +
    "since=from app=celery a=celery c=concurrency hostname=name n=name " +
    "l=loglevel maxtasksperchild=maxtasks maxmemoryperchild=maxrss " +
    "result=taskstatus promote=runnow beat=schedules inspect=workers " +
    "flower=broker add=queuetask enqueue=queuetask call=queuetask " +
    "revoke=stoptask remove=deletetask retry=requeue cancel=stop " +
    "revoke=stop ";

module.exports = {ANNOUNCED, ARGS_BYTES_MAX, ASKED_RETRIES_MAX, CALL_DEADLINE_MS, CAUSE_BYTES_MAX,
                  CHUNK_BYTES_MAX, CHUNK_NAMES_MAX, CHUNK_PARENTS_MAX, CHUNK_TASKS_MAX,
                  CHUNK_TIED_MAX, CONTEXT_BYTES_MAX, COST_MAX, COUNTS, COUNT_MAX, CRONLINE_DEFAULTS,
                  CRON_TEXT_LEN, CYCLE_NODES_MAX, DECLINED, DEPENDS_MAX, ERROR_BYTES_MAX, FIELDS,
                  FRAME_BYTES_MAX, INHERITED, JOURNAL_BYTES_MAX, JOURNAL_STEPS_MAX, JSON_DEPTH_MAX,
                  KEYRING_MAX, KEY_BYTES_MAX, LARGE_BYTES_MAX, LARGE_FRAME_BYTES_MAX, LONG_S,
                  MAP_CHILDREN_MAX, NEEDS, OUTPUT_BYTES_MAX, PARTS_MAX, RESULT_BYTES_MAX,
                  SCRIPT_LIBRARY, SEAL_BYTES_MAX, SEAL_PLAIN_BYTES, SESSION_BYTES_MAX, SHOWN,
                  SIGNAL_BYTES_MAX, STATE_BYTES_MAX, STEP_CHILDREN_MAX, STEP_NAME_BYTES_MAX,
                  STEP_VALUE_BYTES_MAX, STORED, SYNONYMS, TAGS_MAX, TASK_LIMITS_MAX, TEN_YEARS_S,
                  VALUE_BYTES_MAX, WARM_MAX, WORD_BYTES_MAX};
