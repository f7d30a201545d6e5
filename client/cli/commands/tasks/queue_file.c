/* SPDX-License-Identifier: MIT */
/* stint queue-task --file reads the file twice. The first pass checks every
 * task, and looks for its id in the file and in Redis. If all is well, the
 * second pass queues the tasks. It queues a chunk at a time, so that neither
 * many tasks nor large ones take much memory.
 *
 * If some tasks depend on others, all are queued in one call, because a parent
 * may stand on any line. The size of such a file is limited. */
#include "queue_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "commands/schedules.h"
#include "commands/unused.h"
#include "input/doubts.h"
#include "input/entries.h"
#include "text/plural.h"
#include "text/time_text.h"
#include "time/clock.h"

#define MIB ((size_t)1024 * 1024)

enum {
    CHUNK_TASKS = 10000,
    CHUNK_MIB = 8, /* A chunk ends with the line that reaches this size. */
    ASKED_AT_ONCE = 500,
    BAD_SHOWN = 20
};

/* An id that the file has given, stored as two hashes. */
struct seen {
    uint64_t a, b;
    size_t line; /* 0 if the entry is free */
};

/* An explicit id that Redis has to be asked about. */
struct asked {
    size_t line;
    char id[STINT_ID_LEN + 1];
    char group[STINT_NAME_LEN + 1];
};

struct bulk {
    const struct common *common;
    const char *name;  /* the name of the file, for messages */
    const char *batch; /* of --batch, or NULL */
    bool replaces;     /* --replace */
    struct entries in;
    struct doubts doubts;
    stint *s;     /* opened when first needed */
    size_t lines; /* how many lines hold a task */
    size_t bytes; /* the size of these lines */
    bool family;  /* Some tasks depend on others. */
    bool is_away; /* Redis is away, so it is not asked about ids. */
    bool has_warned_of_time;
    size_t bad, last_bad;
    size_t spooled;    /* tasks that are in the spool */
    size_t duplicates; /* tasks whose unique key was taken */
    struct seen *seen;
    size_t n_seen, seen_room; /* a power of two */
    struct asked *asked;
    size_t n_asked;
    json_t *functions; /* see function_note */
    struct progress progress;
};

static void line_bad(struct bulk *b, size_t line, const char *field,
                     const char *text)
{
    if (b->last_bad != line) {
        b->bad++;
        b->last_bad = line;
    }
    if (b->bad > BAD_SHOWN)
        return;
    if (field)
        message("%s:%zu: %s: %s", b->name, line, field, text);
    else
        message("%s:%zu: %s", b->name, line, text);
}

static void seen_put(struct seen *table, size_t room, const struct seen *one)
{
    size_t i = (size_t)one->a & (room - 1);
    while (table[i].line)
        i = (i + 1) & (room - 1);
    table[i] = *one;
}

static void seen_grow(struct bulk *b)
{
    size_t room = b->seen_room ? 2 * b->seen_room : 1024;
    struct seen *table = memory_new(room, sizeof *table);
    for (size_t i = 0; i < b->seen_room; i++)
        if (b->seen[i].line)
            seen_put(table, room, &b->seen[i]);
    free(b->seen);
    b->seen = table;
    b->seen_room = room;
}

static uint64_t text_hash(uint64_t h, const char *text, uint64_t factor)
{
    do {
        h = (h ^ (unsigned char)*text) * factor;
        h ^= h >> 29;
    } while (*text++);
    return h;
}

/* Notes an id of a group. Returns the line on which it was met before, or 0 if
 * it is new. */
static size_t seen_add(struct bulk *b, const char *group, const char *id)
{
    if (4 * (b->n_seen + 1) > 3 * b->seen_room)
        seen_grow(b);
    struct seen one = {.line = b->in.number};
    one.a = text_hash(text_hash(0x9e3779b97f4a7c15u, group, 0x100000001b3u), id,
                      0x100000001b3u);
    one.b =
        text_hash(text_hash(0xc2b2ae3d27d4eb4fu, group, 0xff51afd7ed558ccdu),
                  id, 0xff51afd7ed558ccdu);
    size_t i = (size_t)one.a & (b->seen_room - 1);
    for (; b->seen[i].line; i = (i + 1) & (b->seen_room - 1))
        if (b->seen[i].a == one.a && b->seen[i].b == one.b)
            return b->seen[i].line;
    b->seen[i] = one;
    b->n_seen++;
    return 0;
}

static int bulk_open(struct bulk *b)
{
    int status = EXIT_DONE;
    if (!b->s)
        b->s = common_open(b->common, &status);
    return status;
}

