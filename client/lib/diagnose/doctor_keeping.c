/* SPDX-License-Identifier: MIT */
/* What Redis keeps when memory is short, when it crashes and when it fails over.
 * Settings tell most. If Redis refuses CONFIG, as hosted ones do, INFO tells
 * some, and the operator may state the rest by server_durability in the URL. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "doctor.h"
#include "trouble.h"

#define OK      STINT_FINDING_OK
#define WARNING STINT_FINDING_WARNING
#define FAULT   STINT_FINDING_FAULT
#define UNKNOWN STINT_FINDING_UNKNOWN

#define STATE_IT                                                               \
    "look it up at your provider, and state the level by server_durability "   \
    "in "                                                                      \
    "the URL; or run doctor as a user who may CONFIG GET"

int look_policy(struct doctor *d, struct finding *f)
{
    char policy[SETTING_CAP] = "";
    /* This reads INFO, which more users may call than CONFIG GET. In a cluster,
     * it looks for a primary that evicts. */
    for (const char *at = d->info;
         (at = info_find(at, "maxmemory_policy")) != NULL;)
        if (*policy == '\0' || strcmp(policy, "noeviction") == 0)
            snprintf(policy, sizeof(policy), "%.*s", (int)strcspn(at, "\r\n"),
                     at);
    int rc =
        *policy != '\0' ? 1 : doctor_setting(d, f, "maxmemory-policy", policy);
    if (rc <= 0)
        return rc;
    if (strcmp(policy, "noeviction") == 0)
        finding_say(f, OK, NULL, "maxmemory-policy noeviction");
    else if (strncmp(policy, "volatile-", strlen("volatile-")) == 0)
        finding_say(f, WARNING,
                    "set it to noeviction. Tasks are safe, but a full Redis "
                    "drops the charts, wakes waiting clients late, and forgets "
                    "the ids of pruned tasks: one that is queued again within "
                    "the hour then runs again",
                    "maxmemory-policy is %.40s", policy);
    else /* Without INFO, there is no trouble that says so. */
        finding_say(f, FAULT, trouble_table[TROUBLE_EVICTION_ON].remedy,
                    "maxmemory-policy is %.40s", policy);
    return 0;
}

/* Returns 1 if Redis refuses to show this setting, and -1 if no answer came. */
static int setting_is_hidden(struct doctor *d, const char *name)
{
    char value[SETTING_CAP];
    struct stint_err why = {0};
    int rc = ask_setting(d->s, name, value, &why);
    if (rc < 0)
        return *d->err = why, -1;
    return rc == 0 && !ask_differs(&why);
}

static void disk_judge_hidden(struct doctor *d, struct finding *f)
{
    const struct url_facts *url = &d->s->learnt->url;
    enum info_aof aof = info_aof(d->info);

    if (url->states_level && url->level == 0) {
        finding_say(
            f, WARNING, NULL,
            "server_durability is 0: a crash of Redis may lose all tasks "
            "since its last snapshot");
    } else if (aof == INFO_AOF_OFF) {
        finding_say(f, FAULT,
                    "switch it on at your provider: a stop of Redis loses all "
                    "since its last snapshot. To accept that, put "
                    "server_durability=0 into the URL",
                    "no append-only file%s: nothing is promised",
                    url->states_level ? ", whatever server_durability states"
                                      : "");
    } else if (url->states_level) {
        d->level = url->level < 2 ? url->level : 2;
        finding_say(
            f, OK, NULL,
            "level %d, as server_durability states; Redis does not tell "
            "its settings",
            url->level);
    } else if (aof == INFO_AOF_UNTOLD) {
        finding_say(f, UNKNOWN, STATE_IT,
                    "Redis does not tell whether it keeps anything on disk");
    } else {
        d->level = 1;
        finding_say(f, UNKNOWN, STATE_IT,
                    "append-only file, but Redis does not tell how often it "
                    "syncs: level 1 is assumed");
    }
}

static void replicas_judge_hidden(struct doctor *d, struct finding *f)
{
    const struct url_facts *url = &d->s->learnt->url;
    int is_told = info_find(d->info, "connected_slaves") != NULL;
    int has_none = 0; /* One of the primaries has none. */
    for (const char *at = d->info;
         (at = info_find(at, "connected_slaves")) != NULL;)
        has_none |= *at == '0';

    if (url->level == 3 && has_none) {
        finding_say(f, FAULT, "add a replica, or state a lower level",
                    "server_durability is 3, but Redis has no replica");
    } else if (url->level == 3 && d->level == 2) {
        d->level = 3;
        finding_say(f, OK, NULL, "level 3, as server_durability states");
    } else if (has_none) {
        finding_say(f, OK, NULL, "no replica is connected");
    } else {
        finding_say(f, UNKNOWN, url->states_level ? NULL : STATE_IT,
                    "Redis does not tell whether %s: a failover may lose the "
                    "last tasks",
                    is_told ? "writes need its replicas" : "it has replicas");
    }
}

