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

RULES_MAIN()
