/* SPDX-License-Identifier: MIT */
#include "rules.h"

#define G "{stint:main}"

static void queue_from(const char *id, const char *module)
{
    EXPECT("", "queue_task", "0", id, "f", "+0", "", "",
           rules_text("{\"args\":[{\"module\":\"x\"}],\"module\":\"%s\"}",
                      module));
}

static void two_services(void)
{
    EXPECT("", "offer_modules", "w1", "f=shop g=common");
    EXPECT("", "offer_modules", "w2", "f=billing g=common");
}

TEST(test_the_name_decides_among_equal_modules)
{
    EXPECT("", "offer_modules", "w1", "f=new");
    EXPECT("", "offer_modules", "w2", "f=new g=other");
    ASSERT_NO_WRITE(EXPECT("", "offer_modules", "w1", "f=new"));
    REDIS("0", "EXISTS " G ":namesakes");
    queue_from("a", "old");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a");
}

TEST(test_each_module_gets_its_own_tasks)
{
    queue_from("a", "shop"); /* before the workers have named theirs */
    queue_from("b", "billing");
    two_services();
    queue_from("c", "shop");
    rules_queue("d", "");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a c d");
    REDIS("w", "ZRANGE " G ":signal:w2 0 -1");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "b");
}

TEST(test_no_task_is_handed_to_another_module)
{
    two_services();
    EXPECT("", "offer", "w1", "-7", "f");
    queue_from("b", "billing");
    assert_string_equal(rules_status("b"), "QUEUED");
}

static void park_for(const char *module)
{
    two_services();
    queue_from("a", module);
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "");
}

TEST(test_a_third_module_waits_until_one_is_left)
{
    park_for("mail");
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "");
    EXPECT("", "offer_modules", "w2", "f=shop g=common"); /* a reload */
    REDIS("1", "HLEN " G ":lineups");
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "a");
}

TEST(test_a_lost_module_strands_no_task)
{
    park_for("billing");
    ASK("recover", "100", "0", "w2");
    REDIS("0", "EXISTS " G ":namesakes");
    assert_string_equal(rules_assign("w1", 9, 0, "f"), "a");
}

TEST(test_among_many_levels)
{
    rules_is_quick = 1;
    for (int i = 0; i < 70; i++) {
        rules_queue_at(rules_text("t%d", i), rules_text("unknown%d", i), "+0",
                       "", "");
        rules_assign("w1", 9, 0, "f");
    }
    rules_is_quick = 0;
    park_for("billing");
    assert_string_equal(rules_assign("w2", 9, 0, "f"), "a");
}

TEST(test_it_needs_a_lease)
{
    ASSERT_NO_WRITE(EXPECT_START("-LEASE", "offer_modules", "w9", "f=shop"));
}

RULES_MAIN()
