/* SPDX-License-Identifier: MIT */
/* The last line of an error is found, and survives when the error is cut. */
#include "../test.h"
#include "text/last_line.h"

TEST(test_found)
{
    char to[5];
    assert_string_equal(last_line(to, sizeof to, NULL), "");
    assert_string_equal(last_line(to, sizeof to, "a\r\nb\r\n \n"), "b");
    assert_string_equal(last_line(to, sizeof to, "a\nxüü"), "xü");
    char wide[32];
    assert_string_equal(last_line(wide, sizeof wide,
                                  "OSError: a\nHTTPError: 404\r\nSee a link"),
                        "HTTPError: 404");
    assert_string_equal(last_line(to, sizeof to, "x\xff"), "x?");
}

TEST(test_a_heading_gets_its_next_lines)
{
    static const char *const rows[][2] = {
        {"ZodError: [\n  {\n    a: 1\n  }\n]\n", "ZodError: [ { a: 1 } ]"},
        {"Error: \r\n\r\nno row", "Error: no row"},
        {"Error: {\n0123456789abcü\nb", "Error: { 0123456789abc"},
        {"Error: [", "Error: ["}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char to[24];
        assert_string_equal(last_line(to, sizeof to, rows[i][0]), rows[i][1]);
    }
}

TEST(test_only_a_printed_error_has_its_headline_at_the_end)
{
    static const char *const rows[][2] = {
        {NULL, ""},
        {"UniqueViolation: duplicate key\nDETAIL: id 7",
         "UniqueViolation: duplicate key"},
        {"\nOSError: no upload\ntry 1: TimeoutError: late",
         "OSError: no upload"},
        {"ZodError: [\n  1\n]", "ZodError: [ 1 ]"},
        {"exit status 1: starting\nno file", "no file"},
        {"Traceback (most recent call last):\n  File\nKeyError: 7\nSee",
         "KeyError: 7"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char to[40];
        assert_string_equal(error_line(to, sizeof to, rows[i][0]), rows[i][1]);
    }
}

TEST(test_kept)
{
    static const char *const rows[][2] = {
        {"0123456789ab\nend", "0123456789ab\nend"},
        {"0123456789abcdefghijkl", "0123456789abcdefghij"},
        {"0123456789abcdefghijkl\nend\n", "0123456789...\nend"},
        {"0123456789ab\nend of it all", "0123456789...\nend of"}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char cut[21];
        snprintf(cut, sizeof cut, "%.20s", rows[i][0]);
        last_line_keep(cut, 20, rows[i][0]);
        assert_string_equal(cut, rows[i][1]);
    }
}

int main(void)
{
    return TESTS_RUN(NO_FIXTURES);
}
