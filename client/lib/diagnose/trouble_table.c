/* SPDX-License-Identifier: MIT */
/* The code, the severity, the sentence and the remedy of each trouble. A code
 * never changes. docs/reference/troubles.md lists them all. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "text/time_text.h"
#include "text/utf8.h"
#include "trouble.h"

enum { WARNING, FAULT };

#define REDIS "Redis[ at {shard}]"
#define MOST  "[; {name} has {n} of {of}]"
#define STAND_BACK                                                             \
    ". Some workers stand back from {name}, because it keeps failing there"
#define FIND_TASKS                                                             \
    "`stint groups` shows which group holds the tasks. `stint backlog` names " \
    "the functions of a flood, `stint errors` the failed tasks, and "          \
    "`stint list --kind later` the tasks that are not due yet"
#define FIX_ERROR "fix the error that `stint errors --group {group}` shows."
#define RETRY_NOW                                                              \
    FIX_ERROR                                                                  \
    "[ Then retry at once: `stint run-now --matching {filter} --yes`.]"
#define ONE_QUOTA                                                              \
    "to share the quota, queue all its tasks in one group, with a priority "   \
    "for urgent work. "                                                        \
    "For a limit in each group, name both groups in the `group=` of its "      \
    "declaration"
#define RESUME_LIMIT                                                           \
    "[`stint limit {word} --group {group} --resume` ends the pause, and ]"     \
    "`stint audit` says who began it"
#define LIFT_HOLD                                                              \
    "wait: a run or an operator has asked for this hold, and the tasks go on " \
    "by themselves when it ends."                                              \
    "[ `stint limit {word} --group {group} --hold 0` lifts it now]"
#define FREE_MEMORY                                                            \
    "raise maxmemory.[ Or let Stint delete finished tasks early: "             \
    "`{command}`.] " FIND_TASKS

/* clang-format off */
const struct trouble_row trouble_table[TROUBLE_CODES] = {
    /* ---- Redis ---- */
    [TROUBLE_SHARD_AWAY] = {"shard_away", FAULT, "cluster",
        "a primary does not answer",
        "a primary does not answer: {detail}",
        "start it again, or let a replica take its place. The tasks of its groups wait, and all others go on"},
    [TROUBLE_REDIS_REPLICA] = {"redis_replica", FAULT, "role",
        "Redis is a replica",
        REDIS " is a replica, and takes no tasks",
        "name the primary, the Sentinels or the cluster in the URL"},
    [TROUBLE_REDIS_LOADING] = {"redis_loading", FAULT, "role",
        "Redis is loading its data",
        REDIS " is loading its data",
        "wait; the tasks go on by themselves"},
    [TROUBLE_REPLICAS_MISSING] = {"replicas_missing", FAULT, "replicas",
        "Redis refuses writes, because it lacks replicas",
        "{n} <replica is|replicas are> there[ instead of {of}], so " REDIS " refuses writes (NOREPLICAS)",
        "start its replicas, or lower min-replicas-to-write"},
    [TROUBLE_DISK_FAILING] = {"disk_failing", FAULT, "disk",
        "Redis cannot write to its disk",
        REDIS " cannot write to its disk: {detail}",
        "free its disk. If it still refuses writes (MISCONF), run BGREWRITEAOF, wait until that has succeeded, and restart Redis"},
    [TROUBLE_DISK_UNWRITTEN] = {"disk_unwritten", FAULT, "persistence",
        "Redis acknowledges tasks that it may not store",
        "the append-only file waits for a rewrite that has failed: " REDIS " acknowledges tasks that it may not store",
        "fix its disk, then run BGREWRITEAOF. Do not restart Redis before that has succeeded"},
    [TROUBLE_SAVE_FAILED] = {"save_failed", WARNING, "disk",
        "a snapshot or a rewrite has failed",
        REDIS " could not save its data in the background: {detail}",
        "look at Redis's log, and for room on its disk and memory for a fork"},
    [TROUBLE_EVICTION_ON] = {"eviction_on", FAULT, "eviction",
        "Redis drops tasks when memory is short",
        "maxmemory-policy is {detail}, so " REDIS " drops tasks when memory is short",
        "CONFIG SET maxmemory-policy noeviction, and set it in redis.conf or at your provider too"},
    [TROUBLE_MEMORY_FULL] = {"memory_full", FAULT, "memory",
        "Redis is full, and refuses new tasks",
        REDIS " is full, and refuses new tasks: {detail}",
        FREE_MEMORY},
    [TROUBLE_MEMORY_HIGH] = {"memory_high", WARNING, "memory",
        "Redis is nearly full",
        REDIS " is nearly full: {detail}",
        FREE_MEMORY},
    [TROUBLE_RETENTION_SHORTENED] = {"retention_shortened", WARNING, "memory",
        "finished tasks are deleted early, because memory is short",
        "memory is short, so " REDIS " keeps finished tasks for only about {time}",
        "raise maxmemory, or keep less: give tasks with large results a short result_ttl"},
    [TROUBLE_CONNECTIONS_HIGH] = {"connections_high", WARNING, "connections",
        "Redis has nearly as many connections as it allows",
        REDIS " has {n} <connection|connections> of maxclients {of}",
        "raise maxclients; a worker has three connections and one for each group"},
    [TROUBLE_DATA_LOST] = {"data_lost", FAULT, "data",
        "Redis has lost its data",
        "Redis has lost its data: a worker noticed that {time} ago. Tasks, schedules and limits are gone, or are as in an older snapshot",
        "deploy again, to set the schedules and limits that the code of the workers does not declare by itself. This "
        "problem clears when the workers restart. Queue the lost tasks again, and check persistence with `stint doctor`"},
    [TROUBLE_PARTS_UNEVEN] = {"parts_uneven", WARNING, "cluster",
        "a shard has more than its share of a group's parts",
        "{name} has {n} of the {of} <part|parts> of group {group}, and so bounds its rate. An even share is {detail}",
        "move the hash slots of some parts, whose tasks wait meanwhile: `deploy/move-slots{command}`"},

    /* ---- Workers ---- */
    [TROUBLE_LOAD_FAILING] = {"load_failing", WARNING, "workers",
        "workers end, because they cannot load their tasks",
        "worker {name}[ of release {subject}] could not load its tasks {time} ago[, and group {group} has {of} <task|tasks> due]: {detail}",
        "fix that error, or roll back to the previous release. The worker's log has the traceback"},
    [TROUBLE_NO_WORKERS] = {"no_workers", WARNING, "workers",
        "no worker takes tasks",
        "no worker takes tasks[: {detail}][; {of} due <task waits|tasks wait>, {n} in group {name}]",
        "start one with `stint worker`, or let disabled ones go on with `stint resume --all`"},
    [TROUBLE_WORKER_IMPAIRED] = {"worker_impaired", WARNING, "workers",
        "a worker cannot do all of its work",
        "{name} has trouble: {detail}",
        "remove the cause; `stint workers` shows all problems of a worker"},
    [TROUBLE_WORKER_STANDS_BACK] = {"worker_stands_back", WARNING, "workers",
        "a function keeps failing on some workers, while others complete it",
        "{subject} keeps failing on {detail}, while other workers complete it. They get its tasks, apart from trials",
        "compare the release, the settings and the host with those of the other workers. `stint errors --function {word}` shows the errors. A successful trial, a reload or a restart ends this"},
    [TROUBLE_WORKER_DEAD] = {"worker_dead", WARNING, "workers",
        "a worker has died",
        "worker {name} has died: its last heartbeat came {time} ago",
        "look for the reason in its log, and start a worker that serves its groups. This ends when that one has run for a minute, or else after an hour. Its tasks go to any worker that serves their group"},
    [TROUBLE_APPLICATION_ENDED] = {"application_ended", WARNING, "workers",
        "an application has ended while its worker ran tasks",
        "the application of worker {name} ended {time} ago, while it ran {detail}",
        "these tasks run again. If the application has crashed, one of them may be the cause: read its log, and stop that task"},
    [TROUBLE_RUNS_LOST] = {"runs_lost", WARNING, "workers",
        "a worker has lost its lease, and has given up runs",
        "worker {name} has lost its lease, and gave up a run {time} ago",
        "its tasks run again. Look for what kept it from Redis: the network, a busy Redis, or a host that stood still"},
    [TROUBLE_WORKER_CLOCK] = {"worker_clock", WARNING, "workers",
        "the clock of a worker's host is wrong",
        "the clock of {name}'s host is {time} off Redis's",
        "synchronize that host by NTP. Stint does not rely on its clock, but its logs show wrong times"},
    [TROUBLE_RESULTS_WAITING] = {"results_waiting", WARNING, "workers",
        "results wait in a worker, because Redis does not take them",
        "{n} <result waits|results wait> in worker {name}, because Redis does not take <it|them>",
        "look for a problem with Redis, or a slow network. Do not kill the worker, or these tasks run again"},

    /* ---- Tasks that wait ---- */
    [TROUBLE_GROUP_UNSERVED] = {"group_unserved", WARNING, "groups",
        "tasks are due, and no worker serves the group",
        "group {group} has {of} <task|tasks> due and no worker",
        "start a worker with `--group {group}`, or look for a typing error in that name"},
    [TROUBLE_GROUP_PAUSED] = {"group_paused", WARNING, "groups",
        "the group is paused",
        "group {group} is paused, with {of} <task|tasks> due",
        "`stint group {group} --resume` ends the pause, and `stint audit` says who began it"},
    [TROUBLE_GROUP_STUCK] = {"group_stuck", WARNING, "groups",
        "due tasks and free workers, but none starts",
        "group {group} has {of} due <task|tasks> and free workers, but none has started for {time}",
        "`stint why ID` says what a task waits for. Look at the logs of the workers"},
    [TROUBLE_FUNCTION_UNSERVED] = {"function_unserved", WARNING, "groups",
        "no worker can run a function",
        "group {group} has {of} <task of a function|tasks of functions> that no worker can run" MOST "[. {detail}]",
        "`stint why ID` tells whether workers lack the function, a key or a time zone, or are only busy"},
    [TROUBLE_WORKERS_BEHIND] = {"workers_behind", WARNING, "backlog",
        "more tasks are due than the workers can run in time",
        "{of} <task|tasks> of group {group} <waits|wait> for a free worker, for up to {time}[; {name} has about {n}]",
        "start more workers.[ If the tasks of {name} are a mistake, delete those that were queued to run at once: `stint delete-task --matching {filter} --yes`]"},
    [TROUBLE_BREAKER_OPEN] = {"breaker_open", WARNING, "backlog",
        "a breaker holds the tasks of a function",
        "the breaker of {name} in group {group} is open or closing, and holds {n} <task|tasks>",
        "`stint group {group}` shows a task with the error. Once you have fixed it, the breaker closes by itself"},
    [TROUBLE_LIMIT_CLOGGED] = {"limit_clogged", WARNING, "backlog",
        "tasks wait long for a limit",
        "{of} <task|tasks> of group {group} <waits|wait> for a limit, for up to {time}" MOST,
        "ask `stint why ID` what holds up a task of `stint list --group {group} --waits-for limit[ --limit-key {word}]`. "
        "It may be an earlier task that waits for something else. If the limit is too low, raise it.[ If these tasks are a mistake, stop them: "
        "`stint stop-task --matching {filter} --yes`]"},
    [TROUBLE_LIMIT_PAUSED] = {"limit_paused", WARNING, "limits",
        "a limit is paused",
        "limit {name} of group {group} is paused[, and holds {n} due <task|tasks>]",
        RESUME_LIMIT},
    [TROUBLE_LIMIT_HELD] = {"limit_held", WARNING, "limits",
        "a limit is held",
        "limit {name} of group {group} is held until {detail}[, and {n} due <task waits|tasks wait> for it]",
        LIFT_HOLD},
    [TROUBLE_PARENTS_LATE] = {"parents_late", WARNING, "backlog",
        "tasks wait long for their parents",
        "{of} <task|tasks> of group {group} <waits for its|wait for their> parents, for up to {time}",
        "`stint why ID` follows the parents to the first cause"},
    [TROUBLE_LIMIT_STRAY] = {"limit_stray", WARNING, "limits",
        "tasks name a limit that is not set in their group",
        "limit {subject} is [set in group {detail}, but ]not in group {group}, whose tasks name it",
        "they wait until it is set. Look for a typing error in its name, or set it with `stint limit {subject} --group {group}`"},
    [TROUBLE_LIMIT_ELSEWHERE] = {"limit_elsewhere", WARNING, "limits",
        "tasks wait for a limit that belongs to another group",
        "limit {subject} belongs to group {detail}, so the tasks of group {group} that name it wait",
        ONE_QUOTA},
    [TROUBLE_LIMIT_DOUBLED] = {"limit_doubled", WARNING, "limits",
        "two groups each get the whole quota of a declared limit",
        "tasks of the groups {detail} and {group} use limit {subject}, and each group gets its whole quota",
        ONE_QUOTA},

    /* ---- Tasks that fail ---- */
    [TROUBLE_RUNS_FAILING] = {"runs_failing", WARNING, "errors",
        "many runs fail",
        "{n} of the last {of} <run|runs>[ of {subject}] in group {group} failed[; {detail}]",
        FIX_ERROR "[ If the failed tasks are children of workflows, requeue those workflows, which stay FAILED otherwise. To run other failed tasks again: "
        "`stint requeue-task --matching {filter} --yes`. "
        "A workflow that has compensated for its steps fails again, and stint why then says what it needs]"},
    [TROUBLE_TASKS_RETRYING] = {"tasks_retrying", WARNING, "errors",
        "many tasks of a function wait for a retry",
        "[{detail} ]{n} <task|tasks> of {name} in group {group} <has failed, and waits|have failed, and wait> for a retry",
        RETRY_NOW},
    [TROUBLE_FAILED_KEPT] = {"failed_kept", WARNING, "runs",
        "a group keeps failed tasks",
        "group {group} keeps {n} failed {detail}",
        "`stint errors --group {group}` shows why they have failed. Requeue or delete them"},
    [TROUBLE_FAILED_PILING_UP] = {"failed_piling_up", WARNING, "runs",
        "failed tasks are about to run out of room",
        "group {group} keeps {n} failed <task|tasks>, and above {of} the oldest are deleted",
        "`stint errors[ --group {group}]` shows why they have failed. Requeue or delete them, or give them a shorter failed_ttl"},
    [TROUBLE_ARCHIVE_BEHIND] = {"archive_behind", WARNING, "archive",
        "finished tasks are not archived",
        "group {group} has finished tasks that have waited up to {time} for an archiver: {n}. They stay, so Redis fills up, and then refuses new tasks",
        "start `stint archive FOLDER`, or read its log. `stint group {group} --archive off` releases the tasks without writing them"},
    [TROUBLE_RELEASE_FAILING] = {"release_failing", WARNING, "errors",
        "a release has brought a new error",
        "release {subject} has brought a new error in {name}, of group {group}",
        "`stint releases` shows the errors that began in it. Fix them, or roll back to the previous release"},

    /* ---- Schedules and workflows ---- */
    [TROUBLE_SCHEDULE_FAILING] = {"schedule_failing", WARNING, "schedules",
        "a schedule is failing",
        "schedule {subject} of group {group} is failing[, {detail}]",
        "fix the error that `stint schedules` shows.[ Then run it at once: `stint {command} {subject} --group {group}`.] "
        "This problem clears with the next run that succeeds"},
    [TROUBLE_SCHEDULE_LATE] = {"schedule_late", WARNING, "schedules",
        "a schedule is late",
        "schedule {subject} of group {group} is late[: {detail}]",
        "`stint why {group}/{subject}` says what holds its run"},
    [TROUBLE_SCHEDULE_OVERDUE] = {"schedule_overdue", WARNING, "schedules",
        "a schedule has not succeeded for too long",
        "schedule {subject} of group {group} has not succeeded for too long",
        "`stint task-status {group}/{subject} --runs` shows whether its run hangs, or its runs are stopped or lost"},
    [TROUBLE_SCHEDULE_MISSING] = {"schedule_missing", WARNING, "schedules",
        "a declared schedule is missing",
        "schedule {subject} of group {group} is gone, although its owner {name} declares it",
        "synchronize the schedules of {name} again, as a deployment does. To remove this one, take it out of them first"},
    [TROUBLE_OWNER_EMPTIED] = {"owner_emptied", WARNING, "schedules",
        "a schedule stays that its application no longer declares",
        "schedule {subject} of group {group} stays, although the workers of {name} declare no schedule any more",
        "to remove it, run `stint schedules sync /dev/null --owner {name} --yes`, or pass allow_empty to sync_schedules"},
    [TROUBLE_CRONLINE_UNUSED] = {"cronline_unused", WARNING, "schedules",
        "a function has a cronline and no schedule",
        "function {subject} has a cronline, but nobody synchronizes it, so it never runs in group {group}",
        "call sync_schedules in the module of the tasks (syncSchedules in Node.js), or remove the cronline"},
    [TROUBLE_OUTBOX_REFUSED] = {"outbox_refused", WARNING, "schedules",
        "Stint has refused rows of an outbox",
        "the outbox of group {group} has rows that Stint has refused: {n}",
        "`select id, task, error from stint_outbox where error is not null` shows them. Delete each row, or fix its task and set its error to null"},
    [TROUBLE_OUTBOX_STOPPED] = {"outbox_stopped", WARNING, "schedules",
        "the rows of an outbox are not relayed",
        "rows in the outbox of group {group} are not relayed[: {detail}]",
        "fix the error, start a worker that loads the outbox, or run `stint outbox resume`. If the application has given up its outbox, run `stint outbox forget --group {group}`"},
    [TROUBLE_OUTBOX_UNRELAYED] = {"outbox_unrelayed", WARNING, "schedules",
        "tasks were inserted into a database that no worker relays",
        "tasks were inserted into the database {name}, which no worker relays",
        "pass that database to `outbox` in a module of your tasks, and start a worker. If the application has given it up, run `stint outbox forget`"},
    [TROUBLE_CELERY_UNMOVED] = {"celery_unmoved", WARNING, "workers",
        "messages wait in a list of Celery",
        "messages wait in Celery's list {name}, and Stint does not take them[: {detail}]",
        "see the worker's log. Set broker_transport and stint_queues, and write a URL with redis+socket:// as socket://. On the way back to Celery, start its worker"},
    [TROUBLE_WORKFLOW_STRANDED] = {"workflow_stranded", WARNING, "workflows",
        "a workflow waits for a child that cannot go on",
        "workflow {group}/{name} is stranded{detail}",
        "remove the cause, or stop the child, so that its step fails. `stint list --waits-for parent` lists all that wait"},
    [TROUBLE_UNDOS_OWED] = {"undos_owed", WARNING, "workflows",
        "failed workflows owe undos",
        "group {group} keeps failed workflows that owe undos: {n}[, such as {detail}]",
        "`stint list --group {group} --owing` lists them. Fix the cause, and let each go on with `stint requeue-task ID`, or undo its work with `stint stop-task ID`"},
    [TROUBLE_UNDO_ELSEWHERE] = {"undo_elsewhere", WARNING, "workflows",
        "an undo needs a limit that belongs to another group",
        "workflow {group}/{name} owes the undo {detail}. That undo cannot run, and blocks the earlier ones",
        "write an undo without limits that queues that function in the limit's group, with an id made from step_key. "
        "For the undos that are stored already, give it the name of the old function, and rename that"},
    [TROUBLE_PATCH_MISSING] = {"patch_missing", WARNING, "workflows",
        "workflows wait for code that has a patch",
        "{detail} for code that has the patch {subject}",
        "finish the deployment, or after a rollback deploy that code again, which repeats nothing. As a last resort, a workflow "
        "takes the old way as well, and all steps behind the patch run again: "
        "run `stint stop-task --now {command}`, and then `stint requeue {command} --from-step[ {word}]`"},

    [TROUBLE_UNCHECKED] = {"unchecked", WARNING, "data",
        "some problems may be hidden, because data cannot be read",
        "the {subject}[ of group {group}] could not be checked: {detail}",
        "`stint fsck` finds damaged data"},
};

