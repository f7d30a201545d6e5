/* SPDX-License-Identifier: MIT */
/* stint archive: writes the finished tasks and the rounds of schedules, of the
 * groups that have an archive.
 *
 * A pass visits each part that has such ends, and writes one file. It tells
 * Redis of them only when that file is finished. */
#include "cli.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "archive_file.h"
#include "archive_find.h"
#include "archive_line.h"
#include "archive_locked.h"
#include "archive_values.h"
#include "groups/archive.h"
#include "launcher.h"
#include "time/clock.h"

const char cmd_archive_usage[] =
    "usage: stint archive FOLDER [options]\n"
    "       stint archive FOLDER [--find ID] [--tag TAG]\n"
    "\n"
    "Writes the finished tasks of all groups that have an archive, with their\n"
    "runs, steps and results, and each round of their schedules.\n"
    "`stint group GROUP --archive on` gives a group an archive. The files are\n"
    "JSON Lines with zstd, in a folder for each hour.\n"
    "Each task is written at least once, and stays in Redis until then.\n"
    "\n"
    "  --once            End when all tasks that have ended so far are "
    "written.\n"
    "  --decrypt         Write encrypted values as plain text, with the keys "
    "of\n"
    "                    STINT_KEY_FILE.\n"
    "  --large-values    Write large results and steps, too, into files\n"
    "                    beside the lines.\n"
    "  --no-values       Write no arguments, results, output or errors.\n"
    "  --hide NAME       Hide fields of this name, as the broker does.\n"
    "                    Repeat the option, or use commas, to give several.\n"
    "\n"
    "A task that it cannot decrypt stays in Redis, and it writes the others.\n"
    "With --once, the exit status is 1 then.\n"
    "\n"
    "These options search the files, and need no Redis. They print each line\n"
    "once. The exit status is 1 if there is none, or a file cannot be read.\n"
    "\n"
    "  --find ID         Print the lines of this task. ID may be GROUP/ID.\n"
    "  --tag TAG         Print the lines that have this tag.\n";

enum {
    PASS_MS = 10000, /* between two passes, if the first has left nothing */
    RETRY_MS = 100,  /* with --once, while another archiver has a part */
    ASK_MS = 300,    /* between two questions whether a pass is urgent */
    LEASE_MS = 15000,
    /* A file is finished at the first of these. */
    FILE_MS = 5000,
    FILE_TASKS = 20000,
    FILE_BYTES = 64 << 20
};

/* The tasks or the rounds of a part that has an archive, or ends to write. */
struct source {
    char group[STINT_NAME_LEN + 1];
    int part;
    bool of_rounds, has_ends;
    size_t first, n; /* its ends in `ends` */
    bool has_lease;
};

