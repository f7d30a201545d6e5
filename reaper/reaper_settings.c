/* SPDX-License-Identifier: MIT */
/* Copies the settings of a group from part 0 to a part that has others. The client
 * that changes a setting copies it, too, but a fault may cut that client short, and
 * a failover may take the change from some parts only. */
#include <stdio.h>
#include <string.h>

#include "reaper_group.h"
#include "redis/part.h"

static void first_name(char name[static STINT_NAME_LEN + 1],
                       const struct reaper_group *g)
{
    snprintf(name, STINT_NAME_LEN + 1, "%.*s", (int)part_group_len(g->name),
             g->name);
}

int reaper_hear_settings(struct reaper_group *g, const struct redisReply *wake)
{
    char name[STINT_NAME_LEN + 1];
    size_t len;
    snprintf(g->settings, sizeof(g->settings), "%s",
             reply_str(wake, WAKE_REPLY_SETTINGS, &len));
    g->has_settings = reply_n(wake) > WAKE_REPLY_SETTINGS;
    if (!g->has_settings)
        return 0;
    first_name(name, g);
    const struct reaper_group *first = reaper_find(g->reaper, name);
    return first != NULL && first->has_settings &&
           strcmp(first->settings, g->settings) != 0;
}

static void step_send(struct reaper_group *g, const char *part,
                      const char *step, const char *settings, script_done_fn fn)
{
    struct args a;
    args_init(&a);
    args_add_str(&a, step);
    args_add_str(&a, "-"); /* Only close and open need these three. */
    args_add_str(&a, "1");
    args_add_str(&a, "1");
    args_add_str(&a, settings);
    g->reaper->n_calls++;
    script_call(g->reaper->caller, SCRIPT_SET_PARTS, part, &a, fn, g);
    args_close(&a);
}

/* After a failure, the next look at the part finds the difference again. */
static void copy_end(const struct redisReply *reply,
                     const struct stint_err *err, void *arg)
{
    struct reaper_group *g = arg;
    (void)reply, (void)err;
    g->busy = 0;
    reaper_go_on(g);
}

static void copy_on_original(const struct redisReply *reply,
                             const struct stint_err *err, void *arg)
{
    enum { SETTINGS = 8 }; /* in the reply */
    struct reaper_group *g = arg;
    size_t len;
    if (reply_n(reply) > SETTINGS)
        step_send(g, g->name, "take", reply_str(reply, SETTINGS, &len),
                  copy_end);
    else
        copy_end(reply, err, g);
}

void reaper_copy_settings(struct reaper_group *g)
{
    char name[STINT_NAME_LEN + 1];
    first_name(name, g);
    g->busy = 1;
    step_send(g, name, "outdo", g->settings, copy_on_original);
}
