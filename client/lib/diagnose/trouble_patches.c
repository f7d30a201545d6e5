/* SPDX-License-Identifier: MIT */
/* The trouble of workflows that wait for a worker whose code has a patch
 * (lua/features/workflows/patch_waits.lua). */
#include <stdio.h>
#include <string.h>

#include "handle/parts.h"
#include "redis/part.h"
#include "trouble.h"

enum { MORE = 1, FIRST_ROW };    /* in the reply of patch_waits */
enum { ID, MARKER, PATCH, ROW }; /* in each of its rows */
enum { PATCHES_MAX = 10 };       /* that are named for a group */

struct patches {
    struct patch {
        char name[STINT_STEP_NAME_LEN + 1];
        char id[STINT_ID_LEN + 1]; /* one of the workflows that wait for it */
        char marker[STINT_STEP_NAME_LEN + 1]; /* of that workflow */
        int64_t n_waiting;
    } all[PATCHES_MAX];
    size_t n;
    bool is_cut; /* More workflows wait than Redis has listed. */
};

static void row_count(struct patches *found, const struct redisReply *r,
                      size_t row)
{
    size_t len, i = 0;
    const char *name = reply_str(r, row + PATCH, &len);
    while (i < found->n && strcmp(found->all[i].name, name) != 0)
        i++;
    if (i == PATCHES_MAX)
        return;
    struct patch *p = &found->all[i];
    if (p->n_waiting++ > 0)
        return;
    found->n++;
    snprintf(p->marker, sizeof(p->marker), "%s",
             reply_str(r, row + MARKER, &len));
    snprintf(p->name, sizeof(p->name), "%s", name);
    snprintf(p->id, sizeof(p->id), "%s", reply_str(r, row + ID, &len));
}

static int part_count(struct trouble_look *l, const char *part,
                      struct patches *found)
{
    struct args a;
    args_init(&a);
    struct redisReply *r =
        client_call(l->s, SCRIPT_PATCH_WAITS, part, &a, l->err);
    args_close(&a);
    if (r == nullptr)
        return -1;
    found->is_cut |= reply_i64(r, MORE) != 0;
    for (size_t i = FIRST_ROW; i + ROW <= reply_n(r); i += ROW)
        row_count(found, r, i);
    client_reply_free(r);
    return 0;
}

static void patch_tell(struct trouble_look *l, const char *group,
                       const struct patch *p, bool is_cut)
{
    char ref[sizeof(group_name) + sizeof(p->id)], detail[sizeof(ref) + 64];
    snprintf(ref, sizeof(ref), "%s/%s", group, p->id);
    if (p->n_waiting == 1 && !is_cut)
        snprintf(detail, sizeof(detail), "workflow %s waits", ref);
    else
        snprintf(detail, sizeof(detail), "%s%lld workflows, such as %s, wait",
                 is_cut ? "at least " : "", (long long)p->n_waiting, ref);
    trouble_tell(l, &(struct trouble_facts){
                        TROUBLE_PATCH_MISSING, .group = group,
                        .subject = p->name, .name = p->marker, .detail = detail,
                        .command = ref, .value = (double)p->n_waiting});
}

int trouble_look_patches(struct trouble_look *l, const struct trouble_group *g)
{
    struct patches found = {};
    if (g->stats.queued == 0)
        return 0;
    for (int k = 0; k < parts_of(l->s, g->name); k++) {
        group_name part;
        part_name(part, g->name, k);
        if (part_count(l, part, &found))
            return -1;
    }
    for (size_t i = 0; i < found.n; i++)
        patch_tell(l, g->name, &found.all[i], found.is_cut);
    return 0;
}