/* Asks Redis about all waiting ids that have the same group as the one at index
 * `first`. */
static int group_ask(struct bulk *b, size_t first)
{
    struct asked *rows = b->asked;
    const char *ids[ASKED_AT_ONCE] = {0};
    size_t of[ASKED_AT_ONCE] = {0};
    unsigned char exists[ASKED_AT_ONCE] = {0};
    struct stint_err err = {0};
    size_t n = 0;
    for (size_t i = first; i < b->n_asked; i++)
        if (rows[i].line && !strcmp(rows[i].group, rows[first].group)) {
            of[n] = i;
            ids[n++] = rows[i].id;
        }
    if (stint_ids_exist(b->s, rows[first].group, ids, n, exists, &err)) {
        if (!b->common->spool || error_status(err.code) != EXIT_REDIS)
            return error_print(&err);
        /* The replay of the spool will find taken ids. */
        memset(exists, 0, sizeof exists);
        b->is_away = true;
    }
    for (size_t i = 0; i < n; i++) {
        if (exists[i])
            line_bad(b, rows[of[i]].line, "id", "already there");
        if (of[i] != first)
            rows[of[i]].line = 0;
    }
    return EXIT_DONE;
}

static int ids_ask(struct bulk *b)
{
    int status = b->n_asked ? bulk_open(b) : EXIT_DONE;
    for (size_t i = 0; !status && !b->is_away && i < b->n_asked; i++)
        if (b->asked[i].line)
            status = group_ask(b, i);
    b->n_asked = 0;
    return status;
}

/* Reports a wrong option. For a time, whether text or number, stint_time_check
 * may give a better hint. */
static void line_bad_option(struct bulk *b, size_t len, const char *key,
                            const char *why)
{
    bool is_time = !strcmp(key, "start_time") || !strcmp(key, "stop_time");
    json_t *o = is_time && !b->in.errors.n
                    ? json_loadb(b->in.text, len, JSON_ALLOW_NUL, NULL)
                    : NULL;
    const json_t *v = json_object_get(o, key);
    struct stint_err err = {0};
    char number[32] = "";
    const char *text = json_string_value(v);
    if (json_is_number(v)) {
        snprintf(number, sizeof number, "%.0f", json_number_value(v));
        text = number;
    }
    line_bad(b, b->in.number, key,
             text && stint_time_check(text, &err) ? err.text : why);
    json_decref(o);
}

/* A spreadsheet saves a date without a format as a number of days. */
static void time_warn(struct bulk *b, const json_t *task, const char *name)
{
    const json_t *v = json_object_get(task, name);
    double seconds = json_number_value(v);
    if (json_is_string(v) && time_text_is_seconds(json_string_value(v)))
        number_parse(json_string_value(v), &seconds);
    if (b->has_warned_of_time || !time_is_far(seconds, clock_wall_ms()))
        return;
    message("%s:%zu: warning: %s: %.12g " TIME_FAR_ADVICE, b->name,
            b->in.number, name, seconds);
    b->has_warned_of_time = true;
}

/* Notes the function of this line, and whether it depends on others. Returns
 * true if it has an id of its own. */
static bool line_look(struct bulk *b, size_t len, const stint_task *task)
{
    json_error_t error;
    json_t *o = json_loadb(b->in.text, len, JSON_ALLOW_NUL, &error);
    json_t *id = json_object_get(o, "id");
    bool has = id && !json_is_null(id);
    if (json_array_size(json_object_get(o, "depends_on")) > 0)
        b->family = true;
    const char *function = json_string_value(json_object_get(o, "function"));
    if (function)
        function_note(b->functions, stint_task_group(task), function,
                      b->in.number);
    doubts_see_row(&b->doubts, &b->in);
    time_warn(b, o, "start_time");
    time_warn(b, o, "stop_time");
    json_decref(o);
    return has;
}

static int id_check(struct bulk *b, const stint_task *task)
{
    const char *id = stint_task_id(task), *group = stint_task_group(task);
    size_t before = seen_add(b, group, id);
    if (before) {
        char text[64];
        snprintf(text, sizeof text, "the same as on line %zu", before);
        line_bad(b, b->in.number, "id", text);
        return EXIT_DONE;
    }
    if (b->replaces)
        return EXIT_DONE;
    struct asked *a = &b->asked[b->n_asked++];
    a->line = b->in.number;
    snprintf(a->id, sizeof a->id, "%s", id);
    snprintf(a->group, sizeof a->group, "%s", group);
    return b->n_asked == ASKED_AT_ONCE ? ids_ask(b) : EXIT_DONE;
}

