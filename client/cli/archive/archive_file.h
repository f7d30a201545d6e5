/* SPDX-License-Identifier: MIT */
/* Writes the files of an archive. A file grows under a hidden name in the top
 * folder, and gets its final name only when it is whole and on the disk.
 *
 * Functions that return int return 0, or -1 and set errno. */
#ifndef STINT_CLI_ARCHIVE_FILE_H
#define STINT_CLI_ARCHIVE_FILE_H

#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <zstd.h>

/* How the name of an hour's folder begins, and how that of a file of lines ends. */
#define ARCHIVE_HOUR      "hour="
#define ARCHIVE_LINES_END ".jsonl.zst"

enum { ARCHIVE_HOUR_MS = 3600000, ARCHIVE_WORD_CAP = 17 };

/* Zero it, and set `folder`. */
struct archive_file {
    const char *folder;
    const char *name; /* its final name, or NULL for a file of lines */
    FILE *out;        /* NULL while no file is begun */
    ZSTD_CCtx *zstd;
    char word[ARCHIVE_WORD_CAP]; /* makes its names unique */
    char path[PATH_MAX];         /* its present name */
    int64_t first_ms;            /* when its first task has ended */
    size_t bytes;                /* before compression */
};

/* Writes 16 random hexadecimal digits. */
void archive_word_make(char word[static ARCHIVE_WORD_CAP]);
/* Makes the folder if it is missing, checks that it can be written, and deletes
 * the unfinished files of archivers that have died. */
int archive_folder_prepare(const char *folder);
/* Adds the line of a task that has ended at end_ms. It begins a file if need be. */
int archive_file_add(struct archive_file *f, const char *line, int64_t end_ms);
/* Moves the file, if one is begun, into the folder of its hour. After 0, its
 * lines survive a power failure. */
int archive_file_finish(struct archive_file *f);
/* Deletes the file if it is unfinished, and frees the memory. Keeps errno. */
void archive_file_drop(struct archive_file *f);

/* Writes a whole file with this name into the folder of the hour of end_ms. */
int archive_value_store(const char *folder, int64_t end_ms, const char *name,
                        const char *json);
/* Deletes such a file, if it can. */
void archive_value_delete(const char *folder, int64_t end_ms, const char *name);

#endif