struct archiver {
    stint *s;
    bool once, decrypt, large_values;
    char who[ARCHIVE_WORD_CAP];
    struct archive_file file;
    struct archive_line line;
    struct archive_locked locked;
    struct archive_reader reader; /* of the source that is being read */
    struct source *sources;
    size_t n_sources, sources_room;
    size_t turn; /* the source at which the next pass begins */
    /* Those of this pass, with their own names. There is room for FILE_TASKS. */
    struct archive_end *ends;
    size_t n_ends;
    size_t n_lines;  /* Those that were requeued or deleted have no line. */
    int64_t pass_ms; /* mono: when this pass has begun to read */
    bool is_full;    /* The pass's file takes no more tasks. */
    /* With --once, the tasks that have ended by this time of Redis count. */
    int64_t until_ms;
    bool has_until, has_left; /* The pass has met one of these tasks. */
    int64_t n_waiting, n_written, n_files;
    struct stint_err err; /* the first of the pass */
    int disk_error;       /* an errno of the pass, or 0 */
    int64_t n_locked;     /* the ends of the pass that it cannot decrypt */
    bool has_met_locked;  /* in any pass */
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

/* ---- A pass -------------------------------------------------------------- */

static int group_note(const struct stint_stats *t, void *arg)
{
    struct archiver *a = arg;
    a->n_waiting += t->unarchived;
    if (!t->has_archive && t->unarchived == 0)
        return 0;
    for (int k = 0; k < 2 * t->parts; k++) {
        if (a->n_sources == a->sources_room) {
            a->sources_room = 2 * a->sources_room + 8;
            a->sources =
                memory_grow(a->sources, a->sources_room, sizeof *a->sources);
        }
        struct source *to = &a->sources[a->n_sources++];
        *to = (struct source){
            .part = k / 2, .of_rounds = k % 2, .has_ends = t->unarchived > 0};
        snprintf(to->group, sizeof to->group, "%s", t->group);
    }
    return 0;
}

static int step_note(const struct stint_step *step, void *arg)
{
    archive_line_step(&((struct archiver *)arg)->line, step);
    return 0;
}

/* Leaves the end in Redis. The first of a pass stands for the others. */
static void locked_note(struct archiver *a, const struct archive_end *end,
                        const json_t *line, const char *why)
{
    const char *id = json_string_value(json_object_get(line, "id"));
    const char *what = a->reader.of_rounds ? "a round of" : "task";
    archive_locked_add(&a->locked, &a->reader, end);
    a->has_met_locked = true;
    if (a->n_locked++ > 0)
        return;
    if (a->decrypt)
        message("%s %s/%s cannot be decrypted: %s. It stays in Redis. Add "
                "its key to STINT_KEY_FILE, or use --no-values",
                what, a->reader.group, id != NULL ? id : "?", why);
    else
        message("%s %s/%s is encrypted, and stays in Redis. Write its values "
                "as plain text with --decrypt, or leave them out with "
                "--no-values",
                what, a->reader.group, id != NULL ? id : "?");
}

/* Adds the line to the file, unless its task has been requeued or deleted. After
 * a failure, err or a->disk_error is set. */
static void line_add(struct archiver *a, const struct archive_end *end,
                     json_t *line, struct stint_err *err)
{
    struct archive_values values = {.s = a->s,
                                    .reader = &a->reader,
                                    .end = end,
                                    .hide = &a->line.hide,
                                    .folder = a->large_values ? a->file.folder
                                                              : NULL};
    int rc = a->line.no_values ? 1 : archive_values_write(&values, line, err);
    char *text = rc == 1 ? archive_line_write(&a->line, line, err) : NULL;
    a->disk_error = values.disk_error;
    if (text != NULL && archive_file_add(&a->file, text, end->ms))
        a->disk_error = errno;
    a->n_lines += text != NULL;
    free(text);
}

/* An archive_end_fn. */
static int end_write(const struct archive_end *end,
                     const struct stint_status *t, const char *caller,
                     void *arg)
{
    struct archiver *a = arg;
    struct stint_err err = {0};
    a->is_full = a->file.out != NULL && end->ms / ARCHIVE_HOUR_MS !=
                                            a->file.first_ms / ARCHIVE_HOUR_MS;
    if (a->is_full)
        return 1;
    json_t *line =
        a->reader.of_rounds
            ? archive_line_of_round(&a->line, a->reader.group, end, &err)
        : t != NULL ? archive_line_of_task(&a->line, t, end->ms, caller, &err)
                    : NULL;
    archive_line_skip(&a->line);
    if (line != NULL && err.code == STINT_OK)
        line_add(a, end, line, &err);
    if (err.code == STINT_STATE) {
        locked_note(a, end, line, err.text);
    } else if (err.code != STINT_OK || a->disk_error != 0) {
        error_note(a, &err);
        a->is_full = true;
    } else {
        a->ends[a->n_ends++] = (struct archive_end){
            text_copy(end->name, strlen(end->name)), end->ms};
    }
    json_decref(line);
    a->is_full |= a->n_ends == FILE_TASKS || a->file.bytes >= FILE_BYTES ||
                  clock_mono_ms() - a->pass_ms >= FILE_MS || is_ending;
    return a->is_full;
}

static struct archive_reader reader_of(struct archiver *a,
                                       const struct source *from)
{
    return (struct archive_reader){.who = a->who,
                                   .group = from->group,
                                   .part = from->part,
                                   .of_rounds = from->of_rounds,
                                   .lease_ms = LEASE_MS,
                                   .step = step_note,
                                   .end = end_write,
                                   .arg = a};
}

/* Reads the first page behind the ends that it cannot decrypt. */
static int source_begin(struct archiver *a, struct stint_err *err)
{
    struct archive_reader *r = &a->reader;
    archive_locked_skip(&a->locked, r);
    bool skips = r->n_skipped > 0;
    int n = stint_private_archive_read(a->s, r, err);
    if (n != 0 || !skips || *r->after != '\0')
        return n;
    archive_locked_forget(&a->locked, r);
    return stint_private_archive_read(a->s, r, err);
}

/* Reads until the file is full, or an end is later than the first read. */
static void source_read(struct archiver *a, struct source *from)
{
    struct archive_reader *r = &a->reader;
    struct stint_err err = {0};
    if (!from->has_ends)
        return;
    *r = reader_of(a, from);
    from->first = a->n_ends;
    int n = source_begin(a, &err);
    int64_t begun_ms = r->now_ms, oldest_ms = r->next_ms;
    while (n > 0 && !a->is_full && r->last_ms < begun_ms)
        n = stint_private_archive_read(a->s, r, &err);
    from->has_lease = r->has_lease;
    from->n = a->n_ends - from->first;
    archive_line_skip(&a->line);
    error_note(a, &err);
    if (!a->has_until && begun_ms > a->until_ms)
        a->until_ms = begun_ms;
    a->has_left |= oldest_ms != 0 && oldest_ms <= a->until_ms;
}

static void pass_finish(struct archiver *a)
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
    for (size_t i = 0; i < a->n_ends; i++)
        free((void *)(uintptr_t)a->ends[i].name);
}

