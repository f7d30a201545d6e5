/* SPDX-License-Identifier: MIT */
/* stint archive: writes the finished tasks of the groups that have an archive.
 *
 * A round visits each part that has such tasks, and writes one file. It tells
 * Redis of them only when that file is finished. */
#include "cli.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "archive_file.h"
#include "archive_line.h"
#include "groups/archive.h"
#include "launcher.h"
#include "time/clock.h"

const char cmd_archive_usage[] =
    "usage: stint archive FOLDER [options]\n"
    "\n"
    "Writes the finished tasks of all groups that have an archive, with their\n"
    "runs, steps and results. `stint group GROUP --archive on` gives a group\n"
    "one. The files are JSON Lines with zstd, in a folder for each hour.\n"
    "Each task is written at least once, and stays in Redis until then.\n"
    "\n"
    "  --once            End when all tasks that have ended so far are "
    "written.\n"
    "  --decrypt         Write encrypted values as plain text, with the keys "
    "of\n"
    "                    STINT_KEY_FILE.\n"
    "  --no-values       Write no arguments, results, output or errors.\n"
    "  --hide NAME       Hide fields of this name, as the broker does.\n"
    "                    Repeat the option, or use commas, to give several.\n"
    "\n"
    "Without --decrypt or --no-values, an encrypted task is an error.\n";

enum {
    ROUND_MS = 10000, /* between two rounds, if the first has left nothing */
    RETRY_MS = 100,   /* with --once, while another archiver has a part */
    LEASE_MS = 15000,
    /* A file is finished at the first of these. */
    FILE_MS = 5000,
    FILE_TASKS = 20000,
    FILE_BYTES = 64 << 20
};

/* A part that may have tasks to write. */
struct source {
    char group[STINT_NAME_LEN + 1];
    int part;
    size_t first, n; /* its tasks in `ends` */
    bool has_lease;
};

struct archiver {
    stint *s;
    bool once, decrypt;
    char who[ARCHIVE_WORD_CAP];
    struct archive_file file;
    struct archive_line line;
    struct source *sources;
    size_t n_sources, sources_room;
    size_t turn;              /* the source at which the next round begins */
    struct archive_end *ends; /* of this round; there is room for FILE_TASKS */
    size_t n_ends;
    size_t n_lines;   /* Those that were requeued or deleted have no line. */
    int64_t round_ms; /* mono: when this round has begun to read */
    bool is_full;     /* The round's file takes no more tasks. */
    /* With --once, the tasks that have ended by this time of Redis count. */
    int64_t until_ms;
    bool has_until, has_left; /* The round has met one of these tasks. */
    int64_t n_waiting, n_written, n_files;
    struct stint_err err; /* the first of the round */
    int disk_error;       /* an errno of the round, or 0 */
    bool is_locked;       /* The round has met a task that it may not write. */
};

static volatile sig_atomic_t is_ending;

static void on_signal(int number)
{
    (void)number;
    is_ending = 1;
    launcher_forget();
}

static void error_note(struct archiver *a, const struct stint_err *err)
{
    if (a->err.code == STINT_OK)
        a->err = *err;
}

/* ---- A round ------------------------------------------------------------- */

static int group_note(const struct stint_stats *t, void *arg)
{
    struct archiver *a = arg;
    a->n_waiting += t->unarchived;
    for (int k = 0; t->unarchived > 0 && k < t->parts; k++) {
        if (a->n_sources == a->sources_room) {
            a->sources_room = 2 * a->sources_room + 8;
            a->sources =
                memory_grow(a->sources, a->sources_room, sizeof *a->sources);
        }
        struct source *to = &a->sources[a->n_sources++];
        *to = (struct source){.part = k};
        snprintf(to->group, sizeof to->group, "%s", t->group);
    }
    return 0;
}

static int step_note(const struct stint_step *step, void *arg)
{
    archive_line_step(&((struct archiver *)arg)->line, step);
    return 0;
}

static void locked_tell(struct archiver *a, const struct stint_status *t,
                        const char *why)
{
    a->is_locked = true;
    if (a->decrypt)
        message("task %s/%s cannot be decrypted: %s. It stays in Redis. Add "
                "its key to STINT_KEY_FILE, or use --no-values",
                t->group_name, t->id, why);
    else
        message("task %s/%s is encrypted, and stays in Redis. Write its values "
                "as plain text with --decrypt, or leave them out with "
                "--no-values",
                t->group_name, t->id);
}

