/* SPDX-License-Identifier: MIT */
/* stint schedules import: prints the schedules of a crontab, and the configuration
 * of a worker that runs them. It does not use Redis. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands/schedules.h"
#include "input/crontab_import.h"

enum { CRONTAB_BYTES = 1024 * 1024, CONCURRENCY_MOST = 64, ZONE_BYTES = 256 };

/* ---- The crontab -------------------------------------------------------- */

/* Adds copies of all lines, with "" for the blank ones. */
static int crontab_load(struct words *all, const char *path, const char *name)
{
    struct lines in;
    ssize_t len;
    if (lines_open(&in, path)) {
        message("%s: %s", name, strerror(errno));
        return EXIT_USAGE;
    }
    in.in.most = CRONTAB_BYTES;
    while ((len = lines_next(&in)) >= 0 && strlen(in.text) == (size_t)len) {
        while (all->n + 1 < in.number)
            words_add(all, text_copy("", 0));
        words_add(all, text_copy(in.text, (size_t)len));
    }
    const char *fault = len >= 0 ? "has a NUL byte" : in.fault;
    int status = *fault ? EXIT_USAGE : EXIT_DONE;
    if (status)
        message("%s:%zu: %s", name, in.number, fault);
    lines_close(&in);
    return status;
}

/* Returns true for a comment such as "# m h dom mon dow user command". */
static bool names_user_column(const char *line)
{
    const char *user = strstr(line, "user");
    if (line[strspn(line, " \t")] != '#' || !user ||
        !(strstr(line, "dow") || strchr(line, '*')))
        return false;
    user += strcspn(user, " \t");
    return !strncmp(user + strspn(user, " \t"), "command", strlen("command"));
}

/* Some users, such as mail and sync, are also commands. So only a few names prove
 * that there is a user column. */
static bool has_user_column(const struct words *all, const char *path)
{
    static const char *const sure[] = {"root", "www-data", "nobody"};
    struct crontab_line l;
    if (!strcmp(path, "/etc/crontab") || strstr(path, "cron.d/"))
        return true;
    for (size_t i = 0; i < all->n; i++) {
        if (names_user_column(all->at[i]))
            return true;
        crontab_line_read(&l, all->at[i], true);
        for (size_t k = 0; k < sizeof sure / sizeof *sure; k++)
            if (l.kind == CRONTAB_JOB && !strcmp(l.user, sure[k]))
                return true;
    }
    return false;
}

/* Guesses whether there is a user column, and says what it has guessed. */
static bool user_column_guess(const struct words *all, const char *path,
                              const char *name)
{
    bool has = has_user_column(all, path);
    message("%s: the first word after each time is read as %s; if that is "
            "wrong, pass --user-column %s",
            name, has ? "a user" : "the command", has ? "no" : "yes");
    return has;
}

/* ---- The host's zone ---------------------------------------------------- */

static const char *zone_of_path(const char *path)
{
    const char *at = strstr(path, "zoneinfo/");
    return at ? at + strlen("zoneinfo/") : path;
}

/* Returns NULL if the host has a zone but does not name it. */
static const char *host_zone(char text[static ZONE_BYTES])
{
    const char *variable = getenv("TZ");
    variable = variable ? variable + (*variable == ':') : "";
    if (*variable && strcmp(variable, "/etc/localtime") != 0)
        return zone_of_path(variable);
    ssize_t len = readlink("/etc/localtime", text, ZONE_BYTES - 1);
    text[len > 0 ? len : 0] = '\0';
    if (zone_of_path(text) != text)
        return zone_of_path(text);
    FILE *file = fopen("/etc/timezone", "re");
    bool is_named = file && fscanf(file, "%255s", text) == 1;
    if (file)
        fclose(file);
    if (is_named)
        return text;
    return access("/etc/localtime", F_OK) == 0 ? NULL : "UTC";
}

/* ---- The result --------------------------------------------------------- */

