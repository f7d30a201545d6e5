/* SPDX-License-Identifier: MIT */
#include "service_url.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli.h"

/* systemd (248 or newer) tells a service its pid. */
static bool is_service(void)
{
    const char *pid = getenv("SYSTEMD_EXEC_PID");
    return pid && strtol(pid, NULL, 10) == getpid();
}

void service_url_warn(const char *url)
{
    const char *worker = getenv("STINT_WORKER");
    const char *embedded = getenv("STINT_EMBEDDED");
    if ((url && *url) || getenv("STINT_URL") || !is_service())
        return;
    if ((worker && *worker) || (embedded && !strcmp(embedded, "no")))
        return; /* The library refuses these cases. */
    message("warning: STINT_URL is not set, so Stint uses the embedded Redis");
}
