/* SPDX-License-Identifier: MIT */
/* The troubles of Redis itself. Each primary of a cluster is judged alone, by
 * its own part of INFO. */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fleet/large_values.h"
#include "trouble.h"

#define MIB (1024.0 * 1024)

struct shard {
    struct trouble_look *look;
    const char *info;
    char address[128]; /* "" unless it is part of a cluster */
};

static void shard_tell(const struct shard *h, struct trouble_facts f)
{
    f.shard = h->address;
    trouble_tell(h->look, &f);
}

static void uptime_note(const struct shard *h)
{
    int64_t ms = 1000 * info_count(h->info, "uptime_in_seconds") + 1;
    if (info_find(h->info, "uptime_in_seconds") != NULL &&
        (h->look->uptime_ms == 0 || ms < h->look->uptime_ms))
        h->look->uptime_ms = ms;
}

static void role_judge(const struct shard *h)
{
    char role[32];
    if (info_text(h->info, "role", role, sizeof(role)) &&
        strcmp(role, "master") != 0) {
        shard_tell(h, (struct trouble_facts){.code = TROUBLE_REDIS_REPLICA});
        /* After a failover the host name leads elsewhere. A handle that only
         * reads gets no READONLY that would tell it. */
        if (!store_is_cluster(h->look->s->store))
            store_async_reset(h->look->s->store);
    } else if (info_count(h->info, "loading") > 0) {
        shard_tell(h, (struct trouble_facts){.code = TROUBLE_REDIS_LOADING});
    }
}

/* INFO has the line only if writes need replicas. If Redis does not tell how
 * many, it is at least one. */
static void replicas_judge(const struct shard *h)
{
    char wanted[SETTING_CAP] = "";
    struct stint_err ignored = {0};
    if (info_find(h->info, "min_slaves_good_slaves") == NULL)
        return;
    (void)ask_setting(h->look->s, "min-replicas-to-write", wanted, &ignored);
    struct trouble_facts f = {TROUBLE_REPLICAS_MISSING,
                              .n =
                                  info_count(h->info, "min_slaves_good_slaves"),
                              .of = strtol(wanted, NULL, 10)};
    if (f.n == 0 || f.n < f.of)
        shard_tell(h, f);
}

static void disk_judge(const struct shard *h)
{
    static const char *const states[] = {"aof_last_write_status",
                                         "aof_last_bgrewrite_status",
                                         "rdb_last_bgsave_status"};
    char state[16], detail[64];
    if (info_aof(h->info) == INFO_AOF_WAITING)
        shard_tell(h, (struct trouble_facts){.code = TROUBLE_DISK_UNWRITTEN});
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++)
        if (info_text(h->info, states[i], state, sizeof(state)) &&
            strcmp(state, "ok") != 0) {
            snprintf(detail, sizeof(detail), "%s is %s", states[i], state);
            shard_tell(h, (struct trouble_facts){i == 0 ? TROUBLE_DISK_FAILING
                                                        : TROUBLE_SAVE_FAILED,
                                                 .detail = detail});
            return;
        }
}

static void policy_judge(const struct shard *h)
{
    char policy[SETTING_CAP];
    if (info_text(h->info, "maxmemory_policy", policy, sizeof(policy)) &&
        strncmp(policy, "allkeys-", strlen("allkeys-")) == 0)
        shard_tell(
            h, (struct trouble_facts){TROUBLE_EVICTION_ON, .detail = policy});
}

/* Returns the command that turns on the early deletion of ended tasks, or NULL
 * if that is on. */
static const char *memory_command(const struct shard *h)
{
    struct stint_memory setting = STINT_MEMORY_INIT;
    return stint_memory(h->look->s, &setting, NULL, NULL, NULL) == 0 &&
                   (setting.share == 0 || setting.share >= 90)
               ? "stint memory --share 80"
               : NULL;
}

/* Beside more keys that it may evict, Redis makes room and refuses nothing. */
#define CACHE_KEYS_MIN 100

/* Names the function whose new workflows wait for memory, and then returns 1.
 * Otherwise it names the one whose large values take a tenth of `max`, if any. */
static int holder_write(const struct shard *h, double max, char *to, size_t cap)
{
    struct large_user top[LARGE_USERS_MAX];
    stint *s = h->look->s;
    int has_waiting = s != NULL && large_users_waiting(s, top) > 0;
    if (has_waiting ||
        (s != NULL && stint_private_large_users(s, top, NULL) > 0 &&
         (double)top->bytes > max / 10))
        snprintf(to, cap,
                 ". The large values of %.60s in %.60s take %.1f MiB%s",
                 top->function, top->group, (double)top->bytes / MIB,
                 has_waiting ? ", so its new workflows wait" : "");
    return has_waiting;
}

