/* SPDX-License-Identifier: MIT */
/* Warns in the log before the maximum of a group deletes failed tasks. */
#include "bounds.h"
#include "reaper_group.h"

#define COUNT_AGAIN_MS 60000
#define WARN_AGAIN_MS  600000

int reaper_is_crowded(struct reaper_group *g, int64_t n, int64_t most,
                      int64_t now_ms)
{
    if (n * 100 < most * FAILED_WARN_PERCENT || now_ms < g->crowd_mono_ms)
        return n > most;
    g->crowd_mono_ms = now_ms + COUNT_AGAIN_MS;
    return 1;
}

void reaper_warn_of_failed(struct reaper_group *g, int64_t n, int64_t now_ms)
{
    if (n == 0 || now_ms < g->warn_mono_ms)
        return;
    g->warn_mono_ms = now_ms + WARN_AGAIN_MS;
    log_warn(g->reaper->log, log_event("failed_tasks"),
             log_text("group", g->name), log_n("n", n),
             log_text("text", "the group is near its maximum of failed tasks, "
                              "above which the oldest are deleted: requeue or "
                              "delete some"));
}
