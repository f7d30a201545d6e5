/* SPDX-License-Identifier: MIT */
/* Each hook repeats two steps. It reads a page of events in one call, which
 * also stores its position. Then it posts them, a few at a time. A timer renews
 * the lease meanwhile. */
#include "webhook.h"

#include <event2/dns.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "alerts.h"
#include "alerts_away.h"
#include "system_trust.h"
#include "text/json_build.h"
#include "text/log.h"
#include "time/clock.h"
#include "webhook_page.h"
#include "webhook_send.h"
#include "webhook_sign.h"

#define SENDING_MAX 4   /* the most deliveries of a hook at once */
#define LOOK_MS     500 /* the pause after a look that found nothing */
/* The pause while another broker has the lease, or Redis is away. */
#define TAKEN_MS 2000
#define RENEW_MS (WEBHOOK_LEASE_MS / 3)

struct hook {
    struct webhooks *w;
    struct webhook_config c;
    struct event *timer; /* starts a look, or renews the lease */
    stint_call *call;    /* the call under way, or NULL */
    int is_reading;      /* That call reads a page. */
    int is_checked;      /* its groups were checked for events */
    /* The warning of that check, until it is logged. */
    char warning[WEBHOOK_WARNING_CAP];
    json_t *counts;     /* see alerts_read */
    int64_t resumes_ms; /* see alerts_read */
    int has_page;
    struct webhook_page page; /* the page that is being read or sent */
    /* The empty page of a call that only renews the lease. */
    struct webhook_page renewed;
    /* The position behind all that is delivered, or "" if it is not known. */
    char at[STINT_NOTES_LEN + 1];
    struct delivery *sending[SENDING_MAX];
    size_t next; /* the index of the page's next item to send */
    int is_down; /* A failure has been logged. */
    struct away away;
};

struct webhooks {
    struct hook *hooks;
    size_t n;
    char who[64];
    struct log log;
    struct log_limit log_limit;
    stint_async *async;
    struct webhook_net net;
    int is_stopping;
};

#define hook_say(h, level, ...)                                                \
    log_at(&(h)->w->log, level, log_event("webhook"),                          \
           log_text("name", (h)->c.name), __VA_ARGS__)

void webhooks_free(struct webhooks *w)
{
    if (w == NULL)
        return;
    for (size_t i = 0; i < w->n; i++) {
        webhook_page_close(&w->hooks[i].page);
        json_decref(w->hooks[i].counts);
        webhook_config_close(&w->hooks[i].c);
    }
    if (w->net.dns != NULL)
        evdns_base_free(w->net.dns, 0);
    webhook_tls_close(w->net.tls);
    free(w->hooks);
    free(w);
}

static void hook_later(struct hook *h, int ms)
{
    struct timeval t = {ms / 1000, ms % 1000 * 1000};
    (void)event_add(h->timer, &t); /* It needs no memory. */
}

/* Drops the page. The broker that has the lease will send it. */
static void hook_drop(struct hook *h)
{
    json_object_clear(h->counts);
    for (size_t i = 0; i < SENDING_MAX; i++) {
        if (h->sending[i] != NULL)
            delivery_cancel(h->sending[i]);
        h->sending[i] = NULL;
    }
    webhook_page_close(&h->page);
    h->has_page = 0;
}

static void hook_send(struct hook *h);

static void hook_on_sent(struct delivery *d, int code, void *arg)
{
    struct hook *h = arg;
    for (size_t i = 0; i < SENDING_MAX; i++)
        if (h->sending[i] == d)
            h->sending[i] = NULL;
    if (code < 200 || code >= 300)
        hook_say(h, STINT_LOG_ERROR, log_text("delivery", delivery_id(d)),
                 log_n("status", code), log_n("tries", WEBHOOK_TRIES_MAX),
                 log_text("text", "given up"));
    if (d == h->away.sending) /* it is no part of a page */
        h->away.sending = NULL;
    else
        hook_send(h);
}

static void hook_on_retry(struct delivery *d, int code, void *arg)
{
    struct hook *h = arg;
    bool trusts_none = h->c.is_https && system_trust_is_missing();
    hook_say(
        h, STINT_LOG_WARN, log_text("delivery", delivery_id(d)),
        log_n("status", code),
        log_text(
            "text",
            trusts_none
                ? "not delivered, because this host trusts no certificate: "
                  "install ca-certificates"
                : "not delivered, and will be tried again"));
}

