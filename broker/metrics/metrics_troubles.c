/* SPDX-License-Identifier: MIT */
#include "metrics_troubles.h"

static int trouble_show(const struct stint_trouble *t, void *arg)
{
    const struct metric_label all[] = {{"code", t->code},
                                       {"severity", t->severity},
                                       {"shard", t->shard},
                                       {"group", t->group_name},
                                       {"subject", t->subject}};
    struct metric_label labels[sizeof(all) / sizeof(*all)];
    size_t n = 0;
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (all[i].value != NULL)
            labels[n++] = all[i];
    metric_count(arg, labels, n, 1);
    return 0;
}

int metrics_troubles_show(struct metric_writer *e, stint *s)
{
    metric_family(e, "stint_trouble", METRIC_GAUGE,
                  "1 for each problem that stint doctor lists.");
    return s != NULL ? stint_troubles(s, NULL, trouble_show, e, NULL) : 0;
}
