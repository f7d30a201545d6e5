/* SPDX-License-Identifier: MIT */
/* Writes a task that Redis refused as a JSON object: why, and the task as
 * stint_task_from_json reads it:
 *
 *   {"reason": "…", "refused_at": …, "queued_at": …, "task": {…}}
 *
 * A user can correct it and queue it again. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "err.h"
#include "spool.h"
#include "task/option_table.h"
#include "text/json_text.h"
#include "text/time_text.h"

static int set(json_t *o, const char *name, json_t *v)
{
    return v == NULL ? -1 : json_object_set_new(o, name, v);
}

static int set_time(json_t *o, const char *name, int64_t ms)
{
    char text[TIME_TEXT_LEN];
    time_text_write(ms, text);
    return set(o, name, json_string(text));
}

/* Must the option be named? Some have another default with a cronline. */
static int is_said(const struct field *d, const json_t *task,
                   const char *record)
{
    char word[32];
    snprintf(word, sizeof(word), " %s=", d->rule);
    return strstr(record, word) != NULL ||
           (json_object_get(task, "cronline") != NULL && d->follows_cronline);
}

/* Adds the options behind the rules, as a task's status would show them. */
static int set_rules(json_t *o, const char *rules)
{
    char record[RULES_CAP + 64];
    struct task_state st;
    const struct field *d;
    snprintf(record, sizeof(record), "QUEUED 0 - - 0 0 0 %s", rules);
    if (*rules == '\0' || task_state_decode(&st, record, strlen(record)))
        return 0;
    char *text = task_options_write(NULL, &st, record, strlen(record));
    json_t *all = text != NULL ? json_read(text, strlen(text), 0, NULL) : NULL;
    int bad = all == NULL;
    for (size_t i = 0; !bad && (d = task_field_at(i)) != NULL; i++)
        if (d->rule != NULL && is_said(d, o, record))
            bad = json_object_set(o, d->name, json_object_get(all, d->name));
    free(text);
    json_decref(all);
    /* The start of a task with a cronline is its first match already. */
    return bad || (st.begin_ms != 0 && set_time(o, "start_time", st.begin_ms));
}

static int set_durability(json_t *o, const struct durability *d)
{
    char text[32];
    if (d->level <= 1 && d->replicas == 0)
        return 0;
    if (d->level > 1)
        snprintf(text, sizeof(text), "%d", d->level);
    else
        snprintf(text, sizeof(text), "replicas=%d", d->replicas);
    return set(o, "durability", json_string(text));
}

/* New reference; NULL: out of memory. */
static json_t *task_object(const struct stint_task *t)
{
    json_t *o = task_text_load(t->text, t->text_len);
    if (o == NULL)
        return NULL;
    int bad = set(o, "id", json_string(t->id)) ||
              set(o, "group_name", json_string(t->group)) ||
              set_time(o, "start_time", strtoll(t->start, NULL, 10)) ||
              (t->stop[0] != '\0' &&
               set_time(o, "stop_time", strtoll(t->stop, NULL, 10))) ||
              set_rules(o, t->rules) || set_durability(o, &t->durability);
    if (!bad)
        return o;
    json_decref(o);
    return NULL;
}

int spool_refused_line(struct buf *to, const struct stint_task *t,
                       const struct stint_err *why, int64_t queued_ms,
                       int64_t now_ms)
{
    json_t *line = json_object(), *task = task_object(t);
    int bad =
        line == NULL || task == NULL ||
        set(line, "reason",
            json_string(why->text[0] != '\0' ? why->text
                                             : stint_code_text(why->code))) ||
        set_time(line, "refused_at", now_ms) ||
        set_time(line, "queued_at", queued_ms) ||
        json_object_set(line, "task", task);
    char *text = bad ? NULL : json_write(line, JSON_COMPACT);
    json_decref(line);
    json_decref(task);
    int rc = text == NULL || buf_printf(to, "%s\n", text) < 0 ? -1 : 0;
    free(text);
    return rc;
}
