/* SPDX-License-Identifier: MIT */
#include "empty_url.h"

#include <stdlib.h>
#include <string.h>

#include "cli.h"

void empty_url_warn(const char *url)
{
    const char *variable = getenv("STINT_URL");
    const char *worker = getenv("STINT_WORKER");
    const char *embedded = getenv("STINT_EMBEDDED");
    if ((url && *url) || (variable && *variable) || (!url && !variable))
        return;
    if ((worker && *worker) || (embedded && !strcmp(embedded, "no")))
        return; /* the library refuses these */
    message("warning: %s is empty, so Stint uses the embedded Redis",
            url ? "--url" : "STINT_URL");
}
