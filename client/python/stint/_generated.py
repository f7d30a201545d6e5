# SPDX-License-Identifier: MIT
# tests/lint/options.py --write makes this file from core/bounds.h,
# core/task/task_fields.c and lua/prelude.lua. A field: kind, least, most,
# the text for a wrong value, the default, and its key in a state record.
from __future__ import annotations

from typing import Any

WORD_BYTES_MAX = 128
ARGS_BYTES_MAX = 1048432
JSON_DEPTH_MAX = 64
CRON_TEXT_LEN = 500
DEPENDS_MAX = 1000
TAGS_MAX = 16
TASK_LIMITS_MAX = 3
RESULT_BYTES_MAX = 262144
OUTPUT_BYTES_MAX = 65536
ERROR_BYTES_MAX = 1000
KEYRING_MAX = 8
SEAL_PLAIN_BYTES = 2048
SEAL_BYTES_MAX = 4194304
STATE_BYTES_MAX = 262144
SIGNAL_BYTES_MAX = 65536
CONTEXT_BYTES_MAX = 8192
FRAME_BYTES_MAX = 4194304
PARTS_MAX = 256
BATCH_TASKS_MAX = 250
BATCH_BYTES_MAX = 524288
BATCH_PARENTS_MAX = 500
BATCH_NAMES_MAX = 40
BATCH_TIED_MAX = 100
CYCLE_NODES_MAX = 10000
CALL_DEADLINE_MS = 5000
SCRIPT_LIBRARY = 3

FIELDS: dict[str, tuple[str, int, int, str, Any, Any]] = {
    "function": ('FUNCTION', 0, 0, 'must be 1 to 128 of A-Za-z0-9_.:/-', None, None),
    "args": ('ARRAY', 0, 0, 'must be a JSON array', None, None),
    "vars": ('OBJECT', 0, 0, 'must be a JSON object', None, None),
    "id": ('ID', 0, 0, 'must be 1 to 128 of A-Za-z0-9_.:-', None, None),
    "task_name": ('LABEL', 0, 0, 'must be 1 to 128 bytes of text without control characters', None, None),
    "group_name": ('GROUP', 0, 0, 'must be 1 to 128 of A-Za-z0-9_.-', None, None),
    "start_time": ('TIME', 0, 0, 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch', None, None),
    "stop_time": ('TIME', 0, 0, 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch', None, None),
    "timeout": ('TIMEOUT', 0, 315576000, 'must be a number of seconds > 0, at most ten years', None, None),
    "repeats": ('COUNT', 0, 1000000000000000, 'must be a whole number >= 0 (0: without end)', 1, 'repeats'),
    "period": ('SECONDS', 0, 10000000000, 'must be a number of seconds >= 0', 60, 'period'),
    "prevent_drift": ('FLAG', 0, 1, 'must be true or false', False, 'drift'),
    "retry_failed": ('COUNT', -1, 1000000000000000, 'must be a whole number >= -1 (-1: without end)', 0, 'retry'),
    "retry_delay": ('SECONDS', 0, 10000000000, 'must be a number of seconds >= 0', None, 'delay'),
    "retry_backoff": ('FACTOR', 1, 100, 'must be a number from 1 to 100', 1, 'backoff'),
    "retry_max_delay": ('SECONDS', 0, 10000000000, 'must be a number of seconds >= 0', 3600, 'cap'),
    "immediate": ('FLAG', 0, 1, 'must be true or false', False, 'level'),
    "priority": ('COUNT', -100, 100, 'must be a whole number from -100 to 100', 0, 'level'),
    "disabled": ('FLAG', 0, 1, 'must be true or false', False, 'disabled'),
    "result_ttl": ('SECONDS', 0, 10000000000, 'must be a number of seconds >= 0', 86400, 'ttl'),
    "discard_results": ('FLAG', 0, 1, 'must be true or false', False, 'discard'),
    "cronline": ('CRON', 0, 0, 'must be five fields: minute hour day month weekday', None, None),
    "timezone": ('ZONE', 0, 0, 'must be the name of a time zone, such as Europe/Rome', None, None),
    "max_crashes": ('COUNT', -1, 1000000000000000, 'must be a whole number >= 1 (-1: without end)', 3, 'crashes'),
    "depends_on": ('IDS', 0, 0, 'must be an array of up to 1000 ids, ID or GROUP/ID', [], None),
    "on_dependency": ('DEPENDENCY', 0, 0, 'must be fail or run', 'fail', 'anyway'),
    "broadcast": ('FLAG', 0, 1, 'must be true or false', False, 'cast'),
    "sync_output": ('SECONDS', 0, 315576000, 'must be a number of seconds >= 0', 0, None),
    "durability": ('DURABILITY', 0, 0, 'must be 1, 2, 3 or replicas=N with N from 1 to 100', 1, None),
    "tags": ('TAGS', 0, 0, 'must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-', [], None),
    "traceparent": ('TRACE', 0, 0, 'must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it', None, None),
    "missed": ('MISSED', 0, 0, 'must be one, all or none', 'one', 'missed'),
    "batch": ('BATCH', 0, 0, 'must be 1 to 64 of A-Za-z0-9_.:-', None, None),
    "after_batch": ('BATCH', 0, 0, 'must be 1 to 64 of A-Za-z0-9_.:-', None, None),
    "on_failure": ('FAILURE', 0, 0, 'must be next or end', 'end', 'onward'),
    "limits": ('LIMITS', 0, 0, 'must be an array of up to three limits, each NAME or NAME/KEY of A-Za-z0-9_.-', [], None),
    "unique": ('UNIQUE', 0, 0, 'must be true, or 1 to 128 visible characters of ASCII', False, 'unique'),
    "unique_for": ('SECONDS', 0, 10000000000, 'must be a number of seconds >= 0', 0, 'hold'),
    "on_duplicate": ('DUPLICATE', 0, 0, 'must be keep, refuse or replace', 'keep', 'dup'),
}
