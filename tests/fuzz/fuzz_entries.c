/* SPDX-License-Identifier: MIT */
/* A file of tasks, JSON, CSV or a list. It is read to its end, says the same the second
 * time, and a row or an item becomes JSON. */
#define _GNU_SOURCE /* memfd_create */
#include <sys/mman.h>
#include <unistd.h>

#include "fuzz.h"

#include <jansson.h>

#include "input/entries.h"

/* All entries, one number for them. */
static uint64_t entries_sum(struct entries *e, size_t size)
{
    uint64_t sum = 1;
    ssize_t len;
    size_t n = 0, line = 0;
    while ((len = entries_next(e)) >= 0) {
        must(++n <= size && e->number >= line);
        must(len == 0 || strlen(e->text) <= (size_t)len);
        line = e->number;
        for (ssize_t i = 0; i < len; i++)
            sum = sum * 31 + (unsigned char)e->text[i];
        sum = sum * 31 + e->errors.n;
        if ((e->form == ENTRIES_CSV || e->list) && !e->errors.n) {
            json_error_t why;
            json_t *o = json_loadb(e->text, (size_t)len, JSON_ALLOW_NUL, &why);
            must(json_is_object(o));
            json_decref(o);
        }
    }
    return sum;
}

/* With options, a file that is no list is read as an export. */
static void file_check(const char *path, size_t size, json_t *options,
                       enum list_form list)
{
    struct entries e;
    must(entries_open(&e, path) == 0);
    e.options = options;
    e.is_export = options && !list;
    e.list = list;
    uint64_t sum = entries_sum(&e, size);
    if (!e.fault[0]) {
        entries_rewind(&e);
        must(entries_sum(&e, size) == sum);
    }
    entries_close(&e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static int fd = -1;
    char path[40];
    if (fd < 0)
        fd = memfd_create("tasks", MFD_CLOEXEC);
    must(fd >= 0 && ftruncate(fd, 0) == 0);
    must(pwrite(fd, data, size, 0) == (ssize_t)size);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    json_t *options = json_pack("{ssssss}", "function", "\"f\"", "vars",
                                "{\"a\":1}", "timezone", "\"UTC\"");
    file_check(path, size, NULL, LIST_NONE);
    file_check(path, size, options, LIST_NONE);
    file_check(path, size, options, LIST_LINES);
    file_check(path, size, options, LIST_NULS);
    json_decref(options);
    return 0;
}
