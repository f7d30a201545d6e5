/* SPDX-License-Identifier: MIT */
#include "typed_time.h"

#include "cli.h"
#include "text/time_text.h"

int typed_time_check(const char *text, struct stint_err *err)
{
    if (!time_text_is_seconds(text))
        return stint_time_check(text, err);
    if (stint_time_check(text, NULL))
        message("warning: the time %s means seconds since 1970; for a "
                "distance from now, write +%ss",
                text, text);
    return 0;
}
