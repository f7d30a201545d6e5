/* SPDX-License-Identifier: MIT */
/* Reads the webhooks in a broker's configuration. Each says which ends of tasks
 * are posted, and to which URL.
 *
 *   {"name": "billing", "url": "http://127.0.0.1:8080/stint",
 *    "secret_file": "/etc/stint/billing.secret", "groups": ["main"],
 *    "functions": ["invoice"], "statuses": ["FAILED", "TIMEOUT"],
 *    "timeout_s": 10}
 *
 * Only name and url are needed; a list that is left out fits everything. Unknown
 * keys are errors. No other place can name a URL. */
#ifndef STINT_BROKER_WEBHOOK_CONFIG_H
#define STINT_BROKER_WEBHOOK_CONFIG_H

#include <stddef.h>

#include <jansson.h>
#include <stint/stint.h>

#include "http/hide.h"

#define WEBHOOKS_MAX       32
#define WEBHOOK_NAMES_MAX  256  /* the most names in one list */
#define WEBHOOK_SECRET_MAX 1024 /* bytes */
#define WEBHOOK_URL_MAX    2000
#define WEBHOOK_NAME_MAX   64

/* What the tasks of the alert long_wait wait for. */
enum late_reason {
    LATE_WORKER,
    LATE_FUNCTION,
    LATE_BREAKER,
    LATE_LIMIT,
    LATE_PARENT,
    LATE_REASONS
};
extern const char *const late_reasons[LATE_REASONS];

/* The object "alerts" of a hook, which docs/http.md describes. */
struct alert_config {
    int new_error;
    /* The alerts on schedules: 1 if they are asked for, -1 if they are on by
     * default, and 0 if they are off. */
    int schedules;
    /* With 1, the hook sends all troubles. With 0, it sends only those that the
     * other members ask for. With -1, it also sends the faults. */
    int troubles;
    double failure_rate, wait_s;   /* thresholds, or 0 if not given */
    double window_s, min_failures; /* These two apply to the failure rate. */
    double every_s;                /* between two looks */
    /* The reasons for long_wait: a bit for each enum late_reason. */
    unsigned wait_for;
};

struct webhook_config {
    char name[WEBHOOK_NAME_MAX + 1];
    int is_https;
    char *host; /* It has no brackets. All these texts are owned. */
    int port;
    char *path; /* with the query, "/" at least */
    char *host_header;
    unsigned char secret[WEBHOOK_SECRET_MAX];
    size_t secret_len;                     /* With 0, posts are not signed. */
    json_t *groups, *functions, *statuses; /* arrays of strings, or NULL */
    double timeout_s;                      /* of one try */
    int has_alerts; /* It posts alerts instead of the ends of tasks. */
    struct alert_config alerts;
    const struct hide *hide; /* borrowed */
};

/* Reads one hook of the configuration. Call webhook_config_close even after an
 * error. Errors: INVALID, with the name or number of the hook. */
int webhook_config_read(struct webhook_config *c, const json_t *object,
                        size_t number, struct stint_err *err);
void webhook_config_close(struct webhook_config *c);
/* Returns 1 if the list has the word, or is NULL. */
int webhook_list_has(const json_t *list, const char *word);
/* Returns 1 if the hook wants this event. */
int webhook_config_fits(const struct webhook_config *c,
                        const struct stint_event *e);

#endif
