/* SPDX-License-Identifier: MIT */
/* Reads and writes times as people write them. It uses neither strtod nor
 * strptime, because both follow the locale, and a time must mean the same
 * everywhere. Digits are read by hand into integers, so nothing is rounded.
 * What is finer than a millisecond is cut off. */
#include "time_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define TIME_MS_MAX INT64_C(253402300799999) /* 9999-12-31T23:59:59.999Z */

/* A decimal number: whole part and billionths. */
struct decimal {
    int64_t whole;
    int64_t nano;
};

static int is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Reads a dot and its digits, if there is a dot. Returns NULL for a dot without
 * digits. */
static const char *fraction_read(const char *at, int64_t *nano)
{
    int64_t unit = 100000000;

    *nano = 0;
    if (*at != '.')
        return at;
    if (!is_digit(*++at))
        return NULL;
    for (; is_digit(*at); at++, unit /= 10)
        *nano += (*at - '0') * unit;
    return at;
}

static const char *decimal_read(const char *at, struct decimal *d)
{
    d->whole = 0;
    if (!is_digit(*at))
        return NULL;
    for (; is_digit(*at); at++) {
        d->whole = d->whole * 10 + (*at - '0');
        if (d->whole > TIME_MS_MAX)
            return NULL;
    }
    return fraction_read(at, &d->nano);
}

/* Sets *ms to the number times unit_ms. Returns -1 if that is beyond the year
 * 9999. */
static int decimal_scale(const struct decimal *d, int64_t unit_ms, int64_t *ms)
{
    if (d->whole > TIME_MS_MAX / unit_ms)
        return -1;
    *ms = d->whole * unit_ms + d->nano * unit_ms / 1000000000;
    return *ms > TIME_MS_MAX ? -1 : 0;
}

static int64_t unit_find(const char *name)
{
    static const struct {
        char name[4];
        int64_t ms;
    } units[] = {{"", 1000},     {"s", 1000},     {"ms", 1},       {"m", 60000},
                 {"h", 3600000}, {"d", 86400000}, {"w", 604800000}};

    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (!strcmp(units[i].name, name))
            return units[i].ms;
    return 0;
}

static int relative_read(const char *text, int64_t *ms)
{
    struct decimal d;
    const char *unit = decimal_read(text + 1, &d);
    int64_t unit_ms = unit ? unit_find(unit) : 0;

    if (!unit_ms || decimal_scale(&d, unit_ms, ms))
        return -1;
    if (*text == '-')
        *ms = -*ms;
    return 0;
}

static int epoch_read(const char *text, int64_t *ms)
{
    struct decimal d;
    const char *end = decimal_read(text, &d);

    return end && !*end ? decimal_scale(&d, 1000, ms) : -1;
}

static int month_days(int year, int month)
{
    static const char days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int leap = (year % 4 == 0 && year % 100 != 0) || year % 400 == 0;

    return days[month - 1] + (month == 2 && leap);
}

/* A date and a time of day, as they were written. */
struct date {
    int year, month, day, hour, minute, second;
    int64_t nano;
    int has_offset;
    int64_t offset_s;
};

/* These readers move *at past what they have read, and return 1 if it fits. */
static int number_take(const char **at, int least, int most, int *number)
{
    int n = 0;
    for (*number = 0; n < most && is_digit(**at); n++)
        *number = *number * 10 + *(*at)++ - '0';
    return n >= least;
}

static int word_take(const char **at, const char *word)
{
    int is_there = !strncasecmp(*at, word, strlen(word));
    *at += is_there ? strlen(word) : 0;
    return is_there;
}

static int day_take(const char **at, struct date *d)
{
    if (!number_take(at, 4, 4, &d->year))
        return 0;
    const char *between = **at == '/' ? "/" : "-";
    return word_take(at, between) && number_take(at, 1, 2, &d->month) &&
           word_take(at, between) && number_take(at, 1, 2, &d->day);
}

static int clock_take(const char **at, struct date *d)
{
    if (!number_take(at, 1, 2, &d->hour) || !word_take(at, ":") ||
        !number_take(at, 2, 2, &d->minute))
        return 0;
    if (word_take(at, ":") && (!number_take(at, 2, 2, &d->second) ||
                               (*at = fraction_read(*at, &d->nano)) == NULL))
        return 0;
    *at += strspn(*at, " ");
    int is_pm = word_take(at, "pm");
    if (!is_pm && !word_take(at, "am"))
        return 1;
    if (d->hour < 1 || d->hour > 12)
        return 0;
    d->hour = d->hour % 12 + (is_pm ? 12 : 0);
    *at += strspn(*at, " ");
    return 1;
}