int look_disk(struct doctor *d, struct finding *f)
{
    char on[SETTING_CAP], sync[SETTING_CAP];
    int rc = setting_is_hidden(d, "appendonly");
    if (rc > 0)
        disk_judge_hidden(d, f);
    if (rc != 0)
        return rc < 0 ? -1 : 0;
    rc = doctor_setting(d, f, "appendonly", on);
    if (rc > 0)
        rc = doctor_setting(d, f, "appendfsync", sync);
    if (rc <= 0)
        return rc;
    int is_on = strcmp(on, "yes") == 0;
    d->level = !is_on ? 0 : strcmp(sync, "always") == 0 ? 2 : 1;
    if (!is_on)
        finding_say(f, FAULT,
                    "CONFIG SET appendonly yes, and in redis.conf: a "
                    "stop of Redis loses all since its last snapshot",
                    "no append-only file: nothing is promised");
    else if (strcmp(sync, "no") == 0)
        finding_say(f, WARNING, "CONFIG SET appendfsync everysec (or always)",
                    "appendfsync no: a power cut loses up to half a minute");
    else if (d->level == 1)
        finding_say(f, d->wanted > 1 ? FAULT : OK,
                    d->wanted > 1
                        ? "CONFIG SET appendfsync always, and in redis.conf"
                        : "a stop of Redis may lose the calls it answered in "
                          "its last second or two; appendfsync always loses "
                          "none (level 2)",
                    "append-only file, appendfsync everysec: level 1");
    else
        finding_say(f, OK, NULL,
                    "append-only file, appendfsync always: level "
                    "2");
    return 0;
}

int look_disk_state(struct doctor *d, struct finding *f)
{
    if (info_find(d->info, "aof_last_write_status") == NULL)
        return 0;
    if (info_aof(d->info) == INFO_AOF_REWRITING) {
        finding_say(f, WARNING,
                    "look again soon. If the file was just switched on, Redis "
                    "stores nothing until this rewrite has succeeded",
                    "the append-only file is being rewritten");
        return 0;
    }
    /* If the append-only file was cut in the middle of a script, that script
     * stays open in it, and Redis carries out a part of it at its second
     * restart (seen with 7.0.15). */
    char rewritten[16];
    info_text(d->info, "aof_last_rewrite_time_sec", rewritten,
              sizeof(rewritten));
    finding_say(
        f, OK,
        strcmp(rewritten, "-1") == 0 && info_count(d->info, "aof_enabled") > 0
            ? "the append-only file has not been rewritten since Redis "
              "started. If Redis crashed before that, run BGREWRITEAOF once"
            : NULL,
        "the last writes to disk went well");
    return 0;
}

int look_replicas(struct doctor *d, struct finding *f)
{
    char value[SETTING_CAP];
    int rc = setting_is_hidden(d, "min-replicas-to-write");
    if (rc > 0)
        replicas_judge_hidden(d, f);
    if (rc != 0)
        return rc < 0 ? -1 : 0;
    rc = doctor_setting(d, f, "min-replicas-to-write", value);
    if (rc <= 0)
        return rc;
    long wanted = strtol(value, NULL, 10);
    long long good = info_find(d->info, "min_slaves_good_slaves") != NULL
                         ? info_count(d->info, "min_slaves_good_slaves")
                         : info_count(d->info, "connected_slaves");
    if (wanted > 0) {
        if (d->level == 2)
            d->level = 3;
        finding_say(f, d->wanted == 3 && d->level < 3 ? FAULT : OK,
                    d->level < 3 ? "level 3 also needs appendfsync always"
                                 : NULL,
                    "%lld replicas, writes need %ld%s", good, wanted,
                    d->level == 3 ? ": level 3" : "");
    } else if (d->wanted == 3)
        finding_say(f, FAULT,
                    "CONFIG SET min-replicas-to-write 1, with a "
                    "replica",
                    "min-replicas-to-write is 0: not level 3");
    else
        finding_say(f, OK, NULL,
                    "min-replicas-to-write is 0: a lost primary "
                    "takes its last writes with it");
    return 0;
}

/* Judges the level, after the other looks have found it. A level that is not
 * known does not count as reached. */
int look_durability(struct doctor *d, struct finding *f)
{
    if (d->level < d->wanted)
        finding_say(
            f, FAULT, "see the findings persistence and replicas",
            "level %d is needed, but Redis is only known to keep level %d",
            d->wanted, d->level);
    return 0;
}
