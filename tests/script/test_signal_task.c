/* SPDX-License-Identifier: MIT */
/* signal_task: each signal ends one wait, whenever it comes. */
#include "rules.h"

#define TAKES(ids)  assert_string_equal(rules_assign("w1", 9, 0, "f"), ids)
#define GETS(words) EXPECT("OK " words, "load_state", "a", rules_ticket("a"))
#define ENDS(status, payload)                                                  \
    EXPECT("OK", "report", "w1", "a", rules_ticket("a"), status, payload)
#define WAITS() ENDS("CONTINUED !signal500", "1:s")

TEST(test_from_every_state)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], "");
        EXPECT(i < 3 ? "KEPT" : rules_text("-STATE it is %s", rules_states[i]),
               "signal_task", "a", "k", "x");
    }
    EXPECT_START("-NOTFOUND", "signal_task", "b", "k", "x");
    rules_queue_at("b", "f", "+5", "", "cast=1");
    EXPECT_START("-STATE a broadcast", "signal_task", "b", "k", "x");
}

TEST(test_wakes_once)
{
    rules_bring("a", "RUNNING", "retry=1 delay=0 level=3");
    WAITS();
    TAKES("");
    EXPECT("WOKEN", "signal_task", "a", "k", "yes");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "signal_task", "a", "k", "yes"));
    TAKES("a");
    ENDS("FAILED", "");
    TAKES("a");
    GETS("s yes");
    ENDS("COMPLETED", "");
    ASSERT_NO_WRITE(EXPECT("AGAIN", "signal_task", "a", "k", "yes"));
}

TEST(test_early_ones_in_order_then_the_deadline)
{
    rules_queue("a", "");
    EXPECT("KEPT", "signal_task", "a", "1", "one");
    TAKES("a");
    GETS(" ");
    ENDS("CONTINUED !5", "0:");
    EXPECT("KEPT", "signal_task", "a", "2", "two");
    TAKES("");
    rules_now += 5;
    TAKES("a");
    WAITS();
    TAKES("a");
    GETS("s one");
    WAITS();
    TAKES("a");
    GETS("s two");
    WAITS();
    TAKES("");
    rules_now += 500;
    TAKES("a");
    EXPECT("KEPT", "signal_task", "a", "3", "late");
    GETS("s ");
}

TEST(test_disabled_stays_so)
{
    rules_bring("a", "RUNNING", "");
    WAITS();
    EXPECT("OK", "disable_task", "a");
    EXPECT("WOKEN", "signal_task", "a", "k", "yes");
    TAKES("");
    EXPECT("OK", "enable_task", "a");
    TAKES("a");
    GETS("s yes");
}

TEST(test_at_most_100_are_kept)
{
    rules_is_quick = 1;
    rules_queue("a", "");
    for (int i = 0; i < 100; i++)
        EXPECT("KEPT", "signal_task", "a", rules_text("%d", i), "x");
    ASSERT_NO_WRITE(
        EXPECT_START("-STATE it keeps 100", "signal_task", "a", "k", "x"));
    EXPECT("AGAIN", "signal_task", "a", "0", "x");
}

#define SEALED "{\"sealed\":\"7.AAAA\"}"

TEST(test_an_encrypted_task_takes_no_plain_signal)
{
    EXPECT("", "queue_task", "0", "a", "f", "+0", "", "seal=7", SEALED);
    ASSERT_NO_WRITE(
        EXPECT_START("-STATE it is encrypted", "signal_task", "a", "k", "x"));
    EXPECT("KEPT", "signal_task", "a", "k", SEALED);
}

TEST(test_a_plain_task_waits_for_the_key_of_its_state_or_signal)
{
    for (int i = 0; i < 3; i++) {
        rules_clean(NULL);
        rules_bring("a", "RUNNING", "");
        if (i == 0)
            EXPECT("OK", "save_state", "a", rules_ticket("a"), "1", SEALED);
        ENDS("CONTINUED !0", i == 1 ? "19:" SEALED : "0:");
        assert_string_equal(rules_assign("w1", 9, 0, "g"), ""); /* parks it */
        EXPECT("KEPT", "signal_task", "a", "k", i == 2 ? SEALED : "x");
        TAKES("");
        assert_non_null(
            strstr(ASK("assign", "w1", "t", "1", "0", "f", "f@7"), "RUNNING"));
    }
}