const struct trouble_words trouble_memory_stuck = {
    "memory is short in " REDIS ", and deleting more finished tasks does not help: unfinished tasks, needed results or other data fill it",
    "raise maxmemory. " FIND_TASKS ". A task also keeps the results of the tasks and batches that it waits for"};
const struct trouble_words trouble_memory_of_failed = {
    "failed tasks fill " REDIS ". None of them is deleted early, so it will refuse new tasks when it is full", NULL};
const struct trouble_words trouble_flood_of_workflows = {NULL,
    "start more workers. Workflows of {detail} have called these tasks. If they are a mistake, run `{command}`. "
    "That stops every workflow of {detail} that waits for a child, also an older one, which `stint requeue-task ID` lets go on"};
const struct trouble_words trouble_beat_unserved = {NULL,
    "start your usual worker: each `stint worker --celery APP` serves the group of its schedules. If you have gone back to `celery beat`, "
    "remove them: run `stint worker --celery APP --drain` without broker_transport. Without Celery, name the group with `--group`"};
const struct trouble_words trouble_function_busy = {
    "{of} <task|tasks> of group {group} <has|have> waited for up to {time} for a free process that has <its|their> function" MOST,
    "start more workers with that function. If `stint why ID` says that its processes fail to start, fix that first"};
const struct trouble_words trouble_function_left = {
    "{of} <task|tasks> of group {group} <has|have> waited for up to {time} for a free process that has <its|their> function" MOST STAND_BACK,
    "`stint why ID` names those workers, and `stint errors --function {word}` shows the errors. The tasks start when another worker has room, when a trial "
    "succeeds, or after ten minutes in which no run has completed. If those workers are sound, `stint group {group} --stand-back off` ends it now"};
