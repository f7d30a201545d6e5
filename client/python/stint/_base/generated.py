# SPDX-License-Identifier: MIT
# Generated from schema/ by tools/generate. Do not edit.
from __future__ import annotations

from typing import Any, NamedTuple

WORD_BYTES_MAX = 128
KEY_BYTES_MAX = 512
ARGS_BYTES_MAX = 1048432
JSON_DEPTH_MAX = 64
CRON_TEXT_LEN = 500
DEPENDS_MAX = 1000
TAGS_MAX = 16
TASK_LIMITS_MAX = 4
COST_MAX = 1000000000
RESULT_BYTES_MAX = 262144
LARGE_BYTES_MAX = 67108864
LARGE_FRAME_BYTES_MAX = 142606336
OUTPUT_BYTES_MAX = 65536
ERROR_BYTES_MAX = 1000
CAUSE_BYTES_MAX = 65536
KEYRING_MAX = 8
SEAL_PLAIN_BYTES = 2048
SEAL_BYTES_MAX = 4194304
STATE_BYTES_MAX = 262144
SESSION_BYTES_MAX = 1048576
SIGNAL_BYTES_MAX = 65536
VALUE_BYTES_MAX = 65536
CONTEXT_BYTES_MAX = 8192
FRAME_BYTES_MAX = 4194304
PARTS_MAX = 256
CHUNK_TASKS_MAX = 250
CHUNK_BYTES_MAX = 524288
CHUNK_PARENTS_MAX = 500
CHUNK_NAMES_MAX = 40
CHUNK_TIED_MAX = 100
CYCLE_NODES_MAX = 10000
CALL_DEADLINE_MS = 5000
TEN_YEARS_S = 315576000
LONG_S = 10000000000
COUNT_MAX = 1000000000000000
JOURNAL_STEPS_MAX = 10000
STEP_NAME_BYTES_MAX = 100
STEP_VALUE_BYTES_MAX = 524288
STEP_CHILDREN_MAX = 250
JOURNAL_BYTES_MAX = 16777216
MAP_CHILDREN_MAX = 50000
WARM_MAX = 1000
ASKED_RETRIES_MAX = 20
SCRIPT_LIBRARY = 8


class Field(NamedTuple):
    """An option of a task."""

    kind: str
    error: str  # the message for a wrong value
    least: int = 0
    most: int = 0
    default: Any = None
    choices: tuple[str, ...] = ()  # a record stores the index of the word
    rule: str | None = None  # its key in a state record
    is_as_given: bool = False  # its default is stored like any other value


