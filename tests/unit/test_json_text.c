/* SPDX-License-Identifier: MIT */
/* JSON as it is written and refused: numbers with the digits that they need,
 * and what JSON allows and Stint does not. */
#include <locale.h>
#include <math.h>

#include "../test.h"
#include "text/json_flat.h"
#include "text/json_plain.h"
#include "text/json_text.h"

static const struct {
    double x;
    const char *text;
} numbers[] = {
    {0.1, "0.1"},
    {1.1, "1.1"},
    {19.99, "19.99"},
    {-0.25, "-0.25"},
    {0.1 + 0.2, "0.30000000000000004"},
    {1.0 / 3, "0.3333333333333333"},
    {0, "0.0"},
    {-0.0, "-0.0"},
    {5, "5.0"},
    {100, "100.0"},
    {0.0001, "0.0001"},
    {0.00001, "1e-5"},
    {0.000125, "0.000125"},
    {1e15, "1000000000000000.0"},
    {1234567890123456.8, "1234567890123456.8"},
    {9007199254740992, "9007199254740992.0"},
    {1e16, "1e16"},
    {36028797018963968, "3.602879701896397e16"},
    {1e22, "1e22"},
    {1.7976931348623157e308, "1.7976931348623157e308"},
    {2.2250738585072014e-308, "2.2250738585072014e-308"},
    {-1.5e-310, "-1.5e-310"},
    {5e-324, "5e-324"},
};
#define NUMBERS (sizeof(numbers) / sizeof(*numbers))

TEST(a_number_has_the_digits_that_it_needs)
{
    char text[NUMBER_TEXT_LEN];
    for (size_t i = 0; i < NUMBERS; i++)
        assert_string_equal(json_number_write(text, numbers[i].x),
                            numbers[i].text);
}

TEST(a_number_is_read_back_as_it_was)
{
    uint64_t bits = 1;
    for (int i = 0; i < 20000; i++) {
        char text[NUMBER_TEXT_LEN];
        double x, back;
        bits = bits * 6364136223846793005 + 1442695040888963407;
        memcpy(&x, &bits, sizeof(x));
        if (!isfinite(x))
            continue;
        back = strtod(json_number_write(text, x), NULL);
        assert_memory_equal(&back, &x, sizeof(x));
    }
}

static void check_written(json_t *v, size_t flags, const char *wanted)
{
    char *text = json_write(v, flags);
    assert_non_null(text);
    assert_string_equal(text, wanted);
    free(text);
    json_decref(v);
}

TEST(only_numbers_are_written_anew)
{
    static const char text[] =
        "{\"0.10000000000000001\":[\"0.10000000000000001\",0.1,-1e-5,"
        "\"\\\"0.10000000000000001\",12345678901234567,true,null,{}]}";
    json_error_t why;
    check_written(json_loads(text, 0, &why), JSON_COMPACT, text);
    check_written(json_real(0.1), JSON_ENCODE_ANY, "0.1");
    check_written(json_real(0.1234567890123),
                  JSON_ENCODE_ANY | JSON_REAL_PRECISION(3), "0.123");
}

TEST(reals_with_few_places_get_the_digits_of_printf)
{
    char text[NUMBER_TEXT_LEN];
    for (int64_t n = 1; n < INT64_MAX / 1000; n += n / 16 + 1)
        for (int64_t unit = -1; llabs(unit) < 100000000; unit *= -10) {
            double x = (double)n / (double)unit;
            check_written(json_real(x), JSON_ENCODE_ANY,
                          json_number_write(text, x));
        }
}

/* The text grows by two characters for each of these. */
TEST(many_numbers_have_room)
{
    for (size_t n = 1; n < 400; n += 7) {
        json_t *all = json_array();
        size_t one = strlen("1.6666666666650152e16,");
        for (size_t i = 0; i < n; i++)
            json_array_append_new(all, json_real(16666666666650152));
        char *text = json_write(all, JSON_COMPACT);
        assert_int_equal(strlen(text), n * one + 1);
        assert_memory_equal(text + 1, "1.6666666666650152e16", one - 1);
        assert_string_equal(text + n * one - 3, "e16]");
        free(text);
        json_decref(all);
    }
}

