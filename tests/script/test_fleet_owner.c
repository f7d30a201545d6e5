/* SPDX-License-Identifier: MIT */
/* Which set of an owner's schedules is in force, and where its schedules are. */
#include "rules.h"

/* Returns the reply without its token. */
static const char *begin(const char *digest, const char *release,
                         const char *flags, const char *places)
{
    const char *reply =
        ASK("fleet_owner", "begin", "shop", digest, release, flags, places);
    if (strncmp(reply, "OK ", 3) != 0)
        return reply;
    return rules_text("OK%s", reply + 3 + strcspn(reply + 3, " "));
}

TEST(test_a_place_is_known_until_it_is_reported_empty)
{
    assert_string_equal(begin("a", "", "", "x/main y/main"), "OK");
    assert_string_equal(begin("b", "", "", "x/other"), "OK x/main y/main");
    EXPECT("SUPERSEDED", "fleet_owner", "end", "shop", "1000000000000000.a",
           "x/other");
    EXPECT("OK", "fleet_owner", "end", "shop", "1000000000000001.b", "y/main");
    assert_string_equal(begin("c", "", "", "z/main"), "OK x/other x/main");
}

/* Returns the owners and their places, and the empty cursor. */
static const char *declared(void)
{
    const char *reply = ASK("fleet_list", "declared", "");
    return strstr(reply, "shop") != NULL ? strstr(reply, "shop") : "";
}

TEST(test_only_the_wanted_places_are_declared)
{
    begin("a", "", "", "x/main y/main");
    begin("b", "", "", "x/other z/main");
    assert_string_equal(declared(), ""); /* they may not be written yet */
    rules_now += 6000;
    assert_memory_equal(declared(), "shop x/other z/main ", 20);
    EXPECT("OK", "fleet_owner", "end", "shop", "1000000000000001.b", "y/main");
    assert_memory_equal(declared(), "shop x/other z/main ", 20);
    assert_null(strstr(declared(), "x/main"));
}

TEST(test_an_earlier_set_comes_back_only_on_purpose)
{
    begin("a", "", "", "x/main");
    begin("b", "", "", "x/main");
    ASSERT_NO_WRITE(
        assert_string_equal(begin("a", "", "", "x/main"), "SUPERSEDED"));
    assert_string_equal(begin("b", "", "", "x/main"), "OK");
    assert_string_equal(begin("a", "", "rollback", "x/main"), "OK");
    assert_string_equal(begin("b", "", "", "x/main"), "SUPERSEDED");
    assert_string_equal(begin("b", "v3", "", "x/main"), "OK");
    EXPECT("OK", "fleet_owner", "forget", "shop");
    assert_string_equal(begin("b", "v3", "", "x/main"), "OK");
    assert_string_equal(begin("a", "", "", "x/main"), "OK");
    assert_string_equal(begin("b", "v3", "", "x/main"), "SUPERSEDED");
}

TEST(test_a_caller_without_a_release_undoes_nothing)
{
    begin("a", "v1", "", "x/main");
    begin("b", "v2", "", "x/main");
    ASSERT_NO_WRITE(
        assert_string_equal(begin("a", "", "", "x/main"), "SUPERSEDED"));
    assert_string_equal(begin("b", "", "", "x/main"), "OK");
    assert_string_equal(begin("b", "v2", "", "x/main"), "OK");
    EXPECT("OK", "fleet_owner", "forget", "shop");
    assert_string_equal(begin("a", "", "", "x/main"), "OK");
    assert_string_equal(begin("b", "", "", "x/main"), "SUPERSEDED");
    assert_string_equal(begin("b", "v2", "", "x/main"), "SUPERSEDED");
}

TEST(test_an_empty_set_removes_nothing_by_mistake)
{
    assert_string_equal(begin("0", "", "", ""), "OK");
    begin("a", "", "", "x/main");
    assert_string_equal(begin("0", "", "empty", ""), "SUPERSEDED");
    ASSERT_NO_WRITE(
        assert_non_null(strstr(begin("0", "v2", "", ""), "-INVALID")));
    ASSERT_NO_WRITE(
        assert_string_equal(begin("0", "v2", "dry", ""), "OK x/main"));
    assert_string_equal(begin("0", "v2", "empty", ""), "OK x/main");
    EXPECT_START("-INVALID", "fleet_owner", "begin", "", "a", "", "", "x/main");
    EXPECT("OK", "fleet_owner", "end", "shop", "1000000000000002.0", "x/main");
    EXPECT("OK", "fleet_owner", "forget", "shop");
    REDIS("0", "EXISTS {stint}:owners");
    EXPECT_START("-NOTFOUND", "fleet_owner", "forget", "shop");
}

/* Returns the verdict for a set that a worker declares. */
static const char *declare(const char *worker, const char *digest)
{
    const char *reply =
        ASK("fleet_owner", "begin", "shop", digest, "", "", "x/main", worker);
    return rules_text("%.*s", (int)strcspn(reply, " "), reply);
}

/* Returns 1 if the worker is told to declare again, and confirms that. */
static int beat(const char *worker, const char *lease)
{
    ASK("fleet_heartbeat", worker, "{}", lease);
    return strstr(ASK_ALL("fleet_heartbeat", worker, "{}", lease), "declare") &&
           ASK("fleet_heartbeat", worker, "{}",
               rules_text("%s 9000000000000000", lease));
}

