/* SPDX-License-Identifier: MIT */
/* What the tests of workflows share. The workflow is the task a, of the function
 * f, and runs on w1. */
#ifndef STINT_TESTS_FLOW_H
#define STINT_TESTS_FLOW_H

#include "rules.h"

#define JOURNAL "{stint:main}:journal:a"

/* Makes a reply easy to read: a time becomes +MS since RULES_START, and the
 * caller's word and the blanks at the end are left out. */
static inline const char *flow_plain(const char *reply)
{
    char out[4096];
    size_t n = 0;
    while (*reply != '\0' && n < sizeof(out) - 32) {
        size_t digits = strspn(reply, "0123456789");
        if (strncmp(reply, "main/a@", 7) == 0) {
            break;
        } else if (digits == 12 || digits == 13) {
            long long ms = strtoll(reply, NULL, 10) - RULES_START;
            n += (size_t)snprintf(out + n, 32, "%+lld", ms);
            reply += digits;
        } else {
            out[n++] = *reply++;
        }
    }
    while (n > 0 && out[n - 1] == ' ')
        n--;
    return rules_text("%.*s", (int)n, out);
}

/* Calls a verb for the current run of a, with a name, a detail and so on. */
#define STEP(verb, ...) ASK(verb, "a", rules_ticket("a"), __VA_ARGS__)
#define STEP_IS(head, verb, ...)                                               \
    assert_string_equal(flow_plain(STEP(verb, __VA_ARGS__)), "OK " head)
#define STEP_REFUSED(start, verb, ...)                                         \
    ASSERT_NO_WRITE(                                                           \
        EXPECT_START(start, verb, "a", rules_ticket("a"), __VA_ARGS__))
#define STEP_OK(verb, ...) assert_memory_equal(STEP(verb, __VA_ARGS__), "OK", 2)
#define DONE(name)         STEP_OK("complete_step", name, "0", "{}")

#define TAKES(ids) assert_string_equal(rules_assign("w1", 99, 0, "f"), ids)
#define ENDS(status)                                                           \
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"), status, "")
#define PAUSES()                                                               \
    EXPECT_START("OK", "report", "w1", "a", rules_ticket("a"),                 \
                 "CONTINUED !flow0 @f", "0:")
#define FIELD_IS(name, text) assert_string_equal(rules_field("a", name), text)
#define STATUS_IS(id, text)  assert_string_equal(rules_status(id), text)
#define DUE_IN(ms) assert_int_equal(rules_number("a", "next"), rules_now + (ms))

/* The first page of a's steps, as a client sees it. */
#define JOURNAL_IS(text)                                                       \
    assert_string_equal(flow_plain(ASK("load_steps", "a", "-", "0")),          \
                        "O"                                                    \
                        "K" text)

/* Calls a verb without the check by fsck, which takes most of a test's time. */
#define UNCHECKED(verb, ...)                                                   \
    rules_raw(verb,                                                            \
              (int)(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)),   \
              (const char *const[]){__VA_ARGS__})

/* Queues a with these rules, and starts it without moving the clock. */
static inline void flow_start(const char *rules)
{
    rules_queue("a", rules);
    TAKES("a");
}

/* Opens a call of a, and returns the rule for the tasks that it calls. The text
 * stays until the next call of this function. */
static inline const char *flow_call(const char *name)
{
    static char rule[128];
    const char *word = strrchr(STEP("open_call", name, "", "{}"), ' ');
    assert_non_null(strstr(word, "main/a@"));
    snprintf(rule, sizeof(rule), "caller=%s", word + 1);
    return rule;
}

/* Queues a task of the function g in a group, where w1 then has a lease. */
static inline void flow_queue(const char *group, const char *id,
                              const char *rules)
{
    rules_group = group;
    UNCHECKED("heartbeat", "w1", "1000000000000", "0");
    rules_queue_at(id, "g", "+0", "", rules);
    rules_group = "main";
}

/* Runs the only due task of the function g in a group. */
static inline void flow_run(const char *group, const char *id,
                            const char *status)
{
    rules_group = group;
    UNCHECKED("heartbeat", "w1", "1000000000000", "0");
    assert_string_equal(rules_assign("w1", 1, 0, "g"), id);
    EXPECT_START("OK", "report", "w1", id, rules_ticket(id), status, "");
    rules_group = "main";
}

/* Delivers the oldest message of a group twice. Returns 0 if there is none. */
static inline int flow_deliver(const char *from)
{
    char kind[16], to[16], id[64], sender[64], word[64];
    rules_group = from;
    const char *message = UNCHECKED("messages", "1");
    int has_one = sscanf(message, "%15s %15s %63s %63s %63s", kind, to, id,
                         sender, word) == 5;
    if (has_one) {
        UNCHECKED("messages", "0", message);
        rules_group = strcmp(to, "main") == 0 ? "main" : "other";
        assert_string_equal(UNCHECKED("deliver", kind, id, sender, word), "1");
        EXPECT("1", "deliver", kind, id, sender, word);
    }
    rules_group = "main";
    return has_one;
}

static inline void flow_deliver_all(void)
{
    while (flow_deliver("main") || flow_deliver("other"))
        continue;
}

/* Queues a member of a batch, or a task that waits for one. */
static inline void batch_queue(const char *group, const char *id,
                               const char *rule, const char *json)
{
    const char *head = rules_text("0%s", ASK("join_batch", group, "0", rule));
    rules_group = group;
    UNCHECKED("heartbeat", "w1", "1000000000000", "0");
    EXPECT("", "queue_task", head, id, "g", "+0", "", rule, json);
    flow_deliver_all();
}

static inline const char *flow_status(const char *group, const char *id)
{
    rules_group = group;
    const char *status = rules_status(id);
    rules_group = "main";
    return status;
}

/* Moves the clock, and renews the lease of w1. */
static inline void flow_wait(int64_t ms)
{
    rules_now += ms;
    UNCHECKED("heartbeat", "w1", "1000000000000", "0");
}

#endif