TEST(a_fault_says_what_stint_does_not_take)
{
    static const struct {
        const char *json, *fault;
    } rows[] = {
        {"[9223372036854775808]",
         "holds an integer of more than 64 bits (line 1, column 20)"},
        {"\n-9223372036854775809",
         "holds an integer of more than 64 bits (line 2, column 20)"},
        {"1e400", "holds a number that is too large (line 1, column 5)"},
        {"\"\\u0000\"", "holds text with a NUL (line 1, column 8)"},
        {"{\"\\u0000\":1}", "holds text with a NUL (line 1, column 9)"},
        {"\"\\udc00\"", "holds text that is not Unicode (line 1, column 8)"},
        {"{\"a\":1,\"a\":1}",
         "holds an object with the same key twice (line 1, column 10)"},
        {"nope", "is not JSON: invalid token near 'nope' (line 1, column 4)"},
        {"\"\\u00\"",
         "is not JSON: invalid escape near '\"\\u00\"' (line 1, column 6)"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char text[JSON_FAULT_LEN];
        json_error_t why;
        assert_null(json_read(rows[i].json, strlen(rows[i].json),
                              JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, &why));
        json_fault_write(text, &why);
        assert_string_equal(text, rows[i].fault);
    }
}

TEST(test_only_what_is_written_so_is_flat)
{
    static const char *const others[] = {
        "",     "[",         "[]",       "[1,]",       "[01]",
        "[-0]", "[-]",       "[1.5]",    "[1, 2]",     "[1]x",
        "[\"a", "[\"\\/\"]", "[\"\n\"]", "[\"\xff\"]", "[9223372036854775808]"};
    assert_true(json_is_flat("[0,-12,\"a b/c\",\"\"]"));
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        assert_false(json_is_flat(others[i]));
}

static void assert_written_again(const char *text)
{
    json_t *v =
        json_loads(text, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(v);
    char *again = json_write(v, JSON_COMPACT | JSON_ENCODE_ANY);
    assert_string_equal(again, text);
    free(again);
    json_decref(v);
}

/* Changes a few bytes of a plain text at a time. */
TEST(test_plain_json_is_written_again_as_it_is)
{
    static const char plain[] =
        "{\"a\":[0,-12,0.0001,-0.0,99999999999999.5,123456789012345678],"
        "\"c\":[0.30000000000000004,-52.52000659182734,0.00012345678901234567],"
        "\"b\":{\"a\":{},\"b\":[]},\"\":[true,false,null,\"\xc3\xa9\\n\\\"/"
        "\"]}";
    static const char bytes[] = "\"\\/{}[],:.-+eE019abu \x1f\x7f\xc3\xed\xff";
    int n_plain = 0;
    assert_true(json_is_plain(plain, strlen(plain)));
    srand(1);
    for (int i = 0; i < 100000; i++) {
        char text[sizeof(plain) + 4];
        memcpy(text, plain, sizeof(plain));
        for (int k = 0; k <= i % 3; k++) {
            char *at = text + (size_t)rand() % strlen(text);
            int how = rand() % 3;
            memmove(at + (how == 1), at + (how == 2), strlen(at) + (how != 2));
            if (how != 2)
                *at = bytes[(size_t)rand() % (sizeof(bytes) - 1)];
        }
        if (json_is_plain(text, strlen(text))) {
            assert_written_again(text);
            n_plain++;
        }
    }
    assert_true(n_plain > 1000);
    for (size_t len = 0; len < strlen(plain); len++)
        assert_false(json_is_plain(plain, len));
}

static const size_t read_flags[] = {0, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES,
                                    JSON_DECODE_ANY | JSON_ALLOW_NUL |
                                        JSON_DECODE_INT_AS_REAL};

/* Returns 1 if the text is taken. */
static int assert_as_jansson(const char *text, size_t len, size_t flags)
{
    char *exact = malloc(len + !len); /* for a sanitizer to guard */
    memcpy(exact, text, len);
    json_t *ours = json_read(exact, len, flags, NULL);
    json_t *theirs = json_loadb(text, len, flags, NULL);
    int is_taken = ours != NULL;
    if (is_taken != (theirs != NULL))
        fail_msg("only one of them takes %.*s", (int)len, text);
    /* With few digits, both write the same reals. */
    const size_t any = JSON_ENCODE_ANY | JSON_REAL_PRECISION(6);
    const size_t ways[] = {any, any | JSON_COMPACT | JSON_SORT_KEYS};
    for (size_t i = 0; is_taken && i < 2; i++) {
        char *wanted = json_dumps(theirs, ways[i]);
        assert_true(json_equal(ours, theirs));
        check_written(json_incref(ours), ways[i], wanted);
        free(wanted);
    }
    json_decref(ours);
    json_decref(theirs);
    free(exact);
    return is_taken;
}

TEST(changed_texts_are_read_and_written_as_jansson_does)
{
    static const char *const seeds[] = {
        "{\"b\":[0,-0,-12,1.5e+3,2E-2,true,false,null],\"a\":{\"\":{},"
        "\"\\u0061\":[],\"aa\":1,\"\xc3\xa9\":2}, \"ab\" : [ ]}\r\n",
        "[9223372036854775807,-9223372036854775808,1.7e308,1e-400]",
        "\"\\ud83d\\uDE00\\u00e9\\u20AC\\u001f\\u0080\\u0800\\udbff\\udfff\"",
        "[\"\\\"\\\\\\/\\b\\f\\n\\r\\t\",{\"\\u0001\":\"\\u0000\"}]",
        "[\"twenty bytes of text\xe2\x82\xac\xf0\x9f\x98\x80 and twenty "
        "more.\"]",
        "-1.0"};
    static const char bytes[] = "\"\\/{}[],:.-+eE0189abcdfu \t\n\f\x1f\x7f\x80"
                                "\xa0\xbf\xc0\xc3\xe0\xed\xf0\xf4\xff";
    const int n_seeds = sizeof(seeds) / sizeof(*seeds), rounds = 120000;
    int n_taken = 0;
    srand(1);
    for (int i = 0; i < rounds; i++) {
        char text[200];
        snprintf(text, sizeof(text), "%s", seeds[i % n_seeds]);
        for (int k = rand() % 3; k > 0; k--) {
            char *at = text + (size_t)rand() % strlen(text);
            int how = rand() % 3;
            memmove(at + (how == 1), at + (how == 2), strlen(at) + (how != 2));
            if (how != 2)
                *at = bytes[(size_t)rand() % (sizeof(bytes) - 1)];
        }
        size_t len = strlen(text);
        n_taken +=
            assert_as_jansson(text, rand() % 8 ? len : (size_t)rand() % len,
                              read_flags[rand() % 3]);
    }
    assert_in_range(n_taken, rounds / 5, rounds * 4 / 5);
}

TEST(each_byte_is_checked_at_each_place_of_a_string)
{
    for (size_t at = 1; at < 20; at++)
        for (int c = 0; c < 256; c++) {
            char text[] = "\"nineteen plain bytes\"";
            text[at] = (char)c;
            assert_as_jansson(text, sizeof(text) - 1, JSON_DECODE_ANY);
        }
}

TEST(the_depth_has_the_bound_of_jansson)
{
    static char text[2 * 2049 + 1];
    for (size_t n = 2047; n <= 2049; n++)
        for (size_t inner = 0; inner < 2; inner++) {
            memset(text, '[', n);
            text[n] = '1';
            memset(text + n + inner, ']', n);
            assert_int_equal(assert_as_jansson(text, 2 * n + inner, 0),
                             n + inner <= 2048);
        }
}

TEST(a_nul_behind_a_number_is_refused)
{
    char text[JSON_FAULT_LEN];
    json_error_t why;
    assert_null(json_read("[\n1\0]", 5, 0, &why));
    json_fault_write(text, &why);
    assert_string_equal(text, "is not JSON: unexpected NUL (line 2, column 2)");
}

TEST(a_string_that_is_not_utf8_is_not_written)
{
    json_t *v = json_string_nocheck("a\xc3");
    assert_null(json_write(v, JSON_ENCODE_ANY));
    json_decref(v);
}

TEST(brackets_in_strings_do_not_count_as_levels)
{
    static const struct {
        const char *json;
        int depth;
    } rows[] = {{"[\"[[{\"]", 1},       {"[\"\\\"[[\",[]]", 2},
                {"[\"\\\\\",[{}]]", 3}, {"[\"]]\",[[]]]", 3},
                {"[\"[[", 1},           {"[\"", 1}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const char *json = rows[i].json;
        assert_true(json_text_is_deeper(json, strlen(json), rows[i].depth - 1));
        assert_false(json_text_is_deeper(json, strlen(json), rows[i].depth));
    }
}

int main(void)
{
    setlocale(LC_ALL, ""); /* whose decimal point may be another */
    return TESTS_RUN(NO_FIXTURES);
}
