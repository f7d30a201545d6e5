/* SPDX-License-Identifier: MIT */
/* The sentences of why get their values, and are cut between characters. */
#include "../test.h"
#include "diagnose/sentence.h"

static const struct sentence_value values[] = {
    {"ahead", "1"},        {"left", "185000"}, {"count", "2"}, {"limit", "api"},
    {"lack", "lack_rate"}, {"worker", "wü"},   {NULL, NULL}};

TEST(test_formats)
{
    static const char *const rows[][2] = {
        {"in_line", "It is due; 1 task is ahead of it, about 3 min 5 s at the "
                    "rate of the last minute."},
        {"keeps_signals", "It keeps 2 signals for later waits."},
        {"waits_for_limit",
         "It is due, and waits for limit api: its rate is used up."},
        {"of_tomorrow",
         "A newer version of Stint can explain the reason of_tomorrow."}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char text[100] = "";
        assert_int_equal(sentence_write(text, sizeof text, rows[i][0], values),
                         0);
        assert_string_equal(text, rows[i][1]);
    }
}

TEST(test_cut)
{
    char text[10] = "";
    assert_int_equal(sentence_write(text, sizeof text, "assigned", values), -1);
    assert_string_equal(text, "Worker w");
    assert_int_equal(sentence_append(text, sizeof text, "!"), 0);
    assert_int_equal(sentence_append(text, sizeof text, "!"), -1);
    assert_string_equal(text, "Worker w!");
}

int main(void)
{
    return TESTS_RUN(NO_FIXTURES);
}