/* Nor for those behind it, while it keeps their slot. */
TEST(test_who_drains_does_not_wait_for_a_signal)
{
    for (int n = 1; n <= 2; n++) {
        rules_clean(NULL);
        REDIS("1", "HSET {stint:main}:limits one running=1");
        rules_bring("a", "RUNNING", n == 2 ? "limit=one" : "");
        if (n == 2)
            rules_queue("b", "limit=one");
        WAITS();
        EXPECT("MOVES ", "awaited", "", "a", "b");
        assert_string_equal(strrchr(ASK("stats", "dormant"), ' '), " 0");
        rules_now += 500;
        TAKES("a");
        ENDS("CONTINUED !signal315576000000", "0:");
        TAKES("");
        EXPECT("STANDS ", "awaited", "", "a", "b");
        assert_string_equal(strrchr(ASK("stats", "dormant"), ' '),
                            rules_text(" %d", n));
        EXPECT("WOKEN", "signal_task", "a", "k", "x");
        EXPECT("MOVES ", "awaited", "", n == 2 ? "b" : "a");
    }
}

/* It is stopped while it waits, or just before. */
TEST(test_a_requeued_task_goes_on_waiting)
{
    for (int i = 0; i < 2; i++) {
        rules_clean(NULL);
        rules_bring("a", "RUNNING", "");
        if (i == 0)
            EXPECT("STOPPING", "stop_task", "a");
        WAITS();
        if (i == 1)
            EXPECT("STOPPED", "stop_task", "a");
        EXPECT("OK", "requeue_task", "a", "0");
        TAKES("");
        EXPECT("WOKEN", "signal_task", "a", "k", "yes");
        TAKES("a");
        GETS("s yes");
    }
    WAITS();
    EXPECT("STOPPED", "stop_task", "a");
    EXPECT("OK", "requeue_task", "a", "1");
    TAKES("a");
    GETS(" ");
}

TEST(test_a_task_that_is_woken_needs_the_key_of_the_signal)
{
    rules_queue("a", "seal=7");
    assert_string_equal(rules_assign("w1", 9, 0, "f f@7"), "a");
    WAITS();
    EXPECT("WOKEN", "signal_task", "a", "k", "{\"sealed\":\"8.x\"}");
    assert_string_equal(rules_assign("w1", 9, 0, "f f@7"), "");
    assert_string_equal(rules_assign("w1", 9, 0, "f f@7 f@8"), "a");
}

TEST(test_encrypted_json_is_recognized_however_it_is_spelt)
{
    static const struct {
        const char *json;
        int is_encrypted;
    } rows[] = {
        {"{\"sealed\":\"7.AAAA\"}", 1},
        {"{ \"sealed\" : \"7.AAAA\" }", 1},
        {"{\n\t\"sealed\": \"7.AAAA\"\n}", 1},
        {"{\"vars\":{\"sealed\":\"7.AAAA\"}}", 0},
        {"{\"signal\":\"{\\\"sealed\\\":\\\"7.AAAA\"}", 0},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        int is_encrypted = rows[i].is_encrypted;
        rules_clean(NULL);
        EXPECT("", "queue_task", "0", "a", "f", "+0", "", "", rows[i].json);
        EXPECT(is_encrypted
                   ? "-STATE it is encrypted: a signal needs STINT_KEY_FILE"
                   : "KEPT",
               "signal_task", "a", "plain", "{\"signal\":1}");
        EXPECT("KEPT", "signal_task", "a", "spelt", rows[i].json);
        assert_string_equal(rules_field("a", "seal"), is_encrypted ? "7" : "");
    }
}

TEST(test_the_record_names_the_oldest_key_of_the_signals)
{
    rules_queue("a", "");
    EXPECT("KEPT", "signal_task", "a", "k1", "{\"sealed\":\"10.x\"}");
    EXPECT("KEPT", "signal_task", "a", "k2", "{\"sealed\":\"9.x\"}");
    EXPECT("KEPT", "signal_task", "a", "k3", "{\"sealed\":\"11.x\"}");
    assert_string_equal(rules_field("a", "sigkey"), "9");
}

RULES_MAIN()
