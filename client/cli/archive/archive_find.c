/* SPDX-License-Identifier: MIT */
#include "cli.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "archive_file.h"
#include "archive_find.h"
#include "input/archive_lines.h"

struct search {
    char *group; /* NULL for any */
    const char *id, *tag;
    const char *path; /* of the file that is being read */
    json_t *seen;
    size_t n_files;
    bool has_fault;
};

static bool text_is(const json_t *v, const char *wanted)
{
    return wanted == NULL ||
           (json_is_string(v) && strcmp(json_string_value(v), wanted) == 0);
}

static bool line_fits(const struct search *s, const json_t *line)
{
    const json_t *tags = json_object_get(line, "tags");
    bool has_tag = s->tag == NULL;
    for (size_t i = 0; i < json_array_size(tags); i++)
        has_tag |= text_is(json_array_get(tags, i), s->tag);
    return has_tag && text_is(json_object_get(line, "id"), s->id) &&
           text_is(json_object_get(line, "group_name"), s->group);
}

/* An archive_text_fn. Ids and tags have no escapes, so few lines are parsed. */
static void line_test(const char *text, size_t len, size_t number, void *arg)
{
    struct search *s = arg;
    if (strstr(text, s->id != NULL ? s->id : s->tag) == NULL)
        return;
    json_t *line = archive_lines_parse(text, len);
    if (line == NULL) {
        message("%s:%zu: is no line of an archive", s->path, number);
        s->has_fault = true;
    } else if (line_fits(s, line) && !archive_lines_repeats(s->seen, line)) {
        puts(text);
    }
    json_decref(line);
}

static void fault_tell(struct search *s, const char *path, const char *why)
{
    message("%s: %s", path, why);
    s->has_fault = true;
}

static void file_search(struct search *s, const char *path)
{
    FILE *in = fopen(path, "re");
    s->path = path;
    const char *fault =
        in == NULL ? strerror(errno) : archive_lines_read(in, line_test, s);
    if (fault != NULL)
        fault_tell(s, path, fault);
    if (in != NULL)
        fclose(in);
    s->n_files++;
}

static bool ends_with(const char *name, const char *end)
{
    size_t len = strlen(name), n = strlen(end);
    return len >= n && strcmp(name + len - n, end) == 0;
}

/* The names of hours and files sort by time. */
static void folder_search(struct search *s, const char *folder, bool is_top)
{
    struct dirent **all;
    int n = scandir(folder, &all, NULL, alphasort);
    if (n < 0) {
        fault_tell(s, folder, strerror(errno));
        return;
    }
    for (int i = 0; i < n; i++) {
        char path[PATH_MAX];
        const char *name = all[i]->d_name;
        if (snprintf(path, sizeof path, "%s/%s", folder, name) >= PATH_MAX)
            fault_tell(s, folder, strerror(ENAMETOOLONG));
        else if (ends_with(name, ARCHIVE_LINES_END))
            file_search(s, path);
        else if (is_top &&
                 strncmp(name, ARCHIVE_HOUR, strlen(ARCHIVE_HOUR)) == 0)
            folder_search(s, path, false);
        free(all[i]);
    }
    free(all);
}

int archive_find(const char *folder, const char *ref, const char *tag)
{
    const char *slash = ref != NULL ? strchr(ref, '/') : NULL;
    struct search s = {
        .group = slash != NULL ? text_copy(ref, (size_t)(slash - ref)) : NULL,
        .id = slash != NULL ? slash + 1 : ref,
        .tag = tag,
        .seen = json_new_object()};
    folder_search(&s, folder, true);
    bool has_found = json_object_size(s.seen) > 0;
    if (!has_found && !s.has_fault)
        message("%s: no such line in its %zu file%s", folder, s.n_files,
                s.n_files == 1 ? "" : "s");
    json_decref(s.seen);
    free(s.group);
    return has_found && !s.has_fault ? EXIT_DONE : EXIT_FAILED;
}
