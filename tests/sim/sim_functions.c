/* SPDX-License-Identifier: MIT */
/* With --functions, the function alpha has retries and a limit. A task leaves out
 * what it can inherit, and names the rest. So the model, which knows only the
 * options that each task is meant to have, checks the inheritance, too. */
#include <jansson.h>
#include <string.h>

#include "err.h"
#include "sim.h"
#include "task/function_options.h"

#define RETRIES 2

static int has_options(const struct sim *s, const char *function)
{
    return s->has_functions && strcmp(function, "alpha") == 0;
}

static int has_limit(struct sim *s)
{
    return sim_dice(s, FEATURE_LIMITS_AT) != NULL &&
           sim_dice(s, FEATURE_PARTS_AT) == NULL;
}

void sim_functions_configure(struct sim *s, struct task_type *type)
{
    struct stint_err err = {0};
    if (!has_options(s, type->name))
        return;
    json_t *settings = json_pack("{s:i}", "retry_failed", RETRIES);
    if (has_limit(s))
        json_object_set_new(settings, "limits", json_pack("[s]", "two"));
    check(function_options_add(&type->options, settings, &err) == 0);
    json_decref(settings);
}

/* A task with limits of its own cannot decline that of its function. */
void sim_functions_draw(struct sim *s, uint64_t *dice, struct sim_kind *k)
{
    struct stint_task_options *o = &k->options;
    if (!has_options(s, k->function))
        return;
    if (dice_chance(dice, 500))
        o->retry_failed = RETRIES;
    if (o->limits != NULL && strstr(o->limits, "\"two\"") == NULL)
        o->limits = "[\"two\"]";
}

/* Does the task get its function's options when it is queued? Otherwise it would
 * lack them until it runs, which the model does not know. */
static int inherits_at_once(struct sim *s, const struct stint_task_options *o)
{
    if (o->cronline != NULL || o->repeats != 1 || o->broadcast ||
        s->faults & (FAULT_ROLLBACK | FAULT_FAILOVER) ||
        sim_dice(s, FEATURE_PARTS_AT) != NULL ||
        sim_dice(s, FEATURE_DECLARE_AT) != NULL)
        return 0;
    redisReply *r =
        sim_redis_ask(s, "HGET {stint:%s}:functions alpha", o->group_name);
    int is_declared = r->type == REDIS_REPLY_STRING;
    sim_redis_free(s, r);
    return is_declared;
}

void sim_functions_inherit(struct sim *s, struct stint_task_options *o,
                           int64_t retries)
{
    if (!has_options(s, o->function))
        return;
    int inherits = inherits_at_once(s, o);
    o->retry_failed = inherits && retries == RETRIES ? STINT_UNSET : retries;
    if (o->limits == NULL && has_limit(s))
        o->limits = "[]";
    else if (inherits && o->limits != NULL && !strcmp(o->limits, "[\"two\"]"))
        o->limits = NULL;
}
