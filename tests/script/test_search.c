/* SPDX-License-Identifier: MIT */
/* find_tasks: what Redis leaves out and what it does not, and that its cursor stays
 * where it is whatever is taken away. The library decides on the rest: see
 * library/test_find.c. */
#include <hiredis/hiredis.h>

#include "rules.h"

struct filter {
    const char *step, *states, *fn, *prefix, *from, *until, *scheduled;
    const char *error, *text;
};

/* Makes one call, and returns what it has told: a position, a count and rows.
 * Returns NULL if the call was refused. The caller frees *reply. */
static const redisReply *search(const struct filter *f, const char *cursor,
                                redisReply **reply)
{
    const char *all[][2] = {{"parts", "main"},
                            {"by_part", "1"},
                            {"errors", "1"},
                            {"cursor", cursor},
                            {"scan", f->step},
                            {"status", f->states},
                            {"function", f->fn},
                            {"id_prefix", f->prefix},
                            {"from", f->from},
                            {"until", f->until},
                            {"scheduled", f->scheduled},
                            {"error", f->error},
                            {"text", f->text}};
    const char *args[2 + sizeof(all) / sizeof(**all)] = {""};
    int n = 2;
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        if (all[i][1] != NULL) {
            args[n++] = all[i][0];
            args[n++] = all[i][1];
        }
    char count[12];
    snprintf(count, sizeof(count), "%d", n - 2);
    args[1] = count;
    *reply = rules_fcall("find_tasks", n, args);
    return (*reply)->type == REDIS_REPLY_ARRAY ? (*reply)->element[4] : NULL;
}

static int n_calls;       /* of the last walk */
static char outcome[100]; /* of the last task that it has found */

/* The ids it finds in the order in which it does, with blanks; each call from
 * where the last one was. between (may be NULL) is called with each id. */
static const char *walk(const struct filter *f, void (*between)(const char *))
{
    static char found[4096];
    char cursor[300] = "main,";
    size_t len = 0;
    found[0] = '\0';
    for (n_calls = 0; strcmp(cursor, "end") != 0; n_calls++) {
        redisReply *reply;
        const redisReply *told = search(f, cursor, &reply);
        assert_non_null(told);
        assert_true(n_calls < 1000);
        snprintf(cursor, sizeof(cursor), "%s", told->element[0]->str);
        for (size_t i = 2; i < told->elements; i++) {
            const char *id = told->element[i]->element[1]->str;
            snprintf(outcome, sizeof(outcome), "%s",
                     told->element[i]->element[5]->str);
            len += (size_t)snprintf(found + len, sizeof(found) - len, "%s%s",
                                    len > 0 ? " " : "", id);
            if (between != NULL)
                between(id);
        }
        freeReplyObject(reply);
    }
    return found;
}

#define FINDS(ids, ...)                                                        \
    assert_string_equal(walk(&(struct filter){__VA_ARGS__}, NULL), ids)

static void queue_json(const char *id, const char *json)
{
    EXPECT("", "queue_task", "0", id, "f", "+0", "", "", json);
}

TEST(test_waiting)
{
    rules_queue("p", "");
    rules_queue("high", "level=2");
    rules_queue("c1", "after=p");
    rules_queue("c2", "after=p level=2");
    rules_queue("held", "after=p disabled=1");
    rules_queue("off", "disabled=1");
    FINDS("high p c1 c2 held off", .states = "QUEUED");
}

TEST(test_every_status)
{
    for (int i = 0; i < RULES_STATES; i++) {
        rules_clean(NULL);
        rules_bring("a", rules_states[i], i % 2 ? "level=2" : "");
        const char *before = rules_digest();
        for (int k = 0; k < RULES_STATES; k++)
            FINDS(i == k ? "a" : "", .states = rules_states[k]);
        FINDS("a", .states = "QUEUED,ASSIGNED,RUNNING,COMPLETED,FAILED,TIMEOUT,"
                             "STOPPED,EXPIRED");
        FINDS("a", .fn = "f");
        FINDS("", .fn = "g");
        assert_string_equal(rules_digest(), before);
    }
}

