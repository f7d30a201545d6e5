/* SPDX-License-Identifier: MIT */
/* Times as people write them, and those that are none. */
#include <stint/stint.h>

#include "../test.h"
#include "text/time_text.h"

TEST(test_read)
{
    static const struct {
        const char *text;
        int64_t ms;
        int relative;
    } good[] = {{"now", 0, 1},
                {"+45s", 45000, 1},
                {"-60s", -60000, 1},
                {"+2h", 7200000, 1},
                {"+1.5", 1500, 1},
                {"+250ms", 250, 1},
                {"+3m", 180000, 1},
                {"-0.5d", -43200000, 1},
                {"+1w", 604800000, 1},
                {"0", 0, 0},
                {"1700000000.1239", INT64_C(1700000000123), 0},
                {"1970-01-01T00:00:00Z", 0, 0},
                {"2024-02-29 12:00:00.5+02:00", INT64_C(1709200800500), 0},
                {"2000-02-29T00:00:00-00:30", INT64_C(951784200000), 0},
                {"2016-12-31T23:59:60Z", INT64_C(1483228800000), 0},
                {"9999-12-31T23:59:59.999Z", INT64_C(253402300799999), 0}};

    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        int64_t ms;
        int relative;
        assert_int_equal(time_text_read(good[i].text, &ms, &relative), 0);
        assert_true(ms == good[i].ms);
        assert_int_equal(relative, good[i].relative);
    }
}

TEST(test_refused)
{
    static const char *const bad[] = {"",
                                      "+",
                                      "-",
                                      "nowx",
                                      "+s",
                                      "+1x",
                                      "+1.s",
                                      "+.5s",
                                      "1.",
                                      "1e9",
                                      " 1",
                                      "+99999999999999w",
                                      "99999999999999999999",
                                      "253402300800",
                                      "2023-02-29T00:00:00Z",
                                      "1900-02-29T00:00:00Z",
                                      "2024-13-01T00:00:00Z",
                                      "2024-01-00T00:00:00Z",
                                      "2024-04-31T00:00:00Z",
                                      "2024-01-01",
                                      "2024-01-01T24:00:00Z",
                                      "2024-01-01T00:60:00Z",
                                      "2024-01-01T00:00:00",
                                      "2024-01-01T00:00:00.Z",
                                      "2024-01-01T00:00:00Zx",
                                      "2024-01-01T00:00:00+2:00",
                                      "2024-01-01T00:00:00+24:00",
                                      "1969-12-31T23:59:59Z",
                                      "1970-01-01T00:00:00+00:01"};

    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        int64_t ms;
        int relative;
        assert_int_equal(time_text_read(bad[i], &ms, &relative), -1);
    }
}

/* What a person types: a number in 1970 is never meant, except 0. */
TEST(test_typed)
{
    static const struct {
        const char *text, *said; /* NULL: it is fine, or somebody else's */
    } typed[] = {
        {"20261225", "20261225 is no time: write 2026-12-25T00:00:00Z"},
        {"202612251030", "write 2026-12-25T10:30:00Z"},
        {"20261225103015", "write 2026-12-25T10:30:15Z"},
        {"2026-12-25", "write 2026-12-25T00:00:00Z"},
        {"2026-12-25 10:30", "write 2026-12-25T10:30:00Z"},
        {"2026-12-25T10:30:15", "write 2026-12-25T10:30:15Z"},
        {"1000", "1000 is before 1990"},
        {"1", "1 is before 1990"},
        {"0", NULL}, /* as for programs */
        {"20261399", "before 1990"},
        {"999999999", "ten digits of seconds"},
        {"10000000000", "ten digits of seconds"},
        {"1798156800000", "ten digits of seconds"}, /* ms */
        {"99999999999999999999999999", "ten digits of seconds"},
        {"1.2.3", "ten digits of seconds"},
        {"1000000000", NULL},
        {"1798156800.25", NULL},
        {"9999999999", NULL},
        {"2026-12-25T10:30:15Z", NULL},
        {"now", NULL},
        {"+1000", NULL},
        {"-60s", NULL},
        {"tomorrow", NULL},
        {"", NULL}};

    for (size_t i = 0; i < sizeof(typed) / sizeof(typed[0]); i++) {
        struct stint_err err = {0};
        int rc = stint_time_check(typed[i].text, &err);
        if (rc != (typed[i].said ? -1 : 0) ||
            (typed[i].said && strstr(err.text, typed[i].said) == NULL))
            fail_msg("%s: %s", typed[i].text, err.text);
        if (rc)
            assert_true(strlen(err.text) < 120); /* of struct stint_errors */
    }
}

TEST(test_write)
{
    char text[TIME_TEXT_LEN];

    time_text_write(INT64_C(1709200800005), text);
    assert_string_equal(text, "2024-02-29T10:00:00.005Z");
    time_text_write(0, text);
    assert_string_equal(text, "1970-01-01T00:00:00.000Z");
}

TEST(test_write_local)
{
    static const struct {
        int64_t ms;
        int offset_s;
        const char *text;
    } rows[] = {
        {INT64_C(1709200800005), 3600, "2024-02-29T11:00:00+01:00"},
        {INT64_C(1709200800005), -12600, "2024-02-29T06:30:00-03:30"},
        {0, 0, "1970-01-01T00:00:00+00:00"},
        {0, -1521, "1969-12-31T23:35:00-00:25"}, /* Dublin's of 1880 */
    };
    char text[TIME_TEXT_LEN];

    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        assert_string_equal(
            time_text_write_local(rows[i].ms, rows[i].offset_s, text),
            rows[i].text);
}

TEST_MAIN(NO_FIXTURES)