FIELDS = {
    'function': Field('FUNCTION', 'must be 1 to 128 of A-Za-z0-9_.:/-'),
    'args': Field('ARRAY', 'must be a JSON array'),
    'vars': Field('OBJECT', 'must be a JSON object'),
    'id': Field('ID', 'must be 1 to 128 of A-Za-z0-9_.:-'),
    'task_name': Field('LABEL', 'must be 1 to 128 bytes of text without control characters'),
    'group_name': Field('GROUP', 'must be 1 to 128 of A-Za-z0-9_.-'),
    'start_time': Field('TIME', 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch'),
    'stop_time': Field('TIME', 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch'),
    'timeout': Field('TIMEOUT', 'must be a number of seconds > 0, at most ten years', most=315576000),
    'repeats': Field('COUNT', 'must be a whole number >= 0 (0: without end)', most=1000000000000000, default=1, rule='repeats'),
    'period': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, default=60, rule='period', is_as_given=True),
    'prevent_drift': Field('FLAG', 'must be true or false', default=False, rule='drift'),
    'retry_failed': Field('COUNT', 'must be a whole number >= -1 (-1: without end)', least=-1, most=1000000000000000, default=0, rule='retry', is_as_given=True),
    'retry_delay': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, rule='delay', is_as_given=True),
    'retry_backoff': Field('FACTOR', 'must be a number from 1 to 100', least=1, most=100, default=1, rule='backoff', is_as_given=True),
    'retry_max_delay': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, default=3600, rule='cap', is_as_given=True),
    'immediate': Field('FLAG', 'must be true or false', default=False, rule='level'),
    'priority': Field('COUNT', 'must be a whole number from -100 to 100', least=-100, most=100, default=0, rule='level'),
    'disabled': Field('FLAG', 'must be true or false', default=False, rule='disabled'),
    'result_ttl': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, default=86400, rule='ttl', is_as_given=True),
    'discard_results': Field('FLAG', 'must be true or false', default=False, rule='discard'),
    'cronline': Field('CRON', 'must be five fields: minute hour day month weekday'),
    'timezone': Field('ZONE', 'must be the name of a time zone, such as Europe/Rome'),
    'max_crashes': Field('COUNT', 'must be a whole number >= 1 (-1: without end)', least=-1, most=1000000000000000, default=3, rule='crashes', is_as_given=True),
    'depends_on': Field('IDS', 'must be an array of up to 1000 ids, ID or GROUP/ID', default=[]),
    'on_dependency': Field('CHOICE', 'must be fail or run', default='fail', choices=('fail', 'run'), rule='anyway'),
    'broadcast': Field('FLAG', 'must be true or false', default=False, rule='cast'),
    'sync_output': Field('SECONDS', 'must be a number of seconds >= 0', most=315576000, default=0),
    'durability': Field('DURABILITY', 'must be 1, 2, 3 or replicas=N with N from 1 to 100', default=1),
    'tags': Field('TAGS', 'must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-', default=[]),
    'traceparent': Field('TRACE', 'must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it'),
    'missed': Field('CHOICE', 'must be one, all or none', default='one', choices=('one', 'all', 'none'), rule='missed'),
    'batch': Field('BATCH', 'must be 1 to 64 of A-Za-z0-9_.:-'),
    'after_batch': Field('BATCH', 'must be 1 to 64 of A-Za-z0-9_.:-'),
    'on_failure': Field('CHOICE', 'must be next or end', default='end', choices=('end', 'next'), rule='onward'),
    'limits': Field('LIMITS', 'must be an array of up to four limits, each NAME or NAME/KEY: a NAME of A-Za-z0-9_.-, a KEY of 1 to 512 bytes', default=[]),
    'unique': Field('UNIQUE', 'must be true, or 1 to 512 bytes of text', default=False, rule='unique'),
    'unique_for': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, default=0, rule='hold'),
    'on_duplicate': Field('CHOICE', 'must be keep, refuse or replace', default='keep', choices=('keep', 'refuse', 'replace'), rule='dup'),
    'caller': Field('CALLER', 'must be PART/ID@LIFE, as the step of a workflow has returned it'),
    'detached': Field('FLAG', 'must be true or false', default=False, rule='detached'),
    'context': Field('OBJECT', 'must be a JSON object'),
    'failed_ttl': Field('SECONDS', 'must be a number of seconds >= 0', most=10000000000, default=1209600, rule='fttl', is_as_given=True),
    'costs': Field('COSTS', 'must give up to four limits each a whole number from 0 to 1000000000'),
}
# The defaults that differ for a task with a cronline.
CRONLINE_DEFAULTS = {'repeats': 0, 'on_failure': 'next'}
# Options that need one of some others, and the message if all are missing.
NEEDS = {'timezone': (('cronline',), 'has no meaning without a cronline'), 'on_dependency': (('depends_on', 'after_batch'), 'has no meaning without depends_on or after_batch')}
# The options that the stored JSON has after the arguments, in their order.
STORED = ('task_name', 'timeout', 'depends_on', 'cronline', 'timezone', 'tags', 'limits', 'traceparent', 'durability', 'sync_output', 'caller', 'costs', 'after_batch', 'batch')
# Those of them that the script queue_task is told, and under which key.
ANNOUNCED = {'cronline': 'cron', 'caller': 'caller', 'costs': 'cost', 'limits': 'limit', 'after_batch': 'behind', 'batch': 'batch'}
# The options that a task has from its function, unless it names them.
INHERITED = ('period', 'retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay', 'result_ttl', 'discard_results', 'max_crashes', 'limits', 'unique', 'unique_for', 'on_duplicate', 'failed_ttl', 'costs')
# The rules by which a task says that it names a default that is not stored.
DECLINED = {'discard_results': 'retain', 'limits': 'unbound', 'unique': 'plural', 'unique_for': 'plural'}
# The options that a status shows after its own fields.
SHOWN = ('timeout', 'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay', 'immediate', 'priority', 'disabled', 'result_ttl', 'discard_results', 'cronline', 'timezone', 'max_crashes', 'depends_on', 'on_dependency', 'broadcast', 'sync_output', 'durability', 'tags', 'traceparent', 'missed', 'batch', 'after_batch', 'on_failure', 'limits', 'unique', 'unique_for', 'on_duplicate', 'caller', 'detached', 'failed_ttl', 'costs')
# The counts of a status, and their keys in a state record.
COUNTS = {'times_run': 'run', 'times_failed': 'failed'}
# Pairs of schema/synonyms.toml: " other=own ", without underscores.
SYNONYMS = (
    " data=args payload=args kwargs=vars taskid=id jobid=id name=taskname "
    "shadow=taskname queue=groupname routingkey=groupname queue=group "
    "queues=group q=group routingkey=group pause=group purge=group "
    "countdown=starttime eta=starttime delay=starttime startdate=starttime "
    "expires=stoptime enddate=stoptime ttl=stoptime defaulttimeout=timeout "
    "timelimit=timeout softtimelimit=timeout every=period "
    "repeatevery=period runevery=period crontab=cronline pattern=cronline "
    "repeat=cronline schedule=cronline tz=timezone retries=retryfailed "
    "maxretries=retryfailed attempts=retryfailed autoretryfor=retryon "
    "defaultretrydelay=retrydelay backoff=retrybackoff "
    "retrybackoffmax=retrymaxdelay resultexpires=resultttl "
    "removeoncomplete=resultttl failurettl=failedttl "
    "removeonfail=failedttl ignoreresult=discardresults ratelimit=limits "
    "limiter=limits concurrency=limits ratelimit=limit "
    "deduplication=unique concurrency=running max=rate duration=per "
    "since=from app=celery a=celery c=concurrency hostname=name n=name "
    "l=loglevel maxtasksperchild=maxtasks maxmemoryperchild=maxrss "
    "result=taskstatus promote=runnow beat=schedules inspect=workers "
    "flower=broker add=queuetask enqueue=queuetask call=queuetask "
    "revoke=stoptask remove=deletetask retry=requeue cancel=stop "
    "revoke=stop ")
