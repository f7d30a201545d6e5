/* SPDX-License-Identifier: MIT */
/* The problems that packages report. */
#include "rules.h"

static int is_problem(const char *text)
{
    return strstr(ASK("fleet_list", "notices", ""), text) != NULL;
}

TEST(test_a_notice_is_a_problem_while_it_is_raised_and_not_covered)
{
    EXPECT("1", "fleet_notice", "cover", "outbox", "my shop", "1000");
    EXPECT("1", "fleet_notice", "raise", "outbox", "my shop", "0", "");
    EXPECT("1", "fleet_notice", "raise", "celery", "mail", "1000", "it waits");
    assert_false(is_problem("my shop"));
    assert_true(is_problem("celery mail it waits"));
    rules_now += 1000;
    assert_true(is_problem("outbox my shop"));
    assert_false(is_problem("mail"));
    EXPECT("1", "fleet_notice", "forget", "outbox");
    assert_false(is_problem("my shop"));
}

TEST(test_only_notices_that_are_over_make_room)
{
    for (int i = 0; i < 200; i++) {
        char name[16];
        snprintf(name, sizeof(name), "db%d", i);
        EXPECT("1", "fleet_notice", "raise", "outbox", name, i ? "0" : "5", "");
    }
    EXPECT("0", "fleet_notice", "raise", "outbox", "new", "0", "");
    rules_now += 5;
    EXPECT("1", "fleet_notice", "raise", "outbox", "new", "0", "");
    EXPECT("200", "fleet_notice", "forget", "outbox");
}

RULES_MAIN()
