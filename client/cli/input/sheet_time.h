/* SPDX-License-Identifier: MIT */
/* Reads times as spreadsheets and databases save them, such as 2027-03-04 09:30
 * or 2027/3/4 9:30:00 PM +0000. The year must come first, because 04/03/2027 is
 * March in one country and April in another. */
#ifndef STINT_CLI_SHEET_TIME_H
#define STINT_CLI_SHEET_TIME_H

#include <stint/stint.h>

#include "text/time_text.h"

enum sheet_time {
    SHEET_TIME_OTHER,  /* the library reads or refuses this text itself */
    SHEET_TIME_OFFSET, /* the text has its own offset */
    SHEET_TIME_LOCAL,  /* the text was read in the zone */
    SHEET_TIME_WRONG   /* see *err */
};

/* Writes the time to `out` as RFC 3339. `zone` is the name of the zone for a text
 * without an offset, or NULL. */
enum sheet_time sheet_time_read(const char *text, const char *zone,
                                char out[static TIME_TEXT_LEN],
                                struct stint_err *err);

#endif