/* Sends as many events at once as allowed. After the last one the page is
 * done. */
static void hook_send(struct hook *h)
{
    size_t busy = 0;
    for (size_t i = 0; i < SENDING_MAX; i++) {
        if (h->sending[i] == NULL && h->next < h->page.n) {
            struct webhook_item *item = &h->page.items[h->next];
            h->sending[i] = delivery_start(&h->w->net, &h->c, item->id,
                                           item->body, hook_on_sent, h);
            item->body = NULL;
            if (h->sending[i] == NULL) {
                /* Without memory, send the whole page again later. */
                hook_drop(h);
                hook_later(h, TAKEN_MS);
                return;
            }
            delivery_on_retry(h->sending[i], hook_on_retry);
            h->next++;
        }
        busy += h->sending[i] != NULL;
    }
    if (busy > 0)
        return;
    memcpy(h->at, h->page.cursor, sizeof(h->at));
    webhook_page_close(&h->page);
    h->has_page = 0;
    hook_later(h, 0);
}

static int hook_work(stint *s, void *arg, struct stint_err *err)
{
    struct hook *h = arg;
    struct stint_err ignored = {0}; /* The read below reports the error. */
    if (!h->is_checked && !h->c.has_alerts && !h->is_down)
        h->is_checked =
            webhook_events_check(h->warning, s, &h->c, &ignored) == 0;
    if (h->is_reading && h->c.has_alerts)
        return alerts_read(&h->page, s, &h->c, h->w->who, *h->at ? h->at : NULL,
                           h->counts, &h->resumes_ms, err);
    return h->is_reading ? webhook_page_read(&h->page, s, &h->c, h->w->who,
                                             *h->at ? h->at : NULL, 1, err)
                         : webhook_page_read(&h->renewed, s, &h->c, h->w->who,
                                             NULL, 0, err);
}

/* Each look writes all notes of alerts to Redis, so these hooks look less often. */
static int hook_rest_ms(const struct hook *h)
{
    return h->c.alerts.every_s >= 10 ? RENEW_MS : LOOK_MS;
}

static void hook_on_read(struct hook *h)
{
    if (!h->page.is_held) {
        *h->at = '\0';
        webhook_page_close(&h->page);
        hook_later(h, TAKEN_MS);
    } else if (h->page.n == 0) {
        int moved = strcmp(h->at, h->page.cursor) != 0;
        memcpy(h->at, h->page.cursor, sizeof(h->at));
        hook_later(h, moved ? LOOK_MS / 5 : hook_rest_ms(h));
    } else {
        h->has_page = 1;
        h->next = 0;
        hook_later(h, RENEW_MS);
        hook_send(h);
    }
}

static void hook_on_call(int rc, const struct stint_err *err, void *arg)
{
    struct hook *h = arg;
    struct webhooks *w = h->w;
    h->call = NULL;
    if (w->is_stopping)
        return;
    if (*h->warning != '\0')
        hook_say(h, STINT_LOG_WARN, log_text("text", h->warning));
    *h->warning = '\0';
    if (rc != 0 && !h->is_down)
        hook_say(h, STINT_LOG_WARN, log_text("error", err->text));
    h->is_down = rc != 0;
    away_note(&h->away, rc != 0 ? err : NULL, clock_mono_ms());
    if (rc != 0 && h->is_reading)
        webhook_page_close(&h->page);
    if (rc != 0)
        hook_later(h, TAKEN_MS); /* The deliveries under way go on. */
    else if (h->is_reading)
        hook_on_read(h);
    else if (h->has_page && !h->renewed.is_held) {
        hook_say(h, STINT_LOG_WARN, log_text("text", "another broker goes on"));
        hook_drop(h);
        *h->at = '\0';
        hook_later(h, TAKEN_MS);
    } else
        hook_later(h, h->has_page ? RENEW_MS : 0);
}

