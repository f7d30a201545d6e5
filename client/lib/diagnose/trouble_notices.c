/* SPDX-License-Identifier: MIT */
/* The problems that packages have reported (lua/features/fleet/notices.lua). */
#include <string.h>

#include "handle/client.h"
#include "trouble.h"

enum { FIRST_ROW = 4, ROW = 3 };

int trouble_look_notices(struct trouble_look *l)
{
    size_t len;
    struct redisReply *r = client_fleet(l->s, "notices", "", l->err);
    if (r == NULL)
        return -1;
    for (size_t i = FIRST_ROW; i + ROW <= reply_n(r); i += ROW) {
        const char *kind = reply_str(r, i, &len);
        const char *name = reply_str(r, i + 1, &len);
        int is_outbox = strcmp(kind, "outbox") == 0;
        if (is_outbox || strcmp(kind, "celery") == 0)
            trouble_tell(l, &(struct trouble_facts){
                                is_outbox ? TROUBLE_OUTBOX_UNRELAYED
                                          : TROUBLE_CELERY_UNMOVED,
                                .subject = name, .name = name,
                                .detail = reply_str(r, i + 2, &len)});
    }
    client_reply_free(r);
    return 0;
}
