/* SPDX-License-Identifier: MIT */
#include "empty_url.h"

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

void empty_url_warn(const char *url)
{
    const char *variable = getenv("STINT_URL");
    const char *worker = getenv("STINT_WORKER");
    const char *embedded = getenv("STINT_EMBEDDED");
    if ((url && *url) || (variable && *variable) ||
        (!url && !variable && !is_service()))
        return;
    if ((worker && *worker) || (embedded && !strcmp(embedded, "no")))
        return; /* The library refuses these cases. */
    message("warning: %s is %s, so Stint uses the embedded Redis",
            url ? "--url" : "STINT_URL", url || variable ? "empty" : "not set");
}
