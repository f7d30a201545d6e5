/* SPDX-License-Identifier: MIT */
#include "sheet_time.h"

#include <string.h>

#include "err.h"
#include "zone.h"

/* Does it begin like 04/03/2027 or 4.3.27? */
static bool has_year_last(const char *at)
{
    for (int i = 0; i < 2; i++) {
        size_t n = strspn(at, "0123456789");
        if (n < 1 || n > 2 || !at[n] || !strchr("/.-", at[n]))
            return false;
        at += n + 1;
    }
    return strspn(at, "0123456789") >= 2;
}

enum sheet_time sheet_time_read(const char *text, const char *zone,
                                char out[static TIME_TEXT_LEN],
                                struct stint_err *err)
{
    int64_t ms;
    if (has_year_last(text)) {
        err_set(err, STINT_INVALID,
                "%.30s is ambiguous: write the year first, as in 2027-03-04",
                text);
        return SHEET_TIME_WRONG;
    }
    if (time_text_read_local(text, &ms))
        return SHEET_TIME_OTHER;
    if (zone == NULL) {
        err_set(err, STINT_INVALID,
                "%.30s has no zone: add --timezone, or write %.19sZ", text,
                time_text_write(ms, out));
        return SHEET_TIME_WRONG;
    }
    struct zone *z = zone_open(zone, err);
    if (z == NULL)
        return SHEET_TIME_WRONG;
    time_text_write(zone_first_s(z, ms / 1000) * 1000 + ms % 1000, out);
    zone_close(z);
    return SHEET_TIME_LOCAL;
}
