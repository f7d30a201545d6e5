/* SPDX-License-Identifier: MIT */
/* What schema/keys.toml declares, for the checkers that look at all keys. */
#ifndef STINT_TESTS_DECLARED_KEYS_H
#define STINT_TESTS_DECLARED_KEYS_H

#include <fnmatch.h>
#include <stddef.h>

enum key_lifetime { KEY_LIVE, KEY_STORED, KEY_EXPIRES, KEY_KEPT };

struct declared_key {
    const char *pattern;
    const char *owner;
    enum key_lifetime lifetime;
};

/* Returns the declaration of a key in the namespace stint, or NULL. */
static inline const struct declared_key *declared_key(const char *key)
{
    /* clang-format off */
    static const struct declared_key all[] = {
        /* begin generated: keys */
        {"{stint:*}:queued", "group", KEY_LIVE},
        {"{stint:*}:queued:*", "group", KEY_LIVE},
        {"{stint:*}:held", "group", KEY_LIVE},
        {"{stint:*}:waiting", "group", KEY_LIVE},
        {"{stint:*}:line:*", "limit", KEY_LIVE},
        {"{stint:*}:suspects", "group", KEY_LIVE},
        {"{stint:*}:broadcast", "group", KEY_LIVE},
        {"{stint:*}:cast:*", "worker", KEY_LIVE},
        {"{stint:*}:assigned:*", "worker", KEY_LIVE},
        {"{stint:*}:running:*", "worker", KEY_LIVE},
        {"{stint:*}:casting", "group", KEY_LIVE},
        {"{stint:*}:finished", "group", KEY_STORED},
        {"{stint:*}:task", "task", KEY_STORED},
        {"{stint:*}:state", "task", KEY_STORED},
        {"{stint:*}:run", "task", KEY_STORED},
        {"{stint:*}:run:*", "task", KEY_STORED},
        {"{stint:*}:step:*", "task", KEY_STORED},
        {"{stint:*}:journal:*", "task", KEY_STORED},
        {"{stint:*}:taken:*", "task", KEY_LIVE},
        {"{stint:*}:stream:*", "task", KEY_STORED},
        {"{stint:*}:called:*", "task", KEY_STORED},
        {"{stint:*}:parents:*", "task", KEY_LIVE},
        {"{stint:*}:children:*", "task", KEY_STORED},
        {"{stint:*}:watchers:*", "task", KEY_EXPIRES},
        {"{stint:*}:absorbed:*", "task", KEY_EXPIRES},
        {"{stint:*}:pending", "task", KEY_STORED},
        {"{stint:*}:removed:*", "task", KEY_EXPIRES},
        {"{stint:*}:expiry", "group", KEY_LIVE},
        {"{stint:*}:retries", "group", KEY_LIVE},
        {"{stint:*}:failed", "group", KEY_STORED},
        {"{stint:*}:schedules", "group", KEY_STORED},
        {"{stint:*}:tags", "group", KEY_STORED},
        {"{stint:*}:tagged", "group", KEY_STORED},
        {"{stint:*}:unique", "group", KEY_STORED},
        {"{stint:*}:levels", "group", KEY_STORED},
        {"{stint:*}:ids", "group", KEY_STORED},
        {"{stint:*}:kept:*", "group", KEY_EXPIRES},
        {"{stint:*}:settings", "group", KEY_KEPT},
        {"{stint:*}:parameters", "group", KEY_KEPT},
        {"{stint:*}:parameter_history", "group", KEY_KEPT},
        {"{stint:*}:functions", "group", KEY_KEPT},
        {"{stint:*}:parts", "group", KEY_KEPT},
        {"{stint:*}:changed", "group", KEY_EXPIRES},
        {"{stint:*}:ended", "group", KEY_KEPT},
        {"{stint:*}:measures", "group", KEY_KEPT},
        {"{stint:*}:events", "group", KEY_KEPT},
        {"{stint:*}:history:*", "group", KEY_EXPIRES},
        {"{stint:*}:large", "group", KEY_KEPT},
        {"{stint:*}:written", "group", KEY_EXPIRES},
        {"{stint:*}:quarantine", "group", KEY_KEPT},
        {"{stint:*}:quarantine:*", "group", KEY_KEPT},
        {"{stint:*}:inbox:*", "client", KEY_EXPIRES},
        {"{stint:*}:action:*", "action", KEY_EXPIRES},
        {"{stint:*}:todo:*", "action", KEY_EXPIRES},
        {"{stint:*}:hold:*", "action", KEY_EXPIRES},
        {"{stint:*}:workers", "group", KEY_LIVE},
        {"{stint:*}:resting", "group", KEY_LIVE},
        {"{stint:*}:wake", "group", KEY_KEPT},
        {"{stint:*}:wake:*", "group", KEY_KEPT},
        {"{stint:*}:alarms", "group", KEY_LIVE},
        {"{stint:*}:signal:*", "worker", KEY_LIVE},
        {"{stint:*}:stops:*", "worker", KEY_LIVE},
        {"{stint:*}:idle", "group", KEY_LIVE},
        {"{stint:*}:offers", "group", KEY_LIVE},
        {"{stint:*}:lists", "group", KEY_LIVE},
        {"{stint:*}:list:*", "group", KEY_LIVE},
        {"{stint:*}:declarers", "group", KEY_LIVE},
        {"{stint:*}:editions", "group", KEY_LIVE},
        {"{stint:*}:edition:*", "group", KEY_LIVE},
        {"{stint:*}:seen", "group", KEY_KEPT},
        {"{stint:*}:modules", "group", KEY_LIVE},
        {"{stint:*}:lineups", "group", KEY_LIVE},
        {"{stint:*}:namesakes", "group", KEY_LIVE},
        {"{stint:*}:pinned", "group", KEY_LIVE},
        {"{stint:*}:fired", "group", KEY_KEPT},
        {"{stint:*}:absent", "group", KEY_KEPT},
        {"{stint:*}:missed", "group", KEY_LIVE},
        {"{stint:*}:endings", "group", KEY_LIVE},
        {"{stint:*}:ending:*", "group", KEY_LIVE},
        {"{stint:*}:messages", "group", KEY_LIVE},
        {"{stint:*}:batch:*", "batch", KEY_STORED},
        {"{stint:*}:after:*", "batch", KEY_STORED},
        {"{stint:*}:batches", "group", KEY_STORED},
        {"{stint:*}:batched", "group", KEY_STORED},
        {"{stint:*}:limits", "group", KEY_KEPT},
        {"{stint:*}:declared_limits", "group", KEY_KEPT},
        {"{stint:*}:known", "group", KEY_KEPT},
        {"{stint:*}:unknown", "group", KEY_KEPT},
        {"{stint:*}:unset", "group", KEY_KEPT},
        {"{stint:*}:lines", "limit", KEY_LIVE},
        {"{stint:*}:leavers", "limit", KEY_LIVE},
        {"{stint:*}:ready", "group", KEY_KEPT},
        {"{stint:*}:timers", "group", KEY_KEPT},
        {"{stint:*}:gates", "group", KEY_KEPT},
        {"{stint:*}:slots:*", "limit", KEY_LIVE},
        {"{stint:*}:naming:*", "limit", KEY_LIVE},
        {"{stint:*}:spent:*", "limit", KEY_EXPIRES},
        {"{stint:*}:starts:*", "limit", KEY_EXPIRES},
        {"{stint:*}:holds", "group", KEY_KEPT},
        {"{stint:*}:homes", "group", KEY_KEPT},
        {"{stint:*}:needed", "group", KEY_KEPT},
        {"{stint:*}:peers:*", "limit", KEY_LIVE},
        {"{stint:*}:turns:*", "limit", KEY_LIVE},
        {"{stint:*}:claims:*", "limit", KEY_LIVE},
        {"{stint:*}:totals", "group", KEY_EXPIRES},
        {"{stint:*}:breakers", "group", KEY_KEPT},
        {"{stint:*}:failures", "group", KEY_KEPT},
        {"{stint}:format", "fleet", KEY_KEPT},
        {"{stint}:seed", "fleet", KEY_KEPT},
        {"{stint}:workers", "fleet", KEY_KEPT},
        {"{stint}:leases", "fleet", KEY_KEPT},
        {"{stint}:hosts", "fleet", KEY_KEPT},
        {"{stint}:groups", "fleet", KEY_KEPT},
        {"{stint}:parts", "fleet", KEY_KEPT},
        {"{stint}:notices", "fleet", KEY_KEPT},
        {"{stint}:leader", "fleet", KEY_EXPIRES},
        {"{stint}:command", "fleet", KEY_KEPT},
        {"{stint}:commands:*", "worker", KEY_LIVE},
        {"{stint}:signal:*", "worker", KEY_LIVE},
        {"{stint}:readers", "fleet", KEY_KEPT},
        {"{stint}:claimed", "fleet", KEY_KEPT},
        {"{stint}:owners", "fleet", KEY_KEPT},
        {"{stint}:declares:*", "fleet", KEY_EXPIRES},
        {"{stint}:declarers:*", "fleet", KEY_KEPT},
        {"{stint}:sessions", "fleet", KEY_KEPT},
        {"{stint}:unloaded", "fleet", KEY_EXPIRES},
        {"{stint}:releases", "fleet", KEY_KEPT},
        {"{stint}:memory", "fleet", KEY_KEPT},
        {"{stint}:audit", "fleet", KEY_KEPT},
        {"{stint}:audit:declared", "fleet", KEY_KEPT},
        {"{stint}:quarantine", "fleet", KEY_KEPT},
        {"{stint}:quarantine:*", "fleet", KEY_KEPT},
        /* end generated: keys */
    };
    /* clang-format on */
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (fnmatch(all[i].pattern, key, 0) == 0)
            return &all[i];
    return NULL;
}

#endif
