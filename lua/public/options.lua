-- SPDX-License-Identifier: MIT
-- Generated from schema/ by tools/generate. Do not edit.
-- The options of a task and the fields of its status. schema/options.toml explains the keys.
-- `usual` is the JSON that a status shows without the option.
local options = {}

options.ARGS_BYTES_MAX = 1048432
options.CONTEXT_BYTES_MAX = 8192
options.DEPENDS_MAX = 1000
options.JSON_DEPTH_MAX = 64
options.TAGS_MAX = 16
options.TASK_LIMITS_MAX = 4

options.BY_NAME = {
    ['function'] = {kind = 'function', usual = 'null',
        error = 'must be 1 to 128 of A-Za-z0-9_.:/-'},
    ['args'] = {kind = 'array', usual = 'null', error = 'must be a JSON array'},
    ['vars'] = {kind = 'object', usual = 'null', error = 'must be a JSON object'},
    ['id'] = {kind = 'id', usual = 'null', error = 'must be 1 to 128 of A-Za-z0-9_.:-'},
    ['task_name'] = {kind = 'label', usual = 'null',
        error = 'must be 1 to 128 bytes of text without control characters'},
    ['group_name'] = {kind = 'group', usual = 'null', error = 'must be 1 to 128 of A-Za-z0-9_.-'},
    ['start_time'] = {kind = 'time', usual = 'null',
        error = 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch'},
    ['stop_time'] = {kind = 'time', usual = 'null',
        error = 'must be a time: now, +45s, -2h, RFC 3339 with a zone, or seconds since the epoch'},
    ['timeout'] = {kind = 'timeout', least = 0, most = 315576000, usual = 'null',
        error = 'must be a number of seconds > 0, at most ten years'},
    ['repeats'] = {kind = 'count', least = 0, most = 1000000000000000, default = 1,
        default_with_cronline = 0, usual = '1', field = 'repeats', rule = 'repeats',
        error = 'must be a whole number >= 0 (0: without end)'},
    ['period'] = {kind = 'seconds', least = 0, most = 10000000000, default = 60, usual = '60',
        field = 'period', rule = 'period', is_as_given = true,
        error = 'must be a number of seconds >= 0'},
    ['prevent_drift'] = {kind = 'flag', default = false, usual = 'false', field = 'prevent_drift',
        rule = 'drift', error = 'must be true or false'},
    ['retry_failed'] = {kind = 'count', least = -1, most = 1000000000000000, default = 0,
        usual = '0', field = 'retry_failed', rule = 'retry', is_as_given = true,
        error = 'must be a whole number >= -1 (-1: without end)'},
    ['retry_delay'] = {kind = 'seconds', least = 0, most = 10000000000, usual = 'null',
        field = 'retry_delay', rule = 'delay', is_as_given = true,
        error = 'must be a number of seconds >= 0'},
    ['retry_backoff'] = {kind = 'factor', least = 1, most = 100, default = 1, usual = '1',
        field = 'retry_backoff', rule = 'backoff', is_as_given = true,
        error = 'must be a number from 1 to 100'},
    ['retry_max_delay'] = {kind = 'seconds', least = 0, most = 10000000000, default = 3600,
        usual = '3600', field = 'retry_max_delay', rule = 'cap', is_as_given = true,
        error = 'must be a number of seconds >= 0'},
    ['immediate'] = {kind = 'flag', default = false, usual = 'false', field = 'priority',
        rule = 'level', error = 'must be true or false'},
    ['priority'] = {kind = 'count', least = -100, most = 100, default = 0, usual = '0',
        field = 'priority', rule = 'level', error = 'must be a whole number from -100 to 100'},
    ['disabled'] = {kind = 'flag', default = false, usual = 'false', field = 'disabled',
        rule = 'disabled', error = 'must be true or false'},
    ['result_ttl'] = {kind = 'seconds', least = 0, most = 10000000000, default = 86400,
        usual = '86400', field = 'result_ttl', rule = 'ttl', is_as_given = true,
        error = 'must be a number of seconds >= 0'},
    ['discard_results'] = {kind = 'flag', default = false, usual = 'false',
        field = 'discard_results', rule = 'discard', declined = 'retain',
        error = 'must be true or false'},
    ['cronline'] = {kind = 'cron', usual = 'null', announce = 'cron',
        error = 'must be five fields: minute hour day month weekday'},
    ['timezone'] = {kind = 'zone', usual = 'null', needs = {'cronline'},
        needs_error = 'has no meaning without a cronline',
        error = 'must be the name of a time zone, such as Europe/Rome'},
    ['max_crashes'] = {kind = 'count', least = -1, most = 1000000000000000, default = 3,
        usual = '3', field = 'max_crashes', rule = 'crashes', is_as_given = true,
        error = 'must be a whole number >= 1 (-1: without end)'},
    ['depends_on'] = {kind = 'ids', usual = '[]',
        error = 'must be an array of up to 1000 ids, ID or GROUP/ID'},
    ['on_dependency'] = {kind = 'choice', choices = {'fail', 'run'}, default = 'fail',
        usual = '"fail"', field = 'run_if_parent_failed', rule = 'anyway',
        needs = {'depends_on', 'after_batch'},
        needs_error = 'has no meaning without depends_on or after_batch',
        error = 'must be fail or run'},
    ['broadcast'] = {kind = 'flag', default = false, usual = 'false', field = 'broadcast',
        rule = 'cast', error = 'must be true or false'},
    ['sync_output'] = {kind = 'seconds', least = 0, most = 315576000, default = 0, usual = '0',
        error = 'must be a number of seconds >= 0'},
    ['durability'] = {kind = 'durability', default = 1, usual = '1',
        error = 'must be 1, 2, 3 or replicas=N with N from 1 to 100'},
    ['tags'] = {kind = 'tags', usual = '[]',
        error = 'must be an array of up to 16 words, each 1 to 64 of A-Za-z0-9_.:/-'},
    ['traceparent'] = {kind = 'trace', usual = 'null',
        error = 'must be 00-TRACE-SPAN-FLAGS as W3C Trace Context has it'},
    ['missed'] = {kind = 'choice', choices = {'one', 'all', 'none'}, default = 'one',
        usual = '"one"', field = 'missed', rule = 'missed', error = 'must be one, all or none'},
    ['batch'] = {kind = 'batch', usual = 'null', announce = 'batch',
        error = 'must be 1 to 64 of A-Za-z0-9_.:-'},
    ['after_batch'] = {kind = 'batch', usual = 'null', announce = 'behind',
        error = 'must be 1 to 64 of A-Za-z0-9_.:-'},
    ['on_failure'] = {kind = 'choice', choices = {'end', 'next'}, default = 'end',
        default_with_cronline = 'next', usual = '"end"', field = 'continue_after_failure',
        rule = 'onward', error = 'must be next or end'},
    ['limits'] = {kind = 'limits', usual = '[]', announce = 'limit', declined = 'unbound',
        error = 'must be an array of up to four limits, each NAME or NAME/KEY: a NAME of A-Za-z0-9_.-, a KEY of 1 to 512 bytes'},
    ['unique'] = {kind = 'unique', default = false, usual = 'false', field = 'unique',
        rule = 'unique', declined = 'plural', error = 'must be true, or 1 to 512 bytes of text'},
    ['unique_for'] = {kind = 'seconds', least = 0, most = 10000000000, default = 0, usual = '0',
        field = 'unique_for', rule = 'hold', declined = 'plural',
        error = 'must be a number of seconds >= 0'},
    ['on_duplicate'] = {kind = 'choice', choices = {'keep', 'refuse', 'replace'},
        default = 'keep', usual = '"keep"', field = 'on_duplicate', rule = 'dup',
        error = 'must be keep, refuse or replace'},
    ['caller'] = {kind = 'caller', usual = 'null', announce = 'caller',
        error = 'must be PART/ID@LIFE, as the step of a workflow has returned it'},
    ['detached'] = {kind = 'flag', default = false, usual = 'false', field = 'detached',
        rule = 'detached', error = 'must be true or false'},
    ['context'] = {kind = 'object', usual = 'null', error = 'must be a JSON object'},
    ['failed_ttl'] = {kind = 'seconds', least = 0, most = 10000000000, default = 1209600,
        usual = '1209600', field = 'failed_ttl', rule = 'fttl', is_as_given = true,
        error = 'must be a number of seconds >= 0'},
    ['costs'] = {kind = 'costs', usual = 'null', announce = 'cost',
        error = 'must give up to four limits each a whole number from 0 to 1000000000'},
}

-- All options.
options.NAMES = {
    'function', 'args', 'vars', 'id', 'task_name', 'group_name', 'start_time', 'stop_time',
    'timeout', 'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay',
    'retry_backoff', 'retry_max_delay', 'immediate', 'priority', 'disabled', 'result_ttl',
    'discard_results', 'cronline', 'timezone', 'max_crashes', 'depends_on', 'on_dependency',
    'broadcast', 'sync_output', 'durability', 'tags', 'traceparent', 'missed', 'batch',
    'after_batch', 'on_failure', 'limits', 'unique', 'unique_for', 'on_duplicate', 'caller',
    'detached', 'context', 'failed_ttl', 'costs'
}

-- The options that become rules of queue_task.
options.RULE_ORDER = {
    'repeats', 'period', 'prevent_drift', 'retry_failed', 'retry_delay', 'retry_backoff',
    'retry_max_delay', 'priority', 'disabled', 'result_ttl', 'discard_results', 'max_crashes',
    'cronline', 'missed', 'on_dependency', 'broadcast', 'on_failure', 'caller', 'detached',
    'failed_ttl', 'costs', 'limits', 'unique', 'unique_for', 'on_duplicate', 'after_batch',
    'batch'
}

-- The options that the stored JSON has.
options.JSON_ORDER = {
    'task_name', 'timeout', 'depends_on', 'cronline', 'timezone', 'tags', 'limits', 'traceparent',
    'durability', 'sync_output', 'caller', 'costs', 'after_batch', 'batch'
}

-- The fields of a status.
options.STATUS_ORDER = {
    'id', 'function', 'task_name', 'group_name', 'status', 'kind', 'args', 'vars', 'context',
    'cut', 'locked', 'queued_time', 'start_time', 'stop_time', 'next_run_time', 'last_run_time',
    'times_run', 'times_failed', 'worker', 'reason', 'timeout', 'repeats', 'period',
    'prevent_drift', 'retry_failed', 'retry_delay', 'retry_backoff', 'retry_max_delay',
    'immediate', 'priority', 'disabled', 'result_ttl', 'discard_results', 'cronline', 'timezone',
    'max_crashes', 'depends_on', 'on_dependency', 'broadcast', 'sync_output', 'durability',
    'tags', 'traceparent', 'missed', 'batch', 'after_batch', 'on_failure', 'limits', 'unique',
    'unique_for', 'on_duplicate', 'caller', 'detached', 'failed_ttl', 'costs', 'progress',
    'result', 'result_bytes', 'output', 'state', 'unread_signals', 'error', 'error_class', 'runs'
}

-- The counts of a status, and their fields in a record.
options.COUNTS = {times_run = 'times_run', times_failed = 'times_failed'}

-- The reply of stats, after Redis's time.
options.STATS_REPLY = {
    'queued', 'parked', 'disabled', 'assigned', 'running', 'due', 'completed', 'failed',
    'timeout', 'stopped', 'expired', 'retained', 'oldest_due', 'workers', 'next_due', 'waiting',
    'broadcasts', 'paused', 'events', 'parts', 'counted', 'breakers', 'failed_runs', 'due_held',
    'idle', 'behind', 'behind_wait', 'outbox_wait', 'outbox_refused', 'relay_due', 'relay_taken',
    'unarchived', 'archive_lag'
}

-- Pairs of schema/synonyms.toml: " other=own ", without underscores.
options.SYNONYMS =
    " data=args payload=args kwargs=vars taskid=id jobid=id name=taskname " ..
    "shadow=taskname queue=groupname routingkey=groupname queue=group " ..
    "queues=group q=group routingkey=group pause=group purge=group " ..
    "countdown=starttime eta=starttime delay=starttime startdate=starttime " ..
    "expires=stoptime enddate=stoptime ttl=stoptime defaulttimeout=timeout " ..
    "timelimit=timeout softtimelimit=timeout every=period " ..
    "repeatevery=period runevery=period crontab=cronline pattern=cronline " ..
    "repeat=cronline schedule=cronline tz=timezone retries=retryfailed " ..
    "maxretries=retryfailed attempts=retryfailed autoretryfor=retryon " ..
    "defaultretrydelay=retrydelay backoff=retrybackoff " ..
    "retrybackoffmax=retrymaxdelay resultexpires=resultttl " ..
    "removeoncomplete=resultttl failurettl=failedttl " ..
    "removeonfail=failedttl ignoreresult=discardresults ratelimit=limits " ..
    "limiter=limits concurrency=limits ratelimit=limit " ..
    "deduplication=unique concurrency=running max=rate duration=per " ..
    "since=from app=celery a=celery c=concurrency hostname=name n=name " ..
    "l=loglevel maxtasksperchild=maxtasks maxmemoryperchild=maxrss " ..
    "result=taskstatus promote=runnow beat=schedules inspect=workers " ..
    "flower=broker add=queuetask enqueue=queuetask call=queuetask " ..
    "revoke=stoptask remove=deletetask retry=requeue cancel=stop " ..
    "revoke=stop "

return options
