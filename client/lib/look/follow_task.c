/* SPDX-License-Identifier: MIT */
/* Shows a task each time that it changes. The watch begins before each look, so
 * no change falls between the two. */
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "handle/parts.h"
#include "names/task_name.h"
#include "status.h"
#include "watch.h"

/* Returns how long to sleep between two looks. A running broadcast is polled,
 * because its runs are tasks of their own and wake nobody. */
static int64_t follow_sleep_ms(const struct stint_status *t)
{
    return strcmp(t->worker, "*") == 0 && strcmp(t->status, "RUNNING") == 0
               ? WATCH_PAUSE_MS
               : WATCH_RENEW_MS;
}

int stint_follow_task(stint *s, const char *group, const char *id,
                      unsigned flags, stint_follow_fn fn, void *arg,
                      struct stint_err *err)
{
    ERR_OWN(err);
    if (s == NULL || id == NULL || fn == NULL)
        return err_null(err, "s, id, fn");
    struct watch w;
    group_name in, named;
    task_ref_split(&group, &id, named);
    watch_init(&w, s);
    w.follows = 1;
    w.ids[w.n++] = id;
    for (int is_first = 1;; is_first = 0) {
        struct stint_status *t =
            stint_task_status(s, is_first ? group : in, id, flags, err);
        if (t == NULL) {
            watch_sleep(&w, 0);
            return -1;
        }
        int is_over = fn(t, arg) != 0 || status_has_ended(t->status);
        snprintf(in, sizeof(in), "%s", t->group_name);
        watch_sleep(&w, is_first || is_over ? 0 : follow_sleep_ms(t));
        stint_status_free(t);
        if (is_over)
            return 0;
        if (s->memory.server != NULL)
            /* Nothing happens in the in-memory Redis while we wait. */
            return err_set(err, STINT_TIMEOUT, "it has not ended");
        parts_route(s, in, id, w.part);
        watch_begin(&w);
    }
}
