/* SPDX-License-Identifier: MIT */
/* Output of runs: the lines that a terminal would end up showing. */
#define _GNU_SOURCE /* open_memstream */
#include <locale.h>

#include "../test.h"
#include "output/terminal.h"

void *memory_grow(void *old, size_t n, size_t size)
{
    void *p = realloc(old, n * size);
    assert_non_null(p);
    return p;
}

/* What of these texts, one after the other, is shown; good until the next call.
 * width > 0: after each of them. */
static const char *shown(struct terminal t, const char *const *texts, size_t n)
{
    static char *out;
    size_t len;
    free(out);
    t.to = open_memstream(&out, &len);
    assert_non_null(t.to);
    for (size_t i = 0; i < n; i++) {
        terminal_add(&t, texts[i]);
        if (t.width)
            terminal_show(&t);
    }
    terminal_end(&t);
    fclose(t.to);
    return out;
}

static void shows(const char *text, const char *wanted)
{
    assert_string_equal(shown((struct terminal){.colour = true}, &text, 1),
                        wanted);
}

TEST(lines_stay_lines)
{
    const char *text = "a\n\nb\n";
    shows("", "");
    shows("a", "a\n");
    shows("a\n", "a\n");
    shows("\n", "\n");
    shows("a\r\nb\r\n", "a\nb\n");
    shows("\xc3\xbc \xe6\x97\xa5\n", "\xc3\xbc \xe6\x97\xa5\n");
    assert_string_equal(shown((struct terminal){.indent = 3}, &text, 1),
                        "a\n\n   b\n");
}

TEST(the_last_word_counts)
{
    shows(" 10%\r 50%\r100%\ndone\n", "100%\ndone\n");
    shows("loading...\rok\n", "okading...\n");
    shows("loading...\r\x1b[Kok\n", "ok\n");
    shows("loading...\x1b[2K\rok\n", "ok\n");
    shows("abc\x1b[1K!\n", "   !\n");
    shows("abcdef\b\b\b\x1b[1K\n", "    ef\n");
    shows("|\b/\b-\b\\\b+\n", "+\n");
    shows("\b\ba\n", "a\n");
    shows("a\tb\tc\rA\n", "A       b       c\n");
    shows("abcdefghij\r\tX\n", "abcdefghXj\n"); /* a tab erases nothing */
}

TEST(wide_characters_are_two_columns)
{
    shows("\xe6\x97\xa5x\ra\n", "a x\n");
    shows("\xe6\x97\xa5x\b\b!\n", " !x\n");
    shows("ab\r\xe6\x97\xa5\n", "\xe6\x97\xa5\n");
    shows("e\xcc\x81x\n", "e\xcc\x81x\n"); /* an accent stays where it is */
    shows("\xcc\x81x\n", "x\n");
}

TEST(colours_stay_and_end)
{
    const char *text = "\x1b[1;32mgood\x1b[0m bad\n";
    shows(text, "\x1b[0;1;32mgood\x1b[0m bad\n");
    assert_string_equal(shown((struct terminal){0}, &text, 1), "good bad\n");
    shows("\x1b[31mred\nstill",
          "\x1b[0;31mred\x1b[0m\n\x1b[0;31mstill\x1b[0m\n");
    shows("\x1b[38;5;200;48;2;1;2;3mx\x1b[39;49my\n",
          "\x1b[0;38;5;200;48;2;1;2;3mx\x1b[0my\n");
    shows("\x1b[1;2;3;4;7;9ma\x1b[22;23;24;27;29mb\x1b[m\n",
          "\x1b[0;1;2;3;4;7;9ma\x1b[0mb\n");
    shows("\x1b[8mseen\n", "seen\n"); /* nothing is hidden */
    shows("\x1b[97;101mx\r\x1b[0my\n", "y\n");
}

TEST(nothing_else_is_obeyed)
{
    shows("\x1b[2J\x1b[Hx\n", "\\x1b[2J\\x1b[Hx\n");
    shows("\x1b]0;title\x07\n", "\\x1b]0;title\\x07\n");
    shows("\x1b"
          "c\n",
          "\\x1b"
          "c\n");
    shows("\x1b[5", "\\x1b[5\n");
    shows("\x1b[5\nx\n", "\\x1b[5\nx\n");
    shows("\x1b\x1b[31m!\n", "\\x1b\x1b[0;31m!\x1b[0m\n");
    shows("\x1b[9K\x1b[?25l\n", "\\x1b[9K\\x1b[?25l\n");
    shows("\xc2\x9b"
          "31m\xff\n",
          "\\x9b31m\\xff\n");
    shows("a\xe2\x80\xae"
          "b\n",
          "a\\u202eb\n"); /* turns the direction */
}

TEST(a_long_line_goes_out_in_pieces)
{
    enum { LEN = 3 * TERMINAL_COLUMNS_MAX };
    char *text = malloc(LEN + 3), *wanted = malloc(LEN + 3);
    assert_non_null(text);
    assert_non_null(wanted);
    memset(text, 'x', LEN);
    strcpy(text + LEN, "\ry");
    memcpy(wanted, text, LEN);
    strcpy(wanted + LEN, "\n");
    wanted[LEN - TERMINAL_COLUMNS_MAX] = 'y'; /* as far as it is still here */
    shows(text, wanted);
    free(text);
    free(wanted);
}

/* Lines that grow: what is added goes out alone, a change draws all anew. */
TEST(it_can_be_followed)
{
    static const char *const grows[] = {"on", "e\ntw", "o\n"};
    static const char *const moves[] = {"10%", "\r20%", "\r\x1b[", "Kok"};
    static const char *const wraps[] = {"0123456789ab", "\rX"};
    const struct terminal t = {.width = 5};
    assert_string_equal(shown(t, grows, 3), "one\ntwo\n");
    assert_string_equal(shown(t, moves, 4), "10%\r\x1b[J20%\r\x1b[Jok\n");
    assert_string_equal(shown(t, wraps, 2),
                        "0123456789ab\x1b[2A\r\x1b[JX123456789ab\n");
}

int main(void)
{
    setlocale(LC_CTYPE, "C.UTF-8");
    return TESTS_RUN(NO_FIXTURES);
}
