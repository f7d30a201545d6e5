/* SPDX-License-Identifier: MIT */
/* stint_time_check: refuses numbers that are hardly meant as a time. */
#include <stdio.h>
#include <string.h>

#include "err.h"
#include "text/time_text.h"

/* The digits of a date, with a time or without, as RFC 3339: of 20261225,
 * 2026-12-25 10:30 and the like. -1: it is no date. */
static int date_guess(const char *text, char date[static 24])
{
    char all[15] = "00000000000000";
    size_t n = 0;
    int64_t ms;
    int relative;
    if (text[strspn(text, "0123456789-:T ")] != '\0')
        return -1;
    for (; *text && n < 15; text++)
        if (*text >= '0' && *text <= '9' && n++ < 14)
            all[n - 1] = *text;
    if (n != 8 && n != 12 && n != 14)
        return -1;
    snprintf(date, 24, "%.4s-%.2s-%.2sT%.2s:%.2s:%.2sZ", all, all + 4, all + 6,
             all + 8, all + 10, all + 12);
    return time_text_read(date, &ms, &relative);
}

int stint_time_check(const char *text, struct stint_err *err)
{
    ERR_OWN(err);
    if (text == NULL)
        return err_null(err, "text");
    char date[24];
    int64_t ms;
    int relative;
    size_t n = strspn(text, "0123456789.");
    int is_number = n > 0 && text[n] == '\0';

    if (time_text_read(text, &ms, &relative) == 0 &&
        (!is_number || ms == 0 || time_has_ten_digits(ms)))
        return 0;
    if (date_guess(text, date) == 0)
        return err_set(err, STINT_INVALID, "%.40s is no time: write %s", text,
                       date);
    if (!is_number)
        return 0;
    if (time_text_read(text, &ms, &relative) == 0 && time_is_early(ms))
        return err_set(err, STINT_INVALID, "%.20s " TIME_EARLY, text);
    return err_set(err, STINT_INVALID,
                   "%.20s is no time: write +60s, 2026-12-25T18:00:00Z, or all "
                   "ten digits of seconds since the epoch",
                   text);
}
