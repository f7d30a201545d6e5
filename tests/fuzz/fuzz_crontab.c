/* SPDX-License-Identifier: MIT */
/* A crontab, read with a user column and without. Each schedule that the import
 * makes is valid, and has a function of its own. */
#include "fuzz.h"

#include <stint/stint.h>

#include "input/crontab_import.h"

static void schedule_check(const struct crontab_import *c, const json_t *one)
{
    char *text = json_dumps(one, JSON_COMPACT);
    must(text != NULL);
    stint_task *task = stint_schedule_from_json(text, strlen(text), NULL, NULL);
    must(task != NULL);
    must(json_is_object(json_object_get(c->tasks, stint_task_id(task))));
    stint_task_free(task);
    free(text);
}

static void crontab_check(const char *at, bool has_user)
{
    struct crontab_import c = {
        .group = "g", .zone = "UTC", .has_user = has_user};
    char line[LINE_BYTES_MAX + 1];
    crontab_import_open(&c);
    for (size_t number = 1; *at; number++) {
        size_t len = strcspn(at, "\n");
        len = len < LINE_BYTES_MAX ? len : LINE_BYTES_MAX;
        memcpy(line, at, len);
        line[len] = '\0';
        crontab_import_line(&c, line, number);
        at += len + (at[len] == '\n');
    }
    must(json_array_size(c.schedules) == json_object_size(c.tasks));
    for (size_t i = 0; i < json_array_size(c.schedules); i++)
        schedule_check(&c, json_array_get(c.schedules, i));
    crontab_import_close(&c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = text_of(data, size);
    crontab_check(text, false);
    crontab_check(text, true);
    free(text);
    return 0;
}
