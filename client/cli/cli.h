/* SPDX-License-Identifier: MIT */
/* What the command line's files share: commands, options, printing. */
#ifndef STINT_CLI_H
#define STINT_CLI_H

#ifndef _POSIX_C_SOURCE
#define _POSIX_C_SOURCE 200809L
#endif

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <stint/stint.h>

#include "task/changes.h"
#include "task/public_json.h"
#include "text/json_build.h"
#include "text/time_text.h"

/* Exit statuses. */
enum { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_REDIS = 3 };

struct option_row;

/* Receives each option of a command, to make completions for shells. */
struct option_visit {
    void (*option)(const struct option_row *row, void *arg);
    void *arg;
};

struct command {
    const char *name;
    int (*run)(const struct command *c, int argc, char **argv);
    const char *help; /* one line */
    /* The text of --help, without the common options. Completions are made from
     * it, too. If the first word after the command's name is like a|b, they
     * offer a and b. A line that begins with "--name VALUE" describes an
     * option. For its value, completions offer files if VALUE is FILE, and the
     * choices if it is like a|b. */
    const char *usage;
    /* NULL for a normal run. Otherwise options_parse calls it for each option,
     * and the command ends with EXIT_DONE. */
    const struct option_visit *visit;
    enum change_id change; /* for cmd_change_run */
};

/* Returns the i-th command, or NULL if there are not so many. */
const struct command *command_at(size_t i);

/* ---- One row for each command ------------------------------------------ */

#define COMMAND_DECLARE(name)                                                  \
    extern const char cmd_##name##_usage[];                                    \
    int cmd_##name##_run(const struct command *c, int argc, char **argv)

COMMAND_DECLARE(queue_task);
COMMAND_DECLARE(task_status);
COMMAND_DECLARE(limit);
COMMAND_DECLARE(limits);
COMMAND_DECLARE(session);
COMMAND_DECLARE(list);
COMMAND_DECLARE(errors);
COMMAND_DECLARE(schedules);
COMMAND_DECLARE(backlog);
COMMAND_DECLARE(audit);
COMMAND_DECLARE(wait);
COMMAND_DECLARE(why);
COMMAND_DECLARE(signal);
COMMAND_DECLARE(follow);
COMMAND_DECLARE(task_result);
COMMAND_DECLARE(graph);
COMMAND_DECLARE(batch);
COMMAND_DECLARE(worker);
COMMAND_DECLARE(check);
COMMAND_DECLARE(broker);
COMMAND_DECLARE(workers);
COMMAND_DECLARE(healthy);
COMMAND_DECLARE(releases);
COMMAND_DECLARE(disable);
COMMAND_DECLARE(resume);
COMMAND_DECLARE(terminate);
COMMAND_DECLARE(kill);
COMMAND_DECLARE(stats);
COMMAND_DECLARE(events);
COMMAND_DECLARE(group);
COMMAND_DECLARE(memory);
COMMAND_DECLARE(groups);
COMMAND_DECLARE(top);
COMMAND_DECLARE(cron);
COMMAND_DECLARE(id_for);
COMMAND_DECLARE(fsck);
COMMAND_DECLARE(doctor);
COMMAND_DECLARE(library);
COMMAND_DECLARE(bench);
COMMAND_DECLARE(archive);
COMMAND_DECLARE(spool);
COMMAND_DECLARE(outbox);
COMMAND_DECLARE(key);
COMMAND_DECLARE(embedded);
COMMAND_DECLARE(init);
COMMAND_DECLARE(completion);

/* The commands that change tasks: see core/task/changes.h. */
int cmd_change_run(const struct command *c, int argc, char **argv);

/* ---- Options ----------------------------------------------------------- */

