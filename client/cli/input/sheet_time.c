/* SPDX-License-Identifier: MIT */
/* This file only respells a time as RFC 3339. time_text_read checks its
 * numbers. */
#include "sheet_time.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "err.h"
#include "time/zone.h"

#define DIGITS "0123456789"

struct parts {
    int year, month, day, hour, minute, second;
    char fraction[5]; /* with its point */
    char offset[32];  /* "": the text has none */
};

/* These readers move *at past what they have read. */
static bool number_take(const char **at, size_t least, size_t most, int *number)
{
    size_t n = 0;
    for (*number = 0; n < most && **at >= '0' && **at <= '9'; n++)
        *number = *number * 10 + *(*at)++ - '0';
    return n >= least;
}

static bool word_take(const char **at, const char *word)
{
    bool is_there = !strncasecmp(*at, word, strlen(word));
    *at += is_there ? strlen(word) : 0;
    return is_there;
}

static bool date_take(const char **at, struct parts *p)
{
    if (!number_take(at, 4, 4, &p->year))
        return false;
    const char *between = **at == '/' ? "/" : "-";
    return word_take(at, between) && number_take(at, 1, 2, &p->month) &&
           word_take(at, between) && number_take(at, 1, 2, &p->day);
}

static bool clock_take(const char **at, struct parts *p)
{
    if (!number_take(at, 1, 2, &p->hour) || !word_take(at, ":") ||
        !number_take(at, 2, 2, &p->minute))
        return false;
    if (word_take(at, ":")) {
        if (!number_take(at, 2, 2, &p->second))
            return false;
        size_t n = **at == '.' ? 1 + strspn(*at + 1, DIGITS) : 0;
        memcpy(p->fraction, *at, n < 4 ? n : 4);
        *at += n;
    }
    *at += strspn(*at, " ");
    bool is_pm = word_take(at, "pm");
    if (!is_pm && !word_take(at, "am"))
        return true;
    if (p->hour < 1 || p->hour > 12)
        return false;
    p->hour = p->hour % 12 + (is_pm ? 12 : 0);
    *at += strspn(*at, " ");
    return true;
}

/* Reads the rest of the text: nothing, Z, UTC, +01, +0100 or +01:00. */
static bool offset_read(const char *at, struct parts *p)
{
    int hours = 0, minutes = 0;
    char sign = *at == '-' ? '-' : '+';
    if (!*at)
        return true;
    if (!word_take(&at, "z") && !word_take(&at, "utc")) {
        if (*at++ != sign || !number_take(&at, 2, 2, &hours))
            return false;
        if ((word_take(&at, ":") || *at) && !number_take(&at, 2, 2, &minutes))
            return false;
    }
    snprintf(p->offset, sizeof p->offset, "%c%02d:%02d", sign, hours, minutes);
    return !*at;
}

static bool parts_read(const char *at, struct parts *p)
{
    return date_take(&at, p) &&
           (!*at || ((word_take(&at, "t") || word_take(&at, " ")) &&
                     clock_take(&at, p) && offset_read(at, p)));
}

/* Does it begin like 04/03/2027 or 4.3.27? */
static bool has_year_last(const char *at)
{
    int n;
    for (int i = 0; i < 2; i++)
        if (!number_take(&at, 1, 2, &n) || !*at || !strchr("/.-", *at++))
            return false;
    return number_take(&at, 2, 4, &n);
}

static int zone_apply(const char *name, int64_t *ms, struct stint_err *err)
{
    struct zone *zone = zone_open(name, err);
    if (!zone)
        return -1;
    *ms = zone_first_s(zone, *ms / 1000) * 1000 + *ms % 1000;
    zone_close(zone);
    return 0;
}

enum sheet_time sheet_time_read(const char *text, const char *zone,
                                char out[static TIME_TEXT_LEN],
                                struct stint_err *err)
{
    struct parts p = {0};
    char spelt[128];
    int64_t ms;
    int is_relative;
    if (has_year_last(text)) {
        err_set(err, STINT_INVALID,
                "%.30s is ambiguous: write the year first, as in 2027-03-04",
                text);
        return SHEET_TIME_WRONG;
    }
    if (!time_text_read(text, &ms, &is_relative) || !parts_read(text, &p))
        return SHEET_TIME_OTHER;
    snprintf(spelt, sizeof spelt, "%04d-%02d-%02dT%02d:%02d:%02d%s%s", p.year,
             p.month, p.day, p.hour, p.minute, p.second, p.fraction,
             p.offset[0] ? p.offset : "Z");
    if (time_text_read(spelt, &ms, &is_relative))
        return SHEET_TIME_OTHER;
    if (!p.offset[0] && !zone) {
        err_set(err, STINT_INVALID,
                "%.30s has no zone: add --timezone, or write %s", text, spelt);
        return SHEET_TIME_WRONG;
    }
    if (!p.offset[0] && zone_apply(zone, &ms, err))
        return SHEET_TIME_WRONG;
    time_text_write(ms, out);
    return p.offset[0] ? SHEET_TIME_OFFSET : SHEET_TIME_LOCAL;
}
