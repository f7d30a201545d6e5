/* SPDX-License-Identifier: MIT */
#include "heartbeat.h"

#include <jansson.h>
#include <stdlib.h>

#include "err.h"
#include "sized.h"

#define USUAL_S  3
#define LEAST_MS 100
#define MOST_MS  600000

/* Returns 0 if the text is no number. strtod would follow the locale. */
static double number_read(const char *text)
{
    json_t *number = json_loads(text, JSON_DECODE_ANY, NULL);
    double value = json_number_value(number);
    json_decref(number);
    return value;
}

int heartbeat_read(int64_t *ms, double seconds, struct stint_err *err)
{
    const char *text = getenv("STINT_HEARTBEAT");
    int is_inherited = seconds <= 0 && text != NULL && *text != '\0';
    if (seconds_read(ms, "heartbeat_s",
                     is_inherited ? number_read(text) : seconds,
                     is_inherited ? 0 : USUAL_S, err))
        return -1;
    if (*ms < LEAST_MS || *ms > MOST_MS)
        return err_set(err, STINT_INVALID, "%s must be from 0.1 to 600 seconds",
                       is_inherited ? "STINT_HEARTBEAT" : "heartbeat");
    return 0;
}