TEST(test_order)
{
    rules_bring("ended1", "COMPLETED", "level=9");
    rules_now += 5;
    rules_bring("ended2", "FAILED", "level=9");
    rules_bring("runs", "RUNNING", "level=9");
    rules_bring("cast", "QUEUED", "cast=1");
    rules_queue("p", "level=-2");
    rules_queue("high", "level=7");
    rules_queue_at("later", "f", "+5000", "", "");
    rules_queue("a", "");
    rules_queue("held", "disabled=1");
    rules_queue("child", "after=p");
    const char *all = "runs high p a later child cast held ended2 ended1";
    FINDS(all, .step = "100");
    FINDS(all, .step = "1");
    FINDS(all, .step = "3");
}

TEST(test_scheduled_and_times)
{
    rules_queue("once", "period=5");
    rules_queue_at("r", "f", "+10", "", "repeats=0");
    rules_queue_at("c", "f", "+20", "", "repeats=0 cron=1");
    rules_queue_at("x", "f", "+30", "", "");
    FINDS("r c", .scheduled = "1");
    const char *t10 = rules_text("%lld", (long long)rules_now + 10);
    const char *t20 = rules_text("%lld", (long long)rules_now + 20);
    FINDS("r c", .from = t10, .until = t20);
    FINDS("r c x", .from = t10, .step = "1");
    FINDS("once r c", .until = t20, .step = "1");
    rules_clean(NULL);
    rules_bring("a", "COMPLETED", "level=9");
    const char *t0 = rules_text("%lld", (long long)rules_now);
    rules_now += 100;
    rules_bring("b", "FAILED", "level=9 ttl=0");
    const char *t100 = rules_text("%lld", (long long)rules_now);
    FINDS("b", .from = t100);
    FINDS("a", .until = t0);
    FINDS("a b", .from = t0, .until = t100); /* b is kept less long */
}

/* Only what is certainly not there is left out. */
TEST(test_texts)
{
    queue_json("a", "{\"task_name\":\"Weekly Report\"}");
    queue_json("b", "{\"args\":[\"\\u00fcber\"]}");
    queue_json("c", "{\"args\":[\"other\"]}");
    FINDS("a b", .text = "weekly rep");
    FINDS("b c", .text = "othe");
    FINDS("b", .text = "nothing of the kind");
}