static void pass_run(struct archiver *a)
{
    a->n_sources = a->n_ends = a->n_lines = 0;
    a->n_waiting = a->n_locked = a->disk_error = 0;
    a->is_full = a->has_left = false;
    a->err = (struct stint_err){0};
    /* While a shard is away, this fails, but still names the other groups. */
    int ignored = stint_stats(a->s, NULL, group_note, a, &a->err);
    (void)ignored;
    a->pass_ms = clock_mono_ms();
    archive_locked_refresh(&a->locked, a->pass_ms);
    size_t i = 0;
    for (; i < a->n_sources && !a->is_full && !is_ending; i++)
        source_read(a, &a->sources[(a->turn + i) % a->n_sources]);
    a->turn += i;
    a->has_until = a->until_ms != 0;
    pass_finish(a);
}

/* ---- The command --------------------------------------------------------- */

static void rest(int64_t ms)
{
    for (; ms > 0 && !is_ending; ms -= RETRY_MS)
        nanosleep(&(struct timespec){.tv_nsec = RETRY_MS * 1000000L}, NULL);
}

static bool is_urgent(const struct archiver *a)
{
    for (size_t i = 0; i < a->n_sources && !is_ending; i++) {
        const struct source *from = &a->sources[i];
        if (!from->of_rounds &&
            stint_private_archive_is_urgent(a->s, from->group, from->part))
            return true;
    }
    return false;
}

/* Waits until the next pass is due, or large values make it urgent. */
static void pass_await(const struct archiver *a)
{
    int64_t due_ms = clock_mono_ms() + PASS_MS;
    do
        rest(ASK_MS);
    while (!is_ending && clock_mono_ms() < due_ms && !is_urgent(a));
}

/* Prints what has gone wrong in the pass. Returns the exit status, or -1 to go
 * on: a service waits for Redis, and for room on the disk. */
static int pass_judge(const struct archiver *a)
{
    int status = -1;
    if (a->n_locked > 1)
        message("%" PRId64 " more cannot be decrypted, and stay in Redis",
                a->n_locked - 1);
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

static int passes_run(struct archiver *a)
{
    struct progress bar = {0};
    int status = -1;
    if (a->once)
        progress_start(&bar, 0);
    while (status < 0 && !is_ending) {
        pass_run(a);
        bool has_failed = a->disk_error != 0 || a->err.code != STINT_OK;
        if (has_failed || a->n_locked > 0)
            progress_end(&bar);
        else if (a->once && a->n_waiting > (int64_t)a->n_ends)
            progress_update((size_t)a->n_written,
                            (size_t)(a->n_written + a->n_waiting) - a->n_ends,
                            &bar);
        status = pass_judge(a);
        bool has_moved = a->n_ends > 0 || a->n_locked > 0;
        if (status >= 0 || (a->is_full && has_moved && a->disk_error == 0))
            continue;
        if (a->once && !a->has_left && !is_ending)
            status = a->has_met_locked ? EXIT_FAILED : EXIT_DONE;
        else if (a->once)
            rest(has_moved ? 0 : RETRY_MS);
        else if (a->disk_error != 0)
            rest(PASS_MS);
        else
            pass_await(a);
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
    signal(SIGXFSZ, SIG_IGN); /* The write fails instead, and is reported. */
    archive_word_make(a->who);
    a->ends = memory_new(FILE_TASKS, sizeof *a->ends);
    status = passes_run(a);
    if (common->json)
        json_print(json_pack("{s:I, s:I}", "tasks", (json_int_t)a->n_written,
                             "files", (json_int_t)a->n_files));
    else
        printf("archived %" PRId64 " task%s in %" PRId64 " file%s\n",
               a->n_written, a->n_written == 1 ? "" : "s", a->n_files,
               a->n_files == 1 ? "" : "s");
    archive_locked_close(&a->locked);
    free(a->ends);
    free(a->sources);
    stint_close(a->s);
    return status;
}

int cmd_archive_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct words given = {0}, hidden = {0};
    int once = 0, decrypt = 0, no_values = 0, large_values = 0;
    const char *find = NULL, *tag = NULL;
    const struct option_row rows[] = {
        {"once", OPTION_FLAG, &once},
        {"decrypt", OPTION_FLAG, &decrypt},
        {"no-values", OPTION_FLAG, &no_values},
        {"large-values", OPTION_FLAG, &large_values},
        {"hide", OPTION_WORDS, &given},
        {"find", OPTION_FILTER, &find},
        {"tag", OPTION_FILTER, &tag},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    if (status < 0 && (common.words.n != 1 || *common.words.at[0] == '\0'))
        status = usage_fail(c, "name one folder");
    if (status < 0 && decrypt && no_values)
        status = usage_fail(c, "give only one of --decrypt and --no-values");
    if (status < 0 && (find || tag))
        status = once || decrypt || no_values || large_values || given.n > 0
                     ? usage_fail(c, "--find and --tag write nothing, and go "
                                     "with no option for writing")
                     : archive_find(common.words.at[0], find, tag);
    if (status < 0) {
        words_split(&given, &hidden);
        struct archiver a = {
            .once = once,
            .decrypt = decrypt,
            .large_values = large_values,
            .file.folder = common.words.at[0],
            .line = {.hide = {hidden.at, hidden.n}, .no_values = no_values}};
        status = archiver_run(&a, &common);
    }
    words_free_copies(&hidden);
    words_free(&given);
    words_free(&common.words);
    return status;
}