/* Reports a syntax error with its line and column in the file, because a task
 * may span several lines. Returns false if the entry is valid JSON. */
static bool syntax_bad(struct bulk *b, size_t len, const char *text)
{
    char told[200];
    json_error_t why;
    json_t *o = json_loadb(b->in.text, len,
                           JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &why);
    const char *place = strrchr(text, '(');
    if (o || !place) {
        json_decref(o);
        return false;
    }
    size_t line = why.line > 0 ? (size_t)why.line - 1 : 0;
    size_t column = (size_t)why.column + (line ? 0 : b->in.column - 1);
    snprintf(told, sizeof told, "%.*s(column %zu)", (int)(place - text), text,
             column);
    line_bad(b, b->in.number + line, "task", told);
    return true;
}

/* Makes the entry's task. --batch is inserted into the text, so that numbers
 * stay as they were written. If that gives no valid task, the entry is tried
 * without it: it may name a batch itself, be the batch's callback, or be
 * wrong. */
static stint_task *entry_task(const struct bulk *b, size_t len,
                              struct stint_errors *errors,
                              struct stint_err *err)
{
    const char *text = b->in.text;
    size_t at = strspn(text, " \t\r\n") + 1;
    if (b->batch && at < len && text[at - 1] == '{') {
        size_t cap = len + strlen(b->batch) + sizeof "{'batch':'',";
        char *with = memory_new(cap, 1);
        size_t n = (size_t)snprintf(with, cap, "{\"batch\":\"%s\",", b->batch);
        memcpy(with + n, text + at, len - at);
        stint_task *task =
            stint_task_from_json(with, n + len - at, errors, err);
        free(with);
        if (task || !errors->n || !strcmp(errors->at[0].field, "args"))
            /* An error in args may mean that the task is too big only with the
             * batch. */
            return task;
        *err = (struct stint_err){0};
    }
    return stint_task_from_json(text, len, errors, err);
}

static stint_task *line_task(struct bulk *b, size_t len)
{
    struct stint_errors errors = b->in.errors; /* those of a row of CSV */
    struct stint_err err = {0};
    stint_task *task = errors.n ? NULL : entry_task(b, len, &errors, &err);
    if (task && b->replaces && stint_task_declare(task, &err)) {
        stint_task_free(task);
        task = NULL;
    }
    if (task || (errors.n == 1 && !strcmp(errors.at[0].field, "task") &&
                 syntax_bad(b, len, errors.at[0].text)))
        return task;
    for (size_t i = 0; i < errors.n; i++)
        line_bad_option(b, len, errors.at[i].field, errors.at[i].text);
    if (!errors.n)
        line_bad(b, b->in.number, NULL,
                 err.text[0] ? err.text : stint_code_text(err.code));
    return NULL;
}

/* Refuses a file that has dependencies and is too large, because all its tasks
 * would be in memory at once. */
static int family_check(const struct bulk *b)
{
    if (!b->family ||
        (b->lines <= FAMILY_TASKS && b->bytes <= FAMILY_MIB * MIB))
        return EXIT_DONE;
    message("%s: tasks that depend on others are queued in one go, at most %d "
            "and %d MiB of them: put those without parents into a file of "
            "their own, and queue that first",
            b->name, FAMILY_TASKS, FAMILY_MIB);
    return EXIT_USAGE;
}

/* Reads the next entry, and sets *len to -1 at the end of the file. Returns the
 * exit status, which is EXIT_USAGE if the file is broken. */
static int line_next(struct bulk *b, ssize_t *len)
{
    *len = entries_next(&b->in);
    if (*len >= 0 || !b->in.fault[0])
        return EXIT_DONE;
    message("%s:%zu: %s", b->name, b->in.number, b->in.fault);
    return EXIT_USAGE;
}

/* Pass 1 checks every line, and queues nothing. */
static int file_check(struct bulk *b)
{
    ssize_t len;
    int status;
    while (!(status = line_next(b, &len)) && len >= 0) {
        stint_task *task = line_task(b, (size_t)len);
        b->lines++;
        b->bytes += (size_t)len;
        if (task && line_look(b, (size_t)len, task))
            status = id_check(b, task);
        if (task)
            stint_task_free(task);
        if (status || (status = family_check(b)))
            break;
    }
    if (!status)
        status = ids_ask(b);
    if (b->bad > BAD_SHOWN)
        message("%s: %zu more bad lines", b->name, b->bad - BAD_SHOWN);
    if (!status && b->bad)
        status = EXIT_USAGE;
    if (status)
        message("%s: nothing was queued", b->name);
    return status;
}