TEST(test_errors)
{
    static const struct {
        const char *id, *outcome;
    } rows[] = {{"a", "{\"error\":\"exit status 3\"}"},
                {"b", "{\"error\":\"No Space\"}"},
                {"c", "{\"error\":\"a\\nb\"}"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        rules_bring(rows[i].id, "RUNNING", "level=9");
        EXPECT("OK", "report", "w1", rows[i].id, rules_ticket(rows[i].id),
               "FAILED", rows[i].outcome);
        rules_now++;
    }
    rules_bring("d", "COMPLETED", "level=9");
    FINDS("c b", .error = "no space");
    FINDS("c a", .error = "status 3");
    FINDS("c b", .text = "no space");
    /* Without being asked for, they come along. */
    FINDS("c b a", .states = "FAILED");
    assert_string_equal(outcome, "{\"error\":\"exit status 3\"}");
}

TEST(test_prefix)
{
    for (int i = 0; i < 30; i++)
        rules_queue(rules_text("%c%02d", i % 3 ? 'a' : 'b', i), "");
    FINDS("b00 b03 b06 b09 b12 b15 b18 b21 b24 b27", .prefix = "b",
          .step = "7");
    FINDS("b03", .prefix = "b03");
    FINDS("", .prefix = "c");
}

/* ---- The cursor ------------------------------------------------------------ */

static void delete_it(const char *id)
{
    EXPECT("OK", "delete_task", id);
}

static void requeue_it(const char *id)
{
    EXPECT("OK", "requeue_task", id, "0");
}

/* All due at the same time: only the id says what comes next. */
TEST(test_removal_moves_nothing)
{
    char all[400] = "";
    for (int i = 0; i < 40; i++) {
        rules_queue(rules_text("a%02d", i), i % 4 ? "" : "level=3");
        rules_queue_at(rules_text("b%02d", i), "f",
                       rules_text("+%d", 10 + i / 10), "", "");
    }
    for (int i = 0; i < 40; i += 4)
        snprintf(all + strlen(all), sizeof(all) - strlen(all), "a%02d ", i);
    for (int i = 0; i < 40; i++)
        if (i % 4)
            snprintf(all + strlen(all), sizeof(all) - strlen(all), "a%02d ", i);
    for (int i = 0; i < 40; i++)
        snprintf(all + strlen(all), sizeof(all) - strlen(all), "b%02d%s", i,
                 i < 39 ? " " : "");
    FINDS(all, .step = "7");
    assert_string_equal(walk(&(struct filter){.step = "7"}, delete_it), all);
    FINDS("", .step = "7");
}

TEST(test_ended_ones_leave)
{
    char all[200] = "";
    for (int i = 0; i < 24; i++) {
        rules_bring(rules_text("a%02d", i), "STOPPED", "level=9");
        rules_now += i % 5 == 0;
    }
    snprintf(all, sizeof(all), "%s",
             walk(&(struct filter){.states = "STOPPED"}, NULL));
    assert_int_equal(strlen(all), 24 * 4 - 1);
    assert_string_equal(
        walk(&(struct filter){.states = "STOPPED", .step = "5"}, requeue_it),
        all);
    FINDS("", .states = "STOPPED");
}

/* What a worker holds has no order of its own. */
TEST(test_held_ones)
{
    char seen[300] = {0};
    for (int i = 0; i < 40; i++) /* few enough to be read at once */
        rules_queue(rules_text("a%03d", i), "");
    rules_assign("w1", 40, 0, "f");
    const char *all =
        walk(&(struct filter){.states = "RUNNING", .step = "7"}, NULL);
    assert_int_equal(strlen(all), 40 * 5 - 1);
    for (const char *at = all; *at; at += at[4] ? 5 : 4) {
        int n = atoi(at + 1);
        assert_false(seen[n]);
        seen[n] = 1;
    }
}

/* A cursor that is made up gives tasks or a refusal, and never an error of Lua. */
TEST(test_odd_cursors)
{
    static const char *const odd[] = {
        "x",     ",,,",         "4,,,",    "4,7,1,a",     "4,x:y,1,a",
        "99,,,", "6,,5,nosuch", "10,,5,a", "1,nosuch,0,", "1,w1,17,z"};
    rules_queue("a", "");
    rules_queue("b", "level=3");
    for (size_t i = 0; i < sizeof(odd) / sizeof(*odd); i++) {
        redisReply *reply;
        if (search(&(struct filter){.step = "5"}, rules_text("main,%s", odd[i]),
                   &reply) == NULL)
            assert_non_null(strstr(reply->str, "INVALID cursor"));
        freeReplyObject(reply);
    }
}

/* Not more bytes than Redis reads in a moment; always one task, at least. */
TEST(test_large_ones)
{
    char *json = malloc(60100);
    assert_non_null(json);
    memset(json, 'x', 60100);
    memcpy(json, "{\"args\":[\"", 10);
    memcpy(json + 60000, "\"]}", 4);
    for (int i = 0; i < 9; i++)
        queue_json(rules_text("a%d", i), json);
    queue_json("b", "{}");
    free(json);
    FINDS("", .text = "nosuch");
    assert_in_range(n_calls, 3, 6);
}

RULES_MAIN()
