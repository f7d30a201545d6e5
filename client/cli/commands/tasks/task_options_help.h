/* SPDX-License-Identifier: MIT */
/* Generated from schema/ by tools/generate. Do not edit. */
/* clang-format off */
/* A part of the usage in cmd_queue_task.c. */
#define TASK_OPTIONS_HELP \
    "\n" \
    "What runs:\n" \
    "  --args JSON           The positional arguments of the function, as a JSON\n" \
    "                        array.\n" \
    "  --vars JSON           The named arguments of the function, as a JSON object.\n" \
    "  --group-name G        The group whose workers run the task. Default: main.\n" \
    "  --broadcast           The task runs once on every live worker of its group.\n" \
    "  --context JSON        Values that travel with the task, such as a tenant, as\n" \
    "                        a JSON object of up to 8 KiB. The run gets them beside\n" \
    "                        its arguments.\n" \
    "\n" \
    "Names:\n" \
    "  --id ID               The id of the task. A second task with the same id in\n" \
    "                        the same group is not queued. Default: a new id.\n" \
    "  --task-name NAME      A label for the task, which lists show and searches\n" \
    "                        find. Default: the name of the function.\n" \
    "  --tag T               Up to 16 words by which you can find the task. Repeat\n" \
    "                        the option, or use commas, to give several.\n" \
    "  --traceparent T       The W3C Trace Context of the code that queues the task.\n" \
    "                        The runs of the task join that trace. Default: the\n" \
    "                        caller's trace; on the command line, TRACEPARENT.\n" \
    "\n" \
    "When it runs:\n" \
    "  --start-time T        The task does not start before this time. Write now,\n" \
    "                        +45s, -2h, an RFC 3339 date with its zone, or seconds\n" \
    "                        since the epoch. Default: now.\n" \
    "  --stop-time T         The task does not start after this time, and becomes\n" \
    "                        EXPIRED instead.\n" \
    "  --immediate           The task starts before the other due tasks of the same\n" \
    "                        priority.\n" \
    "  --priority N          Due tasks with a higher priority start first. It ranges\n" \
    "                        from -100 to 100. Default: 0.\n" \
    "  --disabled            The task does not start until it is enabled.\n" \
    "  --limit NAME[/KEY]    The task waits until each of these limits has room for\n" \
    "                        it. A task can name up to four; see stint limit --help.\n" \
    "                        Repeat the option, or use commas, to give several.\n" \
    "  --cost LIMIT=N        What the task costs at the rates of its limits, such as\n" \
    "                        the tokens of a request. Default: 1 at each limit.\n" \
    "\n" \
    "Repeating:\n" \
    "  --repeats N           How many successful runs the task has. With 0, it\n" \
    "                        repeats without end. Default: 1, or 0 with a cronline.\n" \
    "  --period S            How many seconds pass from the start of one run to the\n" \
    "                        start of the next. Default: 60.\n" \
    "  --prevent-drift       Runs start a whole number of periods after\n" \
    "                        --start-time, even if an earlier run was late.\n" \
    "  --cronline EXPR       The task runs whenever this cron expression matches,\n" \
    "                        instead of once every period. See stint cron --help.\n" \
    "  --timezone Z          The time zone of the cronline and of times without an\n" \
    "                        offset, such as Europe/Rome. Default: UTC.\n" \
    "  --missed one|all|none\n" \
    "                        How many runs make up for the matches of a cronline\n" \
    "                        that passed while no worker was free. Default: one.\n" \
    "\n" \
    "Failures:\n" \
    "  --timeout S           How many seconds a run may take before its worker ends\n" \
    "                        it. Default: the timeout of the function, or 60.\n" \
    "  --retry-failed N      How many times in a row a failed run is tried again.\n" \
    "                        With -1, it is tried again without end. Default: 0.\n" \
    "  --retry-delay S       How many seconds pass from the end of a failed run to\n" \
    "                        its first retry. Default: the period.\n" \
    "  --retry-backoff X     Each further retry waits this many times as long as the\n" \
    "                        one before it. Default: 1.\n" \
    "  --retry-max-delay S   The longest delay, in seconds, to which --retry-backoff\n" \
    "                        lets retries grow. Default: 3600.\n" \
    "  --max-crashes N       The task becomes FAILED when this many of its runs in a\n" \
    "                        row are lost with their worker. With -1, it is always\n" \
    "                        run again. With 1, a run that was cut off is never\n" \
    "                        repeated. Default: 3.\n" \
    "  --on-failure next|end\n" \
    "                        What a repeating task does when a run has failed and no\n" \
    "                        retries are left. With next it goes on to its next run,\n" \
    "                        and with end it ends. Default: end, or next with a\n" \
    "                        cronline.\n" \
    "\n" \
    "Dependencies:\n" \
    "  --depends-on ID,...   The task waits until the tasks with these ids are\n" \
    "                        COMPLETED. Write GROUP/ID for a task of another group.\n" \
    "                        Repeat the option, or use commas, to give several.\n" \
    "  --on-dependency fail|run\n" \
    "                        What the task does if a task or batch that it waits for\n" \
    "                        does not complete. With fail it fails too, and with run\n" \
    "                        it runs anyway. Default: fail.\n" \
    "  --batch B             The task becomes a member of the batch with this name.\n" \
    "  --after-batch B       The task waits until this batch is closed and all its\n" \
    "                        members have ended.\n" \
    "  --caller WORD         The workflow of which the task is a child. The task is\n" \
    "                        stopped with that workflow, and is kept for as long as\n" \
    "                        the workflow needs its result.\n" \
    "  --detached            The task goes on if the workflow that has called it is\n" \
    "                        stopped.\n" \
    "\n" \
    "Duplicates:\n" \
    "  --unique [KEY]        While the task owns this key, no other task with the\n" \
    "                        same key is queued in its group. If you name no key,\n" \
    "                        Stint makes one of the function and its arguments.\n" \
    "  --unique-for S        How many seconds the task owns its unique key, whether\n" \
    "                        it has ended or not. Default: until the task has ended.\n" \
    "  --on-duplicate keep|refuse|replace\n" \
    "                        What happens if another task owns the unique key. keep\n" \
    "                        returns the id of that task, refuse fails, and replace\n" \
    "                        gives that task the new arguments, options and times.\n" \
    "                        Default: keep.\n" \
    "\n" \
    "What is kept:\n" \
    "  --result-ttl S        How many seconds the task is kept after it has ended,\n" \
    "                        unless it has failed: see --failed-ttl. Default: 86400.\n" \
    "  --discard-results     Stint keeps no result, error or output of the task, and\n" \
    "                        no history of its earlier runs.\n" \
    "  --sync-output S       The worker publishes the output of a running task every\n" \
    "                        so many seconds. With 0, it does so only when the run\n" \
    "                        ends. Default: 0.\n" \
    "  --durability 1|2|3|replicas=N\n" \
    "                        How safely Redis must have stored the task before\n" \
    "                        queueing returns. 1 means in memory, and on disk within\n" \
    "                        a second if Redis has an append-only file. 2 means on\n" \
    "                        disk, 3 also on a replica, and replicas=N on N\n" \
    "                        replicas. Default: 1.\n" \
    "  --failed-ttl S        How many seconds the task is kept after it has failed.\n" \
    "                        Without this option, it is kept for 14 days, or for its\n" \
    "                        --result-ttl if that is longer. Default: 1209600.\n"
