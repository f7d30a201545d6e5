/* SPDX-License-Identifier: MIT */
/* The webhooks of a broker's configuration: where ends of which tasks are told.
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

#define WEBHOOKS_MAX       32
#define WEBHOOK_NAMES_MAX  256  /* of one list */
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

/* The object "alerts" of a hook: docs/http.md. */
struct alert_config {
    int new_error;
    int schedules; /* 0, 1 if it is asked for, or -1: on by default */
    int troubles;  /* 0: none but those, 1: all, or -1: also the faults */
    double failure_rate, wait_s;   /* thresholds; 0: not given */
    double window_s, min_failures; /* of the failure rate */
    double every_s;                /* between two looks */
    unsigned wait_for; /* of long_wait: a bit for each enum late_reason */
};

struct webhook_config {
    char name[WEBHOOK_NAME_MAX + 1];
    int is_https;
    char *host; /* owned, all of these; without brackets */
    int port;
    char *path; /* with the query, "/" at least */
    char *host_header;
    unsigned char secret[WEBHOOK_SECRET_MAX];
    size_t secret_len;                     /* 0: what is sent is not signed */
    json_t *groups, *functions, *statuses; /* arrays of strings, or NULL */
    double timeout_s;                      /* of one try */
    int has_alerts;                        /* it posts alerts, and no ends */
    struct alert_config alerts;
    int hides_error; /* --hide names "error" */
};

/* Fills a row of the array; webhook_config_close it in any case. -1: err,
 * INVALID with the name or number of the hook. */
int webhook_config_read(struct webhook_config *c, const json_t *object,
                        size_t number, struct stint_err *err);
void webhook_config_close(struct webhook_config *c);
/* 1: the list has the word, or is NULL. */
int webhook_list_has(const json_t *list, const char *word);
/* 1: it is to be told of. */
int webhook_config_fits(const struct webhook_config *c,
                        const struct stint_event *e);

#endif