static void hook_on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct hook *h = arg;
    struct stint_err err = {0};
    (void)fd, (void)what;
    if (h->call != NULL)
        return; /* The end of that call sets the timer again. */
    h->is_reading = !h->has_page;
    if (stint_async_call(h->w->async, hook_work, hook_on_call, h, &h->call,
                         &err)) {
        h->call = NULL;
        hook_later(h, TAKEN_MS);
    }
}

struct webhooks *webhooks_new(const json_t *array, const struct hide *hide,
                              stint_log_fn log, void *log_arg,
                              struct stint_err *err)
{
    size_t n = json_array_size(array);
    struct webhooks *w = calloc(1, sizeof(*w));
    struct hook *hooks = calloc(n + 1, sizeof(*hooks));
    if (w == NULL || hooks == NULL) {
        free(w);
        free(hooks);
        err->code = STINT_NOMEM;
        snprintf(err->text, sizeof(err->text), "out of memory");
        return NULL;
    }
    *w = (struct webhooks){.hooks = hooks,
                           .log_limit = {.clock = clock_mono_ms}};
    w->log = (struct log){log, log_arg, &w->log_limit};
    err->code = STINT_OK;
    if (!json_is_array(array) || n > WEBHOOKS_MAX) {
        err->code = STINT_INVALID;
        snprintf(err->text, sizeof(err->text),
                 "webhooks must be an array of at most %d", WEBHOOKS_MAX);
    }
    for (; err->code == STINT_OK && w->n < n; w->n++) {
        struct hook *h = &hooks[w->n];
        h->w = w;
        if (webhook_config_read(&h->c, json_array_get(array, w->n), w->n, err))
            continue; /* The hook is closed with the others. */
        h->c.hide = hide;
        h->counts = json_new_object();
        h->away = (struct away){.net = &w->net,
                                .c = &h->c,
                                .who = w->who,
                                .on_retry = hook_on_retry,
                                .on_sent = hook_on_sent,
                                .arg = h};
        for (size_t k = 0; k < w->n; k++)
            if (strcmp(hooks[k].c.name, h->c.name) == 0) {
                err->code = STINT_INVALID;
                snprintf(err->text, sizeof(err->text),
                         "webhook %.40s: there are two of this name",
                         h->c.name);
            }
    }
    if (err->code == STINT_OK)
        return w;
    webhooks_free(w);
    return NULL;
}

int webhooks_start(struct webhooks *w, struct event_base *base,
                   stint_async *async, struct stint_err *err)
{
    unsigned long long salt = 0;
    w->async = async;
    evutil_secure_rng_get_bytes(&salt, sizeof(salt));
    snprintf(w->who, sizeof(w->who), "broker.%ld.%016llx", (long)getpid(),
             salt);
    w->net.base = base;
    w->net.dns = evdns_base_new(base, EVDNS_BASE_INITIALIZE_NAMESERVERS |
                                          EVDNS_BASE_DISABLE_WHEN_INACTIVE);
    w->net.tls = webhook_tls_open();
    int failed = w->net.dns == NULL;
    for (size_t i = 0; i < w->n; i++) {
        w->hooks[i].timer = evtimer_new(base, hook_on_timer, &w->hooks[i]);
        failed |= w->hooks[i].timer == NULL;
        failed |= w->hooks[i].c.is_https && w->net.tls == NULL;
    }
    for (size_t i = 0; i < w->n && !failed; i++)
        hook_later(&w->hooks[i], 0);
    if (!failed)
        return 0;
    err->code = STINT_NOMEM;
    snprintf(err->text, sizeof(err->text), "out of memory for webhooks");
    return -1;
}

void webhooks_stop(struct webhooks *w)
{
    if (w == NULL)
        return;
    w->is_stopping = 1;
    for (size_t i = 0; i < w->n; i++) {
        struct hook *h = &w->hooks[i];
        for (size_t k = 0; k < SENDING_MAX; k++) {
            if (h->sending[k] != NULL)
                delivery_cancel(h->sending[k]);
            h->sending[k] = NULL;
        }
        if (h->away.sending != NULL)
            delivery_cancel(h->away.sending);
        h->away.sending = NULL;
        if (h->timer != NULL)
            event_free(h->timer);
        h->timer = NULL;
        if (h->call != NULL)
            stint_async_cancel(h->call);
    }
}
