/* SPDX-License-Identifier: MIT */
/* Checks passwords against hashes, which takes long on purpose. One thread does
 * one after the other, so that the loop goes on. The callbacks run on the
 * loop. */
#ifndef STINT_BROKER_VERIFY_H
#define STINT_BROKER_VERIFY_H

#include <stint/base.h>

struct event_base;
struct verify;

#define VERIFY_PENDING_MAX  8   /* more are refused */
#define VERIFY_PASSWORD_LEN 255 /* bytes */

/* 1: it fits. */
typedef void (*verify_done_fn)(int fits, void *arg);

/* The thread takes no signals. NULL: err (NOMEM, SYSTEM). */
struct verify *verify_start(struct event_base *base, struct stint_err *err);
/* The strings are copied. -1: too many wait, or out of memory; fn is not
 * called. */
int verify_ask(struct verify *v, const char *password, const char *hash,
               verify_done_fn fn, void *arg);
/* Waits for the check that is going on; all others get 0. NULL is fine. */
void verify_stop(struct verify *v);

#endif
