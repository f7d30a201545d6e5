/* SPDX-License-Identifier: MIT */
/* Finds the workflows whose undos wait for somebody to act. */
#include <stdio.h>
#include <string.h>

#include "redis/part.h"
#include "trouble.h"

enum { IDS_CAP = 400 };

static const char *text_at(const struct redisReply *r, size_t at)
{
    size_t len;
    const char *text = reply_str(r, at, &len);
    return len > 0 ? text : nullptr;
}

static struct redisReply *part_ask(struct trouble_look *l,
                                   const struct trouble_group *g, int k,
                                   struct stint_err *err)
{
    group_name part;
    struct args a;
    part_name(part, g->name, k);
    args_init(&a);
    struct redisReply *r = client_call(l->s, SCRIPT_UNDOS, part, &a, err);
    args_close(&a);
    return r;
}

void trouble_name_lacked_undo(struct trouble_look *l,
                              const struct trouble_group *g, char *to,
                              size_t cap)
{
    for (int k = 0; k < g->stats.parts && *to == '\0'; k++) {
        struct stint_err ignored = {};
        struct redisReply *r = part_ask(l, g, k, &ignored);
        if (r == nullptr)
            return;
        const char *id = text_at(r, UNDOS_REPLY_LACKING);
        const char *fn = text_at(r, UNDOS_REPLY_LACKED);
        if (id != nullptr && fn != nullptr && strcmp(fn, "-") != 0)
            snprintf(to, cap, "An undo of workflow %s needs function %s", id,
                     fn);
        client_reply_free(r);
    }
}

/* Returns true if the reply names an undo with a limit of another group. */
static bool foreign_tell(struct trouble_look *l, const char *group,
                         const struct redisReply *r)
{
    const char *id = text_at(r, UNDOS_REPLY_WORKFLOW);
    if (id == nullptr)
        return false;
    char detail[STINT_NAME_LEN + IDS_CAP];
    snprintf(detail, sizeof(detail), "%s, whose limit %s belongs to group %s",
             text_at(r, UNDOS_REPLY_FUNCTION), text_at(r, UNDOS_REPLY_LIMIT),
             text_at(r, UNDOS_REPLY_HOMES));
    trouble_tell(
        l, &(struct trouble_facts){TROUBLE_UNDO_ELSEWHERE, .group = group,
                                   .subject = text_at(r, UNDOS_REPLY_LIMIT),
                                   .name = id, .detail = detail});
    return true;
}

int trouble_look_undos(struct trouble_look *l, const struct trouble_group *g)
{
    char ids[IDS_CAP] = "";
    int64_t n_owing = 0;
    bool has_told = false;
    for (int k = 0; k < g->stats.parts; k++) {
        struct redisReply *r = part_ask(l, g, k, l->err);
        if (r == nullptr)
            return -1;
        if (n_owing == 0 && text_at(r, UNDOS_REPLY_IDS) != nullptr)
            snprintf(ids, sizeof(ids), "%s", text_at(r, UNDOS_REPLY_IDS));
        n_owing += reply_i64(r, UNDOS_REPLY_OWING);
        has_told = has_told || foreign_tell(l, g->name, r);
        client_reply_free(r);
    }
    if (n_owing > 0)
        trouble_tell(l, &(struct trouble_facts){
                            TROUBLE_UNDOS_OWED, .group = g->name, .n = n_owing,
                            .detail = ids, .value = (double)n_owing,
                            .filter.owing = 1});
    return 0;
}