/* An archive_task_fn. */
static int task_write(const struct archive_end *end,
                      const struct stint_status *t, const char *caller,
                      void *arg)
{
    struct archiver *a = arg;
    struct stint_err err = {0};
    a->is_full = a->file.out != NULL && end->ms / ARCHIVE_HOUR_MS !=
                                            a->file.first_ms / ARCHIVE_HOUR_MS;
    if (t != NULL && !a->is_full) {
        char *line = archive_line_make(&a->line, t, end->ms, caller, &err);
        if (err.code == STINT_STATE)
            locked_tell(a, t, err.text);
        else if (line == NULL)
            error_note(a, &err);
        else if (archive_file_add(&a->file, line, end->ms))
            a->disk_error = errno;
        free(line);
        a->is_full = err.code != STINT_OK || a->disk_error != 0;
    }
    archive_line_skip(&a->line);
    if (a->is_full)
        return 1;
    a->ends[a->n_ends++] = *end;
    a->n_lines += t != NULL;
    a->is_full = a->n_ends == FILE_TASKS || a->file.bytes >= FILE_BYTES ||
                 clock_mono_ms() - a->round_ms >= FILE_MS || is_ending;
    return a->is_full;
}

static struct archive_reader reader_of(struct archiver *a,
                                       const struct source *from)
{
    return (struct archive_reader){.who = a->who,
                                   .group = from->group,
                                   .part = from->part,
                                   .lease_ms = LEASE_MS,
                                   .step = step_note,
                                   .task = task_write,
                                   .arg = a};
}

/* Reads until the file is full, or a task has ended after the first read. */
static void source_read(struct archiver *a, struct source *from)
{
    struct archive_reader r = reader_of(a, from);
    struct stint_err err = {0};
    int64_t begun_ms = 0;
    int n;
    from->first = a->n_ends;
    do {
        n = stint_private_archive_read(a->s, &r, &err);
        from->has_lease |= n > 0 || *r.after != '\0';
        begun_ms = begun_ms != 0 ? begun_ms : r.now_ms;
    } while (n > 0 && !a->is_full && a->ends[a->n_ends - 1].ms < begun_ms);
    from->n = a->n_ends - from->first;
    archive_line_skip(&a->line);
    error_note(a, &err);
    if (!a->has_until && begun_ms > a->until_ms)
        a->until_ms = begun_ms;
    a->has_left |= r.oldest_ms != 0 && r.oldest_ms <= a->until_ms;
}

static void round_finish(struct archiver *a)
{
    bool has_file = a->file.out != NULL;
    if (a->disk_error == 0 && archive_file_finish(&a->file))
        a->disk_error = errno;
    archive_file_drop(&a->file);
    archive_line_reset(&a->line);
    if (a->disk_error == 0) {
        a->n_files += has_file;
        a->n_written += (int64_t)a->n_lines;
    }
    for (size_t i = 0; i < a->n_sources; i++) {
        const struct source *from = &a->sources[i];
        struct archive_reader r = reader_of(a, from);
        struct stint_err err = {0};
        if (from->has_lease &&
            stint_private_archive_done(a->s, &r, a->ends + from->first,
                                       a->disk_error ? 0 : from->n, &err))
            error_note(a, &err);
    }
}

static void round_run(struct archiver *a)
{
    a->n_sources = a->n_ends = a->n_lines = 0;
    a->n_waiting = a->disk_error = 0;
    a->is_full = a->has_left = false;
    a->err = (struct stint_err){0};
    /* While a shard is away, this fails, but still names the other groups. */
    int ignored = stint_stats(a->s, NULL, group_note, a, &a->err);
    (void)ignored;
    a->round_ms = clock_mono_ms();
    size_t i = 0;
    for (; i < a->n_sources && !a->is_full && !is_ending; i++)
        source_read(a, &a->sources[(a->turn + i) % a->n_sources]);
    a->turn += i;
    a->has_until = a->until_ms != 0;
    round_finish(a);
}

/* ---- The command --------------------------------------------------------- */

