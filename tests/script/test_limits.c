/* SPDX-License-Identifier: MIT */
/* limits: what is set, and who waits. */
#include "rules.h"

TEST(test_counts)
{
    EXPECT("0", "limits", "0");
    EXPECT("OK", "set_limit", "api", "running", "2", "rate", "9", "per",
           "60000");
    for (int i = 0; i < 5; i++)
        rules_queue(rules_text("t%d", i), "limit=api");
    assert_string_equal(rules_assign("w1", 1, 0, "f"), "t0");
    EXPECT("0 api running=2 rate=9 per=60000 1 1 4 1", "limits", "0");
    EXPECT("0 api running=2 rate=9 per=60000 1 1 4 1", "limits", "0", "api");
    EXPECT("0 db  0 0 0 0", "limits", "0", "db"); /* nothing is set */
}

RULES_MAIN()
