/* SPDX-License-Identifier: MIT */
/* The entries that the C library writes into the audit log. */
#include "handle.h"

static struct stint_err err;

static void queue(const char *json)
{
    size_t n, bad;
    stint_task *t = stint_task_from_json(json, strlen(json), NULL, &err);
    assert_int_equal(stint_queue_tasks(s, &t, 1, &n, &bad, NULL, NULL, &err),
                     0);
    stint_task_free(t);
}

/* Puts the entry's path and details before those in `arg`. */
static int entry_note(const char *entry, int64_t at_us, void *arg)
{
    char later[2000];
    const char *from = strstr(entry, "\"method\":\"C\",\"path\":");
    assert_non_null(from);
    from += strlen("\"method\":\"C\",\"path\":");
    snprintf(later, sizeof(later), "%s", (char *)arg);
    snprintf(arg, sizeof(later), "%.*s\n%.1800s",
             (int)(strstr(from, ",\"status\":200") - from), from, later);
    (void)at_us;
    return 0;
}

#define ENTRY(path, action, more)                                              \
    "\"" path "\",\"details\":{\"action\":\"" action "\"" more "}\n"

TEST(test_each_change_has_one_entry)
{
    struct stint_limit_options limit = STINT_LIMIT_OPTIONS_INIT;
    struct stint_search_options filter = STINT_SEARCH_OPTIONS_INIT;
    struct stint_act_options stop = STINT_ACT_OPTIONS_INIT;
    char log[2000] = "", *cursor;
    limit.rate = 5;
    limit.per_s = 1.5;
    filter.tag = "x";
    stop.action = "stop";
    stop.filter = &filter;
    queue("{\"function\":\"f\",\"id\":\"a\",\"batch\":\"b\"}");
    queue("{\"function\":\"f\",\"id\":\"c\",\"tags\":[\"x\"]}");
    assert_int_equal(stint_change_batch(s, "b", "close", &err), 0);
    assert_int_equal(stint_pause_group(s, "main", &err), 0);
    assert_int_equal(stint_pause_group(s, "unused", NULL), -1);
    assert_int_equal(stint_set_retention(s, "main", 60, &err), 0);
    assert_int_equal(stint_set_limit(s, "main", "l", &limit, &err), 0);
    assert_int_equal(stint_pause_limit(s, "main", "l", &err), 0);
    assert_int_equal(stint_signal_task(s, NULL, "a", "7", NULL, &err),
                     STINT_SIGNAL_KEPT);
    for (int i = 1; i >= 0; i--)
        assert_int_equal(
            stint_edit_task(s, NULL, "c", "{\"priority\":1}", NULL, &err), i);
    assert_int_equal(stint_disable_task(s, NULL, "c", &err), 0);
    assert_int_equal(stint_act(s, &stop, NULL, &cursor, &err), 0);
    assert_null(cursor);
    assert_int_equal(stint_change_batch(s, "b", "delete", &err), 0);
    assert_int_equal(stint_audit(s, 0, entry_note, log, &err), 0);
    /* clang-format off */
    assert_string_equal(log,
        ENTRY("/groups/main", "pause", "")
        ENTRY("/groups/main", "retention", ",\"seconds\":60")
        ENTRY("/limits/l", "change", ",\"rate\":5,\"per\":1.5")
        ENTRY("/limits/l", "pause", "")
        ENTRY("/tasks/a", "signal", "")
        ENTRY("/tasks/c", "edit", "")
        ENTRY("/tasks/c", "disable", "")
        ENTRY("/tasks", "stop", ",\"filter\":{\"tag\":\"x\"}")
        ENTRY("/batches/b", "delete", ""));
    /* clang-format on */
}

TEST_MAIN(.up = handle_up, .down = handle_down, .before = handle_clean)