/* Under cron no job waits for another, so each gets a slot. */
static json_t *config_make(const struct crontab_import *c)
{
    size_t n = json_object_size(c->tasks);
    return json_pack("{s[s]sisO}", "groups", c->group, "concurrency",
                     n < CONCURRENCY_MOST ? (int)n : CONCURRENCY_MOST, "tasks",
                     c->tasks);
}

/* Only the owner may read the file, because crontabs often hold passwords. */
static int config_write(const json_t *config, const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_written = fd >= 0 && !json_dumpfd(config, fd, JSON_INDENT(2)) &&
                      write(fd, "\n", 1) == 1;
    if (fd >= 0 && close(fd))
        is_written = false;
    if (is_written)
        return EXIT_DONE;
    message("%s: %s", path, strerror(errno));
    if (fd >= 0)
        unlink(path);
    return EXIT_USAGE;
}

static void result_print(const struct crontab_import *c, json_t *config,
                         const struct schedules_options *o)
{
    size_t i;
    json_t *schedule;
    if (o->common.json) {
        json_print(json_pack("{sOsOsO}", "schedules", c->schedules, "worker",
                             config, "notes", c->notes));
        return;
    }
    json_array_foreach (c->schedules, i, schedule)
        json_print(json_incref(schedule));
    if (o->config)
        return;
    fflush(stdout);
    message("a worker needs this configuration; --config FILE saves it:");
    json_dumpf(config, stderr, JSON_INDENT(2));
    fputc('\n', stderr);
}

static int result_give(const struct crontab_import *c, const char *name,
                       const struct schedules_options *o)
{
    size_t i;
    json_t *note;
    json_array_foreach (c->notes, i, note)
        message("%s:%" JSON_INTEGER_FORMAT ": %s", name,
                json_integer_value(json_object_get(note, "line")),
                json_string_value(json_object_get(note, "text")));
    if (!json_array_size(c->schedules)) {
        message("%s: there is no job to import", name);
        return EXIT_FAILED;
    }
    json_t *config = config_make(c);
    int status = o->config ? config_write(config, o->config) : EXIT_DONE;
    if (!status)
        result_print(c, config, o);
    json_decref(config);
    return status ? status : c->n_wrong ? EXIT_FAILED : EXIT_DONE;
}

/* Lets the library check the group and the zone. */
static int defaults_check(const struct command *c,
                          const struct crontab_import *import)
{
    struct stint_task_options o = STINT_TASK_OPTIONS_INIT;
    struct stint_errors errors = {0};
    o.function = "f";
    o.cronline = "@daily";
    o.group_name = import->group;
    o.timezone = import->zone;
    stint_task_free(stint_task_new(&o, &errors, NULL));
    return errors.n
               ? usage_fail(c, "%s: %s", errors.at[0].field, errors.at[0].text)
               : EXIT_DONE;
}

int schedules_import_run(const struct command *c,
                         const struct schedules_options *o)
{
    const char *column = o->user_column;
    if (o->common.words.n != 2)
        return usage_fail(c, "import needs one FILE");
    if (column && strcmp(column, "yes") != 0 && strcmp(column, "no") != 0)
        return usage_fail(c, "--user-column: must be yes or no");
    const char *path = o->common.words.at[1];
    const char *name = strcmp(path, "-") ? path : "stdin";
    char zone[ZONE_BYTES];
    struct words all = {0};
    struct crontab_import import = {.group = o->group ? o->group : "cron",
                                    .zone = o->timezone ? o->timezone
                                                        : host_zone(zone)};
    if (!import.zone)
        return usage_fail(c, "this host does not name its time zone: pass "
                             "--timezone");
    int status = defaults_check(c, &import);
    if (!status)
        status = crontab_load(&all, path, name);
    if (!status) {
        import.has_user = column ? !strcmp(column, "yes")
                                 : user_column_guess(&all, path, name);
        crontab_import_open(&import);
        for (size_t i = 0; i < all.n; i++)
            if (all.at[i][0])
                crontab_import_line(&import, all.at[i], i + 1);
        status = result_give(&import, name, o);
        crontab_import_close(&import);
    }
    words_free_copies(&all);
    return status;
}