const struct trouble_words trouble_behind_left = {
    "{of} <task|tasks> of group {group} <waits|wait> for a free worker, for up to {time}[; {name} has about {n}]" STAND_BACK, NULL};
const struct trouble_words trouble_behind_limits = {
    "group {group} has too few workers: about {of} <task waits|tasks wait> for them, for up to {time}[; the next are mostly of {name}]",
    "start more workers. The limits would let these tasks through, but the tasks that have their slots wait for a worker"};
const struct trouble_words trouble_limit_paused = {
    "{of} <task|tasks> of group {group} <waits|wait> for a limit, for up to {time}; {name} is paused",
    RESUME_LIMIT};
const struct trouble_words trouble_limit_held = {
    "{of} <task|tasks> of group {group} <waits|wait> for a limit, for up to {time}; {name} is held until {detail}",
    LIFT_HOLD};
const struct trouble_words trouble_runs_retried = {NULL, RETRY_NOW};
const struct trouble_words trouble_errors_gone = {NULL,
    "no task was found that still has one of these errors. A task drops its error when a retry succeeds, and a workflow as soon as it gets past "
    "the step, so some may not have ended: see `stint list --group {group} --function {word}`. If no more runs fail, this problem clears by itself"};
/* clang-format on */

enum { WORD_CAP = 200, FILTER_CAP = 700 };

