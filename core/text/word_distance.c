/* SPDX-License-Identifier: MIT */
#include "word_distance.h"

#include <stdio.h>
#include <string.h>

#include <stint/stint.h>

/* clang-format off */
/* begin generated: synonyms */
/* Pairs of schema/synonyms.toml: " other=own ", without underscores. */
static const char synonyms[] =
    " data=args payload=args kwargs=vars taskid=id jobid=id name=taskname "
    "shadow=taskname queue=groupname routingkey=groupname queue=group "
    "queues=group q=group routingkey=group pause=group purge=group "
    "countdown=starttime eta=starttime delay=starttime startdate=starttime "
    "expires=stoptime enddate=stoptime ttl=stoptime defaulttimeout=timeout "
    "timelimit=timeout softtimelimit=timeout every=period "
    "repeatevery=period runevery=period crontab=cronline pattern=cronline "
    "repeat=cronline schedule=cronline tz=timezone retries=retryfailed "
    "maxretries=retryfailed attempts=retryfailed autoretryfor=retryon "
    "defaultretrydelay=retrydelay backoff=retrybackoff "
    "retrybackoffmax=retrymaxdelay resultexpires=resultttl "
    "removeoncomplete=resultttl failurettl=failedttl "
    "removeonfail=failedttl ignoreresult=discardresults ratelimit=limits "
    "limiter=limits concurrency=limits ratelimit=limit "
    "deduplication=unique concurrency=running max=rate duration=per "
    "since=from app=celery a=celery c=concurrency hostname=name n=name "
    "l=loglevel maxtasksperchild=maxtasks maxmemoryperchild=maxrss "
    "result=taskstatus promote=runnow beat=schedules inspect=workers "
    "flower=broker add=queuetask enqueue=queuetask call=queuetask "
    "revoke=stoptask remove=deletetask retry=requeue cancel=stop "
    "revoke=stop ";
/* end generated: synonyms */
/* clang-format on */

size_t word_distance(const char *a, const char *b)
{
    enum { LONGEST = STINT_NAME_LEN };
    size_t row[LONGEST + 1];
    size_t n = strlen(b);
    if (n > LONGEST || strlen(a) > LONGEST)
        return LONGEST;
    for (size_t i = 0; i <= n; i++)
        row[i] = i;
    for (size_t k = 1; *a; a++, k++) {
        size_t corner = row[0];
        row[0] = k;
        for (size_t i = 1; i <= n; i++) {
            size_t best = corner + (*a != b[i - 1]);
            if (row[i] + 1 < best)
                best = row[i] + 1;
            if (row[i - 1] + 1 < best)
                best = row[i - 1] + 1;
            corner = row[i];
            row[i] = best;
        }
    }
    return row[n];
}

static bool is_synonym(const char *word, const char *name)
{
    char pair[128], *end = pair;
    snprintf(pair, sizeof pair, " %s=%s ", word, name);
    for (const char *at = pair; *at != '\0'; at++)
        if (*at != '_' && *at != '-')
            *end++ = *at;
    *end = '\0';
    return strstr(synonyms, pair) != NULL;
}

void word_offer(struct word_nearest *n, const char *known, size_t len)
{
    char word[33], name[sizeof n->best];
    snprintf(word, sizeof word, "%s", n->word);
    snprintf(name, sizeof name, "%.*s",
             (int)(len < sizeof name ? len : sizeof name), known);
    for (char *at = word; *at != '\0'; at++)
        if (*at >= 'A' && *at <= 'Z')
            *at = (char)(*at - 'A' + 'a');
    size_t n_word = strlen(word);
    bool is_begun = n_word >= 3 && strncmp(word, name, n_word) == 0;
    size_t edits = is_begun ? 0 : word_distance(word, name);
    size_t distance = is_synonym(word, name) ? 0 : 1 + edits;
    size_t shorter = n_word < strlen(name) ? n_word : strlen(name);
    if (distance <= 1 + (shorter + 2) / 3 &&
        (n->best[0] == '\0' || distance < n->distance)) {
        memcpy(n->best, name, strlen(name) + 1);
        n->distance = distance;
    }
}

const char *word_hint(const struct word_nearest *n)
{
    return n->best[0] != '\0' ? "; the nearest is " : "";
}