/* A growing list of words; the words are borrowed. */
struct words {
    const char **at;
    size_t n, room;
};
void words_add(struct words *w, const char *word);
void words_free(struct words *w);
/* Adds copies of "a", "b" and "c" for the words "a,b" and "c". */
void words_split(const struct words *given, struct words *copies);
void words_free_copies(struct words *copies);
/* Returns the length of the first item of a list. Any character of `between`
 * separates two items. The key of a limit may contain these characters, so with
 * is_limit an item ends only where the name of another limit follows. */
size_t item_len(const char *list, const char *between, bool is_limit);

enum option_kind {
    OPTION_FLAG,   /* int */
    OPTION_TEXT,   /* const char * */
    OPTION_FILTER, /* const char *; a second value gets a warning */
    OPTION_NUMBER, /* double, finite */
    OPTION_COUNT,  /* int64_t */
    OPTION_TIME,   /* const char *; the command then also takes --timezone */
    OPTION_WORDS,  /* struct words: may be given again */
    /* const char * with all values between commas; a command may have two such
     * options */
    OPTION_LIST,
    OPTION_MAYBE /* const char *: the value, or "" without one */
};

struct option_row {
    const char *name; /* without the dashes */
    enum option_kind kind;
    void *to;
};

/* What every command takes. */
struct common {
    const char *url;
    /* A copy of `url`, because its password is overwritten in argv. */
    char url_read[32768];
    const char *name_space;
    int json;
    const char *color; /* NULL, auto, always, never */
    const char *spool; /* for commands that have a spool, or NULL */
    int64_t spool_max;
    const char *timezone; /* for commands with an OPTION_TIME, or NULL */
    char times[2][TIME_TEXT_LEN]; /* the times that were read in that zone */
    struct {
        const char **option; /* NULL while this entry is free */
        char text[256];
    } lists[2];         /* the values of each OPTION_LIST */
    struct words words; /* the arguments that are no options */
};

/* Parses the arguments. Returns -1 if the command is to go on. Otherwise it
 * returns the exit status: 0 after --help or c->visit, and 2 after a message
 * about a wrong option. */
int options_parse(const struct command *c, const struct option_row *rows,
                  size_t n_rows, struct common *common, int argc, char **argv);
