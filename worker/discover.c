/* SPDX-License-Identifier: MIT */
/* Handles the entry "*". It adds the functions that its child processes name to
 * a configuration, or shows why these processes do not start. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "stint_worker.h"

/* Logs each line by itself, because a traceback in one value is hard to
 * read. */
static void stderr_log(const stint_worker *sw, const char *text)
{
    const struct log unlimited = {sw->log.fn, sw->log.arg, NULL};
    while (*text != '\0') {
        char line[LOG_VALUE_MAX + 1];
        size_t len = strcspn(text, "\n");
        snprintf(line, sizeof(line), "%.*s", (int)len, text);
        if (len > 0)
            log_error(&unlimited, log_event("child"), log_text("stderr", line));
        text += len + (text[len] == '\n');
    }
}

static int functions_add(struct config *c, const struct child_news *news,
                         struct stint_err *err)
{
    json_t *functions = news->functions;
    const char *name;
    json_t *v;
    if (json_object_size(functions) == 0)
        return err_set(err, STINT_INVALID, "the child has no tasks");
    json_object_foreach (functions, name, v)
        if (config_add_reported(c, name, json_object_get(news->settings, name),
                                err) < 0)
            return -1;
    return news->limits != NULL ? config_add_limits(c, news->limits, err) : 0;
}

/* Returns -1. If the worker ends for this error, it leaves `why` in Redis. */
static int load_fail(stint_worker *sw, const struct config *c, const char *why)
{
    if (c == sw->config && c->awaits_functions && sw->watch == NULL)
        trouble_set_load_error(&sw->w, why);
    return -1;
}

int discover_read(stint_worker *sw, struct config *c, struct stint_err *err)
{
    struct child_news news;
    int before = c->n_types;
    if (c->any.pool == NULL ||
        !children_executor_news(c->executors[EXECUTOR_CHILDREN], &news))
        return 0;
    if (news.error != NULL) {
        stderr_log(sw, news.stderr_tail);
        err_set(err, STINT_INVALID, "cannot load the tasks: %s", news.error);
        return load_fail(sw, c, *news.fault != '\0' ? news.fault : news.error);
    }
    if (functions_add(c, &news, err) < 0 ||
        config_fits_keys(c, sw->w.keys.n, err) < 0) {
        while (c->n_types > before) {
            struct task_type *t = &c->types[--c->n_types];
            json_decref(t->options);
            t->options = NULL;
        }
        return load_fail(sw, c, err->text);
    }
    if (c->awaits_functions)
        other_redis_warn(sw, news.url);
    int is_new = c->awaits_functions || c->n_types > before;
    c->awaits_functions = 0;
    return is_new;
}
