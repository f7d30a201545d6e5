/* SPDX-License-Identifier: MIT */
/* Reads and writes times as people write them. */
#ifndef STINT_CORE_TIME_TEXT_H
#define STINT_CORE_TIME_TEXT_H

#include <stddef.h>
#include <stdint.h>

#define TIME_TEXT_LEN 40

/* Reads a time of the years 1970 to 9999, and returns -1 if the text is none of
 * these:
 * - "now", or an offset such as "+45s", "-60s" or "+2h". The units are ms, s,
 *   m, h, d and w, and seconds by default. A fraction is allowed.
 * - A date with its zone: in RFC 3339, or as spreadsheets and databases save
 *   it, such as 2027/3/4 9:30 PM +0000.
 * - Seconds since the epoch, which may have a fraction.
 *
 * If *relative is 1, *ms is an offset to Redis's clock. Otherwise it counts
 * from the epoch. */
int time_text_read(const char *text, int64_t *ms, int *relative);
/* Reads such a date without an offset, as if it were in UTC. A day alone means
 * midnight. Returns -1 for any other text. */
int time_text_read_local(const char *text, int64_t *ms);
/* Returns 1 if the text was refused for its year, or is a number far out of
 * range. */
int time_text_is_out(const char *text);
/* Returns 1 if the time has ten digits as seconds since the epoch, as from 2001
 * to 2286. */
static inline int time_has_ten_digits(int64_t ms)
{
    return ms >= INT64_C(1000000000000) && ms < INT64_C(10000000000000);
}
/* Returns 1 if a time that was given as a number is before 1990, and not 0. Such a
 * number is meant as a distance. */
static inline int time_is_early(int64_t ms)
{
    return ms > 0 && ms < INT64_C(631152000000);
}
#define TIME_EARLY                                                             \
    "is before 1990, because a number means seconds since 1970: "              \
    "write \"+300s\" or \"+5m\""
/* Returns 1 if a number of seconds since the epoch deserves a warning, because
 * it is more than ten years from now. It may be meant as a distance. */
static inline int time_is_far(double seconds, int64_t now_ms)
{
    double years = (seconds - (double)now_ms / 1000) / 31557600;
    return seconds > 0 && (years < -10 || years > 10);
}
#define TIME_FAR_ADVICE                                                        \
    "means seconds since 1970, and is more than ten years before or after "    \
    "now; write a date, or a distance such as +300s or -5m"
/* Returns 1 if the seconds of this time spell a date from 1900 to 2099, as
 * 20261225 and 202612251030 do. */
static inline int time_spells_date(int64_t ms)
{
    int64_t n = ms / 1000 > 99999999 ? ms / 1000 / 10000 : ms / 1000;
    int64_t month = n / 100 % 100, day = n % 100;
    return ms % 1000 == 0 && n / 10000 >= 1900 && n / 10000 <= 2099 &&
           month >= 1 && month <= 12 && day >= 1 && day <= 31;
}
/* Returns 1 if the text is a number of seconds since the epoch whose digits do
 * not spell a date. */
int time_text_is_seconds(const char *text);
/* Writes RFC 3339 in UTC with milliseconds: "2026-11-23T20:02:50.123Z". Returns
 * text. */
const char *time_text_write(int64_t ms, char text[static TIME_TEXT_LEN]);
/* Writes the local time of a zone in whole seconds, with its offset:
 * "2026-11-23T21:02:50+01:00". RFC 3339 has no seconds in an offset, but old
 * offsets do. These are cut from the time, too, so it is the same instant. */
const char *time_text_write_local(int64_t ms, int offset_s,
                                  char text[static TIME_TEXT_LEN]);
/* Writes a duration: "12.3 s", "3 min 5 s", "4 h 0 min", "13 d 4 h". */
const char *time_text_span(int64_t ms, char text[static TIME_TEXT_LEN]);

#endif