static void stopped_warn(const stint_task *task)
{
    if (stint_task_is_stopped(task))
        schedule_warn_stopped(stint_task_group(task), stint_task_id(task));
}

void queued_print(const stint_task *task)
{
    stopped_warn(task);
    if (stint_task_declared(task))
        printf("%s %s\n", stint_task_id(task), stint_task_declared(task));
    else
        puts(stint_task_id(task));
}

void queued_put(json_t *o, const stint_task *task, int spooled)
{
    if (stint_task_duplicate(task))
        json_put(o, "duplicate", json_of_text(stint_task_duplicate(task)));
    if (stint_task_declared(task))
        json_put(o, "declared", json_of_text(stint_task_declared(task)));
    if (stint_task_is_stopped(task))
        json_put(o, "stopped", json_boolean(true));
    stopped_warn(task);
    if (spooled)
        json_put(o, "spooled", json_boolean(true));
}

static void id_print(const struct bulk *b, const stint_task *task, int spooled)
{
    if (b->common->json) {
        json_t *o = json_new_object();
        json_put(o, "id", json_of_text(stint_task_id(task)));
        queued_put(o, task, spooled);
        json_print(o);
    } else
        queued_print(task);
}

const char *depends_on_find(const struct stint_err *err)
{
    static const char field[] = "depends_on";
    /* The field may stand behind an id. */
    const char *at = strstr(err->text, ": depends_on");
    at = at ? at + 2 : err->text;
    if (strncmp(at, field, sizeof field - 1) ||
        (err->code != STINT_NOT_FOUND && err->code != STINT_INVALID))
        return NULL;
    at += sizeof field - 1;
    return at + strspn(at, ": ");
}

/* Reports a chunk that was not queued completely, and returns the exit
 * status. */
static int chunk_failed(struct bulk *b, const struct stint_err *err,
                        size_t line)
{
    const char *depends_on = depends_on_find(err);
    int status = depends_on || err->code == STINT_INVALID
                     ? EXIT_USAGE
                     : error_status(err->code);
    progress_end(&b->progress);
    if (line && err->code == STINT_EXISTS)
        line_bad(b, line, "id", err->text[0] ? err->text : "already there");
    else if (line && depends_on)
        line_bad(b, line, "depends_on", depends_on);
    else
        error_print(err);
    message("%s: %zu of %zu tasks were queued; exit status %d", b->name,
            b->progress.base, b->lines, status);
    if (b->family && b->progress.base)
        message("%s: these need not be the first ones: parents go before "
                "their children",
                b->name);
    if (err->code == STINT_UNKNOWN || b->replaces)
        message("%s: tasks after these may have been queued too", b->name);
    return status ? status : EXIT_FAILED;
}

/* Queues a chunk; lines[i] is the line of tasks[i]. */
static int chunk_queue(struct bulk *b, stint_task *const *tasks,
                       const size_t *lines, size_t n)
{
    struct stint_err err = {0};
    size_t done = 0, bad = n;
    int rc = stint_queue_tasks(b->s, tasks, n, &done, &bad, progress_update,
                               &b->progress, &err);
    if (rc >= 0)
        done = n;
    if (rc > 0)
        b->spooled += n;
    /* With dependencies, parents are queued first. After a failure, `done` then
     * does not tell which tasks are queued. */
    for (size_t i = 0; i < done && i < n && (rc >= 0 || !b->family); i++) {
        id_print(b, tasks[i], rc);
        b->duplicates += stint_task_duplicate(tasks[i]) != NULL;
    }
    b->progress.base += done;
    bool named = err.code == STINT_EXISTS || err.code == STINT_INVALID ||
                 err.code == STINT_NOT_FOUND;
    if (rc > 0)
        progress_update(0, n, &b->progress);
    return rc < 0 ? chunk_failed(b, &err, named && bad < n ? lines[bad] : 0)
                  : EXIT_DONE;
}

/* Tasks that are queued together, and the line of each. */
struct chunk {
    stint_task **tasks;
    size_t *lines;
    size_t n, room;
    size_t bytes, bytes_max; /* the size of its lines */
};