/* These read a decimal number. The whole text must be one, without blanks. */
bool number_parse(const char *text, double *number);
bool count_parse(const char *text, int64_t *count);
/* Reads a rate such as "100/60". "0" leaves *per_s as it is. */
bool rate_parse(const char *text, int64_t *count, double *per_s);
/* Prints a message and a hint to --help; returns 2. */
int usage_fail(const struct command *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Takes the spool from STINT_SPOOL, unless --spool was given. */
void common_spool(struct common *common);
/* Copies the common options to *o. Returns EXIT_DONE or the exit status. */
int common_options(const struct common *common, struct stint_options *o);
/* Opens a handle with the common options. If it returns NULL, *status is the
 * exit status. */
stint *common_open(const struct common *common, int *status);

/* ---- Printing ---------------------------------------------------------- */

/* Prints "stint: …" on stderr, control bytes escaped. */
void message(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns the exit status that fits a code. */
int error_status(enum stint_code code);
/* Prints the message of an error; returns its exit status. */
int error_print(const struct stint_err *err);
void usage_print(const struct command *c, FILE *to);
/* The part of --help that is the same for every command. */
extern const char common_usage[];
/* These allocate memory, and end the program if there is none. */
void *memory_new(size_t n, size_t size);
void *memory_grow(void *old, size_t n, size_t size);
char *text_copy(const char *text, size_t len);

/* Writes a duration such as "250 ms", "12.3 s", "3 min 5 s" or "13 d 4 h". */
const char *age_text(int64_t ms, char text[TIME_TEXT_LEN]);

/* The next character of a text, as it is sent to a terminal. Bytes that are not
 * UTF-8 or could control the terminal are escaped. */
struct text_piece {
    char text[12];
    size_t columns;
};
/* Fills *piece from `text`, which is not empty. Returns the bytes it read. */
size_t text_step(const char *text, struct text_piece *piece);
/* Returns how many columns text_print would take. */
size_t text_columns(const char *text);
/* Prints text with control bytes as \xNN; returns its columns. */
size_t text_print(FILE *to, const char *text);
/* Does the same, but keeps line feeds and tabs. It indents the lines after the
 * first by `indent` blanks, which must be above 0. */
size_t text_print_lines(FILE *to, const char *text, int indent);
/* Puts one blank in the place of each line break and of the indent behind it, for
 * an error that has to fit into one line. Returns `text`. */
char *text_unwrap(char *text);
/* As text_print on stdout, filled with blanks to `width` columns. */
void cell_print(const char *text, size_t width);
/* field_print prints "key  value" in one or more lines. It prints nothing for
 * NULL or "". */
enum { FIELD_INDENT = 18 }; /* where values begin */
void field_print(const char *key, const char *value);

/* Prints JSON as one line of stdout, and takes the reference. */
void json_print(json_t *v);

/* ---- Colours and tables ------------------------------------------------ */

enum paint {
    PAINT_NONE,
    PAINT_HEAD, /* the heads of columns */
    PAINT_BUSY, /* RUNNING */
    PAINT_GOOD, /* COMPLETED */
    PAINT_WARN, /* STOPPED */
    PAINT_BAD,  /* FAILED */
};
/* Returns the colour of a status. */
enum paint paint_of(const char *word);
/* Returns the escape sequence that begins the colour, or "" if it has none. */
const char *paint_code(enum paint paint);
/* Returns true if tables get colours. With --color auto they do if stdout is a
 * terminal that has colours, and NO_COLOR is not set. */
bool colour_on(const struct common *common);

/* An aligned table on stdout, of at most 64 columns. Zero it, and set
 * `colour`. */
struct table {
    bool colour;
    size_t columns;
    size_t n, room;
    struct table_cell {
        char *text;
        enum paint paint;
    } *cells;
    uint64_t right; /* If bit i is set, column i is aligned at the right. */
    /* The least width of each column. With NULL, each is as wide as its
     * cells. */
    size_t *width;
};
/* Sets the number of columns and their heads. */
void table_heads(struct table *t, const char *const *heads, size_t n);
/* For a table without heads: sets the columns and their least widths. */
void table_widths(struct table *t, const size_t *widths, size_t n);
/* Adds the next cell of a row. NULL and "" become a dash. */
void table_add(struct table *t, const char *cell);
/* Adds a status in its colour. */
void table_add_word(struct table *t, const char *word);
/* Adds a cell that is aligned at the right. */
void table_add_right(struct table *t, const char *cell, enum paint paint);
/* Adds a number, which is painted unless it is 0. */
void table_add_count(struct table *t, int64_t n, enum paint paint);
/* Adds a cell as it is, even if it is "". */
void table_add_cell(struct table *t, const char *cell, enum paint paint);
/* Prints the rows and forgets them; the widths are kept for what follows. */
void table_print(struct table *t);
void table_free(struct table *t);

/* ---- Progress ---------------------------------------------------------- */

struct progress {
    bool on; /* stderr is a terminal. */
    bool drawn;
    double started_s;
    double drawn_s;
    size_t first; /* how much was done when the bar began */
    size_t base;  /* done before the work that the callback counts */
    size_t total; /* 0 means the total of the callback. */
    char note[400];
};
/* Returns the time in seconds, by the clock that all bars use. */
double progress_now_s(void);
void progress_start(struct progress *p, size_t total);
/* This is a stint_progress_fn. `arg` is the struct progress. */
void progress_update(size_t done, size_t total, void *arg);
/* Draws the progress that a task reports itself. */
void progress_percent(struct progress *p, double percent);
/* Shows a text in the place of the bar, such as why a task waits. */
void progress_note(struct progress *p, const char *text);
void progress_end(struct progress *p);

#endif
