/* SPDX-License-Identifier: MIT */
/* Reports to systemd, if that started the broker: ready, reloading, stopping,
 * and from the loop that it is alive. See stint/notify.h. */
#ifndef STINT_BROKER_SERVICE_MANAGER_H
#define STINT_BROKER_SERVICE_MANAGER_H

struct event;
struct event_base;

struct manager {
    struct event *watchdog; /* NULL: none is asked for */
};

/* Reports that the broker listens. -1: out of memory. manager_close in any
 * case. */
int manager_ready(struct manager *m, struct event_base *base);
/* 1: the broker begins to read its files again; 0: it has read them. */
void manager_reloading(int begins);
void manager_stopping(void);
void manager_close(struct manager *m);

#endif