/* Returns the name as one word for a shell, or "" if simple quotes cannot make it
 * one. Applications choose these names, and people paste the remedies. */
static const char *word_of(const char *name, char word[static WORD_CAP])
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                "abcdefghijklmnopqrstuvwxyz0123456789_.,:/-";
    if (name == NULL || strlen(name) + 3 > WORD_CAP)
        return "";
    if (name[strspn(name, plain)] == '\0')
        return name;
    for (const char *at = name; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || strchr("'`\x7f", *at) != NULL)
            return "";
    snprintf(word, WORD_CAP, "'%s'", name);
    return word;
}

/* Returns the options that name the filter in a command, or "" if one of them
 * cannot be written. */
static const char *options_of(const struct stint_search_options *o,
                              char text[static FILTER_CAP])
{
    const char *const options[][2] = {{"group", o->group},
                                      {"function", o->function},
                                      {"status", o->status},
                                      {"kind", o->kind},
                                      {"waits-for", o->waits_for},
                                      {"limit-key", o->limit_key},
                                      {"error-digest", o->error_digest},
                                      {"from", o->from}};
    size_t len = 0;
    *text = '\0';
    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
        char buf[WORD_CAP];
        if (options[i][1] == NULL)
            continue;
        const char *word = word_of(options[i][1], buf);
        len += (size_t)snprintf(text + len, FILTER_CAP - len, "%s--%s %s",
                                len > 0 ? " " : "", options[i][0], word);
        if (*word == '\0' || len >= FILTER_CAP)
            return "";
    }
    return text;
}

