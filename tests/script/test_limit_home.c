/* SPDX-License-Identifier: MIT */
/* limit_home and fleet_limit_home: a declared limit belongs to one group. */
#include "rules.h"

#define TAKES(ids) assert_string_equal(take(), ids)

/* As a worker does, it asks again after lines were only moved. */
static const char *take(void)
{
    const char *ids = "";
    for (int i = 0; i < 3 && *ids == '\0'; i++)
        ids = rules_assign("w1", 9, 0, "f");
    return ids;
}

static int must_ask(void)
{
    return strstr(ASK("heartbeat", "w1", "30000", "0", "waits"), "home") !=
           NULL;
}

TEST(test_the_first_group_that_asks_is_the_home)
{
    EXPECT("llm chat", "fleet_limit_home", "llm", "chat");
    EXPECT("llm chat", "fleet_limit_home", "llm", "bulk");
    EXPECT("a/b c bulk", "fleet_limit_home", "a/b c", "bulk");
    EXPECT("bulk", "fleet_list", "home", "a/b c");
    ASSERT_NO_WRITE(EXPECT("", "fleet_list", "home", "other"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "fleet_limit_home", "x", "a,b"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "limit_home", "x", "a,,b"));
    ASSERT_NO_WRITE(EXPECT_START("-INVALID", "declare_limits", "w0 0", "x",
                                 "group a/b running 1"));
}

TEST(test_a_task_claims_a_limit_and_a_declaration_does_not)
{
    ASK("declare_limits", "w0 0", "llm", "group * running 1");
    assert_false(must_ask());
    rules_queue("a", "limit=llm/acme");
    rules_queue("b", "limit=llm/acme");
    TAKES("");
    REDIS("1", "EXISTS {stint:main}:signal:w1");
    assert_true(must_ask());
    EXPECT("llm ", "limit_home");
    ASK("set_limit", "llm", "weight", "2");
    EXPECT("llm main OK", "limit_home", "llm", "main");
    assert_false(must_ask());
    TAKES("a");
    ASSERT_NO_WRITE(ASK("declare_limits", "w0 0", "llm", "group * running 1"));
    REDIS("running=1 weight=2", "HGET {stint:main}:limits llm");
    ASK("declare_limits", "w0 0", "llm", "group * running 2");
    TAKES("b");
    EXPECT("0", "limits", "homes");
}

TEST(test_a_task_of_another_group_waits_until_the_code_names_its_group)
{
    ASK("declare_limits", "w0 0", "llm", "group * running 1");
    EXPECT("0", "limits", "homes", "other");
    EXPECT("0 llm  1", "limits", "homes", "llm");
    rules_queue("a", "limit=llm");
    TAKES("");
    EXPECT("llm chat AWAY", "limit_home", "llm", "chat");
    EXPECT("0 llm chat 1", "limits", "homes", "llm");
    ASK("set_limit", "llm", "paused", "1");
    ASK("set_limit", "llm", "paused", "0");
    ASK("declare_limits", "w0 0", "llm", "group * running 2");
    TAKES("");
    assert_false(must_ask());
    EXPECT("0 llm chat 1", "limits", "homes");
    EXPECT("0 llm running=2 0 0 1 0", "limits", "0");
    ASK("declare_limits", "w0 0", "llm", "group chat,main running 2");
    TAKES("a");
    EXPECT("0", "limits", "homes");
}

TEST(test_named_groups_need_no_claim)
{
    ASK("declare_limits", "w0 0", "llm", "group main running 9");
    rules_queue("a", "limit=llm");
    TAKES("a");
    assert_false(must_ask());
    ASK("declare_limits", "w0 0", "llm", "group mainly,chat running 9");
    rules_queue("b", "limit=llm");
    TAKES("");
    EXPECT("llm mainly,chat", "limit_home");
    EXPECT("llm mainly,chat AWAY", "limit_home", "llm", "mainly,chat");
    ASK("set_limit", "llm", "running", "3"); /* An operator means it. */
    TAKES("b");
    EXPECT("0 llm mainly,chat 0", "limits", "homes", "llm");
}

TEST(test_a_group_keeps_a_limit_that_0_4_0_has_stored)
{
    REDIS("1", "HSET {stint:main}:declared_limits llm running=1");
    ASK("set_limit", "llm", "running", "5");
    ASK("declare_limits", "w0 0", "llm", "group * running 1");
    assert_false(must_ask());
    rules_queue("a", "limit=llm");
    rules_queue("b", "limit=llm");
    TAKES("a b");
    assert_true(must_ask());
    EXPECT("llm chat OK", "limit_home", "llm", "chat");
    EXPECT("0 llm chat 0", "limits", "homes");
    ASSERT_NO_WRITE(ASK("declare_limits", "w0 0", "llm", "group * running 1"));
    rules_queue("c", "limit=llm");
    TAKES("c");
    assert_false(must_ask());
}

TEST(test_a_held_key_is_listed)
{
    ASK("set_limit", "api", "running", "2");
    ASK("set_limit", "api/acme", "hold", "500");
    EXPECT("0 api/acme held=500 0 0 0 0 api running=2 0 0 0 0", "limits", "0");
    rules_now += 500;
    EXPECT("0 api running=2 0 0 0 0", "limits", "0");
}

RULES_MAIN()
