/* SPDX-License-Identifier: MIT */
/* The kinds of QUEUED tasks, worked out a second time from what has happened to
 * each task. The verb kinds must count the same. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "sim.h"
#include "task/task_kind.h"

const char *sim_kind_of(const struct sim *s, const struct sim_task *t)
{
    if (!t->exists || t->pruned || strcmp(t->rec.status, "QUEUED") != 0)
        return "";
    int has_begun = t->rec.awaits || strstr(t->text, " steps=") != NULL ||
                    strstr(t->text, " saved=") != NULL;
    return t->rec.disabled                           ? "disabled"
           : t->cronline != NULL || t->repeats != 1  ? "schedule"
           : t->rec.times_failed > t->rec.times_past ? "retrying"
           : has_begun                               ? "paused"
           : t->rec.waits > 0                        ? "waiting"
           : t->rec.next_ms > sim_redis_ms(s)        ? "later"
                                                     : "due";
}

void sim_kinds_check(struct sim *s, const struct sim_call_view *c)
{
    enum { CURSOR = 1, FIRST_ROW = 4, ARGS = 8 };
    char now[24];
    snprintf(now, sizeof(now), "%" PRId64, sim_redis_ms(s));
    const char *const argv[ARGS] = {
        "FCALL", "stint_kinds", "1", c->key, SCRIPT_PROTOCOL, now, "", "1000"};
    size_t lens[ARGS], len;
    for (int i = 0; i < ARGS; i++)
        lens[i] = strlen(argv[i]);
    redisReply *r = sim_server_call(s->server, ARGS, argv, lens);
    int is_whole = reply_n(r) >= FIRST_ROW && !*reply_str(r, CURSOR, &len);
    for (int k = 0; k < TASK_KINDS && is_whole; k++) {
        int64_t told = 0, n = 0;
        for (size_t i = FIRST_ROW; i < reply_n(r); i += 2)
            if (strcmp(reply_str(r, i, &len), task_kinds[k]) == 0)
                told = reply_i64(r, i + 1);
        for (const struct sim_task *t = s->tasks; t < s->tasks + s->n_tasks;
             t++)
            n += t->group == c->group &&
                 strcmp(sim_kind_of(s, t), task_kinds[k]) == 0;
        if (told != n)
            sim_fail(s, "%d tasks are %s, but kinds says %d", (int)n,
                     task_kinds[k], (int)told);
    }
    sim_redis_free(s, r);
}
