/* SPDX-License-Identifier: MIT */
/* Reports to the service manager as systemd's sd_notify does, without needing
 * its library. */
#ifndef STINT_NOTIFY_H
#define STINT_NOTIFY_H

#include <stint/base.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- The service manager ------------------------------------------------- */

/* Sends lines such as "READY=1" to the socket that $NOTIFY_SOCKET names, which
 * is a path, or @NAME in Linux's abstract namespace. It never waits. Returns 1
 * if it has sent them, 0 if there is no such variable, or -1 with errno. A
 * program should go on in all three cases. */
STINT_API int stint_notify(const char *state);

/* Returns how often, in ms, the service manager expects
 * stint_notify("WATCHDOG=1") from this process or its parent. Send it twice as
 * often. Returns 0 if $WATCHDOG_USEC and $WATCHDOG_PID ask for none. */
STINT_API int64_t stint_notify_watchdog_ms(void);

#ifdef __cplusplus
}
#endif
#endif