TEST(test_the_newest_set_of_live_workers_is_in_force)
{
    assert_string_equal(declare("old", "a"), "OK");
    assert_string_equal(declare("new", "b"), "OK");
    assert_string_equal(declare("old", "a"), "SUPERSEDED");
    assert_false(beat("new", "9000") || beat("old", "9000"));
    rules_now += 8000;
    assert_false(beat("new", "9000") || beat("old", "9000"));
    rules_now += 8000;
    assert_false(beat("old", "9000"));
    rules_now += 8000; /* the lease of "new" has ended */
    assert_true(beat("old", "9000"));
    assert_false(beat("old", "9000"));
    assert_string_equal(declare("old", "a"), "OK");
    assert_string_equal(declare("old", "a"), "OK");
    assert_true(beat("new", "9000")); /* it was only cut off */
    assert_string_equal(declare("new", "b"), "OK");
    assert_false(beat("old", "9000") || beat("new", "0"));
    assert_true(beat("old", "9000"));
    assert_string_equal(declare("another", "a"), "OK");
}

TEST(test_a_worker_whose_code_goes_back_does_not_hold_its_later_set)
{
    declare("w", "a");
    declare("w", "b");
    assert_string_equal(declare("w", "a"), "OK");
}

TEST(test_a_worker_replaces_a_set_that_no_worker_declares)
{
    declare("old", "a");
    beat("old", "0");
    REDIS("0", "EXISTS {stint}:declares:old");
    assert_string_equal(begin("b", "", "", "y/main"), "OK x/main");
    assert_string_equal(begin("a", "", "", "x/main"), "SUPERSEDED");
    assert_string_equal(declare("again", "a"), "OK");

    assert_false(beat("again", "9000"));
    rules_now += 100000; /* the worker is cut off */
    assert_string_equal(begin("c", "", "", "y/main"), "OK x/main");
    assert_true(beat("again", "9000"));
}

TEST(test_only_a_worker_removes_what_a_live_worker_declares)
{
    declare("w", "a");
    assert_string_equal(begin("b", "", "", "y/main"), "OK");
    assert_string_equal(begin("c", "", "rollback", "z/main"), "OK y/main");
    EXPECT("OK", "fleet_owner", "end", "shop", "1000000000000000.a", "y/main");
    assert_string_equal(begin("d", "", "empty", ""), "OK z/main");
    ASSERT_NO_WRITE(
        assert_string_equal(begin("e", "", "", "x/other"), "SUPERSEDED"));
    assert_false(beat("w", "9000"));
    assert_string_equal(
        ASK("fleet_owner", "begin", "shop", "b", "", "", "y/main", "new"),
        "OK 1000000000000001.b x/main z/main");
    assert_string_equal(begin("a", "", "", "x/main"), "SUPERSEDED");
}

/* Returns the reply, without its token, to a worker that lists from modules. */
static const char *from(const char *modules, const char *digest,
                        const char *places)
{
    const char *reply =
        ASK("fleet_owner", "begin", "shop", digest, "",
            rules_text("from=%s", modules), places, rules_text("w%s", digest));
    if (strncmp(reply, "OK ", 3) != 0)
        return reply;
    return rules_text("OK%s", reply + 3 + strcspn(reply + 3, " "));
}

TEST(test_an_import_removes_nothing_while_no_worker_lives)
{
    from("app", "a", "x/main y/main");
    rules_now += 100000;
    assert_string_equal(begin("b", "", "from=app", "x/main z/main"), "OK");
    assert_string_equal(begin("c", "", "from=app", "x/main"), "OK");
    assert_string_equal(from("app", "a", "x/main y/main"), "OK z/main");
    rules_now += 100000;
    EXPECT("OK", "fleet_owner", "forget", "shop");
    assert_string_equal(begin("c", "", "from=app", "x/main"),
                        "OK y/main z/main");
}

TEST(test_workers_of_different_modules_keep_each_others_schedules)
{
    from("backups", "a", "x/main");
    from("backups", "b", "x/main y/main");
    assert_string_equal(from("reports", "c", "z/main"), "OK");
    assert_string_equal(begin("c", "", "from=reports", "z/main"), "OK");
    assert_string_equal(from("backups", "b", "x/main y/main"), "OK");
    assert_false(beat("wb", "9000") || beat("wc", "9000"));
    assert_string_equal(from("backups", "a", "x/main"), "OK y/main");
    rules_now += 100000; /* all are gone */
    assert_string_equal(from("reports", "d", "w/main"), "OK z/main y/main");
    assert_string_equal(from("reports", "0", ""), "EMPTY");
    assert_string_equal(from("reports,backups", "e", "w/main"),
                        "OK x/main z/main y/main");
}

TEST(test_an_old_worker_undoes_nothing_after_the_call_has_moved)
{
    from("before", "a", "x/main");
    assert_string_equal(from("after", "b", "x/other y/main"), "OK x/main");
    assert_string_equal(from("before", "a", "x/main"), "SUPERSEDED");
}

TEST(test_workers_that_share_the_calling_module_keep_each_others_schedules)
{
    from("app;backups,app", "a", "c/main x/main");
    assert_string_equal(from("app;reports,app", "b", "c/main z/main"), "OK");
    assert_string_equal(from("app;backups,app", "a", "c/main x/main"), "OK");
    assert_string_equal(from("app;app", "0", "c/main"), "OK");
    assert_string_equal(from("app;app,backups", "d", "c/main y/main"),
                        "OK x/main");
    assert_string_equal(from("app;app", "0", "c/main"), "SUPERSEDED");
    assert_string_equal(from("app;reports,app", "e", "c/main w/main"),
                        "OK z/main x/main");
}

TEST(test_a_rollback_beside_another_kind_removes_only_its_own)
{
    from("app;backups", "a", "c/main");
    from("app;backups", "b", "c/main x/main");
    from("app;reports", "c", "c/main z/main");
    assert_string_equal(from("app;backups", "a", "c/main"), "OK x/main");
    assert_string_equal(from("app;backups", "d", "y/main"), "OK x/main");
}

RULES_MAIN()