/* Returns the fact that `key` names, such as "group}", or "" if that fact is
 * unknown. It sets *is_known to 0 for an unknown fact, and for the number 0. */
static const char *fact_of(const struct trouble_facts *f, const char *key,
                           char buf[static FILTER_CAP], int *is_known)
{
    if (*key == 'f') {
        const char *options = f->action ? options_of(&f->filter, buf) : "";
        *is_known &= *options != '\0';
        return options;
    }
    const struct {
        const char *key, *text;
    } texts[] = {{"shard}", f->shard},
                 {"group}", f->group},
                 {"subject}", f->subject},
                 {"name}", f->name},
                 {"detail}", f->detail},
                 {"command}", f->command},
                 {"word}", word_of(f->name, buf)}};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        if (strncmp(key, texts[i].key, strlen(texts[i].key)) == 0) {
            const char *text = texts[i].text != NULL ? texts[i].text : "";
            *is_known &= *text != '\0';
            return text;
        }
    if (*key == 't')
        return time_text_span(f->time_ms, buf);
    int64_t n = *key == 'n' ? f->n : f->of;
    *is_known &= n != 0;
    snprintf(buf, WORD_CAP, "%" PRId64, n);
    return buf;
}

void trouble_write(char *to, size_t cap, const char *template,
                   const struct trouble_facts *f)
{
    size_t len = 0, part = 0;
    int is_known = 1;
    bool is_one = false;
    for (const char *at = template; *at != '\0'; at++) {
        char buf[FILTER_CAP];
        if (*at == '[') {
            part = len;
            is_known = 1;
        } else if (*at == ']') {
            len = is_known ? len : part;
        } else if (*at == '<') {
            at = is_one ? at : strchr(at, '|');
        } else if (*at == '|' || *at == '>') {
            at = strchr(at, '>');
        } else if (*at == '{') {
            const char *fact = fact_of(f, at + 1, buf, &is_known);
            if (strncmp(at, "{n}", 3) == 0 || strncmp(at, "{of}", 4) == 0)
                is_one = strcmp(fact, "1") == 0;
            while (*fact != '\0' && len + 1 < cap)
                to[len++] = *fact++;
            at = strchr(at, '}');
        } else if (len + 1 < cap) {
            to[len++] = *at;
        }
    }
    len -= len > 0 && to[len - 1] == '.';
    to[len - utf8_open(to, len)] = '\0';
}
