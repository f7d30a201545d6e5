/* SPDX-License-Identifier: MIT */
/* stint schedules sync, and stint schedules forget. The whole file is checked
 * before anything is written, because a missing line removes a schedule. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "commands/record.h"
#include "commands/schedules.h"
#include "commands/unused.h"
#include "input/entries.h"

struct wanted {
    const char *name; /* of the file */
    stint_task *tasks[STINT_SYNC_MAX];
    size_t n;
    json_t *functions; /* see function_note */
};

/* ---- The file ----------------------------------------------------------- */

/* Adds the entry that was read last. Returns false after a message. */
static bool entry_add(struct wanted *w, const struct entries *in, size_t len)
{
    struct stint_errors errors = in->errors;
    struct stint_err err = {0};
    stint_task *task =
        errors.n ? NULL
                 : stint_schedule_from_json(in->text, len, &errors, &err);
    if (task) {
        json_t *o = json_loadb(in->text, len, 0, NULL);
        const char *function =
            json_string_value(json_object_get(o, "function"));
        if (function)
            function_note(w->functions, stint_task_group(task), function,
                          in->number);
        json_decref(o);
        w->tasks[w->n++] = task;
        return true;
    }
    for (size_t i = 0; i < errors.n; i++)
        message("%s:%zu: %s: %s", w->name, in->number, errors.at[i].field,
                errors.at[i].text);
    if (!errors.n)
        message("%s:%zu: %s", w->name, in->number, err.text);
    return false;
}

static int file_read(struct wanted *w, const char *path)
{
    struct entries in = {0};
    bool is_good = true;
    ssize_t len;
    if (entries_open(&in, path)) {
        message("%s: %s", w->name, strerror(errno));
        return EXIT_USAGE;
    }
    while ((len = entries_next(&in)) >= 0 && in.count <= STINT_SYNC_MAX)
        is_good &= entry_add(w, &in, (size_t)len);
    if (len >= 0)
        message("%s: an owner can have at most %d schedules", w->name,
                STINT_SYNC_MAX);
    else if (in.fault[0])
        message("%s:%zu: %s", w->name, in.number, in.fault);
    is_good &= len < 0 && !in.fault[0];
    entries_close(&in);
    if (!is_good)
        message("%s: nothing was changed", w->name);
    return is_good ? EXIT_DONE : EXIT_USAGE;
}

/* ---- Synchronizing ------------------------------------------------------ */

void schedule_warn_stopped(const char *group, const char *id)
{
    message(
        "warning: the schedule %s is stopped, and stays so; to let it go on: "
        "stint resume-task %s --group %s",
        id, id, group);
}

static void change_print(const struct stint_sync_change *c, void *arg)
{
    const struct common *common = arg;
    if (!strcmp(c->change, "stopped"))
        schedule_warn_stopped(c->group_name, c->id);
    if (common->json) {
        json_print(sync_change_json(c));
        return;
    }
    printf("%s %s", c->id, c->change);
    if (c->error)
        printf(": %s", c->error);
    else if (c->from_group)
        printf(" from %s to %s", c->from_group, c->group_name);
    puts(c->is_after_run ? " (when its current run ends)" : "");
    fflush(stdout); /* the line must not be lost if the command is killed */
}

static int wanted_apply(stint *s, const struct wanted *w,
                        const struct schedules_options *o)
{
    struct stint_sync_options how = STINT_SYNC_OPTIONS_INIT;
    struct stint_err err = {0};
    how.release = o->release;
    how.rollback = !o->keeps_newer;
    how.allow_empty = o->yes;
    how.dry_run = o->dry_run;
    int rc = stint_sync_schedules(s, o->owner, w->tasks, w->n, &how,
                                  change_print, (void *)&o->common, &err);
    if (rc < 0 && err.code == STINT_INVALID) {
        message("%s: %s%s", w->name, err.text,
                strstr(err.text, "remove all") ? "; add --yes to do that" : "");
        return EXIT_USAGE;
    }
    if (rc < 0)
        return error_print(&err);
    if (rc > 0) {
        message("later schedules of %s have replaced those of %s, and stay",
                o->owner, w->name);
        return o->keeps_newer ? EXIT_DONE : EXIT_FAILED;
    }
    if (o->dry_run)
        message("this was a dry run: nothing was changed");
    return EXIT_DONE;
}

int schedules_sync_run(const struct command *c,
                       const struct schedules_options *o)
{
    if (o->common.words.n != 2 || !o->owner)
        return usage_fail(c, "sync needs one FILE and --owner");
    const char *path = o->common.words.at[1];
    struct wanted w = {.name = strcmp(path, "-") ? path : "stdin",
                       .functions = json_new_object()};
    int status = file_read(&w, path);
    stint *s = status ? NULL : common_open(&o->common, &status);
    if (s)
        status = wanted_apply(s, &w, o);
    if (s && status == EXIT_DONE)
        unknown_functions_warn(s, w.functions, w.name);
    json_decref(w.functions);
    stint_close(s);
    while (w.n > 0)
        stint_task_free(w.tasks[--w.n]);
    return status;
}

int schedules_forget_run(const struct command *c,
                         const struct schedules_options *o)
{
    struct stint_err err = {0};
    int status = EXIT_DONE;
    if (o->common.words.n != 1 || !o->owner)
        return usage_fail(c, "forget needs --owner, and nothing else");
    stint *s = common_open(&o->common, &status);
    if (!s)
        return status;
    int rc = stint_forget_owner(s, o->owner, &err);
    if (!rc)
        record_change(s, (struct record){"forget", "owners", .name = o->owner});
    if (rc) {
        status = error_print(&err);
    } else if (o->common.json) {
        json_t *told = json_new_object();
        json_put(told, "owner", json_of_text(o->owner));
        json_put(told, "forgotten", json_boolean(true));
        json_print(told);
    } else
        printf("the earlier schedules of %s can be synchronized again\n",
               o->owner);
    stint_close(s);
    return status;
}