static void rest(int64_t ms)
{
    for (; ms > 0 && !is_ending; ms -= RETRY_MS)
        nanosleep(&(struct timespec){.tv_nsec = RETRY_MS * 1000000L}, NULL);
}

/* Prints what has gone wrong in the round. Returns the exit status, or -1 to go
 * on: a service waits for Redis, and for room on the disk. */
static int round_judge(const struct archiver *a)
{
    int status = a->is_locked ? EXIT_FAILED : -1;
    if (a->disk_error != 0) {
        message("%s: %s. The tasks stay in Redis", a->file.folder,
                strerror(a->disk_error));
        if (a->once || (a->disk_error != ENOSPC && a->disk_error != EDQUOT))
            status = EXIT_FAILED;
    }
    if (a->err.code != STINT_OK) {
        int own = error_print(&a->err);
        if (status < 0 && (a->once || a->err.code == STINT_AUTH))
            status = own;
    }
    return status;
}

static int rounds_run(struct archiver *a)
{
    struct progress bar = {0};
    int status = -1;
    if (a->once)
        progress_start(&bar, 0);
    while (status < 0 && !is_ending) {
        round_run(a);
        bool has_failed = a->disk_error != 0 || a->err.code != STINT_OK;
        if (has_failed || a->is_locked)
            progress_end(&bar);
        else if (a->once && a->n_waiting > (int64_t)a->n_ends)
            progress_update((size_t)a->n_written,
                            (size_t)(a->n_written + a->n_waiting) - a->n_ends,
                            &bar);
        status = round_judge(a);
        if (status >= 0 || (a->is_full && a->n_ends > 0 && a->disk_error == 0))
            continue;
        if (a->once && !a->has_left && !is_ending)
            status = EXIT_DONE;
        else
            rest(!a->once ? ROUND_MS : a->n_ends == 0 ? RETRY_MS : 0);
    }
    progress_end(&bar);
    if (status < 0 && a->once)
        message("a signal has ended the command before all tasks were written");
    return status >= 0 ? status : a->once ? EXIT_FAILED : EXIT_DONE;
}

static int archiver_run(struct archiver *a, const struct common *common)
{
    int status = EXIT_DONE;
    if (archive_folder_prepare(a->file.folder)) {
        message("%s: %s", a->file.folder, strerror(errno));
        return EXIT_FAILED;
    }
    /* Without keys, the library reports each encrypted value as locked. */
    if (!a->decrypt)
        unsetenv("STINT_KEY_FILE");
    a->line.s = a->s = common_open(common, &status);
    if (a->s == NULL)
        return status;
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = SA_RESTART | (int)SA_RESETHAND};
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    archive_word_make(a->who);
    a->ends = memory_new(FILE_TASKS, sizeof *a->ends);
    status = rounds_run(a);
    if (common->json)
        json_print(json_pack("{s:I, s:I}", "tasks", (json_int_t)a->n_written,
                             "files", (json_int_t)a->n_files));
    else
        printf("archived %" PRId64 " task%s in %" PRId64 " file%s\n",
               a->n_written, a->n_written == 1 ? "" : "s", a->n_files,
               a->n_files == 1 ? "" : "s");
    free(a->ends);
    free(a->sources);
    stint_close(a->s);
    return status;
}

int cmd_archive_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct words given = {0}, hidden = {0};
    int once = 0, decrypt = 0, no_values = 0;
    const struct option_row rows[] = {
        {"once", OPTION_FLAG, &once},
        {"decrypt", OPTION_FLAG, &decrypt},
        {"no-values", OPTION_FLAG, &no_values},
        {"hide", OPTION_WORDS, &given},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && (common.words.n != 1 || *common.words.at[0] == '\0'))
        status = usage_fail(c, "name one folder");
    if (status < 0 && decrypt && no_values)
        status = usage_fail(c, "give only one of --decrypt and --no-values");
    if (status < 0) {
        words_split(&given, &hidden);
        struct archiver a = {
            .once = once,
            .decrypt = decrypt,
            .file.folder = common.words.at[0],
            .line = {.hide = {hidden.at, hidden.n}, .no_values = no_values}};
        status = archiver_run(&a, &common);
    }
    words_free_copies(&hidden);
    words_free(&given);
    words_free(&common.words);
    return status;
}