/* Takes nothing, Z, UTC, +01, +0100 or +01:00. */
static int offset_take(const char **at, struct date *d)
{
    int hours = 0, minutes = 0;
    d->has_offset = **at != '\0';
    if (!d->has_offset || word_take(at, "z") || word_take(at, "utc"))
        return 1;
    int is_west = word_take(at, "-");
    if ((!is_west && !word_take(at, "+")) || !number_take(at, 2, 2, &hours) ||
        ((word_take(at, ":") || **at) && !number_take(at, 2, 2, &minutes)))
        return 0;
    d->offset_s = (int64_t)(hours * 60 + minutes) * (is_west ? -60 : 60);
    return hours <= 23 && minutes <= 59;
}

static int date_is_valid(const struct date *d)
{
    return d->year >= 1 && d->month >= 1 && d->month <= 12 && d->day >= 1 &&
           d->day <= month_days(d->year, d->month) && d->hour <= 23 &&
           d->minute <= 59 &&
           (d->second <= 59 || (d->second == 60 && d->minute == 59));
}

/* Reads a date. has_offset says whether it must have an offset, or must have
 * none. */
static int date_read(const char *at, int has_offset, int64_t *ms)
{
    struct date d = {0};

    if (!day_take(&at, &d) ||
        (*at && !((word_take(&at, "t") || word_take(&at, " ")) &&
                  clock_take(&at, &d) && offset_take(&at, &d))) ||
        *at || d.has_offset != has_offset || !date_is_valid(&d))
        return -1;
    struct tm tm = {.tm_year = d.year - 1900,
                    .tm_mon = d.month - 1,
                    .tm_mday = d.day,
                    .tm_hour = d.hour,
                    .tm_min = d.minute,
                    .tm_sec = d.second};
    *ms = ((int64_t)timegm(&tm) - d.offset_s) * 1000 + d.nano / 1000000;
    return *ms < 0 || *ms > TIME_MS_MAX ? -1 : 0;
}

int time_text_read_local(const char *text, int64_t *ms)
{
    return date_read(text, 0, ms);
}

int time_text_read(const char *text, int64_t *ms, int *relative)
{
    *ms = 0;
    *relative = *text == '+' || *text == '-' || !strcmp(text, "now");
    if (*relative)
        return *text == 'n' ? 0 : relative_read(text, ms);
    if (strspn(text, "0123456789") == 4 && (text[4] == '-' || text[4] == '/'))
        return date_read(text, 1, ms);
    return epoch_read(text, ms);
}

int time_text_is_out(const char *text)
{
    size_t n = strspn(text, "0123456789");

    if (text[n] == '-')
        return n > 4 || (n == 4 && strncmp(text, "1970", 4) < 0);
    return n > 12 && (text[n] == '\0' || text[n] == '.');
}

const char *time_text_write(int64_t ms, char text[static TIME_TEXT_LEN])
{
    int64_t rest = (ms % 1000 + 1000) % 1000;
    time_t seconds = (time_t)((ms - rest) / 1000);
    struct tm tm;
    size_t len = 0, cap = sizeof("99999999-12-31T23:59:59.999Z");

    if (gmtime_r(&seconds, &tm) != NULL)
        len = strftime(text, cap, "%Y-%m-%dT%H:%M:%S.000Z", &tm);
    if (len == 0) {
        snprintf(text, TIME_TEXT_LEN, "(no time)");
        return text;
    }
    /* Each run writes a time, and snprintf would double what that costs. */
    for (char *digit = text + len - 2; rest > 0; rest /= 10)
        *digit-- = (char)('0' + rest % 10);
    return text;
}

const char *time_text_write_local(int64_t ms, int offset_s,
                                  char text[static TIME_TEXT_LEN])
{
    int minutes = offset_s / 60;
    time_text_write(ms + (int64_t)minutes * 60000, text);
    char *end = strchr(text, '.');
    if (end != NULL)
        snprintf(end, 8, "%c%02d:%02d", minutes < 0 ? '-' : '+',
                 abs(minutes) / 60 % 100, abs(minutes) % 60);
    return text;
}

const char *time_text_span(int64_t ms, char text[static TIME_TEXT_LEN])
{
    long long tenths = ms > 0 ? ms / 100 : 0, s = tenths / 10;
    if (s < 120)
        snprintf(text, TIME_TEXT_LEN, "%lld.%lld s", s, tenths % 10);
    else if (s < 7200)
        snprintf(text, TIME_TEXT_LEN, "%lld min %lld s", s / 60, s % 60);
    else if (s < 172800)
        snprintf(text, TIME_TEXT_LEN, "%lld h %lld min", s / 3600, s / 60 % 60);
    else
        snprintf(text, TIME_TEXT_LEN, "%lld d %lld h", s / 86400,
                 s / 3600 % 24);
    return text;
}

int time_text_is_seconds(const char *text)
{
    int64_t ms;
    int relative;
    return text[strspn(text, "0123456789.")] == '\0' &&
           time_text_read(text, &ms, &relative) == 0 && !time_spells_date(ms) &&
           !time_is_early(ms);
}
