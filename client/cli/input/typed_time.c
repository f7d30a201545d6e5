/* SPDX-License-Identifier: MIT */
#include "typed_time.h"

#include <stdlib.h>

#include "cli.h"
#include "text/time_text.h"
#include "time/clock.h"

int typed_time_check(const char *text, struct stint_err *err)
{
    if (!time_text_is_seconds(text))
        return stint_time_check(text, err);
    if (time_is_far(strtod(text, NULL), clock_wall_ms()))
        message("warning: the time %s " TIME_FAR_ADVICE, text);
    return 0;
}