/* Reads lines until the chunk is full or the file has ended. */
static int chunk_read(struct bulk *b, struct chunk *c)
{
    while (c->n < c->room && c->bytes < c->bytes_max) {
        ssize_t len;
        int status = line_next(b, &len);
        if (status || len < 0)
            return status;
        c->lines[c->n] = b->in.number;
        c->tasks[c->n] = line_task(b, (size_t)len);
        if (!c->tasks[c->n]) /* the file changed meanwhile */
            return EXIT_USAGE;
        c->n++;
        c->bytes += (size_t)len;
    }
    return EXIT_DONE;
}

static void chunk_empty(struct chunk *c)
{
    while (c->n > 0)
        stint_task_free(c->tasks[--c->n]);
    c->bytes = 0;
}

/* Pass 2 reads the same lines again, and queues their tasks. */
static int file_queue(struct bulk *b)
{
    struct chunk c = {.room = b->family ? b->lines : CHUNK_TASKS,
                      .bytes_max = b->family ? SIZE_MAX : CHUNK_MIB * MIB};
    c.tasks = memory_new(c.room, sizeof *c.tasks);
    c.lines = memory_new(c.room, sizeof *c.lines);
    int status = bulk_open(b);
    progress_start(&b->progress, b->lines);
    while (!status) {
        status = chunk_read(b, &c);
        if (status)
            message("%s: %zu of %zu tasks were queued", b->name,
                    b->progress.base, b->lines);
        else if (c.n)
            status = chunk_queue(b, c.tasks, c.lines, c.n);
        else
            break;
        chunk_empty(&c);
    }
    progress_end(&b->progress);
    if (b->duplicates && !b->common->json)
        message("%s: warning: %zu of %zu tasks are duplicates, because their "
                "unique keys were taken",
                b->name, b->duplicates, b->lines);
    if (b->spooled)
        message("Redis is away: %zu %s in %s", b->spooled,
                plural(b->spooled, "task waits", "tasks wait"),
                b->common->spool);
    free(c.lines);
    free(c.tasks);
    return status;
}

/* Pass 2 of --dry-run: prints each task as a line of JSON. */
static int file_show(struct bulk *b, bool is_refused)
{
    ssize_t len;
    int status;
    while (!(status = line_next(b, &len)) && len >= 0) {
        for (ssize_t i = 0; i < len; i++)
            putchar(b->in.text[i] == '\n' ? ' ' : b->in.text[i]);
        putchar('\n');
    }
    if (status)
        return status;
    fflush(stdout);
    if (is_refused)
        return EXIT_USAGE;
    message("%s: this was a dry run: %zu task%s would be queued%s%s", b->name,
            b->lines, b->lines == 1 ? "" : "s",
            b->batch ? " in the batch " : "", b->batch ? b->batch : "");
    return bulk_open(b);
}

int queue_file_run(const struct common *common, const struct queue_file *f)
{
    const char *path = f->path;
    struct bulk b = {.common = common,
                     .batch = f->batch,
                     .replaces = f->replaces,
                     .name = f->name             ? f->name
                             : strcmp(path, "-") ? path
                                                 : "stdin"};
    if (entries_open(&b.in, path)) {
        message("%s: %s", b.name, strerror(errno));
        return EXIT_USAGE;
    }
    b.in.options = f->options;
    b.in.is_export = f->is_export;
    b.in.list = f->list;
    b.functions = json_new_object();
    b.asked = memory_new(ASKED_AT_ONCE, sizeof *b.asked);
    b.doubts = (struct doubts){.name = b.name, .yes = f->yes};
    int status = file_check(&b);
    free(b.seen);
    free(b.asked);
    b.seen = NULL;
    doubts_see_file(&b.doubts, &b.in, b.lines);
    /* In spite of doubts, a dry run shows how the file is read. */
    bool shows = !status && f->dry_run;
    if (!status)
        status = doubts_judge(&b.doubts, f->dry_run);
    if (!status && !b.doubts.n && b.in.head.is_export && isatty(STDERR_FILENO))
        message("%s: the first row names the vars, beginning with %.60s",
                b.name, csv_head_first_name(&b.in.head));
    if (csv_head_has_index(&b.in.head))
        message("%s: warning: the first column has no name, so it is left out",
                b.name);
    if ((!status || shows) && b.lines) {
        entries_rewind(&b.in);
        status = shows ? file_show(&b, status != EXIT_DONE) : file_queue(&b);
    } else if (!status)
        message("%s: warning: the file has no tasks", b.name);
    if (!status && b.s && !b.spooled)
        unknown_functions_warn(b.s, b.functions, b.name);
    json_decref(b.functions);
    stint_close(b.s);
    entries_close(&b.in);
    return status;
}
