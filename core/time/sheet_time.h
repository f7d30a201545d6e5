/* SPDX-License-Identifier: MIT */
/* Reads a time without an offset, such as 2027-03-04 09:30, in a time zone. The
 * year must come first, because 04/03/2027 is March in one country and April in
 * another. */
#ifndef STINT_CORE_SHEET_TIME_H
#define STINT_CORE_SHEET_TIME_H

#include <stint/stint.h>

#include "text/time_text.h"

enum sheet_time {
    SHEET_TIME_OTHER, /* time_text_read reads or refuses this text */
    SHEET_TIME_LOCAL, /* the text was read in the zone */
    SHEET_TIME_WRONG  /* see *err */
};

/* Writes the time to `out` as RFC 3339. `zone` is the name of the zone, or NULL. */
enum sheet_time sheet_time_read(const char *text, const char *zone,
                                char out[static TIME_TEXT_LEN],
                                struct stint_err *err);

#endif
