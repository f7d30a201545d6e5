/* SPDX-License-Identifier: MIT */
#include "metrics_troubles.h"

#include <jansson.h>
#include <string.h>

#include "text/json_build.h"

struct shown {
    struct metric_writer *writer;
    json_t *owing; /* for each group, its failed workflows that owe undos */
};

static int trouble_show(const struct stint_trouble *t, void *arg)
{
    const struct shown *to = arg;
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
    metric_count(to->writer, labels, n, 1);
    if (strcmp(t->code, "undos_owed") == 0)
        json_put(to->owing, t->group_name, json_of_number((int64_t)t->value));
    return 0;
}

int metrics_troubles_show(struct metric_writer *e, stint *s)
{
    metric_family(e, "stint_trouble", METRIC_GAUGE,
                  "1 for each problem that stint doctor lists.");
    struct shown to = {e, json_new_object()};
    int rc = s != NULL ? stint_troubles(s, NULL, trouble_show, &to, NULL) : 0;
    metric_family(e, "stint_workflows_owing", METRIC_GAUGE,
                  "Workflows that have failed, and owe undos.");
    const char *group;
    json_t *n;
    json_object_foreach (to.owing, group, n)
        metric_count(e, &(struct metric_label){"group", group}, 1,
                     json_integer_value(n));
    json_decref(to.owing);
    return rc;
}