static void memory_judge(const struct shard *h)
{
    char detail[320], holder[224] = "";
    double used = (double)info_count(h->info, "used_memory");
    double max = (double)info_count(h->info, "maxmemory");
    double host = (double)info_count(h->info, "total_system_memory");
    /* Redis does not count some buffers against maxmemory. */
    double counted =
        used - (double)info_count(h->info, "mem_not_counted_for_evict");
    struct trouble_facts f = {TROUBLE_MEMORY_HIGH, .detail = detail};
    /* While Redis refuses tasks, workers keep taking it just below its limit. */
    int can_evict = info_evictable(h->info) > CACHE_KEYS_MIN;
    int is_full = max > 0 && counted > 0.98 * max && !can_evict;
    /* From this share on, lua/features/values/memory_waits.lua holds workflows. */
    int has_waiting = max > 0 && counted > 0.8 * max &&
                      holder_write(h, max, holder, sizeof(holder));
    if (has_waiting || (max > 0 && counted > 0.9 * max))
        snprintf(detail, sizeof(detail), "%.1f MiB used%s maxmemory %.1f MiB%s",
                 used / MIB, counted > max ? ", above" : " of", max / MIB,
                 holder);
    else if (host > 0 && used > 0.45 * host)
        snprintf(detail, sizeof(detail),
                 "%.1f MiB used of the host's %.1f MiB, and a rewrite of the "
                 "append-only file may need as much again",
                 used / MIB, host / MIB);
    else
        return;
    f.command = max > 0 ? memory_command(h) : NULL;
    if (!is_full)
        shard_tell(h, f);
    f.code = TROUBLE_MEMORY_FULL;
    f.is_fading = !is_full;
    if (max > 0 && counted > 0.9 * max && !can_evict)
        shard_tell(h, f);
}

static void connections_judge(const struct shard *h)
{
    struct trouble_facts f = {TROUBLE_CONNECTIONS_HIGH,
                              .n = info_count(h->info, "connected_clients"),
                              .of = info_count(h->info, "maxclients")};
    if (f.of > 0 && f.n > f.of / 10 * 9)
        shard_tell(h, f);
}

void trouble_judge_info(struct trouble_look *l, const char *info)
{
    while (*info != '\0') {
        const char *next = strstr(info + 1, "\n" STORE_INFO_NODE ":");
        size_t len = next != NULL ? (size_t)(next + 1 - info) : strlen(info);
        char *own = strndup(info, len);
        struct shard h = {l, own, ""};
        if (own == NULL) {
            l->lacks_memory = 1;
            return;
        }
        (void)info_text(own, STORE_INFO_NODE, h.address, sizeof(h.address));
        uptime_note(&h);
        role_judge(&h);
        replicas_judge(&h);
        disk_judge(&h);
        policy_judge(&h);
        memory_judge(&h);
        connections_judge(&h);
        free(own);
        info += len;
    }
}

int trouble_look_shards(struct trouble_look *l)
{
    struct stint_err why = {0};
    struct redisReply *info = ask_server(l->s, "INFO", NULL, NULL, &why);
    if (info == NULL && why.code != STINT_REDIS) /* some hosts refuse INFO */
        return *l->err = why, -1;
    if (info != NULL && info->str != NULL)
        trouble_judge_info(l, info->str);
    client_reply_free(info);
    return 0;
}

static int shortage_tell(const struct stint_shortage *shortage, void *arg)
{
    if (shortage->is_full_of_failed)
        trouble_tell(
            arg, &(struct trouble_facts){TROUBLE_FAILED_PILING_UP,
                                         .shard = shortage->shard,
                                         .words = &trouble_memory_of_failed});
    else if (shortage->kept_s > 0)
        trouble_tell(
            arg,
            &(struct trouble_facts){
                TROUBLE_RETENTION_SHORTENED, .shard = shortage->shard,
                .time_ms = (int64_t)(shortage->kept_s * 1000),
                .words = shortage->is_stuck ? &trouble_memory_stuck : NULL});
    return 0;
}

int trouble_look_retention(struct trouble_look *l)
{
    return stint_memory(l->s, NULL, shortage_tell, l, l->err);
}
