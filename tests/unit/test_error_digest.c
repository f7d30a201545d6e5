/* SPDX-License-Identifier: MIT */
/* Which errors are the same. */
#include "../test.h"
#include "text/error_digest.h"

static int are_same(const char *a, const char *b)
{
    char x[ERROR_DIGEST_LEN + 1], y[ERROR_DIGEST_LEN + 1];
    error_digest(a, x);
    error_digest(b, y);
    return strcmp(x, y) == 0;
}

TEST(test_numbers_and_ids_do_not_count)
{
    assert_true(are_same("no answer after 1.5 s", "no answer after 30 s"));
    assert_true(are_same("10.0.0.1:5432 refused", "[::1]:6432 refused"));
    assert_true(are_same("order 7f3a-beef-11: late", "order ord_9Xk: late"));
    assert_true(are_same("at deadbeefcafe", "at 0x7ffe12"));
    assert_true(are_same("to <a.b@x.example>: no", "to <c@y.example>: no"));
    assert_true(are_same(NULL, "17"));
}

TEST(test_hosts_and_urls_do_not_count)
{
    assert_true(are_same("503 for url: https://hooks.acme.com/in?k=v",
                         "503 for url: http://globex/webhook"));
    assert_true(are_same("Pool(host='api.acme.io', port=443): Max retries",
                         "Pool(host='initech.co.uk', port=443): Max retries"));
    assert_true(are_same("ENOTFOUND acme.example.", "ENOTFOUND a.b-c.de."));
    assert_true(are_same("acme.com:443 said 503", "globex.net:443 said 503"));
    assert_false(are_same("https://a.com/x refused", "https://a.com/x reset"));
    assert_false(are_same("in mail.py", "in bill.py"));
    assert_false(are_same("no column user.id", "no column order.id"));
    assert_false(are_same("os.path.join", "os.path.split"));
    assert_false(are_same("at file:///app/a.js", "at file:///app/b.js"));
}

TEST(test_words_count)
{
    assert_false(are_same("connection refused", "connection reset"));
    assert_false(are_same("pg2.DataError", "pg2.OperationalError"));
    assert_false(are_same("KeyError: 'bad'", "KeyError: 'face'"));
    assert_false(are_same("\xe6\x97\xa5", "\xe6\x9c\xac"));
}

TEST(test_only_the_beginning_counts)
{
    char text[20001] = "";
    for (size_t i = 0; i + 1 < sizeof(text); i++)
        text[i] = "xyz "[i % 4];
    assert_true(are_same(text, text + 4000));
}

TEST_MAIN(NO_FIXTURES)
